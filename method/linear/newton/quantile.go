package newton

import "parley/internal/param"

// The pinball loss has no curvature, so GLM follows the central path of an interior point method. Workers round
// the corner of the loss. The first stage has a wide corner, and chooses the penalty. Each further stage narrows the
// corner, and starts from the optimum of the stage before.

const (
	// The last width is this share of the mean loss or, since outliers inflate that, of the first width.
	// Conjugate gradients get slower as the corner gets narrower.
	exactWidth, iterativeWidth = 5e-4, 0.02
	// lastStage has a width near the resolution of float32 parameters.
	lastStage = 10
	// centered is the share of the width that a stage may leave of its objective.
	centered = 1e-3
)

func (g *GLM) smoothingWidth() float64 { return param.SmoothingAt(g.Smoothing, g.smoothingStage) }

// nextSmoothingStage continues after a stage has converged, unless the corner is narrow enough.
func (g *GLM) nextSmoothingStage() {
	share := iterativeWidth
	if g.Thorough {
		share = exactWidth
	}
	if g.smoothingStage < lastStage && g.smoothingWidth() > share*min(g.objective, g.Smoothing) {
		g.smoothingStage++
		g.selections = maxSelections
		g.restart()
	}
}
