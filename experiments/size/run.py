"""Measures default jobs on large tables, on one core with limited memory. README.md has the method."""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.parquet

sys.path.append(str(Path(__file__).resolve().parents[1] / "sharding"))

import capped
import tables
from cluster import Cluster, Job, train_command
from data import Dataset

CASES = ["logistic", "trees", "draft", "tsv", "nodes"]
LOGISTIC, TREES = {"kind": "logistic"}, {"kind": "gbdt", "trees": 30}
COLUMNS = ["job", "processor s", "R", "clock s", "memory GB", "scratch GB", "read GB", "written GB"]
COLUMNS += ["passes", "test loss", "hash"]
# Parley caches nothing of files that have only just changed, which would make the first job unlike the others.
SETTLE_SECONDS = 2


def print_row(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def reading_seconds(files: list[Path], core: int) -> float:
    """Returns R, the processor time in which pyarrow reads the files with one thread, on the core of the jobs."""
    command = ["taskset", "-c", str(core), sys.executable, str(Path(__file__).with_name("reading.py"))]
    return float(subprocess.check_output([*command, *map(str, files)]))


def vw_command(arguments: str) -> list[str]:
    program = "import sys, vowpalwabbit; vowpalwabbit.Workspace(sys.argv[1]).finish()"
    return [sys.executable, "-c", program, f"--quiet {arguments}"]


class Experiment:
    """Runs the cases on one table. Each prints a row for each binary."""

    def __init__(self, options: argparse.Namespace, work: Path, train: Dataset, test: Path) -> None:
        self.options, self.work, self.files, self.test = options, work, train.files, test
        self.folder = str(options.train or train.link(work / "train"))
        self.binaries = {"": options.parley} | ({", against": options.against} if options.against else {})
        self.reading = reading_seconds(self.files, options.core)
        self.failed = False

    def job(self, model: Any, train: str = "", test: Path | None = None) -> Job:
        return {
            "data": {"train": train or self.folder, "test": str(test or self.test), "label": "label"},
            "model": model,
        }

    def test_loss(self, predict: list[str]) -> str:
        """Returns the log loss of the probabilities that a command prints for the test rows."""
        printed = subprocess.run(predict, cwd=self.work, capture_output=True, check=True).stdout
        predicted = np.clip(np.array(printed.split(), dtype=float), 1e-15, 1 - 1e-15)
        labels = pyarrow.parquet.read_table(self.test, columns=["label"])["label"].to_numpy()
        return f"{-np.mean(np.log(np.where(labels == 1, predicted, 1 - predicted))):.5f}"

    def measure(self, name: str, command: list[str], inputs: list[Path]) -> list[str] | None:
        """Runs a command, and returns the first cells of its row. After a failure it prints them, and returns None."""
        o, log = self.options, self.work / "log"
        capped.forget(inputs)
        cost = capped.run(command, log, int(o.memory * 2**30), o.core, o.timeout)
        cells = [name, *(f"{x:.1f}" for x in (cost.processor, cost.processor / self.reading, cost.clock))]
        cells += [f"{size / 1e9:.2f}" for size in (cost.memory, cost.scratch, cost.read, cost.written)]
        if cost.failure or o.verbose:
            print(log.read_text(), file=sys.stderr, flush=True)
        if cost.failure:
            self.failed = True
            print_row(*cells, "", cost.failure, "")
            return None
        return cells

    def train(self, name: str, job: Job | None, inputs: list[Path]) -> None:
        """Trains a job, or without one the job that Parley drafts."""
        for suffix, binary in self.binaries.items():
            with tempfile.TemporaryDirectory(dir=self.work) as directory:
                out = Path(directory) / "out"
                if job:
                    command = train_command(binary, job, out.parent, [])
                else:
                    command = [str(binary), "train", self.folder, "--label", "label", f"output={out}"]
                if cells := self.measure(name + suffix, command + self.options.set, inputs):
                    report = json.loads((out / "report.json").read_text())
                    loss = self.test_loss([str(binary), "predict", str(out), str(self.test)])
                    print_row(*cells, report["epochs"], loss, report["model_sha256"][:12])

    def logistic(self) -> None:
        self.train("logistic", self.job(LOGISTIC), self.files)

    def trees(self) -> None:
        self.train("30 trees", self.job(TREES), self.files)

    def draft(self) -> None:
        self.train("train DATA --label", None, self.files)

    def tsv(self) -> None:
        with tempfile.TemporaryDirectory(dir=self.work) as folder:
            files = [tables.write_tsv(path, Path(folder) / f"{path.stem}.tsv") for path in self.files]
            test = tables.write_tsv(self.test, self.work / "test.tsv")
            time.sleep(SETTLE_SECONDS)
            self.train("logistic, tsv", self.job(LOGISTIC, folder, test), files)
        rows = tables.write_vw(self.files, self.work / "train.vw")
        tables.write_vw([self.test], self.work / "test.vw")
        command = vw_command("-d train.vw -b 24 --loss_function logistic -f model.vw")
        if cells := self.measure("Vowpal Wabbit", command, [rows]):
            print_row(*cells, 1, self.test_loss(vw_command("-t -i model.vw -d test.vw --link logistic -p stdout")), "")
        rows.unlink()

    def nodes(self) -> None:
        for suffix, binary in self.binaries.items():
            with Cluster(binary, self.work) as cluster:
                run = cluster.train_on(["trainer,ps"] * 4, self.job(LOGISTIC), self.options.set)
            report = run.report
            result = report["epochs"], f"{report['metrics']['test']['logloss']:.5f}", report["model_sha256"][:12]
            for number, node in enumerate(cluster.nodes):
                name = f"logistic, node {number} of 4" if number else "logistic, coordinator"
                seconds = sum(phase.cpu[node] for phase in run.phases.values())
                times = (f"{x:.1f}" for x in (seconds, seconds / self.reading, run.seconds))
                sizes = f"{run.memory[node] / 1e9:.2f}", "", "", f"{run.written[node] / 1e9:.2f}"
                print_row(name + suffix, *times, *sizes, *result)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("cases", nargs="*", default=CASES[:3], help=f"any of {', '.join(CASES)} (default: the first three)")
    add("--against", type=capped.absolute, help="another binary, which runs each job too")
    add("--table", choices=list(tables.TEST_FROM), default="clicks", help="the table to generate")
    add("--rows", type=float, default=4e6, help="its training rows (default: 4e6)")
    add(
        "--train",
        type=capped.absolute,
        help="a folder of Parquet files with a column 'label' of 0 and 1, in place of --table",
    )
    add("--test", type=capped.absolute, help="the Parquet file of its test rows")
    add("--set", action="append", default=[], metavar="KEY=VALUE", help="overrides a key of each job")
    capped.add_options(parser, memory=8, timeout=7200)
    options = parser.parse_args()
    if set(options.cases) - set(CASES):
        parser.error(f"the cases are {', '.join(CASES)}")
    if bool(options.train) != bool(options.test):
        parser.error("--train and --test need each other")
    if options.train and not any(options.train.glob("*.parquet")):
        parser.error(f"{options.train} has no Parquet files")
    return options


def main() -> int:
    o = parse_options()
    o.work.mkdir(parents=True, exist_ok=True)
    if o.train:
        files, test = sorted(o.train.glob("*.parquet")), o.test
    else:
        files, test = tables.generate(o.work, o.table, int(o.rows))
    train = Dataset("parquet", files, sum(pyarrow.parquet.read_metadata(path).num_rows for path in files))
    processor = Path("/proc/cpuinfo").read_text().partition("model name")[2].partition("\n")[0].strip("\t :")
    with tempfile.TemporaryDirectory(dir=o.work) as work:
        experiment = Experiment(o, Path(work), train, test)
        time.sleep(SETTLE_SECONDS)
        print(f"{train.rows:,} rows in {train.size / 1e9:.2f} GB of Parquet; R is {experiment.reading:.2f} s.")
        print(f"One core of {processor or 'an unknown processor'}, and {o.memory:g} GiB of memory.\n")
        print_row(*COLUMNS)
        print_row(*["---"] * len(COLUMNS))
        for case in o.cases:
            getattr(experiment, case)()
    return experiment.failed


if __name__ == "__main__":
    sys.exit(main())
