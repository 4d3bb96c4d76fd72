"""Families, offsets and the coefficient table agree with statsmodels and scikit-learn."""

import numpy as np
import pandas as pd
import pytest
import statsmodels.api as sm
from numpy.testing import assert_allclose
from sklearn.linear_model import QuantileRegressor
from sklearn.metrics import mean_pinball_loss, mean_poisson_deviance

from parley import InputError, Regressor


@pytest.fixture
def claims():
    random, rows = np.random.default_rng(0), 400
    X = pd.DataFrame({"year": random.integers(2015, 2025, rows) * 1.0, "city": random.choice(["a", "b", "b"], rows)})
    X["o"], X["e"] = random.normal(size=rows) / 2, random.uniform(0.5, 2, rows)
    return X, random.poisson(X["e"] * np.exp((X["year"] - 2020) / 5 + X["o"])) * 1.0


def test_summary(claims):
    X, y = claims
    weight = 1 + np.arange(len(y)) % 3
    ours = Regressor("tweedie", power=1.3, offset="o", exposure="e", inference=True).fit(X, y, sample_weight=weight)
    design = np.column_stack([np.ones(len(y)), X["year"], X["city"] == "a"])
    family = sm.families.Tweedie(var_power=1.3)
    theirs = sm.GLM(y, design, family, offset=X["o"], exposure=X["e"], var_weights=weight).fit()
    table = ours.summary()
    assert list(table.index) == ["bias", "year", "city=a"]
    assert_allclose((table["estimate"].to_numpy() - theirs.params) / theirs.bse, 0, atol=0.01)
    assert_allclose(table["std_error"], theirs.bse, rtol=0.01)
    assert_allclose([table.attrs["deviance"], table.attrs["aic"]], [theirs.deviance, theirs.aic], rtol=1e-3)


def test_quantile(matrix):
    X, y = matrix
    ours, theirs = Regressor("quantile", quantile=0.9, l2=0), QuantileRegressor(quantile=0.9, alpha=0)
    assert_allclose(*(mean_pinball_loss(y, m.fit(X, y).predict(X), alpha=0.9) for m in (ours, theirs)), rtol=1e-3)


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")  # Ten epochs need not converge.
@pytest.mark.parametrize("kind", ["fm", "mlp"])
def test_exposure_selects_the_poisson_loss(claims, kind):
    X, y = claims
    fitted = Regressor(kind, exposure="e", epochs=10).fit(X, y)
    predicted = fitted.predict(X)
    assert_allclose(fitted.predict(X.assign(e=2 * X["e"])), 2 * predicted, rtol=1e-4)
    assert mean_poisson_deviance(y, predicted) < 0.8 * mean_poisson_deviance(y, X["e"] * y.sum() / X["e"].sum())


def test_prediction_needs_the_exposure(claims):
    X, y = claims
    fitted = Regressor("poisson", exposure="e").fit(X, y)
    assert_allclose(fitted.predict(X.assign(e=1)) * X["e"], fitted.predict(X), rtol=1e-5)
    with pytest.raises(InputError, match="to predict rates, set it to 1"):
        fitted.model_.predict(X.drop(columns="e"))


def test_path_in_another_encoding(claims):
    X, y = claims
    X = X.assign(city=X["city"].map({"a": "東京", "b": "大阪"}), y=y)
    model = Regressor("linear").fit(X.drop(columns="y"), X["y"]).model_
    X.to_csv("new.csv", index=False, encoding="cp932")
    assert_allclose(model.predict("new.csv", encoding="cp932"), model.predict(X), rtol=1e-5)
    assert len(model.predict_table("new.csv", keep="city", encoding="cp932")) == len(X)
    with pytest.raises(InputError, match="encoding is for a path"):
        model.predict(X, encoding="cp932")
