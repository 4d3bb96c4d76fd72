"""Clusters of processes or containers on this machine, and what a job costs each node. Needs Linux."""

import http.client
import json
import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

Job = dict[str, Any]

SAMPLE_SECONDS = 0.1
# A node works alone in a sample in which it has this share of the CPU time of all nodes.
ALONE = 0.9


class Failed(Exception):
    """A job failed, or a check of its result."""


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return int(s.getsockname()[1])


def wait_for(what: str, ready: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not ready():
        if time.monotonic() > deadline:
            raise Failed(f"timeout while waiting for {what}")
        time.sleep(0.1)


@contextmanager
def process(command: list[str], log: Path, environment: Mapping[str, str]) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a process until the block ends."""
    with log.open("wb") as out, subprocess.Popen(command, stdout=out, stderr=out, env=environment) as child:
        try:
            yield child
        finally:
            child.kill()


def train_command(binary: Path, job: Job, directory: Path, overrides: list[str]) -> list[str]:
    """Writes the job file. The report will be out/report.json in the directory."""
    (directory / "job.yaml").write_text(json.dumps(job | {"output": str(directory / "out")}))
    return [str(binary), "train", str(directory / "job.yaml"), *overrides]


@dataclass(frozen=True)
class Node:
    role: str
    pid: int

    def read(self, file: str) -> str:
        """A file in /proc. As the first process of a container, Parley does its work in a child."""
        children = [c for p in Path(f"/proc/{self.pid}/task").glob("*/children") for c in p.read_text().split()]
        return Path(f"/proc/{children[0] if children else self.pid}/{file}").read_text()

    def counter(self, file: str, name: str) -> int:
        return int(self.read(file).split(f"\n{name}:")[1].split()[0])

    def cpu(self) -> float:
        """User and system seconds."""
        fields = self.read("stat").rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def traffic(self) -> int:
        """Bytes sent and received in the node's network namespace, except on loopback."""
        lines = [line.replace(":", " ").split() for line in Path(f"/proc/{self.pid}/net/dev").read_text().splitlines()]
        return sum(int(x[1]) + int(x[9]) for x in lines[2:] if x[0] != "lo")


@dataclass
class Phase:
    seconds: float = 0
    alone: float = 0  # seconds in which a single node worked
    cpu: dict[Node, float] = field(default_factory=lambda: defaultdict(float))
    traffic: dict[Node, int] = field(default_factory=lambda: defaultdict(int))  # meaningful for containers only


@dataclass(frozen=True)
class Run:
    report: dict[str, Any]
    phases: dict[str, Phase]
    written: dict[Node, int]  # bytes, to disk
    memory: dict[Node, int]  # peak resident bytes

    def nodes(self, role: str) -> list[Node]:
        return [n for n in self.memory if n.role == role]

    def cpu(self, node: Node) -> float:
        return sum(p.cpu[node] for p in self.phases.values())

    @property
    def seconds(self) -> float:
        return sum(p.seconds for p in self.phases.values())


class Cluster(ExitStack):
    """A coordinator, a parameter server and trainers on loopback, each with its own data and cache directory."""

    def __init__(self, binary: Path, work: Path, environment: Mapping[str, str] = os.environ) -> None:
        super().__init__()
        self.binary, self.environment = binary, environment
        self.directory = Path(tempfile.mkdtemp(dir=work))
        self.callback(shutil.rmtree, self.directory)
        self.port, self.http = free_port(), free_port()
        self.nodes: list[Node] = []

    def start_node(self, role: str, directory: Path) -> int:
        """Returns the node's process ID."""
        address = f"127.0.0.1:{self.port}"
        command = [str(self.binary), "agent", "--roles", role, "--data-dir", str(directory), "--gossip", "127.0.0.1:0"]
        if role == "coordinator":
            command += ["--bind", address, "--http", f"127.0.0.1:{self.http}"]
        else:
            command += ["--bind", "127.0.0.1:0", "--join", address]
        environment = {**self.environment, "XDG_CACHE_HOME": str(directory), "TMPDIR": str(directory)}
        return self.enter_context(process(command, directory / "log", environment)).pid

    def get(self, what: str) -> list[dict[str, Any]]:
        """The coordinator's members or jobs; none if it does not respond."""
        connection = http.client.HTTPConnection("127.0.0.1", self.http, timeout=30)
        try:
            connection.request("GET", f"/v1/{what}")
            return list(json.load(connection.getresponse()).get(what) or [])
        except OSError, http.client.HTTPException:
            return []
        finally:
            connection.close()

    def train(self, trainers: int, job: Job, overrides: list[str]) -> Run:
        """Starts the nodes and runs a job. Call it once."""
        return self.train_on(["ps", *["trainer"] * trainers], job, overrides)

    def train_on(self, roles: list[str], job: Job, overrides: list[str]) -> Run:
        """Is like train, given the roles of each node but the coordinator."""
        for number, role in enumerate(["coordinator", *roles]):
            directory = self.directory / f"{role}-{number}"
            directory.mkdir()
            self.nodes.append(Node(role, self.start_node(role, directory)))
            if number in (0, len(roles)):
                wait_for("the nodes to join", lambda: len(self.get("members")) == len(self.nodes))
        command = [*train_command(self.binary, job, self.directory, overrides), "--cluster", f"127.0.0.1:{self.port}"]
        with process(command, self.directory / "log", self.environment) as client:
            phases = self.sample(client)
        if client.returncode != 0:
            raise Failed((self.directory / "log").read_text()[-2000:])
        report = json.loads((self.directory / "out/report.json").read_text())
        if report["restarts"] > 0:
            events = map(json.loads, (self.directory / "out/events.jsonl").read_text().splitlines())
            causes = "; ".join(e["message"] for e in events if e["kind"] == "failure")
            print(f"warning: the next row includes repeated work: {causes}", flush=True)
        written = {n: n.counter("io", "write_bytes") for n in self.nodes}
        return Run(report, phases, written, {n: 1024 * n.counter("status", "VmHWM") for n in self.nodes})

    def sample(self, client: subprocess.Popen[bytes]) -> dict[str, Phase]:
        """Adds up what the nodes use in each phase of the job, until the client exits."""
        phases: dict[str, Phase] = defaultdict(Phase)
        name = "profiling"
        began, before = time.monotonic(), {n: (n.cpu(), n.traffic()) for n in self.nodes}
        while client.poll() is None:
            time.sleep(SAMPLE_SECONDS)
            for job in self.get("jobs"):
                name = PHASE_OF.get(job["phase"], job["phase"])
            now, after = time.monotonic(), {n: (n.cpu(), n.traffic()) for n in self.nodes}
            cpu = {n: after[n][0] - before[n][0] for n in self.nodes}
            phase = phases[name]
            phase.seconds += now - began
            if max(cpu.values()) > ALONE * sum(cpu.values()):
                phase.alone += now - began
            for n in self.nodes:
                phase.cpu[n] += cpu[n]
                phase.traffic[n] += after[n][1] - before[n][1]
            began, before = now, after
        return phases


PHASES = ["profiling", "fitting", "preparing", "training", "evaluating", "saving"]
# Phases that count as part of another one. A job is done before the client has fetched its model.
PHASE_OF = {"queued": "profiling", "waiting": "profiling", "done": "saving"}


def docker(*arguments: str, stdin: bytes = b"") -> str:
    done = subprocess.run(["docker", *arguments], input=stdin, capture_output=True, timeout=120)
    if done.returncode != 0:
        raise Failed(f"docker {arguments[0]}: {done.stderr.decode()}")
    return done.stdout.decode().strip()


class Containers(Cluster):
    """The same nodes in containers on a network of their own, with a CPU quota in cores for each role."""

    def __init__(self, binary: Path, work: Path, quotas: Mapping[str, float]) -> None:
        super().__init__(binary, work)
        self.work, self.quotas = work, quotas
        self.name = f"parley-sharding-{os.getpid()}"

    def start_node(self, role: str, directory: Path) -> int:
        options = ["--network", self.name, "--network-alias", directory.name, "--user", f"{os.getuid()}:{os.getgid()}"]
        # With the default period of 100 ms a throttled node would pause for longer than a round takes.
        options += ["--cpu-period", "20000", "--cpu-quota", str(round(20000 * self.quotas[role]))]
        options += ["-v", f"{self.binary}:/parley:ro", "-v", f"{self.work}:{self.work}"]
        options += ["-e", f"XDG_CACHE_HOME={directory}", "-e", f"TMPDIR={directory}"]
        agent = ["/parley", "agent", "--roles", role, "--data-dir", str(directory), "--insecure"]
        agent += ["--bind", "0.0.0.0:7700", "--advertise", directory.name]
        if role == "coordinator":
            docker("import", "-", self.name, stdin=bytes(1024))  # an empty tar archive
            self.callback(docker, "rmi", self.name)
            docker("network", "create", self.name)
            self.callback(docker, "network", "rm", self.name)
            options += ["-p", f"127.0.0.1:{self.port}:7700", "-p", f"127.0.0.1:{self.http}:7780"]
            agent += ["--http", "0.0.0.0:7780"]
        else:
            agent += ["--join", "coordinator-0:7700"]
        container = docker("create", *options, self.name, *agent)
        self.callback(docker, "rm", "--force", container)
        docker("start", container)
        return int(docker("inspect", "--format", "{{.State.Pid}}", container))


class GigabitContainers(Containers):
    """Limits both directions of each node's link, which needs root."""

    def megabits(self, role: str) -> float:
        return 1000

    def start_node(self, role: str, directory: Path) -> int:
        pid = super().start_node(role, directory)
        inside = ["nsenter", "--target", str(pid), "--net"]
        link = json.loads(subprocess.check_output([*inside, "ip", "-json", "link", "show", "eth0"]))[0]
        rate = round(self.megabits(role))
        limit = ["root", "tbf", "rate", f"{rate}mbit", "burst", f"{rate}kb", "latency", "100ms"]
        for prefix, device in ((inside, "eth0"), ([], socket.if_indextoname(link["link_index"]))):
            subprocess.run([*prefix, "tc", "qdisc", "add", "dev", device, *limit], check=True)
        return pid
