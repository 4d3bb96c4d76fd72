package optim

import (
	"cmp"

	"parley/internal/param"
)

// Settings are the hyperparameters of an update rule or a full-batch optimizer. Default returns the defaults
// of a kind.
type Settings struct {
	Kind string  `json:"kind"` // "sgd", "momentum", "adagrad", "adam" or "ftrl"
	Rate float64 `json:"rate"` // of a step, above 0; for adagrad the size of a key's first step, for ftrl α
	// L2 is of the penalty L2/2 · ‖w‖², at least 0; the objective has the mean of
	// the row losses beside it. For ftrl it is the λ2 of the paper.
	L2 float64 `json:"l2,omitempty"`
	L1 float64 `json:"l1,omitempty"` // of the penalty L1 · ‖w‖₁ of lbfgs, and λ1 of ftrl, at least 0; 0 for all other kinds
	// Workers is the number of the job's workers, W above. It matters to Combine
	// of local rules when L2 is above 0; 0 stands for a job whose keys are all
	// touched by every worker in every round.
	Workers int `json:"workers,omitempty"`
	// Gradient makes workers of sgd and adagrad push the sum of their rows'
	// gradients instead of taking local steps. The other kinds always do.
	Gradient bool `json:"gradient,omitempty"`
	// Adaptive makes the local steps of adagrad suit the rows that they are of, and fall
	// to 0 over Schedule.Rounds.
	Adaptive bool    `json:"adaptive,omitempty"`
	Momentum float64 `json:"momentum,omitempty"` // of momentum's buffer, in [0, 1)
	Nesterov bool    `json:"nesterov,omitempty"` // momentum looks a step ahead; Momentum must be above 0
	Beta1    float64 `json:"beta1,omitempty"`    // adam's decay of the first moment, in [0, 1)
	Beta2    float64 `json:"beta2,omitempty"`    // adam's decay of the second moment, in [0, 1)
	// Epsilon is added to the root that adagrad and adam divide by; 0 stands for
	// 1e-8, since none at all would divide 0 by 0.
	Epsilon float64 `json:"epsilon,omitempty"`
	// Decay takes Rate · Decay of each regularized weight away in every round, of rules
	// that take gradients (decoupled weight decay: Loshchilov, Hutter, ICLR 2019).
	Decay float64 `json:"decay,omitempty"`
	// Clip bounds the norm of a round's mean gradient, without that of the penalty, of rules
	// that take gradients: a longer one is scaled down. Combine must have all keys of the
	// model then. 0 stands for no bound.
	Clip     float64  `json:"clip,omitempty"`
	Schedule Schedule `json:"schedule"` // of the learning rate of rules that take gradients
	// Tolerance ends lbfgs when the norm of the gradient is this share of the first
	// one's, above 0 and below 1.
	Tolerance float64 `json:"tolerance,omitempty"`
	// Block is the number of parameters of a column, Seed what gibbs draws them with, and
	// Classes says that its labels are classes, not numbers.
	Block   int    `json:"block,omitempty"`
	Seed    uint64 `json:"seed,omitempty"`
	Classes bool   `json:"classes,omitempty"`
	// Refit makes gibbs fit the bias and frequent weights to the mean of the factors at its end. Jobs
	// of earlier training defaults do without.
	Refit bool `json:"refit,omitempty"`
	// Unpaired are the columns whose factors stagewise does not change.
	Unpaired []uint32 `json:"unpaired,omitempty"`
	// Outputs is how many of a column's parameters are weights, for stagewise; 0 stands for 1.
	Outputs int `json:"outputs,omitempty"`
	// Parts is how many parts of the rows take turns to be held out while newton looks for a
	// better L2; 0 keeps that.
	Parts  int `json:"parts,omitempty"`
	Passes int `json:"passes,omitempty"` // over all rows that there may be, with Parts
	// Damping makes adagrad's local steps those of dampedAdaGrad.
	Damping float64 `json:"damping,omitempty"`
	// Solver chooses the current newton. Without it, newton is that of legacy jobs.
	Solver *param.NewtonSettings `json:"solver,omitempty"`
	Beta   float64               `json:"beta,omitempty"` // β of ftrl, at least 0: the larger, the smaller the first steps
	// SparseStream says that the job trains on a stream of sparse rows or documents.
	SparseStream bool
}

// Default returns the settings of a kind that a job has where it does not say
// otherwise. Its Rate is 0: that is the job's to choose.
func Default(kind string) Settings {
	return Settings{Kind: kind, Momentum: 0.9, Beta1: 0.9, Beta2: 0.999, Epsilon: 1e-8, Beta: 1}
}

// maxSetting bounds what is converted to float32.
const maxSetting = 1e30

// check returns an Invalid error for the first setting of a Rule that is out of bounds, even if the kind ignores it.
func (s Settings) check() error {
	return cmp.Or(
		require(float32(s.Rate) > 0 && float64(float32(s.Rate)) <= maxSetting,
			"learning rate (optimizer.rate) %v: must be above 0 and finite", s.Rate),
		nonnegative("l2", s.L2),
		nonnegative("l1", s.L1),
		require(s.L1 == 0 || s.Kind == "ftrl",
			"l1 %v with optimizer %s: L1 regularization requires ftrl, or set l1 to 0", s.L1, s.Kind),
		nonnegative("weight decay", s.Decay),
		nonnegative("gradient clipping norm", s.Clip),
		require(s.Workers >= 0, "workers %d: must be at least 0", s.Workers),
		require(s.Epsilon == 0 || s.Epsilon >= 1/maxSetting && s.Epsilon <= maxSetting,
			"optimizer epsilon %v: must be above 0 and finite", s.Epsilon),
		nonnegative("optimizer beta", s.Beta),
		fraction("momentum", s.Momentum),
		fraction("beta1", s.Beta1),
		fraction("beta2", s.Beta2),
		require(!s.Nesterov || s.Momentum > 0, "optimizer nesterov: needs a momentum above 0"),
	)
}

// checkFullBatch is check for a FullBatchOptimizer.
func (s Settings) checkFullBatch() error {
	const noFactors = "optimizer %s requires a model with latent factors, not %d parameters per column"
	switch s.Kind {
	case "gibbs":
		return require(s.Block >= 2, noFactors, s.Kind, s.Block)
	case "stagewise":
		return cmp.Or(
			require(s.Block > max(1, s.Outputs), noFactors, s.Kind, s.Block),
			require(s.Solver != nil, "optimizer stagewise has no Newton solver settings: the job's defaults were not filled in"),
			s.linearStages().checkFullBatch(),
		)
	}
	return cmp.Or(
		require(s.Kind == "lbfgs" || s.Kind == "newton", "unknown full-batch optimizer %q", s.Kind),
		nonnegative("l2", s.L2),
		nonnegative("l1", s.L1),
		require(s.L1 == 0 || s.Kind == "lbfgs",
			"l1 %v with optimizer %s, which needs a smooth objective: use lbfgs, or set l1 to 0", s.L1, s.Kind),
		require(s.Tolerance > 0 && s.Tolerance < 1, "tolerance %v: must be above 0 and below 1", s.Tolerance),
	)
}

func require(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return param.Errorf(param.Invalid, format, args...)
}

func nonnegative(name string, x float64) error {
	return require(x >= 0 && x <= maxSetting, "%s %v: must be at least 0 and finite", name, x)
}

func fraction(name string, x float64) error {
	return require(x >= 0 && float32(x) < 1, "optimizer %s %v: must be at least 0 and below 1", name, x)
}
