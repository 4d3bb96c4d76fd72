"""Compares lambdarank with LGBMRanker. README.md has the commands and the results."""

import argparse
import io
import json
import os
import resource
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import lightgbm
import numpy as np
import pandas as pd
import pyarrow as pa
from sklearn.datasets import load_svmlight_file
from sklearn.metrics import ndcg_score

# The defaults of LGBMRanker.
SAME = ("model.trees=100", "model.leaves=31", "model.min_rows=20", "model.l2=0", "optimizer.rate=0.1")


def generated(rows: int, size: int, seed: int, columns: int = 20) -> Any:
    """Return queries of about `size` rows. Each has an offset in its grades, which no feature explains."""
    random = np.random.default_rng(seed)
    shares = random.uniform(0.2, 1.8, rows // size)
    query = random.choice(len(shares), rows, p=shares / shares.sum())
    x = random.normal(size=(rows, columns)).astype(np.float32)
    x[:, 0] = random.normal(size=len(shares))[query]
    merit = x[:, 1:9] @ random.normal(0, 0.4, 8) + x[:, 0] * x[:, 1] + np.sin(2 * x[:, 2]) + np.abs(x[:, 3])
    merit += random.normal(size=len(shares))[query] + random.normal(size=rows)
    grade = np.digitize(merit, np.quantile(merit, [0.5, 0.8, 0.93, 0.98]))
    return pd.DataFrame(x).add_prefix("x").assign(query=query, grade=grade)


def example(folder: Path) -> Any:
    """Return both files of LightGBM's lambdarank example as one table."""
    parts = []
    for i, name in enumerate(("train", "test")):
        text = pa.input_stream(folder / f"{name}.svm.zst").read()
        x, grade, query = load_svmlight_file(io.BytesIO(text), n_features=300, query_id=True, zero_based=False)
        parts.append(pd.DataFrame(x.toarray()).add_prefix("x").assign(query=query + 1000 * i, grade=grade))
    return pd.concat(parts, ignore_index=True)


def movielens(folder: Path) -> Any:
    """Return the ratings of ml-100k, with a query for each user, and the attributes of users and films."""
    ratings = pd.read_csv(folder / "u.data.gz", sep="\t", names=["query", "film", "grade", "time"])
    users = pd.read_csv(folder / "u.user.gz", sep="|", names=["query", "age", "sex", "job", "zip"])
    films = pd.read_csv(folder / "u.item.gz", sep="|", header=None, encoding="latin1")
    films = films.iloc[:, 5:].add_prefix("genre").assign(film=films[0], year=films[2].str[-4:].astype(float))
    table = ratings.merge(users).merge(films).drop(columns=["time", "zip"])
    table = table.assign(grade=table.grade - 1, film="f" + table.film.astype(str))
    return table.astype(dict.fromkeys(["film", "sex", "job"], "category"))


def folds(table: Any, parts: int, used: int) -> Iterator[tuple[Any, Any]]:
    """Yield the training and the test rows for the first `used` of so many parts of the queries."""
    for fold in range(used):
        held = table["query"] % parts == fold
        yield table[~held], table[held]


def ndcg(test: Any, scores: Any) -> Any:
    """Return scikit-learn's NDCG@10 of each query that has a relevant row."""
    queries = [q for _, q in test[["query", "grade"]].assign(score=scores).groupby("query") if q.grade.any()]
    return np.array([ndcg_score([2.0**q.grade - 1], [q.score], k=10) if len(q) > 1 else 1 for q in queries])


def with_lightgbm(train: Any, test: Any) -> tuple[Any, float]:
    """Return the NDCG of each test query, and the processor time of a fit on sorted rows in memory."""
    train, features = train.sort_values("query", kind="stable"), train.columns.drop(["query", "grade"])
    x, sizes, start = train[features], train.groupby("query").size(), time.process_time()
    model = lightgbm.LGBMRanker(n_jobs=1, verbose=-1).fit(x, train.grade, group=sizes)
    seconds = time.process_time() - start
    return ndcg(test, model.predict(test[features])), seconds


def with_parley(binary: Path, train: Any, test: Any, *settings: str) -> tuple[Any, float]:
    """Return the same for a whole job on Parquet, and check its metric against scikit-learn."""
    with tempfile.TemporaryDirectory() as folder:

        def run(*arguments: str) -> bytes:
            environment = os.environ | {"GOMAXPROCS": "1", "XDG_CACHE_HOME": folder}
            command = [str(binary.resolve()), *arguments]
            return subprocess.run(command, cwd=folder, env=environment, capture_output=True, check=True).stdout

        train.to_parquet(f"{folder}/train.parquet", index=False)
        test.to_parquet(f"{folder}/test.parquet", index=False)
        data = {"train": "train.parquet", "label": "grade", "group": "query"}
        job = {"data": data, "model": {"kind": "gbdt", "loss": "lambdarank"}, "output": "out"}
        Path(folder, "job.yaml").write_text(json.dumps(job))
        start = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        run("train", "job.yaml", *settings)
        seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - start
        values = ndcg(test, np.array(run("predict", "out", "test.parquet").split(), dtype=float))
        reported = json.loads(run("evaluate", "out", "test.parquet", "--json"))["metrics"]["ndcg_at_10"]
        assert abs(reported - values.mean()) < 1e-12, (reported, values.mean())
        return values, seconds


def main() -> None:
    """Print a row of the table for each data set."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parley", type=Path)
    parser.add_argument("data", type=Path, help="has the folders ranking and ml-100k")
    parser.add_argument("sets", nargs="*")
    args = parser.parse_args()
    small, ratings = example(args.data / "ranking"), movielens(args.data / "ml-100k")
    sets = {
        "example": iter([(small[small["query"] < 1000], small[small["query"] >= 1000])]),
        "example-folds": folds(small, 5, 5),
        "ml-100k": folds(ratings, 2, 2),
        "ml-100k-attributes": folds(ratings.drop(columns="film"), 2, 2),
        "short": folds(generated(40_000, 10, 1), 2, 1),
        "long": folds(generated(160_000, 300, 2), 2, 1),
        "large": folds(generated(2_100_000, 100, 3), 21, 1),
    }
    for name in args.sets or sets:
        runs = [[with_lightgbm(*f), *(with_parley(args.parley, *f, *v) for v in (SAME, ()))] for f in sets[name]]
        values = np.hstack([[each for each, _ in run] for run in runs])
        seconds = np.mean([[spent for _, spent in run] for run in runs], axis=0)
        cells = [f"{values[0].mean():.4f}"]
        cells += [f"{d.mean():+.4f} ± {d.std() / len(d) ** 0.5:.4f}" for d in values[1:] - values[0]]
        print(name, *cells, ", ".join(f"{s:.1f}" for s in seconds), sep=" | ", flush=True)


if __name__ == "__main__":
    main()
