"""Exported graphs predict in ONNX Runtime as parley predict does, and so does the SQL of trees in DuckDB."""

import json
from pathlib import Path

import duckdb
import numpy as np
import onnx
import pandas as pd
import pytest
from combinations.deployment import run_onnx

import parley

FEATURES = [
    {"numeric": ["far", "rooms"]},
    {"numeric": "size", "transform": ["log1p", "standardize"]},
    {"numeric": "count", "bins": 12},
    {"category": ["class", "code", "flag"], "min_count": 5},
    {"time": "when", "parts": ["minute", "hour", "weekday", "week", "day", "month", "year", "trend"]},
    {"cross": ["class", "flag", "count"]},
    {"cross": ["rooms", "code"], "min_count": 3},
    {"cross": ["size", "class"], "slope": True},
    {"cross": ["far", "size"]},
]
TREE_FEATURES = [f for f in FEATURES if "slope" not in f]


def table(seed, rows=500):
    random = np.random.default_rng(seed)
    when = pd.to_datetime(random.integers(-1e8, 1e9, rows), unit="s", utc=True)
    X = pd.DataFrame(
        {
            "far": random.normal(9000, 1, rows).round(3),
            "rooms": random.choice([1, 2, 3, -999], rows),
            "size": random.lognormal(size=rows).round(2),
            "count": random.integers(1, 20, rows),
            "class": random.choice(["a", "Köln", "c", "unknown"], rows),
            "code": random.geometric(0.4, rows).astype(str),
            "flag": random.choice(["True", "False"], rows),
            "when": when.tz_convert("America/Denver"),
        }
    )
    signal = np.sin(2 * X.far) + (X.far - 9000) * np.where(X.flag == "True", 1, -1) + (X["count"] > 9)
    X = X.mask(random.random(X.shape) < 0.04)
    X.loc[7, "far"] = 1e12  # an outlier
    X["years"], X["base"] = random.uniform(0.5, 2, rows), random.normal(size=rows) / 5
    return X.assign(amount=np.exp(signal / 3), huge=signal + 1e8, two=1 * (signal > 0), three=np.sign(signal.round()))


def new_rows(seed):
    """Return rows that also have unseen values, and other spellings of known ones."""
    X = table(seed)
    for column, values in {
        "class": ["new", "Ko\u0308ln"],
        "code": ["77", "1.0", "01", "-999.0"],
        "flag": ["true", "0", "maybe"],
        "rooms": [0, 2.5, 4],
        "count": [0.5, 1e6],
        "when": [pd.Timestamp(t, tz="UTC") for t in ("2000-02-29 12:00", "2100-03-01 07:00", "1999-04-04 09:00")],
    }.items():
        X.loc[X.sample(10 * len(values), random_state=len(column)).index, column] = 10 * values
    return X


@pytest.fixture
def export(command):
    def train_and_export(data, model, **more):
        Path("job.yaml").write_text(json.dumps({"data": data, "model": model, "output": "out", **more}))
        command("train", "job.yaml")
        return command("model", "export", "out", "--to=onnx", "--out=model.onnx", check=False)

    return train_and_export


QUICK = {"optimizer": {"kind": "adagrad"}, "run": {"epochs": 3}}


@pytest.mark.parametrize(
    ("model", "data"),
    [
        ({"kind": "poisson"}, {"label": "amount", "exposure": "years", "offset": "base"}),
        ({"kind": "hinge", "threshold": 0.25}, {"label": "two"}),
        ({"kind": "softmax", "multi_class": "ovr"}, {"label": "three"}),
        ({"kind": "linear", "gam": True}, {"label": "huge", "features": FEATURES[:4]}),
        ({"kind": "fm", "loss": "softmax", "rank": 3}, {"label": "three"}),
    ],
    ids=["poisson", "hinge", "ovr", "additive", "fm"],
)
def test_table(export, command, model, data):
    table(0).to_csv("train.csv", index=False)
    data = {"train": "train.csv", "features": FEATURES, "missing": ["unknown", "-999"], **data}
    assert export(data, model, **({} if "gam" in model else QUICK)).stderr == ""
    onnx.checker.check_model("model.onnx", full_check=True)
    rows = new_rows(1)
    rows.to_csv("rows.csv", index=False)
    rejected = [rows[:1].assign(size=-1), rows[:1].assign(far=1e39)]
    got = run_onnx("model.onnx", pd.concat([rows, *rejected]))

    def predict(*flags):
        return command("predict", "out", "rows.csv", *flags).stdout.splitlines()

    assert np.isnan(next(iter(got.values()))[len(rows) :]).all()
    if "prediction" in got:
        np.testing.assert_allclose(got["prediction"][: len(rows)], np.loadtxt(predict()), 0, 1e-5)
    else:
        assert list(got["class_"]) == predict() + [""] * len(rejected)
    if data["label"] == "three":
        np.testing.assert_allclose(got["probabilities"][: len(rows)], np.loadtxt(predict("--probabilities")), 0, 1e-5)


