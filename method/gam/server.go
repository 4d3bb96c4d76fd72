package gam

import (
	"math"

	"parley/internal/linalg"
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

// A range stores several floats for each key, called slots. One slot of all keys forms a vector.
const (
	slotTrial     = iota // the point that the next pass evaluates
	slotPoint            // the last accepted point, which is the model
	slotGradient         // the gradient of the objective there
	slotDirection        // the trial point is the accepted one plus a multiple of this vector
	slotDiagonal         // the diagonal of the loss's Hessian at the starting point
	slotHistory          // the first of the L-BFGS pairs s, y, which are indexed by iteration modulo history

	slotPrior = slotHistory + 2*history // the starting point, which only a warm start keeps
)

// optimizer is one range's part of L-BFGS, preconditioned by the Hessians of the terms. It implements ps.SparseSolver.
// All ranges get the same totals, so they make the same decisions.
type optimizer struct {
	Method
	vectors
	objective  float64         // the objective at the accepted point
	weight     float64         // the total weight of the training rows
	slope      float64         // the derivative of the objective along the direction
	stepLength float64         // the trial point is the accepted point plus this multiple of the direction
	backtracks int             // the rejected trials since the last accepted step
	iterations int             // the number of accepted steps
	gains      [window]float64 // what the most recent steps decreased the objective by
	done       bool
	shown      optim.Progress // the reported progress, which ps expects to change only in an epoch's last round
}

func newOptimizer(m Method, span param.Span) *optimizer {
	from, to := m.linksOf(span)
	return &optimizer{Method: m, vectors: vectors{method: m, span: span, links: make([]float64, to-from)}}
}

func (s *optimizer) Memory() record.Fields {
	return record.Fields{&s.objective, &s.weight, &s.slope, &s.stepLength, &s.backtracks, &s.iterations, s.gains[:],
		&s.done, &s.shown.Objective, &s.shown.Measure, &s.shown.Threshold, s.links}
}

// Penalty is 0, since the method has no common L2 strength.
func (s *optimizer) Penalty() float64 { return 0 }

func (s *optimizer) Progress(int64) optim.Progress { return s.shown }

func (s *optimizer) Sums(round param.Round) ps.SumLayout {
	if round%rounds != roundPass {
		return ps.SumLayout{Scalars: relayed(round)}
	}
	sums := ps.SumLayout{PerKey: sumsPerKey(round), Scalars: new(totals).fields().Len()}
	if round == 0 {
		sums.Scalars += len(s.links)
	}
	return sums
}

// Attachment says whether training has ended. The range's part of the sums that the round relays follows, as encoded by
// linalg.TreeSum.Append.
func (s *optimizer) Attachment(v param.Version) []float32 {
	add := func(*segment, []float64) {}
	switch passes := v%rounds == roundPass; {
	case s.done:
	case passes && (v > 0 || !s.warm): // a warm start begins at its prior, which has no penalty
		add = func(p *segment, sums []float64) {
			_, penalty := p.penalize()
			sums[0] += penalty
		}
	case !passes && s.backtracks == 0:
		add = s.addProducts
	}
	return record.Fields{&s.done, s.sum(relayed(param.Round(v)), add)}.Append(nil)
}

func (s *optimizer) Step(round param.Round, sums, scalars []float32) {
	if round%rounds == roundPass {
		s.evaluate(round == 0, sums, scalars)
		return
	}
	if !s.done && s.backtracks == 0 {
		s.setDirection(productsOf(linalg.FromWords(nil, scalars)))
		s.done = !(s.slope < 0)
	}
	if !s.done {
		s.eachSegment(s.setTrial)
	}
	s.shown = optim.Progress{Objective: s.objective, Measure: linalg.Sum(s.gains[:]), Threshold: s.threshold()}
}

// threshold returns the gain of the last few steps below which training ends.
func (s *optimizer) threshold() float64 { return s.tolerance * s.Unit * s.weight }

// evaluate takes the sums of a pass, and accepts the trial point or shortens the step.
func (s *optimizer) evaluate(first bool, sums, scalars []float32) {
	var t totals
	links, _ := t.fields().Cut(scalars) // cannot fail, since Sums has fixed the length
	if first {
		copy(s.Slot(slotDiagonal), sums[s.Keys:])
		linalg.FromWords(s.links[:0], links)
	}
	if first && s.warm {
		copy(s.Slot(slotPrior), s.Slot(slotTrial))
	}
	s.weight = t.weight
	if objective := t.loss + t.penalty; first || objective < s.objective {
		s.accept(objective, sums[:s.Keys], first)
		s.done = s.iterations >= window && linalg.Sum(s.gains[:]) < s.threshold()
	} else {
		s.backtrack(objective)
		s.done = s.backtracks > maxBacktracks
	}
}

// accept makes the trial point the accepted one, given the gradient of the loss there, which it overwrites.
func (s *optimizer) accept(objective float64, gradient []float32, first bool) {
	s.eachSegment(func(p *segment) {
		sum, _ := p.penalize()
		linalg.AddScaled(sum, p.load(gradient), 1)
		p.store(gradient, sum)
	})
	// The preconditioner treats the terms as independent, so each would correct the whole error by itself. Without
	// history to make up for that, shorten the first step.
	s.stepLength = 1 / math.Sqrt(float64(1+len(s.shapes)+len(s.Groups)))
	if !first {
		s.gains[s.iterations%window] = s.objective - objective
		s.iterations++
		s.stepLength = 1
		step, change := s.pair(0)
		linalg.Axpy(step, s.Slot(slotTrial), s.Slot(slotPoint), -1)
		linalg.Axpy(change, gradient, s.Slot(slotGradient), -1)
	}
	copy(s.Slot(slotPoint), s.Slot(slotTrial))
	copy(s.Slot(slotGradient), gradient)
	s.objective, s.backtracks = objective, 0
}

// backtrack moves the step to the minimum of a parabola fitted along the direction.
func (s *optimizer) backtrack(objective float64) {
	expected := -float64(s.slope * s.stepLength)
	share := expected / (2 * (objective - s.objective + expected))
	if !(share > 0.1) {
		share = 0.1
	}
	s.stepLength *= share
	s.backtracks++
}

// setTrial takes the step, and enforces monotone constraints.
func (s *optimizer) setTrial(p *segment) {
	point, trial := p.load(s.Slot(slotPoint)), p.load(s.Slot(slotPoint))
	linalg.AddScaled(trial, p.load(s.Slot(slotDirection)), s.stepLength)
	if p.shape != nil && p.term < len(s.lines) {
		makeMonotone(s.axis(p.term), trial)
	}
	for i, x := range trial {
		if !(math.Abs(x) <= math.MaxFloat32) {
			trial[i] = point[i]
		}
	}
	p.store(s.Slot(slotTrial), trial)
}
