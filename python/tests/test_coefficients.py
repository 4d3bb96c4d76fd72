"""Coefficients are in the units of the raw columns, and scores agree with predictions."""

import numpy as np
import pandas as pd
import pytest
from numpy.testing import assert_allclose, assert_array_equal
from scipy.special import expit, softmax
from sklearn.linear_model import LinearRegression

from parley import Classifier, ParleyWarning, Regressor

EXACT = {"l2": 1e-9, "tolerance": 1e-7}


@pytest.fixture
def frame(matrix):
    return pd.DataFrame(matrix[0] * [1e-4, 1, 1e6, 1, 30] + [0, 2000, 0, 0, -100], columns=list("edcba"))


def test_a_frame_of_numbers(frame, matrix):
    ours = Regressor(**EXACT).fit(frame, matrix[1])
    theirs = LinearRegression().fit(frame / frame.std(), matrix[1])
    assert ours.coef_names_.tolist() == list(frame)
    assert_allclose(ours.coef_ * frame.std(), theirs.coef_, atol=1e-4)
    assert_allclose(frame @ ours.coef_ + ours.intercept_, ours.predict(frame), atol=1e-4)


def test_listed_features_keep_the_order_of_the_columns(frame, matrix):
    features = [
        {"numeric": "a", "scale": 3},
        {"numeric": "d", "transform": ["log", "standardize"]},
        {"numeric": "e", "scale": 10, "transform": ["standardize"]},
    ]
    with pytest.warns(ParleyWarning, match="features leaves out the columns b, c:"):
        fitted = Regressor(features=features).fit(frame, matrix[1])
    assert (fitted.coef_ != 0).tolist() == [True, True, False, False, True]
    assert_allclose(
        frame.assign(d=np.log(frame.d)) @ fitted.coef_ + fitted.intercept_, fitted.predict(frame), atol=1e-4
    )


def test_constant_columns_and_trends():
    days = np.random.default_rng(0).integers(2000, size=1000)
    X = pd.DataFrame({"same": 5.0, "day": pd.Timestamp("2020-01-01") + pd.to_timedelta(days, unit="D")})
    fitted = Regressor(**EXACT).fit(X, 3 * days + np.random.default_rng(1).normal(0, 500, 1000))
    found = dict(zip(fitted.coef_names_, fitted.coef_, strict=True))
    assert_allclose([found["same"], found["day.trend"]], [0, 3], atol=0.1)


def test_categories_and_missing_values(homes):
    X, y = homes
    fitted = Regressor(**EXACT).fit(X, y)
    found = dict(zip(fitted.coef_names_, fitted.coef_, strict=True))
    assert_allclose([found["size"], found["rooms"], found["city=Oslo"] - found["city=Tromsø"]], 1, atol=0.01)
    assert_allclose(found["size missing"], 2 - X["size"].mean(), atol=0.01)


def test_a_term_that_is_spelled_like_a_column():
    X = pd.DataFrame({"body": ["size small", "large", "large", "size small"] * 50, "size": np.arange(200.0) % 7})
    fitted = Regressor(text="body", **EXACT).fit(X, 3 * X["size"] + 100 * (X.body == "large"))
    assert fitted.coef_names_.tolist() == ["size", "large", "size", "small"]
    assert_allclose(fitted.coef_[0], 3, rtol=1e-3)


@pytest.mark.parametrize(("kind", "cuts"), [("logistic", [0]), ("softmax", [0]), ("logistic", [-1, 1]), ("hinge", [0])])
def test_margins(frame, matrix, kind, cuts):
    fitted = Classifier(kind).fit(frame, np.digitize(matrix[1], cuts))
    scores, margins = fitted.decision_function(frame), frame.to_numpy() @ fitted.coef_.T + fitted.intercept_
    assert_allclose(scores, margins @ [-1, 1] if kind == "softmax" else margins.squeeze(), atol=1e-4)
    if kind == "hinge":
        assert_array_equal(scores > 0, fitted.predict(frame))
    elif len(cuts) == 1:
        assert_allclose(expit(scores), fitted.predict_proba(frame)[:, 1], atol=1e-5)
    else:
        assert_allclose(softmax(scores, axis=1), fitted.predict_proba(frame), atol=1e-5)


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")
@pytest.mark.parametrize("kind", ["logistic", "fm"])
def test_scores_of_an_unseen_category(homes, kind):
    X, y = homes
    fitted, new = Classifier(kind).fit(X, y + np.arange(600) % 5 > 6), X.assign(city="Bodø")
    assert_allclose(expit(fitted.decision_function(new)), fitted.predict_proba(new)[:, 1], atol=1e-5)


def test_models_without_coefficients(frame, matrix):
    assert not hasattr(Regressor(), "coef_")
    assert not hasattr(Regressor("fm").fit(*matrix), "coef_")
    assert not hasattr(Regressor(data={"hash": 8}).fit(frame, matrix[1]), "coef_")
    assert not hasattr(Regressor().fit(*matrix), "coef_names_")
