package optim

import (
	"parley/internal/linalg/parallel"
	"parley/internal/param"
	"parley/internal/storage/record"
)

// This file has the interface between a range (ps.OptimizerMethod) and a full-batch optimizer, such as
// method/linear/newton, and helpers for the optimizers. A key is one parameter, and a slot is one vector with a float
// for each key of the range.
//
// A trial point is the weights at which the workers evaluate the model next, and which the optimizer then accepts or
// rejects. A task is what they sum over their rows, such as the gradient there. Slot-major values have the first float
// of all keys first, then the second, and so on. A fold is a part of the rows that cross-validation holds out.

// FullBatchOptimizer is an optimizer that uses all rows in each step, such as Newton's method. Its
// rounds come in pairs. In the first, each worker pulls the leading slots and pushes what Task asks for.
// Gather takes the sum of these contributions, and Sum computes the range's share of the global quantities
// that the next step needs, such as dot products: the terms. In the second round the terms of all ranges are
// added, and each range gets the same totals, from which Move computes the next trial point. So all ranges
// make the same decisions without talking to each other.
//
// An optimizer belongs to one range. Only Sum may be called concurrently.
type FullBatchOptimizer interface {
	// Shape returns the size of the state and of the messages, which never changes.
	Shape() Shape
	// Begin gives the optimizer its vectors, which are all zeros. It is called again if they are reallocated.
	Begin(Vectors)
	// Memory lists the scalar state, which is the same on all ranges.
	Memory() record.Fields
	// Task says what workers compute in the next pass.
	Task() param.FullBatchTask
	// Part is the fold that the task holds out, or that ValidationLoss is for. Folds count from 1, and 0 is none. Its
	// higher bits may carry two more settings for the workers (param.WithStage, param.WithDamping): how often the
	// rounded corner of a loss such as the pinball loss has been narrowed, and the curvature to add to the Hessian.
	Part() int
	// Penalty returns the current L2 regularization strength.
	Penalty() float64
	// Loss returns the sum of the rows' losses at the last trial point.
	Loss() float64
	// Progress reports how far the optimizer has come. It does not affect training.
	Progress() Progress
	// Gather takes the sums over all rows: the task's values, slot-major, the loss and the sample weight. It does
	// not change the slots that workers pull.
	Gather(sums []float32, loss, weight float64)
	// Sum sets dst to the share that keys lo to hi-1 have in the terms. It is called after Gather.
	Sum(dst []float64, lo, hi int)
	// Move computes the next trial point from the terms, summed over all keys of all ranges.
	Move(totals []float64)
}

// FoldGatherer is a FullBatchOptimizer that has the task param.FoldHessians, which trains the models of several folds
// in one pass.
type FoldGatherer interface {
	// GatherFolds is Gather for that task, with all of its scalars.
	GatherFolds(sums []float32, scalars []float64)
}

// Vectors is the state that a FullBatchOptimizer has for each key of its range.
type Vectors struct {
	State     []float32      // the slots, one after the other
	Keys      int            // the length of a slot
	Penalized int            // the number of leading keys that are regularized
	Factors   PenaltyFactors // the factors of their penalties
	// Key returns the key at a position. Random numbers are seeded by it, so they do not depend on the ranges.
	Key func(position int) uint32
}

// The first slots of every FullBatchOptimizer.
const (
	SlotTrialPoint = iota // what workers evaluate next
	SlotPoint             // the last accepted point, which is the model
)

// Begin implements FullBatchOptimizer.
func (v *Vectors) Begin(vectors Vectors) { *v = vectors }

// Slot returns the values of all keys in one slot of the state.
func (v *Vectors) Slot(s int) []float32 { return v.State[s*v.Keys : (s+1)*v.Keys] }

// LeafKeys is the number of neighbouring keys whose terms are summed as one leaf of linalg.TreeSum. The ranges of an
// optimizer are cut at multiples of it, so that the totals have the same bits for any ranges. Larger leaves would make
// the tree cheaper, but the cuts coarser. A change would change the bits of trained models.
const LeafKeys = 16

