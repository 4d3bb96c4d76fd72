package job

import (
	"slices"

	"parley/internal/basis"
	"parley/internal/kind"
)

// Model holds the model kind, its architecture and its regularization.
type Model struct {
	// Kind is the name of one of the kinds in package kind, which has the
	// choices, and what each is for.
	Kind string `yaml:"kind" json:"kind" jsonschema:"required,kinds"`
	// Rank is the number of factors of a column, of fm: more can tell more pairs apart,
	// need more rows, and take time and memory in proportion.
	Rank int `yaml:"rank" json:"rank,omitempty" jsonschema:"minimum=1,maximum=256" jsonschema_description:"Number of latent factors per feature, for fm; 8 by default."`
	// Loss is that of fm and mlp: squared or mse for numbers, logistic for two classes,
	// softmax for several, poisson for counts.
	Loss string `yaml:"loss" json:"loss,omitempty" jsonschema:"enum=squared,enum=logistic,enum=softmax,enum=mse,enum=poisson" jsonschema_description:"Loss function; inferred from the labels by default. For fm: squared (regression), logistic (binary) or softmax (multiclass). For mlp and wide_deep: mse, logistic or softmax. All three also take poisson (counts), which data.exposure selects."`
	// Power is that of the variance function of tweedie: see VariancePower.
	Power float64 `yaml:"power" json:"power,omitempty" jsonschema:"exclusiveMinimum=1,exclusiveMaximum=2" jsonschema_description:"Variance power of tweedie, between 1 (poisson) and 2 (gamma); 1.5 by default."`
	// Quantile is the one that model.kind quantile predicts, and 0 for other kinds.
	Quantile float64 `yaml:"quantile" json:"quantile,omitempty" jsonschema:"exclusiveMinimum=0,exclusiveMaximum=1" jsonschema_description:"Quantile to predict, for model.kind quantile; 0.5 (the median) by default."`
	// Inference asks for maximum likelihood estimates with their covariance.
	Inference bool `yaml:"inference" json:"inference,omitempty" jsonschema_description:"Whether standard errors are computed, for parley model summary; the model is then not regularized unless model.l2 is set."`
	// AutoLossOptions is set while the loss of an fm is left to its labels. It is not a key of the job file.
	OpenLoss *AutoLossOptions `yaml:"-" json:"open_loss,omitempty" jsonschema:"-"`
	// ExpectedLabel says that an fm learns numeric labels as classes, and predicts their mean under
	// the probabilities of the classes. So predictions are on the labels' scale, as with the squared
	// loss. It is not a key of the job file, and is set where the loss was inferred.
	ExpectedLabel bool `yaml:"-" json:"expected_label,omitempty" jsonschema:"-"`
	// Outputs is the number of classes of an fm with the softmax loss, else 0. It is not a key of the job
	// file, and is set when the data is known.
	Outputs int `yaml:"-" json:"outputs,omitempty" jsonschema:"-"`
	// Unpaired are the columns of an fm whose factors stagewise leaves alone. It is not a key of the job file.
	Unpaired []uint32 `yaml:"-" json:"unpaired,omitempty" jsonschema:"-"`
	// InitScale bounds the factors that fm begins with, which are drawn evenly from
	// -init_scale to init_scale. Were they 0, none would ever change.
	InitScale float64 `yaml:"init_scale" json:"init_scale,omitempty" jsonschema:"exclusiveMinimum=0,maximum=10" jsonschema_description:"Bound of the uniform initialization of fm factors and wide_deep embeddings; 0.03 by default for fm, 0.01 for wide_deep."`
	// Layers are the units of mlp from the inputs, which are the columns, to the outputs:
	// one for each class, or one. Of wide_deep they are those of the hidden layers alone.
	Layers []int `yaml:"layers" json:"layers,omitempty" jsonschema:"minItems=1,maxItems=11,minimum=1,maximum=4294967295" jsonschema_description:"Layer sizes. For mlp: the inputs, the hidden layers, and the outputs (the number of classes, or 1 for the losses logistic and mse); inferred from the data and model.hidden by default. For wide_deep: the hidden layers, [64, 32] by default."`
	// Hidden are the units of the hidden layers of an mlp without Layers. Package choice makes
	// Layers of them when the data is known.
	Hidden []int `yaml:"hidden" json:"hidden,omitempty" jsonschema:"minItems=1,maxItems=9,minimum=1,maximum=1000000" jsonschema_description:"Hidden layer sizes of an mlp whose inputs and outputs are inferred from the data; [64] by default, smaller for very many features."`
	// Dim is the length of a column's embedding, of wide_deep.
	Dim int `yaml:"dim" json:"dim,omitempty" jsonschema:"minimum=1,maximum=256" jsonschema_description:"Embedding dimension, for wide_deep; 8 by default."`
	// FM adds the products of all pairs of embeddings to wide_deep's output, as a
	// factorization machine does (DeepFM).
	FM bool `yaml:"fm" json:"fm,omitempty" jsonschema_description:"Whether wide_deep adds the pairwise interactions of a factorization machine (DeepFM); false by default."`
	// MinCount is the number of batches, of one worker each, that must have had a column of
	// wide_deep before it is learned from.
	MinCount int `yaml:"min_count" json:"min_count,omitempty" jsonschema:"minimum=1,maximum=1000000" jsonschema_description:"Number of batches that a feature must occur in before it is trained and takes memory, for wide_deep and for streams; 1 by default."`
	// TTL is the number of rounds after which a column of wide_deep that no batch had is
	// forgotten.
	TTL int `yaml:"ttl" json:"ttl,omitempty" jsonschema:"minimum=1,maximum=1000000000" jsonschema_description:"Number of rounds after which an unused feature is evicted, for wide_deep and for streams; never by default."`
	// Activation is the function behind each hidden layer of mlp.
	Activation string `yaml:"activation" json:"activation,omitempty" jsonschema:"enum=relu,enum=tanh,enum=gelu" jsonschema_description:"Activation function of the hidden layers, for mlp and wide_deep; relu by default."`
	// Dropout is the share of the hidden units that each row of a batch goes without, of
	// mlp. Evaluation and prediction are with all.
	Dropout float64 `yaml:"dropout" json:"dropout,omitempty" jsonschema:"minimum=0,exclusiveMaximum=1" jsonschema_description:"Dropout rate of the hidden units, for mlp and wide_deep; 0 by default."`
	// WeightDecay takes rate · weight_decay of each weight away in every round, of mlp
	// (decoupled weight decay, as in AdamW). Biases are left alone.
	WeightDecay float64 `yaml:"weight_decay" json:"weight_decay,omitempty" jsonschema:"minimum=0,maximum=1e6" jsonschema_description:"Decoupled weight decay, as in AdamW, for mlp and wide_deep; 0 by default."`
	// Initial says how wide the weights of mlp are drawn at first: evenly from -√(6/in)
	// to √(6/in) for he, which suits relu, √(6/(in+out)) for xavier.
	Initial string `yaml:"initial" json:"initial,omitempty" jsonschema:"enum=he,enum=xavier" jsonschema_description:"Uniform weight initialization of mlp and wide_deep: he, ±√(6/in), or xavier, ±√(6/(in+out)); by default he for relu and gelu, xavier for tanh."`
	// Topics is the number of topics of lsi, lda and nmf.
	Topics int `yaml:"topics" json:"topics,omitempty" jsonschema:"minimum=1,maximum=2000" jsonschema_description:"Number of topics (components), for lsi, lda and nmf; 100 by default."`
	// Alpha and Eta are the symmetric Dirichlet priors of lda; 0 is auto.
	Alpha float64 `yaml:"alpha" json:"alpha,omitempty" jsonschema:"minimum=1e-6,maximum=1e6,auto" jsonschema_description:"Dirichlet prior of each topic in a document, for lda; auto (the default) learns it."`
	Eta   float64 `yaml:"eta" json:"eta,omitempty" jsonschema:"minimum=1e-6,maximum=1e6,auto" jsonschema_description:"Dirichlet prior of each term in a topic, for lda; auto (the default) learns it."`
	// Tolerance ends the training of a topic model. With 0, lda does all its passes.
	Tolerance float64 `yaml:"tolerance" json:"tolerance,omitempty" jsonschema:"exclusiveMinimum=0,exclusiveMaximum=1" jsonschema_description:"Convergence tolerance. For lsi: the residual ‖Aᵀu - σv‖/σ₁ of each singular triplet, 1e-6 by default. For nmf: the relative decrease of the objective in a pass, 1e-5 by default. For lda: that of the held-out perplexity, 0.001 by default unless model.passes or run.stop is set."`
	// Block is the number of vectors that a pass over the rows multiplies, of lsi: more
	// need fewer passes, each of which takes longer.
	Block int `yaml:"block" json:"block,omitempty" jsonschema:"minimum=1,maximum=256" jsonschema_description:"Block size: vectors multiplied per pass over the data, for lsi, rounded up to a multiple of 16; 16 by default."`
	// Passes bounds the passes over the rows, of a topic model.
	Passes int `yaml:"passes" json:"passes,omitempty" jsonschema:"minimum=1,maximum=1000000" jsonschema_description:"Maximum number of passes over the data; by default 200 for lsi, 100 for lda and 500 for nmf."`
	// MultiClass says how softmax learns its classes: multinomial by one loss over all of
	// them, ovr each against the rest, by a logistic loss of its own; "" is multinomial.
	MultiClass string `yaml:"multi_class" json:"multi_class,omitempty" jsonschema:"enum=multinomial,enum=ovr" jsonschema_description:"Multiclass strategy of softmax: multinomial (the default) or ovr (one-vs-rest logistic regression)."`
	// ClassWeight multiplies the sample weights of the training rows.
	ClassWeight ClassWeight `yaml:"class_weight" json:"class_weight,omitempty" jsonschema:"enum=balanced" jsonschema_description:"Corrects class imbalance, for classifiers: balanced weights rows in inverse proportion to their class frequency, and a mapping such as {0: 1, 1: 5} gives each class its weight; none by default."`
	// Threshold is the decision threshold of a binary classifier, nil for a probability of 0.5 or a margin
	// of 0. It does not affect the parameters.
	Threshold *Threshold `yaml:"threshold" json:"threshold,omitempty" jsonschema_description:"Decision threshold of a binary classifier: a number, f1, {precision: P} or {recall: R}."`
	// GAM makes a linear kind an additive model, with a curve for each numeric feature and with pairs.
	GAM bool `yaml:"gam" json:"gam,omitempty" jsonschema_description:"Whether a linear kind is a generalized additive model: a curve for each numeric feature, and pairwise interactions; false by default."`
	// Interactions bounds the pairs of GAM; nil is auto.
	Interactions *int `yaml:"interactions" json:"interactions,omitempty" jsonschema:"minimum=0,maximum=1000,auto" jsonschema_description:"Maximum number of pairwise interactions of model.gam; auto (the default) adds them while the validation loss falls."`
	// Basis has the terms of an additive model. It is not a key of the job file, and is set when the data is known.
	Basis *basis.Basis `yaml:"-" json:"basis,omitempty" jsonschema:"-"`
	// L2 weighs the penalty l2/2 · ‖w‖² against the mean loss of a row. More
	// keeps weights small and generalises from few rows; too much underfits.
	L2 float64 `yaml:"l2" json:"l2" jsonschema:"minimum=0,default=0" jsonschema_description:"L2 regularization strength: l2/2 · ‖w‖² is added to the mean loss."`
	// L1 weighs the penalty l1 · ‖w‖₁, which makes weights zero. Only lbfgs and ftrl have it.
	L1 float64 `yaml:"l1" json:"l1,omitempty" jsonschema:"minimum=0" jsonschema_description:"L1 regularization strength: l1 · ‖w‖₁ is added to the mean loss, for optimizer.kind lbfgs and ftrl, and for nmf; 0 by default."`
	// RawPenalty says that the job file gives L1 or L2, which then apply to the parameters for raw
	// rows. A penalty that is chosen from the data applies to standardized ones.
	RawPenalty bool `yaml:"-" json:"raw_penalty,omitempty" jsonschema:"-"`
	// PenalizeBias applies the penalty to the bias too, as liblinear does.
	PenalizeBias bool `yaml:"penalize_bias" json:"penalize_bias" jsonschema:"default=false" jsonschema_description:"Whether the bias (intercept) is regularized too."`
	// Init is the directory of an earlier model, the output that holds one, or the
	// s3:// URL of either: training goes on from its parameters. A directory is
	// absolute after Load; "" begins from zero.
	Init string `yaml:"init" json:"init,omitempty" jsonschema:"minLength=1" jsonschema_description:"Warm start: directory or s3:// URL of an earlier model, relative to the job file."`
	// InitSHA256 is the SHA-256 in hex of the parameters of Init, which shape the
	// result where the path does not. It is not a key of the job file: whoever submits
	// the job opens the model and sets it.
	InitSHA256 string `yaml:"-" json:"init_sha256,omitempty" jsonschema:"-"`
}

