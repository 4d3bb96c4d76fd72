package optim

import (
	"math"

	"parley/internal/param"
)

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
// The objective and what makes a trial point a better one are those of lbfgs.
//
// As a FullBatchOptimizer it is the solver of legacy jobs, which stops by the gradient norm. glmNewton builds on
// its conjugate gradients and its line search.
type newton struct {
	l2, tolerance float64
	hessianKeys   int            // keys, where the range has all of them and H is held; else 0
	factors       PenaltyFactors // only of glmNewton
}

// ExactHessianKeys is what the first range of newton has at least, unless it has all keys: then
// it holds the Hessian.
const ExactHessianKeys = 256

// The slots behind slotTrialPoint (the trial point, or what H is to be multiplied by) and
// slotPoint. The columns of H follow.
const (
	slotResidual = 2 + iota // the gradient of a trial point, then -g - H·s
	slotStep                // s
	slotProduct             // H·d
	slotInverse             // of the preconditioner's diagonal
	slotHessian
)

// The terms. Those of a trial point are its squared norm over regularized keys, its
// gradient's, and that one by the preconditioner; those of a product are below, with z
// the residual by the preconditioner.
const (
	termRR = iota // r·z
	termDH        // d·Hd
	termZH        // z·Hd
	termHH        // Hd·Hd by the preconditioner
	newtonTerms
)

// The memory.
const (
	newtonTask = iota
	newtonLoss
	newtonWeight
	newtonPoints // accepted so far
	newtonValue  // objective at the accepted point
	newtonNorm   // squared norm of its gradient
	newtonFirst  // that of the first one
	newtonModel  // q(s), which is half the slope along s
	newtonInner  // steps of conjugate gradients from the accepted point
	newtonTries  // points tried along s
	newtonShare  // of s that is tried
	newtonMemory
)

const (
	// cgTruncation ends the conjugate gradients when the last step has lowered q by less
	// than this share of what the mean step has.
	cgTruncation = 0.3
	// stopShare times the tolerance is a share of the objective: a step that promised no more
	// is the last, since what is left to gain is about as much.
	stopShare = 0.1
	// maxInner bounds them, for objectives that have no minimum.
	maxInner = 250
)

func (newton) Pulled() int { return 2 }
func (newton) Memory() int { return newtonMemory }
func (newton) Terms() int  { return newtonTerms }

func (m newton) Slots() int { return slotHessian + m.hessianKeys }

// On returns the method as the range of some keys has it.
func (m newton) On(lo, n int) FullBatchOptimizer {
	if lo == 0 && n < ExactHessianKeys {
		m.hessianKeys = n
	}
	return m
}

func (m newton) Task(memory []float64) param.FullBatchTask {
	if task := param.FullBatchTask(memory[newtonTask]); task != param.Diagonal || m.hessianKeys == 0 {
		return task
	}
	return param.Hessian
}

func (newton) Part([]float64) int { return 0 }

func (m newton) Penalty([]float64) float64 { return m.l2 }

func (newton) Loss(memory []float64) float64 { return memory[newtonLoss] }

// Gather takes the gradient of a trial point with the diagonal of H, or a product.
func (m newton) Gather(state []float32, n int, memory []float64, sums []float32, loss, weight float64, penalized int) {
	if m.Task(memory) == param.Product {
		meanGradient(slot(state, n, slotProduct), slot(state, n, slotTrialPoint), sums, 1/memory[newtonWeight], m.l2, m.factors, penalized)
		return
	}
	memory[newtonLoss], memory[newtonWeight] = loss, max(weight, math.SmallestNonzeroFloat64)
	scale := 1 / memory[newtonWeight]
	meanGradient(slot(state, n, slotResidual), slot(state, n, slotTrialPoint), sums, scale, m.l2, m.factors, penalized)
	inverse := slot(state, n, slotInverse)
	parallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			at := n + i
			if m.hessianKeys > 0 {
				at += i * n
			}
			v := float64(float64(sums[at]) * scale)
			if i < penalized {
				v += m.factors.squareTimes(i, m.l2)
			}
			inverse[i] = precondition(v)
		}
	})
	for j := range m.hessianKeys {
		column := slot(state, n, slotHessian+j)
		for i, sum := range sums[(1+j)*n : (2+j)*n] {
			column[i] = float32(float64(sum) * scale)
		}
		if j < penalized {
			column[j] += float32(m.l2)
		}
	}
}

