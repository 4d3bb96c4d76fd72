package gam

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps"
	"parley/ps/optim"
)

const (
	// history is the number of steps that L-BFGS remembers.
	history = 5
	// window is the number of steps whose total decrease must be below the tolerance.
	window = 3
	// maxBacktracks is how often a step is shortened before training ends.
	maxBacktracks = 8
)

// optimizer is L-BFGS, preconditioned by the Hessians of the terms. It implements ps.Solver.
type optimizer struct {
	Method
	objective  float64         // the objective at the best point so far
	stepLength float64         // the trial point is the best point plus this multiple of the direction
	backtracks int             // the rejected trials since the last accepted step
	iterations int             // the number of accepted steps
	gains      [window]float64 // what the most recent steps decreased the objective by
	done       bool

	best, gradient, direction []float64
	trial                     []float64          // the point that the next round evaluates
	steps, changes            [history][]float64 // the L-BFGS pairs s and y, indexed by iteration modulo history
	hessians                  []float64

	totals  totals    // the loss and weight of the current round
	factors []factor  // the cached factorization of each term's Hessian, by output and term
	rounded []float32 // caches trial for Attachment, which every trainer pulls
}

// NewState implements ps.FullBatch.
func (m Method) NewState(ps.Spec) ps.State {
	vector := func() []float64 { return make([]float64, m.parameters()) }
	s := &optimizer{Method: m, best: vector(), gradient: vector(), direction: vector(), trial: vector(),
		hessians: make([]float64, m.outputs*m.hessians()), factors: make([]factor, m.outputs*len(m.shapes))}
	for i := range history {
		s.steps[i], s.changes[i] = vector(), vector()
	}
	return &ps.DenseState{Solver: s}
}

func (s *optimizer) Weights() []float32 { return s.finish(slices.Clone(s.best)) }

func (s *optimizer) Memory() record.Fields {
	s.rounded = nil // the caller may load another trial point
	fields := record.Fields{&s.objective, &s.stepLength, &s.backtracks, &s.iterations, s.gains[:],
		s.best, s.gradient, s.direction, s.hessians, s.trial, &s.done}
	for i := range history {
		fields = append(fields, s.steps[i], s.changes[i])
	}
	return fields
}

// Attachment is the trial point, followed by 1 if training has ended and otherwise by 0.
func (s *optimizer) Attachment() [][]float32 {
	if s.rounded == nil {
		s.rounded = linalg.Singles(s.trial)
	}
	if s.done {
		return [][]float32{s.rounded, {1}}
	}
	return [][]float32{s.rounded, {0}}
}

func (s *optimizer) Sums(round param.Round) (int, record.Fields) {
	return s.floats(round), s.totals.fields()
}

// Step takes the loss and the gradient at the trial point, and chooses the next one.
func (s *optimizer) Step(round param.Round, sums []float32) {
	gradientEnd, startEnd, _ := s.ends(round)
	copy(s.trial, linalg.Doubles(sums[gradientEnd:startEnd]))
	copy(s.hessians, linalg.Doubles(sums[startEnd:]))
	s.rounded = nil
	if round < s.firstStep() {
		copy(s.best, s.trial)
		s.objective = s.totals.loss + s.penalize(s.gradient, s.trial) // the first step overwrites the gradient
		return
	}
	gradient := linalg.Doubles(sums[:gradientEnd])
	objective := s.totals.loss + s.penalize(gradient, s.trial)
	if first := round == s.firstStep(); first || objective < s.objective {
		s.accept(objective, gradient, first)
		converged := s.iterations >= window && linalg.Sum(s.gains[:]) < s.tolerance*s.Unit*s.totals.weight
		s.done = converged || !(linalg.Dot(s.gradient, s.direction) < 0)
	} else {
		s.backtrack(objective)
		s.done = s.backtracks > maxBacktracks
	}
	s.setTrial()
}

// Progress implements ps.ProgressReporter. Row weights have the mean 1, so the number of rows stands in for their sum.
func (s *optimizer) Progress(rows int64) optim.Progress {
	return optim.Progress{Objective: s.objective, Measure: linalg.Sum(s.gains[:]), Threshold: s.tolerance * s.Unit * float64(rows)}
}

// accept makes the trial point the best one, and finds the direction from there.
func (s *optimizer) accept(objective float64, gradient []float64, first bool) {
	if n := s.iterations; !first {
		step, change := s.steps[n%history], s.changes[n%history]
		for i := range step {
			step[i], change[i] = s.trial[i]-s.best[i], gradient[i]-s.gradient[i]
		}
		s.gains[n%window] = s.objective - objective
		s.iterations++
	}
	copy(s.best, s.trial)
	copy(s.gradient, gradient)
	s.objective, s.stepLength, s.backtracks = objective, 1, 0
	s.setDirection()
	// The preconditioner treats the terms as independent, so each would correct the whole error by itself. Without
	// history to make up for that, shorten the first step.
	if first {
		s.stepLength = 1 / math.Sqrt(float64(1+len(s.shapes)+len(s.Groups)))
	}
}

// backtrack moves the step to the minimum of a parabola fitted along the direction.
func (s *optimizer) backtrack(objective float64) {
	expected := -float64(linalg.Dot(s.gradient, s.direction) * s.stepLength)
	share := expected / (2 * (objective - s.objective + expected))
	if !(share > 0.1) {
		share = 0.1
	}
	s.stepLength *= share
	s.backtracks++
}

