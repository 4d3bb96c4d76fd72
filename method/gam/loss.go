package gam

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
)

// exponentiate updates f.exps after the margins of output k have changed. It does nothing unless the model is
// multinomial.
func (f *fit) exponentiate(k int) {
	if !f.multinomial {
		return
	}
	for i, m := range f.outputs[k].margins {
		f.exps[k][i] = linalg.Exp(bounded(m))
	}
}

// bounded clamps a margin so that its exp stays finite. A loss must clamp a margin everywhere it uses it, or the loss
// could fall without limit.
func bounded(margin float64) float64 { return max(-300, min(margin, 300)) }

// label returns the label of row i for output k. In a multiclass model that is 1 for the row's class and otherwise 0,
// since each class has a logistic loss while the others are held fixed.
func (p *problem) label(i, k int) float32 {
	switch {
	case p.classLabels == nil:
		return p.labels[i]
	case p.labels[i] == p.classLabels[k]:
		return 1
	}
	return 0
}

// setRest sets f.rest to each row's sum of exp(margin) over all classes but k. It matters only in a multinomial model.
func (f *fit) setRest(k int) {
	clear(f.rest)
	for other, e := range f.exps {
		if other != k {
			linalg.AddScaled(f.rest, e, 1)
		}
	}
}

// at returns the loss of row i, and its first and second derivatives with respect to the margin of output k. In a
// multinomial model, losses are measured relative to the current one, which is thus 0 and needs no logarithm.
func (f *fit) at(i, k int) (loss, gradient, hessian float64) {
	if !f.multinomial {
		return f.loss.Derivatives(f.outputs[k].margins[i], f.label(i, k))
	}
	inverse := 1 / (f.exps[k][i] + f.rest[i])
	p, others := float64(f.exps[k][i]*inverse), float64(f.rest[i]*inverse)
	if f.label(i, k) == 1 {
		return 0, -others, float64(p * others)
	}
	return 0, p, float64(p * others)
}

// maxNewtonStep bounds the Newton step of a single row, as in LogitBoost (Friedman, Hastie and Tibshirani, 2000). A
// badly misclassified row has a gradient but almost no curvature, so its step would be huge. That would make its term
// look rough, which weakens the estimated penalty, and the line search would halve the whole sweep to nothing.
const maxNewtonStep = 5

// derive computes each row's gradient and second derivative for output k, estimates the output's dispersion, and
// returns the loss.
func (f *fit) derive(k int) (loss float64) {
	o := f.outputs[k]
	f.setRest(k)
	var variance, total, rows, squares float64
	for i, weight := range f.weights {
		if weight == 0 {
			f.gradients[i], f.fresh[i] = 0, 0
			continue
		}
		l, g, h := f.at(i, k)
		g, h = float64(g*weight), float64(h*weight)
		f.gradients[i], f.fresh[i], loss, total, rows = g, h, loss+float64(l*weight), total+h, rows+1
		variance, squares = variance+float64(h*weight), squares+float64(g*g)
	}
	if !f.likelihood {
		variance = squares
	}
	if f.vanishingCurvature {
		for i, g := range f.gradients {
			f.fresh[i] = max(f.fresh[i], math.Abs(g)/maxNewtonStep)
		}
	}
	// Under the smoothed pinball loss, only the few rows near the kink have curvature. Blend in the mean curvature to
	// keep the steps stable.
	if f.smoothing > 0 {
		for i, weight := range f.weights {
			f.fresh[i] = f.fresh[i]/4 + float64(weight*total)/rows
		}
	}
	// A classifier's dispersion is the mean row weight. Other losses estimate it as Σg²/Σh, with the usual correction
	// n/(n - degrees of freedom), which is capped at 4.
	if o.dispersion = max(variance/(total+1e-100), f.leastDispersion); !f.likelihood {
		o.dispersion *= rows / max(rows-o.freedom(), rows/4)
	} else if f.underdispersed {
		o.dispersion = float64(o.dispersion * max(0.25, min(1, squares/(variance+1e-100))))
	}
	return loss
}

// lossAt returns the loss, on the same scale as derive, if the fraction share of the sweep's change is applied. In a
// multinomial model, it leaves the exp of the resulting margins in f.trial.
func (f *fit) lossAt(k int, share float64) (loss float64) {
	for i, m := range f.outputs[k].margins {
		change := float64(share * f.change[i])
		if f.multinomial {
			f.trial[i] = linalg.Exp(bounded(m + change))
		}
		switch weight := f.weights[i]; {
		case weight == 0:
		case f.multinomial:
			l := linalg.Log((f.trial[i]+f.rest[i])/(f.exps[k][i]+f.rest[i])) - float64((bounded(m+change)-bounded(m))*float64(f.label(i, k)))
			loss += float64(l * weight)
		default:
			l, _ := f.loss.Gradient(m+change, f.label(i, k))
			loss += float64(l * weight)
		}
	}
	return loss
}

// rowLoss returns the weighted loss of a row, over all outputs.
func (f *fit) rowLoss(of objective.Function, i int) (loss float64) {
	sum := 0.0
	for k, o := range f.outputs {
		if !f.multinomial {
			l, _ := of.Gradient(o.margins[i], f.label(i, k))
			loss += l
		} else if sum += f.exps[k][i]; f.label(i, k) == 1 {
			loss -= bounded(o.margins[i])
		}
	}
	if f.multinomial {
		loss += linalg.Log(sum)
	}
	return float64(loss * f.design.weights[i])
}
