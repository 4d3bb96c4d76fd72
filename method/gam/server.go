package gam

import (
	"math"

	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/method/linear/lbfgs"
	"parley/ps"
	"parley/ps/optim"
)

const (
	// history is the number of steps that L-BFGS remembers. Each takes two floats for every parameter.
	history = 5
	// Training ends when the recent steps (lbfgs.RecentDecrease) together have gained less than the tolerance. At most
	// maxWindow steps count as recent.
	maxWindow = 3
	// measureEvery is the number of accepted points after which the Hessians are measured again, since they change as
	// the model moves, most of all where it nearly separates the classes. Measuring makes a pass slower, and a fit to
	// the default tolerance usually ends before the second time.
	measureEvery = 16
	// A line search is given up when its step would gain less than negligibleShare of the threshold of convergence.
	negligibleShare = 0.01
)

// A range stores several floats for each key, called slots. One slot of all keys forms a vector. Method.slotColumnSums
// follows these.
const (
	slotTrial    = lbfgs.SlotTrial    // the point that the next pass evaluates
	slotPoint    = lbfgs.SlotPoint    // the last accepted point, which is the model
	slotGradient = lbfgs.SlotGradient // the gradient of the objective there
	slotWork     = lbfgs.SlotWork     // the vector of the two-loop recursion, and then the search direction

	slotDiagonal = lbfgs.FirstOwnSlot      // the diagonal of the loss's Hessian, as it was last measured
	slotHistory  = slotDiagonal + 1        // the first of the L-BFGS pairs s, y
	slotPrior    = slotHistory + 2*history // the starting point, which only a warm start keeps
)

// optimizer is one range's part of the fit to all rows: L-BFGS, preconditioned by the Hessians of the terms. It
// implements ps.SparseSolver. All ranges get the same totals, so they make the same decisions.
type optimizer struct {
	Method
	vectors
	recursion lbfgs.Recursion
	line      lbfgs.LineSearch

	objective float64            // the objective at the accepted point
	weight    float64            // the total weight of the training rows
	steps     int                // the number of accepted steps
	gains     [maxWindow]float64 // what the most recent steps decreased the objective by, latest first
	age       int                // the accepted points since the Hessians were measured
	recurses  bool               // the pass has accepted its point, so this epoch computes a new direction
	done      bool               // training has ended
	shown     optim.Progress     // the reported progress, which ps expects to change only in an epoch's last round
}

func newOptimizer(m Method, span param.Span) *optimizer {
	from, to := m.linksOf(span)
	return &optimizer{
		Method:    m,
		vectors:   vectors{method: m, span: span, links: make([]float64, to-from)},
		recursion: lbfgs.NewRecursion(history, slotHistory),
		line:      lbfgs.NewLineSearch(),
	}
}

// Memory omits the recursion's coefficients, which last only for one call of setDirection.
func (s *optimizer) Memory() record.Fields {
	return record.Fields{&s.recursion.Pairs, &s.line.StepLength, &s.line.Backtracks, &s.line.Reach,
		&s.objective, &s.weight, &s.steps, s.gains[:], &s.age, &s.recurses, &s.done,
		&s.shown.Objective, &s.shown.Measure, &s.shown.Threshold, s.links}
}

// Penalty is 0, since the method has no common L2 strength.
func (s *optimizer) Penalty() float64 { return 0 }

func (s *optimizer) Progress(int64) optim.Progress { return s.shown }

// task returns the instructions for the next pass. One that evaluates no step is the first, or follows a failed line
// search, and measures the Hessians in either case.
func (s *optimizer) task() task {
	return task{done: s.done, measures: !s.line.Stepped() || s.age >= measureEvery}
}

func (s *optimizer) Sums(round param.Round) ps.SumLayout {
	if round%rounds != roundPass {
		return ps.SumLayout{Scalars: s.relayed(round)}
	}
	sums := ps.SumLayout{PerKey: s.task().sumsPerKey(), Scalars: new(totals).fields().Len()}
	if s.task().measures {
		sums.Scalars += len(s.links)
	}
	return sums
}

// Attachment has the task, and then the range's part of the sums that the round relays, as encoded by
// linalg.TreeSum.Append.
func (s *optimizer) Attachment(v param.Version) []float32 {
	add := func(storedBlock, []float64) {}
	switch passes := v%rounds == roundPass; {
	case s.done:
	case passes && (v > 0 || !s.warm): // a warm start begins at its prior, which has no penalty
		add = addTrial
	case !passes && s.recurses:
		add = s.addProducts
	}
	next := s.task()
	return record.Fields{next.fields(), s.sum(s.relayed(param.Round(v)), add)}.Append(nil)
}

