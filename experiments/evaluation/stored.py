"""Checks parley evaluate --predictions against scikit-learn, on predictions that no model of Parley has made."""

import tempfile
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pandas as pd
from common import evaluate, settings, table, train, write
from sklearn import metrics

Expected = Callable[[pd.DataFrame], dict[str, float]]
CLASSES = ["low", "mid", "top"]


def of_classes(y: pd.Series, predicted: pd.Series, average: str) -> dict[str, float]:
    precision, recall, f1, _ = metrics.precision_recall_fscore_support(y, predicted, average=average, zero_division=0)
    return {"accuracy": metrics.accuracy_score(y, predicted), "precision": precision, "recall": recall, "f1": f1}


def of_probabilities(f: pd.DataFrame) -> dict[str, float]:
    return of_classes(f.y, (f.p > 0.5).astype(int), "binary") | {
        "logloss": metrics.log_loss(f.y, f.p, sample_weight=f.w),
        "auc": metrics.roc_auc_score(f.y, f.p),
        "weighted_auc": metrics.roc_auc_score(f.y, f.p, sample_weight=f.w),
        "pr_auc": metrics.average_precision_score(f.y, f.p),
    }


def of_class_probabilities(f: pd.DataFrame) -> dict[str, float]:
    p = f[[f"p_{name}" for name in CLASSES]].to_numpy()
    logloss = metrics.log_loss(f.y, p, sample_weight=f.w, labels=CLASSES)
    return of_classes(f.y, pd.Series(np.array(CLASSES)[p.argmax(axis=1)]), "macro") | {"logloss": logloss}


def of_numbers(f: pd.DataFrame) -> dict[str, float]:
    return {
        "mse": metrics.mean_squared_error(f.y, f.p, sample_weight=f.w),
        "mae": metrics.mean_absolute_error(f.y, f.p, sample_weight=f.w),
        "r2": metrics.r2_score(f.y, f.p, sample_weight=f.w),
    }


def of_counts(f: pd.DataFrame) -> dict[str, float]:
    return {"poisson_deviance": metrics.mean_poisson_deviance(f.y / f.e, f.p / f.e, sample_weight=f.w * f.e)}


def of_amounts(f: pd.DataFrame) -> dict[str, float]:
    return {
        "tweedie_deviance": metrics.mean_tweedie_deviance(f.y, f.p, sample_weight=f.w, power=1.5),
        "d2": metrics.d2_tweedie_score(f.y, f.p, sample_weight=f.w, power=1.5),
    }


def of_quantiles(f: pd.DataFrame) -> dict[str, float]:
    return {"pinball_loss": metrics.mean_pinball_loss(f.y, f.p, sample_weight=f.w, alpha=0.8)}


def with_predictions(rng: np.random.Generator, f: pd.DataFrame, form: str) -> pd.DataFrame:
    """Returns the rows without their features, and with made-up predictions. Probabilities have many ties."""
    signal = f.a + rng.normal(size=len(f))
    rows = f[["y", "w", "e"]].assign(day=rng.integers(1, 4, len(f)))
    if form == "class probabilities":
        p = rng.dirichlet([1, 1, 1], len(f))
        return rows.assign(**{f"p_{name}": p[:, k] for k, name in enumerate(CLASSES)})
    forms = {
        "probability": (1 / (1 + np.exp(-signal))).round(2).clip(0.01, 0.99),
        "two classes": (signal > 0).astype(int),
        "classes": np.array(CLASSES)[np.digitize(signal, [-1, 1])],
        "number": 10 + 3 * signal,
        "mean": f.e * np.exp(signal / 2),
    }
    return rows.assign(p=forms[form])


CASES: list[tuple[str, dict[str, object], str, Expected]] = [
    ("binary", {"kind": "logistic"}, "probability", of_probabilities),
    ("binary", {"kind": "hinge"}, "two classes", lambda f: of_classes(f.y, f.p, "binary")),
    ("classes", {"kind": "softmax"}, "classes", lambda f: of_classes(f.y, f.p, "macro")),
    ("classes", {"kind": "gbdt", "loss": "softmax", "trees": 3}, "class probabilities", of_class_probabilities),
    ("number", {"kind": "linear"}, "number", of_numbers),
    ("number", {"kind": "quantile", "quantile": 0.8}, "number", of_quantiles),
    ("count", {"kind": "poisson"}, "mean", of_counts),
    ("count", {"kind": "tweedie"}, "mean", of_amounts),
]


def main(folder: Path) -> None:
    rng = np.random.default_rng(1)
    for task, model, form, expected in CASES:
        roles = {"weight": "w"} | ({"exposure": "e"} if model["kind"] == "poisson" else {})
        trained = train(folder / "model", settings(write(table(rng, 500, task), folder / "train.csv"), roles), model)
        rows = with_predictions(rng, table(rng, 3000, task), form)
        errors = []
        for suffix in ".csv", ".parquet", ".jsonl":
            column = "p_*" if form == "class probabilities" else "p"
            result = evaluate(trained, write(rows, folder / f"rows{suffix}"), "--predictions", column, "--by", "day")
            parts = [(result, rows), *((s, rows[rows.day == int(s["value"])]) for s in result["segments"])]
            for got, some in parts:
                errors += [abs(got["metrics"][name] - x) / max(1, abs(x)) for name, x in expected(some).items()]
        print(f"{model['kind']:9}{form:20}{len(errors):4} values, largest error {max(errors):.1e}")
        assert max(errors) < 1e-6


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name:
        main(Path(name))
