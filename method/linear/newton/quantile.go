package newton

import "parley/internal/param"

// The pinball loss has no curvature, so workers smooth its corner, and GLM minimizes it in stages, like an interior
// point method. The first stage smooths over a large width, and chooses the penalty. Each further stage reduces the
// width, and starts from the optimum of the stage before.

const (
	// The stages end when the width is at most this fraction of both the objective and the first width. (The objective
	// alone may be inflated by outliers.) exactWidth applies with Thorough. iterativeWidth is larger, because conjugate
	// gradients slow down as the width shrinks.
	exactWidth, iterativeWidth = 5e-4, 0.02
	// lastStage has a width near the resolution of float32 parameters.
	lastStage = 10
	// A stage after the first has converged when the remaining decrease is at most centered times its width.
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
