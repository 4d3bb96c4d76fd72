package newton

import "parley/ps/optim"

// These methods let another optimizer run a GLM several times, as the stages of a larger fit.

// FixPenalty sets the L2 regularization strength, and turns the search for it off.
func (g *GLM) FixPenalty(l2 float64) {
	g.l2 = l2
	g.folds, g.Criterion = 0, false
	g.Prior = g.Prior && g.Exact // conjugate gradients start from nonzero weights, which are not a prior
}

// Reset begins a new minimization. With the exact Hessian it starts from 0. Conjugate gradients start from the weights
// that start returns, because under a weak penalty they would take hundreds of passes from 0.
func (g *GLM) Reset(start func(i int) float32) {
	begun, initial := g.begun, g.initial
	clear(g.State)
	g.newtonState, g.glmState = newtonState{}, glmState{}
	if g.Exact {
		return
	}
	g.begun, g.initial = begun, initial // convergence stays relative to the objective at weights of 0
	point := g.Slot(optim.SlotPoint)
	for i := range point {
		point[i] = start(i)
	}
	copy(g.Slot(optim.SlotTrialPoint), point)
}

// Objective returns the objective at the accepted point.
func (g *GLM) Objective() float64 { return g.objective }

// SmoothingStage returns how often the corner of the pinball loss has been narrowed.
func (g *GLM) SmoothingStage() int { return g.smoothingStage }
