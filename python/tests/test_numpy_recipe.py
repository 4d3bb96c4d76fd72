"""The NumPy code of docs/guides/models.md, as it is printed, computes from raw columns what the command does."""

import json
import re
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

import parley

pytestmark = pytest.mark.usefixtures("short_processes")

LABELS = ["price", "sold", "grade", "claims", "cost"]
LISTED = [
    {"numeric": "size", "transform": ["log", "standardize"], "scale": 0.1},
    {"numeric": "age", "transform": ["log1p"]},
    {"numeric": "ratio", "scale": -2},
    {"numeric": ["serial", "level"]},
    {"numeric": "depth", "bins": 4},
    {"category": "city", "min_count": 20},
    {"category": ["zip", "garden"]},
    {"cross": ["zip", "garden"]},
    {"cross": ["depth", "garden"]},
    {"cross": ["size", "zip"]},
    {"cross": ["size", "age"]},
]


def homes(rows, seed):
    """Return a table with missing cells, markers, an outlier, infinities, rare categories and numbers far from 0."""
    random = np.random.default_rng(seed)
    X = pd.DataFrame(
        {
            "size": random.lognormal(4, 0.5, rows).round(2),
            "age": random.uniform(0, 90, rows).round(1),
            "ratio": random.normal(size=rows).round(3),
            "serial": 1e7 + random.normal(size=rows).round(2),
            "depth": random.normal(5, 2, rows).round(1),
            "level": 2e4 + random.normal(size=rows).round(2),
            "flat": 2.5,
            "city": random.choice(["Oslo", "Tromsø", "a, b", "NA", "Rome"], rows, p=[0.4, 0.3, 0.2, 0.08, 0.02]),
            "zip": random.choice(["02138", "10001", "07030"], rows),
            "garden": random.choice(["true", "false"], rows),
            "years": random.uniform(0.5, 2, rows).round(2),
            "shift": random.normal(0, 0.2, rows).round(2),
        }
    )
    score = X.age / 60 + X.ratio / 2 + (X.city == "Oslo") - (X.garden == "true") * (X.zip == "10001")
    noisy = score + random.normal(0, 0.5, rows)
    X = X.assign(price=1e6 + 100 * noisy, sold=np.where(noisy > 1, "yes", "no"), cost=np.exp(noisy))
    X = X.assign(grade=np.array(["low", "mid", "top"])[np.digitize(noisy, [0.5, 1.5])])
    X = X.assign(claims=random.poisson(np.exp(score / 2))).astype(object)
    for name in ("size", "age", "depth", "city", "garden"):
        X[name] = X[name].mask(random.random(rows) < 0.05)
    X.loc[:5, "ratio"] = [np.inf, np.inf, -np.inf, 1e12, "NA", "?"]
    X.loc[6:7, "age"] = 999
    return X


@pytest.fixture
def check(command, pytestconfig):
    """Return a function that trains with some arguments, and compares the recipe with the command on later rows."""
    section = (pytestconfig.rootpath / "docs/guides/models.md").read_text().split("## Scoring with NumPy\n")[1]
    code = re.search(r"```python\n(.*?)```", section, re.S)[1]
    later = homes(80, 1)
    later.loc[10:13, ["city", "zip", "garden"]] = [
        ["Bern", "02138", "True"],
        ["Oslo", "99999", "0"],
        ["Oslo", "2138", "maybe"],
        [None, "99999", "maybe"],
    ]
    later.loc[14, ["ratio", "flat", "depth", "serial"]] = [-1e13, 7, 99, None]
    later.to_csv("customers.csv", index=False)

    def check(*arguments):
        command("train", *arguments, "output=out")
        assert command("model", "export", "out", "--to=npz", "--out=churn.npz").stderr == ""
        found, model = {}, parley.Model("out")
        exec(code, found)
        got = found["predictions"]
        if model.kind == "hinge":
            labels = found["z"]["label_names"][(got > found["recipe"].get("threshold", 0)).astype(int)]
            assert labels.tolist() == command("predict", "out", "customers.csv").stdout.split()
            return found["recipe"]
        use = {"lsi": ["transform"], "softmax": ["predict", "--probabilities"]}.get(model.kind, ["predict"])
        expected = np.loadtxt(command(*use, "out", "customers.csv").stdout.splitlines())
        center = np.median(expected)  # so that the tolerance is relative to the spread of prices near a million
        rounding = 1e-7 * abs(center)  # The command prints float32.
        np.testing.assert_allclose(got - center, expected - center, rtol=1e-4, atol=1e-4 * np.std(expected) + rounding)
        return found["recipe"]

    return check


