package newton

import "parley/ps/optim"

// This file lets another optimizer run a GLM several times, as the stages of a larger fit. Package method/fm/stagewise
// does so for the linear weights of a factorization machine: the first run may search for the L2 strength, and later
// ones refit the weights with that strength.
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

// SmoothingStage returns how often the corner of the pinball loss has been narrowed. Quantile regression rounds that
// corner, over a width that shrinks whenever the fit has converged (quantile.go).
func (g *GLM) SmoothingStage() int { return g.smoothingStage }
