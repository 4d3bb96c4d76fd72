#!/usr/bin/env python3
"""Measures a PyTorch module in Parley against plain PyTorch. README.md describes the method.

Run it with a Python that has torch. Further job keys follow --, as in parley train.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

sys.path.extend(str(Path(__file__).resolve().parents[1] / name) for name in ("sharding", "als", "speedup"))

import data
import plain
import rack
import speedup
import workloads
from dcn import CATEGORIES, NUMBERS

Options = argparse.Namespace
HERE = Path(__file__).resolve().parent
RATE = 0.003


def datasets(o: Options) -> tuple[Path, Path]:
    """Returns the training clicks, and one file of later ones as test data."""
    o.work.mkdir(parents=True, exist_ok=True)
    test = data.clicks(o.work, "parquet", o.rows + data.PART_ROWS, data.PART_ROWS).files[-1]
    return workloads.clicks(o.work, o.rows), test


def write_job(o: Options, directory: Path, workers: int, module: str = "DCN") -> list[str]:
    """Returns the arguments of parley train."""
    train, test = datasets(o)
    numbers = [{"numeric": NUMBERS, "transform": ["log1p"]}]
    tables = {f"tables.{name}": name for name in CATEGORIES}
    job = {
        "data": {"train": str(train), "test": str(test), "features": numbers, "read": {"label": "number"}},
        "model": {"kind": "custom", "torch": f"{HERE}/dcn.py:{module}", "python": sys.executable, "tables": tables},
        "optimizer": {"kind": "adam", "rate": RATE},
        "run": {"epochs": 1, "batch": o.batch, "workers": workers},
    }
    (directory / "job.yaml").write_text(json.dumps(job))
    return [str(directory / "job.yaml"), f"data.min_count={o.min_count}", *o.keys]


def write_order(o: Options, directory: Path, ranks: int, address: str = "") -> list[str]:
    """Encodes the rows for plain PyTorch, and returns the command of a rank without its number."""
    tables = plain.encode(*datasets(o), o.min_count, directory)
    order = {"directory": str(directory), "tables": tables, "ranks": ranks, "address": address}
    (directory / "order").write_text(json.dumps(order | {"batch": o.batch, "rate": RATE}))
    environment = ["env", "OMP_NUM_THREADS=1", "GLOO_SOCKET_IFNAME=eth0"]
    return [*environment, sys.executable, str(HERE / "plain.py"), str(directory / "order")]


def describe(report: dict[str, Any]) -> str:
    return f"test loss {report['metrics']['test']['loss']:.4f}, model {report['model_sha256'][:12]}"


def one_core(o: Options, directory: Path) -> None:
    seconds, _, report = speedup.train_alone(o.parley, write_job(o, directory, workers=1))
    print(f"Parley's whole command: {seconds:.1f} processor seconds, {o.rows / seconds:.0f} rows/s, {describe(report)}")
    print(f"  seconds by phase: {report['seconds']}", flush=True)
    lines = subprocess.check_output([*write_order(o, directory, ranks=1), "0"], text=True).splitlines()
    loop = json.loads(lines[1])["processor"]
    print(f"PyTorch's loop: {loop:.1f} processor seconds, {o.rows / loop:.0f} rows/s, test loss {float(lines[2]):.4f}")
    print(f"Parley's rows per second over PyTorch's: {loop / seconds:.2f}")


def own_seconds(o: Options, directory: Path, epochs: int) -> float:
    """Returns the processor time of a job without that of its model process."""
    job = [*write_job(o, directory, workers=1, module="Shallow"), f"run.epochs={epochs}"]
    command = [o.parley, "train", *job, f"output={directory}/out-{epochs}"]
    environment = os.environ | {"XDG_CACHE_HOME": f"{directory}/cache-{epochs}"}
    with subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL) as process:
        os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)  # its times stay readable
        user, system = Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    if process.returncode != 0:
        sys.exit("error: the job has failed")
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def overhead(o: Options, directory: Path) -> None:
    one, three = (own_seconds(o, directory, epochs) * 1e6 / o.rows for epochs in (1, 3))
    print(
        f"microseconds for each row: {one:.1f} in a job of one epoch, and {(three - one) / 2:.1f} in each further one"
    )


def train_on_rack(o: Options, job: list[str], *limits: str) -> rack.Outcome:
    shape = [f"--nodes={o.nodes}", "--seconds=3600", "--allow-exec", *limits]
    outcome = rack.train(rack.parse_options([str(o.parley), *shape, "--", *job]))
    if outcome.code != 0:
        sys.exit(f"error: the job has failed on the rack, with exit code {outcome.code}")
    return outcome


def on_rack(o: Options, directory: Path) -> None:
    job = write_job(o, directory, workers=o.nodes)
    seconds, _, alone = speedup.train_alone(o.parley, job)
    print(f"one process: {seconds:.1f} processor seconds, {describe(alone)}", flush=True)
    outcome = train_on_rack(o, job, f"--share={o.share}")
    if outcome.report["model_sha256"] != alone["model_sha256"]:
        sys.exit("error: the job has another hash on the rack than in one process")
    print(f"rack: {outcome.seconds:.0f} s, speed-up {seconds / o.share / outcome.seconds:.1f}, ", end="")
    print(f"{max(outcome.link_bytes) / 1e6:.0f} MB on the busiest link, seconds by phase: {outcome.report['seconds']}")


def data_parallel(o: Options, directory: Path) -> None:
    with rack.rack([rack.Limits(2, o.share)] * o.nodes) as machines:
        command = write_order(o, directory, o.nodes, f"{machines[0].address}:{rack.PORT}")
        launched = time.monotonic()
        for rank, m in enumerate(machines):
            m.start([*command, str(rank)], subprocess.PIPE, None)

        def line(m: rack.Machine) -> str:
            return (m.process.stdout.readline() if m.process.stdout else "") or sys.exit("error: a rank has failed")

        for m in machines:
            line(m)
        start_up, sent = time.monotonic() - launched, [m.link_bytes() for m in machines]
        seconds = max(json.loads(line(m))["seconds"] for m in machines)
        link = max(m.link_bytes() - before for m, before in zip(machines, sent, strict=True)) / 1e6
        print(f"DistributedDataParallel: {seconds:.0f} s after {start_up:.0f} s of start-up, ", end="")
        print(f"{link:.0f} MB on the busiest link, test loss {float(line(machines[0])):.4f}")


def large_tables(o: Options, directory: Path) -> None:
    job = write_job(o, directory, workers=o.nodes, module="Wide")
    print(describe(train_on_rack(o, job, "--gb=1").report))


def main() -> None:
    commands = {
        "one-core": one_core,
        "overhead": overhead,
        "rack": on_rack,
        "ddp": data_parallel,
        "large": large_tables,
    }
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("command", choices=commands)
    add("keys", nargs="*", help="further job keys, as key=value")
    add("--parley", type=Path, default=HERE.parents[1] / "bin/parley")
    add("--work", type=Path, default=Path(tempfile.gettempdir(), "parley-speedup"), help="where the data is generated")
    add("--rows", type=int, default=4_000_000, help=f"a multiple of {data.PART_ROWS}")
    add("--batch", type=int, default=4096, help="rows of a worker, or of a rank")
    add("--min-count", type=int, default=2)
    add("--nodes", type=int, default=8)
    add("--share", type=float, default=0.1, help="a node's share of a core")
    o = parser.parse_intermixed_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the machines are removed
    with tempfile.TemporaryDirectory(dir=o.work if o.work.exists() else None) as directory:
        commands[o.command](o, Path(directory))


if __name__ == "__main__":
    main()