// precondition returns the inverse of the preconditioner's diagonal, where the Hessian's is
// v. Were it 1/v, rare columns would move as readily as common ones, and the first steps
// would fit them to noise: with v to the power of 5/8, text and hashed categories take half
// as many passes. Columns of large values need the whole of v, whatever their unit.
func precondition(v float64) float32 {
	switch {
	case !(v > 0):
		return 1 // of a column without values, which never moves
	case v < 1:
		root := math.Sqrt(v)
		v = float64(root * math.Sqrt(math.Sqrt(math.Sqrt(v))))
	}
	return float32(min(1/v, maxSetting))
}

// Sum adds up in float64, key by key.
func (m newton) Sum(dst []float64, state []float32, n, lo, hi int, memory []float64, penalized int) {
	var s0, s1, s2, s3 float64
	asked := slot(state, n, slotTrialPoint)[lo:hi]
	r, inverse := slot(state, n, slotResidual)[lo:hi][:len(asked)], slot(state, n, slotInverse)[lo:hi][:len(asked)]
	if m.Task(memory) != param.Product {
		for i, x := range asked {
			if lo+i < penalized {
				s0 += float64(float64(x) * float64(x))
			}
			g := float64(r[i])
			s1 += float64(g * g)
			s2 += float64(float64(g*float64(inverse[i])) * g)
		}
		dst[0], dst[1], dst[2], dst[3] = s0, s1, s2, 0
		return
	}
	h := slot(state, n, slotProduct)[lo:hi][:len(asked)]
	for i, d := range asked {
		ri, hi, p := float64(r[i]), float64(h[i]), float64(inverse[i])
		z := float64(p * ri)
		s0 += float64(z * ri)
		s1 += float64(float64(d) * hi)
		s2 += float64(z * hi)
		s3 += float64(float64(p*hi) * hi)
	}
	dst[termRR], dst[termDH], dst[termZH], dst[termHH] = s0, s1, s2, s3
}

func (m newton) Move(state []float32, n int, memory, totals []float64, _ int) {
	switch {
	case memory[newtonTask] == float64(param.Over):
	case m.Task(memory) == param.Product:
		m.conjugate(state, n, memory, totals)
	default:
		m.evaluateTrial(state, n, memory, totals)
	}
	if m.hessianKeys == 0 {
		return
	}
	terms := make([]float64, newtonTerms)
	for m.Task(memory) == param.Product {
		m.multiply(state, n)
		m.Sum(terms, state, n, 0, n, memory, 0)
		m.conjugate(state, n, memory, terms)
	}
}

// multiply sets the product with the H that is held.
func (m newton) multiply(state []float32, n int) {
	product := make([]float64, n)
	for j, d := range slot(state, n, slotTrialPoint) {
		for i, h := range slot(state, n, slotHessian+j) {
			product[i] += float64(float64(h) * float64(d))
		}
	}
	for i, v := range product {
		state[slotProduct*n+i] = float32(v)
	}
}

// evaluateTrial accepts the trial point or tries one nearer by.
func (m newton) evaluateTrial(state []float32, n int, memory, totals []float64) {
	value := memory[newtonLoss]/memory[newtonWeight] + float64(m.l2/2*totals[0])
	best, share := memory[newtonValue], memory[newtonShare]
	first := memory[newtonPoints] == 0
	if memory[newtonFirst] == 0 {
		memory[newtonFirst] = totals[1]
	}
	if !first && !(value <= best+float64(armijo*float64(share*2*memory[newtonModel]))) &&
		!(value <= best+float64(flatTolerance*math.Abs(best)) && totals[1] < memory[newtonNorm]) {
		m.backtrack(state, n, memory, value)
		return
	}
	memory[newtonPoints]++
	memory[newtonValue], memory[newtonNorm] = value, totals[1]
	point := slot(state, n, slotPoint)
	copy(point, slot(state, n, slotTrialPoint))
	near := !first && -memory[newtonModel] <= float64(m.tolerance*stopShare*math.Abs(value))
	if near || !(math.Sqrt(totals[1]) > float64(m.tolerance*math.Sqrt(memory[newtonFirst]))) {
		memory[newtonTask] = float64(param.Over)
		return
	}
	beginConjugate(state, n, memory)
}

