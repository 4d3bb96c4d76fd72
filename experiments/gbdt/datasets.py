"""Writes the large tables as Parquet files, with the label y and every fifth row for testing."""

import dataclasses
import json
import os
from collections.abc import Callable
from typing import Any

import numpy as np
import pandas as pd

DATA = os.environ.get("DATA", "data")
WORK = os.environ.get("WORK", "work")


def flights() -> Any:
    frame = pd.read_csv(f"{DATA}/flights/flights-train.csv.gz")
    times = pd.to_datetime(frame.pop("date")).dt
    late = (frame.pop("delay") > 15).astype(int)
    return frame.assign(hour=times.hour + times.minute / 60, weekday=times.day_of_week, day=times.day_of_year, y=late)


def claims() -> Any:
    frame = pd.read_csv(f"{DATA}/freMTPL2/freMTPL2freq.csv.gz").drop(columns="IDpol")
    return frame.assign(y=frame.pop("ClaimNb").clip(upper=4), exposure=frame.pop("Exposure").clip(upper=1))


def connections() -> Any:
    frame = pd.read_csv(f"{DATA}/kddcup99/kddcup.data_10_percent.zst", header=None).add_prefix("x")
    return frame.assign(y=(frame.pop("x41") != "normal.").astype(int))


def generated(rows: int) -> Any:
    """Returns 30 numeric columns, of which 20 affect the label, alone and in pairs."""
    random = np.random.default_rng(1)
    x = random.standard_normal((30, rows), dtype=np.float32)
    margin = sum(np.sin(2 * x[i]) + x[i] * x[i + 10] for i in range(10)) / 2
    frame = pd.DataFrame({f"x{i}": column for i, column in enumerate(x)})
    return frame.assign(y=(random.logistic(size=rows) < margin).astype(int))


@dataclasses.dataclass(frozen=True)
class Dataset:
    load: Callable[[], Any]
    loss: str
    trees: int
    leaves: int


DATASETS = {
    "flights": Dataset(flights, "logistic", 400, 255),
    "freMTPL2": Dataset(claims, "poisson", 200, 31),
    "kddcup99": Dataset(connections, "logistic", 100, 31),
    "generated": Dataset(lambda: generated(6_250_000), "logistic", 100, 255),
    "tenth": Dataset(lambda: generated(625_000), "logistic", 100, 255),
}


def prepare(name: str) -> str:
    """Returns a directory with train.parquet, test.parquet and job.yaml."""
    directory, dataset = f"{WORK}/{name}", DATASETS[name]
    if os.path.exists(f"{directory}/job.yaml"):
        return directory
    os.makedirs(directory, exist_ok=True)
    frame = dataset.load()
    frame = frame.astype(dict.fromkeys(frame.select_dtypes(exclude="number"), "category"))
    test = np.arange(len(frame)) % 5 == 4
    frame[~test].to_parquet(f"{directory}/train.parquet", index=False)
    frame[test][:300_000].to_parquet(f"{directory}/test.parquet", index=False)
    data = {"train": "train.parquet", "label": "y"} | ({"exposure": "exposure"} if "exposure" in frame else {})
    model = {"kind": "gbdt", "loss": dataset.loss, "trees": dataset.trees, "leaves": dataset.leaves}
    with open(f"{directory}/job.yaml", "w") as f:
        json.dump({"data": data, "model": model, "optimizer": {"rate": 0.1}, "output": "parley"}, f)
    return directory
