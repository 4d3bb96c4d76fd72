#!/usr/bin/env python3
"""Measures the quality and the cost of LDA and NMF. README.md describes the method."""

import argparse
import functools
import io
import json
import os
import signal
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import scipy.sparse

sys.path.append(str(Path(__file__).resolve().parents[1] / "sharding"))

import corpus
import plot
import score
from cluster import Cluster, Failed, Job, train_command
from peers import tfidf

Options = argparse.Namespace

PEERS = Path(__file__).with_name("peers.py")
ITERATIONS = {"tomotopy": 200, "gensim": 10, "scikit-learn": 10}
PARLEY_CURVE = [3, 6, 12, 25, 50]  # passes
PEER_CURVE = [0.125, 0.25, 0.5, 1]  # times a peer's iterations
NMF_ITERATIONS = 200  # scikit-learn's default

# A small process starts each command, because Linux counts the memory of a parent in the peak of its child.
TIMER = """
import resource, subprocess, sys, time
began = time.perf_counter()
code = subprocess.call(sys.argv[1:], stdout=sys.stderr)
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(time.perf_counter() - began, used.ru_utime + used.ru_stime, used.ru_maxrss * 1024 / 1e6)
sys.exit(code != 0)
"""


@dataclass(frozen=True)
class Fit:
    """A trained model and the cost of its process."""

    topics: Any
    vectors: Any  # W of the training documents, for NMF
    passes: int
    training: float  # wall seconds without start-up, reading and writing, as the tool measures them
    wall: float
    cpu: float
    megabytes: float

    def costs(self) -> list[str]:
        return [f"{self.wall:.2f}", f"{self.cpu:.2f}", f"{self.training:.2f}", f"{self.megabytes:.0f}"]


COSTS = ["wall s", "CPU s", "training s", "peak MB"]


def row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def header(*columns: str) -> None:
    print()
    row(*columns)
    row(*["---"] * len(columns))


def output_of(*command: object, cache: str) -> str:
    environment = {**os.environ, "XDG_CACHE_HOME": cache, "PYTHONDONTWRITEBYTECODE": ""}
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, env=environment)
    if done.returncode != 0:
        raise Failed(done.stderr[-2000:])
    return done.stdout


def measure(*command: object, cache: str) -> list[float]:
    """Returns the wall seconds, CPU seconds and peak megabytes of a process."""
    return [float(x) for x in output_of(sys.executable, "-S", "-c", TIMER, *command, cache=cache).split()]


def job_of(docword: Path, kind: str, topics: int, passes: int | None = None) -> Job:
    model = {"kind": kind, "topics": topics} | ({"passes": passes} if passes else {})
    weights = {"text": {"weight": "tfidf"}} if kind == "nmf" else {}
    return {"data": {"train": {"path": str(docword), "format": "uci-bow"}, **weights}, "model": model}


def median_fit(o: Options, fit: Callable[[str], Fit]) -> Fit:
    """Calls fit with an empty directory for each run, and returns the run with the median wall time."""
    fits = []
    for _ in range(o.runs):
        with tempfile.TemporaryDirectory(dir=o.work) as directory:
            fits.append(fit(directory))
    middle = statistics.median_low(fit.wall for fit in fits)
    return next(fit for fit in fits if fit.wall == middle)


def fit_parley(o: Options, job: Job) -> Fit:
    def fit(directory: str) -> Fit:
        costs = measure(*train_command(o.binary, job, Path(directory), o.set), cache=directory)
        out, vectors = Path(directory, "out"), None
        output_of(o.binary, "model", "export", out, "--to=npz", "--out", out / "model.npz", cache=directory)
        if job["model"]["kind"] == "nmf":
            lines = output_of(o.binary, "transform", out, job["data"]["train"]["path"], cache=directory)
            vectors = np.loadtxt(io.StringIO(lines), ndmin=2)
        report = json.loads((out / "report.json").read_text())
        with np.load(out / "model.npz") as arrays:
            return Fit(arrays["topics"], vectors, report["epochs"], report["seconds"]["train"], *costs)

    return median_fit(o, fit)


@functools.cache
def warm_up(tool: str, work: Path) -> None:
    """Runs a tool on a tiny corpus, since Python may take seconds to compile its modules for the first time."""
    corpus.write(work / "tiny.txt", [scipy.sparse.csr_matrix([[1, 2, 0], [0, 1, 2], [2, 0, 1]])])
    output_of(sys.executable, PEERS, tool, work / "tiny.txt", 2, 1, work / "tiny.npz", cache=str(work))


