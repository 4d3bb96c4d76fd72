#!/usr/bin/env python3
"""Compares served retrieval among a million items with FAISS's exact search. It exits with 1 if they differ."""

import argparse
import contextlib
import json
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path
from typing import Any

import faiss
import numpy as np
import pandas as pd

USERS, SHOPS, TRAINING_ROWS, TOP = 200, 1000, 20_000, 10
# Items whose scores are closer than this may change places, since the two sum in different orders.
TOLERANCE = 1e-5


def train(parley: Path, python: str, items: Any, random: np.random.Generator) -> None:
    """Trains a model into `out`, and writes the vectors of its items and users."""
    rows = items[:TRAINING_ROWS].assign(user=random.integers(USERS, size=TRAINING_ROWS))
    rows.assign(liked=(rows.user + rows.shop) % 2).to_parquet("train.parquet")
    items.to_parquet("items.parquet")
    pd.DataFrame({"user": range(USERS)}).to_parquet("users.parquet")
    model = {
        "kind": "custom",
        "torch": f"{Path(__file__).resolve().parent}/towers.py:Towers",
        "python": python,
        "tables": {"users": "user", "shops": "shop"},
        "retrieval": {"query": "user_vector", "item": "item_vector"},
    }
    job = {"data": {"train": "train.parquet"}, "model": model, "run": {"epochs": 1, "batch": 512}, "output": "out"}
    Path("job.json").write_text(json.dumps(job))
    subprocess.run([parley, "train", "job.json"], check=True, capture_output=True)
    for name in "item", "user":
        flags = [f"--method={name}_vector", f"--out={name}s.npy", "--allow-exec"]
        subprocess.run([parley, "predict", "out", f"{name}s.parquet", *flags], check=True)


def count_equal(address: str, where: str | None, passes: Any) -> int:
    """Returns for how many users the server lists the same items as FAISS, among those that pass a filter."""
    items, users = np.load("items.npy"), np.load("users.npy")
    index = faiss.IndexFlatIP(items.shape[1])
    index.add(items[passes])
    best, _ = index.search(users, TOP)
    equal = 0
    for user in range(USERS):
        params = {"similar": True, "top": TOP} | ({"where": where} if where else {})
        body = json.dumps({"instances": [{"user": user}], "params": params}).encode()
        request = urllib.request.Request(f"http://{address}/invocations", body, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request) as response:
            rows = [hit["row"] - 1 for hit in json.load(response)["predictions"][0]]
        same_scores = np.allclose(items[rows] @ users[user], best[user], rtol=TOLERANCE, atol=TOLERANCE)
        equal += len(set(rows)) == TOP and bool(passes[rows].all()) and same_scores
    return equal


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the program parley")
    parser.add_argument("--python", default=sys.executable, help="the interpreter with PyTorch")
    parser.add_argument("--items", type=int, default=1_000_000)
    options = parser.parse_args()
    parley = options.binary.resolve()
    random = np.random.default_rng(1)
    price, size = 100 * random.random((2, options.items))
    items = pd.DataFrame({"shop": random.integers(SHOPS, size=options.items), "price": price, "size": size})
    filters = {None: price >= 0, "price < 50": price < 50, "price < 1": price < 1}
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
        train(parley, options.python, items, random)
        flags = ["--corpus=items.parquet", "--keep=price", "--allow-exec", "--http=127.0.0.1:0"]
        with subprocess.Popen([parley, "serve", "out", *flags], stdout=subprocess.PIPE) as server:
            try:
                assert server.stdout
                address = json.loads(server.stdout.readline())["http"]
                counts = {where: count_equal(address, where, passes) for where, passes in filters.items()}
            finally:
                server.terminate()
    for where, equal in counts.items():
        print(f"{where or 'no filter'}: {equal} of {USERS} lists equal FAISS's")
    sys.exit(any(equal < USERS for equal in counts.values()))


if __name__ == "__main__":
    main()