// About returns what there is to know of the model's kind.
func (m *Model) About() *kind.Kind { return kind.Of(m.Kind) }

// RowLoss returns what there is to know of the loss that training makes smaller.
func (m *Model) RowLoss() kind.Loss {
	loss := m.About().Loss(m.Loss)
	if m.ExpectedLabel {
		loss.Metrics = slices.Concat(loss.Metrics, m.About().Loss("squared").Metrics)
	}
	return loss
}

// Panel returns the vectors that a pass of lsi multiplies: Block, rounded up, since sixteen are
// multiplied at a time, and fewer would take longer.
func (m *Model) Panel() int { return ceilDiv(m.Block, 16) * 16 }

// MeasuredTogether is how many topics are measured in one of the last passes of lsi.
const MeasuredTogether = 64

// LeastPasses returns the passes that lsi takes at least: one to begin with, those that it
// takes to have as many vectors as topics, and those that measure them.
func (m *Model) LeastPasses() int {
	return 1 + ceilDiv(m.Topics, m.Panel()) + ceilDiv(m.Topics, MeasuredTogether)
}

// ceilDiv returns n/by, rounded up.
func ceilDiv(n, by int) int { return (n + by - 1) / by }

// OneAgainstRest reports whether each class has a loss of its own.
func (m *Model) OneAgainstRest() bool { return m.MultiClass == "ovr" }

