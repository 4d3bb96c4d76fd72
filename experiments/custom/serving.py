#!/usr/bin/env python3
"""Compares parley serve with FastAPI and ONNX Runtime, on the same weights. README.md describes the method."""

import argparse
import contextlib
import http.client
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import psutil
import torch

sys.path.append(str(Path(__file__).resolve().parents[2] / "python"))

import parley.torch

HERE = Path(__file__).resolve().parent
USERS, ITEMS, HISTORY, CANDIDATES, CLIENTS = 5000, 20_000, 20, 500, 16


def random_rows(count: int, seed: int) -> list[dict[str, Any]]:
    random = np.random.default_rng(seed)
    items = np.char.add("i", random.integers(ITEMS, size=(count, 1 + HISTORY)).astype(str)).tolist()
    return [{"user": f"u{random.integers(USERS)}", "item": item, "history": history} for item, *history in items]


def train(binary: str) -> None:
    """Trains the ranker into the folder ranker, and exports it for the peer."""
    rows = pd.DataFrame(random_rows(20_000, seed=1))
    rows.assign(click=np.arange(len(rows)) % 2).to_parquet("clicks.parquet")
    tables = {"users": "user", "items": ["item", "history"]}
    model = {"kind": "custom", "torch": f"{HERE}/ranker.py:Ranker", "tables": tables, "lengths": {"history": HISTORY}}
    run = {"epochs": 1, "workers": 1}
    job = {"name": "ranker", "data": {"train": "clicks.parquet"}, "model": model, "run": run, "output": "ranker"}
    Path("job.yaml").write_text(json.dumps(job))
    subprocess.run([binary, "train", "job.yaml"], check=True, capture_output=True)
    loaded = parley.torch.load("ranker")
    ids = [{name: row for row, name in enumerate(loaded.ids(table)) if name} for table in tables]
    Path("ids.json").write_text(json.dumps(ids))
    inputs = loaded.encode(rows[:8])
    shapes = {name: {0: "rows"} for name in inputs}
    torch.onnx.export(loaded.module, (), "ranker.onnx", kwargs=inputs, dynamic_shapes=shapes, verbose=False)


class Server:
    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        assert process.stdout
        self.address: str = json.loads(process.stdout.readline())["http"]
        self.process = psutil.Process(process.pid)

    def processor_seconds(self) -> float:
        return sum(sum(p.cpu_times()[:2]) for p in (self.process, *self.process.children(recursive=True)))

    def post(self, bodies: list[str]) -> tuple[list[float], list[float]]:
        """Sends requests one after another. It returns the seconds of each, and all predictions."""
        seconds, predictions = [], []
        with contextlib.closing(http.client.HTTPConnection(self.address)) as connection:
            for body in bodies:
                began = time.perf_counter()
                connection.request("POST", "/v1/models/ranker:predict", body.encode())
                response = connection.getresponse()
                answer = response.read()
                assert response.status == 200, answer
                seconds.append(time.perf_counter() - began)
                predictions += json.loads(answer)["predictions"]
        return seconds, predictions

    def post_concurrently(self, bodies: list[str]) -> list[float]:
        with ThreadPoolExecutor(CLIENTS) as pool:
            answers = pool.map(self.post, (bodies[client::CLIENTS] for client in range(CLIENTS)))
            return [prediction for _, predictions in answers for prediction in predictions]


@contextlib.contextmanager
def running(*command: str) -> Iterator[Server]:
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            yield Server(process)
        finally:
            process.terminate()


def measure(name: str, server: Server) -> list[float]:
    """Prints a line of figures, and returns the predictions."""
    rows = random_rows(16_000, seed=2)
    single = [json.dumps({"instances": [row]}) for row in rows]
    candidates = [{"item": row["item"]} for row in rows[:CANDIDATES]]
    contexts = [{"user": row["user"], "history": row["history"]} for row in rows[:200]]
    ranking = [json.dumps({"instances": candidates, "params": {"context": context}}) for context in contexts]
    warm_until = time.monotonic() + 8  # Parley starts further processes under load
    while time.monotonic() < warm_until:
        server.post_concurrently(single[:1000])
    before = server.processor_seconds()
    predictions = server.post_concurrently(single)
    rate = len(single) / (server.processor_seconds() - before)
    alone, _ = server.post(single[:2000])
    ranked, scores = server.post(ranking)
    print(f"{name}\t{rate:.0f}\t{1000 * statistics.median(alone):.2f}\t{1000 * statistics.median(ranked):.2f}")
    return predictions + scores


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the program parley")
    binary = str(parser.parse_args().binary.resolve())
    os.environ |= {"PARLEY": binary, "PARLEY_PYTHON": sys.executable}
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
        train(binary)
        print("server\trequests for each CPU second, of 16 clients\tms for one row\tms for 500 candidates")
        with running(binary, "serve", "ranker", "--allow-exec", "--http", "127.0.0.1:0", "--log", "warn") as server:
            own = measure("Parley", server)
        with running(sys.executable, str(HERE / "serving_peer.py")) as server:
            other = measure("FastAPI", server)
    print(f"The predictions differ by at most {np.abs(np.subtract(own, other)).max():.1e}.")


if __name__ == "__main__":
    main()
