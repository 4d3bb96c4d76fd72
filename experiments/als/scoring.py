"""Checks and times the uses of an als model.

python scoring.py MODEL TRAIN [TEST]

TRAIN and TEST are csv or Parquet files with the columns user and item. It times the top ten for all users beside
implicit's recommend with the same factors, and single requests to parley serve. With TEST it compares the metrics of
parley evaluate with those of NumPy. PARLEY names the binary, and THREADS the threads of both tools.
"""

import http.client
import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np
import pandas as pd
from implicit.cpu.als import AlternatingLeastSquares
from scipy import sparse
from threadpoolctl import threadpool_limits

PARLEY = os.environ.get("PARLEY", "parley")
THREADS = int(os.environ.get("THREADS", "2"))
TOP = 10
REQUESTS = 300


def parley(*arguments: str) -> str:
    return subprocess.check_output([PARLEY, *arguments], env=os.environ | {"GOMAXPROCS": str(THREADS)}, text=True)


def read_events(path: str) -> Any:
    if path.endswith(".parquet"):
        events = pd.read_parquet(path, columns=["user", "item"]).astype("category")
    else:
        events = pd.read_csv(path, usecols=["user", "item"], dtype="category", keep_default_na=False)
    return events.apply(lambda column: column.cat.rename_categories(str))


def positions(ids: Any, column: Any) -> Any:
    return pd.Index(ids).get_indexer(column.cat.categories)[column.cat.codes]


def matrix_of(vectors: Any, events: Any) -> Any:
    users, items = vectors["user_ids"], vectors["item_ids"]
    places = positions(users, events["user"]), positions(items, events["item"])
    return sparse.csr_matrix((np.ones(len(events), np.float32), places), shape=(len(users), len(items)))


def cpu_seconds() -> float:
    return sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))


@contextmanager
def timed(name: str) -> Iterator[None]:
    began, cpu = time.perf_counter(), cpu_seconds()
    yield
    print(f"{name}: {time.perf_counter() - began:.2f} s, {cpu_seconds() - cpu:.2f} CPU s", flush=True)


def compare_lists(model: str, vectors: Any, seen: Any, out: str) -> None:
    with timed("parley recommend, the whole process"):
        parley("recommend", model, f"--out={out}")
    other = AlternatingLeastSquares(num_threads=THREADS)
    other.user_factors, other.item_factors = vectors["user_factors"], vectors["item_factors"]
    with threadpool_limits(THREADS, "blas"), timed("implicit, only the call of recommend"):
        best, _ = other.recommend(np.arange(seen.shape[0]), seen, N=TOP)
    ours = matrix_of(vectors, read_events(out))
    shared = ours[np.arange(len(best)).repeat(TOP), best.ravel()].sum(dtype=np.float64)
    print(f"{ours.nnz} recommendations, {shared:.0f} also of implicit, {ours.multiply(seen).nnz} of seen items")


def ranking_metrics(vectors: Any, seen: Any, test: Any, personal: bool) -> dict[str, float]:
    ids, popularity = vectors["item_ids"], seen.getnnz(axis=0)
    users = {user: i for i, user in enumerate(vectors["user_ids"])}
    discounts = 1 / np.log2(np.arange(TOP) + 2)
    ndcg, recall, covered = [], [], set()
    for user, items in test.groupby("user", observed=True)["item"]:
        had = seen[users[user]].indices if user in users else []
        relevant = set(items) - set(ids[had])
        if not relevant:
            continue
        scores = popularity
        if personal and user in users and vectors["user_factors"][users[user]].any():
            scores = vectors["item_factors"] @ vectors["user_factors"][users[user]]
        order = np.argsort(-scores, kind="stable")
        best = ids[order[~np.isin(order, had)][:TOP]]
        hits = np.array([item in relevant for item in best])
        ndcg.append(hits @ discounts[: len(hits)] / discounts[: len(relevant)].sum())
        recall.append(hits.sum() / len(relevant))
        covered.update(best)
    return {"ndcg_at_10": np.mean(ndcg), "recall_at_10": np.mean(recall), "coverage": len(covered) / len(ids)}


def compare_metrics(model: str, vectors: Any, seen: Any, test: str) -> None:
    ours = json.loads(parley("evaluate", model, test, "--json"))["metrics"]
    for prefix in ("", "popularity_"):
        for name, value in ranking_metrics(vectors, seen, read_events(test), personal=not prefix).items():
            print(f"{prefix}{name}: {ours[prefix + name]:.6f}, less NumPy's {ours[prefix + name] - value:.1e}")


@contextmanager
def served(model: str) -> Iterator[http.client.HTTPConnection]:
    with subprocess.Popen([PARLEY, "serve", model, "--http=127.0.0.1:0"], stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout is not None
            yield http.client.HTTPConnection(json.loads(server.stdout.readline())["http"])
        finally:
            server.terminate()


def milliseconds(connection: http.client.HTTPConnection, row: dict[str, Any]) -> float:
    body = json.dumps({"instances": [row]}).encode()
    began = time.perf_counter()
    connection.request("POST", "/invocations", body, {"Content-Type": "application/json"})
    assert "predictions" in json.load(connection.getresponse())
    return 1000 * (time.perf_counter() - began)


def time_requests(model: str, vectors: Any, seen: Any) -> None:
    users = np.random.default_rng(0).integers(seen.shape[0], size=REQUESTS)
    rows = {
        "a known user": [{"user": vectors["user_ids"][user]} for user in users],
        "up to 20 items": [{"items": list(vectors["item_ids"][seen[user].indices[:20]])} for user in users],
    }
    with served(model) as connection:
        for name, some in rows.items():
            median, tail = np.percentile([milliseconds(connection, row) for row in some], [50, 95])
            print(f"a request for {name}: median {median:.2f} ms, 95th percentile {tail:.2f} ms")


def main(model: str, train: str, test: str | None = None) -> None:
    with tempfile.TemporaryDirectory() as directory:
        parley("model", "export", model, "--to=npz", f"--out={directory}/vectors.npz")
        vectors = dict(np.load(f"{directory}/vectors.npz"))
        seen = matrix_of(vectors, read_events(train))
        print(f"{seen.shape[0]} users, {seen.shape[1]} items, rank {vectors['item_factors'].shape[1]}")
        compare_lists(model, vectors, seen, f"{directory}/top.parquet")
    time_requests(model, vectors, seen)
    if test:
        compare_metrics(model, vectors, seen, test)


if __name__ == "__main__":
    main(*sys.argv[1:])
