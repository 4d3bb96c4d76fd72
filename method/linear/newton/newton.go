package newton

import (
	"math"

	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps/optim"
)

// This file has the vector arithmetic of Newton's method for a linear model, on one range. After each pass over the
// rows, GLM calls gather with the workers' sums, and Sum for the range's share of some dot products. It then takes a
// step with their totals over all ranges.
//
// The objective is the mean loss plus an L2 penalty on the first Penalized parameters (keys), which Factors may scale
// for each key. The penalty pulls towards the prior, which is 0 or the weights of a warm start. g is the objective's
// gradient, and H its Hessian. SlotPoint has the accepted point, which is the best so far, and SlotTrialPoint what the
// workers evaluate next. The task Diagonal asks them for the gradient and H's diagonal there, and Product for H times
// that vector. MeanGradient turns such a sum over rows into a mean, and adds the penalty's part.
//
// A conversion float64(x*y) keeps the compiler from fusing the product with an addition, which would round differently
// on some processors.

// newton is a truncated Newton method: from the accepted point w, conjugate gradients
// minimise the quadratic model of the objective there,
//
//	q(s) = g·s + s·H·s/2
//
// preconditioned by a power of the Hessian's diagonal, until a further step hardly lowers
// it; then w + s is tried, and nearer points if that is no better (as in liblinear: Hsia,
// Chiang, Lin, "Preconditioned conjugate gradient methods in truncated Newton frameworks for
// large-scale linear classification", ACML 2018). Each product with H is a pass over the
// rows. Where one range has all keys, and they are few, workers send H itself, so that
// only trial points cost a pass.
//
// This type has the conjugate gradients and the line search. GLM adds the stopping rule, and implements
// optim.FullBatchOptimizer.
type newton struct {
	l2            float64 // the L2 strength of the settings, which GLM multiplies by a power of 10
	tolerance     float64 // that of GLM's stopping rule
	hessianKeys   int     // the number of keys if workers send H itself, else 0
	optim.Vectors         // the slots: vectors with a float for each parameter (key) of the range
	newtonState
}

// newtonState is the scalar state of newton. It is the same on all ranges, and checkpoints store it.
type newtonState struct {
	loss         float64 // the sum of the rows' losses at the trial point
	weight       float64 // the sum of their sample weights
	iterations   int     // the number of accepted points
	objective    float64 // the mean loss plus the penalty at the accepted point
	gradientNorm float64 // the squared norm of its gradient there
	stepLength   float64 // the distance of the trial point, as a multiple of the Newton step
	backtracks   int     // how often the current step has been shortened
	// task is what workers compute next: Diagonal at a trial point, Product during conjugate gradients, and Over at the
	// end. GLM also sets ValidationLoss.
	task param.FullBatchTask
	// initial is the objective at the first point. The stopping rule measures the total decrease from it.
	initial   float64
	predicted float64 // q(s), which is negative, and half the directional derivative along s
	cgSteps   int     // the number of conjugate gradient steps since the accepted point
}

// Memory lists the fields in the order in which checkpoints store them.
func (s *newtonState) Memory() record.Fields {
	return record.Fields{&s.task, &s.loss, &s.weight, &s.iterations, &s.objective, &s.gradientNorm, &s.initial,
		&s.predicted, &s.cgSteps, &s.backtracks, &s.stepLength}
}

// Loss implements optim.FullBatchOptimizer.
func (s *newtonState) Loss() float64 { return s.loss }

// restart begins a new minimization at the trial point, after the objective has changed.
func (s *newtonState) restart() {
	s.task = param.Diagonal
	s.iterations = 0
}

// linearChange returns the first-order prediction for the change of the objective at the trial point.
func (s *newtonState) linearChange() float64 { return float64(s.stepLength * 2 * s.predicted) }

// The slots after SlotPoint. During conjugate gradients SlotTrialPoint holds their direction d.
const (
	slotResidual = 2 + iota // the gradient of a trial point, then -g - H·s
	slotStep                // s
	slotProduct             // H·d
	slotInverse             // the inverse of the diagonal preconditioner
	newtonSlots             // the number of slots
)

// These index the sums over all keys (the terms) after a Hessian-vector product. r is the residual, and z the
// preconditioned residual.
const (
	termRR      = iota // r·z
	termDH             // d·Hd
	termZH             // z·Hd
	termHH             // Hd·Hd, weighted by the inverse preconditioner
	newtonTerms        // the number of terms
)

// These index the sums over all keys after the evaluation of a trial point.
const (
	termDistance = iota // the squared distance of the regularized keys from the prior
	termGradient        // the squared norm of the gradient
	termResidual        // the same, weighted by the preconditioner
	termBiases          // the squared norm of the gradient of the keys without a penalty; only of GLM
)

const (
	// Conjugate gradients end when a step lowers q by less than cgTruncation times the mean step. Each
	// costs a pass, which is then better spent on the next Newton step.
	cgTruncation = 0.3
	// maxCGSteps limits the conjugate gradient steps, which might never end if the objective has no minimum.
	maxCGSteps = 250
)