def fit_peer(o: Options, tool: str, docword: Path, topics: int, iterations: int) -> Fit:
    warm_up(tool, docword.parent)

    def fit(directory: str) -> Fit:
        out = Path(directory, "model.npz")
        costs = measure(sys.executable, PEERS, tool, docword, topics, iterations, out, cache=directory)
        with np.load(out) as arrays:
            return Fit(arrays["topics"], arrays.get("vectors"), int(arrays["passes"]), float(arrays["seconds"]), *costs)

    return median_fit(o, fit)


def peers(o: Options, docword: Path) -> None:
    train, test = corpus.load(o.data, o.corpus)
    print(f"{o.corpus}: {train.shape[0]} documents, {train.shape[1]} terms, {corpus.write(docword, [train])} tokens")
    iterations = {tool: o.iterations or ITERATIONS[tool] for tool in o.tools}
    header("topics", "tool", "passes", *COSTS, "perplexity", "NPMI", "Parley's share of the wall time")
    for k in o.topics:
        ours = fit_parley(o, job_of(docword, "lda", k))
        for tool in ["Parley", *o.tools]:
            fit = ours if tool == "Parley" else fit_peer(o, tool, docword, k, iterations[tool])
            quality = f"{score.perplexity(fit.topics, test):.1f}", f"{score.npmi(fit.topics, train):.4f}"
            row(k, tool, fit.passes, *fit.costs(), *quality, f"{ours.wall / fit.wall:.3f}")
    if o.curve:
        header("topics", "tool", "passes", *COSTS, "perplexity")
        panels = {f"{o.corpus}, {k} topics": curves(o, docword, test, k, iterations) for k in o.topics}
        o.curve.write_text(plot.figure(panels))


def curves(o: Options, docword: Path, test: corpus.Counts, k: int, iterations: dict[str, int]) -> plot.Curves:
    def point(tool: str, fit: Fit) -> tuple[float, float]:
        perplexity = score.perplexity(fit.topics, test)
        row(k, tool, fit.passes, *fit.costs(), f"{perplexity:.1f}")
        return fit.wall, perplexity

    points = {"Parley": [point("Parley", fit_parley(o, job_of(docword, "lda", k, n))) for n in o.passes]}
    for tool, usual in iterations.items():
        counts = sorted({max(1, round(factor * usual)) for factor in PEER_CURVE})
        points[tool] = [point(tool, fit_peer(o, tool, docword, k, n)) for n in counts]
    return points


def nmf(o: Options, docword: Path) -> None:
    train, _ = corpus.load(o.data, o.corpus)
    corpus.write(docword, [train])
    matrix = tfidf(train)
    header("topics", "tool", "passes", *COSTS, "error", "against scikit-learn", "share of its wall time")
    for k in o.topics:
        theirs = fit_peer(o, "scikit-learn-nmf", docword, k, NMF_ITERATIONS)
        reference = score.frobenius_error(matrix, theirs.vectors, theirs.topics)
        for tool, fit in ("scikit-learn", theirs), ("Parley", fit_parley(o, job_of(docword, "nmf", k))):
            error = score.frobenius_error(matrix, fit.vectors, fit.topics)
            ratios = f"{error / reference - 1:+.3%}", f"{fit.wall / theirs.wall:.3f}"
            row(k, tool, fit.passes, *fit.costs(), f"{error:.4f}", *ratios)


def planted(o: Options, docword: Path) -> None:
    source = corpus.Planted(o.topics, o.terms, o.seed)
    train = scipy.sparse.vstack(list(source.parts(o.documents)))
    kept = corpus.frequent_terms(train, o.min_df)
    test = source.draw(o.test_documents)[:, kept]
    print(f"{o.documents} documents, {len(kept)} terms, {corpus.write(docword, [train[:, kept]])} tokens")
    reference = score.perplexity(source.topics()[:, kept], test)
    header("tool", "passes", *COSTS, "perplexity", "of the planted topics", "difference")
    job = job_of(docword, "lda", o.topics)
    for tool in ["Parley", *o.tools]:
        fit = fit_parley(o, job) if tool == "Parley" else fit_peer(o, tool, docword, o.topics, ITERATIONS[tool])
        found = score.perplexity(fit.topics, test)
        row(tool, fit.passes, *fit.costs(), f"{found:.1f}", f"{reference:.1f}", f"{found / reference - 1:+.2%}")


def write_planted(o: Options, docword: Path, millions: float) -> int:
    """Writes about so many million tokens. Returns their number."""
    documents = round(millions * 1e6 / corpus.Planted.MEAN_TOKENS)
    return corpus.write(docword, corpus.Planted(o.topics, o.terms, o.seed).parts(documents))


def sizes(o: Options, docword: Path) -> None:
    header("M tokens", "passes", *COSTS, "wall ns per token and pass", "CPU ns", "training ns")
    for millions in o.tokens:
        tokens = write_planted(o, docword, millions)
        fit = fit_parley(o, job_of(docword, "lda", o.topics, o.passes))
        each = (f"{1e9 * seconds / tokens / fit.passes:.1f}" for seconds in (fit.wall, fit.cpu, fit.training))
        row(f"{tokens / 1e6:.2f}", fit.passes, *fit.costs(), *each)


