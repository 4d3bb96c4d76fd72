#!/usr/bin/env python3
"""Measures what model.start_from saves on the second day of a window that slides by one day.

The first day trains on eight daily partitions. The next day has seven of them and a new one, and is trained twice: with
model.start_from, and from scratch. Both find the caches of the first day. All jobs are tested on a later day.
"""

import argparse
import json
import os
import re
import shutil
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

sys.path.append(str(Path(__file__).resolve().parents[1] / "sharding"))

import data

WINDOW = 8
DAYS = WINDOW + 2  # the last one has the test rows
BUCKET = "next-day"
MODELS: dict[str, dict[str, Any]] = {
    "logistic": {"kind": "logistic"},
    "gam": {"kind": "logistic", "gam": True},
    "gbdt": {"kind": "gbdt"},
    "als": {"kind": "als"},
}


def clicks(rows: int, day: int) -> bytes:
    command = ["go", "-C", str(data.ROOT / "tools"), "run", "./clicks", "-format", "tsv", "-seed", "41"]
    text = subprocess.check_output([*command, "-from", str(day * rows), "-to", str((day + 1) * rows)])
    return data.parquet(data.click_table(text))


def purchases(rows: int, day: int) -> bytes:
    """Each user buys popular items of two of 100 genres. A window has 40 events a user, and 160 an item."""
    users, items_of_genre = WINDOW * rows // 40, WINDOW * rows // 160 // 100
    genres = np.random.default_rng(7).integers(100, size=(users, 2))
    random = np.random.default_rng([7, day])
    user = (users * random.random(rows) ** 1.5).astype(int)
    rank = (items_of_genre * random.random(rows) ** 3).astype(int)
    return data.parquet(pa.table({"user": user, "item": rank * 100 + genres[user, random.integers(2, size=rows)]}))


def days(directory: Path, rows: int, content: Callable[[int, int], bytes]) -> list[Path]:
    return data.parts(directory / f"{content.__name__}-{rows}", "parquet", DAYS, lambda day: content(rows, day))


class Relay(socketserver.ThreadingTCPServer):
    """Forwards connections to an S3 server, and records the days whose files are downloaded."""

    daemon_threads = True

    def __init__(self, endpoint: str) -> None:
        super().__init__(("127.0.0.1", 0), RelayHandler)
        url = urllib.parse.urlsplit(endpoint)
        self.target = (url.hostname or "", url.port or 80)
        self.fetched: set[int] = set()
        self.sent = 0
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class RelayHandler(socketserver.BaseRequestHandler):
    server: Relay

    def handle(self) -> None:
        with socket.create_connection(self.server.target) as upstream:
            threading.Thread(target=self.respond, args=(upstream,), daemon=True).start()
            try:
                while request := self.request.recv(1 << 16):
                    found = re.findall(rb"GET /[^ ?]*/day(?:=|%3D)(\d+)/[^ ?]*\.parquet", request)
                    self.server.fetched.update(int(day) for day in found)
                    upstream.sendall(request)
            except OSError:  # the client has abandoned a download
                pass

    def respond(self, upstream: socket.socket) -> None:
        try:
            while response := upstream.recv(1 << 20):
                with self.server.lock:
                    self.server.sent += len(response)
                self.request.sendall(response)
        except OSError:
            pass


def train(binary: str, job: dict[str, Any], work: Path, cache: str, relay: Relay | None) -> dict[str, Any]:
    """Runs a job, and returns its figures."""
    (work / "job.json").write_text(json.dumps(job))
    environment = os.environ | {"XDG_CACHE_HOME": str(work / cache)}
    if relay:
        relay.fetched.clear()
        relay.sent = 0
        environment |= {
            "AWS_ENDPOINT_URL_S3": f"http://127.0.0.1:{relay.server_address[1]}",
            "AWS_ACCESS_KEY_ID": "test",
            "AWS_SECRET_ACCESS_KEY": "testsecret",
            "AWS_REGION": "us-east-1",
        }
    with open(work / "log", "w") as log:
        child = subprocess.Popen([binary, "train", str(work / "job.json")], env=environment, stdout=log, stderr=log)
        _, status, usage = os.wait4(child.pid, 0)
    if status:
        sys.exit((work / "log").read_text())
    report = json.loads((work / job["output"] / "report.json").read_text())
    test = report["metrics"]["test"]
    metric = "logloss" if "logloss" in test else "ndcg_at_10"
    figures = {"seconds": round(usage.ru_utime + usage.ru_stime, 1), "epochs": report.get("trees", report["epochs"])}
    figures[metric] = round(test[metric], 5)
    if relay:
        figures |= {"days fetched": sorted(relay.fetched), "MB": round(relay.sent / 1e6)}
    return figures


def measure(name: str, options: argparse.Namespace, work: Path, relay: Relay | None) -> None:
    files = days(options.data, options.rows, purchases if name == "als" else clicks)
    lake = (options.s3_dir / BUCKET if relay else work) / work.name
    columns = {"user": "user", "item": "item"} if name == "als" else {"label": "label", "read": {"day": "ignore"}}
    source = f"s3://{BUCKET}/{work.name}/" if relay else str(lake)

    def arrive(day: int) -> None:
        (lake / f"day={day}").mkdir(parents=True)
        shutil.copy(files[day], lake / f"day={day}" / "part.parquet")

    def run(title: str, binary: str, output: str, cache: str, **model: str) -> float:
        job = {"data": {"train": source, "test": str(test), **columns}, "model": MODELS[name] | model, "output": output}
        time.sleep(3)  # a file that was written within the last two seconds is not cached
        figures = train(binary, job, work, cache, relay)
        print(name, title, *(f"{key} {value}" for key, value in figures.items()), sep="\t", flush=True)
        return float(figures["seconds"])

    test = work / "test"
    (test / f"day={DAYS - 1}").mkdir(parents=True)
    shutil.copy(files[-1], test / f"day={DAYS - 1}")
    try:
        for day in range(WINDOW):
            arrive(day)
        reference = run("first day, earlier release", options.earlier, "old", "old-cache") if options.earlier else None
        first = run("first day", options.parley, "first", "cache")
        shutil.copytree(work / "cache", work / "copied-cache")
        shutil.rmtree(lake / "day=0")  # an earlier release has no last_partitions
        arrive(WINDOW)
        second = run("next day, start_from", options.parley, "next", "cache", start_from="first")
        run("next day, from scratch", options.parley, "scratch", "copied-cache")
        print(name, "share of the first day's processor time", f"{second / (reference or first):.2f}", sep="\t")
    finally:
        shutil.rmtree(lake, ignore_errors=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parley", help="the binary")
    parser.add_argument("data", type=Path, help="where the generated files are kept")
    parser.add_argument("--earlier", help="the binary of an earlier release, whose first day is the reference")
    parser.add_argument("--models", nargs="+", choices=MODELS, default=list(MODELS))
    parser.add_argument("--rows", type=int, default=1_000_000, help="of each day")
    parser.add_argument("--s3", metavar="URL", help="of a server that scripts/servers/s3.sh has started")
    parser.add_argument("--s3-dir", type=Path, help="the directory of its buckets, DIR/data")
    options = parser.parse_args()
    if bool(options.s3) != bool(options.s3_dir):
        parser.error("--s3 and --s3-dir go together")
    relay = Relay(options.s3) if options.s3 else None
    for name in options.models:
        with tempfile.TemporaryDirectory(prefix="next-day-") as work:
            measure(name, options, Path(work), relay)


if __name__ == "__main__":
    main()