// Adapts reports whether the steps of adagrad suit themselves to the rows' features.
func (m *Model) Adapts() bool { return m.About().IsAdaptive(m.Loss) }

// Optimizer says how the parameters are updated. The knobs below Rate belong to
// one rule each (see knobs); those of other rules are 0. After Parse those of the
// rule are set.
type Optimizer struct {
	// Kind is the optimizer. adagrad scales each step by the key's own
	// history, which suits sparse data; sgd keeps no state beside the weights.
	// These two take local steps; momentum, adam and ftrl step once a round. newton
	// and lbfgs take all rows at a time, and find the optimum to the last digits. gibbs
	// and stagewise are for fm, and find the penalties too.
	Kind string `yaml:"kind" json:"kind" jsonschema:"enum=adagrad,enum=sgd,enum=momentum,enum=adam,enum=ftrl,enum=lbfgs,enum=newton,enum=gibbs,enum=stagewise,default=adagrad" jsonschema_description:"Optimization algorithm."`
	// Rate scales every step; it has no unit. A larger one learns in fewer
	// epochs until it diverges. Its default depends on the rule (see rates).
	Rate float64 `yaml:"rate" json:"rate" jsonschema:"exclusiveMinimum=0,maximum=1e9" jsonschema_description:"Learning rate; the default is 0.7 for adagrad (0.5 for softmax, 0.1 for fm regression), 0.5 for ftrl, 0.05 for sgd, 0.1 for momentum and 0.03 for adam; for mlp and wide_deep 0.001 for adam, 0.01 for momentum and adagrad, 0.1 for sgd."`
	// Damping is added to the divisor of adagrad's steps for softmax, whose rate then falls to 0 over
	// the run. It is not a key of the job file: package choice sets it together with Rate.
	Damping float64 `yaml:"-" json:"damping,omitempty" jsonschema:"-"`
	// ClipNorm bounds the norm of a round's mean gradient, or where no server has all of it
	// that of a worker's: a longer one is scaled down to it. So no step is of a longer one.
	ClipNorm float64 `yaml:"clip_norm" json:"clip_norm,omitempty" jsonschema:"minimum=0,maximum=1e9" jsonschema_description:"Gradient clipping: maximum norm of a round's mean gradient, or of each worker's gradient where no server has all of it; none by default."`
	// Schedule changes the rate from round to round: cosine lets it fall to 0 at the
	// end, along half a cosine, step multiplies it by step_factor every step_every
	// epochs. Rules with local steps and ftrl have a constant rate.
	Schedule string `yaml:"schedule" json:"schedule,omitempty" jsonschema:"enum=constant,enum=cosine,enum=step" jsonschema_description:"Learning rate schedule: constant (the default), cosine (decays to 0 at the last round) or step."`
	// Warmup is the number of epochs in which the rate rises to where it begins, evenly.
	Warmup float64 `yaml:"warmup" json:"warmup,omitempty" jsonschema:"minimum=0,maximum=1000000" jsonschema_description:"Epochs of linear learning rate warmup, which may be fractional; 0 by default."`
	// StepEvery is the number of epochs after which the schedule step lowers the rate.
	StepEvery int `yaml:"step_every" json:"step_every,omitempty" jsonschema:"minimum=1,maximum=1000000" jsonschema_description:"Epochs between learning rate drops, for schedule step; 10 by default."`
	// StepFactor is what the schedule step multiplies the rate by.
	StepFactor float64 `yaml:"step_factor" json:"step_factor,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1" jsonschema_description:"Factor of each learning rate drop, for schedule step; 0.1 by default."`
	// Momentum is the share of the last step that the next one goes on with, of
	// momentum: 0 is none, 0.9 multiplies steady progress by 10.
	Momentum float64 `yaml:"momentum" json:"momentum,omitempty" jsonschema:"minimum=0,exclusiveMaximum=1" jsonschema_description:"Momentum coefficient, for momentum; 0.9 by default."`
	// Nesterov looks ahead by the momentum (Nesterov's accelerated gradient).
	Nesterov bool `yaml:"nesterov" json:"nesterov,omitempty" jsonschema_description:"Whether Nesterov momentum is used; false by default."`
	// Beta1 is the decay a round of adam's mean of the gradients.
	Beta1 float64 `yaml:"beta1" json:"beta1,omitempty" jsonschema:"minimum=0,exclusiveMaximum=1" jsonschema_description:"Decay rate of the first moment estimate, for adam; 0.9 by default."`
	// Beta2 is the decay a round of adam's mean of the squared gradients.
	Beta2 float64 `yaml:"beta2" json:"beta2,omitempty" jsonschema:"minimum=0,exclusiveMaximum=1" jsonschema_description:"Decay rate of the second moment estimate, for adam; 0.999 by default."`
	// Epsilon is added to the root of adam's mean of the squared gradients.
	Epsilon float64 `yaml:"epsilon" json:"epsilon,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1" jsonschema_description:"Constant added to the denominator for numerical stability, for adam; 1e-8 by default."`
	// Beta smooths ftrl's rates: a key's first steps are rate/(beta + |g|).
	Beta float64 `yaml:"beta" json:"beta,omitempty" jsonschema:"exclusiveMinimum=0,maximum=1e9" jsonschema_description:"Smoothing term of the per-parameter learning rates, for ftrl; 1 by default."`
}

