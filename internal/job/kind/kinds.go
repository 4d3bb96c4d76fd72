package kind

import (
	"fmt"
	"maps"

	"parley/internal/numeric/objective"
)

// FewNetworkRows is the size of the data up to which a network is regularized, and is trained by few workers.
const FewNetworkRows = 200_000

// kinds has an entry for each value of model.kind, in the order in which messages name them.
var kinds = []Kind{
	linear("logistic", "binary classification", "logistic", "class_weight", "threshold", "inference"),
	{Name: "softmax", For: "multiclass classification", Losses: []string{"softmax"}, tensors: classTensors,
		Keys: map[string]string{"class_weight": Optional, "multi_class": Optional}, Streams: true, AutoTraining: true},
	linear("linear", "regression", "squared", "inference"),
	linear("hinge", "binary classification", "hinge", "class_weight", "threshold"),
	linear("poisson", "counts", "poisson", "inference"),
	linear("gamma", "positive amounts", "gamma", "inference"),
	linear("tweedie", "amounts with zeros", "tweedie", "inference"),
	linear("quantile", "quantile regression", "pinball"),

	{Name: "fm", For: "feature interactions", Losses: withExplicitLosses("squared", "logistic", "softmax"), tensors: factorTensors,
		Keys:  map[string]string{"rank": "8", "init_scale": "0.03", "class_weight": Optional, "threshold": Optional},
		Rates: map[string]float64{"adagrad": 0.1}, Adapts: []string{"logistic"},
		Refuses: notConvex("fm", "the factors would start at 0 and stay there", "adagrad"),
		Streams: true, SupportsGibbs: true, RandomInit: true, LearnsIDs: true},

	network(Kind{Name: "mlp", For: "neural networks", Losses: withExplicitLosses("softmax", "logistic", "mse"),
		Keys: map[string]string{"layers": Optional, "hidden": Optional}, Batch: 32, tensors: layerTensors}),

	network(Kind{Name: "wide_deep", For: "networks on embeddings", Losses: withExplicitLosses("logistic", "softmax", "mse"),
		Keys:    map[string]string{"layers": "64 32", "dim": "8", "init_scale": "0.01", "fm": Optional, "min_count": Optional, "ttl": Optional},
		Batch:   128, // rows have few nonzeros, so a round needs more of them to be worth its messages
		Streams: true, LearnsIDs: true, tensors: embeddedTensors}),

	{Name: "gbdt", For: "boosted trees", Losses: append(withExplicitLosses("softmax", "logistic", "squared", "mse"), "lambdarank"), tensors: treeTensors,
		Keys: map[string]string{"trees": Optional, "leaves": Optional, "depth": Optional, "min_rows": Optional, "bins": Optional,
			"row_fraction": Optional, "column_fraction": Optional, "random_splits": Optional, "monotone": Optional,
			"class_weight": Optional, "threshold": Optional},
		Method: "boosting", TrainingKeys: []string{"model.l2", "optimizer.rate", "run.stop"}, Rates: map[string]float64{"adagrad": 0.1},
		Dense: true, VariableSize: true, MeasuredRows: 1 << 16, ShortRuns: true, OrderOnly: true, Monotone: true,
		FlatOutside: "trees", FrozenParts: "trees",
		Placeholders: []string{"model.auto_keys", "model.penalize_bias", "optimizer.kind", "run.epochs", "run.batch"},
		Space:        []string{"model.leaves=4..512", "model.min_rows=2..200", "model.l2=0.1..100", "model.column_fraction=0.3..1"}},

	{Name: "als", For: "recommendations", Method: "als", tensors: itemTensors,
		IDsOnly: true, Recommends: true, PartsOnWorkers: true, Tunes: true, NoWarmStart: true,
		Keys:         map[string]string{"rank": Optional, "alpha": Optional, "confidence": Optional, "tolerance": Optional, "passes": "50"},
		TrainingKeys: []string{"model.l2", "run.epochs"}, Workers: 4, Dense: true, Metrics: []string{"ndcg_at_10", "recall_at_10", "coverage"},
		Space: []string{"model.rank=8..256", "model.l2=1..1000", "model.alpha=0.1..100"}},

	{Name: "lsi", For: "topics", Component: "topic", Dense: true, InParts: true, Method: "lanczos", tensors: topicTensors,
		Keys:    map[string]string{"topics": "100", "tolerance": "1e-6", "block": "16", "passes": "1000", "center": Optional, "standardize": Optional},
		Workers: 4}, // few, since each sends a block of dense vectors in every pass

	{Name: "lda", For: "topics", Component: "topic", Dense: true, InParts: true, Method: "online_em", tensors: dirichletTensors,
		Keys:         map[string]string{"topics": "100", "alpha": Optional, "eta": Optional, "tolerance": Optional, "passes": "100"},
		TrainingKeys: []string{"run.batch", "run.stop"}, Workers: 4, Streams: true, OwnTail: true,
		Values: TermCounts, Metrics: []string{"perplexity"}, MeasuredRows: 512, EmptyVector: "equal shares"},

	{Name: "nmf", For: "topics", Component: "topic", Dense: true, InParts: true, Method: "hals", tensors: factorizationTensors,
		Keys:         map[string]string{"topics": "100", "tolerance": "1e-5", "passes": "500"},
		TrainingKeys: []string{"model.l1", "model.l2"}, Workers: 4,
		Values: Nonnegative, Metrics: []string{"explained"}},

	gradientSteps(Kind{Name: "custom", For: "your own model", RunsCode: true, tensors: namedTensors,
		Keys: map[string]string{"torch": Optional, "args": Optional, "command": Optional, "files": Optional,
			"python": Optional, "tables": Optional, "lengths": Optional, "timeout": Optional, "device": Optional,
			"precision": Optional, "targets": Optional, "retrieval": Optional, "weight_decay": Optional},
		Batch: 128, Dense: true, LearnsIDs: true, Metrics: []string{"loss"}}),
}

