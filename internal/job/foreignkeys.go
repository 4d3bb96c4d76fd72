package job

import (
	"slices"
	"strings"

	"parley/internal/job/kind"
)

// foreignKey maps parameter names of other tools to a job key.
type foreignKey struct {
	names string // separated by spaces
	key   string // "" if Parley has no equivalent
	note  string // how to convert the value, or what to do instead
}

// foreignKeys has the parameters of scikit-learn, LightGBM, XGBoost, Vowpal Wabbit, Spark MLlib and
// PyTorch. They are suggested, never accepted. A name may be in several rows: the first row whose key
// applies to the model kind is used.
var foreignKeys = []foreignKey{
	// Regularization. The penalties are l2/2·‖w‖² and l1·‖w‖₁, added to the mean loss.
	{"C", "model.l2", "C is an inverse strength: l2 = 1/(C·n) for n training rows"},
	{"alpha", "model.l2", "l2 = alpha of SGDClassifier and PoissonRegressor, or alpha/n of Ridge on n training rows; alpha of Lasso is model.l1; see docs/guides/migrating.md"},
	{"lambda reg_lambda lambda_l2", "model.l2", "l2 is relative to the mean loss, so divide a strength for the summed loss by the number of training rows"},
	{"reg_alpha lambda_l1", "model.l1", "l1 is relative to the mean loss, so divide a strength for the summed loss by the number of training rows"},
	{"regParam", "model.l2", "l2 = regParam·(1 - elasticNetParam), and model.l1 = regParam·elasticNetParam; for LinearRegression divide l2 by the standard deviation of the label"},
	{"l1_ratio elasticNetParam", "model.l1", "for a total strength s, l1 = s·ratio and model.l2 = s·(1 - ratio)"},
	{"penalty regularization", "model.l2", "it takes the L2 strength, and model.l1 the L1 strength"},
	{"weight_decay wd", "model.weight_decay", "it is decoupled, as in AdamW; weight_decay of Adam and SGD is model.l2"},
	{"weight_decay wd", "model.l2", ""},
	{"dropout_rate drop_rate", "model.dropout", ""},

	// The model.
	{"estimator task", "model.kind", ""},
	{"objective loss_function criterion family loss", "model.loss", ""},
	{"objective loss_function criterion family loss", "model.kind", "the kind determines the loss"},
	{"n_components n_topics num_topics k", "model.topics", ""},
	{"n_components n_factors num_factors factorSize k", "model.rank", ""},
	{"embedding_dim embedding_size factorSize", "model.dim", ""},
	{"hidden_layer_sizes hidden_units hidden_size hidden_dim nn", "model.hidden", ""},
	{"hidden_layer_sizes hidden_units hidden_size hidden_dim nn", "model.layers", ""},
	{"initStd", "model.init_scale", "it bounds a uniform distribution: init_scale = √3·initStd"},
	{"class_weight class_weights is_unbalance scale_pos_weight pos_weight", "model.class_weight", "it is balanced, or a weight for each class as in {0: 1, 1: 5}"},
	{"oaa", "model.multi_class", "set it to ovr"},
	{"warm_start init_model initial_regressor", "model.init", "it takes the directory of the earlier model"},
	{"num_class num_classes n_classes", "", "the number of classes is inferred from the labels, so remove it"},
	{"fit_intercept", "", "the intercept is not optional, so remove it"},

	// The optimizer.
	{"lr learning_rate learning_rate_init eta eta0 stepSize shrinkage_rate ftrl_alpha", "optimizer.rate", ""},
	{"solver optim algorithm", "optimizer.kind", ""},
	{"scheduler lr_scheduler lr_schedule power_t decay_learning_rate", "optimizer.schedule", "use constant, cosine or step"},
	{"warmup_steps warmup_epochs", "optimizer.warmup", "it counts epochs"},
	{"max_norm max_grad_norm clip_grad_norm gradient_clip_val", "optimizer.clip_norm", ""},
	{"betas", "optimizer.beta1", "the second value is optimizer.beta2"},
	{"eps", "optimizer.epsilon", ""},
	{"ftrl_beta", "optimizer.beta", ""},
	{"nesterovs_momentum", "optimizer.nesterov", ""},

	// The run.
	{iterationNames, "run.epochs", "it counts passes over the training data"},
	{iterationNames, "model.passes", ""},
	{"batch_size minibatch mini_batch_size", "run.batch", "it counts the rows of one worker, and a round has run.workers such batches"},
	{"tol", "run.tolerance", ""},
	{"tol", "model.tolerance", ""},
	{"random_state random_seed manual_seed", "run.seed", ""},
	{"n_jobs num_threads nthread num_workers num_machines world_size", "run.workers", "it bounds the parallelism, and also affects the trained model"},
	{"early_stopping", "run.stop", "write stop: {patience: 2}, and set data.holdout or data.test"},
	{"n_iter_no_change early_stopping_round early_stopping_rounds early_terminate", "run.stop.patience", ""},
	{"eval_metric scoring monitor", "run.stop.metric", "it selects the metric for early stopping"},
	{"checkpointInterval snapshot_freq", "run.checkpoint.every", "it takes a duration, such as 30s"},
	{"output_dir output_model model_dir final_regressor out", "output", ""},

	// The data.
	{"label target y label_column labelCol target_column", "data.label", ""},
	{"sample_weight weight_column weightCol", "data.weight", "it names the column with the sample weights"},
	{"train_data training_data train_file dataset input", "data.train", ""},
	{"valid validation valid_data validation_data test_data eval_set", "data.test", ""},
	{"test_size validation_fraction validation_split", "data.holdout", ""},
	{"groups group_column time_column", "data.split", "write {group: COLUMN} or {time: COLUMN}"},
	{"holdout_period", "data.holdout", "it is a fraction: holdout = 1/holdout_period"},
	{"cv n_splits nfold numFolds", "data.fold", "for k-fold cross-validation run parley train with --folds K"},
	{"featuresCol feature_columns inputCols", "data.features", ""},
	{"categorical categorical_feature categorical_features cat_features", "data.features", "write {category: COLUMN} in that list"},
	{"quadratic interactions", "data.features", "write {cross: [COLUMN, COLUMN]} in that list"},
	{"ignore_column", "data.features", "write {ignore: COLUMN} in that list"},
	{"na_values missing_values", "data.missing", ""},
	{"bit_precision", "data.hash.bits", ""},
	{"n_features numFeatures", "data.hash.bits", "it is a logarithm: there are 2^bits features"},
	{"ngram_range ngram", "data.text.ngrams", ""},
	{"max_features vocabSize", "data.text.max_terms", ""},
	{"stop_words", "data.text.stop", ""},
	{"sublinear_tf", "data.text.sublinear", ""},
	{"smooth_idf", "data.text.idf", "use smooth or plain"},
	{"use_idf", "data.text.weight", "use tfidf or count"},
}

