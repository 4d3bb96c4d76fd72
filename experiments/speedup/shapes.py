"""Estimates a job in one process or on many nodes, all of which share one core."""

import json
import os
import re
import subprocess
import threading
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from cluster import Cluster, Failed, Job, train_command, wait_for
from estimate import CORE, Estimate, Process, confine, estimate

SOCKET = re.compile(r"^\S+ +\d+ +\d+ +(\S+) +(\S+) .*pid=(\d+).*\n(.*)", re.MULTILINE)  # in the output of ss


@dataclass(frozen=True)
class Shape:
    nodes: int  # 0: one process
    cores: int  # of each process

    @staticmethod
    def parse(text: str) -> "Shape":
        match = re.fullmatch(r"([1-9]\d*)-(core|node)s?", text)
        if not match:
            raise Failed(f"unknown shape {text}: write it like 1-core, 16-cores or 16-nodes")
        return Shape(int(match[1]), 1) if match[2] == "node" else Shape(0, int(match[1]))


class Links:
    """Counts the bytes of each process's TCP sockets. The job's own counters are empty on loopback."""

    def __init__(self, pids: Sequence[int]) -> None:
        self.pids = pids
        self.sockets: dict[tuple[int, str, str, str], int] = {}  # by process, direction and both addresses

    def read(self) -> None:
        for own, peer, pid, details in SOCKET.findall(subprocess.check_output(["ss", "-tinpH"], text=True)):
            if int(pid) in self.pids:
                for direction, count in re.findall(r"bytes_(sent|received):(\d+)", details):
                    self.sockets[int(pid), direction, own, peer] = int(count)

    @contextmanager
    def watch(self) -> Iterator[None]:
        """Reads the sockets every second, since the counts of a closed one are lost."""
        done = threading.Event()

        def poll() -> None:
            os.sched_setaffinity(0, os.sched_getaffinity(0) - {CORE} or {CORE})
            while self.pids and not done.wait(1):
                self.read()

        thread = threading.Thread(target=poll)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()
        self.read()

    def sent(self) -> int:
        """Returns the bytes that all processes have sent."""
        return sum(count for (_, direction, _, _), count in self.sockets.items() if direction == "sent")

    def busiest(self) -> int:
        """Returns the most bytes that one process has sent, or received."""
        totals: Counter[tuple[int, str]] = Counter()
        for (pid, direction, _, _), count in self.sockets.items():
            totals[pid, direction] += count
        return max(totals.values(), default=0)


@dataclass(frozen=True)
class Measurement:
    estimate: Estimate
    report: dict[str, Any]
    busiest_link: int  # bytes


class ConfinedCluster(Cluster):
    """A coordinator, and nodes that are each a trainer and a server. Every process has an empty cache."""

    def spawn(self, name: str, command: list[str], cores: int) -> subprocess.Popen[bytes]:
        home = self.directory / name
        home.mkdir()
        environment = {**os.environ, "GOMAXPROCS": str(cores), "XDG_CACHE_HOME": str(home), "TMPDIR": str(home)}
        with (home / "log").open("wb") as log:
            child = subprocess.Popen(command, stdout=log, stderr=log, env=environment, preexec_fn=confine)
        self.enter_context(child)
        self.callback(child.kill)
        return child

    def start_agents(self, shape: Shape) -> list[int]:
        address, pids = f"127.0.0.1:{self.port}", list[int]()
        coordinator = ["--roles", "coordinator", "--bind", address, "--http", f"127.0.0.1:{self.http}"]
        node = ["--roles", "trainer,ps", "--bind", "127.0.0.1:0", "--join", address]
        for number, options in enumerate([coordinator, *[node] * shape.nodes]):
            command = [str(self.binary), "agent", "--gossip", "127.0.0.1:0", *options]
            pids.append(self.spawn(f"node-{number}", command, shape.cores).pid)
            if number in (0, shape.nodes):
                wait_for("the nodes to join", lambda: len(self.get("members")) == len(pids))
        return pids

    def measure(self, job: Job, shape: Shape, overrides: list[str]) -> Measurement:
        """Starts the nodes and runs a job. Call it once."""
        command, agents = train_command(self.binary, job, self.directory, overrides), []
        if shape.nodes:
            agents = self.start_agents(shape)
            command += ["--cluster", f"127.0.0.1:{self.port}"]
        client, links = self.spawn("client", command, shape.cores), Links(agents)
        with links.watch():
            total = estimate(
                [Process(pid, shape.cores) for pid in [client.pid, *agents]], lambda: client.poll() is None
            )
        if client.returncode != 0:
            raise Failed((self.directory / "client/log").read_text()[-2000:])
        return Measurement(total, json.loads((self.directory / "out/report.json").read_text()), links.busiest())
