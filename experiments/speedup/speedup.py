#!/usr/bin/env python3
"""Measures how much faster default jobs get on many cores and nodes. README.md describes the method."""

import argparse
import shutil
import signal
import sys
import tempfile
from pathlib import Path

sys.path.extend(str(Path(__file__).resolve().parents[1] / name) for name in ("sharding", "als"))

import distributed_lightgbm
import estimate
import results
from cluster import Failed
from shapes import ConfinedCluster, Shape
from workloads import WORKLOADS

Options = argparse.Namespace
HERE = Path(__file__).resolve().parent


def data_of(options: Options, kind: str) -> Path:
    """Returns the path that the user has given for a kind, or else generates its data."""
    if given := dict(options.data_path).get(kind):
        return Path(given)
    options.work.mkdir(parents=True, exist_ok=True)
    return WORKLOADS[kind].generate(options.work, max(1, round(WORKLOADS[kind].rows * options.scale)))


def measure(options: Options) -> None:
    shapes = {name: Shape.parse(name) for name in options.shapes}
    jobs = {kind: WORKLOADS[kind].job(data_of(options, kind)) for kind in options.kinds}
    options.work.mkdir(parents=True, exist_ok=True)
    for kind, job in jobs.items():
        for name, shape in shapes.items():
            with ConfinedCluster(options.parley, options.work) as cluster:
                results.append(options.results, kind, name, cluster.measure(job, shape, options.set))


def measure_lightgbm(options: Options) -> None:
    for kind in options.kinds:
        job = WORKLOADS[kind].job(data_of(options, kind))
        if job["model"]["kind"] != "gbdt":
            raise Failed(f"{kind} is no job of boosted trees")
        with tempfile.TemporaryDirectory() as directory:
            result = distributed_lightgbm.measure(job, options.nodes, Path(directory))
        print(f"{kind}, LightGBM on {options.nodes} nodes: {result}", flush=True)


def report(options: Options) -> None:
    measured = results.Results.read(options.results)
    print(measured.table())
    options.results.with_name("speedup.svg").write_text(measured.chart())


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
    parser.add_argument("--check", action="store_true", help="try the estimate on programs whose time is known")
    commands = parser.add_subparsers()
    estimated = commands.add_parser("measure", help="estimate jobs, and append them to the results")
    reported = commands.add_parser("report", help="print the table of the results, and write speedup.svg beside them")
    rival = commands.add_parser("lightgbm", help="estimate distributed LightGBM on the data of a job of boosted trees")
    for command, run in (estimated, measure), (reported, report), (rival, measure_lightgbm):
        command.set_defaults(run=run)
    for command in estimated, rival:
        add = command.add_argument
        add("kinds", nargs="+", choices=WORKLOADS, metavar="KIND", help=", ".join(WORKLOADS))
        add("--work", type=absolute, default="work", help="the directory for generated data and temporary files")
        add("--data-path", type=kind_and_path, action="append", default=[], metavar="KIND=PATH", help="existing data")
        add("--scale", type=float, default=1, help="the share of the rows to generate")
    add = estimated.add_argument
    add("--parley", type=program, default="parley", help="the binary")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="override a key of the jobs")
    for command in estimated, reported:
        command.add_argument("--results", type=absolute, default=HERE / "results.tsv")
    estimated.add_argument("--shapes", nargs="+", default=[results.BASELINE, "16-cores", "16-nodes"])
    rival.add_argument("--nodes", type=int, default=16)
    options = parser.parse_args()
    if not options.check and "run" not in options:
        parser.error("give a command, or --check")
    return options


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that nodes are removed
    try:
        if options.check:
            estimate.check()
        if "run" in options:
            options.run(options)
    except (Failed, FileNotFoundError) as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    main()
