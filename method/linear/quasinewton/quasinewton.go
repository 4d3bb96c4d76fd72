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
	"math"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/record"
	"parley/ps"
	"parley/trainer"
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
func (m *Method) Slots() int { return slotHistory + 2*m.History }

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

// task is what the ranges ask of the next pass.
type task struct {
	over    bool
	fold    int  // that is held out, from 1; 0 for none
	stage   int  // of the smoothing of the pinball loss
	refresh bool // the pass also measures the moments of the columns, and the Gram matrix of the head
}

func (t *task) fields() record.Fields { return record.Fields{&t.over, &t.fold, &t.stage, &t.refresh} }

// pushed returns the floats per key in the contribution of a pass.
func (t task) pushed() int {
	if t.refresh {
		return 3
	}
	return 1
}

// passSums are the scalars of a pass, which every range gets.
type passSums struct {
	loss, weight     float64 // of the training rows
	squaredGradients float64 // of their first output
	validationWeight float64
	clipped          float64 // what the validation losses lack: see pass.validate
	trial            [trialTerms]float64

	// For each output. With several, the last two are sums over the rows of that class.
	biasGradient, biasCurvature      []float64
	trainedWeights, validationLosses []float64
}

func newPassSums(n int) *passSums {
	return &passSums{biasGradient: make([]float64, n), biasCurvature: make([]float64, n),
		trainedWeights: make([]float64, n), validationLosses: make([]float64, n)}
}

func (p *passSums) fields() record.Fields {
	return record.Fields{&p.loss, &p.weight, &p.squaredGradients, &p.validationWeight, &p.clipped, p.trial[:],
		p.biasGradient, p.biasCurvature, p.trainedWeights, p.validationLosses}
}

// validationLoss returns the mean loss of the validation rows. Classes that the other folds lack count as 0, since their
// biases fall without limit.
func (p *passSums) validationLoss() (loss float64) {
	for k, weight := range p.trainedWeights {
		if weight > 0 {
			loss += p.validationLosses[k]
		}
	}
	if !(math.Abs(loss) < trainer.OverflowLoss) {
		loss = trainer.OverflowLoss
	}
	return loss / max(p.validationWeight, math.SmallestNonzeroFloat32)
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
