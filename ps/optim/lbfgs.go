package optim

import (
	"math"

	"parley/internal/param"
)

// lbfgs is the limited-memory BFGS method (Liu, Nocedal, "On the limited memory
// BFGS method for large scale optimization", Mathematical Programming 1989), in the
// form of Chen, Wang, Zhou, "Large-scale L-BFGS using MapReduce" (NIPS 2014): the
// two loops run on the dot products of the pairs and the gradient alone, and give
// the direction as a combination of them. The inverse Hessian that they begin with
// is γ·P, P the inverse of the Hessian's diagonal at the first point, so that rare
// and large features are learned as fast as others.
//
// The objective is f(w) = loss/weight + l2/2·‖w‖², the bias left out of the norm.
// A trial point is accepted when it lowers f by a share of what the slope promises
// (Armijo), or when f is the same to its last digits and the gradient is shorter
// (as in Hager, Zhang, "A new conjugate gradient method with guaranteed descent",
// SIAM J. Optim. 2005); else a shorter step is tried, by quadratic interpolation.
//
// With l1 it is OWL-QN (see orthant.go): gradients are pseudo-gradients, but for those of
// the pairs.
type lbfgs struct {
	l1, l2, tolerance float64
	factors           PenaltyFactors
}

// historySize is how many changes of the point (s) and of the gradient (y) are kept.
const historySize = 10

// The slots: trial point, accepted point, their gradients, direction, the pairs.
const (
	slotTrialPoint = iota
	slotPoint
	slotTrialGradient
	slotGradient
	slotDirection
	slotScale // the diagonal of P
	slotS
	slotY     = slotS + historySize
	slotCount = slotY + historySize
)

// The terms: products of the trial point x, its gradient g, and the pair s, y that
// it makes with the accepted point; then for each pair its five products with s, y
// and g. Those of two gradients are by P, u·P·v, but for the first.
const (
	termXX   = iota // of regularized keys
	termNorm        // g·g as it is
	termGG
	termSY
	termSG
	termYY
	termYG
	termX1   // sum of |x| of regularized keys, and
	termGain // the last pseudo-gradient times what the step has changed, both for l1 alone
	termPairs
	termCount = termPairs + perPair*historySize
	perPair   = 5
)

// The memory.
const (
	memDone   = iota // 1 when the method has ended
	memLoss          // of the trial point: sum over the rows
	memWeight        // sum of the rows' weights
	memPoints        // accepted so far
	memPairs         // kept
	memNext          // the place of the next pair
	memValue         // objective at the accepted point
	memSlope         // along the direction there
	memStep          // length of the trial's step
	memTries         // trials along the direction so far
	memFirst         // squared norm of the first gradient
	memNorm          // squared norm of the gradient at the accepted point
	memStill         // points in a row that were hardly better than those before
	memGram          // products of the basis: s_0.., P·y_0.., P·g
	basisSize = 2*historySize + 1
	memCount  = memGram + basisSize*basisSize
)

const (
	armijo        = 1e-4
	flatTolerance = 1e-10 // relative change of f that is taken for none
	maxStill      = 20    // such points in a row
	maxTries      = 20
	shrinkMin     = 0.1
	shrinkMax     = 0.5
)

func (lbfgs) Slots() int  { return slotCount }
func (lbfgs) Memory() int { return memCount }
func (lbfgs) Terms() int  { return termCount }

func (lbfgs) Pulled() int { return 1 }

func (l lbfgs) On(int, int) FullBatchOptimizer { return l }

func (lbfgs) Task(memory []float64) param.FullBatchTask {
	switch {
	case memory[memDone] != 0:
		return param.Over
	case memory[memPoints] == 0:
		return param.Diagonal
	}
	return param.Gradient
}

func (lbfgs) Part([]float64) int { return 0 }

func (m lbfgs) Penalty([]float64) float64 { return m.l2 }

func (lbfgs) Loss(memory []float64) float64 { return memory[memLoss] }

// Gather sets the gradient of the trial point, sums/weight + l2·x, and at the first
// one P.
func (l lbfgs) Gather(state []float32, n int, memory []float64, sums []float32, loss, weight float64, penalized int) {
	memory[memLoss], memory[memWeight] = loss, weight
	scale := 1 / max(weight, math.SmallestNonzeroFloat64)
	meanGradient(slot(state, n, slotTrialGradient), slot(state, n, slotTrialPoint), sums, scale, l.l2, l.factors, penalized)
	if memory[memPoints] > 0 {
		return
	}
	p := slot(state, n, slotScale)
	for i, sum := range sums[n:] {
		v := float64(float64(sum) * scale)
		if i < penalized {
			v += l.factors.squareTimes(i, l.l2)
		}
		p[i] = 1 // of a column without values, which never moves
		if v > 0 {
			p[i] = float32(min(1/v, maxSetting))
		}
	}
}

func slot(state []float32, n, s int) []float32 { return state[s*n : (s+1)*n] }

