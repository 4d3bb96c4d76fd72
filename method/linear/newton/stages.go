package newton

import (
	"parley/internal/param"
	"parley/ps/optim"
)

// This file runs a GLM several times, as the stages of a larger fit. Package method/fm/stagewise does so for the linear
// weights of a factorization machine: the first run may search for the L2 strength, and later ones refit the weights
// with that strength. Quantile regression does so by itself, for ever less smoothing of its loss.
//
// A GLM is Newton's method for a linear model, on one range. With Exact it computes its steps from the whole Hessian,
// and otherwise by conjugate gradients. Its objective is the mean loss plus the L2 penalty. It stops when a step gains
// little compared with the decrease from g.initial, the objective at its first point, and g.begun says that this is
// set. SlotPoint has the accepted weights, which are the best so far, and SlotTrialPoint those that the workers
// evaluate next.

// FixPenalty sets the L2 regularization strength, and turns the search for it off, both by cross-validation and by the
// information criterion.
func (g *GLM) FixPenalty(l2 float64) {
	g.l2 = l2
	g.folds = 0
	g.Criterion = false
	// With Prior, the penalty pulls towards the initial weights. After Reset, conjugate gradients start from nonzero
	// weights, which are not meant as that.
	g.Prior = g.Prior && g.Exact
}

// Reset clears the vectors and the state, and begins a new minimization. With the exact Hessian it starts from 0.
// Conjugate gradients start from the weights that start returns for each parameter, because under a weak penalty they
// would take hundreds of passes from 0.
func (g *GLM) Reset(start func(i int) float32) {
	begun := g.begun
	initial := g.initial
	clear(g.State)
	g.newtonState = newtonState{}
	g.glmState = glmState{}
	if g.Exact {
		return
	}
	// Convergence stays relative to the objective at weights of 0.
	g.begun = begun
	g.initial = initial
	point := g.Slot(optim.SlotPoint)
	for i := range point {
		point[i] = start(i)
	}
	copy(g.Slot(optim.SlotTrialPoint), point)
}

// Objective returns the objective at the accepted point.
func (g *GLM) Objective() float64 { return g.objective }

// The pinball loss has no curvature, so workers smooth its corner, and GLM minimizes it in stages, like an interior
// point method. The first stage smooths over a large width, and chooses the penalty. Each further stage has a quarter
// of the width, and starts from the optimum of the stage before. GLM.Move calls nextSmoothingStage whenever a
// minimization has ended.
//
// The width of the corner is in the unit of the predictions, which for the pinball loss is also that of the loss.
// Thorough says that the model is small, so that more accuracy is affordable. Steps then usually come from the exact
// Hessian, and otherwise from conjugate gradients.
//
// For the quantile q and e = prediction - label, the pinball loss is (1/2 - q)·e + |e|/2. Smoothing with the width w
// replaces |e| by s - w - w·ln((w + s)/(2w)), where s = √(e² + w²). The curvature, w/(2s·(w + s)), is then positive
// everywhere, and is concentrated within about w of the corner.

// A stage after the first has converged when the remaining decrease is at most stageTolerance times its width. The
// smoothing itself changes the loss in proportion to the width, so more accuracy would be wasted. The remaining
// decrease is that of the objective, as the next Newton step predicts it.
const stageTolerance = 1e-3

// SmoothingStage returns how often the corner of the pinball loss has been narrowed.
func (g *GLM) SmoothingStage() int { return g.smoothingStage }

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
