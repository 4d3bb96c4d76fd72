"""Trains one job on clusters of processes on this machine. Every line has the same hash of items and users.

PYTHONPATH=../sharding python clusters.py trainers|kills EVENTS,USERS,ITEMS [KEY=VALUE...]
"""

import hashlib
import json
import os
import signal
import sys
import time
from pathlib import Path

from cluster import Cluster, Job, process, train_command, wait_for
from logs import PARLEY, WORK, generated, job, train


def digest(output: Path) -> str:
    return hashlib.sha256(b"".join(p.read_bytes() for p in sorted(output.glob("model/*.safetensors")))).hexdigest()[:12]


def trainers(spec: Job, overrides: list[str]) -> None:
    for count in 1, 4:
        with Cluster(PARLEY, WORK, os.environ | {"GOMAXPROCS": "1"}) as cluster:
            run = cluster.train(count, spec, overrides)
            traffic = {way: round(n / run.report["epochs"] / 1e6, 1) for way, n in run.report["bytes"].items()}
            print(
                f"{count} trainers: CPU of the busiest {max(map(run.cpu, run.nodes('trainer'))):.1f} s,",
                f"of the server {run.cpu(run.nodes('ps')[0]):.1f} s; MB per epoch {traffic};",
                f"peak MB by node {[n // 10**6 for n in run.memory.values()]};",
                digest(cluster.directory / "out"),
                flush=True,
            )


def kills(spec: Job, overrides: list[str]) -> None:
    """Kills a trainer and a server during the rounds, and another trainer while the model is saved."""
    train(Path(spec["data"]["train"]), overrides)
    print("one process:", digest(WORK / "out"))
    with Cluster(PARLEY, WORK) as cluster:
        pids = []
        for number, role in enumerate(["coordinator", "ps", "ps", "trainer", "trainer", "trainer"]):
            (cluster.directory / str(number)).mkdir()
            pids.append(cluster.start_node(role, cluster.directory / str(number)))
            wait_for("the node to join", lambda: len(cluster.get("members")) == len(pids))
        command = train_command(
            PARLEY, spec, cluster.directory, ["run.checkpoint.every=1s", "run.ranges=7", *overrides]
        )
        with process([*command, f"--cluster=127.0.0.1:{cluster.port}"], WORK / "log", os.environ) as client:
            for victim, phase, progress in (3, "training", 0.3), (1, "training", 0.6), (4, "saving", 0):
                while not any(j["phase"] == phase and j.get("progress", 0) >= progress for j in cluster.get("jobs")):
                    if client.poll() is not None:
                        raise SystemExit(f"the job has ended before the kill in the phase {phase}")
                    time.sleep(0.005)
                os.kill(pids[victim], signal.SIGKILL)
            client.wait(600)
        events = map(json.loads, (cluster.directory / "out/events.jsonl").read_text().splitlines())
        print(*(e["message"] for e in events if e["kind"] == "failure"), sep="\n")
        print("with kills:", digest(cluster.directory / "out"))


if __name__ == "__main__":
    {"trainers": trainers, "kills": kills}[sys.argv[1]](job(generated(*map(int, sys.argv[2].split(",")))), sys.argv[3:])
