package param

import "math"

// FullBatchTask is what a full-batch optimizer on the servers asks all workers to sum over their rows in
// one round.
type FullBatchTask int

// The tasks. Workers pull several values for each key, called slots, so slot 0 is the vector of all first values:
// usually the parameters at which to evaluate the model.
const (
	Diagonal       FullBatchTask = iota // the gradient at slot 0, and the diagonal of the Hessian there
	Gradient                            // the gradient at slot 0
	Product                             // the Hessian at slot 1 (the last gradient's point) times slot 0
	Hessian                             // the gradient at slot 0, and the columns of the Hessian there
	Over                                // nothing: the method has ended
	ValidationLoss                      // the loss at slot 0 on the held-out fold
	blocks                              // and the tasks above it: see Blocks, FoldHessians and WeightHessian
)

// Blocks returns the task of a block method with width parameters per column: the gradient at slot 0, and each column's
// block of the Hessian (linalg.AddCurvature). A round covers one group of columns. The first covers only the bias, and
// collects the count and the sum of squares of the other columns' values.
func Blocks(width int) FullBatchTask { return blocks + FullBatchTask(width) }

// MostGroups bounds the groups of columns that rounds of Blocks are for.
const MostGroups = 32

// NoPlace marks a column that is not in the group that a round of Blocks covers.
const NoPlace = ^uint32(0)

// Block returns the width that was passed to Blocks, or 0 for other tasks.
func (t FullBatchTask) Block() int {
	if t > foldHessians {
		return 0
	}
	return int(max(0, t-blocks))
}

// weightHessians is above all tasks of Blocks.
const weightHessians FullBatchTask = mostTasks / 2

// WeightHessian returns the task Hessian restricted to the linear weights of a factorization machine, which has
// keysPerWeight keys for each of them. The contribution is what a linear model would push, padded to a whole number of
// floats per key.
func WeightHessian(keysPerWeight int) FullBatchTask {
	return weightHessians + FullBatchTask(keysPerWeight)
}

// KeysPerWeight is the inverse of WeightHessian, and 0 for other tasks.
func (t FullBatchTask) KeysPerWeight() int { return int(max(0, t-weightHessians)) }

// foldHessians is above all tasks of Blocks, and below those of WeightHessian.
const foldHessians = weightHessians - Parts

// FoldSlot is the slot of the first fold's model in FoldHessians, and the other folds follow. Each model is stored as
// its difference from slot 0.
const FoldSlot = 2

// FoldHessians returns the task that trains one cross-validation model for each of the first folds in a single pass.
// For each model, workers push the gradient and Hessian of its training rows (the other folds), the gradient of its
// validation rows (its own fold), and four scalars: the loss and the total weight of both sets.
func FoldHessians(folds int) FullBatchTask { return foldHessians + FullBatchTask(folds) }

// Folds is the inverse of FoldHessians, and 0 for other tasks.
func (t FullBatchTask) Folds() int {
	if t > weightHessians {
		return 0
	}
	return int(max(0, t-foldHessians))
}

// Parts is the number of validation folds.
const Parts = 5

// PairPasses bounds the passes over the rows that the optimizer stagewise takes to fit factors.
const PairPasses = 250

// StagewisePasses returns the limit on the passes of stagewise, if each of its three runs of newton may take linear
// passes.
func StagewisePasses(linear int) int { return 3*linear + PairPasses }

// LinearPasses is the inverse of StagewisePasses.
func LinearPasses(stagewise int) int { return (stagewise - PairPasses) / 3 }

// mostTasks exceeds all task numbers, including Blocks for the widest column, which has 257 parameters.
const mostTasks = 1024

// In encodes a task with the fold that it holds out, or that ValidationLoss evaluates. Folds count from 1; 0 is none.
func (t FullBatchTask) In(part int) int { return int(t) + mostTasks*part }

// partBits is the number of low bits that hold the fold number (part) in WithStage. The higher bits hold the stage of
// smoothing (see SmoothingAt).
const partBits = 4

// WithStage packs a fold number and a smoothing stage into one integer.
func WithStage(part, stage int) int { return part | stage<<partBits }

// SplitStage is the inverse of WithStage.
func SplitStage(both int) (part, stage int) { return both & (1<<partBits - 1), both >> partBits }

// WithDamping packs a smoothing stage and the leading 12 bits of a float32 damping (NewtonSettings.Damped) into one
// integer.
func WithDamping(stage int, damping float64) int {
	return WithStage(stage, int(math.Float32bits(float32(damping))>>20))
}

// SplitDamping is the inverse of WithDamping.
func SplitDamping(both int) (stage int, damping float64) {
	stage, bits := SplitStage(both)
	return stage, float64(math.Float32frombits(uint32(bits) << 20))
}

// TaskIn is the inverse of In.
func TaskIn(word int) (t FullBatchTask, part int) {
	return FullBatchTask(word % mostTasks), word / mostTasks
}

// Pushed returns the floats per key in a contribution, for a model with the given number of keys.
func (t FullBatchTask) Pushed(keys int) int {
	if width := t.Block(); width > 0 {
		return 3 + (width-1)/2
	}
	if each := t.KeysPerWeight(); each > 0 {
		return 1 + keys/each/each
	}
	if folds := t.Folds(); folds > 0 {
		return folds * (2 + keys)
	}
	switch t {
	case Diagonal:
		return 2
	case Hessian:
		return 1 + keys
	}
	return 1
}
