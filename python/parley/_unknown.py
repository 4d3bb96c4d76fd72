"""Errors for the parameters of other libraries, which name the counterpart in Parley."""

import difflib
import functools
import inspect
from annotationlib import Format
from collections.abc import Callable, Collection
from typing import Any

# Each row has names of LightGBM, XGBoost, CatBoost or scikit-learn, the parameter that an estimator must have for the
# row to apply, and the advice. Without advice, that parameter is the counterpart. The first row that applies is used.
COUNTERPARTS = (
    ("num_iterations num_boost_round num_round num_trees iterations", "n_estimators", ""),
    ("max_iter n_iter", "epochs", "use epochs, or n_estimators for trees"),
    ("max_iter n_iter", "passes", ""),
    ("iterations", "rank", 'use model={"passes": N}'),
    ("eta eta0 lr shrinkage_rate learning_rate_init", "learning_rate", ""),
    ("max_leaves max_leaf_nodes", "num_leaves", ""),
    ("min_data_in_leaf min_data min_samples_leaf min_samples_split", "min_child_samples", ""),
    ("min_child_weight min_sum_hessian_in_leaf", "trees", "use min_child_samples, which counts rows, not Hessians"),
    ("bagging_fraction", "subsample", ""),
    ("subsample_freq bagging_freq", "subsample", "remove it, since subsample draws new rows for every tree"),
    ("feature_fraction colsample_bylevel colsample_bynode max_features rsm", "colsample_bytree", ""),
    ("lambda lambda_l2 l2_regularization l2_leaf_reg", "reg_lambda", ""),
    ("reg_alpha lambda_l1", "trees", "trees have no L1 regularization, so use reg_lambda; linear kinds have l1"),
    ("min_split_gain min_gain_to_split gamma", "trees", "regularize with min_child_samples, num_leaves or reg_lambda"),
    ("max_bin max_bins border_count", "trees", 'use model={"bins": N}'),
    ("extra_trees", "trees", 'use model={"random_splits": True}'),
    ("boosting boosting_type booster tree_method", "trees", 'remove it, since the kind "gbdt" has only one method'),
    ("importance_type", "trees", "remove it, since feature_importances_ of trees is always the share of the gain"),
    ("monotonic_cst", "monotone_constraints", ""),
    ("early_stopping early_stopping_round n_iter_no_change", "early_stopping_rounds", ""),
    ("validation_fraction", "holdout", ""),
    (
        "objective loss loss_function",
        "quantile",
        'remove it for the squared error, or use model={"loss": NAME} with poisson, gamma, tweedie or quantile',
    ),
    ("objective loss loss_function num_class", "trees", 'remove it, since y decides, or use model={"loss": ...}'),
    ("tweedie_variance_power", "power", ""),
    ("alpha", "quantile", "use quantile for that of LightGBM, and l2 or l1 for a regularization strength"),
    ("C alpha penalty l1_ratio alpha_W", "l1", "use l2 and l1, to which docs/guides/migrating.md converts it"),
    ("is_unbalance scale_pos_weight class_weights", "class_weight", ""),
    ("metric metrics eval_metric", "trees", "pass eval_metric to fit"),
    ("eval_at ndcg_eval_at", "trees", 'pass eval_metric="ndcg@5" to fit, with 1, 5 or 10'),
    ("eval_set eval_X eval_y X_val y_val valid_sets", "trees", "pass eval_set=[(X, y)] to fit"),
    ("eval_qid", "trees", "pass eval_group to fit"),
    ("eval_names", "trees", 'remove it, since the rows of eval_set are always called "valid_0"'),
    (
        "callbacks",
        "trees",
        "give early_stopping_rounds=N or verbose=True to the constructor, and read evals_result_ after fit",
    ),
    (
        "num_iteration start_iteration iteration_range",
        "trees",
        "the model ends at best_iteration_ already; for fewer trees, fit again with a lower n_estimators",
    ),
    (
        "categorical_feature categorical_features cat_features enable_categorical",
        "trees",
        'strings and the dtype category are categorical already; for numbers use data={"read": {COLUMN: "category"}}',
    ),
    ("text_features", "text", ""),
    ("feature_name", "trees", "pass a data frame with these column names"),
    ("init_score base_margin", "offset", "give the constructor offset, the name of a column of X"),
    ("init_model warm_start", "model", 'use model={"init": PATH}, with the path given to model_.save'),
    ("raw_score output_margin", "class_weight", "use decision_function"),
    ("raw_score output_margin", "trees", "use predict, or its logarithm for poisson, gamma and tweedie"),
    ("pred_leaf", "trees", "use lightgbm.Booster(model_str=estimator.model_.to_lightgbm())"),
    ("num_threads nthread thread_count", "n_jobs", ""),
    ("seed random_seed", "random_state", ""),
    ("verbosity silent", "verbose", ""),
    ("tol", "tolerance", ""),
    ("solver", "optimizer", ""),
    ("hidden_layer_sizes", "hidden", ""),
    ("num_topics", "n_components", ""),
    ("dictionary vocabulary", "id2word", "give the constructor id2word"),
    ("corpus", "id2word", "pass the corpus to fit"),
    ("doc_topic_prior", "eta", "use alpha"),
    ("topic_word_prior", "eta", ""),
    ("factors", "rank", ""),
    ("regularization", "l2", ""),
)


def advice_for(name: str, parameters: Collection[str], accepted: Collection[str]) -> str:
    """Say what to write in place of a name. `parameters` are the estimator's, and `accepted` those of the call."""
    if name in parameters:
        return "give it to the constructor, or to set_params"
    for names, counterpart, advice in COUNTERPARTS:
        if name in names.split() and counterpart in parameters:
            return advice or f"Parley calls it {counterpart}"
    if similar := difflib.get_close_matches(name, accepted, 1, 0.75):
        return f"did you mean {similar[0]}?"
    return f"Parley has no counterpart, and takes {', '.join(sorted(accepted))}"


def explains_unknown[Class: type](cls: Class) -> Class:
    """Add advice to the TypeError for an unknown keyword. scikit-learn and type checkers still see the signatures."""
    for name in ("__init__", "fit", "predict"):
        if inspect.isfunction(method := vars(cls).get(name)):
            setattr(cls, name, checks_keywords(method))
    return cls


def checks_keywords(method: Callable[..., Any]) -> Callable[..., Any]:
    """Do the work of `explains_unknown` for one method."""
    # An annotation may name the class that is being decorated, which cannot be looked up yet.
    accepted = list(inspect.signature(method, annotation_format=Format.FORWARDREF).parameters)[1:]

    @functools.wraps(method)
    def checked(self: Any, *arguments: Any, **keywords: Any) -> Any:
        if unknown := [name for name in keywords if name not in accepted]:
            call = f"{type(self).__name__}.{method.__name__}()"
            faults = [f"{name!r}: {advice_for(name, self._get_param_names(), accepted)}" for name in unknown]
            raise TypeError("\n".join(f"{call} got an unexpected keyword argument {fault}" for fault in faults))
        return method(self, *arguments, **keywords)

    return checked
