package ps

import (
	"fmt"

	"parley/internal/linalg"
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/storage/record"
	"parley/ps/optim"
)

// This file runs an optim.FullBatchOptimizer, such as Newton's method, on a range. Such an optimizer needs sums over
// the parameters of all ranges, such as dot products, which are called its terms. Each range attaches its share of them
// to its responses, and worker 0 adds these up and pushes the totals back. The sums follow a fixed tree whose leaves
// are runs of optim.LeafKeys keys, so their bits do not depend on how the model is divided into ranges.
//
// These terms have nothing to do with a worker's term. A key is one parameter. The range stores only the n keys that
// occur in the data (activeKeys), out of span possible ones. An offset is an index among the possible keys, and a
// place one among the stored keys.
//
// A task is what the optimizer asks workers to sum over their rows in the next pass, such as the gradient or the
// Hessian at its trial point. The attachment is what follows the parameters in the response to a pull. Scalars are
// float64s, each sent as two float32s (words).

// OptimizerMethod is the FullBatch method that runs an optim.FullBatchOptimizer. Package method makes one for each
// range.
type OptimizerMethod struct {
	SparseMethod
	optim.FullBatch // creates the optimizer, and tells its sizes
}

// Check implements FullBatch. A range must not begin within a leaf.
func (OptimizerMethod) Check(spec Spec) error {
	if spec.Span.Lo%optim.LeafKeys != 0 {
		return fmt.Errorf("parameters %v do not start at a multiple of %d", spec.Span, optim.LeafKeys)
	}
	return nil
}

// optimizerSolver is the SparseSolver of an OptimizerMethod. Even rounds gather gradients, and their pushes end with the
// sums of the loss and of the sample weights. In odd rounds worker 0 pushes the totals of all ranges' terms. The
// attachment is a record of the task (param.FullBatchTask.In), the loss at the last trial point and, at odd
// versions, the range's partial sums (linalg.TreeSum.Append). These do not depend on which keys are stored.
type optimizerSolver struct {
	optim.FullBatchOptimizer
	*activeKeys           // the keys that the range stores; a place is an index among them
	terms       int       // the number of the optimizer's terms
	lowest      param.Key // the first key of the range
}

// NewState implements FullBatch.
func (p OptimizerMethod) NewState(spec Spec) State {
	t := &optimizerSolver{FullBatchOptimizer: p.New(), terms: p.Terms(), lowest: spec.Span.Lo}
	// With false, the state stores only the keys that workers list in the first pass. The solver shares its set of
	// keys.
	state := NewSparseState(spec, t, false).(*solverState)
	t.activeKeys = &state.activeKeys
	return state
}

func (t *optimizerSolver) Progress(int64) optim.Progress { return t.FullBatchOptimizer.Progress() }

// Sums describes the contributions to a round: so many floats for each listed key, and then some scalars. A pass has
// two scalars, the sums of the loss and of the sample weights. A task that trains Folds() cross-validation models at
// once has four more for each: these two for its training rows, and for its validation rows.
//
// Three tasks compute a whole Hessian, which has a row and a column for every key, so workers must list all keys:
// Hessian, those with folds, and those for the linear weights of a factorization machine (KeysPerWeight is above 0).
func (t *optimizerSolver) Sums(round param.Round) SumLayout {
	if round%2 == 1 {
		return SumLayout{Scalars: t.terms}
	}
	task := t.Task()
	exact := task == param.Hessian || task.Folds() > 0 || task.KeysPerWeight() > 0
	// Pushed is the number of floats for each key, which for a whole Hessian grows with the number of keys.
	return SumLayout{PerKey: task.Pushed(t.span), Scalars: 2 + 4*task.Folds(), AllKeys: exact}
}

// Step passes the sum of a round's contributions to the optimizer. After a pass it only gathers them. With the totals
// of the terms, a round later, it moves to its next trial point.
func (t *optimizerSolver) Step(round param.Round, sums, words []float32) {
	scalars := linalg.FromWords(nil, words) // loss and weight, or the totals
	switch {
	case round%2 == 1:
		t.Move(scalars)
	case t.Task().Folds() > 0:
		t.FullBatchOptimizer.(optim.FoldGatherer).GatherFolds(sums, scalars)
	default:
		t.Gather(sums, scalars[0], scalars[1])
	}
}

// keysPerTask is about how many keys one goroutine sums up at a time: enough to outweigh the cost of a task, and few
// enough to divide a large range among the cores. The result does not depend on it.
const keysPerTask = 1 << 12

// partialSums returns the range's partial sums of the terms.
func (t *optimizerSolver) partialSums() []float64 {
	some := make([][]float64, max(1, (t.n+keysPerTask-1)/keysPerTask))
	// 4*t.n estimates the work, which only decides how many goroutines are used.
	parallel.Do(len(some), 4*t.n, func(i int) {
		some[i] = t.partialSumsBetween(t.boundary(i*keysPerTask), t.boundary((i+1)*keysPerTask))
	})
	sum := linalg.NewTreeSum(t.terms)
	for _, parts := range some {
		if err := sum.Merge(parts); err != nil {
			panic(err) // Append wrote them
		}
	}
	return sum.Append(nil)
}

// leafBoundary is where the tree sum is split among goroutines.
type leafBoundary struct {
	leaf  int // the number of a leaf, counted from the start of the range
	place int // the place of its first stored key
}

// boundary returns the first leaf boundary at or after a place.
func (t *optimizerSolver) boundary(place int) leafBoundary {
	if place == 0 {
		return leafBoundary{}
	}
	if place < t.n {
		// Skip the rest of the leaf of the key before: scanTo finds the first place whose offset reaches the next
		// leaf.
		place = t.scanTo(place, (t.offset(place-1)/optim.LeafKeys+1)*optim.LeafKeys)
	}
	if place >= t.n {
		return leafBoundary{(t.span + optim.LeafKeys - 1) / optim.LeafKeys, t.n}
	}
	return leafBoundary{t.offset(place) / optim.LeafKeys, place}
}

// partialSumsBetween returns the partial sums of the leaves between two boundaries. Leaves without stored keys are
// skipped, and count as zeros.
func (t *optimizerSolver) partialSumsBetween(from, to leafBoundary) []float64 {
	leaf := make([]float64, t.terms)
	sum := linalg.NewTreeSum(t.terms)
	first := int(t.lowest / optim.LeafKeys)
	next := from.leaf
	for lo, hi := from.place, 0; lo < to.place; lo = hi {
		at := t.offset(lo) / optim.LeafKeys
		hi = t.scanTo(lo, (at+1)*optim.LeafKeys)
		// The optimizer sets leaf to the terms of the places lo to hi-1. The tree numbers the leaves of the whole
		// model, of which first is the range's first, and Skip accounts for the empty ones since the last.
		t.Sum(leaf, lo, hi)
		sum.Skip(first+next, first+at)
		sum.Add(first+at, leaf)
		next = at + 1
	}
	sum.Skip(first+next, first+to.leaf)
	return sum.Append(nil)
}

// Attachment tells the workers the next task, packed into one number with the fold that it holds out (Part), and the
// last loss. An odd version follows a pass, so it also has the partial sums that worker 0 is to add up.
func (t *optimizerSolver) Attachment(v param.Version) []float32 {
	words := record.Fields{new(t.Task().In(t.Part())), new(t.Loss())}.Append(nil)
	if v%2 == 1 {
		words = linalg.AppendWords(words, t.partialSums())
	}
	return words
}
