package gam

import (
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/buffer"
	"parley/internal/linalg/parallel"
)

// solver runs one backfitting sweep over the parts of an output. Each step minimizes a quadratic approximation of the
// loss, so the loss itself is computed only before and after the sweep.
//
// A part's penalty strength follows MacKay's update (1992), degrees of freedom · dispersion / roughness. Its fixed
// point maximizes the marginal likelihood, with the other parts taken as known.
type solver struct {
	*fit
	*output
	learn bool
	total float64 // the sum of the rows' second derivatives, which sets the scale of the penalties
}

// leastEvidence is the log Bayes factor that a new pair must reach.
const leastEvidence = 0.5

// tempering multiplies the dispersion in the marginal likelihood, for each class of parts. Taking the other parts as
// known counts their shared degrees of freedom once for each part, which would make the penalties too strong.
var tempering = [classes]float64{1, 0.7, 0.6}

// firstPenalty is the initial penalty strength of a part, as a fraction of solver.total.
const firstPenalty = 1e-3

// pooledFreedom is the weight, in degrees of freedom, of a hyperprior that pulls the penalties of a classifier's curves
// towards a common value. Class labels carry little information, so each curve's own evidence would keep a few curves
// by chance and flatten the others.
const pooledFreedom = 0.7

// meanRoughness returns the roughness per degree of freedom, over all curves of the output.
func (s *solver) meanRoughness() float64 {
	var freedom, roughness float64
	for _, t := range s.terms {
		if t.class == curveParts {
			freedom, roughness = freedom+t.freedom, roughness+t.ownRoughness
		}
	}
	return roughness / (freedom + 1e-3)
}

// update applies MacKay's update to a part's penalty, given the degrees of freedom and the roughness of its solution.
// For stability, the penalty changes by at most a factor of 30 at a time.
func (s *solver) update(p *part, freedom, roughness float64) {
	p.freedom, p.ownRoughness = max(0, freedom), roughness
	if s.likelihood && p.class == curveParts {
		freedom, roughness = freedom+pooledFreedom, roughness+float64(pooledFreedom*s.meanRoughness())
	}
	p.penalty = max(p.floor*s.floorScale, p.penalty/30, min(s.estimate(p.class, freedom, roughness), 30*p.penalty))
}

// estimate returns the penalty of MacKay's update, within a range that keeps the solutions finite.
func (s *solver) estimate(c class, freedom, roughness float64) float64 {
	penalty := float64(max(freedom, 1e-3)*s.dispersion*tempering[c]) / (roughness + 1e-100)
	return max(1e-10*s.total, min(penalty, 10*s.total))
}

// updates returns how many times to update a part's penalty in this sweep. A new part gets an initial penalty and three
// updates.
func (s *solver) updates(p *part) int {
	if p.penalty == 0 {
		p.penalty = float64(firstPenalty * s.total)
		return 3
	}
	if s.learn {
		return 1
	}
	return 0
}

// move adds a part's step to the sweep's change of the margins. It calls add on all cores, with the change of the rows
// from first on.
func (s *solver) move(add func(change []float64, first int)) {
	eachSpan(s.rows(), func(lo, hi int) { add(s.change[lo:hi], lo) })
}

// solveLines solves for the bias and all slopes together, since numeric features are often correlated. It must be the
// first step of a sweep.
func (s *solver) solveLines() {
	p, n := &s.output.lines, len(s.lineColumns)
	if s.gram == nil {
		s.gram = gramOf(s.lineColumns, s.hessians)
	}
	target := make([]float64, n)
	parallel.Do(n, n*s.rows()/4, func(j int) {
		target[j] = linalg.Dot(s.gram[j*n:][:n], p.w) - linalg.Dot(s.lineColumns[j], s.gradients)
	})
	for range s.updates(p) {
		w, freedom := solveRidge(s.gram, target, p.penalty, true)
		s.update(p, freedom, linalg.Dot(w[1:], w[1:]))
	}
	w, _ := solveRidge(s.gram, target, s.strength(p), false)
	s.move(func(change []float64, first int) {
		for j, column := range s.lineColumns {
			linalg.AddScaled(change, column[first:][:len(change)], w[j]-p.w[j])
		}
	})
	copy(p.w, w)
}

// gramOf returns the weighted Gram matrix XᵀWX of the columns. It works on blocks of rows that fit in the CPU cache.
func gramOf(columns [][]float64, weights []float64) []float64 {
	const together = 512
	n := len(columns)
	gram, weighted := make([]float64, n*n), make([]float64, together)
	for first := 0; first < len(weights); first += together {
		end := min(len(weights), first+together)
		for i, a := range columns {
			for row, x := range a[first:end] {
				weighted[row] = x * weights[first+row]
			}
			for j, b := range columns[:i+1] {
				gram[i*n+j] += linalg.Dot(weighted[:end-first], b[first:end])
				gram[j*n+i] = gram[i*n+j]
			}
		}
	}
	return gram
}

