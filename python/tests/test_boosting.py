"""Scripts for LightGBM's estimators work with Parley's."""

import functools
import pickle
import subprocess
import warnings

import lightgbm
import numpy as np
import pandas as pd
import pytest
import scipy.sparse
from sklearn.base import clone
from sklearn.datasets import load_breast_cancer, load_diabetes, make_circles
from sklearn.metrics import log_loss, mean_absolute_error, roc_auc_score
from sklearn.model_selection import GridSearchCV, cross_val_score, train_test_split

import parley
from parley import Classifier, InputError, ParleyWarning, Ranker, Regressor
from parley._boosting import LIGHTGBM_KEYS

# The models have few trees, to be quick.
pytestmark = pytest.mark.filterwarnings("ignore::parley.ParleyWarning", "ignore:.*eval_set.*deprecated")


def with_both(script, name):
    theirs = functools.partial(getattr(lightgbm, f"LGBM{name}"), n_jobs=1)
    return script(getattr(parley, name)), script(theirs)


def test_a_script_with_early_stopping():
    X, X_valid, y, y_valid = train_test_split(*load_breast_cancer(return_X_y=True), random_state=0)

    def script(estimator):
        model = estimator(n_estimators=200, learning_rate=0.3, num_leaves=4, early_stopping_rounds=5, verbose=-1)
        model.fit(X, y, eval_set=[(X_valid, y_valid)], eval_metric="binary_logloss")
        curve = model.evals_result_["valid_0"]["binary_logloss"]
        assert model.best_iteration_ == np.argmin(curve) + 1 == len(curve) - 5
        assert min(curve) == pytest.approx(log_loss(y_valid, model.predict_proba(X_valid)), rel=1e-4)
        return model.best_score_["valid_0"]["binary_logloss"]

    ours, theirs = with_both(script, "Classifier")
    assert ours < theirs + 0.03


def test_a_script_with_a_search():
    def script(estimator):
        model = estimator(n_estimators=20, max_depth=-1, random_state=np.int64(1), verbose=-1)
        grid = {"num_leaves": np.array([4]), "learning_rate": np.float32([0.001, 0.2])}
        search = GridSearchCV(model, grid, cv=2, error_score="raise").fit(*load_diabetes(return_X_y=True))
        assert search.best_index_ == 1
        return search.best_score_

    ours, theirs = with_both(script, "Regressor")
    assert ours > theirs - 0.03


def test_a_script_that_ranks_and_explains(matrix):
    X, y = matrix[0], np.digitize(matrix[1], [0, 1, 2])

    def script(estimator):
        model = estimator(n_estimators=15, num_leaves=5, verbose=-1)
        model.fit(X[:200], y[:200], group=[20] * 10, eval_set=[(X[200:], y[200:])], eval_group=[[25] * 4])
        values = model.predict(X, pred_contrib=True)
        assert values.sum(axis=1) == pytest.approx(model.predict(X), abs=1e-5)
        assert np.abs(values[:, :-1]).mean(axis=0).argmax() == 1
        return model.evals_result_["valid_0"]["ndcg@5"][14]

    ours, theirs = with_both(script, "Ranker")
    assert ours > theirs - 0.1


@pytest.mark.parametrize("kind", [None, "auto"])
def test_parameters_reach_the_job(matrix, kind, capsys):
    values = [np.float64(3), 0.25, np.int32(5), 4, 7, 0.75, np.float32(0.5), 2.5, 6, [1, 0, 0, 0, 0]]
    given = dict(zip(LIGHTGBM_KEYS, values, strict=True))
    job = Regressor(kind, **given, verbose=-1).fit(*matrix, eval_set=matrix).model_.info["job"]
    expected = {"kind": "gbdt", "trees": 3, "leaves": 5, "depth": 4, "min_rows": 7, "row_fraction": 0.75}
    expected |= {"column_fraction": 0.5, "l2": 2.5, "monotone": {"x0": "increasing"}}
    assert {name: job["model"][name] for name in expected} == expected
    assert (job["optimizer"]["rate"], job["run"]["stop"]["patience"]) == (0.25, 6)
    assert not job["data"].get("holdout")
    assert not capsys.readouterr().err


@pytest.mark.parametrize("name", ["reg_lambda", "learning_rate"])
def test_tree_parameters_limit_auto_to_trees(matrix, name):
    assert Regressor("auto", **{name: 0.5}).fit(*(part[:80] for part in matrix)).model_.kind == "gbdt"


def test_auto_is_not_linear_on_an_array():
    X, y = make_circles(200, noise=0.05, random_state=0)
    assert Classifier("auto").fit(X, y).score(X, y) > 0.9


def test_a_linear_model_is_measured_once(matrix):
    X, y = matrix[0], matrix[1] > 0
    with pytest.warns(ParleyWarning, match="only the final model"):
        model = Classifier().fit(X[:200], y[:200], eval_set=(X[200:], y[200:]), eval_metric="binary_error")
    assert model.evals_result_["valid_0"]["error"] == pytest.approx([1 - model.score(X[200:], y[200:])])


