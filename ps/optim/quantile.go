package optim

import "parley/internal/param"

// quantileNewton minimizes the pinball loss, which has no curvature, by following the central path of an
// interior point method. Workers round the corner of the loss (linalg.SmoothPinball). The first stage is
// glmNewton with a wide corner, and chooses the penalty. Each further stage narrows the corner, and goes on
// from the optimum of the stage before.
type quantileNewton struct{ glmNewton }

// quantileStage follows the memory of glmNewton.
const quantileStage = searchedMemory

const (
	// The last width is this share of the mean loss or, since outliers inflate that, of the first width.
	// Conjugate gradients get slower as the corner gets narrower.
	exactWidth, iterativeWidth = 5e-4, 0.02
	// lastStage has a width near the resolution of float32 parameters.
	lastStage = 10
	// centered is the share of the width that a stage may leave of its objective.
	centered = 1e-3
)

func (quantileNewton) Memory() int { return quantileStage + 1 }

func (q quantileNewton) On(lo, n int) FullBatchOptimizer {
	return quantileNewton{q.glmNewton.On(lo, n).(glmNewton)}
}

func (q quantileNewton) Part(memory []float64) int {
	return param.WithStage(q.glmNewton.Part(memory), int(memory[quantileStage]))
}

func (q quantileNewton) Move(state []float32, n int, memory, totals []float64, penalized int) {
	if q.Task(memory) == param.Over {
		return
	}
	stage := int(memory[quantileStage])
	width := param.SmoothingAt(q.Smoothing, stage)
	if stage > 0 {
		q.negligible = float64(centered * width)
	}
	if q.glmNewton.Move(state, n, memory, totals, penalized); q.Task(memory) != param.Over {
		return
	}
	share := iterativeWidth
	if q.Thorough {
		share = exactWidth
	}
	if stage < lastStage && width > share*min(memory[newtonValue], q.Smoothing) {
		memory[quantileStage]++
		memory[newtonTask], memory[newtonPoints], memory[glmSelections] = float64(param.Diagonal), 0, maxSelections
	}
}
