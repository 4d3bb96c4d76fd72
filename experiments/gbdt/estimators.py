"""Times the scikit-learn estimators of Parley and LightGBM on generated tables, with 100 trees of 31 leaves.

python estimators.py [TABLE/FORM...]

The libraries take turns, and the median of REPEATS runs is printed. Processor time includes child processes.
"""

import functools
import os
import resource
import sys
import time
from collections.abc import Callable
from typing import Any

import lightgbm
import numpy as np
import pandas as pd
import polars as pl
import scipy.sparse

import parley

REPEATS = int(os.environ.get("REPEATS", "5"))
THREADS = int(os.environ.get("THREADS", "1"))
SHAPES = {"narrow": (40_000, 10), "wide": (19_000, 500), "constant": (19_000, 500)}
FORMS: dict[str, Callable[[Any], Any]] = {
    "pandas": lambda x: pd.DataFrame(x).add_prefix("c"),
    "numpy": np.asarray,
    "polars": pl.DataFrame,
    "sparse": scipy.sparse.csr_matrix,
}
PREDICTED_ROWS = (1, 100, 1000, 1025, 4000, 16_000, 64_000, 256_000)


def generate(table: str, form: str) -> tuple[Any, Any]:
    """Returns features and labels. In the table "constant", 96% of the cells are 100, or 0 in a sparse matrix."""
    random, shape = np.random.default_rng(0), SHAPES[table]
    x: Any = random.normal(size=shape)
    if table == "constant":
        x = np.where(random.random(shape) < 0.04, random.integers(-200, -140, shape), 0.0)
    z = x[:, :50] / x.std()
    y = np.sin(z) @ random.normal(size=z.shape[1]) + z[:, 0] * z[:, 1] + random.normal(size=len(z))
    return FORMS[form](x + 100 if table == "constant" and form != "sparse" else x), y


def estimators() -> list[Any]:
    return [
        parley.Regressor("gbdt", trees=100, leaves=31, optimizer={"rate": 0.1}),
        lightgbm.LGBMRegressor(n_estimators=100, num_leaves=31, n_jobs=THREADS, verbose=-1),
    ]


def clocks() -> Any:
    """Returns the wall time, and the processor time of this process and its finished children."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return np.array([time.perf_counter(), time.process_time() + children.ru_utime + children.ru_stime])


def milliseconds(calls: list[Callable[[], object]]) -> Any:
    """Returns the wall times of the calls, and their processor times."""
    times = np.empty((REPEATS, len(calls), 2))
    for repeat in range(REPEATS):
        for i, call in enumerate(calls):
            start = clocks()
            call()
            times[repeat, i] = clocks() - start
    return 1000 * np.median(times, axis=0).T


def compared(times: Any) -> str:
    return f"{times[0]:.1f}\t{times[1]:.1f}\t{times[0] / times[1]:.2f}"


def time_fits(cases: list[str]) -> None:
    print("fit\tparley_cpu_ms\tlightgbm_cpu_ms\tratio\tparley_ms\tlightgbm_ms\tratio")
    for case in cases:
        x, y = generate(*case.split("/"))
        wall, processor = milliseconds([functools.partial(estimator.fit, x, y) for estimator in estimators()])
        print(case, compared(processor), compared(wall), sep="\t", flush=True)


def time_predictions() -> None:
    """Prints only wall times, since the process that predicts does not finish."""
    print("predicted_rows\tparley_ms\tlightgbm_ms\tratio")
    x, y = generate("narrow", "pandas")
    fitted = [estimator.fit(x, y) for estimator in estimators()]
    for count in PREDICTED_ROWS:
        rows = x.sample(count, replace=True, random_state=0)
        wall, _ = milliseconds([functools.partial(estimator.predict, rows) for estimator in fitted])
        print(count, compared(wall), sep="\t", flush=True)


if __name__ == "__main__":
    os.environ["GOMAXPROCS"] = str(THREADS)
    time_fits(sys.argv[1:] or [f"{table}/{form}" for table in SHAPES for form in FORMS])
    if not sys.argv[1:]:
        time_predictions()
