// Package quasinewton is the default training method for linear models that are too large for the exact Hessian. It is
// a preconditioned L-BFGS that follows the regularization path, from strong L2 penalties to weak ones, and chooses the
// L2 strength by validation on the way (docs/adr/0046-quasi-newton.md).
//
// An epoch is one pass over the rows, followed by four rounds in which the parameter ranges compute the next search
// direction. Ranges do not talk to each other. To sum over all parameters, each range attaches its partial sums to the
// response to a pull, and worker 0 pushes the totals back to all of them. All ranges thus make the same decisions.
//
// The head is the set of the most frequent columns, whose correlations the preconditioner takes into account. Every
// range adds up a part of their Gram matrix, and worker 0 forwards the parts to the last range, which solves with it.
//
// Package method creates one immutable Method for each job.
package quasinewton

import (
	"fmt"
	"math"

	"parley/internal/job"
	"parley/internal/linalg"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps"
	"parley/trainer"
)

// These are the rounds of an epoch, in order. Only the first reads the data.
const (
	roundPass       = iota // workers evaluate the trial point
	roundFirstLoop         // the first loop of the two-loop recursion, and the diagonal preconditioner
	roundSolveHead         // the last range solves for the head columns
	roundApplyHead         // the ranges that own head columns apply that solution
	roundSecondLoop        // the second loop, which gives the next trial point
	rounds
)

// Method implements method.Method and ps.FullBatch.
type Method struct {
	ps.SparseMethod
	*param.NewtonSettings
	*param.PathSettings
	l1, l2    float64 // the penalties that the job sets; unlike the path's, they have a factor per column
	folds     int     // the number of validation folds in the search for the L2 strength; 0 for no search
	maxPasses int
	shortcut  bool // weights that are not 0 at the start are those of model.start_from
}

// New returns the method of a job that package choice has completed.
func New(j *job.Job) *Method {
	m := &Method{NewtonSettings: j.Run.Solver, PathSettings: j.Run.Solver.Path, l1: j.Model.L1, folds: j.Run.Parts, maxPasses: j.Run.Epochs}
	m.shortcut = j.StartingPoint != nil
	if m.folds == 0 || m.KeepsPenalty {
		m.l2 = j.Model.L2
	}
	return m
}

// Slots implements ps.Method.
func (m *Method) Slots() int { return slotHistory + 2*m.History }

// Pulled returns the number of slots that workers pull. They need only the first, the trial point.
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
	fold    int  // the held-out validation fold, counted from 1; 0 in the final fit
	stage   int  // how often the smoothing of the pinball loss has been narrowed
	refresh bool // the pass also measures the moments of the columns, and the Gram matrix of the head
	// postponed says that the Gram matrix is not measured yet. It follows from the number of passes, and is not stored.
	postponed bool
}

func (t *task) fields() record.Fields { return record.Fields{&t.over, &t.fold, &t.stage, &t.refresh} }

// measuresGram reports whether the pass measures the Gram matrix of the head.
func (t task) measuresGram() bool { return t.refresh && !t.postponed }

// pushed returns the number of floats that a pass pushes per key: the gradient, and with refresh two moments.
func (t task) pushed() int {
	if t.refresh {
		return 3
	}
	return 1
}

// passSums are the scalar results of a pass, which are sent to every range.
type passSums struct {
	loss, weight     float64 // the weighted loss and the total weight of the training rows
	squaredGradients float64 // the weighted sum of the training rows' squared gradients, for the first output
	validationWeight float64
	clipped          float64 // how much the cap in pass.validate has removed from the validation losses
	trial            [trialTerms]float64

	// These have one element per output. In a multiclass model, trainedWeights and validationLosses are sums over the
	// rows of each class.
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

// validationLoss returns the mean loss of the validation rows. A class without training rows counts as 0, because its
// bias falls without limit, and its loss would dominate the choice of the penalty.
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

// share is one range's part of the values that all ranges need in a round. The range attaches it to its responses.
type share struct {
	task
	terms       int       // the number of sums in partialSums
	partialSums []float64 // the sums over this range's keys, encoded by linalg.TreeSum.Append
	entries     []float64 // values to broadcast: one range sets each, and the others leave it 0
	gram        []float32 // the range's part of a new Gram matrix, for worker 0 alone
}

func (s share) encode() []float32 {
	words := record.Fields{s.fields(), &s.postponed, &s.terms, new(len(s.entries)), new(len(s.partialSums)),
		s.entries, s.partialSums}.Append(nil)
	return append(words, s.gram...)
}

func decodeShare(words []float32) (s share, err error) {
	var entries, sums int
	if words, err = (record.Fields{s.fields(), &s.postponed, &s.terms, &entries, &sums}).Cut(words); err != nil {
		return s, err
	}
	if len(words)%2 != 0 || entries < 0 || s.terms < 0 || sums < s.terms || entries+sums > len(words)/2 {
		return s, fmt.Errorf("%d words do not hold %d entries and %d terms", len(words), entries, s.terms)
	}
	values := linalg.FromWords(nil, words[:2*(entries+sums)])
	s.entries, s.partialSums, s.gram = values[:entries], values[entries:], words[2*len(values):]
	return s, nil
}
