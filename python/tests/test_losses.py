"""Custom losses agree with scikit-learn and with the built-in ones."""

import numpy as np
import pandas as pd
import pytest
from numpy.testing import assert_allclose
from sklearn.linear_model import QuantileRegressor, Ridge

from parley import Classifier, InputError, Regressor

LOGISTIC = {"expression": "-label*log(prediction) - (1 - label)*log(1 - prediction)", "link": "logit"}


@pytest.fixture
def rows():
    random = np.random.default_rng(0)
    X = pd.DataFrame(random.normal(size=(500, 3)), columns=["a", "b", "o"])
    return X, (2 * X["a"] + X["o"] + random.normal(size=len(X))).to_numpy()


def test_corner_with_weights_and_offset(rows):
    X, y = rows
    weight = 0.5 + (y > 0)
    loss = {"expression": "max(4*(label - prediction), prediction - label)"}
    ours = Regressor("linear", l2=0, offset="o", model={"loss": loss}).fit(X, y, sample_weight=weight)
    theirs = QuantileRegressor(quantile=0.8, alpha=0).fit(X[["a", "b"]], y - X["o"], sample_weight=weight)
    assert_allclose(ours.predict(X), theirs.predict(X[["a", "b"]]) + X["o"], atol=0.01)


def test_penalty_and_undefined_rows_of_weight_zero(rows):
    X, y = rows
    X = (X - X[1:].mean()) / X[1:].std(ddof=0)
    ours = Regressor("linear", l2=4, model={"loss": {"expression": "5*pow(margin - log(label), 2)", "link": "log"}})
    weight = np.arange(len(y)).clip(0, 1)
    ours.fit(X, np.exp(y) * weight, sample_weight=weight)
    assert_allclose(np.log(ours.predict(X)), Ridge(0.4 * weight.sum()).fit(X[1:], y[1:]).predict(X), atol=0.01)


def test_trees_ignore_outliers(rows):
    X, y = rows
    ours = Regressor("gbdt", model={"loss": {"expression": "sqrt(1 + pow(prediction - label, 2))"}})
    assert ours.fit(X, y + 1e6 * (np.arange(len(y)) % 50 == 0)).score(X, y) > 0.75


@pytest.mark.parametrize("kind", ["logistic", "gbdt"])
def test_classifier(rows, kind):
    X, y = rows[0], np.where(rows[1] > 1, "yes", "no")
    model = {"trees": 5} if kind == "gbdt" else {}
    ours, builtin = Classifier(kind, model=model | {"loss": LOGISTIC}), Classifier(kind, model=model)
    assert_allclose(ours.fit(X, y).predict_proba(X), builtin.fit(X, y).predict_proba(X), atol=1e-4)


def test_link_suits_the_estimator(rows):
    with pytest.raises(InputError, match="identity or log"):
        Regressor("gbdt", model={"loss": LOGISTIC}).fit(*rows)