// defaultRates are the learning rates of the optimizers if neither the job nor its model kind sets
// one. Adaptive optimizers start with larger steps. Those of momentum, adam and ftrl work well on a9a
// for both large and small batches. Full-batch methods choose their own step size.
var defaultRates = map[string]float64{"adagrad": 0.5, "sgd": 0.05, "momentum": 0.1, "adam": 0.03, "ftrl": 0.5, "lbfgs": 1, "newton": 1, "gibbs": 1, "stagewise": 1}

// TakesGradients reports whether the servers step with the gradients of rounds, at a
// rate that may change: neither with what local steps have changed, nor by ftrl's sums.
func (j *Job) TakesGradients() bool {
	switch j.Optimizer.Kind {
	case "momentum", "adam":
		return true
	case "sgd", "adagrad":
		return j.Model.About().Gradients
	}
	return false
}

// Method returns the job's training method.
func (j *Job) Method() *kind.Method {
	if j.Model.Inference && j.Optimizer.Kind == "newton" {
		return j.Model.About().MethodFor("irls")
	}
	if j.Model.Basis.HasTerms() {
		return j.Model.About().MethodFor("additive")
	}
	return j.Model.About().MethodFor(j.Optimizer.Kind)
}

// Samples reports whether the model is the mean of its distribution given the rows.
func (j *Job) Samples() bool { return j.Optimizer.Kind == "gibbs" }

// Stagewise reports whether a factorization machine is trained as a linear model first, and gets
// pairs only if they help on validation rows.
func (j *Job) Stagewise() bool { return j.Optimizer.Kind == "stagewise" }

// optimizerKeys are the keys that belong to one optimizer each, with their defaults. positive marks
// those that must not be 0: in a job that was not parsed, 0 cannot be told from an absent key.
var optimizerKeys = []struct {
	key, kind string
	fallback  float64
	positive  bool
}{
	{key: "momentum", kind: "momentum", fallback: 0.9}, {key: "nesterov", kind: "momentum"},
	{key: "beta1", kind: "adam", fallback: 0.9}, {key: "beta2", kind: "adam", fallback: 0.999},
	{key: "epsilon", kind: "adam", fallback: 1e-8, positive: true}, {key: "beta", kind: "ftrl", fallback: 1, positive: true},
}
