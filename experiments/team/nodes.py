"""A supervised cluster on loopback, whose nodes have small memories and disks. It needs root and cgroup v1."""

import json
import os
import subprocess
import threading
import time
import urllib.request
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any


def own_memory_group() -> Path:
    """Returns this process's cgroup. New groups go below it, so that its limit still applies."""
    lines = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    return next(Path(f"/sys/fs/cgroup/memory{path}") for _, controllers, path in lines if controllers == "memory")


class Node:
    """An agent that is restarted when it dies. It cannot see the users' files."""

    def __init__(self, cluster: Cluster, flags: Sequence[str], memory: int, disk: int) -> None:
        self.cluster, number = cluster, len(cluster.nodes) + 1
        self.directory, self.deaths = cluster.work / f"node-{number}", 0
        self.bind = self.http = f"127.0.0.{number}:0"
        self.flags = [*flags, "--data-dir", str(self.directory)]
        self.group = own_memory_group() / f"team-{os.getpid()}-{number}"
        self.group.mkdir()
        cluster.stack.callback(self.group.rmdir)
        (self.group / "memory.limit_in_bytes").write_text(str(memory << 20))
        self.directory.mkdir(exist_ok=True)
        if disk:
            image = self.directory.with_suffix(".img")
            options = ["-m", "0", "-O", "^has_journal", "-i", "4096"]
            subprocess.run(["mkfs.ext4", *options, image, f"{disk}M"], check=True, capture_output=True)
            subprocess.run(["mount", "-o", "loop", image, self.directory], check=True)
            cluster.stack.callback(lambda: subprocess.run(["umount", self.directory], check=False))
        self.start()
        cluster.stack.callback(self.kill)
        if self.bind.endswith(":0"):
            raise RuntimeError(self.directory.with_suffix(".log").read_text())

    def start(self) -> None:
        script = f'echo $$ > {self.group}/cgroup.procs && mount -t tmpfs -o ro tmpfs {self.cluster.home} && exec "$@"'
        agent = [str(self.cluster.parley), "agent", "--bind", self.bind, "--http", self.http, *self.flags]
        with self.directory.with_suffix(".log").open("a") as log:
            self.process = subprocess.Popen(
                ["unshare", "--mount", "sh", "-c", script, "-", *agent],
                stdout=subprocess.PIPE,
                stderr=log,
                env=os.environ | {"GOMAXPROCS": "1"},
            )
        if self.process.stdout and (line := self.process.stdout.readline()):
            self.bind, self.http = json.loads(line)["bind"], json.loads(line)["http"]

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def megabytes(self) -> float:
        """Returns the memory of the node's process, without mapped files."""
        sizes = dict(line.split() for line in (self.group / "memory.stat").read_text().splitlines())
        return int(sizes["total_rss"]) / 1e6


class Cluster:
    """The first node is the coordinator. home has the users' files."""

    def __init__(self, stack: ExitStack, parley: Path, work: Path) -> None:
        self.stack, self.parley, self.work, self.home = stack, parley, work, work / "home"
        self.nodes: list[Node] = []
        self.token = ""
        self.home.mkdir()

    def add(self, roles: str, *flags: str, memory: int, disk: int = 0) -> Node:
        """Starts a node with so many MiB. Without a disk of its own, it has that of the work directory."""
        joining = ["--join", self.nodes[0].bind] if self.nodes else []
        if self.token:
            joining += ["--secure", "--token", f"@{self.nodes[0].directory}/security/join.token"]
        self.nodes.append(Node(self, ["--roles", roles, *flags, *joining], memory, disk))
        if "--secure" in flags:
            self.token = (self.nodes[0].directory / "security/admin.token").read_text().strip()
        return self.nodes[-1]

    def supervise(self) -> None:
        """Restarts nodes that die from now on, as systemd would."""
        ended = threading.Event()

        def watch() -> None:
            while not ended.wait(0.2):
                for node in self.nodes:
                    if node.process.poll() is not None:
                        node.deaths += 1
                        node.start()

        thread = threading.Thread(target=watch)
        thread.start()
        self.stack.callback(thread.join)
        self.stack.callback(ended.set)

    def run(self, *arguments: str, token: str = "", local: bool = False) -> subprocess.CompletedProcess[str]:
        """Runs a command in the users' directory, against the cluster unless local is set."""
        where = [] if local else ["--cluster", self.nodes[0].bind]
        variables = {"PARLEY_TOKEN": token or self.token, "XDG_CACHE_HOME": str(self.work / "cache")}
        command = [str(self.parley), *arguments, *where]
        return subprocess.run(
            command, cwd=self.home, env=os.environ | variables, capture_output=True, text=True, timeout=900, check=False
        )

    def get(self, path: str) -> str:
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        request = urllib.request.Request(f"http://{self.nodes[0].http}{path}", headers=headers)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as reply:
            return str(reply.read().decode())

    def submit(self, *arguments: str, token: str = "") -> str:
        done = self.run("train", *arguments, "--detach", token=token)
        if done.returncode != 0:
            raise RuntimeError(done.stderr)
        return done.stdout.split()[-1]

    def job(self, job: str) -> Any:
        return json.loads(self.get(f"/v1/jobs/{job}"))

    def wait(self, job: str) -> Any:
        """Returns the status of a job once it has ended."""
        while (status := self.job(job))["phase"] not in ("done", "failed", "stopped"):
            time.sleep(0.2)
        return status
