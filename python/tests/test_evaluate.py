"""Model.evaluate agrees with scikit-learn, for tables and matrices."""

from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from sklearn.metrics import average_precision_score, mean_squared_error, roc_auc_score

import parley


def test_table(homes):
    X, y = homes
    y = np.where(y > np.median(y), "dear", "cheap")
    X = X.assign(**{'a, "b"': np.arange(len(X)) % 2})
    model = parley.train({"data": X.assign(label=y), "model": "logistic"}, progress=False).model
    with pytest.warns(parley.ParleyWarning, match="was trained on rows of this comparison"):
        result = model.evaluate(X, y, by=["city", 'a, "b"'], against=model, importance=True, html="page.html")
    p = model.predict(X)
    assert result.rows == len(X)
    assert result.metrics["auc"] == pytest.approx(roc_auc_score(y == "dear", p), abs=1e-5)
    assert result.metrics["pr_auc"] == pytest.approx(average_precision_score(y == "dear", p), abs=1e-5)
    segments = result.frame("segments").query("column == 'city'").dropna(subset="value")
    assert dict(zip(segments.value, segments.rows, strict=True)) == X.city.value_counts().to_dict()
    assert (result.frame("against").difference == 0).all()
    assert set(result.frame("drift").column) == set(result.frame("importance").column) == set(X.columns)
    assert "ROC curve" in Path("page.html").read_text()

    with pytest.raises(parley.RequirementError, match=r"auk>0 \(auk is unknown") as raised:
        model.evaluate(X.assign(label=y), require=["auc>0.5", "auk>0"])
    assert raised.value.evaluation.metrics == result.metrics
    with pytest.raises(parley.InputError, match='has no column "label"'):
        model.evaluate(X)


def test_matrix(matrix):
    X, y = matrix
    model = parley.train({"data": {"train": (X, y)}, "model": "linear"}, progress=False).model
    weights = np.arange(len(y)) % 3
    expected = mean_squared_error(y, model.predict(X), sample_weight=weights)
    assert model.evaluate(X, y, sample_weight=weights).metrics["mse"] == pytest.approx(expected, rel=1e-4)
    with pytest.raises(parley.InputError, match="pass them as y"):
        model.evaluate(X)


@pytest.mark.parametrize("classes", [(False, True), ("1", "2")])
def test_the_model_of_an_estimator_finds_y(matrix, classes):
    X, positive = pd.DataFrame(matrix[0], columns=list("abcde")), matrix[1] > 0
    rows = X.assign(paid=np.take(classes, positive))
    model = parley.Classifier().fit(X, rows.paid).model_
    assert model.evaluate(rows).metrics["auc"] == pytest.approx(roc_auc_score(positive, model.predict(X)), abs=1e-5)
    with pytest.raises(parley.InputError, match="class 'maybe'"):
        model.evaluate(rows.assign(paid="maybe"))


@pytest.mark.filterwarnings("error::parley.ParleyWarning")
def test_a_computed_y_is_not_taken_for_its_column(matrix):
    X = pd.DataFrame(matrix[0], columns=list("abcde"))
    rows = X.assign(price=np.exp(matrix[1]))
    y = np.log(rows.price)
    model = parley.Regressor().fit(X, y).model_
    with pytest.warns(parley.ParleyWarning, match="if y was computed"):
        model.evaluate(rows)
    rows.assign(label=y).to_parquet("rows.parquet")
    assert model.evaluate("rows.parquet").metrics == model.evaluate(X.assign(price=y)).metrics


def test_boolean_labels_in_a_csv_file(matrix):
    rows = pd.DataFrame(matrix[0], columns=list("abcde")).assign(paid=matrix[1] > 0)
    rows.to_csv("rows.csv", index=False)
    job = {"data": {"train": rows, "label": "paid"}, "model": "logistic"}
    for model in (parley.Classifier().fit(rows, "paid").model_, parley.train(job).model):
        assert model.evaluate("rows.csv").metrics["auc"] == pytest.approx(roc_auc_score(rows.paid, model.predict(rows)))


def test_stored_predictions(homes, matrix):
    for X, y in homes, matrix:
        model = parley.Regressor().fit(X, y).model_
        stored = pd.DataFrame({"served": np.asarray(y)[::-1], "day": np.arange(len(y)) % 2})
        result = model.evaluate(stored, y, predictions="served", by="day")
        assert result.metrics["mse"] == pytest.approx(mean_squared_error(y, stored.served), rel=1e-5)
        assert len(result.frame("segments")) == 2
    with pytest.raises(parley.InputError, match="not a table"):
        model.evaluate(X, y, predictions="served")
