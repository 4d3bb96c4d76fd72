"""Trains one job on clusters of processes on this machine. Every line has the same model hash.

PYTHONPATH=../sharding python distributed.py latency|kills NAME [KEY=VALUE...]
"""

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from cluster import Cluster, Job, free_port, process, train_command, wait_for
from datasets import WORK, prepare

PARLEY = Path(os.environ.get("PARLEY", "parley"))
SLOWLINK = os.environ.get("SLOWLINK", "slowlink")


class DistantServer(Cluster):
    """The parameter server is behind a proxy that delays each direction."""

    delay = "0"

    def start_node(self, role: str, directory: Path) -> int:
        if role != "ps":
            return super().start_node(role, directory)
        port, gossip = str(free_port()), str(free_port())
        proxy = [SLOWLINK, "-listen", "127.0.0.3", "-to", "127.0.0.2", "-delay", self.delay, port, gossip]
        self.enter_context(process(proxy, directory / "proxy", self.environment))
        command = [str(PARLEY), "agent", "--roles=ps", f"--data-dir={directory}", f"--join=127.0.0.1:{self.port}"]
        command += [f"--bind=127.0.0.2:{port}", f"--gossip=127.0.0.2:{gossip}", "--advertise=127.0.0.3"]
        return self.enter_context(process(command, directory / "log", self.environment)).pid


def measure(name: str, cluster: Cluster, count: int, job: Job, overrides: list[str]) -> None:
    with cluster:
        run = cluster.train(count, job, overrides)
    report, busiest = run.report, max(map(run.cpu, run.nodes("trainer")))
    trees, traffic = report["epochs"], report["bytes"]
    print(
        f"{name}: {run.seconds:.1f} s, CPU of the busiest trainer {busiest:.1f} s,",
        f"of the server {run.cpu(run.nodes('ps')[0]):.1f} s; per tree {report['rounds'] / trees:.0f} rounds,",
        f"{traffic['pushed'] / trees / 1e6:.2f} MB pushed, {traffic['pulled'] / trees / 1e6:.2f} MB pulled;",
        report["model_sha256"][:12],
        flush=True,
    )


def latency(job: Job, overrides: list[str]) -> None:
    for delay in "0", "1ms":
        cluster = DistantServer(PARLEY, Path(WORK))
        cluster.delay = delay
        measure(f"delay {delay}", cluster, 2, job, overrides)


class Replicated(Cluster):
    """Three coordinators, two servers and four trainers."""

    def start(self) -> None:
        self.pids: dict[str, int] = {}  # by address
        for number, role in enumerate(["coordinator"] * 3 + ["ps"] * 2 + ["trainer"] * 4):
            address, directory = f"127.0.0.1:{free_port()}", self.directory / str(number)
            command = [str(PARLEY), "agent", f"--roles={role}", f"--data-dir={directory}", f"--bind={address}"]
            command += ["--gossip=127.0.0.1:0", *(f"--join={other}" for other in list(self.pids)[:3])]
            command += ["--coordinators=3"] * (role == "coordinator")
            command += [f"--http=127.0.0.1:{self.http}"] * (number == 0)
            environment = {**self.environment, "XDG_CACHE_HOME": str(directory)}
            self.pids[address] = self.enter_context(process(command, directory.with_suffix(".log"), environment)).pid
        self.entry = f"--cluster={address}"
        wait_for("the nodes to join", lambda: len(self.get("members")) == len(self.pids))

    def progress(self) -> float:
        return float(sum(job.get("progress", 0) for job in self.get("jobs")))

    def reach(self, progress: float) -> float:
        """Returns the time at which the job has come so far."""
        wait_for("progress", lambda: self.progress() >= progress)
        return time.monotonic()

    def ask(self, what: str) -> Any:
        return json.loads(subprocess.check_output([PARLEY, what, "--json", self.entry]))

    def kill(self, address: str) -> None:
        os.kill(self.pids[address], signal.SIGKILL)


def kills(job: Job, overrides: list[str]) -> None:
    """The cost of the trainer is the time of the tenth of the job after its loss, less that of the tenth before."""
    with Replicated(PARLEY, Path(WORK)) as cluster:
        cluster.start()
        addresses, began = list(cluster.pids), time.monotonic()
        command = train_command(PARLEY, job, cluster.directory, ["run.checkpoint.every=5s", "run.ranges=4", *overrides])
        with process([*command, cluster.entry], cluster.directory / "log", os.environ) as client:
            before, killed = cluster.reach(0.5), cluster.reach(0.6)
            cluster.kill(addresses[5])
            cost = cluster.reach(0.7) - killed - (killed - before)
            print(f"a trainer lost after {killed - began:.1f} s costs {cost:.1f} s")
            cluster.kill(addresses[3])
            cluster.reach(0.85)
            cluster.kill(next(member["address"] for member in cluster.ask("coordinators") if member["leader"]))
            client.wait(600)
        print((cluster.directory / "log").read_text())


if __name__ == "__main__":
    directory = Path(prepare(sys.argv[2])).resolve()
    job = json.loads((directory / "job.yaml").read_text())
    job["data"]["train"] = str(directory / "train.parquet")
    {"latency": latency, "kills": kills}[sys.argv[1]](job, sys.argv[3:])