// These are for the backtracking line search, in which each trial point costs a pass.
const (
	// armijo is the fraction of the predicted decrease that a step must achieve. This customary value accepts nearly
	// any decrease.
	armijo = 1e-4
	// flatTolerance is a relative change of the objective that counts as rounding error.
	flatTolerance = 1e-10
	// After maxBacktracks the step is at most a millionth of its first length, and the optimizer ends.
	maxBacktracks = 20
	// shrinkMin and shrinkMax bound the factor of one backtrack, so that a poorly fitting parabola neither collapses
	// the step nor leaves it nearly as it was.
	shrinkMin = 0.1
	shrinkMax = 0.5
)

// Task implements optim.FullBatchOptimizer. Where workers send H itself, that replaces its diagonal.
func (m *newton) Task() param.FullBatchTask {
	if m.task == param.Diagonal && m.hessianKeys > 0 {
		return param.Hessian
	}
	return m.task
}

// gather takes the gradient at a trial point with the diagonal of H, or a product with H.
func (m *newton) gather(sums []float32, loss, weight, l2 float64) {
	if m.task == param.Product {
		m.MeanGradient(m.Slot(slotProduct), sums, 1/m.weight, m.Slot(optim.SlotTrialPoint), l2)
		return
	}
	m.loss = loss
	m.weight = max(weight, math.SmallestNonzeroFloat64)
	scale := 1 / m.weight
	m.MeanGradient(m.Slot(slotResidual), sums, scale, m.Slot(optim.SlotTrialPoint), l2)
	inverse := m.Slot(slotInverse)
	// After the gradient, sums has H's diagonal. If workers send all of H instead, its diagonal elements are
	// hessianKeys+1 apart.
	diagonal := sums[m.Keys:]
	stride := 1 + m.hessianKeys
	optim.ParallelSpans(m.Keys, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			v := float64(float64(diagonal[i*stride]) * scale)
			if i < m.Penalized {
				// The penalty's curvature is l2 times the square of the key's factor.
				v += m.Factors.SquareTimes(i, l2)
			}
			inverse[i] = precondition(v)
		}
	})
}

// precondition returns the inverse preconditioner for a key whose diagonal element of the Hessian is v. Below 1 it uses
// v^(5/8) in place of v. With plain 1/v, rare columns would move as fast as common ones and be fitted to noise in the
// first steps, which doubles the passes on text and hashed categories. From 1 on it uses v itself, which compensates
// for columns with large values.
func precondition(v float64) float32 {
	switch {
	case !(v > 0):
		return 1 // a column without values, whose weight never moves
	case v < 1:
		root := math.Sqrt(v)
		v = float64(root * math.Sqrt(math.Sqrt(math.Sqrt(v))))
	}
	// MaxSetting is 1e30, which keeps the result and its products within float32.
	return float32(min(1/v, optim.MaxSetting))
}

// Sum sets dst to the share of the keys lo to hi-1 in the terms of the last pass. It adds them up in float64, key by
// key.
func (m *newton) Sum(dst []float64, lo, hi int) {
	var s0, s1, s2, s3 float64
	trial := m.Slot(optim.SlotTrialPoint)[lo:hi]
	r := m.Slot(slotResidual)[lo:hi][:len(trial)]
	inverse := m.Slot(slotInverse)[lo:hi][:len(trial)]
	if m.task != param.Product {
		for i := range trial {
			g := float64(r[i])
			s1 += float64(g * g)
			s2 += float64(float64(g*float64(inverse[i])) * g)
		}
		dst[termGradient] = s1
		dst[termResidual] = s2
		dst[termDistance], dst[termBiases] = 0, 0 // GLM.Sum adds these
		return
	}
	h := m.Slot(slotProduct)[lo:hi][:len(trial)]
	for i, d := range trial {
		ri := float64(r[i])
		hd := float64(h[i])
		p := float64(inverse[i])
		z := float64(p * ri)
		s0 += float64(z * ri)
		s1 += float64(float64(d) * hd)
		s2 += float64(z * hd)
		s3 += float64(float64(p*hd) * hd)
	}
	dst[termRR] = s0
	dst[termDH] = s1
	dst[termZH] = s2
	dst[termHH] = s3
}

// beginConjugate begins conjugate gradients at the accepted point, whose gradient is in slotResidual.
func (m *newton) beginConjugate() {
	trial := m.Slot(optim.SlotTrialPoint)
	r := m.Slot(slotResidual)
	s := m.Slot(slotStep)
	inverse := m.Slot(slotInverse)
	optim.ParallelSpans(m.Keys, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			g := r[i]
			r[i] = -g
			s[i] = 0
			trial[i] = float32(float64(inverse[i]) * -float64(g))
		}
	})
	m.task = param.Product
	m.predicted = 0
	m.cgSteps = 0
}

