"""Retrains a model of flight delays for thirty days with one job file, while a server answers requests with it.

    python experiments/daily/month.py PARLEY FLIGHTS WORK [--models NAMES] [--days 30] [--require TEXT]

FLIGHTS is flights-train.csv.gz. Each model goes through the month several times: without model.start_from, and with it
on a disk, on S3, and on S3 with three nodes. WORK/month is replaced, and keeps the outputs and logs. The script needs
pandas, pyarrow and scikit-learn, and exits with 1 if a check fails.
"""

import argparse
import http.client
import json
import math
import shutil
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pandas as pd
import pyarrow as pa
import pyarrow.fs
import pyarrow.parquet
from harness import ACCESS_KEY, PATIENCE_SECONDS, REGION, REJECTED, SECRET_KEY, Checks, Failed, Parley, s3_server
from sklearn.metrics import roc_auc_score

WINDOW = 14
HOLDOUT = 0.05  # of the window; the smallest day is 0.06 of it
REQUIRE = "auc>=0.45, signal>=5, lost_fit<=0.1, difference.logloss.low<=0.1"
FEATURES: list[dict[str, Any]] = [
    {"time": "departure", "parts": ["hour", "weekday"]},
    {"numeric": "distance"},
    {"category": "origin"},
    {"category": "destination"},
]
MOST_AUC_DIFFERENCE = 0.003
REQUESTS_PER_SECOND = 20
NO_VERSION = (0, "")

# The incidents, by the day of the month. Day 1 is the last one of the first window.
MISSING_DAY = 5
LATE_DAY = 11  # a tenth of its rows arrives after its run, and the command is repeated
SHUFFLED_DAY = 17
REPAIR_DAY = 19  # before this day's run, the shuffled day gets its true labels


@dataclass(frozen=True)
class Step:
    """The files that arrive in the lake, before one run of the command."""

    day: int
    incident: str
    files: dict[str, pd.DataFrame]


class Flights:
    """The flights of each day."""

    def __init__(self, path: Path) -> None:
        table = pd.read_csv(path, parse_dates=["date"]).rename(columns={"date": "departure"})
        table["late"] = (table.pop("delay") > 15).astype(int)
        self.days = [rows for _, rows in table.groupby(table["departure"].dt.date)]

    def rows(self, day: int) -> pd.DataFrame:
        return self.days[WINDOW - 2 + day]

    def file(self, day: int, part: int = 0) -> str:
        return f"dt={self.rows(day)['departure'].iloc[0].date()}/part-{part}.parquet"

    def steps(self, days: int) -> Iterator[Step]:
        yield Step(1, "", {self.file(day): self.rows(day) for day in range(2 - WINDOW, 2)})
        for day in range(2, days + 1):
            rows = self.rows(day)
            if day == MISSING_DAY:
                yield Step(day, "missing", {})
            elif day == LATE_DAY:
                late = rows.sample(frac=0.1, random_state=1)
                yield Step(day, "", {self.file(day): rows.drop(late.index)})
                yield Step(day, "late rows", {self.file(day, part=1): late})
            elif day == SHUFFLED_DAY:
                labels = rows["late"].sample(frac=1, random_state=1).to_numpy()
                yield Step(day, "shuffled", {self.file(day): rows.assign(late=labels)})
            elif SHUFFLED_DAY < day < REPAIR_DAY:
                yield Step(day, "not repaired", {self.file(day): rows})
            elif day == REPAIR_DAY:
                yield Step(day, "", {self.file(day): rows, self.file(SHUFFLED_DAY): self.rows(SHUFFLED_DAY)})
            else:
                yield Step(day, "", {self.file(day): rows})


@dataclass(frozen=True)
class Setup:
    name: str
    starts_from_output: bool = True
    on_s3: bool = False
    nodes: int = 0  # 0 trains in the command's own process


SCRATCH = Setup("scratch", starts_from_output=False)
DISK = Setup("disk")
S3 = Setup("s3", on_s3=True)
CLUSTER = Setup("three-nodes", on_s3=True, nodes=3)

