package gam

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/objective"
)

// exponentiate updates the exps of an output, if the model has them.
func (f *fit) exponentiate(k int) {
	if !f.multinomial {
		return
	}
	for i, m := range f.outputs[k].margins {
		f.exps[k][i] = linalg.Exp(bounded(m))
	}
}

// bounded keeps the exp of a margin finite. A loss must bound all its margins alike, or it would fall without end.
func bounded(margin float64) float64 { return max(-300, min(margin, 300)) }

// label returns that of a row for an output. With the others given, a class has a logistic loss.
func (p *problem) label(i, k int) float32 {
	switch {
	case p.classLabels == nil:
		return p.labels[i]
	case p.labels[i] == p.classLabels[k]:
		return 1
	}
	return 0
}

// setRest sets the sum of the other classes' exps, in a multinomial model.
func (f *fit) setRest(k int) {
	clear(f.rest)
	for other, e := range f.exps {
		if other != k {
			linalg.AddScaled(f.rest, e, 1)
		}
	}
}

// at returns the loss of a row and its derivatives by an output's margin. In a multinomial model the loss is
// counted from its present value, which saves the logarithms.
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

// maxNewtonStep bounds the Newton step of a single row, as in LogitBoost (Friedman, Hastie and Tibshirani, 2000). A row
// that is far on the wrong side has a gradient but no Hessian. Its step would be huge, would make its term look rough,
// which weakens the penalty, and would have the whole sweep halved until nothing is left of it.
const maxNewtonStep = 5

// derive sets the gradients, the fresh Hessians and the dispersion of an output, and returns the loss.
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
	if f.smoothing > 0 { // few rows are near the corner, and the others have next to no curvature
		for i, weight := range f.weights {
			f.fresh[i] = f.fresh[i]/4 + float64(weight*total)/rows
		}
	}
	if o.dispersion = max(variance/(total+1e-100), f.leastDispersion); !f.likelihood {
		o.dispersion *= rows / max(rows-o.freedom(), rows/4)
	} else if f.underdispersed {
		o.dispersion = float64(o.dispersion * max(0.25, min(1, squares/(variance+1e-100))))
	}
	return loss
}

// lossAt returns the loss, counted as by derive, with a share of the sweep's change. In a multinomial model it
// leaves the output's exps there in trial.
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
