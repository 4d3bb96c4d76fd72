// Package quasinewton is the default training method of linear models that are too large for the exact Hessian. It is
// a preconditioned L-BFGS that follows the regularization path, and chooses the L2 strength on the way
// (docs/adr/0046-quasi-newton.md).
//
// An epoch is one pass over the rows, followed by four rounds in which the ranges compute the next direction. Ranges
// do not talk to each other: each attaches its share of some sums to a pull, and worker 0 pushes the totals to all of
// them. So all ranges make the same decisions.
//
// Package method creates a Method for a job, which is immutable.
package quasinewton

import (
	"fmt"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/record"
	"parley/ps"
)

// The rounds of an epoch.
const (
	roundPass       = iota // workers evaluate the trial point
	roundFirstLoop         // the first loop of the two-loop recursion, and the diagonal preconditioner
	roundSolveHead         // the last range solves for the head columns
	roundApplyHead         // their ranges take the solution
	roundSecondLoop        // the second loop, which gives the next trial point
	rounds
)

// Method implements method.Method and ps.FullBatch.
type Method struct {
	ps.SparseMethod
	*param.NewtonSettings
	*param.PathSettings
	l1, l2    float64 // the job's own penalties, which have penalty factors
	folds     int     // of the search; 0 for none
	maxPasses int
}

// New returns the method of a job that package choice has completed.
func New(j *job.Job) *Method {
	m := &Method{NewtonSettings: j.Run.Solver, PathSettings: j.Run.Solver.Path, l1: j.Model.L1, folds: j.Run.Parts, maxPasses: j.Run.Epochs}
	if m.folds == 0 {
		m.l2 = j.Model.L2
	}
	return m
}

// Slots implements ps.Method.
func (m *Method) Slots() int { return slotMoments + m.momentSlots() + 2*m.History }

// Pulled is 1: the trial point.
func (m *Method) Pulled() int { return 1 }

// Server implements method.Method.
func (m *Method) Server(param.Span) ps.Method { return m }

// Check implements ps.FullBatch.
func (m *Method) Check(spec ps.Spec) error {
	if size := m.BlockKeys(); size < 1 || spec.Span.Lo%param.Key(size) != 0 {
		return fmt.Errorf("parameters %v do not start at a multiple of %d", spec.Span, size)
	}
	return nil
}

// NewState implements ps.FullBatch.
func (m *Method) NewState(spec ps.Spec) ps.State {
	return ps.NewSparseState(spec, newSolver(m, spec.Span), m.AllKeys)
}

// momentSlots returns how many slots the two moments of each column take.
func (m *Method) momentSlots() int { return 1 + 1/m.Outputs }

// secondMoment returns the distance from a column's first moment, which is at its first key, to the second one.
func (m *Method) secondMoment(keys int) int {
	if m.Outputs == 1 {
		return keys
	}
	return 1
}

// task is what the ranges ask of the next pass.
type task struct {
	over    bool
	fold    int  // that is held out, from 1; 0 for none
	stage   int  // of the smoothing of the pinball loss
	refresh bool // the pass also measures the moments of the columns, and the Gram matrix of the head
}

func (t *task) fields() record.Fields { return record.Fields{&t.over, &t.fold, &t.stage, &t.refresh} }

// pushed returns the floats per key in the contribution of a pass.
func (m *Method) pushed(t task) int {
	if t.refresh {
		return 1 + m.momentSlots()
	}
	return 1
}

// passSums are the scalars of a pass, which every range gets.
type passSums struct {
	loss, weight                     float64 // of the training rows
	squaredGradients                 float64 // of their first output
	validationLoss, validationWeight float64
	clipped                          float64   // what validationLoss lacks: see pass.validate
	biasGradient, biasCurvature      []float64 // for each output
	trial                            [trialTerms]float64
}

func newPassSums(outputs int) *passSums {
	return &passSums{biasGradient: make([]float64, outputs), biasCurvature: make([]float64, outputs)}
}

func (p *passSums) fields() record.Fields {
	return record.Fields{&p.loss, &p.weight, &p.squaredGradients, &p.validationLoss, &p.validationWeight, &p.clipped,
		p.biasGradient, p.biasCurvature, p.trial[:]}
}

// share is what a range attaches for a round.
type share struct {
	task
	terms       int       // the width of partialSums
	partialSums []float64 // over the range's keys (linalg.TreeSum.Append)
	entries     []float64 // each is known to one range, and 0 on the others
}

func (s share) encode() []float32 {
	return record.Fields{s.fields(), &s.terms, new(len(s.entries)), s.entries, s.partialSums}.Append(nil)
}

func decodeShare(words []float32) (s share, err error) {
	var entries int
	if words, err = (record.Fields{s.fields(), &s.terms, &entries}).Cut(words); err != nil {
		return s, err
	}
	if len(words)%2 != 0 || entries < 0 || s.terms < 0 || entries+s.terms > len(words)/2 {
		return s, fmt.Errorf("%d words do not hold %d entries and %d terms", len(words), entries, s.terms)
	}
	values := linalg.FromWords(nil, words)
	s.entries, s.partialSums = values[:entries], values[entries:]
	return s, nil
}
