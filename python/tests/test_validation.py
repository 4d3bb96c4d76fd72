"""Splits, thresholds, downsampled negatives and SQL in the estimators."""

import numpy as np
import pandas as pd
import pytest
from sklearn.metrics import precision_recall_curve

import parley


@pytest.fixture
def orders():
    random = np.random.default_rng(0)
    X = pd.DataFrame({"x": random.normal(size=500), "day": 2 * random.permutation(500)})
    return X, np.where(X.x + random.normal(size=500) > 1, "yes", "no")


def test_threshold_is_chosen_on_the_latest_rows(orders):
    X, y = orders
    model = parley.Classifier(holdout=0.2, split={"time": "day"}, threshold="f1").fit(X, y)
    late, positive = X.day >= 800, model.predict_proba(X)[:, 1]
    precision, recall, _ = precision_recall_curve(y[late] == "yes", positive[late])
    best = np.max(2 * precision * recall / np.maximum(precision + recall, 1e-9))
    assert model.run_.report["metrics"]["holdout"]["f1"] == pytest.approx(best)
    assert model.threshold_ != 0.5
    assert (model.predict(X) == np.where(positive > model.threshold_, "yes", "no")).all()
    assert 'FROM "orders"' in model.model_.to_sql("orders", dialect="postgres")


def test_negative_rate_scales_the_odds(orders):
    X, y = orders
    plain = parley.Classifier().fit(X, y).predict_proba(X)[:, 1]
    corrected = parley.Classifier(negative_rate=0.1).fit(X, y).predict_proba(X)[:, 1]
    assert corrected == pytest.approx(plain / (plain + (1 - plain) / 0.1), rel=1e-5)