# The key `model` of each job, and its setups. The first two are compared by their AUC, and the others by their hashes.
MODELS: dict[str, tuple[dict[str, Any], list[Setup]]] = {
    "logistic": ({"kind": "logistic"}, [SCRATCH, DISK, S3, CLUSTER]),
    "gbdt": ({"kind": "gbdt", "loss": "logistic", "trees": 40}, [SCRATCH, DISK, S3]),
    "gbdt-auto": ({"kind": "gbdt", "loss": "logistic"}, [SCRATCH, DISK]),
}


@dataclass(frozen=True)
class Run:
    """The outcome of one command."""

    step: Step
    is_rejected: bool
    report: dict[str, Any]
    current: tuple[int, str]  # the number and hash of the current version afterwards, or NO_VERSION
    auc: float  # of this run's model, on the next day
    current_auc: float | None  # of the current version, on the next day

    def warnings(self) -> list[str]:
        return [warning["code"] for warning in self.report.get("warnings") or []]


class Server:
    """parley serve --watch, with a client that keeps asking it for predictions."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        assert process.stdout
        self.address = json.loads(process.stdout.readline())["http"]
        self.answered = 0
        self.failures: list[str] = []
        self.stopped = threading.Event()

    def ask(self, path: str, body: object = None) -> Any:
        connection = http.client.HTTPConnection(self.address, timeout=60)
        try:
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None)
            response = connection.getresponse()
            if response.status != 200:
                raise Failed(f"status {response.status}: {response.read().decode()}")
            return json.load(response)
        finally:
            connection.close()

    def send_requests(self) -> None:
        flight = {"departure": "2001-02-01 17:30:00", "distance": 733, "origin": "ORD", "destination": "LGA"}
        while not self.stopped.wait(1 / REQUESTS_PER_SECOND):
            try:
                prediction = self.ask("/v1/models/delay:predict", {"instances": [flight]})["predictions"][0]
                if not 0 < prediction < 1:
                    raise Failed(f"the prediction is {prediction}")
                self.answered += 1
            except Exception as error:  # whatever goes wrong is a failed request
                self.failures.append(repr(error))

    def await_model(self, sha256: str) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while self.ask("/v1/models")["details"]["delay"]["model_sha256"] != sha256:
            if time.monotonic() > deadline:
                raise Failed(f"the server has not loaded the model {sha256}")
            time.sleep(0.25)


@contextmanager
def until_interrupted(process: subprocess.Popen[str]) -> Iterator[subprocess.Popen[str]]:
    """Ends a process as Ctrl-C does, after the block."""
    with process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGINT)


@contextmanager
def serving(parley: Parley, output: str) -> Iterator[Server]:
    arguments = ["serve", f"delay={output}", "--http", "127.0.0.1:0", "--watch", "2s"]
    with until_interrupted(parley.start(*arguments)) as process:
        server = Server(process)
        client = threading.Thread(target=server.send_requests)
        client.start()
        try:
            yield server
        finally:
            server.stopped.set()
            client.join()


@contextmanager
def cluster(parley: Parley, nodes: int) -> Iterator[str]:
    """Yields the address of a cluster."""
    with until_interrupted(parley.start("dev", "--nodes", str(nodes), "--bind", "127.0.0.1:0")) as process:
        assert process.stdout
        lines = [process.stdout.readline() for _ in range(nodes)]  # each is "node ADDRESS pid PID"
        yield lines[0].split()[1]


@dataclass
class Month:
    """One model in one setup, with a lake and an output of its own."""

    parley: Parley
    flights: Flights
    setup: Setup
    runs: list[Run] = field(default_factory=list)
    server: Server | None = None

    def __post_init__(self) -> None:
        self.parley.directory.mkdir(parents=True)
        if self.setup.on_s3:
            self.root = self.parley.directory.name  # the bucket
            self.url = f"s3://{self.root}"
            self.storage = pyarrow.fs.S3FileSystem(
                access_key=ACCESS_KEY,
                secret_key=SECRET_KEY,
                region=REGION,
                endpoint_override=f"http://127.0.0.1:{self.parley.s3_port}",
                allow_bucket_creation=True,
            )
            self.storage.create_dir(self.root)
        else:
            self.root = self.url = str(self.parley.directory)
            self.storage = pyarrow.fs.LocalFileSystem()
        self.output = f"{self.url}/delay"

    def write_job(self, model: dict[str, Any], require: str) -> None:
        job = {
            "data": {
                "train": {"path": f"{self.url}/lake/", "last_partitions": WINDOW},
                "label": "late",
                "features": FEATURES,
                "holdout": HOLDOUT,
                "split": {"time": "departure"},
                "refit": True,
            },
            "model": model | {"start_from": self.output} if self.setup.starts_from_output else model,
            "run": {"publish": {"require": require, "keep": 30}},
            "output": self.output,
        }
        (self.parley.directory / "delay.yaml").write_text(json.dumps(job, indent=2))

    def play(self, days: int) -> None:
        with ExitStack() as stack:
            address = stack.enter_context(cluster(self.parley, self.setup.nodes)) if self.setup.nodes else ""
            for step in self.flights.steps(days):
                self.deliver(step)
                self.runs.append(
                    self.train(step, ["--cluster", address, "--once", f"day-{step.day}"] if address else [])
                )
                if self.setup is not SCRATCH and self.runs[-1].current != NO_VERSION:
                    self.server = self.server or stack.enter_context(serving(self.parley, self.output))
                    self.server.await_model(self.runs[-1].current[1])

    def deliver(self, step: Step) -> None:
        for name, rows in step.files.items():
            path = f"{self.root}/lake/{name}"
            if not self.setup.on_s3:
                Path(path).parent.mkdir(parents=True, exist_ok=True)
            pyarrow.parquet.write_table(pa.Table.from_pandas(rows, preserve_index=False), path, filesystem=self.storage)

    def train(self, step: Step, flags: list[str]) -> Run:
        done = self.parley.run("train", "delay.yaml", "--json", *flags, codes=(0, REJECTED))
        with self.parley.log("train").open("a") as log:
            log.write(f"== day {step.day} {step.incident}\n{done.stderr}")
        is_rejected = done.returncode == REJECTED
        auc = self.next_day_auc(f"{self.output}/rejected" if is_rejected else self.output, step.day)
        current = NO_VERSION
        current_auc = None
        if versions := self.parley.versions(self.output):
            current = (versions[-1]["version"], versions[-1]["model_sha256"])
            current_auc = self.next_day_auc(self.output, step.day) if is_rejected else auc
        return Run(step, is_rejected, json.loads(done.stdout), current, auc, current_auc)

    def next_day_auc(self, model: str, day: int) -> float:
        """Measures a model on all flights of the next day, with their true labels."""
        rows = self.flights.rows(day + 1)
        rows.drop(columns="late").to_parquet(self.parley.directory / "next.parquet", index=False)
        predictions = self.parley.run("predict", model, "next.parquet").stdout.split()
        return float(roc_auc_score(rows["late"], [float(p) for p in predictions]))

    def history(self) -> list[object]:
        """Returns what must not depend on the storage or the nodes."""
        return [(run.report["model_sha256"], run.is_rejected, run.current, run.auc) for run in self.runs]


def print_days(warm: Month, scratch: Month) -> None:
    print("                             on the holdout            AUC on the next day")
    print("day  incident      version     AUC  logloss.low   start_from  scratch  difference  warnings")
    for run, other in zip(warm.runs, scratch.runs, strict=True):
        version = "rejected" if run.is_rejected else run.current[0]
        measures = run.report["publication"]["comparison"]["measures"]
        holdout = f"{measures['auc']:.4f}  {measures.get('difference.logloss.low', math.nan):+11.4f}"
        next_day = f"{run.auc:11.4f}  {other.auc:7.4f}  {run.auc - other.auc:+10.4f}"
        print(f"{run.step.day:3}  {run.step.incident:12} {version:>8}  {holdout}  {next_day}", *run.warnings())


def print_cost_of_gate(month: Month) -> None:
    good = [run for run in month.runs if not run.step.incident]
    rejected = [run for run in good if run.is_rejected]
    served = statistics.mean(run.current_auc for run in good if run.current_auc is not None)
    own = statistics.mean(run.auc for run in good if run.current_auc is not None)
    print(
        f"{month.setup.name}: {len(rejected)} of {len(good)} good days are rejected. "
        f"The mean AUC on the next day is {served:.4f} for the current version, and {own:.4f} without a gate."
    )


def check_days(checks: Checks, warm: Month, scratch: Month) -> None:
    for before, run in zip(warm.runs, warm.runs[1:], strict=False):
        if run.step.incident == "shuffled":
            checks.check(run.is_rejected and run.current == before.current, "the shuffled day is rejected")
        if run.step.incident == "missing":
            is_repeat = run.report["model_sha256"] == before.report["model_sha256"] and run.current == before.current
            checks.check(is_repeat, "the missing day changes nothing")
        if before.step.incident == "missing":
            checks.check("missing_partitions" in run.warnings(), "the day after it warns of the gap")
        if run.step.incident == "late rows":
            late = sum(len(rows) for rows in run.step.files.values())
            checks.check(run.report["rows"] == before.report["rows"] + late, f"the {late} late rows are trained on")
    differences = [run.auc - other.auc for run, other in zip(warm.runs, scratch.runs, strict=True)]
    within = sum(abs(difference) <= MOST_AUC_DIFFERENCE for difference in differences)
    checks.check(
        within == len(differences),
        f"{within} of {len(differences)} models are within {MOST_AUC_DIFFERENCE} of a job from scratch: from "
        f"{min(differences):+.4f} to {max(differences):+.4f}, and {statistics.mean(differences):+.4f} on average",
    )


def check_server(checks: Checks, month: Month) -> None:
    server = month.server
    assert server
    checks.check(
        server.answered > 0 and not server.failures,
        f"{month.setup.name}: the server has loaded all {month.runs[-1].current[0]} versions, and "
        f"{len(server.failures)} of {server.answered + len(server.failures)} requests have failed "
        + " ".join(server.failures[:3]),
    )


def check_months(checks: Checks, months: list[Month]) -> None:
    scratch, disk, *others = months
    print_days(disk, scratch)
    print_cost_of_gate(disk)
    print_cost_of_gate(scratch)
    check_days(checks, disk, scratch)
    for month in [disk, *others]:
        check_server(checks, month)
    for month in others:
        checks.check(month.history() == disk.history(), f"{month.setup.name}: all hashes are those on the disk")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parley", type=Path)
    parser.add_argument("flights", type=Path)
    parser.add_argument("work", type=Path)
    parser.add_argument("--models", default=",".join(MODELS), help="default: %(default)s")
    parser.add_argument("--days", type=int, default=30)
    parser.add_argument("--require", default=REQUIRE)
    options = parser.parse_args()

    work = options.work.resolve() / "month"
    shutil.rmtree(work, ignore_errors=True)
    shutil.rmtree(options.work / "month-s3/data", ignore_errors=True)
    flights = Flights(options.flights)
    checks = Checks()
    with s3_server(options.work / "month-s3") as port:
        for name in options.models.split(","):
            model, setups = MODELS[name]
            months = []
            for setup in setups:
                month = Month(Parley(options.parley.resolve(), work / f"{name}-{setup.name}", port), flights, setup)
                month.write_job(model, options.require)
                months.append(month)
            with ThreadPoolExecutor() as pool:
                played = [pool.submit(month.play, options.days) for month in months]
                for future in as_completed(played):
                    if error := future.exception():
                        checks.check(False, f"{name}: {error!r}")
            print(f"\n{name}")
            check_months(checks, months)
    checks.exit()


if __name__ == "__main__":
    main()
