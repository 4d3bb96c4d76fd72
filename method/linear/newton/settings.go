// Package newton has Newton's method for the linear kinds, with the exact Hessian or with conjugate gradients, and its
// search for the L2 regularization strength. It is the server half of the method, an optim.FullBatchOptimizer that
// package method creates for each range. The worker half is trainer.NewOptimizerWorkers.
package newton

import (
	"parley/internal/param"
	"parley/ps/optim"
)

// Settings configure the optimizer. The objective is the mean loss plus L2/2·‖w‖².
type Settings struct {
	L2        float64
	Tolerance float64               // of the stopping rule, in (0, 1)
	Parts     int                   // the number of folds for cross-validating L2; 0 uses L2 as given
	Passes    int                   // the job's limit on passes, which also bounds the search for L2
	Solver    *param.NewtonSettings // the settings that package choice derives from the data
}

// New checks the settings, and returns the optimizer. Its errors are Invalid and name the setting.
func New(s Settings) (optim.FullBatch, error) {
	if err := s.Check(); err != nil {
		return optim.FullBatch{}, err
	}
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
