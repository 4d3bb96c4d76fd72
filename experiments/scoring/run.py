"""Measures and checks batch scoring: see README.md. Needs Linux."""

import argparse
import filecmp
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "sharding"))

import interop
from cluster import Cluster, Failed, train_command, wait_for
from data import PART_ROWS, clicks


@dataclass(frozen=True)
class Cost:
    seconds: float
    cpu: float
    memory: int  # peak resident bytes

    def __str__(self) -> str:
        return f"{self.seconds:6.1f} s {self.cpu:6.1f} s of CPU {self.memory / 1e6:6.0f} MB"


def run(*command: object) -> Cost:
    began = time.monotonic()
    with tempfile.TemporaryFile() as log:
        child = subprocess.Popen([str(part) for part in command], stdout=log, stderr=log)
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = status
        if status:
            log.seek(0)
            raise Failed(log.read().decode())
    return Cost(time.monotonic() - began, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024)


def train(binary: Path, directory: Path, path: str, labeled: bool) -> Cost:
    """One pass of AdaGrad over hashed features. The model is in the directory's out."""
    data = {"train": {"path": path}, "hash": {"bits": 22}, "cache": "off"} | ({"label": "label"} if labeled else {})
    job = {"data": data, "model": "logistic", "optimizer": "adagrad", "run": {"epochs": 1, "checkpoint": "off"}}
    return run(*train_command(binary, job, directory, []))


def speed(o: argparse.Namespace, work: Path) -> None:
    data = clicks(o.data, "libsvm", o.rows or 2_700_000, PART_ROWS)
    path = data.link(work / "rows")
    print(f"{data.rows} rows, {data.size / 1e6:.0f} MB of libsvm")
    training = train(o.binary, work, path, labeled=False)
    seconds = json.loads((work / "out" / "report.json").read_text())["seconds"]
    print(f"train, one pass     {training} (the pass itself: {seconds['train']:.1f} s)")
    for name in ("scores.txt", "scores.parquet"):
        cost = run(o.binary, "predict", work / "out", path, "--out", work / name)
        print(f"{name:19} {cost}")
        if cost.cpu > training.cpu:
            raise Failed("scoring takes more CPU time than training")


def memory(o: argparse.Namespace, work: Path) -> None:
    def table(rows: int) -> str:
        if o.wide:
            return clicks(o.data, "parquet", rows, PART_ROWS).link(work / str(rows))
        return interop.write_narrow(work / f"{rows}.parquet", rows)

    train(o.binary, work, table(PART_ROWS), labeled=True)
    for rows in (o.rows or 20_000_000) // 10, o.rows or 20_000_000:
        out = work / "scores.parquet"
        cost = run(o.binary, "predict", work / "out", table(rows), "--keep", "c1,i1", "--out", out)
        print(f"{interop.count(out):9} rows {cost}")
        if interop.count(out) < rows:
            raise Failed("the output lacks rows")


def killed(o: argparse.Namespace, work: Path) -> None:
    path = clicks(o.data, "parquet", o.rows or 1_000_000, PART_ROWS).link(work / "rows")
    train(o.binary, work, clicks(o.data, "parquet", PART_ROWS, PART_ROWS).link(work / "first"), labeled=True)
    predict = [str(part) for part in (o.binary, "predict", work / "out", path, "--keep", "c1,i1", "--out")]
    for name, written in (("scores.parquet", ".scores.parquet.parts/*/part-*"), ("scores/", "scores/_*/*/part-*")):
        alone, shared = Path(tempfile.mkdtemp(dir=work)), Path(tempfile.mkdtemp(dir=work))
        run(*predict, f"{alone}/{name}")
        with Cluster(o.binary, work) as cluster:
            trainer = start(cluster)
            command = [*predict, f"{shared}/{name}", "--cluster", f"127.0.0.1:{cluster.port}"]
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as client:
                while client.poll() is None and not any(shared.glob(written)):
                    time.sleep(0.01)
                os.kill(trainer, signal.SIGKILL)
                if (shared / name).is_file() or any((shared / name).glob("*.*")):
                    raise Failed("the output is visible before it is complete")
                log = client.communicate()[1]
        if client.returncode or "was lost" not in log:
            raise Failed(f"the job has failed, or the trainer had no work left:\n{log}")
        if files(alone) != files(shared) or not all(filecmp.cmp(alone / f, shared / f, False) for f in files(alone)):
            raise Failed(f"{name} differs from that of one process")
        print(f"{name}: the same bytes as in one process, with one of three trainers killed")


def start(cluster: Cluster) -> int:
    """Starts a coordinator and three trainers, and returns the process ID of the last one."""
    for i, role in enumerate(["coordinator", "trainer", "trainer", "trainer"]):
        (cluster.directory / str(i)).mkdir()
        pid = cluster.start_node(role, cluster.directory / str(i))
    wait_for("the nodes", lambda: len(cluster.get("members")) == 4)
    return pid


def files(directory: Path) -> list[Path]:
    return sorted(f.relative_to(directory) for f in directory.rglob("*") if f.is_file())


def types(o: argparse.Namespace, work: Path) -> None:
    names = interop.write_inputs(work)
    job = {
        "data": {"train": {"path": "typed.parquet"}, "label": "y", "features": [{"numeric": "x"}]},
        "model": "logistic",
    }
    run(*train_command(o.binary, job, work, []))
    predict = [o.binary, "predict", work / "out"]
    for out in ("scores.parquet", "scores.arrow", "scores/"):
        run(*predict, work / "typed.parquet", "--keep", ",".join(names), "--explain", 1, "--out", f"{work}/{out}")
    run(*predict, work / "text.csv", "--keep", ",".join(interop.TEXT), "--out", work / "text.parquet")
    for reader in o.readers:
        interop.CHECKS[reader](work, names)
        print(f"{reader}: {len(names)} columns have the types and values of the input")


def main() -> None:
    commands = {f.__name__: f for f in (speed, memory, killed, types)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", choices=commands)
    parser.add_argument("binary", type=lambda path: Path(path).resolve())
    parser.add_argument("--data", type=Path, default=Path("clicks"), help="directory for the generated rows")
    parser.add_argument("--rows", type=int, help="size of the data")
    parser.add_argument("--wide", action="store_true", help="memory: 40 columns of clicks instead of 3 columns")
    parser.add_argument("--readers", nargs="+", choices=interop.CHECKS, default=list(interop.CHECKS))
    o = parser.parse_args()
    work = Path(tempfile.mkdtemp(prefix="parley-scoring-"))
    try:
        commands[o.command](o, work)
    except Failed as error:
        sys.exit(f"failed: {error}")
    finally:
        shutil.rmtree(work)


if __name__ == "__main__":
    main()