@pytest.mark.parametrize(
    ("label", "model", "data"),
    [
        ("price", {"kind": "linear"}, {"offset": "shift"}),
        ("price", {"kind": "linear", "inference": True}, {"features": [*LISTED[:3], *LISTED[5:8]]}),
        ("price", {"kind": "quantile", "quantile": 0.8}, {}),
        ("sold", {"kind": "logistic"}, {"offset": "shift"}),
        ("sold", {"kind": "hinge"}, {}),
        ("grade", {"kind": "softmax"}, {}),
        ("grade", {"kind": "softmax", "multi_class": "ovr"}, {}),
        ("claims", {"kind": "poisson"}, {"exposure": "years"}),
        ("cost", {"kind": "gamma"}, {}),
        ("claims", {"kind": "tweedie"}, {"exposure": "years", "offset": "shift"}),
    ],
)
def test_listed_features(check, label, model, data):
    homes(400, 0).to_csv("homes.csv", index=False)
    data = {"train": "homes.csv", "label": label, "features": LISTED, "missing": ["999"]} | data
    Path("job.yaml").write_text(json.dumps({"data": data, "model": model}))
    recipe = check("job.yaml")
    if data["features"] is LISTED:  # The test is only as good as the steps that its model has.
        fields = {field for feature in recipe["numbers"] + recipe["categories"] for field in feature}
        assert fields >= {"logs", "usual", "indicator", "marks", "other", "averages", "slopes"}


@pytest.mark.parametrize(
    ("kind", "label"),
    [("linear", "price"), ("logistic", "sold"), ("softmax", "grade"), ("poisson", "claims"), ("gamma", "cost")],
)
def test_drafts(check, kind, label):
    homes(400, 0).drop(columns=[name for name in LABELS if name != label]).to_csv("homes.csv", index=False)
    check("homes.csv", "--label", label, "--model", kind)


@pytest.mark.parametrize(("label", "kind"), [("price", "linear"), ("grade", "softmax")])
def test_curves_and_pairs(check, label, kind):
    X = homes(1500, 0)
    level, oslo = X.level.astype(float) - 2e4, X.city == "Oslo"
    bend = np.cos(2 * level) + oslo * np.sin(X.age.astype(float).fillna(30) / 15) + (X.zip == "10001") * level
    X.assign(price=1e6 + 100 * bend, grade=np.array(["low", "mid", "top"])[np.digitize(bend, [-0.5, 0.5])]).to_csv(
        "homes.csv", index=False
    )
    features = [{"numeric": ["age", "level"]}, {"category": ["city", "zip"]}]
    data = {"train": "homes.csv", "label": label, "features": features, "missing": ["999"]}
    Path("job.yaml").write_text(json.dumps({"data": data, "model": {"kind": kind, "gam": True}}))
    assert {len(axes) for axes in check("job.yaml")["terms"]} == {1, 2}


@pytest.mark.parametrize("options", [["--model=pca"], ["--model=pca", "model.standardize=false"], ["--model=lsi"]])
def test_pca(check, options):
    homes(400, 0).drop(columns=[*LABELS, "ratio", "serial", "level"]).to_csv("homes.csv", index=False)
    check("homes.csv", "model.topics=4", *options)


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        ({"hash": {"bits": 8}, "features": LISTED[:1]}, "hashed"),
        ({"text": {"field": "city"}}, "terms"),
        ({"features": [{"time": "day", "parts": ["weekday"]}]}, 'column "day" has datetimes'),
    ],
)
def test_unsupported(command, data, reason):
    homes(100, 0).assign(day=pd.date_range("2024-01-01", periods=100)).to_csv("homes.csv", index=False)
    job = {"data": {"train": "homes.csv", "label": "sold"} | data, "model": {"kind": "logistic"}, "output": "out"}
    Path("job.yaml").write_text(json.dumps(job))
    command("train", "job.yaml")
    assert reason in command("model", "export", "out", "--to=npz", "--out=churn.npz").stderr
    with np.load("churn.npz") as z:
        assert "recipe" not in z
        assert reason in z["unsupported"][0]


def test_weights_alone_are_not_for_raw_values(command):
    homes(100, 0)[["size", "city", "price"]].to_csv("homes.csv", index=False)
    command("train", "homes.csv", "--label=price", "--model=linear", "output=out")
    assert "do not apply to the raw values of size" in command("model", "export", "out", "--to=csv", "--out=w").stderr


@pytest.mark.parametrize("estimator", [parley.LSI(2, center=True), parley.NMF(2), parley.LDA(2)], ids=repr)
def test_saved_model_of_a_frame(estimator):
    X = pd.DataFrame(np.random.default_rng(0).poisson([9, 4, 2], (60, 3)), columns=["height", "label", "user_id"])
    expected = estimator.fit(X).transform(X)
    estimator.model_.save("out")
    model, other = parley.Model("out"), X[["user_id", "height", "label"]].rename(columns=str.upper)
    other.to_csv("rows.csv", index=False)
    for rows in (X, other, X.to_numpy(), "rows.csv"):
        np.testing.assert_allclose(model.transform(rows), expected, atol=1e-6)
    assert {term["feature"] for topic in model.topics(3) for term in topic["terms"]} == set(X.columns)


def test_markers_with_features_of_their_own(check, command):
    for name, rows, seed in (("homes.csv", 400, 0), ("customers.csv", 80, 1)):
        X = homes(rows, seed)[["ratio", "size", "price"]][6:].reset_index(drop=True)
        X.loc[::7, "size"] = "#DIV/0!"
        X.loc[3::7, "size"] = "unknown"
        X.to_csv(name, index=False)
    recipe = check("homes.csv", "--label=price", "--model=linear")
    assert [number["marker"] for number in recipe["numbers"] if "marker" in number] == ["#DIV/0!", "unknown"]
    assert '"unknown" in size' in command("model", "export", "out", "--to=onnx", "--out=model.onnx").stderr
