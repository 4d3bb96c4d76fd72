package kind

import (
	"fmt"
	"math"
)

// deepRates are the rates of networks: those that other tools have as defaults.
var deepRates = map[string]float64{"adagrad": 0.01, "sgd": 0.1, "momentum": 0.01, "adam": 0.001}

// FewNetworkRows is the size of the data up to which a network is regularized, and is trained by few workers.
const FewNetworkRows = 200_000

// kinds has an entry for each value of model.kind, in the order in which messages name them.
var kinds = []Kind{
	{Name: "logistic", For: "binary classification", Streams: true, AutoTraining: true, Losses: []string{"logistic"}, Adapts: []string{"logistic"},
		Keys: map[string]string{"class_weight": Optional, "threshold": Optional, "inference": Optional}},

	{Name: "softmax", For: "multiclass classification", Streams: true, AutoTraining: true, Losses: []string{"softmax"}, tensors: classTensors,
		Keys: map[string]string{"class_weight": Optional, "multi_class": Optional}},

	{Name: "linear", For: "regression", Streams: true, AutoTraining: true, Losses: []string{"squared"}, Adapts: []string{"squared"},
		Keys: map[string]string{"inference": Optional}},

	{Name: "hinge", For: "binary classification", Streams: true, AutoTraining: true, Losses: []string{"hinge"}, Adapts: []string{"hinge"},
		Keys: map[string]string{"class_weight": Optional, "threshold": Optional}},

	{Name: "poisson", For: "counts", Streams: true, AutoTraining: true, Losses: []string{"poisson"}, Adapts: []string{"poisson"},
		Keys: map[string]string{"inference": Optional}},

	{Name: "gamma", For: "positive amounts", Streams: true, AutoTraining: true, Losses: []string{"gamma"}, Adapts: []string{"gamma"},
		Keys: map[string]string{"inference": Optional}},

	{Name: "tweedie", For: "amounts with zeros", Streams: true, AutoTraining: true, Losses: []string{"tweedie"}, Adapts: []string{"tweedie"},
		Keys: map[string]string{"inference": Optional}},

	{Name: "quantile", For: "quantile regression", Streams: true, AutoTraining: true, Losses: []string{"pinball"}, Adapts: []string{"pinball"}},

	{Name: "fm", For: "feature interactions", Streams: true, Losses: withExplicitLosses("squared", "logistic", "softmax"), Adapts: []string{"logistic"}, tensors: factorTensors, SupportsGibbs: true, RandomInit: true,
		Keys:    map[string]string{"rank": "8", "init_scale": "0.03", "class_weight": Optional, "threshold": Optional},
		Rates:   map[string]float64{"adagrad": 0.1},
		Refuses: notConvex("fm", "the factors would start at 0 and stay there", "adagrad")},

	{Name: "mlp", For: "neural networks", Losses: withExplicitLosses("softmax", "logistic", "mse"), tensors: layerTensors,
		Keys:       map[string]string{"layers": Optional, "hidden": Optional, "activation": "relu", "initial": "", "dropout": Optional, "weight_decay": Optional, "class_weight": Optional, "threshold": Optional},
		RandomInit: true, OwnTail: true, FewRows: FewNetworkRows, EagerL2Keys: 1 << 23, OverfitsTrends: true,
		Optimizer: "adam", Rates: deepRates, Gradients: true, Batch: 32, Workers: 4, // a round is a step, of the batches of all workers
		Refuses: notConvex("mlp", "all weights would start at 0 and stay identical", "adam")},

	{Name: "wide_deep", For: "networks on embeddings", Streams: true, Losses: withExplicitLosses("logistic", "softmax", "mse"), tensors: embeddedTensors,
		Keys: map[string]string{"layers": "64 32", "activation": "relu", "initial": "", "dropout": Optional, "weight_decay": Optional, "class_weight": Optional, "threshold": Optional,
			"dim": "8", "init_scale": "0.01", "fm": Optional, "min_count": Optional, "ttl": Optional},
		RandomInit: true, OwnTail: true, FewRows: FewNetworkRows, EagerL2Keys: 1 << 23, OverfitsTrends: true,
		Optimizer: "adam", Rates: deepRates, Gradients: true, Batch: 128, Workers: 4, // rows have few nonzeros: more of them make a round worth its messages
		LegacyMaxKeys: math.MaxUint32,
		Refuses:       notConvex("wide_deep", "all weights would start at 0 and stay identical", "adam")},

	{Name: "lsi", For: "topics", Component: "topic", Dense: true, Method: "lanczos", tensors: topicTensors,
		Keys:    map[string]string{"topics": "100", "tolerance": "1e-6", "block": "16", "passes": "200"},
		Workers: 4}, // each sends a panel a pass

	{Name: "lda", For: "topics", Component: "topic", Dense: true, Streams: true, Method: "online_em", tensors: dirichletTensors, Values: TermCounts, Metrics: []string{"perplexity"}, MeasuredRows: 512, OwnTail: true,
		Keys:         map[string]string{"topics": "100", "alpha": Optional, "eta": Optional, "tolerance": Optional, "passes": "100"},
		TrainingKeys: []string{"model.init", "run.batch", "run.stop"}, Workers: 4, EmptyVector: "equal shares"},

	{Name: "nmf", For: "topics", Component: "topic", Dense: true, Method: "hals", tensors: factorizationTensors, Values: Nonnegative, Metrics: []string{"explained"},
		Keys:         map[string]string{"topics": "100", "tolerance": "1e-5", "passes": "500"},
		TrainingKeys: []string{"model.init", "model.l1", "model.l2"}, Workers: 4},
}

