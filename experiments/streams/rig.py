"""Starts servers and Parley, and makes rows."""

import contextlib
import itertools
import json
import math
import os
import random
import shutil
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[2]
DIR = Path(os.environ["STREAMS_DIR"])
PORT = int(os.environ.get("PORT", "22000"))
PARLEY = os.environ["PARLEY"]

servers = contextlib.ExitStack()
failures: list[str] = []


def check(holds: object, claim: str) -> None:
    print("ok    " if holds else "FAILED", claim)
    if not holds:
        failures.append(claim)


def wait_for[T](what: str, probe: Callable[[], T | None], seconds: float = 300) -> T:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if found := probe():
                return found
        time.sleep(0.2)
    sys.exit(f"FAILED no {what} within {seconds} s: see the logs in {DIR}")


def server(kind: str, command: str, name: str, port: int, **env: str) -> None:
    """Starts or stops a server of scripts/servers."""
    script = ROOT / "scripts" / "servers" / f"{kind}.sh"
    subprocess.run([script, command, DIR / name, str(port)], env=os.environ | env, check=True, stdout=subprocess.PIPE)


def sparse_rows(count: int, seed: int = 0) -> Iterator[tuple[int, list[int]]]:
    """Yields labels and features like those of a9a: 14 of 123 binary features. They repeat after 50,000 rows."""
    rng, model = random.Random(seed), random.Random(0)
    weights = [model.gauss(0, 0.6) for _ in range(124)]
    rows = []
    for _ in range(min(count, 50_000)):
        ids = sorted(rng.sample(range(1, 124), 14))
        rows.append((int(rng.random() < 1 / (1 + math.exp(-sum(weights[i] for i in ids)))), ids))
    return itertools.islice(itertools.cycle(rows), count)


def libsvm(count: int, seed: int = 0) -> Iterator[bytes]:
    lines = [f"{y} {' '.join(f'{i}:1' for i in ids)}".encode() for y, ids in sparse_rows(min(count, 50_000), seed)]
    return itertools.islice(itertools.cycle(lines), count)


def records(count: int, seed: int = 0) -> Iterator[dict[str, Any]]:
    """Yields rows with columns. One category has a newline."""
    rng = random.Random(seed)
    for _ in range(count):
        x, site = round(rng.gauss(0, 1), 3), rng.choice(["news", "shop", 'two\n"lines"'])
        yield {"y": int(rng.random() < 1 / (1 + math.exp(-2 * x - (site == "shop")))), "x": x, "site": site}


def get(url: str) -> Any:
    with urllib.request.urlopen(url, timeout=10) as response:
        return json.load(response)


class Rig:
    """The directory and the Parley processes of one scenario."""

    def __init__(self, name: str) -> None:
        self.dir = DIR / "runs" / name
        shutil.rmtree(self.dir, ignore_errors=True)
        self.dir.mkdir(parents=True)
        self.env = os.environ | {"XDG_CACHE_HOME": str(self.dir / "cache")}
        self.agents: dict[int, subprocess.Popen[bytes]] = {}  # by port
        self.job, self.output = "", self.dir

    def close(self) -> None:
        for port in list(self.agents):
            self.kill(port)

    def parley(self, *args: str | Path) -> subprocess.CompletedProcess[str]:
        return subprocess.run([PARLEY, *args], env=self.env, capture_output=True, text=True, check=False, timeout=900)

    def job_file(self, output: str, train: dict[str, Any], until: str, **data: Any) -> Path:
        if train.get("format") not in ("libsvm", "vw"):
            data["label"] = "y"
        run = {"until": until, "publish": {"every": "2s"}}
        job = {"name": output, "data": {"train": train, **data}, "model": "logistic", "run": run, "output": output}
        path = self.dir / f"{output}.yaml"
        path.write_text(json.dumps(job))
        return path

    def train(self, output: str, train: dict[str, Any], **data: Any) -> dict[str, Any]:
        """Trains in one process up to the present end. Returns the report, or one with only the key error."""
        done = self.parley("train", self.job_file(output, train, "now", **data), "--json")
        if done.returncode != 0:
            return {"error": done.stderr.strip().splitlines()[-1]}
        report: dict[str, Any] = json.loads(done.stdout)
        return report

    def start_agent(self, roles: str, *flags: str) -> int:
        port = PORT + 40 + 3 * len(list(self.dir.glob("agent-*.log")))
        args = ["--bind", f"127.0.0.1:{port}", "--http", f"127.0.0.1:{port + 2}", "--roles", roles, *flags]
        if self.agents:
            args += ["--join", ",".join(f"127.0.0.1:{other}" for other in self.agents)]
        with open(self.dir / f"agent-{port}.log", "wb") as log:
            command = [PARLEY, "agent", "--data-dir", str(self.dir / f"agent-{port}"), *args]
            self.agents[port] = subprocess.Popen(command, env=self.env, stdout=log, stderr=log)
        return port

    def kill(self, port: int) -> None:
        agent = self.agents.pop(port)
        agent.kill()
        agent.wait()

    def cluster(self) -> list[str]:
        return ["--cluster", f"127.0.0.1:{max(self.agents)}"]

    def api(self, path: str) -> Any:
        return get(f"http://127.0.0.1:{max(self.agents) + 2}/v1/{path}")

    def submit(self, job_file: Path) -> None:
        if not self.agents:
            self.start_agent("coordinator,ps,trainer")
        done = self.parley("train", job_file, "--detach", "--json", "--connect-within", "2m", *self.cluster())
        if done.returncode != 0:
            sys.exit(f"FAILED {done.stderr}")
        self.job, self.output = json.loads(done.stdout)["job"], job_file.with_suffix("")

    def rows(self) -> int:
        """Returns how many rows the submitted job has learned from."""
        job = self.api(f"jobs/{self.job}")
        if job["phase"] == "failed":
            sys.exit(f"FAILED {job['cause']}")
        return int(job["rows"])

    def published(self) -> Any:
        """Returns the report of the submitted job's newest model."""
        self.rows()
        return json.loads((self.output / "report.json").read_text())

    def learned(self, rows: int, after: str) -> None:
        """Checks that the submitted job publishes a model of exactly so many rows, and has no more."""
        wait_for(f"{rows} rows after {after}", lambda: self.published()["rows"] >= rows)
        time.sleep(2)
        check(self.published()["rows"] == self.rows() == rows, f"{after}: {rows} rows, each once")
