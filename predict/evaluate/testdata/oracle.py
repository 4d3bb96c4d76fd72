"""Writes oracle.json: the metrics of scikit-learn for some generated rows."""

import json
from pathlib import Path
from typing import Any

import numpy as np
from sklearn import metrics as sk

rng = np.random.default_rng(3)
ROWS = 60


def binary(name: str, margin: Any, y: Any, w: Any) -> dict[str, Any]:
    p = 1 / (1 + np.exp(-margin))
    m = {
        "logloss": sk.log_loss(y, p, sample_weight=w, labels=[0, 1]),
        "accuracy": sk.accuracy_score(y, p > 0.3),
        "precision": sk.precision_score(y, p > 0.3, zero_division=np.nan),
        "recall": sk.recall_score(y, p > 0.3, zero_division=np.nan),
        "f1": sk.f1_score(y, p > 0.3, zero_division=np.nan),
        "ece": np.abs(np.bincount(np.searchsorted(np.arange(1, 10) / 10, p), y - p)).sum() / ROWS,
        "weighted_ece": np.abs(np.bincount(np.searchsorted(np.arange(1, 10) / 10, p), w * (y - p))).sum() / w.sum(),
        "weighted_accuracy": sk.accuracy_score(y, p > 0.3, sample_weight=w),
        "mean_prediction": np.average(p, weights=w),
        "mean_label": np.average(y, weights=w),
    }
    if 0 < y.sum() < ROWS:
        for prefix, weights in [("", None), ("weighted_", w)]:
            m[prefix + "auc"] = sk.roc_auc_score(y, p, sample_weight=weights)
            m[prefix + "pr_auc"] = sk.average_precision_score(y, p, sample_weight=weights)
    return case(name, "classification", margin, y, w, m)


def numbers(kind: str, margin: Any, y: Any, w: Any) -> dict[str, Any]:
    p = margin if kind == "regression" else np.exp(margin)
    m = {"mae": sk.mean_absolute_error(y, p, sample_weight=w)}
    m |= {"mean_prediction": np.average(p, weights=w), "mean_label": np.average(y, weights=w)}
    mse = sk.mean_squared_error(y, p, sample_weight=w)
    m |= {"mse": mse, "rmse": mse**0.5, "r2": sk.r2_score(y, p, sample_weight=w)}
    if kind != "regression":
        m["poisson_deviance"] = sk.mean_poisson_deviance(y, p, sample_weight=w)
        m["d2"] = sk.d2_tweedie_score(y, p, sample_weight=w, power=1)
    return case(kind, kind, margin, y, w, m)


def case(name: str, kind: str, margin: Any, y: Any, w: Any, m: dict[str, float]) -> dict[str, Any]:
    rows = {"margins": margin.tolist(), "labels": y.tolist(), "weights": w.tolist()}
    return {"name": name, "kind": kind, **rows, "metrics": {k: v for k, v in m.items() if np.isfinite(v)}}


margin, w = rng.normal(size=ROWS).round(3), rng.integers(0, 8, ROWS) / 2
y = (margin + rng.logistic(size=ROWS) > 0).astype(int)
cases = [
    binary("plain", margin, y, w),
    binary("ties", margin.round(), y, w),
    binary("rare", margin - 2, np.isin(np.arange(ROWS), [5, 17]).astype(int), w + 1),
    binary("negatives", margin, 0 * y, w),
    binary("positives", margin, 0 * y + 1, w),
    numbers("regression", margin + 1000, 1000 + y, w),
    numbers("counts", margin, rng.poisson(np.exp(margin)), w),
]
Path(__file__).with_suffix(".json").write_text("[\n" + ",\n".join(map(json.dumps, cases)) + "\n]\n")