// linear returns the entry of a linear kind with one output.
func linear(name, use, loss string, optionalKeys ...string) Kind {
	keys := map[string]string{}
	for _, key := range optionalKeys {
		keys[key] = Optional
	}
	return Kind{Name: name, For: use, Losses: []string{loss}, Link: objective.LinkOf(loss), Adapts: []string{loss},
		Keys: keys, Streams: true, AutoTraining: true}
}

// network completes the entry of one of Parley's own neural networks.
func network(k Kind) Kind {
	maps.Copy(k.Keys, map[string]string{"activation": "relu", "initial": "", "dropout": Optional, "weight_decay": Optional,
		"class_weight": Optional, "threshold": Optional})
	k.OwnTail, k.OverfitsTrends = true, true
	return gradientSteps(k)
}

// gradientSteps completes the entry of a kind for which a round is one gradient step, with the batches of all workers.
func gradientSteps(k Kind) Kind {
	k.Optimizer = "adam"
	k.Rates = map[string]float64{"adagrad": 0.01, "sgd": 0.1, "momentum": 0.01, "adam": 0.001} // as in other libraries
	k.Refuses = notConvex(k.Name, "all weights would start at 0 and stay identical", "adam")
	k.Workers, k.FewRows = 4, FewNetworkRows
	k.EagerL2Keys = 1 << 23
	k.Gradients, k.RandomInit = true, true
	return k
}

