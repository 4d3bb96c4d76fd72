package optim

import (
	"cmp"

	"parley/internal/param"
)

// Settings are the hyperparameters of an update rule. Default returns the defaults of a kind.
type Settings struct {
	Kind string // the value of optimizer.kind
	// The objective is the mean loss plus L1·‖w‖₁ + L2/2·‖w‖². For ftrl they are the λ1 and λ2 of the paper. Only
	// ftrl supports L1.
	L1, L2 float64

	Rate         float64 // the learning rate; for adagrad the size of a key's first step, for ftrl α
	Schedule     Schedule
	Momentum     float64 // the momentum coefficient, in [0, 1)
	Nesterov     bool    // requires a Momentum above 0
	Beta1, Beta2 float64 // adam's decay rates of the first and second moment, in [0, 1)
	Beta         float64 // β of ftrl: the larger, the smaller the first steps
	Epsilon      float64 // added to the denominator of adagrad and adam; 0 stands for 1e-8
	Gradient     bool    // makes sgd and adagrad gradient rules, which the other kinds always are

	// Local rules.
	Workers      int     // W of the package comment; 0 if every worker touches all keys in every round
	Adaptive     bool    // selects normalizedAdaGrad
	Damping      float64 // the epsilon of dampedAdaGrad, which it selects if above 0
	Cooled       bool    // selects cooledSGD
	SparseStream bool    // the job trains on a stream of sparse rows or documents

	// Gradient rules.
	Decay float64 // decoupled weight decay (Loshchilov, Hutter, ICLR 2019)
	Clip  float64 // the largest norm of the mean gradient of the loss, or 0; Combine must then get all keys
}

// Default returns the settings of a kind that a job has where it does not say
// otherwise. Its Rate is 0: that is the job's to choose.
func Default(kind string) Settings {
	return Settings{Kind: kind, Momentum: 0.9, Beta1: 0.9, Beta2: 0.999, Epsilon: 1e-8, Beta: 1}
}

// MaxSetting bounds what is converted to float32.
const MaxSetting = 1e30

// check returns an Invalid error for the first setting of a Rule that is out of bounds, even if the kind ignores it.
func (s Settings) check() error {
	return cmp.Or(
		require(float32(s.Rate) > 0 && float64(float32(s.Rate)) <= MaxSetting,
			"learning rate (optimizer.rate) %v: must be above 0 and finite", s.Rate),
		nonnegative("l2", s.L2),
		nonnegative("l1", s.L1),
		require(s.L1 == 0 || s.Kind == "ftrl",
			"l1 %v with optimizer %s: L1 regularization requires ftrl, or set l1 to 0", s.L1, s.Kind),
		nonnegative("weight decay", s.Decay),
		nonnegative("gradient clipping norm", s.Clip),
		require(s.Workers >= 0, "workers %d: must be at least 0", s.Workers),
		require(s.Epsilon == 0 || s.Epsilon >= 1/MaxSetting && s.Epsilon <= MaxSetting,
			"optimizer epsilon %v: must be above 0 and finite", s.Epsilon),
		nonnegative("optimizer beta", s.Beta),
		fraction("momentum", s.Momentum),
		fraction("beta1", s.Beta1),
		fraction("beta2", s.Beta2),
		require(!s.Nesterov || s.Momentum > 0, "optimizer nesterov: needs a momentum above 0"),
	)
}

func require(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return param.Errorf(param.Invalid, format, args...)
}

func nonnegative(name string, x float64) error {
	return require(x >= 0 && x <= MaxSetting, "%s %v: must be at least 0 and finite", name, x)
}

func fraction(name string, x float64) error {
	return require(x >= 0 && float32(x) < 1, "optimizer %s %v: must be at least 0 and below 1", name, x)
}
