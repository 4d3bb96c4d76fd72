#!/usr/bin/env python3
"""Measures how long a killed job takes to train again, and what its checkpoints cost. See README.md."""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[1] / "sharding"))

import data
from cluster import train_command

Events = list[dict[str, Any]]
CHECKPOINTS = 4


def read_events(work: Path, kind: str) -> Events:
    path = work / "out" / "events.jsonl"
    lines = path.read_text().splitlines(keepends=True) if path.exists() else []
    events = [json.loads(line) for line in lines if line.endswith("\n")]
    return [e for e in events if e["kind"] == kind]


def kill_when(command: list[str], has_happened: Callable[[], bool]) -> None:
    """Runs a command with an empty cache, as on another machine."""
    with tempfile.TemporaryDirectory() as cache:
        environment = os.environ | {"XDG_CACHE_HOME": cache}
        process = subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        while not has_happened():
            if process.poll() is not None:
                sys.exit(f"the job has ended too early, with the exit code {process.returncode}")
            time.sleep(0.1)
        process.kill()
        process.wait()


def measure(binary: Path, clicks: data.Dataset, work: Path) -> None:
    job = {"data": {"train": clicks.link(work / "rows"), "label": "label"}, "model": "logistic"}
    command = train_command(binary, job, work, ["run.checkpoint.every=1s"])
    kill_when(command, lambda: len(read_events(work, "checkpoint")) >= CHECKPOINTS)
    costs = [e["metrics"]["seconds"] for e in read_events(work, "checkpoint")]

    began = time.time()
    kill_when([*command, "--resume"], lambda: len(read_events(work, "checkpoint")) > len(costs))

    def seconds_until(kind: str) -> float:
        return datetime.fromisoformat(read_events(work, kind)[-1]["time"]).timestamp() - began

    print(
        f"{binary.name}: resumed after {seconds_until('resume'):.1f} s,",
        f"next checkpoint after {seconds_until('checkpoint'):.1f} s;",
        f"first checkpoint {costs[0]:.2f} s, later ones {statistics.mean(costs[1:]):.2f} s",
        flush=True,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path, help="a directory for the generated rows")
    parser.add_argument("binaries", nargs="+", type=lambda s: Path(s).resolve())
    parser.add_argument("--rows", type=int, default=12_000_000)
    o = parser.parse_args()
    clicks = data.clicks(o.data, "parquet", o.rows, data.PART_ROWS)
    for binary in o.binaries:
        with tempfile.TemporaryDirectory() as work:
            measure(binary, clicks, Path(work))


if __name__ == "__main__":
    main()