// accepts reports whether a trial point satisfies the Armijo condition. objective and gradientNorm are those of the
// trial point. change is the first-order prediction of the change of the objective, and is negative. It also accepts an
// objective that is equal up to rounding if the gradient is shorter (Hager, Zhang, "A new conjugate gradient method
// with guaranteed descent", SIAM J. Optim. 2005). The first point has nothing to be compared with, and is always
// accepted. Any later one fails the comparisons if its objective is +Inf or NaN.
func (s *newtonState) accepts(objective, change, gradientNorm float64) bool {
	return s.iterations == 0 || objective <= s.objective+float64(armijo*change) ||
		objective <= s.objective+s.roundingError() && gradientNorm < s.gradientNorm
}

// roundingError returns the change of the objective that counts as none.
func (s *newtonState) roundingError() float64 { return float64(flatTolerance * math.Abs(s.objective)) }

// Shortening returns the factor by which a rejected step shrinks: to the minimum of the parabola with the observed
// change of the objective and the linear one that the initial slope predicts, but to between 0.1 and 0.5 of its length.
// The line search of package lbfgs uses it too.
func Shortening(observed, linear float64) float64 {
	// At the fraction t of the step, the parabola is linear·t + rise·t². If it has no minimum, or the objective has
	// overflowed, the step shrinks as much as is allowed.
	if rise := observed - linear; rise > 0 && rise <= math.MaxFloat64 {
		return min(shrinkMax, max(shrinkMin, -linear/(2*rise)))
	}
	return shrinkMin
}

// accept makes the trial point the accepted one.
func (m *newton) accept(objective, gradientNorm float64) {
	m.iterations++
	m.objective = objective
	m.gradientNorm = gradientNorm
	copy(m.Slot(optim.SlotPoint), m.Slot(optim.SlotTrialPoint))
}

// backtrack shortens the step after a rejected trial point, whose objective is value, or gives up.
func (m *newton) backtrack(value float64) {
	m.stepLength *= Shortening(value-m.objective, m.linearChange())
	m.backtracks++
	if m.backtracks >= maxBacktracks {
		m.end()
		return
	}
	m.setTrialPoint()
}

// end ends the minimization at the accepted point.
func (m *newton) end() {
	copy(m.Slot(optim.SlotTrialPoint), m.Slot(optim.SlotPoint))
	m.task = param.Over
}

// setTrialPoint makes the accepted point plus stepLength·s the trial point, and asks the workers to evaluate it.
func (m *newton) setTrialPoint() {
	x := m.Slot(optim.SlotTrialPoint)
	point := m.Slot(optim.SlotPoint)
	s := m.Slot(slotStep)
	length := m.stepLength
	optim.ParallelSpans(m.Keys, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			x[i] = float32(float64(point[i]) + float64(length*float64(s[i])))
		}
	})
	m.task = param.Diagonal
}

// conjugateStep takes a conjugate gradient step, given H·d. It returns the decrease of q and the next r·z. Both are 0
// if only rounding errors are left.
func (m *newton) conjugateStep(totals []float64) (gain, next float64) {
	rr := totals[termRR]
	curvature := totals[termDH]
	if !(rr > 0 && curvature > 0) || rr > math.MaxFloat64 {
		return 0, 0
	}
	length := rr / curvature
	gain = float64(length*rr) / 2
	// This expands r·z for the new residual, r - length·Hd, which saves a second exchange of sums between the ranges.
	next = max(0, rr-float64(2*float64(length*totals[termZH]))+float64(float64(length*length)*totals[termHH]))
	beta := next / rr
	optim.ParallelSpans(m.Keys, func(lo, hi int) {
		d := m.Slot(optim.SlotTrialPoint)[lo:hi]
		r := m.Slot(slotResidual)[lo:hi]
		s := m.Slot(slotStep)[lo:hi]
		h := m.Slot(slotProduct)[lo:hi]
		inverse := m.Slot(slotInverse)[lo:hi]
		for i := range d {
			di := float64(d[i])
			s[i] = float32(float64(s[i]) + float64(length*di))
			ri := float64(r[i]) - float64(length*float64(h[i]))
			r[i] = float32(ri)
			d[i] = float32(float64(float64(inverse[i])*ri) + float64(beta*di))
		}
	})
	m.predicted -= gain
	m.cgSteps++
	return gain, next
}

// truncates reports whether the gain of the last conjugate gradient step was small against the mean gain.
func (m *newton) truncates(gain float64) bool {
	return float64(float64(m.cgSteps)*gain) <= float64(cgTruncation*-m.predicted)
}

// startLineSearch tries the full step s, or ends the optimizer if its predicted decrease is negligible.
func (m *newton) startLineSearch() {
	// The negation also ends the optimizer on NaN.
	if !(-m.predicted > m.roundingError()) {
		m.end()
		return
	}
	m.stepLength = 1
	m.backtracks = 0
	m.setTrialPoint()
}
