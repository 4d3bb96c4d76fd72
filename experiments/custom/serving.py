#!/usr/bin/env python3
"""Compares parley serve with FastAPI and ONNX Runtime, on the same weights. README.md describes the method."""

import argparse
import contextlib
import dataclasses
import http.client
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import psutil
import torch

import dcn

sys.path.append(str(Path(__file__).resolve().parents[2] / "python"))

import parley.torch

HERE = Path(__file__).resolve().parent
USERS, ITEMS, HISTORY, CANDIDATES, CLIENTS = 5000, 20_000, 20, 500, 16


Row = dict[str, Any]


def history_rows(count: int, seed: int) -> list[Row]:
    random = np.random.default_rng(seed)
    items = np.char.add("i", random.integers(ITEMS, size=(count, 1 + HISTORY)).astype(str)).tolist()
    return [{"user": f"u{random.integers(USERS)}", "item": item, "history": history} for item, *history in items]


def click_rows(count: int, seed: int) -> list[Row]:
    random = np.random.default_rng(seed)
    numbers = random.normal(size=(count, len(dcn.NUMBERS))).round(3).tolist()
    ids = np.char.add("v", random.integers(1000, size=(count, len(dcn.CATEGORIES))).astype(str)).tolist()
    names = dcn.NUMBERS + dcn.CATEGORIES
    return [dict(zip(names, first + rest, strict=True)) for first, rest in zip(numbers, ids, strict=True)]


@dataclasses.dataclass
class Ranker:
    torch: str
    tables: dict[str, list[str]]
    lengths: dict[str, int]
    numbers: list[str]
    label: str
    rows: Callable[[int, int], list[Row]]
    of_candidate: list[str]  # the other fields are the context


RANKERS = {
    "attention": Ranker(
        "ranker.py:Ranker",
        {"users": ["user"], "items": ["item", "history"]},
        {"history": HISTORY},
        [],
        "click",
        history_rows,
        ["item"],
    ),
    "dcn": Ranker(
        "dcn.py:DCN",
        {f"tables.{name}": [name] for name in dcn.CATEGORIES},
        {},
        dcn.NUMBERS,
        "label",
        click_rows,
        dcn.NUMBERS[:3] + dcn.CATEGORIES[:5],
    ),
}


class Positional(torch.nn.Module):
    """Takes the columns of a module in their order, for the exporter."""

    def __init__(self, module: torch.nn.Module, names: list[str]) -> None:
        super().__init__()
        self.module = module
        self.names = names

    def forward(self, columns: list[torch.Tensor]) -> Any:
        return self.module(**dict(zip(self.names, columns, strict=True)))


def train(binary: str, ranker: Ranker) -> None:
    """Trains a ranker into the folder ranker, and exports it for the peer."""
    rows = pd.DataFrame(ranker.rows(20_000, 1))
    for name in ranker.numbers:  # so that Parley's standardization changes nothing, and the peer needs none
        rows[name] = (rows[name] - rows[name].mean()) / rows[name].std(ddof=0)
    rows.assign(**{ranker.label: np.arange(len(rows)) % 2}).to_parquet("clicks.parquet")
    data: Row = {"train": "clicks.parquet", "read": {ranker.label: "number"}}
    if ranker.numbers:
        data["features"] = [{"numeric": ranker.numbers}]
    model = {"kind": "custom", "torch": f"{HERE}/{ranker.torch}", "tables": ranker.tables, "lengths": ranker.lengths}
    job = {"name": "ranker", "data": data, "model": model, "run": {"epochs": 1, "workers": 1}, "output": "ranker"}
    Path("job.yaml").write_text(json.dumps(job))
    subprocess.run([binary, "train", "job.yaml"], check=True, capture_output=True)
    loaded = parley.torch.load("ranker")
    ids = {
        column: {name: row for row, name in enumerate(loaded.ids(table)) if name}
        for table, columns in ranker.tables.items()
        for column in columns
    }
    Path("ids.json").write_text(json.dumps(ids))
    inputs = loaded.encode(rows[:8])
    torch.onnx.export(
        Positional(loaded.module, list(inputs)).eval(),
        (list(inputs.values()),),
        "ranker.onnx",
        input_names=list(inputs),
        dynamic_shapes=([{0: "rows"}] * len(inputs),),
        verbose=False,
    )


class Server:
    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        assert process.stdout
        self.address: str = json.loads(process.stdout.readline())["http"]
        self.process = psutil.Process(process.pid)

    def processor_seconds(self) -> float:
        return sum(sum(p.cpu_times()[:2]) for p in (self.process, *self.process.children(recursive=True)))

    def wait_until_idle(self) -> None:
        """Waits until no process is starting, but for at most a minute."""
        for _ in range(30):
            before = self.processor_seconds()
            time.sleep(2)
            if self.processor_seconds() < before + 0.1:
                return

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


def ranking_bodies(ranker: Ranker, rows: list[Row]) -> list[str]:
    candidates = [{name: row[name] for name in ranker.of_candidate} for row in rows[:CANDIDATES]]
    contexts = [{name: row[name] for name in row if name not in ranker.of_candidate} for row in rows[:200]]
    return [json.dumps({"instances": candidates, "params": {"context": context}}) for context in contexts]


def measure(name: str, server: Server, ranker: Ranker) -> list[float]:
    """Prints a line of figures, and returns the predictions."""
    rows = ranker.rows(16_000, 2)
    single = [json.dumps({"instances": [row]}) for row in rows]
    ranking = ranking_bodies(ranker, rows)
    server.post_concurrently(single[:4000])  # Parley starts further processes under load, and traces the module
    server.post(ranking[:60])
    server.wait_until_idle()
    before = server.processor_seconds()
    predictions = server.post_concurrently(single)
    rate = len(single) / (server.processor_seconds() - before)
    alone, _ = server.post(single[:2000])
    ranked, scores = server.post(ranking)
    medians = [f"{1000 * statistics.median(seconds):.2f}" for seconds in (alone, ranked)]
    print(name, f"{rate:.0f}", *medians, sep="\t", flush=True)
    return predictions + scores


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", type=Path, nargs="+", help="the program parley; the first one trains")
    parser.add_argument("--ranker", choices=RANKERS, default="attention")
    options = parser.parse_args()
    binaries = [str(path.resolve()) for path in options.binaries]
    ranker = RANKERS[options.ranker]
    os.environ |= {"PARLEY": binaries[0], "PARLEY_PYTHON": sys.executable}
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
        train(binaries[0], ranker)
        print("server\trequests for each CPU second, of 16 clients\tms for one row\tms for 500 candidates")
        own = []
        for binary in binaries:
            with running(binary, "serve", "ranker", "--allow-exec", "--http", "127.0.0.1:0", "--log", "warn") as server:
                own.append(measure(Path(binary).name, server, ranker))
        with running(sys.executable, str(HERE / "serving_peer.py")) as server:
            other = measure("FastAPI", server, ranker)
    print(f"The predictions differ by at most {np.abs(np.subtract(own, other)).max():.1e}.")


if __name__ == "__main__":
    main()