const iterationNames = "max_iter n_iter num_iterations iterations num_boost_round num_round n_epochs num_epochs max_epochs passes"

// foreignTreeKeys has the parameters of LightGBM, XGBoost and other tree learners.
var foreignTreeKeys = []foreignKey{
	{"n_estimators num_trees nrounds " + iterationNames, "model.trees", "leave it out to have validation choose it"},
	{"num_leaves max_leaves max_leaf_nodes", "model.leaves", ""},
	{"max_depth", "model.depth", "model.leaves limits a tree too"},
	{"max_bin max_bins", "model.bins", ""},
	{"min_data_in_leaf min_child_samples min_samples_leaf minInstancesPerNode", "model.min_rows", ""},
	{"min_child_weight min_sum_hessian_in_leaf", "model.min_rows", "it counts rows, not Hessians"},
	{"subsample bagging_fraction bagging_freq subsample_freq subsamplingRate", "model.row_fraction", "rows are drawn for each tree"},
	{"extra_trees", "model.random_splits", "each node tries a few random thresholds"},
	{"feature_fraction colsample_bytree colsample_bylevel colsample_bynode", "model.column_fraction", "features are drawn for each tree"},
	{"lambda reg_lambda lambda_l2 l2_regularization l2_leaf_reg", "model.l2", ""},
	{"monotone_constraints monotonic_cst", "model.monotone", "write {COLUMN: increasing}"},
	{"monotone_constraints monotonic_cst", "data.features", "write {numeric: COLUMN, monotone: increasing} in that list"},
	{"init_score base_margin", "data.offset", "it names a column"},
	{"qid query query_column group_id", "data.group", "it names the column with the query"},
	{"eval_at ndcg_eval_at", "run.stop.metric", "use ndcg_at_1, ndcg_at_5 or ndcg_at_10"},
	{"tweedie_variance_power", "model.power", ""},
	{"quantile_alpha alpha", "model.quantile", "trees have no L1 regularization, which alpha means in XGBoost"},
	{"reg_alpha lambda_l1 gamma min_split_gain min_split_loss min_gain_to_split", "", "trees are regularized by model.leaves, model.min_rows and model.l2, so remove it"},
	{"boosting boosting_type booster tree_method grow_policy", "", "the trees of model.kind gbdt always grow leaf by leaf from histograms, so remove it"},
}

