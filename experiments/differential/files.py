"""Writes rows with the usual writer of each format, and a job for them."""

import json
from itertools import count, pairwise
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pyarrow
import pyarrow.csv
from sklearn.datasets import dump_svmlight_file
from sklearn.utils import murmurhash3_32

from rows import Rows
from traits import TABLES


def write_problem(folder: Path, format_: str, kind: str, train: Rows, test: Rows) -> None:
    """Write rows/test.FORMAT, rows/train.FORMAT and job.yaml, which says nothing of how to train."""
    (folder / "rows").mkdir(parents=True)
    write(folder / f"rows/train.{format_}", train)
    write(folder / f"rows/test.{format_}", test)
    data = {"train": f"rows/train.{format_}"}
    if format_ in TABLES:
        data |= {role: role for role in ("label", "weight", "exposure") if getattr(train, role) is not None}
    (folder / "job.yaml").write_text(json.dumps({"data": data, "model": kind, "output": "run"}))


def write(path: Path, rows: Rows) -> None:
    match path.suffix:
        case ".csv":
            pyarrow.csv.write_csv(pyarrow.Table.from_pandas(table(rows)), path)
        case ".tsv":
            table(rows).to_csv(path, sep="\t", index=False)
        case ".jsonl":
            table(rows).to_json(path, orient="records", lines=True, double_precision=15)
        case ".parquet":
            table(rows).to_parquet(path)
        case ".arrow":
            table(rows).to_feather(path)
        case ".libsvm":
            dump_svmlight_file(rows.matrix(), rows.label, str(path), zero_based=False)
        case ".vw":
            write_vw(path, rows)


def table(rows: Rows) -> Any:
    names = np.array([f"v{level}" for level in range(rows.levels)])
    columns = {f"x{j}": column for j, column in enumerate(rows.numbers.T)}
    columns |= {f"c{j}": names[column] for j, column in enumerate(rows.categories.T)}
    roles = {"weight": rows.weight, "exposure": rows.exposure, "label": rows.label}
    return pd.DataFrame(columns | {role: values for role, values in roles.items() if values is not None})


def write_vw(path: Path, rows: Rows) -> None:
    matrix = rows.matrix()
    names = distinct_names(matrix.shape[1])
    features = [f"{names[j]}:{value!r}" for j, value in zip(matrix.indices, matrix.data.tolist(), strict=True)]
    weights = [""] * len(rows.label) if rows.weight is None else [f" {weight}" for weight in rows.weight.tolist()]
    with path.open("w") as file:
        for label, weight, (start, end) in zip(rows.label.tolist(), weights, pairwise(matrix.indptr), strict=True):
            file.write(f"{label}{weight} | {' '.join(features[start:end])}\n")


def distinct_names(columns: int) -> list[str]:
    """Return feature names that do not collide in 18 bits, so that the reference has the same columns."""
    names: dict[int, str] = {}
    candidates = (f"x{j}" for j in count())
    while len(names) < columns:
        name = next(candidates)
        names.setdefault(murmurhash3_32(name, positive=True) % 2**18, name)
    return list(names.values())
