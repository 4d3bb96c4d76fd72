package compat

// RunRules is a version of the training rules: run.rules of a job. 0 stands for version 1. Earlier versions only
// serve to resume the jobs of earlier releases; predictions do not depend on them.
type RunRules int

// RunBehavior is a behavior of the training rules. Its value is the version that introduced it.
type RunBehavior int

// Has reports whether the rules have a behavior.
func (r RunRules) Has(b RunBehavior) bool { return int(r) >= int(b) }

// The behaviors of the training rules.
const (
	SplitScan         RunBehavior = 2 // all trainers scan the data in splits, and manifests are sent compressed
	Standardization   RunBehavior = 2 // training standardizes rows and weights, and starts from the null model
	LabelInference    RunBehavior = 2 // the loss decides how labels are read
	RevisedSolvers    RunBehavior = 2 // newton stops by the Newton decrement, and fm defaults to stagewise or gibbs
	ScaledWorkers     RunBehavior = 2 // run.workers grows with the data, and servers add momentum for many workers
	StableShards      RunBehavior = 2 // on large data a worker keeps its shards in all epochs
	StratifiedWindows RunBehavior = 2 // shuffle windows span the dataset, and shrink as workers are added
	WideModels        RunBehavior = 2 // large models are sparse, and are regularized lazily

	PenaltyFactors  RunBehavior = 3 // jobs with an explicit penalty are standardized too
	PooledCurvature RunBehavior = 3 // lbfgs has one preconditioner for all classes
	QuasiNewton     RunBehavior = 3 // the quasi-Newton method replaces automatic conjugate gradients, and one epoch on large data
	NMFUpdates      RunBehavior = 3 // nmf stores its Hessian, by which a warm start remembers the earlier documents
	SparseCounts    RunBehavior = 3 // lda stores and sends only the counts that matter, except on streams
	DampedTextSteps RunBehavior = 3 // adagrad damps the steps of softmax on text too
	DampedNewton    RunBehavior = 3 // newton damps the exact Hessian, and fits all folds in the same passes
	Uploads         RunBehavior = 3 // nodes read the files that the client has uploaded
	PilotFit        RunBehavior = 3 // a fit on a sample chooses the penalty of adagrad
	FactorTrials    RunBehavior = 3 // trials of adagrad decide whether a large fm needs stagewise
	NestedFolds     RunBehavior = 3 // a linear trial under data.split validates its penalty on rows that it trains on
	WeightsAsCounts RunBehavior = 3 // sample weights may be frequency weights
	EvenPairLevels  RunBehavior = 3 // the pairs of an additive model are centered with equal weights for all categories

	FitsTrainingRows RunBehavior = 4 // the rows of a random holdout have no part in the statistics of the features
	WeightedStop     RunBehavior = 4 // run.stop weighs the validation rows by model.class_weight
	AccurateHessians RunBehavior = 4 // trees round Hessians without a bias, and have long bins on large data
	SolvedTrees      RunBehavior = 4 // the validation of trees ends once the labels are predicted almost perfectly
)
