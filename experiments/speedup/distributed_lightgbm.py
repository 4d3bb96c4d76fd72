"""Runs LightGBM with tree_learner=data on the rack.

Each rank is a process that runs this file. It reads its share of the rows, bins them and trains. Starting Python is
timed apart. Numbering the categories, which LightGBM leaves to the user, is not timed.
"""

import json
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

import rack
from cluster import Failed
from workloads import Workload

# Parley's defaults for more than 500,000 rows, in a job that sets model.trees.
SETTINGS = {"objective": "binary", "num_leaves": 255, "learning_rate": 0.1, "min_data_in_leaf": 20, "lambda_l2": 1}
MOST_CATEGORIES = 1 << 16  # of a column; the rarer ones are missing values


def number_categories(files: list[Path]) -> dict[str, list[str]]:
    """Returns the categories of each column of strings, the most frequent first."""
    categories = {}
    for field in pq.read_schema(files[0]):
        if pa.types.is_string(field.type):
            counts = pc.value_counts(pq.read_table(files, columns=[field.name])[0].drop_null())
            order = np.argsort(-counts.field("counts").to_numpy(), kind="stable")[:MOST_CATEGORIES]
            categories[field.name] = counts.field("values").take(order).to_pylist()
    return categories


def read_share(files: list[str], rank: int, ranks: int) -> pa.Table:
    """Returns one of several equal runs of the rows. It reads only the files that have some of them."""
    ends = np.cumsum([pq.read_metadata(file).num_rows for file in files])
    first, last, parts = ends[-1] * rank // ranks, ends[-1] * (rank + 1) // ranks, []
    for file, start, end in zip(files, [0, *ends], ends, strict=False):
        if start < last and end > first:
            parts.append(pq.ParquetFile(file).read(use_threads=False)[max(0, first - start) : last - start])
    return pa.concat_tables(parts)


def features(table: pa.Table, order: dict[str, Any]) -> tuple[Any, list[int]]:
    """Returns the matrix of a table's features, and its columns that are categorical."""
    names, categories = [name for name in table.column_names if name != order["label"]], order["categories"]
    rows = np.empty((len(table), len(names)), np.float32, order="F")
    for i, name in enumerate(names):
        column = pc.index_in(table[name], pa.array(categories[name])) if name in categories else table[name]
        rows[:, i] = column.to_numpy()
    return rows, [names.index(name) for name in categories]


def train_rank(order: dict[str, Any], rank: int) -> None:
    import lightgbm  # the other commands do not need it

    pa.set_cpu_count(1)
    print(flush=True)
    while not Path(order["directory"], "start").exists():
        time.sleep(0.1)
    machines = order["machines"]
    table = read_share(order["files"], rank, len(machines))
    rows, categorical = features(table, order)
    settings = SETTINGS | {"num_threads": 1, "verbose": -1, "tree_learner": "data", "pre_partition": True}
    settings |= {"num_machines": len(machines), "machines": ",".join(machines), "local_listen_port": rack.PORT}
    dataset = lightgbm.Dataset(rows, table[order["label"]].to_numpy(), categorical_feature=categorical)
    booster = lightgbm.train(settings, dataset, order["trees"], keep_training_booster=True)
    if rank == 0:
        booster.save_model(Path(order["directory"], "model.txt"))


def test_loss(order: dict[str, Any], test: Path) -> float:
    import lightgbm

    table = pq.read_table(test)
    booster = lightgbm.Booster(model_file=Path(order["directory"], "model.txt"))
    p, labels = np.asarray(booster.predict(features(table, order)[0])), table[order["label"]].to_numpy()
    return float(-np.log(np.where(labels > 0, p, 1 - p)).mean())


def measure(workload: Workload, path: Path, test: Path, limits: list[rack.Limits], directory: Path) -> str:
    """Trains as many trees as the workload on the Parquet files in path, and describes the time, traffic and loss."""
    files = sorted(path.glob("*.parquet"))
    order = {"files": list(map(str, files)), "label": workload.data["label"], "trees": workload.model["trees"]}
    order |= {"categories": number_categories(files), "directory": str(directory)}
    with rack.rack(limits) as machines:
        order["machines"] = [f"{m.address}:{rack.PORT}" for m in machines]
        (directory / "order").write_text(json.dumps(order))
        environment = ["env", "PYTHONPATH=" + ":".join(sys.path), "OMP_NUM_THREADS=1", "OPENBLAS_NUM_THREADS=1"]
        launched = time.monotonic()
        for rank, m in enumerate(machines):
            m.start([*environment, sys.executable, __file__, f"{directory}/order", str(rank)], subprocess.PIPE, None)
        if not all(m.process.stdout and m.process.stdout.readline() for m in machines):
            raise Failed("a rank of LightGBM did not start")
        (directory / "start").touch()
        began = time.monotonic()
        while (codes := {m.process.poll() for m in machines}) != {0}:
            if any(codes):
                raise Failed("a rank of LightGBM has failed")
            time.sleep(0.2)
        seconds, link = time.monotonic() - began, max(m.link_bytes() for m in machines) / 1e6
    return (
        f"{seconds:.0f} s after {began - launched:.0f} s of start-up, {link:.0f} MB on the busiest link, "
        f"test loss {test_loss(order, test):.4f}"
    )


if __name__ == "__main__":
    train_rank(json.loads(Path(sys.argv[1]).read_text()), int(sys.argv[2]))
