"""What the scripts here share: the command, the S3 server and a report of checks."""

import argparse
import json
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

S3_SCRIPT = Path(__file__).resolve().parents[2] / "scripts/servers/s3.sh"
ACCESS_KEY = "test"
SECRET_KEY = "testsecret"
REGION = "us-east-1"
# Exit codes of parley.
REFUSED = 2
REJECTED = 4
# No command or wait takes nearly this long, even on a busy machine.
PATIENCE_SECONDS = 600


class Failed(Exception):
    """A command has failed, or a check of its result."""


@dataclass(frozen=True)
class Parley:
    """Runs the binary in a directory, with the S3 server at a port of loopback and no other cloud settings."""

    binary: Path
    directory: Path
    s3_port: int

    def environment(self) -> dict[str, str]:
        return {
            "PATH": os.environ["PATH"],
            "HOME": str(self.directory),
            "TMPDIR": str(self.directory),
            "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.s3_port}",
            "AWS_ACCESS_KEY_ID": ACCESS_KEY,
            "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
            "AWS_REGION": REGION,
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    def run(self, *arguments: str, codes: tuple[int, ...] = (0,)) -> subprocess.CompletedProcess[str]:
        """Runs a command, which must exit with one of the codes."""
        done = subprocess.run(
            [self.binary, *arguments],
            cwd=self.directory,
            env=self.environment(),
            capture_output=True,
            text=True,
            timeout=PATIENCE_SECONDS,
            check=False,
        )
        if done.returncode not in codes:
            raise Failed(f"parley {' '.join(arguments)} exited with {done.returncode}: {done.stderr[-600:].strip()}")
        return done

    def start(self, *arguments: str, under: tuple[str, ...] = ()) -> subprocess.Popen[str]:
        """Starts a command, perhaps under another program. Its standard error goes to the log of that subcommand."""
        with self.log(arguments[0]).open("a") as log:
            return subprocess.Popen(
                [*under, self.binary, *arguments],
                cwd=self.directory,
                env=self.environment(),
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
            )

    def log(self, subcommand: str) -> Path:
        return self.directory / f"{subcommand}.log"

    def versions(self, output: str) -> list[dict[str, Any]]:
        """Returns the versions of an output, oldest first."""
        return list(json.loads(self.run("model", "versions", output, "--json").stdout))


def table_parser(description: str | None, tables: Iterable[str]) -> argparse.ArgumentParser:
    """Returns the parser of a script that takes PARLEY TABLE FILE WORK."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parley", type=Path)
    parser.add_argument("table", choices=list(tables))
    parser.add_argument("file", type=Path)
    parser.add_argument("work", type=Path)
    return parser


def local_parley(binary: Path, directory: Path) -> Parley:
    """Empties a directory, and returns the command for jobs in it that use no S3."""
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    return Parley(binary.resolve(), directory.resolve(), s3_port=1)


@contextmanager
def s3_server(directory: Path) -> Iterator[int]:
    """Runs the S3 server, and yields its port. Its buckets are the directories in DIRECTORY/data."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    subprocess.run([S3_SCRIPT, "start", directory, str(port)], stdout=subprocess.DEVNULL, check=True)
    try:
        yield port
    finally:
        subprocess.run([S3_SCRIPT, "stop", directory], check=True)


class Checks:
    """Prints the outcome of each check, and remembers whether one has failed."""

    def __init__(self) -> None:
        self.has_failed = False

    def check(self, holds: bool, claim: str) -> None:
        print("ok    " if holds else "FAILED", claim, flush=True)
        self.has_failed |= not holds

    def exit(self) -> None:
        sys.exit(1 if self.has_failed else 0)
