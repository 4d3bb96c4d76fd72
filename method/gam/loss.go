package gam

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/numeric/objective"
)

// exponentiate updates f.exps after the margins of output k have changed. It does nothing unless the model is
// multinomial.
func (f *fit) exponentiate(k int) {
	if !f.multinomial {
		return
	}
	eachSpan(f.rows(), func(lo, hi int) {
		exps := f.exps[k][lo:hi]
		for i, m := range f.outputs[k].margins[lo:hi] {
			exps[i] = bounded(m)
		}
		linalg.ExpAll(exps)
	})
}

// bounded clamps a margin so that its exp stays finite. A loss must clamp a margin everywhere it uses it, or the loss
// could fall without limit.
func bounded(margin float64) float64 {
	if math.Abs(margin) > 300 { // a predictable branch is faster than min and max, which must handle NaN
		return math.Copysign(300, margin)
	}
	return margin
}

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

// batchRows is the number of rows whose losses are computed together, few enough to stay in the fastest CPU cache.
const batchRows = 256

// lossBatch has the unweighted losses of up to batchRows rows, and their first and second derivatives with respect to
// the margin of one output.
type lossBatch struct {
	losses, gradients, hessians [batchRows]float64
	labels                      [batchRows]float32
}

// total returns the weighted sum of the losses. It first zeroes the rows of weight 0 if something has overflowed, so
// that loops over the rows need no branch for them, which would be mispredicted.
func (b *lossBatch) total(weights []float64) float64 {
	n := len(weights)
	loss := linalg.Dot(b.losses[:n], weights)
	if linalg.FiniteScalar(loss + linalg.Dot(b.gradients[:n], b.hessians[:n])) {
		return loss
	}
	for i, weight := range weights {
		if weight == 0 {
			b.losses[i], b.gradients[i], b.hessians[i] = 0, 0, 0
		}
	}
	return linalg.Dot(b.losses[:n], weights)
}

// evaluate fills b for the rows from lo to hi and output k, if the fraction share of the sweep's change is applied. It
// is not for multinomial models.
func (f *fit) evaluate(b *lossBatch, of objective.Function, k int, share float64, lo, hi int) {
	margins, labels := b.gradients[:hi-lo], f.labels[lo:hi]
	copy(margins, f.outputs[k].margins[lo:hi])
	if share != 0 {
		linalg.AddScaled(margins, f.change[lo:hi], share)
	}
	if f.classLabels != nil {
		labels = b.labels[:hi-lo]
		for i := range labels {
			labels[i] = f.label(lo+i, k)
		}
	}
	objective.DeriveAll(of, b.losses[:hi-lo], margins, b.hessians[:hi-lo], labels)
}

// evaluateMultinomial sets the derivatives in b for the rows from lo to hi and output k. It also sets f.rest to each
// row's sum of exp(margin) over the other classes. A sweep measures a multinomial loss relative to the current one,
// which is thus 0 and needs no logarithm.
func (f *fit) evaluateMultinomial(b *lossBatch, k, lo, hi int) {
	rest := f.rest[lo:hi]
	clear(rest)
	for other, e := range f.exps {
		if other != k {
			linalg.AddScaled(rest, e[lo:hi], 1)
		}
	}
	for i, e := range f.exps[k][lo:hi] {
		inverse := 1 / (e + rest[i])
		p, others := float64(e*inverse), float64(rest[i]*inverse)
		b.losses[i], b.gradients[i], b.hessians[i] = 0, p, float64(p*others)
		if f.label(lo+i, k) == 1 {
			b.gradients[i] = -others
		}
	}
}

// maxNewtonStep bounds the Newton step of a single row, as in LogitBoost (Friedman, Hastie and Tibshirani, 2000). A
// badly misclassified row has a gradient but almost no curvature, so its step would be huge. That would make its term
// look rough, which weakens the estimated penalty, and the line search would halve the whole sweep to nothing.
const maxNewtonStep = 5

// rowSums are the sums over the rows that derive needs. The loss and the derivatives are weighted.
type rowSums struct {
	loss, hessians    float64
	variance, squares float64 // the variance of the gradients that the likelihood expects, and their squares
}

