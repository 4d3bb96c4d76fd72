"""The time to the loss of implicit's 15 iterations at rank 64, as whole processes that read a csv file.

python speed.py EVENTS,USERS,ITEMS ALPHA L2 [spark]
"""

import json
import sys
from typing import Any

import numpy as np
import pandas as pd
from scipy import sparse

from logs import WORK, factors, generated, matrix, run, train

RANK, ITERATIONS = 64, 15


def confidences(path: str, alpha: float) -> sparse.csr_matrix:
    c = matrix(pd.read_csv(path, engine="pyarrow"))
    c.data = 1 + alpha * c.data
    return c


def loss(c: sparse.csr_matrix, l2: float, users: Any, items: Any) -> float:
    """The objective that both minimize, in float64."""
    a, b = (x.T @ x for x in (users.astype(float), items.astype(float)))
    total, pairs = (a * b).sum() + l2 * (a + b).trace(), c.tocoo()
    for first in range(0, c.nnz, 4096):
        some = slice(first, first + 4096)
        scores = np.einsum("ij,ij->i", users[pairs.row[some]], items[pairs.col[some]]).astype(float)
        total += (pairs.data[some] * (1 - scores) ** 2 - scores**2).sum()
    return float(total)


def fit_implicit(path: str, alpha: float, l2: float) -> None:
    from implicit.cpu.als import AlternatingLeastSquares

    model = AlternatingLeastSquares(RANK, l2, iterations=ITERATIONS, num_threads=2, random_state=0)
    model.fit(confidences(path, alpha), show_progress=False)
    np.savez(WORK / "implicit.npz", model.user_factors, model.item_factors)


def fit_spark(path: str, alpha: float, l2: float) -> None:
    """Its default of 10 iterations. Spark multiplies the penalty by the number of events, so its loss differs."""
    from pyspark.ml.recommendation import ALS
    from pyspark.sql import SparkSession

    builder = SparkSession.builder.master("local[2]").config("spark.driver.memory", "6g")
    spark = builder.config("spark.ui.enabled", "false").config("spark.driver.host", "127.0.0.1").getOrCreate()
    pairs = spark.read.csv(path, "user int, item int", header=True).groupBy("user", "item").count()
    ALS(rank=RANK, implicitPrefs=True, alpha=alpha, regParam=l2 / 40, ratingCol="count").setNumBlocks(2).fit(pairs)
    spark.stop()
    java = spark.sparkContext._gateway.proc  # waiting for it adds its CPU time to this process's
    java.stdin.close()
    java.wait()


def compare(sizes: str, alpha: float, l2: float) -> None:
    path = generated(*map(int, sizes.split(",")))
    for peer in "implicit", *sys.argv[4:]:
        print(f"{peer}: {run([sys.executable, __file__, str(path), str(alpha), str(l2), peer])}", flush=True)
    c = confidences(str(path), alpha)
    target = loss(c, l2, *np.load(WORK / "implicit.npz").values())
    print(f"implicit's loss: {target:.7g}")

    def measure(epochs: int) -> float:
        cost, report = train(
            path, [f"model.rank={RANK}", f"model.alpha={alpha}", f"model.l2={l2}", f"run.epochs={epochs}"]
        )
        own = loss(c, l2, *factors(c.shape))
        print(f"Parley, {epochs} epochs: {cost}; loss {own / target:.5f} of implicit's", flush=True)
        return float(report["objective"] * target / own)

    mean = measure(8)
    events = map(json.loads, (WORK / "out/events.jsonl").read_text().splitlines())
    measure(sum(e["metrics"]["loss"] > mean for e in events if e["kind"] == "epoch"))  # each has the loss at its start


if __name__ == "__main__":
    action = {"implicit": fit_implicit, "spark": fit_spark}[sys.argv[4]] if sys.argv[1].endswith(".csv") else compare
    action(sys.argv[1], float(sys.argv[2]), float(sys.argv[3]))