// foreignALSKeys has the parameters of implicit and of Spark's ALS.
var foreignALSKeys = []foreignKey{
	{"factors", "model.rank", ""},
	{"regularization lambda reg_lambda", "model.l2", ""},
	{"regParam", "model.l2", "Spark multiplies it by the events of each user and item, so leave it out to have it chosen"},
	{"userCol user_column", "data.user", ""},
	{"itemCol item_column", "data.item", ""},
	{"ratingCol", "data.weight", ""},
	{"implicitPrefs", "", "model.kind als always learns from implicit feedback, and fm predicts ratings, so remove it"},
}

// foreignValues maps other tools' names of models and losses, after foldName, to those of Parley.
var foreignValues = map[string]string{
	"lightgbm": "gbdt", "lgbm": "gbdt", "xgboost": "gbdt", "xgb": "gbdt", "catboost": "gbdt", "gbm": "gbdt", "gbtree": "gbdt", "trees": "gbdt",
	"binary": "logistic", "binary:logistic": "logistic", "multiclass": "softmax", "multi:softprob": "softmax", "multi:softmax": "softmax",
	"count:poisson": "poisson", "reg:gamma": "gamma", "reg:tweedie": "tweedie", "reg:quantileerror": "quantile", "binarylogloss": "logloss",
	"rank:ndcg": "lambdarank", "rank:pairwise": "lambdarank", "lambdamart": "lambdarank", "ndcg": "ndcg_at_10",
	"gpu": "cuda",
}

// foreignKeysFor returns the rows that have a name, first those of the tools that are like the kind.
func foreignKeysFor(k *kind.Kind, name string) []foreignKey {
	if rows := foreignKeysNamed(foreignALSKeys, name); rows != nil && k.Name == "als" {
		return rows
	}
	general, trees := foreignKeysNamed(foreignKeys, name), foreignKeysNamed(foreignTreeKeys, name)
	if general == nil || k.Name == "gbdt" {
		return append(trees, general...)
	}
	return general
}

// foreignKeysNamed returns the rows of a table that have a name. Case, underscores and dashes are
// ignored, so that maxIter and --max-iter both match max_iter.
func foreignKeysNamed(table []foreignKey, name string) (rows []foreignKey) {
	name = foldName(name)
	for _, row := range table {
		if slices.Contains(strings.Fields(foldName(row.names)), name) {
			rows = append(rows, row)
		}
	}
	return rows
}

var nameSeparators = strings.NewReplacer("_", "", "-", "")

func foldName(name string) string { return nameSeparators.Replace(strings.ToLower(name)) }
