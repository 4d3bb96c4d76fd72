"""Times jobs by the clock, on containers with CPU quotas and links of 1 Gbit/s. Needs root and Docker."""

import json
import os
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Any

from cluster import Failed, GigabitContainers, Job, docker, process, train_command, wait_for

Quotas = tuple[float, ...]  # the cores of each node

LEAST_QUOTA = 0.05  # 1 ms in each period of 20 ms
SLOWDOWN = 5
AT_START = -1  # in place of a number of passes: a node is slowed before the job, but after it has read its quota
# Rounds have recovered once any WINDOW passes in a row take at most TOLERANCE times what the capacity left allows.
WINDOW, TOLERANCE = 3, 1.25


@dataclass(frozen=True)
class Timed:
    seconds: float  # of the client, from its start to its exit
    report: dict[str, Any]
    ends: list[float]  # when each pass ended, in seconds since 1970
    slowed: float  # when a node was slowed, likewise; 0 if none was

    def busiest_link(self) -> int:
        """Returns the most bytes that one node has sent, or received. It is 0 for releases that do not report them."""
        nodes = self.report.get("utilization", {}).get("by_node", [])
        return max((node.get(direction, 0) for node in nodes for direction in ("sent", "received")), default=0)


class QuotaCluster(GigabitContainers):
    """Nodes that are each a trainer and a server, and a coordinator with the quota of the largest."""

    def start(self, name: str, role: str, quota: float) -> int:
        directory = self.directory / name
        directory.mkdir()
        self.quotas = {role: quota}
        return self.start_node(role, directory)

    def set_quota(self, pid: int, quota: float) -> None:
        for container in docker("ps", "--quiet", "--filter", f"network={self.name}").split():
            if docker("inspect", "--format", "{{.State.Pid}}", container) == str(pid):
                docker("update", "--cpu-quota", str(round(20000 * quota)), container)

    def time(self, job: Job, quotas: Quotas, overrides: list[str], slow_after: int) -> Timed:
        """Starts the nodes and runs a job. Unless slow_after is 0, the last node is slowed after so many passes."""
        self.start("coordinator-0", "coordinator", max(quotas))
        wait_for("the coordinator", lambda: self.get("members"))
        pids = [self.start(f"node-{number}", "trainer,ps", quota) for number, quota in enumerate(quotas)]
        wait_for("the nodes to join", lambda: len(self.get("members")) == len(quotas) + 1)
        command = [*train_command(self.binary, job, self.directory, overrides), "--cluster", f"127.0.0.1:{self.port}"]
        if slow_after == AT_START:
            self.set_quota(pids[-1], quotas[-1] / SLOWDOWN)
        began, slowed = time.monotonic(), 0.0
        with process(command, self.directory / "log", self.environment) as client:
            while slow_after > 0 and not slowed and client.poll() is None:
                time.sleep(0.2)
                if any(j["phase"] == "training" and j["epoch"] > slow_after for j in self.get("jobs")):
                    self.set_quota(pids[-1], quotas[-1] / SLOWDOWN)
                    slowed = time.time()
            if client.wait() != 0:
                raise Failed((self.directory / "log").read_text()[-2000:])
        seconds, out = time.monotonic() - began, self.directory / "out"
        events = map(json.loads, (out / "events.jsonl").read_text().splitlines())
        ends = [datetime.fromisoformat(e["time"]).timestamp() for e in events if e["kind"] == "epoch"]
        return Timed(seconds, json.loads((out / "report.json").read_text()), ends, slowed)