// methods has an entry for each training method. The first is the default: mini-batch rounds
// with the update rule that optimizer.kind names.
var methods = []Method{
	{Name: "minibatch", Loss: "progressive loss", LossMetric: "progressive_loss"},

	// Jobs with the optimizer lbfgs are trained by quasi_newton. This entry has their defaults, and describes the
	// rounds and ranges of their checkpoints from releases up to 0.3.0.
	optimizer(Method{Name: "lbfgs", Epochs: 500, Tolerance: 1e-6, AlignKeys: 16}),
	optimizer(Method{Name: "newton", ValuesPerColumn: 0.5, Epochs: 500, Tolerance: 1e-6, AlignKeys: 256,
		StartsAnywhere: true}),
	// One Gibbs sweep over all parameters takes a pass over the rows for each group of columns, hence the many epochs.
	optimizer(Method{Name: "gibbs", Epochs: 10_000, Stochastic: true, SelfTuning: true, AlignColumns: 16}),
	optimizer(Method{Name: "stagewise", Epochs: 500, Tolerance: 1e-6, SelfTuning: true, AlignColumns: 16}),
	// quasi_newton is the default where the exact Hessian is too large. param.PathSettings aligns its ranges.
	{Name: "quasi_newton", ValuesPerColumn: 0.5, Optimizer: true, Dense: true, Rounds: 5, Relays: true, Epochs: 500,
		StartsAnywhere: true, Loss: "training loss", LossMetric: "loss"},
	// model.inference selects it, in place of newton. All its parameters are in one range.
	{Name: "irls", ModelAtEnd: true, Optimizer: true, Unscaled: true, Rounds: 1, Epochs: 500, Workers: 4, Tolerance: 1e-6,
		AlignKeys: 2 * MaxInferenceColumns, Loss: "training loss", LossMetric: "loss"},

	{Name: "additive", ValuesPerColumn: 1, HasTerms: true, Optimizer: true, Dense: true, Rounds: 2, Relays: true, Tolerance: 1e-3,
		Loss: "training loss", LossMetric: "loss"},
	{Name: "boosting", Rounds: 1, Exact: true, Replay: 0.25, RawRows: true, ReadsOnce: true, Validates: true, Loss: "training loss", LossMetric: "loss"}, // see job.ResolvedRun.Rounds
	{Name: "lanczos", FinishesOnRequest: true, ValuesPerColumn: 4, Rounds: 3, Relays: true, AlignColumns: 256,
		Loss: "largest residual", LossMetric: "residual", LossAtEnd: true, LossIsResidual: true},
	{Name: "online_em", Loss: "log perplexity", LossMetric: "progressive_loss", LossAtEnd: true,
		StreamBatch: BatchGrowth{Min: 32, Divisor: 128}},
	{Name: "als", Rounds: 3, RawRows: true, ReadsOnce: true, AlignColumns: 16, Loss: "training loss", LossMetric: "loss", LossHasPenalty: true},
	// A chunk takes 42 MB, and holds the default 100 topics of 100,000 terms.
	{Name: "hals", ValuesPerColumn: 4, Rounds: 1, ChunkKeys: 10 << 20, AlignColumns: 64, Loss: "training loss", LossMetric: "loss"},
}

// optimizer completes the entry of a full-batch optimizer. Its epochs have one round for the
// gradient and one for the step. It has few workers, since each sends a whole gradient in each pass.
func optimizer(m Method) Method {
	m.Optimizer, m.Dense = true, true
	m.Rounds, m.Relays, m.Workers = 2, true, 4
	m.Loss, m.LossMetric = "training loss", "loss"
	return m
}

// MaxInferenceColumns bounds the columns of a model with a covariance matrix.
const MaxInferenceColumns = 5000

// notConvex returns the Refuses of a non-convex kind. zeros says why ftrl fails, and use names the optimizer to take.
func notConvex(name, zeros, use string) map[string]string {
	convex := fmt.Sprintf("requires a convex loss, and that of model.kind %s is not convex; use %s", name, use)
	return map[string]string{"newton": convex, "quasi_newton": convex, "lbfgs": convex,
		"ftrl": fmt.Sprintf("derives weights from gradient sums, so %s with model.kind %s; use %s", zeros, name, use)}
}

// EpochName returns what people call an epoch of the kind with the given name.
func EpochName(name string) string {
	if Of(name).Method == "boosting" {
		return "tree"
	}
	return "epoch"
}
