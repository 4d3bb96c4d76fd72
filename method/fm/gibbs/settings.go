// Package gibbs trains a factorization machine by Gibbs sampling. It is the server half of the method, an
// optim.FullBatchOptimizer that package method creates for each range. The worker half is trainer.NewOptimizerWorkers.
package gibbs

import (
	"parley/internal/param"
	"parley/ps/optim"
)

// Settings configure the sampler.
type Settings struct {
	Block   int // the number of parameters per column: its weight and its factors
	Seed    uint64
	Classes bool // the labels are classes, not numbers
}

// New checks the settings, and returns the sampler. Its error is Invalid.
func New(s Settings) (optim.FullBatch, error) {
	if s.Block < 2 {
		return optim.FullBatch{}, param.Errorf(param.Invalid,
			"optimizer gibbs requires a model with latent factors, not %d parameters per column", s.Block)
	}
	return optim.NewFullBatch(func(_, _ int) optim.FullBatchOptimizer {
		return &gibbsSampler{width: s.Block, seed: s.Seed, binary: s.Classes,
			groupMeans: make([]float64, param.MostGroups*s.Block)}
	}), nil
}
