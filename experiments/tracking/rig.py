"""Processes on loopback for the checks in this directory."""

import json
import os
import socket
import subprocess
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

CUSTOMERS = Path(__file__).resolve().parents[2] / "examples/churn/customers.csv"


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return int(s.getsockname()[1])


def get(url: str) -> Any:
    with urllib.request.urlopen(url, timeout=30) as response:
        return json.load(response)


def wait_for(what: str, condition: Callable[[], object], seconds: float = 180) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        try:
            if condition():
                return
        except OSError:
            pass
        time.sleep(0.5)
    raise TimeoutError(what)


def check(what: str, holds: object) -> None:
    if not holds:
        raise AssertionError(what)
    print("ok:", what, flush=True)


class Rig(ExitStack):
    """Runs commands in a directory, and kills them on exit."""

    def __init__(self, parley: str, directory: str) -> None:
        super().__init__()
        self.binary, self.directory = os.path.abspath(parley), Path(directory)
        self.env = os.environ | {"XDG_CACHE_HOME": str(self.directory / "cache")}
        (self.directory / "job.yaml").write_text(
            f"name: churn\ndata: {{train: {CUSTOMERS}, label: churned, holdout: 0.2}}\nmodel: logistic\noutput: out\n"
        )

    def start(self, name: str, *command: str) -> subprocess.Popen[bytes]:
        """Starts a process, whose output is appended to NAME.log."""
        with open(self.directory / f"{name}.log", "ab") as log:
            process = subprocess.Popen(command, cwd=self.directory, env=self.env, stdout=log, stderr=log)
        self.callback(process.wait)
        self.callback(process.kill)
        return process

    def parley(self, *args: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(
            [self.binary, *args], cwd=self.directory, env=self.env, capture_output=True, text=True, timeout=300
        )
        if done.returncode != code:
            raise AssertionError(f"parley {' '.join(args)}: exit code {done.returncode}\n{done.stderr}")
        return done

    def write_stream(self, until: str) -> None:
        """Writes stream.yaml, a job on a directory that has the customers ten times."""
        header, *rows = CUSTOMERS.read_text().splitlines(keepends=True)
        (self.directory / "incoming").mkdir(exist_ok=True)
        (self.directory / "incoming/0.csv").write_text(header + "".join(rows * 10))
        (self.directory / "stream.yaml").write_text(
            "name: stream\ndata: {train: {path: incoming, format: csv}, label: churned}\nmodel: logistic\n"
            f"run: {{until: {until}, publish: {{every: 2s}}}}\noutput: stream\n"
        )


class Cluster:
    """Three coordinators in a Raft group, which also have the other roles."""

    def __init__(self, rig: Rig, *flags: str) -> None:
        self.rig, self.flags = rig, flags
        self.binds, self.gossips, self.https = ([f"127.0.0.1:{free_port()}" for _ in range(3)] for _ in range(3))
        self.address = ",".join(self.binds)
        self.nodes = [self.start(i) for i in range(3)]
        self.wait()

    def start(self, i: int) -> subprocess.Popen[bytes]:
        others = ",".join(bind for bind in self.binds if bind != self.binds[i])
        addresses = ["--bind", self.binds[i], "--gossip", self.gossips[i], "--http", self.https[i], "--join", others]
        flags = ["--coordinators", "3", "--data-dir", f"node-{i}", *self.flags]
        return self.rig.start(f"node-{i}", self.rig.binary, "agent", *addresses, *flags)

    def ask(self, path: str) -> Any:
        alive = next(http for http, node in zip(self.https, self.nodes, strict=True) if node.poll() is None)
        return get(f"http://{alive}/v1/{path}")

    def wait(self) -> None:
        wait_for("three members", lambda: len(self.ask("members")["members"]) == 3)

    def leader(self) -> int:
        return self.binds.index(self.ask("members")["coordinator"].rpartition("-")[0])

    def submit(self, *args: str) -> str:
        return self.rig.parley("train", *args, "--cluster", self.binds[self.leader()], "--detach").stdout.split()[0]
