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

// This file has Method, which package method creates for a job, and what the method's two halves tell each other: the
// solver of each range (solver.go) sends a task and a rangeMessage, and the workers (worker.go) return passSums.
//
// The method is L-BFGS for a large linear model, with one output or one for each class. A key is a parameter, and a
// range keeps several floats (slots) for each. An epoch evaluates a trial point, which is a candidate for the weights,
// and computes the next one. That needs sums over the keys of all ranges, which cannot talk to each other. So each
// range adds its part to its responses to pulls, and worker 0 pushes the totals back.
//
//   - The preconditioner scales the gradient by the variances of the columns, which come from their moments: the sums
//     of their values and squares. For the head, the most frequent columns, it also uses their Gram matrix.
//   - The path is a sequence of decreasing L2 strengths, called levels. A search chooses one by holding out folds of
//     the rows, and the final fit then uses all rows.
//   - Quantile regression rounds the corner of its pinball loss, over a width that shrinks in stages.

// These are the rounds of an epoch, in order. Only the first reads the data.
const (
	roundPass       = iota // workers evaluate the trial point
	roundFirstLoop         // the first loop of the two-loop recursion, and the diagonal preconditioner
	roundSolveHead         // the last range solves for the head columns
	roundApplyHead         // the ranges that own head columns apply that solution
	roundSecondLoop        // the second loop, which gives the next trial point
	rounds                 // the number of rounds in an epoch
)

// Method is the preconditioned L-BFGS of one job. It implements method.Method and ps.FullBatch, and is immutable.
type Method struct {
	ps.SparseMethod
	*param.NewtonSettings // what is known of the loss and the data
	*param.PathSettings   // the shape of the model, the levels of the path, and the settings of the preconditioner

	// l1 and l2 are the strengths of the penalties that the job sets. Unlike the path's penalty, they have a factor for
	// each column. l2 is 0 if the search chooses a strength in its place.
	l1 float64
	l2 float64

	folds     int  // the number of validation folds in the search for the L2 strength; 0 for no search
	maxPasses int  // run.epochs, the most passes that the search and the final fit may take together
	shortcut  bool // the job has model.start_from, so weights that are not 0 at the start are an earlier model's
}

// New returns the method of a job that package choice has completed.
func New(j *job.Job) *Method {
	m := &Method{
		NewtonSettings: j.Run.Solver,
		PathSettings:   j.Run.Solver.Path,
		l1:             j.Model.L1,
		folds:          j.Run.Parts,
		maxPasses:      j.Run.Epochs,
		shortcut:       j.StartingPoint != nil,
	}
	// Without a search, model.l2 is the penalty. A search replaces it, except in a warm start with KeepsPenalty. There
	// the searched penalty pulls towards the earlier weights, and the job's own still pulls towards 0.
	if m.folds == 0 || m.KeepsPenalty {
		m.l2 = j.Model.L2
	}
	return m
}

// Slots implements ps.Method. It counts the floats of a key: slotHistory fixed ones (blocks.go), and two for each of
// the History steps that L-BFGS remembers, which are the change of the weight and that of its gradient.
func (m *Method) Slots() int { return slotHistory + 2*m.History }

// Pulled returns the number of slots that workers pull. They need only the first, the trial point.
func (m *Method) Pulled() int { return 1 }

// Server implements method.Method.
func (m *Method) Server(param.Span) ps.Method { return m }

// Check implements ps.FullBatch. Sums over keys are computed in blocks of BlockKeys. A block must not be divided among
// ranges, or the rounding of sums would depend on them.
func (m *Method) Check(spec ps.Spec) error {
	if size := m.BlockKeys(); size < 1 || spec.Span.Lo%param.Key(size) != 0 {
		return fmt.Errorf("parameters %v do not start at a multiple of %d", spec.Span, size)
	}
	return nil
}

// NewState implements ps.FullBatch. Without AllKeys, a range stores only the keys of the columns that some row uses.
func (m *Method) NewState(spec ps.Spec) ps.State {
	return ps.NewSparseState(spec, newSolver(m, spec.Span), m.AllKeys)
}

// task is what the ranges ask of the next pass.
type task struct {
	over    bool // training has ended, so there is no next pass
	fold    int  // the held-out validation fold, counted from 1; 0 in the final fit
	stage   int  // how often the smoothing of the pinball loss has been narrowed
	refresh bool // the pass also measures the moments of the columns, and the Gram matrix of the head
	// postponed says that the Gram matrix is not measured yet. The first PathSettings.HeadAfter passes go without it,
	// in the hope that the fit ends by then. It follows from the number of passes, so checkpoints do not store it.
	postponed bool
}

