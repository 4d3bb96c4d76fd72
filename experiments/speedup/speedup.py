#!/usr/bin/env python3
"""Measures how much faster default jobs get on a cluster. README.md describes the method."""

import argparse
import importlib.util
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

sys.path.extend(str(Path(__file__).resolve().parents[1] / name) for name in ("sharding", "als"))

import distributed_lightgbm
import mllib
import rack
import results
from cluster import Failed
from workloads import WORKLOADS

Options = argparse.Namespace
HERE = Path(__file__).resolve().parent
IDLE_JOBS = "default", "als", "logistic-12m", "wide_deep", "gbdt-clicks", "fm", "lsi", "lda"


def data_of(options: Options, kind: str) -> Path:
    """Returns the path that the user has given for a kind, or else generates its data."""
    if given := dict(options.data_path).get(kind):
        return Path(given)
    options.work.mkdir(parents=True, exist_ok=True)
    return WORKLOADS[kind].generate(options.work, max(1, round(WORKLOADS[kind].rows * options.scale)))


def train_alone(parley: Path, job: list[str], cores: int = 1) -> tuple[float, float, dict[str, Any]]:
    """Trains in one process with an empty cache, and returns the processor and elapsed seconds, and the report."""
    with tempfile.TemporaryDirectory() as directory:
        environment = dict(os.environ, GOMAXPROCS=str(cores), XDG_CACHE_HOME=directory)
        command, before = [str(parley), "train", *job, f"output={directory}/out"], os.times()
        done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Failed(f"{parley} has failed:\n{done.stderr}")
        after = os.times()
        seconds = after.children_user + after.children_system - before.children_user - before.children_system
        return seconds, after.elapsed - before.elapsed, json.loads(Path(directory, "out/report.json").read_text())


def train_on_rack(options: Options, job: list[str], keep: Path | None = None) -> rack.Outcome:
    shape = [f"--nodes={options.nodes}", f"--share={options.share}", "--seconds=3600"]
    outcome = rack.train(rack.parse_options([str(options.parley), *shape, "--", *job]), keep)
    if outcome.code != 0:
        raise Failed(f"the job has failed on the rack, with exit code {outcome.code}")
    return outcome


def measure(options: Options) -> None:
    for kind in options.kinds:
        with tempfile.TemporaryDirectory() as directory:
            job = WORKLOADS[kind].arguments(data_of(options, kind), Path(directory))
            seconds, _, alone = train_alone(options.parley, job)
            print(f"{kind}, one process: {seconds:.1f} processor seconds, {alone['metrics']}", flush=True)
            outcome = train_on_rack(options, job)
        if outcome.report["model_sha256"] != alone["model_sha256"]:
            raise Failed(f"{kind} has another hash on the rack than in one process")
        times = seconds / options.share, outcome.seconds
        moved = sum(outcome.report["bytes"].values())
        results.append(options.results, results.Result(kind, *times, moved / 1e6, max(outcome.link_bytes) / 1e6))


def measure_idle_time(options: Options) -> None:
    """Prints for how long cores are idle in each job. Any other work on the machine would count as idle time."""
    available = sorted(os.sched_getaffinity(0))
    if len(available) < options.cores:
        raise Failed(f"this machine has only {len(available)} cores: lower --cores")
    os.sched_setaffinity(0, available[: options.cores])
    paths = {kind: data_of(options, kind) for kind in options.kinds or IDLE_JOBS}
    print("| job | processor | idle | share |\n| --- | --- | --- | --- |")
    shares = []
    for kind, path in paths.items():
        os.sync()  # or the job would wait for the disk to write the files of others
        with tempfile.TemporaryDirectory() as directory:
            job = WORKLOADS[kind].arguments(path, Path(directory))
            processor, elapsed, _ = train_alone(options.parley, job, options.cores)
        idle = options.cores * elapsed - processor
        shares.append(idle / processor)
        print(f"| {kind} | {processor:.1f} s | {idle:.1f} s | {shares[-1]:.1%} |", flush=True)
    print(f"| mean | | | {statistics.mean(shares):.1%} |")


def test_loss(options: Options, output: Path) -> float:
    command = [options.parley, "evaluate", output, options.test, "--json"]
    return float(json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)["metrics"]["logloss"])


def compare_with_lightgbm(options: Options) -> None:
    workload, path = WORKLOADS[options.kind], data_of(options, options.kind)
    with tempfile.TemporaryDirectory() as directory:
        outcome = train_on_rack(options, workload.arguments(path, Path(directory)), Path(directory, "out"))
        loss, link = test_loss(options, Path(directory, "out")), max(outcome.link_bytes) / 1e6
        print(f"Parley: {outcome.seconds:.0f} s, {link:.0f} MB on the busiest link, test loss {loss:.4f}", flush=True)
        limits = [rack.Limits(2, options.share)] * options.nodes
        print("LightGBM:", distributed_lightgbm.measure(workload, path, options.test, limits, Path(directory)))


