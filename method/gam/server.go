package gam

import (
	"math"
	"slices"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/ps"
)

const (
	// history is the number of steps that L-BFGS remembers.
	history = 5
	// window is the number of steps whose gain together must be below the tolerance, and mostShortenings the
	// number of ever shorter steps after which there is nothing left to gain.
	window, mostShortenings = 3, 8
)

// The scalars of a state.
const (
	objectiveAt  = iota // at the best point
	lengthAt            // of the step that is being tried, as a share of the direction
	shortenedAt         // how often it was shortened
	stepsAt             // accepted so far
	gainsAt             // of the last steps
	stateScalars = gainsAt + window
)

// memory returns the number of float64s of a state.
func (l *layout) memory() int {
	return stateScalars + (4+2*history)*l.parameters() + l.outputs*l.hessians() + 1
}

// state is the optimizer. It implements ps.State.
type state struct {
	Method
	all []float64 // the fields below, except the caches, are parts of it

	scalars                   []float64
	best, gradient, direction []float64
	steps, changes            [history][]float64 // of the point and of its gradient, by step modulo history
	hessians                  []float64
	trial                     []float64 // the point of the next round, and then 1 if there is none

	now, old []float32 // trial, at two versions
	factors  []factor  // a cache, by output and term
}

// NewState implements ps.FullBatch.
func (m Method) NewState(ps.Spec) ps.State {
	n := m.parameters()
	s := &state{Method: m, all: make([]float64, m.memory()), now: make([]float32, n+1), old: make([]float32, n+1), factors: make([]factor, m.outputs*len(m.shapes))}
	rest := s.all
	take := func(n int) (part []float64) {
		part, rest = rest[:n], rest[n:]
		return part
	}
	s.scalars, s.best, s.gradient, s.direction, s.hessians, s.trial = take(stateScalars), take(n), take(n), take(n), take(m.outputs*m.hessians()), take(n+1)
	for i := range history {
		s.steps[i], s.changes[i] = take(n), take(n)
	}
	return s
}

// Apply takes the loss and the gradient at the trial point, and chooses the next one.
func (s *state) Apply(p *ps.Push) {
	defer p.Release()
	n, floats := s.parameters(), s.floats(p.Round)
	sums, gradient, point := linalg.FromWords(nil, p.Change[floats:]), linalg.Doubles(p.Change[:n]), s.trial[:n]
	if p.Round == 0 {
		copy(point, linalg.Doubles(p.Change[n:2*n]))
		copy(s.hessians, linalg.Doubles(p.Change[2*n:floats]))
	}
	objective, ended := sums[0]+s.penalize(gradient, point), false
	if p.Round == 0 || objective < s.scalars[objectiveAt] {
		s.accept(objective, gradient, p.Round == 0)
		ended = s.scalars[stepsAt] >= window && sum(s.scalars[gainsAt:]) < s.tolerance*s.Unit*sums[1] || !(linalg.Dot(s.gradient, s.direction) < 0)
	} else {
		s.shorten(objective)
		ended = s.scalars[shortenedAt] > mostShortenings
	}
	if s.setTrial(); ended {
		s.trial[n] = 1
	}
	s.now, s.old = s.old, s.now
	linalg.Round(s.now, s.trial)
}

// accept makes the trial point the best one, and finds the direction from there.
func (s *state) accept(objective float64, gradient []float64, first bool) {
	if n := int(s.scalars[stepsAt]); !first {
		step, change := s.steps[n%history], s.changes[n%history]
		for i := range step {
			step[i], change[i] = s.trial[i]-s.best[i], gradient[i]-s.gradient[i]
		}
		s.scalars[gainsAt+n%window] = s.scalars[objectiveAt] - objective
		s.scalars[stepsAt]++
	}
	copy(s.best, s.trial)
	copy(s.gradient, gradient)
	s.scalars[objectiveAt], s.scalars[lengthAt], s.scalars[shortenedAt] = objective, 1, 0
	if s.setDirection(); first { // each term would correct the whole error by itself
		s.scalars[lengthAt] = 1 / math.Sqrt(float64(1+len(s.shapes)+len(s.Groups)))
	}
}

// shorten moves the step to the minimum of a parabola through what is known along the direction.
func (s *state) shorten(objective float64) {
	expected := -float64(linalg.Dot(s.gradient, s.direction) * s.scalars[lengthAt])
	share := expected / (2 * (objective - s.scalars[objectiveAt] + expected))
	if !(share > 0.1) {
		share = 0.1
	}
	s.scalars[lengthAt] *= share
	s.scalars[shortenedAt]++
}

