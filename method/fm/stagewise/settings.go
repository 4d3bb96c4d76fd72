// Package stagewise trains a factorization machine as a linear model first, and adds pairs only if they help. It is the
// server half of the method, an optim.FullBatchOptimizer that package method creates for each range. The worker half is
// trainer.NewOptimizerWorkers.
package stagewise

import (
	"parley/internal/param"
	"parley/method/linear/newton"
	"parley/ps/optim"
)

// Settings configure the optimizer.
type Settings struct {
	Linear   newton.Settings // for the stages that fit only the weights
	Block    int             // the number of parameters per column: its weights and its factors
	Outputs  int             // how many of them are weights; 0 stands for 1
	Seed     uint64
	Classes  bool     // the labels are classes, not numbers
	Unpaired []uint32 // the columns whose factors do not change
}

// New checks the settings, and returns the optimizer. Its errors are Invalid and name the setting.
func New(s Settings) (optim.FullBatch, error) {
	s.Outputs = max(1, s.Outputs)
	s.Linear.Passes = param.LinearPasses(s.Linear.Passes)
	if s.Block <= s.Outputs {
		return optim.FullBatch{}, param.Errorf(param.Invalid,
			"optimizer stagewise requires a model with latent factors, not %d parameters per column", s.Block)
	}
	if err := s.Linear.Check(); err != nil {
		return optim.FullBatch{}, err
	}
	return optim.NewFullBatch(func(_, keys int) optim.FullBatchOptimizer {
		m := &stagewiseFM{settings: s, width: s.Block, outputs: s.Outputs}
		m.linear = newton.NewGLM(s.Linear, m.weightsBelow(keys))
		return m
	}), nil
}