// methods has an entry for each training method. The first is the default: mini-batch rounds
// with the update rule that optimizer.kind names.
var methods = []Method{
	{Name: "minibatch", Loss: "progressive loss", LossMetric: "progressive_loss"},

	optimizer(Method{Name: "lbfgs", Epochs: 500, Tolerance: 1e-6, AlignKeys: 16}),
	optimizer(Method{Name: "newton", Epochs: 500, Tolerance: 1e-6, AlignKeys: 256}),                        // a model of optim.ExactHessianKeys parameters has one range
	optimizer(Method{Name: "gibbs", Epochs: 10_000, Stochastic: true, SelfTuning: true, AlignColumns: 16}), // a sweep takes a pass for each group of columns
	optimizer(Method{Name: "stagewise", Epochs: 500, Tolerance: 1e-6, SelfTuning: true, AlignColumns: 16}),
	// model.inference selects it, in place of newton. All its parameters are in one range.
	{Name: "irls", Optimizer: true, Unscaled: true, Rounds: 1, Epochs: 500, Workers: 4, Tolerance: 1e-6, AlignKeys: 2 * MaxInferenceColumns, Loss: "training loss", LossMetric: "loss"},

	{Name: "additive", Optimizer: true, Rounds: 1, Tolerance: 1e-3, AlignKeys: 1 << 30, Loss: "training loss", LossMetric: "loss"}, // it has one range
	{Name: "lanczos", Rounds: 3, AlignColumns: 256, Loss: "largest residual", LossMetric: "residual", LossAtEnd: true, LossIsResidual: true},
	{Name: "online_em", Loss: "log perplexity", LossMetric: "progressive_loss", StreamBatch: BatchGrowth{Min: 32, Divisor: 128}},
	{Name: "hals", Rounds: 1, AlignColumns: 64, Loss: "training loss", LossMetric: "loss"},
}

// optimizer completes the entry of a full-batch optimizer. Its epochs have one round for the
// gradient and one for the step. It has few workers, since each sends a whole gradient in each pass.
func optimizer(m Method) Method {
	m.Optimizer, m.Dense, m.Rounds, m.Workers, m.Loss, m.LossMetric = true, true, 2, 4, "training loss", "loss"
	return m
}

// MaxInferenceColumns bounds the columns of a model with a covariance matrix.
const MaxInferenceColumns = 5000

// notConvex is what a kind rejects whose loss is not convex in the parameters: methods
// that find the optimum, and ftrl, with which parameters begin at 0. The text zeros says
// what would become of them then, and use is the optimizer to take instead.
func notConvex(name, zeros, use string) map[string]string {
	convex := fmt.Sprintf("requires a convex loss, and that of model.kind %s is not convex; use %s", name, use)
	return map[string]string{"newton": convex, "lbfgs": convex,
		"ftrl": fmt.Sprintf("derives weights from gradient sums, so %s with model.kind %s; use %s", zeros, name, use)}
}