def compare_with_spark(options: Options) -> None:
    workload = WORKLOADS[options.kind]
    if options.kind != "lsi" and not options.test:
        raise Failed(f"{options.kind} needs --test")
    if not importlib.util.find_spec("pyspark") or not shutil.which("java"):
        raise Failed("this command needs pyspark and Java")
    path = data_of(options, options.kind)
    order = workload.data | workload.model | {"path": str(path), "test": str(options.test)}
    order |= {key: getattr(options, key) for key in ("bits", "l2", "iterations", "topics", "terms", "tolerance")}
    with tempfile.TemporaryDirectory() as directory:
        job, output = workload.arguments(path, Path(directory)), Path(directory, "out")
        if options.kind == "lsi":
            job += [f"model.topics={options.topics}", f"data.text.max_terms={options.terms}"]
            job += ["data.text.min_df=2", "data.text.max_df=0.5"]  # as in mllib.lsi
        outcome = train_on_rack(options, job, output)
        if options.kind == "lsi":
            values = [topic["singular_value"] for topic in outcome.report["topics"]]
            quality = mllib.spectrum(values, outcome.report["rows"], outcome.report["columns"])
        else:
            quality = f"test loss {test_loss(options, output):.4f}"
    link = max(outcome.link_bytes) / 1e6
    print(f"Parley: {outcome.seconds:.0f} s, {link:.0f} MB on the busiest link, {quality}", flush=True)
    print("Spark:", mllib.measure(order, options.nodes, options.share))


def report(options: Options) -> None:
    print(results.table(results.read(options.results)))


def absolute(text: str) -> Path:
    return Path(text).resolve()


def program(text: str) -> Path:
    if found := shutil.which(text):
        return absolute(found)
    raise argparse.ArgumentTypeError(f"{text} is no program: give the path of the parley binary")


def kind_and_path(text: str) -> tuple[str, Path]:
    kind, _, path = text.partition("=")
    if kind not in WORKLOADS or not path or not Path(path).exists():
        raise argparse.ArgumentTypeError(f"write KIND=PATH, with a path that exists and one of {', '.join(WORKLOADS)}")
    return kind, absolute(path)


def parse_options() -> Options:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True)
    measured = commands.add_parser("measure", help="run jobs in one process and on the rack, and append the results")
    reported = commands.add_parser("report", help="print the table of the results")
    rival = commands.add_parser("lightgbm", help="run boosted trees on the rack, with Parley and with LightGBM")
    spark = commands.add_parser("spark", help="run logistic or lsi on the rack, with Parley and with Spark MLlib")
    idle = commands.add_parser("idle", help="run jobs in one process, and print for how long cores are idle")
    idle.set_defaults(run=measure_idle_time)
    idle.add_argument("kinds", nargs="*", choices=WORKLOADS, metavar="KIND", help=f"default: {', '.join(IDLE_JOBS)}")
    idle.add_argument("--cores", type=int, default=2)
    for command, run in (measured, measure), (reported, report), (rival, compare_with_lightgbm):
        command.set_defaults(run=run)
    spark.set_defaults(run=compare_with_spark)
    measured.add_argument("kinds", nargs="+", choices=WORKLOADS, metavar="KIND", help=", ".join(WORKLOADS))
    rival.add_argument("kind", choices=[kind for kind in WORKLOADS if kind.startswith("gbdt")])
    rival.add_argument("--test", type=absolute, required=True, help="a Parquet file with other rows of the same table")
    spark.add_argument("kind", choices=[kind for kind in WORKLOADS if kind.startswith(("logistic", "lsi"))])
    spark.add_argument("--test", type=absolute, help="logistic: a Parquet file with other rows of the same table")
    spark.add_argument("--bits", type=int, default=19, help="logistic: Spark hashes into 2 to this power of columns")
    spark.add_argument("--l2", type=float, default=6e-5, help="logistic: Spark's regParam")
    spark.add_argument("--iterations", type=int, default=30, help="logistic: Spark's maxIter")
    spark.add_argument("--topics", type=int, default=100, help="lsi: the singular values, for both")
    spark.add_argument("--terms", type=int, default=100_000, help="lsi: the most terms, for both")
    spark.add_argument("--tolerance", type=float, default=1e-3, help="lsi: that of Spark's ARPACK")
    for command in measured, rival, spark:
        command.add_argument("--nodes", type=int, default=8)
        command.add_argument("--share", type=float, default=0.1, help="a node's share of a core")
    for command in measured, rival, spark, idle:
        add = command.add_argument
        add("--parley", type=program, default="parley", help="the binary")
        add("--work", type=absolute, default="work", help="the directory for generated data")
        add("--data-path", type=kind_and_path, action="append", default=[], metavar="KIND=PATH", help="existing data")
        add("--scale", type=float, default=1, help="the share of the rows to generate")
    for command in measured, reported:
        command.add_argument("--results", type=absolute, default=HERE / "results.tsv")
    return parser.parse_args()


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that nodes are removed
    try:
        options.run(options)
    except (Failed, FileNotFoundError) as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    main()
