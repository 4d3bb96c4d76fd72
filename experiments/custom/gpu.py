#!/usr/bin/env python3
"""Measures and checks PyTorch modules on a GPU. README.md describes the method.

It needs only the binary, and Python 3.12 with PyTorch, NumPy and pyarrow. The exit code is 1 if a check has failed.
"""

import argparse
import contextlib
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.parquet as pq
import torch

import dcn
import gpu_data
import gpu_loops
import plain
from gpu_modules import CAP_BYTES

HERE = Path(__file__).resolve().parent
TABLE_RATE = 0.003
RATES = {"DCN": 0.003, "Large": 0.0005}
# The job of the checks that time nothing. Its small batches leave time to kill processes.
SMALL = ["data.train=small", "run.batch=256"]


@dataclass
class Run:
    """An ended parley train."""

    output: Path
    seconds: float
    error: str

    @property
    def report(self) -> dict[str, Any]:
        if self.error:
            raise RuntimeError(f"a job has failed:\n{self.error}")
        report: dict[str, Any] = json.loads((self.output / "report.json").read_text())
        return report

    @property
    def loss(self) -> float:
        return float(self.report["metrics"]["test"]["loss"])

    @property
    def rows_per_second(self) -> float:
        """Counts all of the phase training, also the first pull, the capture of the graphs and the last push."""
        return float(self.report["rows"] / self.report["seconds"]["train"])


def listed(coordinator: dict[str, str], subject: str) -> Any:
    """Returns the jobs or the members of a cluster."""
    with urllib.request.urlopen(f"http://{coordinator['http']}/v1/{subject}", timeout=10) as response:
        return json.load(response)[subject]