// setTrial takes the step, keeps monotone curves so, and rounds the point as workers get it.
func (s *state) setTrial() {
	point := s.trial[:len(s.best)]
	copy(point, s.best)
	linalg.AddScaled(point, s.direction, s.scalars[lengthAt])
	for curve := range s.lines {
		makeMonotone(s.axis(curve), s.effects(point, curve)) // such models have one output
	}
	for i, x := range point {
		if point[i] = float64(float32(x)); !linalg.FiniteScalar(point[i]) {
			point[i] = s.best[i]
		}
	}
}

// setDirection is the two-loop recursion of L-BFGS.
func (s *state) setDirection() {
	d, n := s.direction, int(s.scalars[stepsAt])
	for i, g := range s.gradient {
		d[i] = -g
	}
	var used []int
	var shares, curvatures [history]float64
	for back := 1; back <= min(n, history); back++ {
		i := (n - back) % history
		if curvatures[i] = linalg.Dot(s.steps[i], s.changes[i]); curvatures[i] > 0 {
			shares[i], used = linalg.Dot(s.steps[i], d)/curvatures[i], append(used, i)
			linalg.AddScaled(d, s.changes[i], -shares[i])
		}
	}
	if s.precondition(d); len(used) > 0 {
		solved := slices.Clone(s.changes[used[0]])
		s.precondition(solved)
		scale := curvatures[used[0]] / linalg.Dot(solved, s.changes[used[0]])
		for i := range d {
			d[i] *= scale
		}
	}
	for _, i := range slices.Backward(used) {
		linalg.AddScaled(d, s.steps[i], shares[i]-linalg.Dot(s.changes[i], d)/curvatures[i])
	}
}

// eachWeight calls visit with each column of an output that has a weight or a slope, and its penalty.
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

// penalize returns the penalty of a point, and adds its gradient. It clears the gradient of the terms that
// an output lacks, and of fixed groups.
func (l *layout) penalize(gradient, point []float64) (penalty float64) {
	for k := range l.outputs {
		g, w := l.output(gradient, k), l.output(point, k)
		l.eachWeight(k, func(c uint32, strength float64) {
			pull := float64(strength * w[c])
			g[c], penalty = g[c]+pull, penalty+float64(pull*w[c])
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

// precondition multiplies x by the inverse of the Hessian at the start, without its entries between different
// terms and weights.
func (s *state) precondition(x []float64) {
	for k := range s.outputs {
		own, packed := s.output(x, k), s.hessians[k*s.layout.hessians():][:s.layout.hessians()]
		for term, shape := range s.shapes {
			f, strength := &s.factors[k*len(s.shapes)+term], float64(s.Terms[term].Penalties[k])
			if f.shape == nil || shape.monotone != 0 {
				s.factorize(f, packed, term, strength)
			}
			if strength > 0 {
				f.solve(s.effects(own, term))
			}
		}
		s.eachWeight(k, func(c uint32, strength float64) { own[c] /= packed[c] + strength })
		own[s.each-1] /= packed[s.each-1] + 1e-30
	}
}

// factorize sets the factors of a term from the Hessians of an output. It completes those by the element of a
// curve's slope.
func (s *state) factorize(f *factor, packed []float64, term int, strength float64) {
	shape := s.shapes[term]
	if f.shape = shape; strength == 0 && term >= len(s.lines) {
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

func (s *state) Read(dst []float32, _ []uint32, _ bool) { clear(dst) }

func (s *state) Tail(_ param.Worker, previous bool) [][]float32 {
	if previous {
		return [][]float32{s.old}
	}
	return [][]float32{s.now}
}

func (s *state) Accepts(p *ps.Push) bool {
	return len(p.Offsets) == 0 && len(p.Change) == s.floats(p.Round)+2*scalars
}

func (s *state) Floats(p *ps.Push) []float32 { return p.Change[:s.floats(p.Round)] }

func (s *state) Weights(dst []float32) []float32 {
	return append(dst, s.finish(slices.Clone(s.best))...)
}

// SetWeights does nothing: an additive model has no warm start.
func (s *state) SetWeights([]float32) {}

func (s *state) Save(to *ps.Snapshot) {
	to.Offsets, to.State, to.Memory = nil, s.Weights(nil), linalg.AppendWords(nil, s.all)
}

func (s *state) Load(from *ps.Snapshot) {
	copy(s.all, linalg.FromWords(nil, from.Memory))
	linalg.Round(s.now, s.trial)
	clear(s.factors)
}

func (s *state) Undo() []float32                   { return slices.Clone(s.old) }
func (s *state) AcceptsUndo(values []float32) bool { return len(values) == len(s.old) }
func (s *state) LoadUndo(values []float32)         { copy(s.old, values) }
func (s *state) Close()                            {}
