"""Measures whether a job file with only a label and a kind is as good as a draft, and compares two builds of Parley.

PYTHONPATH=../gam:../gbdt python job_files.py run --parley BINARY --work FOLDER [NAME or SET...] > new.tsv
PYTHONPATH=../gam:../gbdt python job_files.py compare old.tsv new.tsv

Each table is trained in three ways, the last two with the linear kind of its task and with gbdt:

  default   parley train DATA --label y
  draft     parley train DATA --label y --model KIND
  job       parley train JOB, which has only the data, the label and the kind

A loss is the test log loss or RMSE, and seconds are the CPU time of training with one thread and an empty cache.
"""

import argparse
import csv
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd

from categories import split, timed
from tablesets import SETS, Table

KEYS = ["table", "way", "model"]
COLUMNS = ["set", *KEYS, "loss", "seconds", "text", "extras", "error"]
RUNS = [("default", "chosen"), ("draft", "linear"), ("job", "linear"), ("draft", "gbdt"), ("job", "gbdt")]
# With these limits, all five runs of all tables take about eight minutes. Only grants has so many cells.
MAX_ROWS = 5_000
MAX_CELLS = 1_500_000
# A job file may have this much more loss than a draft.
TOLERANCE = 1.02


def write_split(folder: Path, table: Table, rows: int) -> None:
    """Writes train.csv and test.csv unless they exist. Every fifth row is for testing, and the others are sampled."""
    if (folder / "test.csv").exists():
        return
    frame = table.load().replace("\r", " ", regex=True)  # pandas would write it without quotes
    train, test = split(frame)
    train = sample(train, min(rows, MAX_CELLS // frame.shape[1]))
    if table.kind != "linear":
        test = test[test.y.isin(train.y)]
    folder.mkdir(parents=True, exist_ok=True)
    train.to_csv(folder / "train.csv", index=False)
    sample(test, 2 * rows).to_csv(folder / "test.tmp", index=False)
    (folder / "test.tmp").rename(folder / "test.csv")


def sample(frame: Any, rows: int) -> Any:
    """Keeps the order of the rows, from which Parley recognizes row numbers and dated tables."""
    return frame.sample(rows, random_state=1).sort_index() if len(frame) > rows else frame


def train(parley: str, folder: Path, way: str, kind: str, output: Path) -> float:
    arguments = [str(folder / "train.csv"), "--label", "y"]
    if way == "draft":
        arguments += ["--model", kind]
    elif way == "job":
        job = {"data": {"train": arguments[0], "label": "y"}, "model": {"kind": kind}}
        job_file = output.with_suffix(".yaml")
        job_file.write_text(json.dumps(job))
        arguments = [str(job_file)]
    shutil.rmtree(output, ignore_errors=True)
    with tempfile.TemporaryDirectory() as os.environ["XDG_CACHE_HOME"]:
        return timed(parley, "train", *arguments, f"output={output}")


def held_out_loss(parley: str, folder: Path, task: str, output: Path) -> float:
    command = [parley, "evaluate", "--json", str(output), str(folder / "test.csv")]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(done.stderr)
    metrics = json.loads(done.stdout)["metrics"]
    name = "rmse" if task == "linear" else "logloss"
    if name not in metrics:
        raise RuntimeError(f"the model has no {name}, but {', '.join(metrics)}")
    return float(metrics[name])


def extras(output: Path) -> str:
    """Returns what a draft has added that a job file gets only on request."""
    data = json.loads((output / "job.json").read_text())["data"]
    features = data.get("features", [])
    found = {
        "crosses": any("cross" in feature for feature in features),
        "transforms": any("bins" in f or set(f.get("transform", [])) - {"standardize"} for f in features),
        "words": "text" in data,
    }
    return ",".join(name for name, has in found.items() if has)


def measure(parley: str, folder: Path, table: Table, way: str, model: str) -> dict[str, str]:
    output = folder / f"{way}-{model}"
    try:
        seconds = train(parley, folder, way, table.kind if model == "linear" else model, output)
        loss = held_out_loss(parley, folder, table.kind, output)
    except RuntimeError as error:
        return {"error": str(error).strip().rpartition("\n")[2]}
    return {"loss": f"{loss:.6g}", "seconds": f"{seconds:.3f}", "extras": "" if way == "job" else extras(output)}


def run(args: argparse.Namespace) -> None:
    known = {*SETS, *(name for tables in SETS.values() for name in tables)}
    if unknown := set(args.names) - known:
        raise SystemExit(f"unknown tables or sets: {', '.join(sorted(unknown))}")
    writer = csv.DictWriter(sys.stdout, COLUMNS, delimiter="\t", lineterminator="\n")
    writer.writeheader()
    for group, tables in SETS.items():
        for name, table in tables.items():
            if name not in args.names and group not in args.names:
                continue
            folder = args.work.resolve() / f"{name}-{args.rows}"
            try:
                write_split(folder, table, args.rows)
            except FileNotFoundError as error:
                print(f"skipped {name}: {error}", file=sys.stderr)
                continue
            for way, model in RUNS:
                if way in args.ways.split(","):
                    row = {"set": group, "table": name, "way": way, "model": model, "text": str(table.text)}
                    writer.writerow(row | measure(args.parley, folder, table, way, model))
                    sys.stdout.flush()


def geometric_mean(ratios: Any) -> float:
    return float(np.exp(np.log(ratios).mean()))


def pair(ours: Any, theirs: Any, keys: list[str]) -> Any:
    """Returns the ratios of the runs that succeeded on both sides, with the extras of either side."""
    both = ours.merge(theirs, on=keys, suffixes=("", "_other")).dropna(subset=["loss", "loss_other"])
    marks = [
        ",".join(sorted({*row.extras.split(","), *row.extras_other.split(","), "text" if row.text else ""} - {""}))
        for row in both.itertuples()
    ]
    return both.assign(ratio=both.loss / both.loss_other, time=both.seconds / both.seconds_other, marks=marks)


def print_ratios(title: str, pairs: Any, worst: int) -> None:
    if pairs.empty:
        return
    print(f"\n{title}")
    groups = {"all": pairs, **dict(list(pairs.groupby("set")))}
    groups["no crosses or transforms"] = pairs[~pairs.marks.str.contains("crosses|transforms")]
    groups["nor text or words"] = pairs[pairs.marks == ""]
    for name, rows in groups.items():
        if len(rows):
            means = f"loss {geometric_mean(rows.ratio):.4f}, time {geometric_mean(rows.time):.2f}"
            print(f"  {name:<25} {len(rows):>2} tables: {means}, {(rows.ratio > TOLERANCE).sum()} lose over 2%")
    for row in pairs[pairs.ratio > 1].nlargest(worst, "ratio").itertuples():
        print(f"    {row.table:<12} {row.ratio:6.3f} = {row.loss:.4g} / {row.loss_other:.4g}  {row.marks}".rstrip())


def compare(args: argparse.Namespace) -> None:
    old, new = (pd.read_csv(path, sep="\t", dtype={"extras": str}).fillna({"extras": ""}) for path in args.results)
    for way, model in RUNS:
        runs = new[(new.way == way) & (new.model == model)]
        print_ratios(f"new / old: {way}, {model}", pair(runs, old, KEYS), args.worst)
    for model in ("linear", "gbdt"):
        job, draft = (new[(new.way == way) & (new.model == model)] for way in ("job", "draft"))
        print_ratios(f"job / draft, both new: {model}", pair(job, draft, ["table"]), args.worst)
    for name, results in (("old", old), ("new", new)):
        for row in results[results.loss.isna()].itertuples():
            print(f"\nfailed, and not in the means: {name} {row.table} {row.way} {row.model}: {row.error}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    modes = parser.add_subparsers(required=True)
    runner = modes.add_parser("run", help="train on the tables, and print a TSV")
    runner.add_argument("names", nargs="*", default=list(SETS), help=f"tables, or sets: {', '.join(SETS)}")
    runner.add_argument("--parley", default="parley")
    runner.add_argument("--work", type=Path, required=True, help="keeps the split tables and the latest models")
    runner.add_argument("--rows", type=int, default=MAX_ROWS, help="the most training rows of a table")
    runner.add_argument("--ways", default="default,draft,job")
    runner.set_defaults(mode=run)
    comparer = modes.add_parser("compare", help="print the ratios of two TSVs")
    comparer.add_argument("results", nargs=2, metavar="TSV", help="the old results, and then the new")
    comparer.add_argument("--worst", type=int, default=6, help="how many tables to list")
    comparer.set_defaults(mode=compare)
    args = parser.parse_args()
    args.mode(args)


if __name__ == "__main__":
    main()