def test_a_binary_network_stops_by_auc(matrix):
    X, y = matrix[0], matrix[1] > 0
    model = Classifier("mlp", early_stopping_rounds=3)
    model.fit(X[:200], y[:200], eval_set=(X[200:], y[200:]), eval_metric="auc")
    want = roc_auc_score(y[200:], model.predict_proba(X[200:])[:, 1])
    assert max(model.evals_result_["valid_0"]["auc"]) == pytest.approx(want, abs=1e-3)


def test_limits_of_trees_and_time(matrix):
    with pytest.warns(ParleyWarning, match="still improving"):
        model = Regressor(n_estimators=20, early_stopping_rounds=3, time_limit=600.0).fit(*matrix, eval_set=matrix)
    with pytest.raises(InputError, match=r"^time_limit"):
        model.set_params(time_limit=-1).fit(*matrix, eval_set=matrix)


def test_no_limit_of_depth():
    X = np.arange(240)[:, None] % 24  # The best tree for a square wave is a chain.
    model = Classifier(n_estimators=1, num_leaves=31, max_depth=-1, min_child_samples=0)
    assert model.fit(X, X[:, 0] % 2).score(X, X[:, 0] % 2) == 1


def test_n_jobs_limits_the_cores(matrix, monkeypatch):
    monkeypatch.delenv("GOMAXPROCS", raising=False)
    monkeypatch.setattr("parley._process._idle", [])
    seen, start = [], subprocess.Popen
    monkeypatch.setattr(subprocess, "Popen", lambda *args, **kw: seen.append(kw.get("env")) or start(*args, **kw))
    Regressor(n_estimators=1, n_jobs=1).fit(*matrix)
    assert seen[0]["GOMAXPROCS"] == "1"


@pytest.mark.parametrize("form", ["frame", "array", "sparse", "missing"])
def test_validation_rows_are_measured_but_not_trained_on(homes, matrix, form):
    X, y = homes if form == "frame" else matrix
    X = scipy.sparse.csr_matrix(X) if form == "sparse" else X
    if form == "missing":
        X[250:, 1] = np.nan
    y, weights = np.where(y > np.median(y), "high", "2 low"), 1 + np.arange(200) % 3 / 4
    plain = Classifier(n_estimators=4).fit(X[:200], y[:200], weights)
    model = clone(plain).fit(
        X[:200], y[:200], weights, eval_set=(X[200:], y[200:]), eval_metric=["auc", "binary_error"]
    )
    assert (model.model_.sha256, model.best_iteration_, plain.evals_result_) == (plain.model_.sha256, 4, {})
    curves = model.evals_result_["valid_0"]
    assert curves["auc"][3:] == pytest.approx([roc_auc_score(y[200:], model.predict_proba(X[200:])[:, 1])], abs=1e-3)
    assert curves["error"][3] == pytest.approx(1 - model.score(X[200:], y[200:]))


def test_validation_weights_and_files(homes):
    X, y = homes
    table = X[["size", "garden"]].assign(price=y, w=np.linspace(0.1, 3, 600))
    table[:400].to_parquet("train.parquet")
    table[400:].to_parquet("valid.parquet")
    X, w, model = table[["size", "garden"]], table.w, Regressor(n_estimators=3, early_stopping_rounds=2)
    model.fit(X[:400], y[:400], w[:400], eval_set=[(X[400:], y[400:])], eval_sample_weight=[w[400:]])
    expected = pytest.approx(mean_absolute_error(y[400:], model.predict(X[400:]), sample_weight=w[400:]), rel=1e-5)
    assert model.evals_result_["valid_0"]["l1"][-1] == expected
    for train, valid in (table[:400], table[400:]), ("train.parquet", "valid.parquet"):
        model.fit(train, "price", "w", eval_set=[(valid, "price")], eval_metric="l1")
        assert model.evals_result_["valid_0"]["mae"][-1] == expected
        assert model.model_.info["job"]["run"]["stop"]["metric"] == "mae"


@pytest.mark.parametrize("classes", [2, 3])
@pytest.mark.parametrize("named", [False, True])
def test_contributions_are_those_of_lightgbm(matrix, classes, named):
    X, y = matrix
    rows = pd.DataFrame(X, columns=list("edcba")) if named else X
    model = Classifier(n_estimators=3).fit(rows, np.array(["b", "a", "c"])[np.digitize(y, [-1, 1][: classes - 1])])
    text = model.model_.to_lightgbm()
    booster = lightgbm.Booster(model_str=text)
    unused = booster.num_feature() - 5  # Feature ids start at 1.
    expected = booster.predict(np.pad(X, [(0, 0), (unused, 0)]), pred_contrib=True).reshape(300, -1, 6 + unused)
    np.testing.assert_allclose(
        model.predict(rows, pred_contrib=True), expected[..., unused:].reshape(300, -1), atol=1e-5
    )
    assert model.best_iteration_ == 3


