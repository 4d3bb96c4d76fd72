package optim

import (
	"cmp"

	"parley/internal/param"
)

// Settings are the hyperparameters of an update rule. Package method fills them in from a job, and passes them to New,
// which checks them. Default returns the defaults of a kind.
//
// Under a local rule, workers take a step for each row and push what changed. Under a gradient rule, they push the sum
// of their rows' gradients, and the server takes one step a round. A key is one parameter.
type Settings struct {
	Kind string // the value of optimizer.kind: sgd, momentum, adagrad, adam or ftrl
	// The objective is the mean loss plus L1·‖w‖₁ + L2/2·‖w‖². For ftrl they are the λ1 and λ2 of the paper. Only ftrl
	// supports L1.
	L1, L2 float64

	Rate     float64  // the learning rate; for adagrad the size of a key's first step, for ftrl α
	Schedule Schedule // varies the learning rate, and tells the length of the run
	Momentum float64  // the momentum coefficient, in [0, 1)
	Nesterov bool     // selects Nesterov momentum; it requires a Momentum above 0
	Beta1    float64  // adam's decay rate of the first moment, in [0, 1)
	Beta2    float64  // adam's decay rate of the second moment, in [0, 1)
	Beta     float64  // β of ftrl: the larger, the smaller the first steps
	Epsilon  float64  // added to the denominator of adagrad and adam; 0 stands for 1e-8
	Gradient bool     // makes sgd and adagrad gradient rules, which the other kinds always are

	// These are for local rules, whose workers take steps on their own copy of the parameters.

	// Workers is the number of workers, or 0 if every worker touches all keys in every round. The server averages a
	// key's changes over the workers that touched it, and needs this number to scale the L2 penalty to match.
	Workers int
	// Adaptive selects the adagrad for sparse rows (normalizedAdaGrad), with which one Rate suits any data. It scales
	// each feature by its largest magnitude in the batch, and in round r of R multiplies the rate by √(1 - r/R).
	Adaptive bool
	// Damping, if above 0, selects the adagrad for standardized rows (dampedAdaGrad), and overrides Adaptive. It takes
	// the place of Epsilon, and is large, so that a key's first gradients do not dominate its weight. The rate decays
	// by the same formula as with Adaptive.
	Damping float64
	// Cooled has the servers of sgd apply a share of the workers' changes that falls towards 0 in about the last
	// quarter of the run (cooledSGD). The model is then an average over many batches, and not a fit to the last one.
	Cooled bool
	// SparseStream says that the rows are a stream of sparse rows, whose batches may be small. In such a batch, Adaptive
	// raises the scale of a feature with few values, since a value that is small by chance would give it a huge weight.
	SparseStream bool

	// These are for gradient rules, whose workers push gradients.
	Decay float64 // decoupled weight decay (Loshchilov, Hutter, ICLR 2019)
	Clip  float64 // the largest norm of the mean gradient of the loss, or 0; the rule must see all keys at once
}

// Default returns the settings of a kind that a job has where it does not say otherwise. They are the customary ones,
// such as those that Adam's paper recommends. Its Rate is 0: that is the job's to choose.
func Default(kind string) Settings {
	return Settings{Kind: kind, Momentum: 0.9, Beta1: 0.9, Beta2: 0.999, Epsilon: 1e-8, Beta: 1}
}

// MaxSetting bounds the settings and other numbers that are converted to float32. It is well below the largest float32,
// 3.4e38, which leaves room for products.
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

// require returns an Invalid error with the message unless ok is true.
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
