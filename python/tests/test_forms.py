"""One table gets the same draft in every form, and its columns the same types with --model and --test."""

import json
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import scipy.sparse
from sklearn.datasets import make_circles

import parley
from parley._table import table_of, write_table

OPTIONS = [[], ["--model=gbdt"], ["--test"], ["--model=linear", "--test"]]


def generate(seed, rows, numeric):
    """Return a table of measurements, counts, codes, a constant and missing values, with the label y."""
    random = np.random.default_rng(seed)
    codes = random.integers(rows // 8, size=rows)
    X = pd.DataFrame({"x0": random.normal(size=rows).round(3), "x1": random.poisson(9, rows), "x2": 1000 + 7 * codes})
    X["x3"] = np.where(random.random(rows) < 0.1, np.nan, random.lognormal(size=rows).round(2))
    y = np.sin(2 * X.x0) + X.x1 / 5 + 2 * random.normal(size=rows)[codes] + random.normal(size=rows) / 2
    X["x4"] = 1
    if not numeric:
        X["city"], X["garden"] = random.choice(["Oslo", "Rome", "Lima"], rows), random.random(rows) < 0.5
        X["day"] = pd.Timestamp("2024-01-01") + pd.to_timedelta(np.arange(rows), unit="D")
        y += (X.city == "Oslo") + X.garden
    return X.assign(y=y.round(3))


def types_of(job):
    kinds = ("numeric", "category", "time")
    return {feature[kind]: kind for feature in job["data"]["features"] for kind in kinds if kind in feature}


def choice_of(job):
    model = job["model"]
    return model["kind"], model.get("gam", False), job["data"].get("split"), job["data"]["features"]


@pytest.mark.parametrize("numeric", [True, False])
def test_forms_get_the_same_draft(command, long_run, numeric):
    writers = {
        "csv": lambda rows, name: rows.to_csv(name, index=False),
        "parquet": lambda rows, name: rows.to_parquet(name, index=False),
        "arrow": lambda rows, name: write_table(Path(name), table_of(rows)),
    }
    for seed in range(10 if long_run else 1):
        table = generate(seed, 600 if long_run else 140, numeric)  # Trees are tried only on the larger table.
        want = {"x0": "numeric", "x1": "numeric", "x2": "category", "x3": "numeric"}
        want |= {} if numeric else {"city": "category", "garden": "category", "day": "time"}
        for form, write in writers.items():
            write(table, f"t.{form}")
            write(table.tail(20), f"test.{form}")
        for i, options in enumerate(OPTIONS):
            jobs = []
            # A short run compares csv with only one of the other files.
            for form in writers if long_run else ["csv", ["parquet", "arrow"][(i + numeric) % 2]]:
                flags = [f"--test=test.{form}" if flag == "--test" else flag for flag in options]
                jobs.append(json.loads(command("train", f"t.{form}", "--label=y", "--dry-run", *flags).stdout))
            X = table.drop(columns="y")
            for form in [X, X.to_numpy()][: 1 + numeric] if "--test" not in options else []:
                fitted = parley.Regressor("auto", model={"kind": "gbdt"} if options else None).fit(form, table.y)
                jobs.append(fitted.model_.info["job"])
            for job in jobs:
                assert types_of(job) == want, (seed, options)
                assert choice_of(job) == choice_of(jobs[0]), (seed, options)


def test_auto_on_an_array_is_not_linear():
    X, y = make_circles(140, noise=0.05, random_state=0)
    X = np.c_[np.ones(140), X, np.ones(140)]  # The draft leaves the constant columns out.
    fitted = parley.Classifier("auto").fit(X, y)
    assert fitted.score(X, y) > 0.9
    assert fitted.model_.predict_proba(X[:1]) == pytest.approx(fitted.predict_proba(X)[:1])
    assert fitted.feature_importances_[[0, 3]].tolist() == [0, 0]


@pytest.mark.parametrize("kind", ["linear", "auto"])
def test_auto_continues_a_model_of_an_array(matrix, kind):
    X, y = matrix
    parley.Regressor(kind).fit(X[:140], y[:140]).model_.save("old")
    assert parley.Regressor("auto", model={"init": "old"}).fit(X[140:150], y[140:150]).score(X, y) > 0.6


def test_auto_on_a_sparse_matrix_says_that_it_is_linear(matrix):
    X, y = matrix
    with pytest.warns(parley.ParleyWarning, match="sparse matrix"):
        parley.Regressor("auto").fit(scipy.sparse.csr_matrix(X), y)


def test_periods_of_pandas_are_not_read_as_numbers_in_silence(command):
    X = pd.DataFrame({"month": pd.period_range("2001-01", periods=60, freq="M")})
    X.assign(y=np.arange(60.0) % 12).to_parquet("t.parquet")
    train = ["train", "t.parquet", "--label=y", "--model=linear", "--force"]
    assert "to_timestamp" in command(*train).stdout
    assert "to_timestamp" not in command(*train, "data.read.month=number").stdout
