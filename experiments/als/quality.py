"""NDCG@10 of Parley's defaults against the best of a grid of implicit, on a random fifth of the pairs.

python quality.py NAME...
"""

import itertools
import json
import sys
from typing import Any

import numpy as np
from implicit.cpu.als import AlternatingLeastSquares
from scipy import sparse

from logs import WORK, factors, load, matrix, train


def metrics(users: Any, items: Any, seen: sparse.csr_matrix, test: sparse.csr_matrix) -> tuple[float, float]:
    """NDCG and recall at 10. Users without training events get the popular items."""
    popularity, wanted = seen.getnnz(axis=0), test.getnnz(axis=1)
    scores = users @ items.T
    scores[seen.getnnz(axis=1) == 0] = popularity
    scores[seen.nonzero()] = scores[:, popularity == 0] = -np.inf
    top = np.argpartition(-scores, 10)[:, :10]
    top = np.take_along_axis(top, np.argsort(-np.take_along_axis(scores, top, 1)), 1)
    hits, wanted = np.take_along_axis(test.toarray() > 0, top, 1)[wanted > 0], wanted[wanted > 0]
    discounts = 1 / np.log2(np.arange(2, 12))
    ndcg = hits @ discounts / discounts.cumsum()[np.minimum(wanted, 10) - 1]
    return float(ndcg.mean()), float((hits.sum(1) / wanted).mean())


def grid(seen: sparse.csr_matrix, test: sparse.csr_matrix) -> list[tuple[float, str]]:
    """The grid is scored on the test pairs, which favors it. Weights are tried as ones, and by their logarithms."""
    weights = {"binary": seen.sign()} | ({"log": seen.log1p()} if seen.max() > 1 else {})
    results = []
    for name, rank, l2, alpha in itertools.product(weights, (4, 16, 64), (1, 10, 30, 100), (1, 3, 10)):
        model = AlternatingLeastSquares(rank, l2, alpha, num_threads=1, random_state=0)
        model.fit(weights[name], show_progress=False)
        results.append((metrics(model.user_factors, model.item_factors, seen, test)[0], f"{rank} {l2} {alpha} {name}"))
    return results


def compare(name: str) -> None:
    log = load(name).sample(frac=1, random_state=0)
    log["item"] = log["item"].factorize()[0]
    shape, held = matrix(log).shape, len(log) // 5
    seen, test = matrix(log[held:], shape), matrix(log[:held], shape)
    paths = [WORK / f"{name}-{file}" for file in ("train.csv", "test.csv", "grid.json")]
    log[held:].to_csv(paths[0], index=False)
    log[:held].to_csv(paths[1], index=False)
    cost, report = train(paths[0], [f"data.test={paths[1]}"] + ["data.weight=weight"] * ("weight" in log))
    users, items = factors(shape)
    reported, (ndcg, recall) = report["metrics"]["test"], metrics(users, items, seen, test)
    error = max(abs(ndcg - reported["ndcg_at_10"]), abs(recall - reported["recall_at_10"]))
    popular = metrics(np.ones((shape[0], 1)), seen.getnnz(axis=0)[:, None], seen, test)[0]
    if not paths[2].exists():
        paths[2].write_text(json.dumps(grid(seen, test)))
    best, settings = max(json.loads(paths[2].read_text()))
    chosen = [d["value"] for d in report["decisions"] if d.get("key", "").startswith("model.")]
    print(
        f"{name}: Parley {ndcg:.4f} {chosen} ({cost}; the report differs by {error:.0e}),",
        f"implicit {best:.4f} [{settings}], popularity {popular:.4f} (report {reported['popularity_ndcg_at_10']:.4f}):",
        f"{ndcg / max(best, popular):.1%}",
        flush=True,
    )


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        compare(argument)