@dataclass
class Experiment:
    """Runs the scenarios of one job, and prints each run and what follows from it."""

    binary: Path
    work: Path  # the containers see this directory only, so it has the job's data
    job: Job
    overrides: list[str]
    cores: float  # of all nodes together
    slow_after: int
    runs: dict[tuple[Quotas, int], Timed] = field(default_factory=dict)

    def run(self, quotas: Quotas, slow_after: int = 0) -> Timed:
        if min(*quotas, quotas[-1] / (SLOWDOWN if slow_after else 1)) < LEAST_QUOTA:
            raise Failed(f"a node would get less than {LEAST_QUOTA} cores: raise --cores")
        if sum(quotas) > len(os.sched_getaffinity(0)):
            raise Failed("the quotas exceed the cores of this machine: lower --cores")
        if (quotas, slow_after) not in self.runs:
            with QuotaCluster(self.binary, self.work, {}) as cluster:
                run = self.runs[quotas, slow_after] = cluster.time(self.job, quotas, self.overrides, slow_after)
            print(
                f"  {' + '.join(f'{q:.2g}' for q in quotas)} cores: {run.seconds:.1f} s, {run.report['restarts']} "
                f"restarts, {run.busiest_link() / 1e6:.0f} MB on the busiest link, {run.report['model_sha256'][:8]}\n"
                f"    {run.report.get('utilization', {}).get('summary', '')}",
                flush=True,
            )
        if len({run.report["model_sha256"] for run in self.runs.values()}) > 1:
            raise Failed("the hashes of these runs differ")
        return self.runs[quotas, slow_after]

    def ideal(self) -> float:
        """Returns the seconds that the total capacity allows. One node with half of it is the reference."""
        return self.run((self.cores / 2,)).seconds / 2

    def equal(self) -> str:
        return f"efficiency {self.ideal() / self.run((self.cores / 8,) * 8).seconds:.2f} on 8 nodes"

    def unequal(self) -> str:
        run = self.run(tuple(self.cores * share / 8 for share in (4, 2, 1, 1)))
        return f"quotas of 4 : 2 : 1 : 1 take {run.seconds / self.ideal():.2f} times what their capacity allows"

    def added(self) -> str:
        three = (self.cores * 9 / 32,) * 3  # 0.45 cores each of 1.6, and the slow one has 0.1
        before, after = self.run(three), self.run((*three, self.cores / 16))
        return f"with a slow node added, the job takes {after.seconds / before.seconds:.2f} times as long"

    def hidden(self) -> str:
        quota = self.cores * 9 / 32
        before, after = self.run((quota,) * 3), self.run((quota,) * 4, AT_START)
        return f"with a hidden slow node, the job takes {after.seconds / before.seconds:.2f} times as long"

    def slowed(self) -> str:
        """Compares each pass with the same pass of an undisturbed run, since passes differ in cost."""
        quotas = (self.cores / 4,) * 4
        plain, run = self.run(quotas), self.run(quotas, self.slow_after)
        first = sum(end <= run.slowed for end in run.ends)  # the pass in which the node was slowed
        if not 0 < first <= len(run.ends) - WINDOW or len(run.ends) != len(plain.ends):
            raise Failed(f"no passes to compare: the runs had {len(plain.ends)} and {len(run.ends)}; see --slow-after")

        def ratio(start: int, passes: int) -> float:
            slow, usual = (ends[start + passes - 1] - ends[start - 1] for ends in (run.ends, plain.ends))
            return slow / max(usual, 1e-3)

        print("  times of the passes since, relative:", *(f"{ratio(i, 1):.1f}" for i in range(first, len(run.ends))))
        allowed = TOLERANCE * 4 / (3 + 1 / SLOWDOWN)
        starts = range(first, len(run.ends) - WINDOW + 1)
        recovered = max((start + 1 for start in starts if ratio(start, WINDOW) > allowed), default=first)
        if recovered not in starts:
            return "the rounds do not recover"
        return f"the rounds recover after {recovered - first} passes"


SCENARIOS: dict[str, Callable[[Experiment], str]] = {
    "equal": Experiment.equal,
    "unequal": Experiment.unequal,
    "added": Experiment.added,
    "hidden": Experiment.hidden,
    "slowed": Experiment.slowed,
}
