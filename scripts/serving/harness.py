"""What the checks of scripts/serving.sh share: processes, and load from wrk."""

import contextlib
import json
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from urllib.request import urlopen

HERE = Path(__file__).resolve().parent
A9A = HERE.parent.parent / "experiments/a9a"
PARLEY = Path(os.environ["PARLEY"]).resolve()
ROUTE = "/v1/models/a9a:predict"


@contextlib.contextmanager
def scratch() -> Iterator[None]:
    """Work in a folder that is removed afterwards."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        yield


def parley(*arguments: str | Path) -> str:
    done = subprocess.run([PARLEY, *arguments], capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(done.stderr)
    return done.stdout


def train_a9a(output: str, *changes: str) -> list[str]:
    """Train the bundled job, and return its test rows without their labels."""
    parley("train", A9A / "job.yaml", f"output={Path(output).resolve()}", *changes)
    if not Path("test.svm").exists():
        parley("data", "convert", A9A / "a9a.t.svm.zst", "test.svm")
    return [line.split(" ", 1)[1] for line in Path("test.svm").read_text().splitlines()]


@dataclass
class Load:
    rate: float  # requests a second
    p99: float  # milliseconds
    failed: int

    def __str__(self) -> str:
        return f"{self.rate:8.0f} requests/s, p99 {self.p99:6.2f} ms, {self.failed} failed"


@dataclass
class Server:
    address: str
    pid: int

    def megabytes(self, what: str = "VmHWM") -> float:
        """Return the most memory that the process has had, or another line of its status."""
        return int(Path(f"/proc/{self.pid}/status").read_text().split(what + ":")[1].split()[0]) * 1024 / 1e6

    def processor_seconds(self) -> float:
        """Return the user and system time that the process has used."""
        fields = Path(f"/proc/{self.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def metric(self, name: str) -> float:
        """Return the sum of a metric over its labels, or 0 if the server does not have it."""
        with urlopen(f"http://{self.address}/metrics") as page:
            lines = page.read().decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("parley_serve_" + name))

    def await_record(self) -> None:
        """Wait until no lines of --record are queued."""
        while self.metric("record_queue_bytes"):
            time.sleep(0.05)

    def load(self, rows: list[str], seconds: int, connections: int = 32) -> Load:
        """Ask for the same sparse rows again and again."""
        return self.post({"instances": [{"features": row} for row in rows]}, seconds, connections)

    def post(self, body: object, seconds: int, connections: int = 32) -> Load:
        """Send the same request again and again. None may fail."""
        Path("body.json").write_text(json.dumps(body))
        command = [
            "wrk",
            "-t1",
            f"-c{connections}",
            f"-d{seconds}",
            f"-s{HERE}/post.lua",
            f"http://{self.address}{ROUTE}",
        ]
        load = Load(*json.loads(subprocess.check_output(command).splitlines()[-1]))
        assert load.failed == 0, load
        return load


@contextlib.contextmanager
def running(*command: str | Path) -> Iterator[Server]:
    """Run a server whose first line says where it listens."""
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout
            yield Server(json.loads(process.stdout.readline())["http"], process.pid)
        finally:
            process.terminate()


def serving(*arguments: str) -> contextlib.AbstractContextManager[Server]:
    return running(PARLEY, "serve", "--http", "127.0.0.1:0", "--log", "warn", *arguments)