// addTrial adds a block's share of the sums that describe the trial point.
func addTrial(b storedBlock, sums []float64) {
	sums[sumSlope] += lbfgs.Slope(b)
	b.eachSegment(func(p *segment) {
		_, penalty := p.penalize()
		sums[sumPenalty] += penalty
	})
}

func (s *optimizer) Step(round param.Round, sums, scalars []float32) {
	if round%rounds == roundPass {
		if round == 0 && s.warm {
			copy(s.Slot(slotPrior), s.Slot(slotTrial))
		}
		s.evaluate(sums, scalars)
		return
	}
	if !s.done && s.recurses {
		s.setDirection(linalg.FromWords(nil, scalars))
	}
	if !s.done {
		s.each(s.setTrial)
	}
	s.shown = optim.Progress{Objective: s.objective, Measure: s.recentGain(), Threshold: s.threshold()}
}

// recentGain returns what the recent steps have decreased the objective by.
func (s *optimizer) recentGain() float64 {
	return lbfgs.RecentDecrease(s.gains[:], s.steps)
}

// threshold returns the recentGain below which training ends.
func (s *optimizer) threshold() float64 { return s.tolerance * s.Unit * s.weight }

// evaluate takes the sums of a pass, and accepts the trial point or shortens the step.
func (s *optimizer) evaluate(sums, scalars []float32) {
	var t totals
	links, _ := t.fields().Cut(scalars) // cannot fail, since Sums has fixed the length
	s.weight = t.weight
	objective := t.loss + t.trial[sumPenalty]
	change := objective - s.objective
	s.recurses = !s.line.Rejects(change, t.trial[sumSlope])
	if !s.recurses {
		s.backtrack(change, t.trial[sumSlope])
		return
	}
	if s.task().measures {
		s.setHessians(sums[s.Keys:], links)
	}
	s.accept(objective, sums[:s.Keys])
	// The first step has no history and is shortened, so a small gain of it shows nothing.
	s.done = s.steps > lbfgs.MinWindow && s.recentGain() < s.threshold()
}

// backtrack shortens a rejected step. A failed line search drops the history, which may have misled it. If there was
// none, even a preconditioned gradient step gains nothing, and training ends.
func (s *optimizer) backtrack(change, slope float64) {
	hadHistory := s.recursion.Kept() > 0
	failed := s.line.Backtrack(&s.recursion, change, slope, negligibleShare*s.threshold())
	s.done = failed && !hadHistory
}

// setHessians replaces the preconditioner by the one that a pass has measured. sums has the diagonal of the Hessian, and
// then the columns' sums.
func (s *optimizer) setHessians(sums, links []float32) {
	copy(s.Slot(slotDiagonal), sums)
	copy(s.Slot(s.slotColumnSums()), sums[s.Keys:])
	linalg.FromWords(s.links[:0], links)
	for _, b := range s.blocks {
		clear(b.factors)
	}
	s.age = 0
}

// accept makes the trial point the accepted one, given the objective and the gradient of the loss there.
func (s *optimizer) accept(objective float64, lossGradient []float32) {
	stepped := s.line.Stepped()
	if stepped {
		copy(s.gains[1:], s.gains[:])
		s.gains[0] = s.objective - objective
		s.steps++
		s.recursion.Pairs++
	}
	s.each(func(b storedBlock) {
		b.eachSegment(func(p *segment) {
			gradient, _ := p.penalize()
			linalg.AddScaled(gradient, p.load(lossGradient), 1)
			p.store(s.Slot(slotWork), gradient)
		})
		s.recursion.Accept(b, stepped)
	})
	s.objective = objective
	s.age++
	s.line.End()
}

// setTrial takes the step of the line search, and enforces monotone constraints.
func (s *optimizer) setTrial(b storedBlock) {
	s.line.SetTrial(b)
	if b.shape != nil && b.term < len(s.lines) && b.shape.monotone != 0 {
		b.eachSegment(func(p *segment) {
			trial := p.load(s.Slot(slotTrial))
			makeMonotone(s.axis(p.term), trial)
			p.store(s.Slot(slotTrial), trial)
		})
	}
	// A weight whose step overflows stays where it is, so that the sums over the trial point remain numbers.
	trial := b.Slot(slotTrial)
	point := b.Slot(slotPoint)
	for i, x := range trial {
		if !(math.Abs(float64(x)) <= math.MaxFloat32) {
			trial[i] = point[i]
		}
	}
}
