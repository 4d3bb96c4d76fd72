"""Trains Parley, LightGBM and XGBoost with the same trees, leaves and rate, each as a whole process.

python speed.py [NAME...]
"""

import json
import os
import subprocess
import sys
import tempfile
from typing import Any

import numpy as np
import pandas as pd

from datasets import DATASETS, prepare

PARLEY = os.environ.get("PARLEY", "parley")
TOOLS = os.environ.get("TOOLS", "parley lightgbm xgboost").split()
THREADS = int(os.environ.get("THREADS", "2"))


def read(path: str) -> tuple[Any, Any, Any]:
    """Returns features, labels and weights. Counts with an exposure become rates with a weight."""
    frame = pd.read_parquet(path)
    y = frame.pop("y")
    if "exposure" not in frame:
        return frame, y, None
    exposure = frame.pop("exposure")
    return frame, y / exposure, exposure


def fit(tool: str, name: str) -> None:
    directory, dataset = prepare(name), DATASETS[name]
    sys.modules["sklearn"] = None  # type: ignore[assignment]  # both would import it, which takes a second
    library, counts = __import__(tool), dataset.loss == "poisson"
    x, y, weight = read(f"{directory}/train.parquet")
    settings: dict[str, Any] = {"learning_rate": 0.1, "max_leaves": dataset.leaves, "nthread": THREADS}
    if tool == "lightgbm":
        settings |= {"objective": "poisson" if counts else "binary", "verbose": -1}
        rows = library.Dataset(x, y, weight=weight)
    else:
        settings |= {"objective": "count:poisson" if counts else "binary:logistic"}
        settings |= {"grow_policy": "lossguide", "max_depth": 0}
        rows = library.QuantileDMatrix(x, y, weight=weight, enable_categorical=True, nthread=THREADS)
    del x
    library.train(settings, rows, dataset.trees).save_model(f"{directory}/{tool}.ubj")


def test_loss(tool: str, directory: str) -> float:
    if tool == "parley":
        command = [PARLEY, "evaluate", "--json", f"{directory}/parley", f"{directory}/test.parquet"]
        metrics = json.loads(subprocess.check_output(command, stderr=subprocess.DEVNULL))["metrics"]
        return float(metrics.get("logloss", metrics.get("poisson_deviance")))
    model = __import__(tool).Booster(model_file=f"{directory}/{tool}.ubj")
    x, y, weight = read(f"{directory}/test.parquet")
    p = (model.predict(x) if tool == "lightgbm" else model.inplace_predict(x)).astype(float)
    if weight is not None:
        return float(2 * np.average(y * np.log(np.maximum(y, 1e-300) / p) - y + p, weights=weight))
    return float(-np.mean(np.log(np.maximum(np.where(y == 1, p, 1 - p), 1e-15))))


def measure(command: list[str]) -> str:
    """Runs a command with an empty cache, and returns its seconds, CPU seconds and peak megabytes."""
    with tempfile.TemporaryDirectory() as cache:
        environment = os.environ | {"XDG_CACHE_HOME": cache, "OMP_NUM_THREADS": str(THREADS)}
        timed = ["/usr/bin/time", "-f", "%e %U %S %M", *command]
        done = subprocess.run(timed, env=environment, capture_output=True, text=True, check=True)
    seconds, user, system, kilobytes = map(float, done.stderr.splitlines()[-1].split())
    return f"{seconds:.1f}\t{user + system:.1f}\t{kilobytes / 1024:.0f}"


def main(names: list[str]) -> None:
    print("table\ttool\tseconds\tcpu_seconds\tmegabytes\ttest_loss")
    for name in names:
        directory = prepare(name)
        for tool in TOOLS:
            command = [sys.executable, __file__, "fit", tool, name]
            if tool == "parley":
                command = [PARLEY, "train", "--force", f"{directory}/job.yaml"]
            print(name, tool, measure(command), f"{test_loss(tool, directory):.5g}", sep="\t", flush=True)


if __name__ == "__main__":
    if sys.argv[1:2] == ["fit"]:
        fit(*sys.argv[2:])
    else:
        main(sys.argv[1:] or list(DATASETS))
