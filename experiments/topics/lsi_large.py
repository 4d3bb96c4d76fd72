#!/usr/bin/env python3
"""Measures default topic models of a large text file with a document on each line. README.md describes the method."""

import argparse
import itertools
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np

sys.path.append(str(Path(__file__).resolve().parents[1] / "sharding"))

from cluster import PHASES, GigabitContainers, Job, train_command
from corpus import Planted
from other_tools import TOOLS

Options = argparse.Namespace


def generate(o: Options) -> None:
    source = Planted(o.topics, o.terms, seed=1)
    words = np.array([f"w{term}" for term in range(o.terms)], dtype=object)
    with o.text.open("w") as file:
        for part in source.parts(o.documents):
            for lo, hi in itertools.pairwise(part.indptr):
                tokens = source.random.permutation(np.repeat(part.indices[lo:hi], part.data[lo:hi]))
                print(" ".join(words[tokens]), file=file)


def first_documents(o: Options, work: Path) -> Job:
    """Copies them to where containers see them, and returns the job."""
    with o.text.open("rb") as lines, (work / "documents.txt").open("wb") as copy:
        copy.writelines(itertools.islice(lines, o.documents))
    return {"data": {"train": {"path": copy.name, "format": "text"}}, "model": {"kind": o.kind, "topics": o.topics}}


def measure(command: list[str], work: Path) -> tuple[float, float]:
    """Returns the CPU seconds and the peak MB of a command. BLAS gets one thread, since idle ones spin."""
    environment = os.environ | {"XDG_CACHE_HOME": str(work), "OMP_NUM_THREADS": "1", "OPENBLAS_NUM_THREADS": "1"}
    with (work / "log").open("w") as log, subprocess.Popen(command, env=environment, stdout=log, stderr=log) as child:
        _, status, usage = os.wait4(child.pid, 0)
    if status != 0:
        sys.exit((work / "log").read_text()[-2000:])
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def compare(o: Options, work: Path) -> None:
    ours, peak = measure(train_command(o.parley, first_documents(o, work), work, []), work)
    report = json.loads((work / "out/report.json").read_text())
    exact, residuals = (np.array([t[key] for t in report["topics"]]) for key in ("singular_value", "residual"))
    print(f"{report['rows']} documents, {report['columns']} terms, {report['epochs']} passes")
    print(f"Parley: {ours:.1f} CPU s, {peak:.0f} MB, largest residual {residuals.max():.1e}", flush=True)
    for tool in o.tools:
        arguments = [Path(__file__).with_name("other_tools.py"), tool, work / "documents.txt", o.topics, work / "x.npz"]
        theirs, peak = measure([sys.executable, *map(str, arguments)], work)
        errors = abs(np.load(work / "x.npz")["values"] / exact - 1)
        accuracy = f"error of the singular values: first {errors[0]:.1e}, largest {errors.max():.1e}"
        print(f"{tool}: {theirs:.1f} CPU s, {peak:.0f} MB, ratio {ours / theirs:.3f}, {accuracy}", flush=True)


class ScaledLinks(GigabitContainers):
    """A node has 1 Gbit/s for each core of its quota."""

    def megabits(self, role: str) -> float:
        return 1000 * self.quotas[role]


def scaling(o: Options, work: Path) -> None:
    job, runs = first_documents(o, work), []
    quotas = {"trainer": o.quota, "ps": 4 * o.quota, "coordinator": 4 * o.quota}
    for trainers in (4, 1):
        with ScaledLinks(o.parley, work, quotas) as cluster:
            run = cluster.train(trainers, job, [])
        runs.append(run)
        print(f"{trainers} trainers: {run.seconds:.1f} s, {run.report['epochs']} passes")
        for name in PHASES:
            phase = run.phases[name]
            cpu = ", ".join(f"{role} {max(phase.cpu[n] for n in run.nodes(role)):.1f}" for role in quotas)
            moved = max(phase.traffic[n] for n in run.nodes("trainer")) / 1e6
            print(f"  {name} {phase.seconds:.1f} s; CPU s: {cpu}; {moved:.0f} MB for a trainer", flush=True)
    if runs[0].report["model_sha256"] != runs[1].report["model_sha256"]:
        sys.exit("the models differ")
    print(f"speed-up {runs[1].seconds / runs[0].seconds:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=["generate", "compare", "scaling"])
    parser.add_argument("text", type=Path)
    parser.add_argument("--parley", type=lambda s: Path(s).resolve(), default="parley", help="the binary")
    parser.add_argument("--documents", type=int, default=1_000_000, help="to generate, or to use at most")
    parser.add_argument("--topics", type=int, default=200)
    parser.add_argument("--terms", type=int, default=200_000, help="for generate")
    parser.add_argument("--tools", nargs="*", choices=TOOLS, default=list(TOOLS), help="for compare")
    parser.add_argument("--kind", choices=["lsi", "lda"], default="lsi", help="for scaling")
    parser.add_argument("--quota", type=float, default=0.25, help="cores of each trainer, for scaling")
    o = parser.parse_args()
    if o.command == "generate":
        generate(o)
        return
    with tempfile.TemporaryDirectory() as work:
        {"compare": compare, "scaling": scaling}[o.command](o, Path(work))


if __name__ == "__main__":
    main()
