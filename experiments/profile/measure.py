"""Measures what profiling adds to `parley train DATA`, and compares `parley data profile` with DuckDB's SUMMARIZE.

python measure.py --work FOLDER [--only numbers.parquet,strings] [--repeats 3] BINARY...

--only takes names of tables (numbers, integers, strings), formats (csv, parquet), files (numbers.csv) and tasks
(logistic, pca, profile). A measurement is made if it has one of the named files, and one of the named tasks.
"""

import argparse
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet

COLUMNS = 40
FILES = ["numbers.parquet", "numbers.csv", "integers.parquet", "strings.parquet", "strings.csv"]
TASKS = ["logistic", "pca", "profile"]
# It prints the CPU and wall seconds of the query alone, without the start of Python and the import.
SUMMARIZE = """
import duckdb, sys, time
connection = duckdb.connect(config={"threads": 1})
connection.execute("SET enable_progress_bar = false")
cpu, wall = time.process_time(), time.perf_counter()
connection.execute("SUMMARIZE SELECT * FROM " + sys.argv[1]).fetchall()
print(time.process_time() - cpu, time.perf_counter() - wall)
"""


def labelled(random: np.random.Generator, columns: dict[str, Any], score: Any) -> Any:
    return pa.table(columns | {"y": (score + random.logistic(size=len(score)) > 0).astype(np.int64)})


def numbers(random: np.random.Generator, rows: int) -> Any:
    x = random.normal(size=(COLUMNS, rows))
    return labelled(random, {f"x{j}": x[j] for j in range(COLUMNS)}, random.normal(0, 0.3, COLUMNS) @ x)


def integers(random: np.random.Generator, rows: int) -> Any:
    """Nearly all values differ, as ids do. With 12 digits they cannot be taken for dates or Unix times."""
    x = random.integers(10**11, 10**12, size=(COLUMNS, rows))
    score = random.normal(0, 1, COLUMNS) @ (x / 10**12 - 0.55)
    return labelled(random, {f"x{j}": x[j] for j in range(COLUMNS)}, score)


