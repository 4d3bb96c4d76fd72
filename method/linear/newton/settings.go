package newton

import (
	"parley/internal/param"
	"parley/ps/optim"
)

// Settings configure Newton's method for a linear model. Package method fills them in from a job, and passes them to
// New. The objective is the mean loss plus L2/2·‖w‖².
type Settings struct {
	// L2 is the L2 regularization strength, or the one that a search for it starts from.
	L2 float64
	// Tolerance is in (0, 1). Training stops when a step would gain less than its square times the gain so far.
	// A gain is a decrease of the objective: the one that the next step predicts, or the one since the first point.
	// Unlike the norm of the gradient, their ratio does not depend on the units of any column.
	Tolerance float64
	// Parts is the number of folds for cross-validating L2, or 0 for no cross-validation.
	Parts int
	// Passes is the job's limit on passes over the rows, which also bounds the search for L2.
	Passes int
	// Solver has the settings that package choice derives from the data, such as whether steps come from the exact
	// Hessian or from conjugate gradients, and how many values of L2 the search may try. It must not be nil.
	Solver *param.NewtonSettings
}

// New checks the settings, and returns what creates the optimizer of each range. That is usually a GLM, which trains
// one model at a time. With Solver.Damped, workers push the exact Hessian, and can do so for all folds of a
// cross-validation in one pass. The optimizer is then a foldSearch, which trains the folds' models together. Its errors
// are Invalid and name the setting.
//
// Damping adds curvature to rows where the loss is nearly linear, so that a step does not throw them far across a
// corner of the loss. It changes the steps, and not the optimum.
func New(s Settings) (optim.FullBatch, error) {
	if err := s.Check(); err != nil {
		return optim.FullBatch{}, err
	}
	// The function gets the first key of a range, and its number n of keys. A key is one parameter.
	return optim.NewFullBatch(func(_, n int) optim.FullBatchOptimizer {
		if s.Solver.Damped && s.Parts > 0 {
			return newFoldSearch(s, n)
		}
		return NewGLM(s, n)
	}), nil
}

// Check returns an Invalid error for the first setting that is out of bounds.
func (s Settings) Check() error {
	switch {
	case !(s.L2 >= 0 && s.L2 <= optim.MaxSetting):
		return param.Errorf(param.Invalid, "l2 %v: must be at least 0 and finite", s.L2)
	case s.Solver == nil:
		return param.Errorf(param.Invalid, "optimizer newton lacks the settings that are chosen from the data")
	case !(s.Tolerance > 0 && s.Tolerance < 1):
		return param.Errorf(param.Invalid, "tolerance %v: must be above 0 and below 1", s.Tolerance)
	}
	return nil
}