// Sum adds up products in float64, key by key.
func (l lbfgs) Sum(dst []float64, state []float32, n, lo, hi int, memory []float64, penalized int) {
	clear(dst)
	x, point := slot(state, n, slotTrialPoint)[lo:hi], slot(state, n, slotPoint)[lo:hi]
	g, before := slot(state, n, slotTrialGradient)[lo:hi], slot(state, n, slotGradient)[lo:hi]
	scale := slot(state, n, slotScale)[lo:hi]
	kept := int(memory[memPairs])
	for i := range x {
		xi, gi := float64(x[i]), float64(g[i])
		si, yi := float64(x[i]-point[i]), float64(g[i]-before[i])
		if lo+i < penalized {
			dst[termXX] += l.factors.squareTimes(lo+i, float64(xi*xi))
			if l.l1 > 0 {
				dst[termX1] += l.factors.times(lo+i, math.Abs(xi))
				gi = l.pseudoGradient(gi, xi, lo+i, penalized)
			}
		}
		if l.l1 > 0 {
			dst[termGain] += float64(l.pseudoGradient(float64(before[i]), float64(point[i]), lo+i, penalized) * si)
		}
		pg, py := float64(float64(scale[i])*gi), float64(float64(scale[i])*yi)
		dst[termNorm] += float64(gi * gi)
		dst[termGG] += float64(pg * gi)
		dst[termSY] += float64(si * yi)
		dst[termSG] += float64(si * gi)
		dst[termYY] += float64(py * yi)
		dst[termYG] += float64(py * gi)
		for j := range kept {
			s, y := float64(state[(slotS+j)*n+lo+i]), float64(state[(slotY+j)*n+lo+i])
			t := dst[termPairs+perPair*j:][:perPair]
			t[0] += float64(s * yi)
			t[1] += float64(s * gi)
			t[2] += float64(y * si)
			t[3] += float64(y * py)
			t[4] += float64(y * pg)
		}
	}
}

func (l lbfgs) Move(state []float32, n int, memory, totals []float64, penalized int) {
	value := memory[memLoss]/max(memory[memWeight], math.SmallestNonzeroFloat64) + float64(l.l2/2*totals[termXX])
	gain := float64(memory[memStep] * memory[memSlope]) // promised by the slope; negative
	if l.l1 > 0 {
		value += float64(l.l1 * totals[termX1])
		gain = totals[termGain]
	}
	switch {
	case memory[memDone] != 0:
	case memory[memPoints] == 0 || accepted(memory, value, gain, totals[termNorm]):
		l.accept(state, n, memory, totals, value, penalized)
	default:
		reject(memory, value, gain)
	}
	l.step(state, n, memory, penalized)
}

// accepted reports whether the trial point is good enough. It is not where the
// objective is Inf or NaN.
func accepted(memory []float64, value, gain, norm float64) bool {
	best := memory[memValue]
	return value <= best+float64(armijo*gain) ||
		value <= best+float64(flatTolerance*math.Abs(best)) && norm < memory[memNorm]
}

// accept makes the trial point the accepted one and finds the direction from it.
func (l lbfgs) accept(state []float32, n int, memory, totals []float64, value float64, penalized int) {
	first := memory[memPoints] == 0
	if first {
		memory[memFirst] = totals[termNorm]
	}
	gradientProducts(memory, totals)
	if !first && totals[termSY] > float64(1e-10*totals[termYY]) {
		keepPair(state, n, memory, totals)
	}
	copy(slot(state, n, slotPoint), slot(state, n, slotTrialPoint))
	copy(slot(state, n, slotGradient), slot(state, n, slotTrialGradient))
	memory[memPoints]++
	if memory[memStill]++; !(value >= memory[memValue]-float64(flatTolerance*math.Abs(memory[memValue]))) {
		memory[memStill] = 0
	}
	memory[memValue], memory[memNorm], memory[memTries] = value, totals[termNorm], 0
	if memory[memStill] >= maxStill || !(math.Sqrt(totals[termNorm]) > float64(l.tolerance*math.Sqrt(memory[memFirst]))) {
		memory[memDone] = 1
		return
	}
	l.setDirection(state, n, memory, penalized)
}

// product is the place of the product of two vectors of the basis: s_j is number j,
// P·y_j pairs+j, P·g the last. Those of two s are not needed.
func product(i, j int) int { return memGram + i*basisSize + j }

func setProduct(memory []float64, i, j int, x float64) {
	memory[product(i, j)], memory[product(j, i)] = x, x
}

// gradientProducts takes the products of the new gradient.
func gradientProducts(memory, totals []float64) {
	setProduct(memory, basisSize-1, basisSize-1, totals[termGG])
	for j := range int(memory[memPairs]) {
		setProduct(memory, j, basisSize-1, totals[termPairs+perPair*j+1])
		setProduct(memory, historySize+j, basisSize-1, totals[termPairs+perPair*j+4])
	}
}