def share(o: Options, docword: Path) -> None:
    print(f"{write_planted(o, docword, o.tokens)} tokens")
    traffic = "pushed MB per pass", "pulled MB per pass"
    header("kind", "trainers", "passes", "busiest CPU s", "ratio", "all trainers s", "server s", *traffic)
    for kind in o.kinds:
        hashes, first = set(), 0.0
        for trainers in o.trainers:
            with Cluster(o.binary, docword.parent) as cluster:
                run = cluster.train(trainers, job_of(docword, kind, o.topics, o.passes), o.set)
            hashes.add(run.report["model_sha256"])
            cpu, passes = [run.cpu(node) for node in run.nodes("trainer")], run.report["epochs"]
            first = first or max(cpu)
            sent = (run.report["bytes"][way] / passes / 1e6 for way in ("pushed", "pulled"))
            figures = max(cpu), max(cpu) / first, sum(cpu), run.cpu(*run.nodes("ps")), *sent
            row(kind, trainers, passes, *(f"{x:.2f}" for x in figures))
        if len(hashes) > 1:
            raise Failed(f"{kind}: the model hashes differ: {', '.join(sorted(hashes))}")


def parser() -> argparse.ArgumentParser:
    top = argparse.ArgumentParser(description=__doc__)
    commands = top.add_subparsers(required=True)

    def command(run: Callable[[Options, Path], None], summary: str, topics: int | list[int]) -> Callable[..., object]:
        p = commands.add_parser(run.__name__, help=summary, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
        p.set_defaults(run=run)
        add = p.add_argument
        add("binary", type=lambda s: Path(s).resolve(), help="the parley binary")
        add("--work", type=lambda s: Path(s).resolve(), help="directory for temporary files; by default TMPDIR")
        add("--set", action="append", default=[], metavar="KEY=VALUE", help="overrides a job key")
        if run is not share:
            add("--runs", type=int, default=1, help="runs of each process, of which the median is shown")
        if isinstance(topics, list):
            add("data", type=Path, help="directory with the subdirectories 20news and ap")
            add("--corpus", choices=["20news", "ap"], default="20news", help="which documents")
            add("--topics", nargs="+", type=int, default=topics, help="numbers of topics")
        else:
            add("--topics", type=int, default=topics, help="number of topics, both planted and fitted")
            add("--terms", type=int, default=200_003, help="size of the vocabulary")
            add("--seed", type=int, default=1, help="seed of the generator")
        return add

    add = command(peers, "LDA against other tools", [50, 200])
    add("--tools", nargs="*", choices=list(ITERATIONS), default=["tomotopy"], help="the other tools")
    add("--iterations", type=int, help=f"iterations of the other tools, instead of {ITERATIONS}")
    add("--curve", type=Path, metavar="SVG", help="also plots perplexity over seconds, which is slow")
    add("--passes", nargs="+", type=int, default=PARLEY_CURVE, help="Parley's passes in the plot")

    command(nmf, "NMF of tf-idf weights against scikit-learn", [50])

    add = command(planted, "perplexity against that of the planted topics", 200)
    add("--tools", nargs="*", choices=list(ITERATIONS), default=[], help="other tools")
    add("--documents", type=int, default=100_000, help="training documents")
    add("--test-documents", type=int, default=5000, help="test documents")
    add("--min-df", type=int, default=0, help="keeps only the terms of at least so many training documents")

    add = command(sizes, "time per token and peak memory", 100)
    add("--tokens", nargs="+", type=float, default=[1, 4, 16, 64], help="millions of tokens")
    add("--passes", type=int, default=5, help="model.passes")

    add = command(share, "CPU time of the busiest trainer, and bytes per pass", 100)
    add("--tokens", type=float, default=4, help="millions of tokens")
    add("--passes", type=int, default=5, help="model.passes")
    add("--trainers", nargs="+", type=int, default=[1, 4], help="numbers of trainers")
    add("--kinds", nargs="+", choices=["lda", "nmf"], default=["lda"], help="which to measure")
    return top


def main() -> None:
    o = parser().parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that a cluster's nodes are stopped
    names = (x.partition(":")[2].strip() for x in Path("/proc/cpuinfo").read_text().splitlines() if "model name" in x)
    print(f"{next(names, os.uname().machine)}, {len(os.sched_getaffinity(0))} cores, load {os.getloadavg()[0]:.1f}")
    try:
        with tempfile.TemporaryDirectory(dir=o.work) as work:
            o.run(o, Path(work, "docword.txt"))
    except Failed as e:
        sys.exit(f"failed: {e}")


if __name__ == "__main__":
    main()
