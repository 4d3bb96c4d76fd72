package newton

import "parley/internal/param"

// This file is how a GLM fits quantile regression. The pinball loss has no curvature, so workers smooth its corner, and
// GLM minimizes it in stages, like an interior point method. The first stage smooths over a large width, and chooses
// the penalty. Each further stage has a quarter of the width, and starts from the optimum of the stage before. GLM.Move
// calls nextSmoothingStage whenever a stage has converged.
//
// A GLM is Newton's method for a linear model, and g.objective is its mean loss plus the penalty. The width of the
// corner is in the unit of the predictions, which for the pinball loss is also that of the loss. Thorough says that the
// model is small, so that more accuracy is affordable. Steps then usually come from the exact Hessian, and otherwise
// from conjugate gradients.
//
// For the quantile q and e = prediction - label, the pinball loss is (1/2 - q)·e + |e|/2. Smoothing with the width w
// replaces |e| by s - w - w·ln((w + s)/(2w)), where s = √(e² + w²). The curvature, w/(2s·(w + s)), is then positive
// everywhere, and is concentrated within about w of the corner.

// A stage after the first has converged when the remaining decrease is at most stageTolerance times its width. The
// smoothing itself changes the loss in proportion to the width, so more accuracy would be wasted. The remaining decrease
// is that of the objective, as the next Newton step predicts it.
const stageTolerance = 1e-3

// smoothingWidth returns the width of the corner in the current stage. Stages count from 0, and g.Smoothing is the
// width of the first, so this is g.Smoothing / 4^stage.
func (g *GLM) smoothingWidth() float64 { return param.SmoothingAt(g.Smoothing, g.smoothingStage) }

// nextSmoothingStage continues after a stage has converged, unless the corner is narrow enough. restart begins a new
// minimization from the current weights. Using up the selections keeps the information criterion (criterion.go) from
// choosing the penalty again.
func (g *GLM) nextSmoothingStage() {
	if g.Narrows(g.smoothingStage, g.objective, g.Thorough) {
		g.smoothingStage++
		g.selections = maxSelections // keep the penalty of the first stage
		g.restart()
	}
}
