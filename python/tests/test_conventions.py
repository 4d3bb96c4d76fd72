"""The estimators follow the conventions of scikit-learn."""

import pickle
import subprocess
import sys

import joblib
import numpy as np
import pytest
from sklearn.datasets import load_iris
from sklearn.exceptions import NotFittedError
from sklearn.model_selection import GridSearchCV, cross_val_score
from sklearn.multiclass import OneVsRestClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler
from sklearn.utils import estimator_checks

from parley import LDA, LSI, NMF, Classifier, InputError, Regressor

# The checks train on noise, of which Parley warns.
noisy = pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
OTHER_KINDS = [
    *map(Classifier, ["softmax", "hinge", "fm", "mlp", "wide_deep"]),
    *map(Regressor, ["poisson", "fm", "mlp", "wide_deep"]),
    LDA(),
    NMF(),
]

# These want the same predictions within 1e-7 from weighted rows and from repeated rows in another order. Models are
# float32, and the default regularization depends on the number of rows. test_results.py checks what does hold.
EQUIVALENCE = {f"check_sample_weight_equivalence_on_{form}_data" for form in ("dense", "sparse")}


@noisy
@pytest.mark.parametrize(
    "estimator",
    [Classifier(), Regressor(), LSI(), *(pytest.param(other, marks=pytest.mark.slow) for other in OTHER_KINDS)],
    ids=repr,
)
def test_check_estimator(estimator):
    results = estimator_checks.check_estimator(estimator, on_fail=None)
    assert len(results) > 40
    failed = {r["check_name"]: r["exception"] for r in results if r["status"] != "passed"}
    assert {name: error for name, error in failed.items() if name not in EQUIVALENCE} == {}
    assert all("is not equivalent to fitting with removed or repeated" in str(error) for error in failed.values())
    estimator_checks.check_dataframe_column_names_consistency(type(estimator).__name__, estimator)


@noisy
@pytest.mark.parametrize("estimator", [LDA(2), NMF()], ids=repr)
def test_checks_of_nonnegative_transformers(estimator):
    """These are the checks that can fail for LDA and NMF when LSI, whose code they share, passes all."""
    for check in (
        estimator_checks.check_parameters_default_constructible,
        estimator_checks.check_positive_only_tag_during_fit,
        estimator_checks.check_fit_non_negative,
        estimator_checks.check_fit2d_1sample,
        estimator_checks.check_fit2d_1feature,
        estimator_checks.check_methods_subset_invariance,
        estimator_checks.check_transformer_general,
        estimator_checks.check_estimators_pickle,
    ):
        check(type(estimator).__name__, estimator)


@pytest.mark.filterwarnings("ignore:X .* feature names")
def test_lsi_gives_data_frames():
    estimator_checks.check_set_output_transform_pandas("LSI", LSI())
    estimator_checks.check_transformer_get_feature_names_out_pandas("LSI", LSI())


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
@pytest.mark.filterwarnings("ignore:with these settings the model underfits")  # One penalty is far too strong.
def test_search_over_a_pipeline_in_other_processes(long_run):
    X, y = load_iris(return_X_y=True)
    pipeline = make_pipeline(StandardScaler(), LSI(), Classifier())
    grid = {"lsi__n_components": np.array([1, 4]), "classifier__l2": np.float32([10, 0.001])}
    with joblib.parallel_config("loky" if long_run else "multiprocessing"):  # Forked workers need no imports.
        search = GridSearchCV(pipeline, grid, cv=2, n_jobs=2, scoring="neg_log_loss", error_score="raise").fit(X, y)
    assert search.best_params_ == {"lsi__n_components": 4, "classifier__l2": np.float32(0.001)}
    assert (search.predict(X) == y).mean() > 0.95


def test_cross_val_score_on_a_table(homes):
    assert cross_val_score(Regressor(), *homes, cv=3).min() > 0.99


@pytest.mark.filterwarnings("ignore:.*suggests leakage:parley.ParleyWarning")  # The petals do give setosa away.
def test_hinge_for_three_classes():
    X, y = load_iris(return_X_y=True, as_frame=True)
    assert OneVsRestClassifier(Classifier("hinge")).fit(X, y).score(X, y) > 0.9


def test_a_pickle_predicts_in_another_process(homes):
    X, y = homes
    fitted = Regressor().fit(X, y)
    code = "import pickle, sys; e, X = pickle.load(sys.stdin.buffer); pickle.dump(e.predict(X), sys.stdout.buffer)"
    answer = subprocess.check_output([sys.executable, "-c", code], input=pickle.dumps((fitted, X)))
    np.testing.assert_array_equal(pickle.loads(answer), fitted.predict(X))


def test_a_failed_fit_leaves_no_earlier_model(matrix):
    fitted = Regressor().fit(*matrix)
    with pytest.raises(InputError, match=r"model\.l2"):
        fitted.set_params(l2=-1).fit(*matrix)
    with pytest.raises(NotFittedError):
        fitted.predict(matrix[0])


@pytest.mark.filterwarnings("ignore:.*has not converged:parley.ParleyWarning")
@pytest.mark.filterwarnings("ignore:.*this model underfits")
def test_parameters_reach_the_job(matrix):
    sections = {"data": {"holdout": 0.2}, "model": {"dropout": 0.1}, "optimizer": {"rate": 0.02}, "run": {"batch": 8}}
    job = Regressor("mlp", hidden=(7, 3), epochs=9, random_state=4, **sections).fit(*matrix).model_.info["job"]
    assert (job["model"]["layers"], job["run"]["epochs"], job["run"]["seed"]) == ([5, 7, 3, 1], 9, 4)
    for name, section in sections.items():
        assert section.items() <= job[name].items()


@pytest.mark.parametrize(
    ("estimator", "message"),
    [
        (Regressor(l2=1, model={"l2": 2}), "model.l2 is given twice"),
        (Regressor(data={"train": {"path": "other.csv"}}), "data.train.path is given twice"),
        (Regressor(hidden=[3]), "model.hidden"),
        (Regressor(text="body"), "text column"),
        (Regressor(features=[{"numeric": "x"}]), "data.features"),
        (Regressor("logistic"), "kind must be one of linear"),
        (Classifier("linear"), "kind must be one of logistic"),
    ],
)
def test_no_parameter_is_ignored(matrix, estimator, message):
    with pytest.raises(InputError, match=message):
        estimator.fit(*matrix)


def test_job_keys_are_nested_parameters():
    shared = {"l2": 1}
    estimator = Classifier("fm", model=shared, optimizer="sgd")
    estimator.set_params(model__rank=4, optimizer__rate=0.1, data__text__min_df=2)
    assert (estimator.model, shared) == ({"l2": 1, "rank": 4}, {"l2": 1})
    assert (estimator.optimizer, estimator.data) == ({"kind": "sgd", "rate": 0.1}, {"text": {"min_df": 2}})
    assert estimator.get_params()["model__rank"] == 4
    with pytest.raises(ValueError, match="Invalid parameter 'optimizer'"):
        LSI().set_params(optimizer__rate=1)
