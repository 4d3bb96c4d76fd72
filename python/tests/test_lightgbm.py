"""Exported trees have the same predictions and SHAP values in LightGBM."""

import json
from pathlib import Path

import lightgbm
import numpy as np
import pandas as pd
import pytest
from combinations.deployment import run_onnx

import parley

pytestmark = [pytest.mark.filterwarnings("ignore::parley.ParleyWarning"), pytest.mark.usefixtures("short_processes")]

FEATURES = [
    {"numeric": ["far", "full"]},
    {"numeric": "floor area", "transform": ["log1p", "standardize"]},
    {"numeric": "down", "scale": -0.3},
    {"numeric": "count", "bins": 6},
    {"category": ["city", "code", "flag"], "min_count": 15},
    {"time": "when", "parts": ["hour", "weekday", "year", "trend"]},
    {"cross": ["city", "code"], "min_count": 30},
]
CROSS = "\N{MULTIPLICATION SIGN}"


def table(seed, rows=400):
    random = np.random.default_rng(seed)
    X = pd.DataFrame(
        {
            "far": random.normal(1e9, 1, rows),
            "floor area": random.lognormal(size=rows),
            "down": random.integers(-3, 4, rows),
            "count": random.integers(20, size=rows),
            "city": random.choice(["a", "Köln", 'b "c"', f"only {seed}"], rows),
            "when": pd.to_datetime(random.integers(1e9, 1.1e9 + seed * 1e8, rows), unit="s"),
        }
    )
    X = X.mask(random.random(X.shape) < 0.1)
    X = X.assign(code=random.geometric(0.3, rows), flag=random.random(rows) < 0.5, full=random.normal(1, 1, rows))
    return X, random.normal(size=rows) + X.flag + X.city.isna() + (X.code > 6) + X["count"].isna()


def frame_for(booster, X):
    """Derive the columns that the export's warnings ask for."""
    derived = {f"when.{part}": getattr(X.when.dt, part) for part in ("hour", "year")}
    derived["when.weekday"] = X.when.dt.day_of_week
    derived["when.trend"] = (X.when - pd.Timestamp(0)).dt.total_seconds() / 86400
    derived[f"city{CROSS}code"] = X.city.fillna("(missing)") + CROSS + X.code.astype(str)
    X = X.assign(**derived, floor_area=X["floor area"], city=X.city.replace("only 1", "(other)"))
    infos = booster.dump_model(num_iteration=1)["feature_infos"]
    return X[booster.feature_name()].astype({name: "category" for name, info in infos.items() if info["values"]})


@pytest.mark.parametrize("loss", ["logistic", "softmax", "poisson", "quantile"])
def test_table(command, loss):
    X, y = table(0, 1500)
    y = {"logistic": y > 1, "softmax": np.digitize(y, [0, 1]), "poisson": np.exp(y / 2), "quantile": y + 1e8}[loss]
    X.assign(y=y, base=X.full / 9).to_parquet("train.parquet")
    data = {"train": "train.parquet", "label": "y", "features": FEATURES}
    data |= {"offset": "base"} if loss == "poisson" else {}
    model = {"kind": "gbdt", "loss": loss, "trees": 15, "leaves": 20, "min_rows": 3, "column_fraction": 0.3}
    Path("job.yaml").write_text(json.dumps({"data": data, "model": model, "output": "out"}))
    command("train", "job.yaml")
    notes = command("model", "export", "out", "--to=lightgbm", "--out=model.txt").stderr
    assert "categories of city" in notes
    assert "categories of code" not in notes
    assert ("data.offset" in notes) == (loss == "poisson")
    booster = lightgbm.Booster(model_file="model.txt")
    assert np.count_nonzero(booster.feature_importance()) > 10

    X = table(1)[0].assign(base=0.0)
    X.loc[:20, "full"] = np.nan
    splits = booster.trees_to_dataframe().groupby("split_feature").threshold
    for name in ("far", "full", "floor area", "down", "count"):  # the last bit decides
        edges = np.array([x for x in splits.get_group(name.replace(" ", "_")) if abs(x) < 1e30])
        X.loc[200:, name] = np.resize([edges, np.nextafter(edges, np.inf)], 200)
    X.to_parquet("rows.parquet")
    names, frame = booster.feature_name(), frame_for(booster, X)
    flags = ["--probabilities"] if loss == "softmax" else []
    command("predict", "out", "rows.parquet", f"--explain={len(names)}", "--out=scores.parquet", *flags)
    scores = pd.read_parquet("scores.parquet")
    predictions = scores.filter(like="probability") if flags else scores.prediction
    np.testing.assert_allclose(booster.predict(frame), predictions, rtol=0, atol=1e-6)

    theirs = booster.predict(frame, pred_contrib=True).reshape(len(X), -1, len(names) + 1)
    shown = json.loads(command("model", "show", "out", "--json").stdout)
    np.testing.assert_allclose(theirs[0, :, -1], shown["expected_margins"], rtol=0, atol=1e-6)
    theirs = theirs[np.arange(len(X)), scores.prediction if flags else 0]
    order = scores.filter(like="feature").map(lambda name: names.index(name.replace(" ", "_"))).to_numpy()
    np.testing.assert_allclose(np.take_along_axis(theirs, order, 1), scores.filter(like="contribution"), atol=1e-6)