// setTrial takes the step, enforces monotone constraints, and rounds the point to float32 as workers get it.
func (s *optimizer) setTrial() {
	point := s.trial
	copy(point, s.best)
	linalg.AddScaled(point, s.direction, s.stepLength)
	for curve := range s.lines {
		makeMonotone(s.axis(curve), s.effects(point, curve)) // a model with monotone curves has only one output
	}
	for i, x := range point {
		point[i] = float64(float32(x))
		if !linalg.FiniteScalar(point[i]) {
			point[i] = s.best[i]
		}
	}
}

// setDirection is the two-loop recursion of L-BFGS.
func (s *optimizer) setDirection() {
	d, n := s.direction, s.iterations
	for i, g := range s.gradient {
		d[i] = -g
	}
	var used []int
	var alphas, curvatures [history]float64
	for back := 1; back <= min(n, history); back++ {
		i := (n - back) % history
		curvatures[i] = linalg.Dot(s.steps[i], s.changes[i])
		if curvatures[i] > 0 {
			alphas[i] = linalg.Dot(s.steps[i], d) / curvatures[i]
			used = append(used, i)
			linalg.AddScaled(d, s.changes[i], -alphas[i])
		}
	}
	s.precondition(d)
	if len(used) > 0 {
		solved := slices.Clone(s.changes[used[0]])
		s.precondition(solved)
		scale := curvatures[used[0]] / linalg.Dot(solved, s.changes[used[0]])
		for i := range d {
			d[i] *= scale
		}
	}
	for _, i := range slices.Backward(used) {
		linalg.AddScaled(d, s.steps[i], alphas[i]-linalg.Dot(s.changes[i], d)/curvatures[i])
	}
}

// eachWeight calls visit for each column that has an ordinary weight or a slope, with its penalty strength in output k.
func (l *layout) eachWeight(k int, visit func(column uint32, penalty float64)) {
	for _, g := range l.Groups {
		for c := g.First; c < g.End; c++ {
			if !l.curved[c] {
				visit(c, float64(g.Penalties[k]))
			}
		}
	}
	for curve := range l.lines {
		visit(l.axis(curve).First, float64(l.Slopes[k]))
	}
}

// penalize returns the penalty at a point, and adds the penalty's gradient to gradient. It zeroes the gradient of fixed
// groups and of terms with the penalty 0, which must not change.
func (l *layout) penalize(gradient, point []float64) (penalty float64) {
	for k := range l.outputs {
		g, w := l.output(gradient, k), l.output(point, k)
		l.eachWeight(k, func(c uint32, strength float64) {
			pull := float64(strength * w[c])
			g[c] += pull
			penalty += float64(pull * w[c])
		})
		for _, group := range l.Groups {
			if group.Fixed {
				clear(g[group.First:group.End])
			}
		}
		for term, s := range l.shapes {
			strength := float64(l.Terms[term].Penalties[k])
			if strength == 0 {
				clear(l.effects(g, term))
				continue
			}
			pull := make([]float64, s.size)
			s.times(pull, s.prior, l.effects(w, term))
			linalg.AddScaled(l.effects(g, term), pull, strength)
			penalty += float64(strength * linalg.Dot(pull, l.effects(w, term)))
		}
	}
	return penalty / 2
}

// precondition multiplies x by the inverse of a block-diagonal approximation of the Hessian at the starting point. Each
// term is a block, and each weight is a block of its own.
func (s *optimizer) precondition(x []float64) {
	for k := range s.outputs {
		own, packed := s.output(x, k), s.hessians[k*s.layout.hessians():][:s.layout.hessians()]
		parallel.Do(len(s.shapes), 10*s.Effects(), func(term int) {
			shape := s.shapes[term]
			f, strength := &s.factors[k*len(s.shapes)+term], float64(s.Terms[term].Penalties[k])
			if f.shape == nil || shape.monotone != 0 {
				s.factorize(f, packed, term, strength)
			}
			if strength > 0 {
				f.solve(s.effects(own, term))
			}
		})
		s.eachWeight(k, func(c uint32, strength float64) { own[c] /= packed[c] + strength })
		own[s.each-1] /= packed[s.each-1] + 1e-30
	}
}

// factorize factorizes a term's penalized Hessian into f. packed has the Hessians of one output, in the format of
// layout.hessians. For a curve, it also fills in the diagonal element of the slope in packed.
func (s *optimizer) factorize(f *factor, packed []float64, term int, strength float64) {
	shape := s.shapes[term]
	f.shape = shape
	if strength == 0 && term >= len(s.lines) {
		return
	}
	hessian := make([]stencil, shape.size)
	for node := range hessian {
		hessian[node][0] = s.effects(packed, term)[node]
		copy(hessian[node][1:], packed[s.each+4*(s.First(term)+node):])
	}
	if term < len(s.lines) {
		product := make([]float64, shape.size)
		shape.times(product, hessian, s.lines[term].values)
		packed[s.axis(term).First] = linalg.Dot(product, s.lines[term].values)
	}
	f.factorize(shape, hessian, shape.prior, strength, shape.ties(&s.Axes[shape.inner], s.effects(s.best, term)))
}
