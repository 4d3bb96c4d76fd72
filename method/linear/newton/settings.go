// Package newton has Newton's method for the linear kinds, with the exact Hessian or with conjugate gradients, and its
// search for the L2 regularization strength. It is the server half of the method, an optim.FullBatchOptimizer that
// package method creates for each range. The worker half is trainer.NewOptimizerWorkers.
package newton

import (
	"parley/internal/param"
	"parley/ps/optim"
)

// Settings configure the optimizer. The objective is the mean loss plus L1·‖w‖₁ + L2/2·‖w‖².
type Settings struct {
	Kind      string // the value of optimizer.kind
	L1, L2    float64
	Tolerance float64               // of the stopping rule, in (0, 1)
	Parts     int                   // the folds that cross-validate L2; 0 keeps L2
	Passes    int                   // the job's limit, which bounds that search
	Solver    *param.NewtonSettings // nil only for lbfgs
}

// New checks the settings, and returns the optimizer. Its errors are Invalid and name the setting.
func New(s Settings) (optim.FullBatch, error) {
	if err := s.Check(); err != nil {
		return optim.FullBatch{}, err
	}
	return optim.NewFullBatch(func(_, n int) optim.FullBatchOptimizer {
		switch {
		case s.Kind == "lbfgs":
			return &lbfgs{l1: s.L1, l2: s.L2, tolerance: s.Tolerance}
		case s.Solver.Damped && s.Parts > 0:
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
	case !(s.L1 >= 0 && s.L1 <= optim.MaxSetting):
		return param.Errorf(param.Invalid, "l1 %v: must be at least 0 and finite", s.L1)
	case s.L1 != 0 && s.Kind != "lbfgs":
		return param.Errorf(param.Invalid,
			"l1 %v with optimizer newton, which needs a smooth objective: use lbfgs, or set l1 to 0", s.L1)
	case s.Solver == nil && s.Kind != "lbfgs":
		return param.Errorf(param.Invalid, "optimizer %s lacks the settings that are chosen from the data", s.Kind)
	case !(s.Tolerance > 0 && s.Tolerance < 1):
		return param.Errorf(param.Invalid, "tolerance %v: must be above 0 and below 1", s.Tolerance)
	}
	return nil
}
