"""Grows one dimension of the data or the model at a time by factors of ten, to find where a job's cost jumps."""

import argparse
import json
import re
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pyarrow as pa

import capped
from generators import documents, events, table, write

MOST_GROWTH = 13  # of the time and the memory, for ten times the size
MODELS: dict[str, dict[str, Any]] = {"gam": {"kind": "logistic", "gam": True}}
TABULAR, TOPICS = "logistic gam gbdt fm mlp", "lsi lda nmf"


@dataclass(frozen=True)
class Series:
    dimension: str
    first: int  # the smallest size
    kinds: str
    generate: Callable[..., pa.Table]
    rows: int = 0  # unless the rows are what grows
    fewer_steps: int = 0  # for a series whose third size would take about an hour


SERIES = [
    Series("rows", 3000, TABULAR, table),
    Series("columns", 50, TABULAR, table, 2000),
    Series("columns", 20, "logistic", table, 200_000),  # in one row group, with a large dictionary for each column
    Series("vector", 30, "logistic", table, 20_000),
    Series("classes", 10, "softmax mlp", table, 10_000),
    Series("classes", 10, "gbdt", table, 10_000, fewer_steps=1),
    Series("categories", 10_000, TABULAR, table, 300_000),
    Series("files", 100, "logistic gbdt", table, 50_000),
    Series("rows", 1000, f"softmax {TOPICS}", documents),
    Series("classes", 10, "softmax", documents, 30_000),
    Series("terms", 10_000, f"softmax {TOPICS}", documents, 50_000),
    Series("length", 1000, f"softmax {TOPICS}", documents, 200),
    Series("topics", 10, "lsi lda", documents, 3000),
    Series("topics", 3, "nmf", documents, 3000),
    Series("rows", 20_000, "als", events),
    Series("users", 10_000, "als", events, 500_000),
    Series("items", 10_000, "als", events, 500_000),
]


def job_of(series: Series, kind: str, size: int, folder: Path) -> dict[str, Any]:
    data: dict[str, Any] = {"train": str(folder)}
    if series.generate is events:
        data |= {"user": "user", "item": "item"}
    elif kind not in TOPICS.split():
        data["label"] = "y"
    if series.generate is documents:
        data["text"] = {"field": "text"}
    if series.dimension == "vector":
        data["features"] = [{"numeric": "embedding"}]
    model = MODELS.get(kind, {"kind": kind})
    if kind in TOPICS.split():
        model["topics"] = size if series.dimension == "topics" else 10
    return {"data": data, "model": model}


def measure(series: Series, kind: str, size: int, work: Path, o: argparse.Namespace) -> capped.Cost:
    folder = work / str(size)
    if not folder.exists():
        shape = {"rows": series.rows, series.dimension: size}
        shape.pop("topics", None)
        files = shape.pop("files", 1)
        write(series.generate(**shape), folder, files)
    with tempfile.TemporaryDirectory(dir=work) as directory:
        job, log = Path(directory) / "job.yaml", Path(directory) / "log"
        job.write_text(json.dumps(job_of(series, kind, size, folder) | {"output": "out"}))
        cost = capped.run([str(o.parley), "train", str(job)], log, int(o.memory * 2**30), o.core, o.timeout)
        if cost.failure or o.verbose:
            print(log.read_text(), file=sys.stderr, flush=True)
        return cost


def run(series: Series, kind: str, work: Path, o: argparse.Namespace) -> None:
    """Prints one row. A cost that has grown too much is bold, and a failure ends the series."""
    cells, before = [], None
    for size in (series.first * 10**step for step in range(o.steps - series.fewer_steps)):
        cost = measure(series, kind, size, work, o)
        cell = f"{size:,}: {cost.processor:.1f} s, {cost.memory / 1e9:.2f} GB"
        if cost.failure:
            cells.append(f"**{cell}, {cost.failure}**")
            break
        growth = max(cost.processor / before.processor, cost.memory / max(1, before.memory)) if before else 1
        cells.append(f"**{cell}**" if growth > MOST_GROWTH else cell)
        before = cost
    print("|", " | ".join([series.generate.__name__, series.dimension, kind, *cells]), "|", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("only", nargs="?", default="", help="a pattern for names such as table/columns/gbdt")
    parser.add_argument("--steps", type=int, default=3, help="the number of sizes (default: 3)")
    capped.add_options(parser, memory=4, timeout=900)
    o = parser.parse_args()
    o.work.mkdir(parents=True, exist_ok=True)
    for series in SERIES:
        with tempfile.TemporaryDirectory(dir=o.work) as work:
            for kind in series.kinds.split():
                if re.search(o.only, f"{series.generate.__name__}/{series.dimension}/{kind}"):
                    run(series, kind, Path(work), o)


if __name__ == "__main__":
    main()