// fields lists the task in the order in which checkpoints and messages store it.
func (t *task) fields() record.Fields { return record.Fields{&t.over, &t.fold, &t.stage, &t.refresh} }

// measuresGram reports whether the pass measures the Gram matrix of the head.
func (t task) measuresGram() bool { return t.refresh && !t.postponed }

// floatsPerKey returns how many floats a pass pushes for each key: the gradient, and with refresh two moments.
func (t task) floatsPerKey() int {
	if t.refresh {
		return 3
	}
	return 1
}

// passSums are the scalar results of a pass, which are sent to every range.
type passSums struct {
	loss             float64 // the weighted sum of the training rows' losses
	weight           float64 // the total weight of the training rows
	squaredGradients float64 // the weighted sum of the training rows' squared gradients, for the first output
	validationWeight float64 // the total weight of the validation rows; 0 in the final fit
	// clipped is the weighted sum of what a cap has removed from the validation losses. In a regression, a row counts
	// with at most its loss under the model with only a bias, plus MaxExcess, so that no outlier decides the search.
	clipped float64
	// trial has three sums over all keys that describe the trial point: its squared distance from the weights towards
	// which the path's penalty pulls, the value of the job's own penalties, and the first-order change of the
	// objective. They come from the ranges. Only worker 0 sets them, so that they count once.
	trial [trialTerms]float64

	// These have one element for each output.
	biasGradient     []float64 // the weighted sum of the training rows' gradients
	biasCurvature    []float64 // the weighted sum of their second derivatives
	trainedWeights   []float64 // the total weight of the training rows; in a multiclass model, of those of the class
	validationLosses []float64 // the weighted sum of the validation losses, divided among the classes likewise
}

// newPassSums returns zero sums for a model with so many outputs.
func newPassSums(outputs int) *passSums {
	return &passSums{
		biasGradient:     make([]float64, outputs),
		biasCurvature:    make([]float64, outputs),
		trainedWeights:   make([]float64, outputs),
		validationLosses: make([]float64, outputs),
	}
}

// fields lists the sums in the order in which workers push them.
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
	// An overflow or NaN becomes a huge but finite loss.
	if !(math.Abs(loss) < trainer.OverflowLoss) {
		loss = trainer.OverflowLoss
	}
	return loss / max(p.validationWeight, math.SmallestNonzeroFloat32)
}

// rangeMessage is one range's part of the values that all ranges need in a round. The range attaches it to its responses
// to pulls, and workers.readMessages adds up those of all ranges.
type rangeMessage struct {
	task                  // the same in all ranges
	terms       int       // the number of sums in partialSums
	partialSums []float64 // the sums over this range's keys, encoded by linalg.TreeSum.Append
	entries     []float64 // values to broadcast: one range sets each, and the others leave it 0
	gram        []float32 // the range's part of a new Gram matrix, for worker 0 alone
}

// encode returns the message as words. The Gram matrix comes last, and takes the words that are left. A word is a
// float32 that carries half the bits of a float64, since responses consist of float32s.
func (s rangeMessage) encode() []float32 {
	words := record.Fields{s.fields(), &s.postponed, &s.terms, new(len(s.entries)), new(len(s.partialSums)),
		s.entries, s.partialSums}.Append(nil)
	return append(words, s.gram...)
}

// decodeMessage is the inverse of encode. The Gram matrix of its result shares the memory of words.
func decodeMessage(words []float32) (s rangeMessage, err error) {
	var entries, sums int
	if words, err = (record.Fields{s.fields(), &s.postponed, &s.terms, &entries, &sums}).Cut(words); err != nil {
		return s, err
	}
	// A float64 takes two words.
	if len(words)%2 != 0 || entries < 0 || s.terms < 0 || sums < s.terms || entries+sums > len(words)/2 {
		return s, fmt.Errorf("%d words do not hold %d entries and %d terms", len(words), entries, s.terms)
	}
	values := linalg.FromWords(nil, words[:2*(entries+sums)])
	s.entries = values[:entries]
	s.partialSums = values[entries:]
	s.gram = words[2*len(values):]
	return s, nil
}