def check_trees(command, rows, *flags):
    """Compare both exports of the model with parley predict."""
    rows.to_csv("rows.csv", index=False)
    want = np.loadtxt(command("predict", "out", "rows.csv", *flags).stdout.splitlines())
    onnx.checker.check_model("model.onnx", full_check=True)
    np.testing.assert_allclose(next(iter(run_onnx("model.onnx", rows).values())), want, 0, 1e-5)
    statement = command("model", "export", "out", "--to=sql").stdout
    with duckdb.connect(config={"threads": 1}) as db:
        db.execute("create table input as from read_csv('rows.csv', all_varchar=true)")
        got = db.execute(statement).df()
    np.testing.assert_allclose(got.filter(like="probability_") if flags else got.prediction, want, 0, 1e-5)


@pytest.mark.parametrize(
    ("model", "data"),
    [
        ({"loss": "poisson"}, {"label": "amount", "exposure": "years", "offset": "base"}),
        ({"loss": "softmax"}, {"label": "three"}),
        ({"loss": "squared", "min_rows": 1000}, {"label": "huge"}),
    ],
    ids=["poisson", "softmax", "constant"],
)
def test_trees(export, command, model, data):
    table(0).to_csv("train.csv", index=False)
    data = {"train": "train.csv", "features": TREE_FEATURES, "missing": ["unknown", "-999"], **data}
    assert export(data, {"kind": "gbdt", "trees": 20, "leaves": 16, "min_rows": 3, **model}).stderr == ""
    check_trees(command, new_rows(1), *["--probabilities"] * (data["label"] == "three"))


def test_trees_at_thresholds(export, command):
    i = np.arange(2400)  # labels that alternate along x make each of its values need a split
    X = pd.DataFrame({"x": i % 100 / 10, "shop": [f"s{k}" for k in i // 8], "town": [f"t{k}" for k in i % 7]})
    X.assign(y=(-1) ** i * (1 + X.x) + (i // 8 % 3 == 0) + i % 7 % 2).to_csv("train.csv", index=False)
    model = {"kind": "gbdt", "trees": 4, "leaves": 150, "min_rows": 1}
    export({"train": "train.csv", "label": "y"}, model, optimizer={"rate": 1})
    # LightGBM's file has the greatest double that goes left.
    command("model", "export", "out", "--to=lightgbm", "--out=trees.txt")
    lines = [line for line in Path("trees.txt").read_text().splitlines() if line.startswith("threshold=")]
    edges = np.unique([float(x) for line in lines for x in line.removeprefix("threshold=").split()])
    x = np.concatenate([edges, np.nextafter(edges, np.inf), edges.astype("f4"), [np.nan]])
    rows = X.sample(len(x), random_state=0).assign(x=x)
    rows.iloc[::9, 1], rows.iloc[::11, 2] = "new", None
    check_trees(command, rows)


@pytest.mark.parametrize("columns", [5, 300])
def test_matrix(export, command, columns):
    x = np.random.default_rng(0).normal(size=(60, columns)).round(2)
    x[:, 1] += 100
    lines = (f"{row[0] > 0:d} " + " ".join(f"{i}:{v}" for i, v in enumerate(row, 1)) for row in x)
    Path("rows.svm").write_text("\n".join(lines))
    assert export({"train": "rows.svm", "scale": 0.3}, {"kind": "fm", "rank": 2}, **QUICK).stderr == ""
    onnx.checker.check_model("model.onnx", full_check=True)
    want = np.loadtxt(command("predict", "out", "rows.svm").stdout.splitlines())
    np.testing.assert_allclose(run_onnx("model.onnx", x)["prediction"], want, 0, 1e-5)


def test_estimator(homes):
    X, y = homes
    estimator = parley.Regressor().fit(X, y)
    np.testing.assert_allclose(run_onnx(estimator.model_.to_onnx(), X)["prediction"], estimator.predict(X), 0, 1e-5)


@pytest.mark.parametrize(
    ("data", "message"),
    [
        ({"text": "city"}, "the text features of city"),
        ({"hash": 8}, "hash the features city, rooms"),
        ({"features": [{"numeric": "rooms"}, {"cross": ["rooms", "city"]}]}, '"1.5" and "1.50" apart'),
    ],
)
def test_refusal(export, data, message):
    Path("train.csv").write_text("y,city,rooms\n" + 20 * "0,Oslo,1.5\n1,Rome,1.50\n1,Oslo,2\n")
    result = export({"train": "train.csv", "label": "y", **data}, "logistic", **QUICK)
    assert result.returncode == 2
    assert message in result.stderr
    assert not Path("model.onnx").exists()


def test_infinities_and_times_of_day(export, command):
    random = np.random.default_rng(0)
    ratio, seconds = random.choice([np.inf, -np.inf, np.nan, 0.5, 1, 4], 300), random.integers(86400, size=300)
    at = pd.to_datetime(seconds, unit="s").strftime("%H:%M:%S")
    y = np.nan_to_num(ratio, posinf=-3, neginf=7) + seconds / 86400
    pd.DataFrame({"ratio": ratio, "at": at, "y": y}).to_csv("rows.csv", index=False)
    assert export({"train": "rows.csv"}, {"kind": "linear"}).stderr == ""
    got = run_onnx("model.onnx", pd.DataFrame({"ratio": ratio, "at": pd.to_datetime(seconds, unit="s")}))["prediction"]
    np.testing.assert_allclose(got, np.loadtxt(command("predict", "out", "rows.csv").stdout.splitlines()), 0, 1e-5)
    np.testing.assert_allclose(got, y, 0, 0.1)