// ParallelSpans calls part with spans that cover n keys, from several goroutines if there are many. A span of 8,192
// keys is enough work to outweigh the cost of a task.
func ParallelSpans(n int, part func(lo, hi int)) { parallel.Spans(n, 1<<13, 2*n, part) }

// MeanGradient sets dst to sums·scale. Unless x is nil, it adds l2·f²·x for the regularized keys, where f is a key's
// penalty factor.
func (v *Vectors) MeanGradient(dst, sums []float32, scale float64, x []float32, l2 float64) {
	penalized := min(v.Penalized, len(x))
	factors := v.Factors
	ParallelSpans(len(dst), func(lo, hi int) {
		for i := lo; i < hi; i++ {
			g := float64(float64(sums[i]) * scale)
			if i < penalized {
				g += float64(factors.SquareTimes(i, l2) * float64(x[i]))
			}
			dst[i] = float32(g)
		}
	})
}

// Shape is the size of an optimizer's state and messages.
type Shape struct {
	Slots  int // the floats that a range stores for each key
	Pulled int // the number of leading slots that workers read
	Terms  int // the number of terms
}

// FullBatch creates the FullBatchOptimizer of a range. It is immutable.
type FullBatch struct {
	create func(lo, n int) FullBatchOptimizer // the constructor for the n keys from lo on
	lo     int                                // the first key of the range
	n      int                                // the number of its keys
	shape  Shape                              // that of the optimizers that New returns
}

// NewFullBatch takes the constructor of an optimizer for the range of n keys that starts at lo.
func NewFullBatch(create func(lo, n int) FullBatchOptimizer) FullBatch {
	// The empty range gives it a shape until On names the real one.
	return FullBatch{create: create}.On(0, 0)
}

// On returns the configuration for the range of n keys that starts at lo.
func (f FullBatch) On(lo, n int) FullBatch {
	f.lo = lo
	f.n = n
	f.shape = f.New().Shape()
	return f
}

// New returns an optimizer in its initial state.
func (f FullBatch) New() FullBatchOptimizer { return f.create(f.lo, f.n) }

// Slots returns the floats that a range stores for each key.
func (f FullBatch) Slots() int { return f.shape.Slots }

// Pulled returns the number of leading slots that workers read.
func (f FullBatch) Pulled() int { return f.shape.Pulled }

// Terms returns the number of terms.
func (f FullBatch) Terms() int { return f.shape.Terms }

// Progress is how far a full-batch method has come. The method reports it to its range, which turns it into a ps.Step
// for each epoch. It is only for display, and never affects training. Snapshots store it as JSON, under the names of
// its fields.
//
// Such a method evaluates a trial point, a candidate for the weights, in a pass over the rows. It accepts the point as
// its new model, or rejects it and tries another.
type Progress struct {
	// Objective is that of the accepted point, in the method's own units. It changes when a point is accepted.
	Objective float64
	// Fold is the fold that the current pass holds out for cross-validation, from 1. It is 0 for none.
	Fold int
	// Weight is the total sample weight of the rows that the pass trains on.
	Weight float64
	// Auxiliary is true if the current pass computes a Hessian product or a validation loss, instead of evaluating a
	// trial point.
	Auxiliary bool
	// The method has converged when Measure falls to Threshold. Threshold is 0 if the method has no such criterion. If
	// Measure is 0, the last decrease of Objective is used in its place.
	Measure, Threshold float64
	// Done is the completed share of a method whose amount of work is fixed or can be estimated, otherwise 0.
	Done float64
}

// Auxiliary reports whether a task, which is what the workers are asked to sum in a pass, computes a Hessian product
// or a validation loss, instead of evaluating a trial point.
func Auxiliary(task param.FullBatchTask) bool {
	return task == param.Product || task == param.ValidationLoss
}
