"""Estimates LightGBM with tree_learner=data on many nodes, in the same way as Parley's jobs.

Each rank is a process that runs this file. It reads its share of the files, bins them and trains. Two things are not
measured, in LightGBM's favor: starting Python, and numbering the categories, which LightGBM leaves to the user.
"""

import json
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from cluster import Failed, Job, free_port
from estimate import Process, confine, estimate
from shapes import Links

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


def train_rank(order: dict[str, Any], rank: int) -> None:
    import lightgbm  # only the ranks need it

    pa.set_cpu_count(1)
    categories, ports = {name: pa.array(values) for name, values in order["categories"].items()}, order["ports"]
    print(flush=True)
    sys.stdin.readline()  # the measurement starts

    files = np.array_split(order["files"], len(ports))[rank].tolist()
    table = pa.concat_tables(pq.ParquetFile(file).read(use_threads=False) for file in files)
    names = [name for name in table.column_names if name != order["label"]]
    rows = np.empty((len(table), len(names)), np.float32, order="F")
    for i, name in enumerate(names):
        rows[:, i] = (pc.index_in(table[name], categories[name]) if name in categories else table[name]).to_numpy()
    settings = SETTINGS | {"num_threads": 1, "verbose": -1}
    if len(ports) > 1:
        settings |= {"tree_learner": "data", "pre_partition": True, "num_machines": len(ports)}
        settings |= {"machines": ",".join(f"127.0.0.1:{port}" for port in ports), "local_listen_port": ports[rank]}
    categorical = [names.index(name) for name in categories]
    dataset = lightgbm.Dataset(rows, table[order["label"]].to_numpy(), categorical_feature=categorical)
    booster = lightgbm.train(settings, dataset, order["trees"], keep_training_booster=True)
    if rank == 0:
        booster.save_model(Path(order["directory"]) / "model.txt")
    (Path(order["directory"]) / f"done-{rank}").touch()
    sys.stdin.readline()  # the sockets stay open, so that their bytes can be read


def measure(job: Job, nodes: int, directory: Path) -> str:
    """Trains as many trees as a job of Parley on its Parquet files, and describes the time and the traffic."""
    files = sorted(Path(job["data"]["train"]["path"]).glob("*.parquet"))
    if len(files) < nodes:
        raise Failed(f"{nodes} ranks need a Parquet file each, but there are {len(files)}: raise --scale")
    order = {"files": list(map(str, files)), "label": job["data"]["label"], "trees": job["model"]["trees"]}
    order |= {"categories": number_categories(files), "directory": str(directory)}
    (directory / "order").write_text(json.dumps(order | {"ports": [free_port() for _ in range(nodes)]}))
    with ExitStack() as stack:
        ranks, pipe = [], subprocess.PIPE
        for rank in range(nodes):
            command = [sys.executable, __file__, str(directory / "order"), str(rank)]
            environment = {"PYTHONPATH": ":".join(sys.path), "OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"}
            child = subprocess.Popen(command, bufsize=0, stdin=pipe, stdout=pipe, env=environment, preexec_fn=confine)
            ranks.append(stack.enter_context(child))
            stack.callback(child.kill)
            assert child.stdout
            if not child.stdout.readline():
                raise Failed("a rank of LightGBM did not start")

        def running() -> bool:
            if any(child.poll() is not None for child in ranks):
                raise Failed("a rank of LightGBM has failed")
            return len(list(directory.glob("done-*"))) < nodes

        processes, links = [Process(child.pid, 1) for child in ranks], Links([child.pid for child in ranks])
        for child in ranks:
            assert child.stdin
            child.stdin.write(b"\n")
        total = estimate(processes, running)
        links.read()
    return (
        f"{total.seconds:.2f} s, {total.processor_seconds / total.seconds:.1f} busy, {total.processor_seconds:.1f} "
        f"processor seconds, {links.sent() / 1e6:.0f} MB moved, {links.busiest() / 1e6:.0f} MB on the busiest link"
    )


if __name__ == "__main__":
    train_rank(json.loads(Path(sys.argv[1]).read_text()), int(sys.argv[2]))
