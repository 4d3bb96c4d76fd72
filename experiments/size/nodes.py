"""A cluster of processes with several servers, and the peak memory of each process. Needs Linux."""

import json
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from cluster import Cluster, Failed, Node, docker, process, train_command, wait_for

MB = 1e6


def own_memory(pid: int) -> int:
    """Resident bytes without mapped files, whose pages the system can drop; 0 of a process that has ended."""
    try:
        _, resident, files = map(int, Path(f"/proc/{pid}/statm").read_text().split()[:3])
    except OSError, ValueError:
        return 0
    return (resident - files) * os.sysconf("SC_PAGE_SIZE")


def measure(command: list[str]) -> dict[str, float]:
    """Runs a command, and returns its time and the peak of its own memory."""
    began, peak = time.monotonic(), 0
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as child:
        while child.poll() is None:
            peak = max(peak, own_memory(child.pid))
            time.sleep(0.005)
    if child.returncode != 0:
        raise Failed(f"{command} has exit code {child.returncode}")
    return {"seconds": round(time.monotonic() - began, 2), "own_mb": round(peak / MB)}


class Servers(Cluster):
    """A coordinator, two trainers and several servers. A job fails if a server is seen above the limit.

    With enforce, each server is in a Docker container with that limit.
    """

    def __init__(self, binary: Path, work: Path, limit: int = 1 << 62, enforce: bool = False) -> None:
        super().__init__(binary, work)
        self.limit, self.enforce, self.image = limit, enforce, f"parley-large-{os.getpid()}"
        self.address, self.output = f"127.0.0.1:{self.port}", self.directory / "out"
        self.peaks: dict[str, int] = {}  # by role
        self.peak_phases: dict[str, str] = {}
        self.phases: dict[str, float] = {}  # seconds, of the last command

    def start_node(self, role: str, directory: Path) -> int:
        if role != "ps" or not self.enforce:
            return super().start_node(role, directory)
        # In the host's process namespace the agent is not process 1, which would start a child.
        options = ["--network", "host", "--pid", "host", "--user", f"{os.getuid()}:{os.getgid()}"]
        options += [f"--memory={self.limit}", f"--memory-swap={self.limit}", "-e", f"TMPDIR={directory}"]
        options += ["-v", f"{self.binary}:/parley:ro", "-v", f"{self.directory}:{self.directory}"]
        agent = ["/parley", "agent", "--roles", role, "--data-dir", str(directory), "--join", self.address]
        agent += ["--bind", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
        container = docker("run", "--detach", *options, self.image, *agent)
        self.callback(docker, "rm", "--force", container)
        return int(docker("inspect", "--format", "{{.State.Pid}}", container))

    def add(self, role: str) -> Node:
        directory = self.directory / f"{role}-{len(self.nodes)}"
        directory.mkdir()
        self.nodes.append(Node(role, self.start_node(role, directory)))
        return self.nodes[-1]

    def start(self, servers: int) -> None:
        if self.enforce:
            docker("import", "-", self.image, stdin=bytes(1024))  # an empty tar archive
            self.callback(docker, "rmi", self.image)
        self.add("coordinator")
        wait_for("the coordinator", lambda: self.get("members"))
        for role in ["ps"] * servers + ["trainer"] * 2:
            self.add(role)
        wait_for("the nodes to join", lambda: len(self.get("members")) == len(self.nodes))

    def submit(self, job: dict[str, Any], watch: Callable[[dict[str, Any]], None] = lambda _: None) -> int:
        return self.follow(train_command(self.binary, job, self.directory, []), watch)

    def follow(self, command: list[str], watch: Callable[[dict[str, Any]], None] = lambda _: None) -> int:
        """Runs a client, shows watch the status of its job again and again, and returns the exit code."""
        known, phase, self.phases = {j["job"] for j in self.get("jobs")}, "queued", {}
        with process([*command, "--cluster", self.address], self.directory / "log", self.environment) as client:
            last = time.monotonic()
            while client.poll() is None:
                for node in [*self.nodes, Node("client", client.pid)]:
                    if (used := own_memory(node.pid)) > self.peaks.get(node.role, -1):
                        self.peaks[node.role], self.peak_phases[node.role] = used, phase
                if self.peaks["ps"] > self.limit:
                    raise Failed(f"a server has {self.peaks['ps'] / MB:.0f} MB in the phase {phase}: {self.log()}")
                for job in self.get("jobs"):
                    if job["job"] not in known:
                        phase = job["phase"]
                        watch(job)
                time.sleep(0.05)
                now = time.monotonic()
                self.phases[phase], last = self.phases.get(phase, 0) + now - last, now
        return client.returncode

    def log(self) -> str:
        return (self.directory / "log").read_text()[-3000:]

    def result(self, code: int) -> dict[str, Any]:
        """What a job that has ended with an exit code has cost."""
        if code != 0:
            raise Failed(self.log())
        report = json.loads((self.output / "report.json").read_text())
        model = json.loads((self.output / "model/model.json").read_text())
        return {
            "model_sha256": report["model_sha256"],
            "columns": model["sparse"]["columns"],
            "model_mb": round(sum(f.stat().st_size for f in (self.output / "model").iterdir()) / MB),
            "peak_own_mb": {role: round(peak / MB) for role, peak in self.peaks.items()},
            "peak_phases": self.peak_phases,
            "seconds": {phase: round(seconds, 1) for phase, seconds in self.phases.items()},
            "test_logloss": report["metrics"]["test"]["logloss"],
            "rounds_repeated": report["rounds_repeated"],
        }

    def events(self, kind: str) -> list[dict[str, Any]]:
        lines = (self.output / "events.jsonl").read_text().splitlines()
        return [e for e in map(json.loads, lines) if e["kind"] == kind]