def strings(random: np.random.Generator, rows: int) -> Any:
    """Four columns have each of five numbers of possible values, from 3 to as many as there are rows."""
    columns, score = {}, np.zeros(rows)
    for j, values in enumerate([3, 30, 1000, max(rows // 10, 1), rows] * 4):
        words = random.integers(ord("a"), ord("z") + 1, size=(values, 10), dtype=np.uint8).view("S10").ravel()
        drawn = random.integers(values, size=rows)
        columns[f"s{j}"] = pa.array(words).cast(pa.string()).take(drawn)
        score += random.normal(0, 0.4, values)[drawn]
    return labelled(random, columns, score)


TABLES: dict[str, Callable[[np.random.Generator, int], Any]] = {t.__name__: t for t in (numbers, integers, strings)}


def generated(folder: Path, file: str, rows: int) -> Path:
    """Returns the path of a file, which it writes unless an earlier run has."""
    path = folder / str(rows) / file
    if not path.exists():
        path.parent.mkdir(parents=True, exist_ok=True)
        table, partial = TABLES[path.stem](np.random.default_rng(0), rows), path.with_suffix(".partial")
        if path.suffix == ".csv":
            pyarrow.csv.write_csv(table, partial, pyarrow.csv.WriteOptions(quoting_style="none"))
        else:
            pyarrow.parquet.write_table(table, partial, row_group_size=100_000)
        partial.rename(path)
    return path


@dataclass
class Command:
    """A command, and the least CPU and wall seconds of its runs. It runs in an empty folder, with an empty cache."""

    name: str
    arguments: list[str]
    one_core: bool = False
    times_itself: bool = False
    job: dict[str, Any] = field(default_factory=dict)  # written as job.yaml
    reference: Command | None = None  # the command by whose times this one's are divided
    cpu: float = float("inf")
    wall: float = float("inf")

    def run(self, work: Path) -> None:
        pin = ["taskset", "--cpu-list", str(max(os.sched_getaffinity(0)))] if self.one_core else []
        with tempfile.TemporaryDirectory(dir=work) as folder:
            Path(folder, "job.yaml").write_text(json.dumps(self.job))
            environment = os.environ | {"XDG_CACHE_HOME": folder} | ({"GOMAXPROCS": "1"} if self.one_core else {})
            cpu, wall = children_seconds(), time.perf_counter()
            done = subprocess.run(
                [*pin, *self.arguments], cwd=folder, env=environment, capture_output=True, text=True, check=False
            )
            cpu, wall = children_seconds() - cpu, time.perf_counter() - wall
        if done.returncode:
            raise SystemExit(f"{' '.join(self.arguments)}: exit code {done.returncode}\n{done.stderr}")
        if self.times_itself:
            cpu, wall = map(float, done.stdout.split())
        self.cpu = min(self.cpu, cpu)
        self.wall = min(self.wall, wall)

    def cells(self) -> list[str]:
        cells = [self.name, f"{self.cpu:.2f}", f"{self.wall:.2f}"]
        if not (other := self.reference):
            return cells
        return [*cells, f"{self.cpu / other.cpu:.2f}", f"{self.wall / other.wall:.2f}", other.name]


def children_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def training(binaries: dict[str, str], data: Path, kind: str) -> Iterator[Command]:
    if kind == "pca":
        # A job file has no kind pca. This is the model that the draft writes for many rows.
        flags = []
        job = {"data": {"train": str(data)}, "model": {"kind": "lsi", "center": True, "topics": COLUMNS}}
    else:
        flags = ["--label", "y"]
        job = {"data": {"train": str(data), "label": "y"}, "model": {"kind": kind}}
    for name, binary in binaries.items():
        job_file = Command(f"{name}: job file", [binary, "train", "job.yaml", "output=out"], job=job)
        yield job_file
        draft = [binary, "train", str(data), *flags, "--model", kind, "output=out"]
        yield Command(f"{name}: train DATA", draft, reference=job_file)


def profiling(binaries: dict[str, str], data: Path) -> Iterator[Command]:
    literal = "'" + str(data).replace("'", "''") + "'"
    duckdb = Command("DuckDB: one core", [sys.executable, "-c", SUMMARIZE, literal], one_core=True, times_itself=True)
    yield duckdb
    for name, binary in binaries.items():
        arguments = [binary, "data", "profile", str(data)]
        one_core = Command(f"{name}: one core", arguments, one_core=True, reference=duckdb)
        yield one_core
        yield Command(f"{name}: all cores", arguments, reference=one_core)


def selected(only: set[str]) -> Iterator[tuple[str, str]]:
    """Yields the files and tasks to measure. Strings have no principal components."""
    files = [file for file in FILES if only & {file, *file.split(".")}]
    tasks = [task for task in TASKS if task in only]
    for file in files or FILES:
        yield from ((file, task) for task in tasks or TASKS if not (task == "pca" and file.startswith("strings")))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("binaries", nargs="+", metavar="BINARY")
    parser.add_argument("--work", type=Path, required=True, help="keeps the generated tables")
    parser.add_argument("--rows", type=int, default=500_000)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--only", default="", help="separated by commas")
    args = parser.parse_args()
    only, work = set(filter(None, args.only.split(","))), args.work.resolve()
    if unknown := only - {*FILES, *TABLES, *TASKS, "csv", "parquet"}:
        parser.error(f"--only: unknown {', '.join(sorted(unknown))}")
    if args.repeats < 1 or args.rows < 1:
        parser.error("--repeats and --rows must be positive")
    binaries = {name: os.path.abspath(name) if os.sep in name else name for name in args.binaries}
    print("file", "task", "command", "cpu", "wall", "cpu_ratio", "wall_ratio", "ratio_to", sep="\t")
    for file, task in selected(only):
        data = generated(work, file, args.rows)
        commands = list(profiling(binaries, data) if task == "profile" else training(binaries, data, task))
        # The commands take turns, so that a change in the machine's load affects all of them.
        for command in commands * args.repeats:
            command.run(work)
        for command in commands:
            print(file, task, *command.cells(), sep="\t", flush=True)


if __name__ == "__main__":
    main()