class Experiment:
    def __init__(self, options: argparse.Namespace, work: Path) -> None:
        self.parley = str(options.parley.resolve())
        self.device: str = options.device
        self.batch: int = options.batch
        self.work = work
        self.failed = False

    def check(self, passed: bool, text: str) -> None:
        print("ok    " if passed else "FAILED", text, flush=True)
        self.failed |= not passed

    def train(self, module: str, *arguments: str) -> Run:
        """Trains a module of dcn.py or gpu_modules.py for one epoch. Nothing is cached from earlier runs."""
        folder = Path(tempfile.mkdtemp(dir=self.work))
        data: dict[str, Any] = {"train": "train"}
        file = "dcn.py" if module in RATES else "gpu_modules.py"
        model: dict[str, Any] = {"kind": "custom", "torch": f"{HERE / file}:{module}", "device": self.device}
        optimizer = {"kind": "adam", "rate": RATES.get(module, RATES["DCN"])}
        if module != "Order":
            numbers = [{"numeric": dcn.NUMBERS, "transform": ["log1p"]}]
            data |= {"test": "test", "features": numbers, "read": {"label": "number"}, "min_count": 2}
            model["tables"] = {f"tables.{name}": name for name in dcn.CATEGORIES}
            optimizer["table_rate"] = TABLE_RATE
        if file != "dcn.py":
            model["files"] = [str(HERE / "dcn.py")]
        model["python"] = sys.executable
        run = {"epochs": 1, "batch": self.batch, "workers": 1}
        job = folder.with_suffix(".yaml")
        job.write_text(json.dumps({"data": data, "model": model, "optimizer": optimizer, "run": run}))
        command = [self.parley, "train", str(job), f"output={folder}/output", *arguments]
        began = time.monotonic()
        environment = os.environ | {"XDG_CACHE_HOME": str(folder)}
        ended = subprocess.run(command, cwd=self.work, env=environment, capture_output=True, text=True)
        return Run(folder / "output", time.monotonic() - began, ended.stderr if ended.returncode else "")

    def speed(self) -> None:
        """Compares an epoch in Parley with one in the loops of gpu_loops.py, on the same batches."""
        with ThreadPoolExecutor() as pool:
            encoding = pool.submit(plain.encode, self.work / "train", self.work / "test", 2, self.work)
            order = self.train("Order", "model.device=cpu")
        lines = (order.output.parent / "batches").read_text().splitlines()
        batches = [json.loads(line) for line in lines[-order.report["rounds"] :]]  # probe batches come first
        rows, test = (torch.load(self.work / f"{name}.pt", self.device) for name in ("train", "test"))
        for name, least in [("DCN", 2), ("Large", 1)]:
            run = self.train(name)
            print(f"{name}, Parley: {run.rows_per_second:,.0f} rows/s, test loss {run.loss:.4f}, ", end="")
            print(f"whole command {run.seconds:.1f} s, by phase {run.report['seconds']}")
            for loop in (gpu_loops.usual, gpu_loops.tuned):
                torch.manual_seed(1)
                module = getattr(dcn, name)(encoding.result()).to(self.device)
                speed = gpu_loops.rows_per_second(loop(module, RATES[name], TABLE_RATE), rows, batches)
                loss = plain.test_loss(module, test)
                print(f"{name}, {loop.__name__} loop: {speed:,.0f} rows/s, test loss {loss:.4f}")
                if loop is gpu_loops.usual:
                    ratio = run.rows_per_second / speed
                    self.check(ratio >= least, f"{name} trains {ratio:.2f} times as fast as in the usual loop")
                    self.check(abs(run.loss - loss) <= 0.001, f"its test loss differs by {run.loss - loss:+.4f}")

    def memory(self) -> None:
        """Trains tables that are larger than the memory of the GPU which the process may use."""
        keys = ["data.min_count=1", f"run.batch={self.batch // 8}"]
        free, capped = (self.train(name, *keys) for name in ("Uncapped", "Capped"))
        size = (capped.output / "model/params.safetensors").stat().st_size
        ratio = capped.rows_per_second / free.rows_per_second
        text = f"{size / 1e6:,.0f} MB of weights train in {CAP_BYTES / 1e6:.0f} MB, at {ratio:.2f} of the speed"
        self.check(size > 3 * CAP_BYTES and ratio >= 0.5, f"{text} ({capped.rows_per_second:,.0f} rows/s)")
        self.check(capped.loss == free.loss, f"the test losses are {capped.loss} and {free.loss}")

    def bits(self) -> None:
        """Repeats a job: with another length of its rounds, and on a cluster whose processes are killed."""
        with ThreadPoolExecutor() as pool:
            runs = [pool.submit(self.train, "DCN", *SMALL, *keys) for keys in ([], [], ["run.steps=7"])]
            killed = self.train_with_kills()
        hashes = {run.report["model_sha256"] for run in (killed, *(run.result() for run in runs))}
        self.check(len(hashes) == 1, f"four runs, one with {killed.report['restarts']} restarts, have {hashes}")
        on_cpu, on_device = (self.predict(killed, device) for device in ("cpu", self.device))
        difference = np.abs(on_cpu - on_device).max()
        self.check(difference <= 1e-4, f"the predictions on a CPU differ by at most {difference:.1e}")

    def predict(self, run: Run, device: str) -> Any:
        out = self.work / f"predictions-{time.monotonic_ns()}.parquet"
        command = [self.parley, "predict", str(run.output), "test", "--allow-exec", "--device", device]
        command += ["--out", str(out)]
        subprocess.run(command, cwd=self.work, check=True, stdout=subprocess.DEVNULL)
        return pq.read_table(out)["logit"].to_numpy()

    @contextlib.contextmanager
    def agent(self, roles: str, *flags: str) -> Iterator[tuple[subprocess.Popen[str], dict[str, str]]]:
        """Runs a node, and yields its process and its addresses."""
        flags += ("--bind", "127.0.0.1:0", "--data-dir", tempfile.mkdtemp(dir=self.work), "--allow-exec")
        command = [self.parley, "agent", "--roles", roles, *flags]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as process:
            try:
                assert process.stdout
                yield process, json.loads(process.stdout.readline())
            finally:
                process.kill()

    def train_with_kills(self) -> Run:
        """Kills a model process, a trainer and a server, after a fifth, two fifths and three fifths of the steps."""
        with contextlib.ExitStack() as stack, ThreadPoolExecutor() as pool:
            _, head = stack.enter_context(self.agent("coordinator", "--http", "127.0.0.1:0"))
            roles = ["trainer", "trainer", "ps", "ps"]
            nodes = [stack.enter_context(self.agent(role, "--join", head["bind"])) for role in roles]
            processes = {addresses["node"]: process for process, addresses in nodes}
            run = pool.submit(self.train, "DCN", *SMALL, "run.checkpoint.every=1s", "--cluster", head["bind"])
            for fifths, holding in enumerate(["workers", "workers", "ranges"], start=1):
                pids: list[int] = []
                while not pids:
                    if run.done():
                        raise RuntimeError(f"the job has ended before kill {fifths}: {run.result().error}")
                    time.sleep(0.02)
                    if any(0 < fifths * job["rounds"] <= 5 * job["round"] for job in listed(head, "jobs")):
                        pids = [processes[node["node"]].pid for node in listed(head, "members") if node[holding]]
                if fifths == 1:
                    lists = Path(f"/proc/{pids[0]}/task").glob("*/children")
                    pids = [int(pid) for path in lists for pid in path.read_text().split()]
                os.kill(pids[0], signal.SIGKILL)
            return run.result()

    def unusual(self) -> None:
        """Trains modules that a graph would get wrong, and one beside another that fills the GPU."""
        # With SGD, the rounding errors of the two devices stay small.
        keys = ["data.train=test", "run.batch=1024", "optimizer.kind=sgd", "optimizer.rate=0.05"]
        devices = ("cpu", self.device)
        with ThreadPoolExecutor() as pool:
            alone = pool.submit(self.train, "DCN", *SMALL, "run.epochs=3")
            names = ("Random", "Branching")
            pairs = {n: [pool.submit(self.train, n, *keys, f"model.device={d}") for d in devices] for n in names}
        for name, pair in pairs.items():
            on_cpu, on_device = (self.predict(run.result(), "cpu") for run in pair)
            difference = np.abs(on_cpu - on_device).max()
            self.check(difference <= 1e-3, f"{name} predicts within {difference:.1e} of a model trained on a CPU")
        if self.device == "cpu":
            return
        with ThreadPoolExecutor() as pool:
            beside = pool.submit(self.train, "DCN", *SMALL, "run.epochs=3")
            error = self.train("Greedy", *SMALL).error
        last = error[error.rfind("parley: ") :][:200]
        self.check("run.batch 256 and run.steps" in last and "GPU is full" in error, f"a full GPU gives {last}")
        hashes = {run.result().report["model_sha256"] for run in (alone, beside)}
        self.check(len(hashes) == 1, f"a job beside that one has its usual hash: {hashes}")


def main() -> None:
    parts = ["speed", "memory", "bits", "unusual"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=parts, default=parts)
    parser.add_argument("--parley", type=Path, default=HERE.parents[1] / "bin/parley")
    parser.add_argument("--rows", type=int, default=4_000_000)
    parser.add_argument("--batch", type=int, default=4096)
    parser.add_argument("--device", choices=["cuda", "cpu"], default="cuda", help="cpu rehearses the script")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the agents are ended
    with tempfile.TemporaryDirectory() as work:
        gpu_data.write(Path(work), options.rows)
        experiment = Experiment(options, Path(work))
        for part in options.only:
            began = time.monotonic()
            try:
                getattr(experiment, part)()
            except RuntimeError as error:
                experiment.check(False, str(error))
            print(f"-- {part}: {time.monotonic() - began:.0f} s", flush=True)
    sys.exit(experiment.failed)


if __name__ == "__main__":
    main()