// solveRidge solves (gram + penalty·I)·w = target, except that the first element, the bias, has no penalty. If
// withFreedom is set, it also returns the effective degrees of freedom of the penalized elements.
func solveRidge(gram, target []float64, penalty float64, withFreedom bool) (w []float64, freedom float64) {
	n := len(target)
	l, least := slices.Clone(gram), make([]float64, n)
	for j := range n {
		least[j] = float64(1e-12*gram[j*n+j]) + 1e-100
		if j > 0 {
			l[j*n+j] += penalty
		}
	}
	linalg.Factor(l, n, least)
	w = slices.Clone(target)
	linalg.SolveFactor(l, w)
	linalg.SolveTransposed(l, w)
	// Element j adds 1 - penalty·(A⁻¹)ⱼⱼ for the penalized matrix A = L·Lᵀ, and (A⁻¹)ⱼⱼ is the squared norm of L⁻¹·eⱼ.
	for j := 1; j < n && withFreedom; j++ {
		x := least[:n-j]
		x[0] = 1 / l[j*n+j]
		for i := 1; i < len(x); i++ {
			x[i] = -linalg.Dot(l[(j+i)*n+j:][:i], x[:i]) / l[(j+i)*(n+1)]
		}
		freedom += 1 - float64(penalty*linalg.Dot(x, x))
	}
	return w, freedom
}

// setHessians computes the Hessians that the terms lack, on all cores.
func (s *solver) setHessians() {
	stale := slices.DeleteFunc(slices.Clone(s.terms), func(t *term) bool { return t.hessian != nil })
	parallel.Do(len(stale), rowWork*len(stale)*s.rows(), func(i int) {
		t := stale[i]
		moments := make([]float64, t.size*t.momentsSize())
		t.sumHessians(moments, s.design, s.hessians)
		t.hessian = t.toHessian(moments)
	})
}

// solveTerms solves for each term in turn. Newly proposed pairs come last, and are kept only with enough evidence.
func (s *solver) solveTerms() {
	// After this many rejections in a row, the remaining, less promising pairs are dropped untried.
	const mostRejected = 4
	s.setHessians()
	rejected := 0
	s.terms = slices.DeleteFunc(s.terms, func(t *term) bool {
		if rejected < mostRejected && s.solveTerm(t) {
			rejected = 0
			return false
		}
		rejected++
		return true
	})
}

// solveTerm solves for a term. It reports false for a new pair that is rejected.
func (s *solver) solveTerm(t *term) bool {
	sums := s.sumCells(t.size, t.cellSize(), func(sums []float64, first int, gradients []float64) {
		t.sumGradients(sums, s.design, first, gradients)
	})
	s.target, s.solution = buffer.Zeros(s.target, t.size), buffer.Zeros(s.solution, t.size)
	target, w := s.target, s.solution
	t.toGradient(w, sums)
	t.times(target, t.hessian, t.w)
	linalg.AddScaled(target, w, -1)
	candidate := t.pair != nil && t.penalty == 0
	for left := s.updates(&t.part); left > 0; left-- {
		t.floor = s.floor(t)
		if candidate && left == 1 {
			if without := s.evidence(w, t, target, 100*s.total); s.evidence(w, t, target, t.penalty)-without < leastEvidence {
				return false
			}
		} else {
			s.solveFor(w, t, t.own, target, t.penalty)
		}
		s.update(&t.part, float64(t.rank)-float64(t.penalty*s.factor.trace(t.own)), t.roughness(t.own, w))
	}
	s.solveFor(w, t, t.prior, target, s.strength(&t.part))
	for j := range w {
		w[j], t.w[j] = w[j]-t.w[j], w[j]
	}
	cells := t.toCells(sums, w) // the sums are no longer needed
	s.move(func(change []float64, first int) { t.addTo(change, s.design, first, cells) })
	if t.pair == nil {
		s.straighten(t)
	}
	return true
}

// evidence solves for a term with the given penalty, and returns the log marginal likelihood, up to a constant.
func (s *solver) evidence(w []float64, t *term, target []float64, penalty float64) float64 {
	s.solveFor(w, t, t.own, target, penalty)
	return (linalg.Dot(target, w)/(s.dispersion*tempering[t.class]) - s.factor.logDeterminant() + float64(float64(t.rank)*linalg.Log(penalty))) / 2
}

// solveFor sets w to a term's solution for the given penalty. For a monotone curve it is an active-set method: it ties
// adjacent nodes that violate the order, and releases those that pull apart, until the ties stop changing.
func (s *solver) solveFor(w []float64, t *term, prior []stencil, target []float64, penalty float64) {
	const mostTries = 50
	a := &s.Axes[t.inner]
	var tied []bool
	for range mostTries {
		s.factor.factorize(t.shape, t.hessian, prior, penalty, tied)
		copy(w, target)
		s.factor.solve(w)
		next := t.ties(a, w)
		if slices.Equal(next, tied) {
			break
		}
		tied = next
	}
	if t.monotone != 0 {
		makeMonotone(a, w)
	}
}

// straighten moves a curve's level to the bias, and moves the amount of its linear trend to the slope that minimizes
// their combined penalty. This changes no margin, but backfitting would take many sweeps to get there.
func (s *solver) straighten(t *term) {
	lines, line := &s.output.lines, s.problem.lines[t.curve].values
	center, along := median(&s.Axes[t.inner]), make([]float64, t.size)
	if t.monotone == 0 {
		direction := slices.Clone(line)
		for j := range direction {
			direction[j] -= line[center]
		}
		t.times(along, t.prior, direction)
		own, ridge := s.strength(&t.part), s.strength(lines)
		shift := (float64(own*linalg.Dot(along, t.w)) - float64(ridge*lines.w[1+t.curve])) / (float64(own*linalg.Dot(along, direction)) + ridge)
		linalg.AddScaled(t.w, line, -shift)
		lines.w[1+t.curve] += shift
	}
	level := t.w[center]
	for j := range t.w {
		t.w[j] -= level
	}
	lines.w[0] += level
}
