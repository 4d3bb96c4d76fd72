package newton

import (
	"math"

	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps/optim"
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
//
// With l1 it is OWL-QN (see orthant.go): gradients are pseudo-gradients, but for those of
// the pairs.
type lbfgs struct {
	l1, l2, tolerance float64
	optim.Vectors
	lineSearch
	done      bool
	pairs     int     // in the history
	next      int     // the position of the next pair in the history
	slope     float64 // the directional derivative at the accepted point
	firstNorm float64 // the squared norm of the first gradient
	stalls    int     // consecutive accepted points that did not lower the objective
	// gram has the dot products of the basis: s_j is vector j, P·y_j is historySize+j, and P·g is the last. Those of
	// two s are not needed.
	gram [basisSize][basisSize]float64
}

// historySize is how many changes of the point (s) and of the gradient (y) are kept.
const historySize = 10

// The slots: trial point, accepted point, their gradients, direction, the pairs.
const (
	slotTrialGradient = optim.SlotPoint + 1 + iota
	slotGradient
	slotDirection
	slotScale // the diagonal of P
	slotS
	slotY     = slotS + historySize
	slotCount = slotY + historySize
)

// The terms are dot products of the trial point x, its gradient g, and the new pair s, y. Five products with each
// stored pair follow. Products of two gradients are u·P·v, except termNorm.
const (
	termXX   = iota // of regularized keys
	termNorm        // g·g
	termGG
	termSY
	termSG
	termYY
	termYG
	termX1   // with l1: ‖x‖₁ of the regularized keys
	termGain // with l1: s times the pseudo-gradient at the accepted point
	termPairs
	termCount = termPairs + perPair*historySize
	perPair   = 5
)

const (
	basisSize = 2*historySize + 1
	maxStalls = 20
)

func (*lbfgs) Shape() optim.Shape { return optim.Shape{Slots: slotCount, Pulled: 1, Terms: termCount} }

func (l *lbfgs) Memory() record.Fields {
	fields := record.Fields{&l.done, &l.loss, &l.weight, &l.iterations, &l.pairs, &l.next, &l.objective, &l.slope,
		&l.stepLength, &l.backtracks, &l.firstNorm, &l.gradientNorm, &l.stalls}
	for i := range l.gram {
		fields = append(fields, l.gram[i][:])
	}
	return fields
}

func (l *lbfgs) Task() param.FullBatchTask {
	switch {
	case l.done:
		return param.Over
	case l.iterations == 0:
		return param.Diagonal
	}
	return param.Gradient
}

func (l *lbfgs) Part() int { return 0 }

func (l *lbfgs) Penalty() float64 { return l.l2 }

// Gather sets the gradient of the trial point, sums/weight + l2·x, and at the first
// one P.
func (l *lbfgs) Gather(sums []float32, loss, weight float64) {
	l.loss, l.weight = loss, weight
	scale := 1 / max(weight, math.SmallestNonzeroFloat64)
	l.MeanGradient(l.Slot(slotTrialGradient), sums, scale, l.Slot(optim.SlotTrialPoint), l.l2)
	if l.iterations > 0 {
		return
	}
	p := l.Slot(slotScale)
	for i, sum := range sums[l.Keys:] {
		v := float64(float64(sum) * scale)
		if i < l.Penalized {
			v += l.Factors.SquareTimes(i, l.l2)
		}
		p[i] = 1 // of a column without values, which never moves
		if v > 0 {
			p[i] = float32(min(1/v, optim.MaxSetting))
		}
	}
}

// Sum adds up products in float64, key by key.
func (l *lbfgs) Sum(dst []float64, lo, hi int) {
	state, n := l.State, l.Keys
	clear(dst)
	x, point := l.Slot(optim.SlotTrialPoint)[lo:hi], l.Slot(optim.SlotPoint)[lo:hi]
	g, before := l.Slot(slotTrialGradient)[lo:hi], l.Slot(slotGradient)[lo:hi]
	scale := l.Slot(slotScale)[lo:hi]
	kept := l.pairs
	for i := range x {
		xi, gi := float64(x[i]), float64(g[i])
		si, yi := float64(x[i]-point[i]), float64(g[i]-before[i])
		if lo+i < l.Penalized {
			dst[termXX] += l.Factors.SquareTimes(lo+i, float64(xi*xi))
			if l.l1 > 0 {
				dst[termX1] += l.Factors.Times(lo+i, math.Abs(xi))
				gi = l.pseudoGradient(gi, xi, lo+i)
			}
		}
		if l.l1 > 0 {
			dst[termGain] += float64(l.pseudoGradient(float64(before[i]), float64(point[i]), lo+i) * si)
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

func (l *lbfgs) Move(totals []float64) {
	objective := l.loss/max(l.weight, math.SmallestNonzeroFloat64) + float64(l.l2/2*totals[termXX])
	change := float64(l.stepLength * l.slope) // predicted to first order; negative
	if l.l1 > 0 {
		objective += float64(l.l1 * totals[termX1])
		change = totals[termGain]
	}
	switch {
	case l.done:
	case l.accepts(objective, change, totals[termNorm]):
		l.accept(totals, objective)
	default:
		l.backtracks++
		l.done = l.backtracks >= maxBacktracks
		if !l.done {
			l.shorten(objective, change)
		}
	}
	l.step()
}

// accept makes the trial point the accepted one and finds the direction from it.
func (l *lbfgs) accept(totals []float64, objective float64) {
	first := l.iterations == 0
	if first {
		l.firstNorm = totals[termNorm]
	}
	l.gradientProducts(totals)
	if !first && totals[termSY] > float64(1e-10*totals[termYY]) {
		l.keepPair(totals)
	}
	copy(l.Slot(optim.SlotPoint), l.Slot(optim.SlotTrialPoint))
	copy(l.Slot(slotGradient), l.Slot(slotTrialGradient))
	l.iterations++
	l.stalls++
	if !(objective >= l.objective-l.roundingError()) {
		l.stalls = 0
	}
	l.objective, l.gradientNorm = objective, totals[termNorm]
	l.backtracks = 0
	if l.stalls >= maxStalls || !(math.Sqrt(totals[termNorm]) > float64(l.tolerance*math.Sqrt(l.firstNorm))) {
		l.done = true
		return
	}
	l.setDirection()
}

func (l *lbfgs) setProduct(i, j int, x float64) {
	l.gram[i][j], l.gram[j][i] = x, x
}

// gradientProducts takes the products of the new gradient.
func (l *lbfgs) gradientProducts(totals []float64) {
	l.setProduct(basisSize-1, basisSize-1, totals[termGG])
	for j := range l.pairs {
		l.setProduct(j, basisSize-1, totals[termPairs+perPair*j+1])
		l.setProduct(historySize+j, basisSize-1, totals[termPairs+perPair*j+4])
	}
}

// keepPair replaces the oldest pair by that of the accepted step.
func (l *lbfgs) keepPair(totals []float64) {
	h, kept := l.next, l.pairs
	x, point := l.Slot(optim.SlotTrialPoint), l.Slot(optim.SlotPoint)
	g, before := l.Slot(slotTrialGradient), l.Slot(slotGradient)
	s, y := l.Slot(slotS+h), l.Slot(slotY+h)
	optim.ParallelSpans(l.Keys, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			s[i], y[i] = x[i]-point[i], g[i]-before[i]
		}
	})
	for j := range kept {
		t := totals[termPairs+perPair*j:][:perPair]
		l.setProduct(j, historySize+h, t[0])
		l.setProduct(historySize+j, h, t[2])
		l.setProduct(historySize+j, historySize+h, t[3])
	}
	l.setProduct(h, historySize+h, totals[termSY])
	l.setProduct(historySize+h, historySize+h, totals[termYY])
	l.setProduct(h, basisSize-1, totals[termSG])
	l.setProduct(historySize+h, basisSize-1, totals[termYG])
	l.next = (h + 1) % historySize
	l.pairs = min(historySize, kept+1)
}

// setDirection sets the direction, its slope and the length of the first step along it.
func (l *lbfgs) setDirection() {
	weights := l.twoLoopRecursion()
	slope := l.directionalDerivative(weights)
	if !(slope < 0) { // rounding has spoiled the history: this is no descent direction
		l.pairs, l.next = 0, 0
		weights = l.twoLoopRecursion()
		slope = l.directionalDerivative(weights)
	}
	l.slope = slope
	l.stepLength = 1
	if l.pairs == 0 {
		l.stepLength = min(1, 1/math.Sqrt(-slope))
	}
	l.combine(weights)
}

// directionalDerivative returns the product of a combination of the basis and the gradient.
func (l *lbfgs) directionalDerivative(weights *[basisSize]float64) (sum float64) {
	for j, w := range weights {
		sum += float64(w * l.gram[j][basisSize-1])
	}
	return sum
}

// twoLoopRecursion returns the direction as a combination of the basis.
func (l *lbfgs) twoLoopRecursion() *[basisSize]float64 {
	w := new([basisSize]float64)
	w[basisSize-1] = -1
	kept, next := l.pairs, l.next
	with := func(v int) (sum float64) {
		for j, x := range w {
			if x != 0 {
				sum += float64(x * l.gram[j][v])
			}
		}
		return sum
	}
	var alpha [historySize]float64
	for k := 1; k <= kept; k++ { // from the newest
		j := (next - k + historySize) % historySize
		alpha[j] = with(j) / l.gram[j][historySize+j]
		w[historySize+j] -= alpha[j]
	}
	if kept > 0 {
		j := (next - 1 + historySize) % historySize
		scale := l.gram[j][historySize+j] / l.gram[historySize+j][historySize+j]
		for i := range w {
			w[i] *= scale
		}
	}
	for k := kept; k >= 1; k-- {
		j := (next - k + historySize) % historySize
		w[j] += alpha[j] - with(historySize+j)/l.gram[j][historySize+j]
	}
	return w
}

// combine sets the direction to a combination of the basis.
func (l *lbfgs) combine(weights *[basisSize]float64) {
	state, n := l.State, l.Keys
	d, g, scale := l.Slot(slotDirection), l.Slot(slotGradient), l.Slot(slotScale)
	point := l.Slot(optim.SlotPoint)
	optim.ParallelSpans(n, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			gradient := float64(g[i])
			if l.l1 > 0 {
				gradient = l.pseudoGradient(gradient, float64(point[i]), i)
			}
			steps, gradients := 0.0, float64(weights[basisSize-1]*gradient)
			for j := range historySize {
				steps += float64(weights[j] * float64(state[(slotS+j)*n+i]))
				gradients += float64(weights[historySize+j] * float64(state[(slotY+j)*n+i]))
			}
			d[i] = float32(steps + float64(float64(scale[i])*gradients))
			if l.l1 > 0 && i < l.Penalized && point[i] == 0 && float64(d[i])*gradient >= 0 {
				d[i] = 0 // leaving 0 in this direction would raise the objective
			}
		}
	})
}

// step sets the trial point.
func (l *lbfgs) step() {
	x, point, d := l.Slot(optim.SlotTrialPoint), l.Slot(optim.SlotPoint), l.Slot(slotDirection)
	if l.done {
		copy(x, point)
		return
	}
	length := l.stepLength
	optim.ParallelSpans(l.Keys, func(lo, hi int) {
		for i := lo; i < hi; i++ {
			x[i] = float32(float64(point[i]) + float64(length*float64(d[i])))
			if l.l1 > 0 && i < l.Penalized && leavesOrthant(point[i], d[i], x[i]) {
				x[i] = 0
			}
		}
	})
}

func (l *lbfgs) Progress() optim.Progress {
	return optim.Progress{Objective: l.objective, Measure: math.Sqrt(l.gradientNorm), Threshold: l.tolerance * math.Sqrt(l.firstNorm)}
}
