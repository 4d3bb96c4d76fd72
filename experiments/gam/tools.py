"""Trains each tool on the same files, and returns its test loss and the seconds that reading and training took."""

import json
import os
import resource
import subprocess
import time
from typing import Any

import numpy as np
import pandas as pd

from tables import Table

PARLEY = os.environ.get("PARLEY", "parley")
THREADS = int(os.environ.get("THREADS", "2"))
METRIC = {"linear": "mse", "poisson": "poisson_deviance", "logistic": "logloss", "softmax": "logloss"}


def clock() -> float:
    """Returns elapsed seconds or, with CLOCK=cpu, the CPU seconds of this process and its children."""
    if os.environ.get("CLOCK") != "cpu":
        return time.perf_counter()
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime


def write(directory: str, train: Any, test: Any) -> None:
    os.makedirs(directory, exist_ok=True)
    train.to_csv(f"{directory}/train.csv", index=False)
    test.to_csv(f"{directory}/test.csv", index=False)


def run(*args: str) -> str:
    done = subprocess.run((PARLEY, *args), capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(done.stderr)
    return done.stdout


def parley(directory: str, table: Table, gam: bool, **more: Any) -> tuple[float, float]:
    data = {"train": "train.csv", "label": "y"} | ({"exposure": table.exposure} if table.exposure else {}) | more
    name = "gam" if gam else "linear"
    with open(f"{directory}/{name}.yaml", "w") as f:
        json.dump({"data": data, "model": {"kind": table.kind, "gam": gam}, "output": name}, f)
    began = clock()
    run("train", "--force", f"{directory}/{name}.yaml")
    seconds = clock() - began
    metrics = json.loads(run("evaluate", "--json", f"{directory}/{name}", f"{directory}/test.csv"))["metrics"]
    return metrics[METRIC[table.kind]], seconds


def read(path: str, table: Table, like: Any = None) -> tuple[Any, Any, Any]:
    """Returns the features, the labels and the log of the exposure. like has the categories of the training rows."""
    frame = pd.read_csv(path)
    if table.time:
        times = pd.to_datetime(frame.pop(table.time)).dt
        frame = frame.assign(hour=times.hour, weekday=times.day_of_week, month=times.month)
    y, offset = frame.pop("y"), np.log(frame.pop(table.exposure).to_numpy()) if table.exposure else np.zeros(len(frame))
    for name in frame.select_dtypes(exclude="number"):
        known = frame[name].dropna().unique() if like is None else like[name].cat.categories
        frame[name] = pd.Categorical(frame[name].where(frame[name].isin(known)), categories=known)
    return frame, y, offset


def loss(kind: str, y: Any, predicted: Any, classes: Any) -> float:
    if kind == "linear":
        return float(np.mean((y - predicted) ** 2))
    if kind == "poisson":
        return float(2 * np.mean(y * np.log(np.maximum(y, 1e-300) / predicted) - y + predicted))
    return float(-np.mean(np.log(np.maximum(predicted[np.arange(len(y)), np.searchsorted(classes, y)], 1e-15))))


def peer(directory: str, table: Table, model: Any) -> tuple[float, float]:
    """Fits an estimator of LightGBM or InterpretML. Counts with an exposure are rates with a weight."""
    began = clock()
    x, y, offset = read(f"{directory}/train.csv", table)
    if table.exposure:
        model.fit(x, y / np.exp(offset), sample_weight=np.exp(offset))
    else:
        model.fit(x, y)
    seconds = clock() - began
    x, y, offset = read(f"{directory}/test.csv", table, x)
    if table.kind in ("logistic", "softmax"):
        return loss(table.kind, y.to_numpy(), model.predict_proba(x), model.classes_), seconds
    return loss(table.kind, y.to_numpy(), model.predict(x) * np.exp(offset), None) / np.exp(
        offset
    ).mean(), seconds  # a deviance is per unit of exposure


def lightgbm(directory: str, table: Table) -> tuple[float, float]:
    import lightgbm as lgb  # type: ignore[import-not-found,unused-ignore]

    if table.kind in ("logistic", "softmax"):
        return peer(directory, table, lgb.LGBMClassifier(verbose=-1, n_jobs=THREADS))
    return peer(
        directory,
        table,
        lgb.LGBMRegressor(objective="poisson" if table.kind == "poisson" else "l2", verbose=-1, n_jobs=THREADS),
    )


def ebm(directory: str, table: Table) -> tuple[float, float]:
    from interpret import glassbox  # type: ignore[import-not-found,unused-ignore]

    if table.kind in ("logistic", "softmax"):
        return peer(directory, table, glassbox.ExplainableBoostingClassifier(n_jobs=THREADS))
    return peer(
        directory,
        table,
        glassbox.ExplainableBoostingRegressor(
            objective="poisson_deviance" if table.kind == "poisson" else "rmse", n_jobs=THREADS
        ),
    )