// deriveSpan sets the gradients and second derivatives of the rows from lo to hi for output k.
func (f *fit) deriveSpan(k, lo, hi int) rowSums {
	var loss, hessians, variance, squares float64 // the fields of a struct would not stay in registers
	var b lossBatch
	least := 0.0 // the least second derivative, as a fraction of the gradient
	if f.vanishingCurvature {
		least = 1.0 / maxNewtonStep
	}
	for ; lo < hi; lo += batchRows {
		end := min(hi, lo+batchRows)
		if f.multinomial {
			f.evaluateMultinomial(&b, k, lo, end)
		} else {
			f.evaluate(&b, f.loss, k, 0, lo, end)
		}
		loss += b.total(f.weights[lo:end])
		gradients, fresh := f.gradients[lo:end], f.fresh[lo:end]
		for i, weight := range f.weights[lo:end] {
			g, h := float64(b.gradients[i]*weight), float64(b.hessians[i]*weight)
			hessians += h
			variance += float64(h * weight)
			squares += float64(g * g)
			gradients[i], fresh[i] = g, max(h, float64(least*math.Abs(g)))
		}
	}
	return rowSums{loss, hessians, variance, squares}
}

// derive computes each row's gradient and second derivative for output k, estimates the output's dispersion, and
// returns the loss.
func (f *fit) derive(k int) (loss float64) {
	o := f.outputs[k]
	rows := float64(f.rows() - len(f.held))
	var variance, total, squares float64
	for _, s := range mapSpans(f.rows(), spanRows, func(lo, hi int) rowSums { return f.deriveSpan(k, lo, hi) }) {
		loss, total = loss+s.loss, total+s.hessians
		variance, squares = variance+s.variance, squares+s.squares
	}
	if !f.likelihood {
		variance = squares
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
func (f *fit) lossAt(k int, share float64) float64 {
	if !f.multinomial {
		return f.outputLoss(f.loss, f.weights, k, share)
	}
	margins := f.outputs[k].margins
	return sumSpans(f.rows(), func(lo, hi int) (loss float64) {
		for i := lo; i < hi; i++ {
			f.trial[i] = bounded(margins[i] + float64(share*f.change[i]))
		}
		linalg.ExpAll(f.trial[lo:hi])
		for i := lo; i < hi; i++ {
			if weight := f.weights[i]; weight != 0 {
				l := linalg.Log((f.trial[i] + f.rest[i]) / (f.exps[k][i] + f.rest[i]))
				if f.labels[i] == f.classLabels[k] {
					l -= bounded(margins[i]+float64(share*f.change[i])) - bounded(margins[i])
				}
				loss += float64(l * weight)
			}
		}
		return loss
	})
}

// outputLoss returns the weighted sum of the losses that evaluate computes. Rows with the weight 0 do not count, even
// if their loss has overflowed.
func (f *fit) outputLoss(of objective.Function, weights []float64, k int, share float64) float64 {
	return sumSpans(f.rows(), func(lo, hi int) (loss float64) {
		var b lossBatch
		for ; lo < hi; lo += batchRows {
			end := min(hi, lo+batchRows)
			f.evaluate(&b, of, k, share, lo, end)
			loss += b.total(weights[lo:end])
		}
		return loss
	})
}

// totalLoss returns the sum of rowLoss over the rows whose weight is not 0. The other weights must be the design's.
func (f *fit) totalLoss(of objective.Function, weights []float64) (loss float64) {
	if !f.multinomial {
		for k := range f.outputs {
			loss += f.outputLoss(of, weights, k, 0)
		}
		return loss
	}
	return sumSpans(f.rows(), func(lo, hi int) (loss float64) {
		sums := make([]float64, hi-lo)
		for _, exps := range f.exps {
			linalg.AddScaled(sums, exps[lo:hi], 1)
		}
		for i := lo; i < hi; i++ {
			if weights[i] == 0 {
				continue
			}
			l := linalg.Log(sums[i-lo])
			if k := slices.Index(f.classLabels, f.labels[i]); k >= 0 {
				l -= bounded(f.outputs[k].margins[i])
			}
			loss += float64(l * weights[i])
		}
		return loss
	})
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
