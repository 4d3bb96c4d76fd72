"""Test Parley's features in combination. Run it in python/tests, with PARLEY set to the binary:

    python -m combinations [SEED [COUNT]] [--results FILE]
    python -m combinations SEED --cell logistic,csv,offset,warm [--shrink] [--keep DIR]

A job is a model, a format and some options. Jobs are chosen greedily to cover all pairs of these. Each is trained on a
small table with a known signal, in which ignoring an option costs accuracy, and then put to every use. A cell is one
job and one use, or one smallest refused combination. Its verdict is works, gap (refused, though a user would expect
it), meaningless (refused rightly) or FAULT (wrong, a crash, or a refusal that verdicts.py does not list).
The exit code is 0 only without faults.
"""

import argparse
import collections
import itertools
import json
import os
import sys
import tempfile
import warnings
from multiprocessing.pool import ThreadPool
from pathlib import Path

from .planner import Planner
from .run import attempt, shrink


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("seed", nargs="?", type=int, default=1)
    parser.add_argument("count", nargs="?", type=int, default=130, help="jobs to train")
    parser.add_argument("--cell", action="append", help="run only this job: MODEL,FORMAT,OPTION,...")
    parser.add_argument("--parallel", type=int, default=1, help="jobs at a time")
    parser.add_argument("--use", help="besides training and prediction, only this use")
    parser.add_argument("--shrink", action="store_true", help="drop options while a fault stays")
    parser.add_argument("--keep", help="with one --cell: a new directory for its files")
    parser.add_argument("--results", help="write all cells here, as JSON lines")
    a = parser.parse_args()
    cells, coverage = [], ""
    warnings.simplefilter("ignore")

    def record(cell):
        if cell["verdict"] == "FAULT":
            cell = shrink(a.seed, cell) if a.shrink and cell["use"] != "job file" else cell
            print(f"FAULT {cell['job']} [{cell['use']}] {cell['message']}", flush=True)
        elif a.cell and cell["use"] == "train":
            print(cell, flush=True)
        cells.append(cell)

    with tempfile.TemporaryDirectory() as folder:
        planner = None if a.cell else Planner(a.seed, folder, record)
        jobs = (
            [(m, f, o) for m, f, *o in (c.split(",") for c in a.cell)]
            if a.cell
            else (planner.next() for _ in range(a.count))
        )
        with ThreadPool(a.parallel) as pool:
            for cell in itertools.chain.from_iterable(
                pool.imap(lambda job: attempt(a.seed, *job, a.use, a.keep), jobs)
            ):
                record(cell)
    if a.results:
        Path(a.results).write_text("".join(json.dumps(cell) + "\n" for cell in cells))
    if planner:
        refused = {
            p for p in planner.all - planner.trained if p in planner.impossible or any(r <= p for r in planner.refused)
        }
        coverage = f"; of {len(planner.all)} pairs {len(planner.trained)} run and {len(refused)} refused"
        for (verdict, name), n in sorted(
            collections.Counter((c["verdict"], c["name"]) for c in cells if "name" in c).items()
        ):
            print(f"{verdict:12}{n:5}  {name}")
    n = collections.Counter(c["verdict"] for c in cells)
    print(
        f"seed {a.seed}: {sum(c['use'] == 'train' for c in cells)} jobs, {len(cells)} cells: "
        f"{n['works']} work, {n['gap']} refused though expected, "
        f"{n['meaningless']} refused rightly, {n['FAULT']} wrong or crashed{coverage}; "
        f"{sum(os.times()[:4]):.0f} CPU s"
    )
    return bool(n["FAULT"])


sys.exit(main())