// beginConjugate begins conjugate gradients at the accepted point, whose gradient is in slotResidual.
func beginConjugate(state []float32, n int, memory []float64) {
	asked, r, s, inverse := slot(state, n, slotTrialPoint), slot(state, n, slotResidual), slot(state, n, slotStep), slot(state, n, slotInverse)
	parallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			g := r[i]
			r[i], s[i] = -g, 0
			asked[i] = float32(float64(inverse[i]) * -float64(g))
		}
	})
	memory[newtonTask], memory[newtonModel], memory[newtonInner] = float64(param.Product), 0, 0
}

// backtrack tries a point between the accepted one and the last. After so many that it can
// change nothing, the method has come to the end of what the numbers can tell.
func (m newton) backtrack(state []float32, n int, memory []float64, value float64) {
	share, slope := memory[newtonShare], 2*memory[newtonModel]
	shorter := shrinkMin
	if rise := value - memory[newtonValue] - float64(share*slope); rise > 0 && rise <= math.MaxFloat64 {
		shorter = min(shrinkMax, max(shrinkMin, -float64(slope*share)/(2*rise)))
	}
	memory[newtonShare] = float64(share * shorter)
	if memory[newtonTries]++; memory[newtonTries] >= maxTries {
		m.end(state, n, memory)
		return
	}
	m.setTrialPoint(state, n, memory)
}

func (m newton) end(state []float32, n int, memory []float64) {
	copy(slot(state, n, slotTrialPoint), slot(state, n, slotPoint))
	memory[newtonTask] = float64(param.Over)
}

// setTrialPoint sets the trial point.
func (m newton) setTrialPoint(state []float32, n int, memory []float64) {
	x, point, s := slot(state, n, slotTrialPoint), slot(state, n, slotPoint), slot(state, n, slotStep)
	share := memory[newtonShare]
	parallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			x[i] = float32(float64(point[i]) + float64(share*float64(s[i])))
		}
	})
	memory[newtonTask] = float64(param.Diagonal)
}

// conjugateStep takes a step of conjugate gradients along d, which H has been multiplied by.
// It returns by how much q has fallen, and the next r·z. Both are 0 where rounding has used up
// what there was to gain.
func conjugateStep(state []float32, n int, memory, totals []float64) (gain, next float64) {
	rr, curvature := totals[termRR], totals[termDH]
	if !(rr > 0 && curvature > 0) || rr > math.MaxFloat64 {
		return 0, 0
	}
	length := rr / curvature
	gain = float64(length*rr) / 2
	next = max(0, rr-float64(2*float64(length*totals[termZH]))+float64(float64(length*length)*totals[termHH]))
	turn := next / rr
	parallelSpans(n, func(lo, hi int) {
		d, r, s := slot(state, n, slotTrialPoint)[lo:hi], slot(state, n, slotResidual)[lo:hi], slot(state, n, slotStep)[lo:hi]
		h, inverse := slot(state, n, slotProduct)[lo:hi], slot(state, n, slotInverse)[lo:hi]
		for i := range d {
			di := float64(d[i])
			s[i] = float32(float64(s[i]) + float64(length*di))
			ri := float64(r[i]) - float64(length*float64(h[i]))
			r[i] = float32(ri)
			d[i] = float32(float64(float64(inverse[i])*ri) + float64(turn*di))
		}
	})
	memory[newtonModel] -= gain
	memory[newtonInner]++
	return gain, next
}

// conjugate takes such a step, and ends the conjugate gradients if it was enough.
func (m newton) conjugate(state []float32, n int, memory, totals []float64) {
	gain, next := conjugateStep(state, n, memory, totals)
	inner := memory[newtonInner]
	if m.hessianKeys > 0 && inner < 2*float64(n) && next > 1e-12*-memory[newtonModel] {
		return // a step costs no pass
	}
	if m.hessianKeys > 0 || float64(inner*gain) <= float64(cgTruncation*-memory[newtonModel]) || inner >= maxInner {
		m.startLineSearch(state, n, memory)
	}
}

// startLineSearch goes from the conjugate gradients to the trial point that they have found, unless
// it promises nothing.
func (m newton) startLineSearch(state []float32, n int, memory []float64) {
	if !(-memory[newtonModel] > float64(flatTolerance*math.Abs(memory[newtonValue]))) {
		m.end(state, n, memory)
		return
	}
	memory[newtonShare], memory[newtonTries] = 1, 0
	m.setTrialPoint(state, n, memory)
}
