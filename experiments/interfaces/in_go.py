"""The cases of the Go packages, which the program in ingo/ calls. Its start is not timed."""

import functools
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import polars as pl
from by_command import empty_cache, write_job
from inputs import Case, Inputs
from sklearn import linear_model


def go_packages(data: Inputs) -> Iterator[Case]:
    """A logistic regression of a Parquet file, and its predictions for a matrix."""
    source = Path(__file__).with_name("ingo")
    usual = {name: value for name, value in os.environ.items() if name != "XDG_CACHE_HOME"}  # It keeps Go's cache.
    subprocess.run(["go", "build", "-o", Path("ingo").absolute()], cwd=source, env=usual, check=True)
    pl.from_pandas(data.frame.assign(y=data.label.astype(int))).write_parquet("rows.parquet")
    write_job({"train": "rows.parquet", "label": "y"}, {"kind": "logistic"}, "in_go")
    x, peer = data.matrix.astype(float), linear_model.LogisticRegression()
    x.tofile("rows.bin")

    def fit() -> object:
        table = pl.read_parquet("rows.parquet")
        return peer.fit(table.drop("y").to_numpy(), table["y"].to_numpy())

    with subprocess.Popen(["./ingo", str(x.shape[1])], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:

        def ask(task: str) -> None:
            assert process.stdin
            assert process.stdout
            empty_cache()
            process.stdin.write(f"{task}\n".encode())
            process.stdin.flush()
            assert process.stdout.readline()

        train, predict = (functools.partial(ask, task) for task in ("train", "predict"))
        yield Case("logistic train", "Go", "parquet", data.rows, train, "polars, sklearn", fit)
        yield Case("logistic predict", "Go", "matrix", data.rows, predict, "sklearn", lambda: peer.predict_proba(x))


GROUPS = (go_packages,)