def test_derived_features_are_summed_into_their_columns(homes):
    X, y = homes
    X = X.assign(vector=list(np.column_stack([y, -y]).round()), base=0.5)
    features = [{"time": "sold", "parts": ["weekday", "trend"]}, {"numeric": "size", "bins": 4}]
    features += [{"cross": ["size", "city"]}, {"numeric": "vector"}]
    with pytest.warns(ParleyWarning, match="features leaves out the columns district, garden, rooms:"):
        model = Regressor(n_estimators=8, colsample_bytree=0.4, features=features, offset="base").fit(X, y)
    values = pd.DataFrame(model.predict(X, pred_contrib=True), columns=[*X.columns, "expected"])
    np.testing.assert_allclose(values.sum(axis=1), model.predict(X), atol=1e-4)
    row = model.model_.predict_table(X[:1], explain=6).iloc[0]
    parts = {row[f"feature_{k}"]: row[f"contribution_{k}"] for k in range(1, 7)}
    half, sold = parts["size\N{MULTIPLICATION SIGN}city"] / 2, parts["sold.weekday"] + parts["sold.trend"]
    assert half * sold != 0
    assert values.iloc[0, :-1].tolist() == pytest.approx(
        [parts["size"] + half, 0, half, 0, 0, sold, parts["vector"], 0.5]
    )


def test_monotone_constraints_keep_the_other_columns(homes):
    X, y = homes
    X, y = X.rename(columns={"size": "size.m2"}), y + np.sin(4 * X["size"].fillna(0))
    model = Regressor(n_estimators=10, learning_rate=0.5, monotone_constraints={"size.m2": 1, "garden": -1}).fit(X, y)
    grid = X.iloc[[0] * 40].assign(**{"size.m2": np.linspace(-2, 2, 40)})
    assert np.diff(model.predict(grid)).min() >= 0 < np.ptp(model.predict(grid))
    assert (model.predict(X.assign(garden=True)) <= model.predict(X.assign(garden=False))).all()
    assert model.feature_importances_[[1, 2, 3, 5]].all()
    assert (
        clone(model).set_params(monotone_constraints=[1, 0, 0, 0, -1, 0]).fit(X, y).model_.sha256 == model.model_.sha256
    )


@pytest.mark.parametrize(
    ("estimator", "arguments", "message"),
    [
        (Regressor(num_leaves=1, subsample=2), {}, r"^num_leaves \(model.leaves\): must be .*\nsubsample "),
        (Regressor("auto", leaves=1), {}, r"^leaves \(model.leaves\): must be"),
        (Regressor("gbdt", model={"leaves": 1}), {}, "^model.leaves: must be"),
        (Regressor("linear", num_leaves=3), {}, "num_leaves is for boosted trees"),
        (Regressor(trees=3, n_estimators=3), {}, "n_estimators is an alias of trees"),
        (Regressor(learning_rate=1, optimizer={"rate": 1}), {}, "given twice: learning_rate"),
        (Regressor(early_stopping_rounds=3), {}, "^early_stopping_rounds .* add eval_set or holdout"),
        (Regressor(monotone_constraints=[1]), {}, "each of the 5 columns"),
        (Regressor(monotone_constraints={0: 1}, features=[{"numeric": "x0", "bins": 3}]), {}, "^monotone_constraints"),
        (Regressor("gbdt"), {"eval_metric": "l1"}, "eval_metric needs validation rows"),
        (Regressor("gbdt"), {"eval_set": [([[1]], [1])]}, "eval_set: X has 1 features"),
        (Regressor("gbdt"), {"eval_set": [([[1]], [1])] * 2}, "eval_set has 2 pairs"),
    ],
)
def test_errors_name_what_the_user_wrote(matrix, estimator, arguments, message):
    with pytest.raises(InputError, match=message):
        estimator.fit(*matrix, **arguments)


def test_unknown_parameters_name_their_counterparts(matrix):
    with pytest.raises(TypeError, match="Parley calls it colsample_bytree"):
        Ranker(feature_fraction=0.5)
    with pytest.raises(ValueError, match="did you mean num_leaves"):
        Classifier().set_params(num_leafs=3)
    with pytest.raises(TypeError, match="early_stopping_rounds=N"):
        Regressor().fit(*matrix, callbacks=[])
    with pytest.raises(TypeError, match="ends at best_iteration_"):
        Classifier().predict_proba(matrix[0], num_iteration=3)


def test_each_search_warns_once(homes):
    X, y = homes
    X = X[["size"]].assign(street=[f"s{row // 150}" for row in range(600)])
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        for _ in range(2):
            cross_val_score(Regressor(n_estimators=1), X, y, cv=2)
    assert sum("unseen categories" in str(warning.message) for warning in caught) == 2


def test_a_pickle_from_before_these_parameters(matrix):
    model = Regressor("gbdt", trees=2).fit(*matrix)
    for name in (*LIGHTGBM_KEYS, "n_jobs", "time_limit", "_eval_metrics"):
        delattr(model, name)
    loaded = pickle.loads(pickle.dumps(model))
    assert (repr(clone(loaded)), loaded.evals_result_) == ("Regressor(kind='gbdt', trees=2)", {})