// keepPair keeps what the step changed in place of the oldest pair.
func keepPair(state []float32, n int, memory, totals []float64) {
	h, kept := int(memory[memNext]), int(memory[memPairs])
	x, point := slot(state, n, slotTrialPoint), slot(state, n, slotPoint)
	g, before := slot(state, n, slotTrialGradient), slot(state, n, slotGradient)
	s, y := slot(state, n, slotS+h), slot(state, n, slotY+h)
	parallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			s[i], y[i] = x[i]-point[i], g[i]-before[i]
		}
	})
	for j := range kept {
		t := totals[termPairs+perPair*j:][:perPair]
		setProduct(memory, j, historySize+h, t[0])
		setProduct(memory, historySize+j, h, t[2])
		setProduct(memory, historySize+j, historySize+h, t[3])
	}
	setProduct(memory, h, historySize+h, totals[termSY])
	setProduct(memory, historySize+h, historySize+h, totals[termYY])
	setProduct(memory, h, basisSize-1, totals[termSG])
	setProduct(memory, historySize+h, basisSize-1, totals[termYG])
	memory[memNext] = float64((h + 1) % historySize)
	memory[memPairs] = float64(min(historySize, kept+1))
}

// setDirection sets the direction, its slope and the length of the first step along it.
func (l lbfgs) setDirection(state []float32, n int, memory []float64, penalized int) {
	weights := twoLoopRecursion(memory)
	slope := directionalDerivative(memory, weights)
	if !(slope < 0) { // rounding has made it useless
		memory[memPairs], memory[memNext] = 0, 0
		weights = twoLoopRecursion(memory)
		slope = directionalDerivative(memory, weights)
	}
	memory[memSlope], memory[memStep] = slope, 1
	if memory[memPairs] == 0 {
		memory[memStep] = min(1, 1/math.Sqrt(-slope))
	}
	l.combine(state, n, weights, penalized)
}

// directionalDerivative returns the product of a combination of the basis and the gradient.
func directionalDerivative(memory []float64, weights *[basisSize]float64) (sum float64) {
	for j, w := range weights {
		sum += float64(w * memory[product(j, basisSize-1)])
	}
	return sum
}

// twoLoopRecursion returns the direction as a combination of the basis.
func twoLoopRecursion(memory []float64) *[basisSize]float64 {
	w := new([basisSize]float64)
	w[basisSize-1] = -1
	kept, next := int(memory[memPairs]), int(memory[memNext])
	with := func(v int) (sum float64) {
		for j, x := range w {
			if x != 0 {
				sum += float64(x * memory[product(j, v)])
			}
		}
		return sum
	}
	var alpha [historySize]float64
	for k := 1; k <= kept; k++ { // from the newest
		j := (next - k + historySize) % historySize
		alpha[j] = with(j) / memory[product(j, historySize+j)]
		w[historySize+j] -= alpha[j]
	}
	if kept > 0 {
		j := (next - 1 + historySize) % historySize
		scale := memory[product(j, historySize+j)] / memory[product(historySize+j, historySize+j)]
		for i := range w {
			w[i] *= scale
		}
	}
	for k := kept; k >= 1; k-- {
		j := (next - k + historySize) % historySize
		w[j] += alpha[j] - with(historySize+j)/memory[product(j, historySize+j)]
	}
	return w
}

// combine sets the direction to a combination of the basis.
func (l lbfgs) combine(state []float32, n int, weights *[basisSize]float64, penalized int) {
	d, g, scale := slot(state, n, slotDirection), slot(state, n, slotGradient), slot(state, n, slotScale)
	point := slot(state, n, slotPoint)
	parallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			slope := float64(g[i])
			if l.l1 > 0 {
				slope = l.pseudoGradient(slope, float64(point[i]), i, penalized)
			}
			steps, gradients := 0.0, float64(weights[basisSize-1]*slope)
			for j := range historySize {
				steps += float64(weights[j] * float64(state[(slotS+j)*n+i]))
				gradients += float64(weights[historySize+j] * float64(state[(slotY+j)*n+i]))
			}
			d[i] = float32(steps + float64(float64(scale[i])*gradients))
			if l.l1 > 0 && i < penalized && point[i] == 0 && float64(d[i])*slope >= 0 {
				d[i] = 0 // the other side of the corner goes up
			}
		}
	})
}

// reject shortens the step. After so many that it can change nothing, the method
// has come to the end of what the numbers can tell.
func reject(memory []float64, value, gain float64) {
	memory[memTries]++
	if memory[memTries] >= maxTries {
		memory[memDone] = 1
		return
	}
	shorter := shrinkMin
	if rise := value - memory[memValue] - gain; rise > 0 && rise <= math.MaxFloat64 {
		shorter = min(shrinkMax, max(shrinkMin, -gain/(2*rise)))
	}
	memory[memStep] *= shorter
}

// step sets the trial point.
func (l lbfgs) step(state []float32, n int, memory []float64, penalized int) {
	x, point, d := slot(state, n, slotTrialPoint), slot(state, n, slotPoint), slot(state, n, slotDirection)
	if memory[memDone] != 0 {
		copy(x, point)
		return
	}
	length := memory[memStep]
	parallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			x[i] = float32(float64(point[i]) + float64(length*float64(d[i])))
			if l.l1 > 0 && i < penalized && leavesOrthant(point[i], d[i], x[i]) {
				x[i] = 0
			}
		}
	})
}