@pytest.mark.parametrize("model", [{}, {"loss": "gamma"}, {"loss": "tweedie"}, {"min_rows": 1000}], ids=str)
def test_estimator(matrix, model):
    X, y = matrix
    fitted = parley.Regressor("gbdt", trees=5, leaves=4, model=model).fit(X, np.exp(y / 4))
    booster = lightgbm.Booster(model_str=fitted.model_.to_lightgbm())
    np.testing.assert_allclose(booster.predict(X), fitted.predict(X), rtol=1e-6)
    gains = booster.feature_importance("gain")
    np.testing.assert_allclose(fitted.feature_importances_ * gains.sum(), gains, rtol=1e-6)
    assert booster.feature_importance().sum() == (0 if "min_rows" in model else 5 * 3)
    np.testing.assert_allclose(run_onnx(fitted.model_.to_onnx(), X)["prediction"], fitted.predict(X), rtol=1e-6)


@pytest.mark.parametrize(
    ("loss", "parameters"),
    [
        ({"loss": "logistic"}, {"objective": "binary"}),
        ({"loss": "softmax"}, {"objective": "multiclass", "num_class": 3}),
        ({"loss": "mse"}, {"objective": "regression"}),
        ({"loss": "poisson"}, {"objective": "poisson"}),
        ({"loss": "gamma"}, {"objective": "gamma"}),
        ({"loss": "tweedie", "power": 1.2}, {"objective": "tweedie", "tweedie_variance_power": 1.2}),
        ({"loss": "quantile", "quantile": 0.3}, {"objective": "quantile", "alpha": 0.3}),
    ],
    ids=lambda settings: next(iter(settings.values())),
)
def test_refit(command, loss, parameters):
    random = np.random.default_rng(0)
    X = random.normal(size=(600, 1))
    y = np.exp((X[:, 0] + random.normal(size=len(X))) / 3)
    y = {"logistic": (y > 1) * 1, "softmax": np.digitize(y, [0.8, 1.2])}.get(loss["loss"], y)
    pd.DataFrame({"x": X[:, 0], "y": y}).to_csv("train.csv", index=False)
    job = {"data": {"train": "train.csv", "label": "y"}, "model": {"kind": "gbdt", "trees": 10, "leaves": 4, **loss}}
    Path("job.yaml").write_text(json.dumps(job | {"optimizer": {"rate": 0.2}, "output": "out"}))
    command("train", "job.yaml")
    command("model", "export", "out", "--to=lightgbm", "--out=model.txt")
    booster = lightgbm.Booster(model_file="model.txt")
    assert booster.params.items() >= (parameters | {"learning_rate": 0.2}).items()
    assert booster.dump_model()["tree_info"][-1]["shrinkage"] == 0.2
    np.testing.assert_allclose(booster.refit(X, y, verbose=-1).predict(X), booster.predict(X), atol=0.1)
