"""A job file, a draft and a data frame read the same cells alike, in csv, Parquet and jsonl."""

import csv
import datetime
import json
import uuid
import warnings
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest

import parley

NUMERIC, CATEGORICAL, DATETIME, VECTOR, UNUSED = "numeric", "categorical", "datetime", "vector", "unused"
FORMATS = ["csv", "parquet", "jsonl"]
MISSING_CODE = -999
# A seed takes about three seconds. PARLEY_LONG adds the others.
SEEDS, LONG_SEEDS = 3, 30


@dataclass(frozen=True)
class Column:
    """A column and its meaning. `cells` makes Python values from a generator and a number of rows."""

    names: str  # one of them is drawn
    meant: str
    type: pa.DataType
    cells: object
    complete: bool = False  # it never has missing values


def texts(form, numbers):
    return [form.format(number) for number in numbers]


def recurring(random, rows, low, high):
    """Return integers that recur about ten times each."""
    return random.choice(random.choice(np.arange(low, high), rows // 10, replace=False), rows).tolist()


def instants(random, rows):
    start = datetime.datetime(2021, 1, 1)
    return [start + datetime.timedelta(seconds=s) for s in random.integers(500 * 86400, size=rows).tolist()]


def days(random, rows):
    return [instant.date() for instant in instants(random, rows)]


def with_code(random, rows):
    return np.where(random.random(rows) < 0.08, MISSING_CODE, random.uniform(5, 40, rows).round(1)).tolist()


FLOAT, INTEGER, STRING = pa.float64(), pa.int64(), pa.string()
COLUMNS = {
    "float": Column("ratio level", NUMERIC, FLOAT, lambda r, n: r.normal(size=n).round(4).tolist(), True),
    "skewed float": Column("income area", NUMERIC, FLOAT, lambda r, n: r.lognormal(5, 1, n).round(2).tolist()),
    "integer": Column("age stops", NUMERIC, INTEGER, lambda r, n: r.integers(18, 80, n).tolist()),
    "integer id": Column("user_id movieId", CATEGORICAL, INTEGER, lambda r, n: recurring(r, n, 1, 90_000)),
    "code": Column("zip postalCode", CATEGORICAL, INTEGER, lambda r, n: recurring(r, n, 10_000, 99_999)),
    "code with zeros": Column(
        "billing_zip branch", CATEGORICAL, STRING, lambda r, n: texts("{:05}", recurring(r, n, 500, 20_000))
    ),
    "category": Column("city plan", CATEGORICAL, STRING, lambda r, n: r.choice(["Oslo", "Tromsø", "a,b"], n).tolist()),
    "boolean": Column("garden member", CATEGORICAL, pa.bool_(), lambda r, n: (r.random(n) < 0.4).tolist()),
    "date": Column("sold opened", DATETIME, pa.date32(), days),
    "date as text": Column("joined due", DATETIME, STRING, lambda r, n: texts("{:%Y-%m-%d}", days(r, n))),
    "datetime": Column("seen departure", DATETIME, pa.timestamp("us"), instants),
    "datetime as text": Column("paid sent", DATETIME, STRING, lambda r, n: texts("{:%Y-%m-%d %H:%M}", instants(r, n))),
    "compact date": Column(
        "order_date shipped", DATETIME, INTEGER, lambda r, n: list(map(int, texts("{:%Y%m%d}", days(r, n))))
    ),
    "Unix time": Column(
        "timestamp created_at", DATETIME, INTEGER, lambda r, n: r.integers(1_600_000_000, 1_650_000_000, n).tolist()
    ),
    # In csv these are the same cells as integers.
    "digits": Column("distance pages", NUMERIC, STRING, lambda r, n: texts("{}", r.integers(10, 400, n))),
    "amount": Column("balance fee", NUMERIC, STRING, lambda r, n: texts("${:,.2f}", r.uniform(5, 4000, n))),
    "measure": Column("power max_power", NUMERIC, STRING, lambda r, n: texts("{} bhp", r.integers(40, 200, n))),
    "counter from 0": Column("index row", UNUSED, INTEGER, lambda r, n: list(range(n)), True),
    "counter from 1": Column("id Id row_id PassengerId", UNUSED, INTEGER, lambda r, n: list(range(1, n + 1)), True),
    "unique text": Column(
        "uuid session", UNUSED, STRING, lambda r, n: [str(uuid.UUID(bytes=r.bytes(16))) for _ in range(n)], True
    ),
    "constant number": Column("version scale", UNUSED, INTEGER, lambda r, n: [3] * n, True),
    "constant text": Column("country source", UNUSED, STRING, lambda r, n: ["NO"] * n, True),
    "empty numbers": Column("discount spare", UNUSED, FLOAT, lambda r, n: [None] * n),
    "empty texts": Column("remark other", UNUSED, STRING, lambda r, n: [None] * n),
    "vector": Column("embedding e", VECTOR, pa.list_(FLOAT), lambda r, n: r.normal(size=(n, 4)).round(3).tolist()),
    "missing code": Column("depth km", NUMERIC, FLOAT, with_code, True),
}


def generate(seed):
    """Return a table with the label y, and the key of COLUMNS for each other column. Seed 0 has all of them."""
    random = np.random.default_rng(seed)
    rows, arrays, keys = int(random.integers(400, 700)), {}, {}
    for key in random.permutation(list(COLUMNS)).tolist():
        if seed and key != "float" and random.random() < 0.4:
            continue
        column = COLUMNS[key]
        name = random.choice(column.names.split()).item()
        missing = random.random(rows) < (0 if column.complete else random.choice([0, 0.1]))
        arrays[name], keys[name] = pa.array(column.cells(random, rows), column.type, mask=missing), key
        if key == "float":
            labels = (arrays[name].to_numpy() + random.normal(size=rows) > 0).astype(int)
    return pa.table(arrays | {"y": labels}), keys


def csv_cell(value):
    if isinstance(value, bool | list):
        return json.dumps(value)
    return value.isoformat() if isinstance(value, datetime.date) else value


def write(table, path):
    """Write the same cells in the format that the suffix names."""
    if path.suffix == ".parquet":
        pq.write_table(table, path)
    elif path.suffix == ".jsonl":
        path.write_text("".join(json.dumps(row, default=csv_cell) + "\n" for row in table.to_pylist()))
    else:
        with path.open("w", newline="") as file:
            rows = [table.column_names, *(map(csv_cell, row.values()) for row in table.to_pylist())]
            csv.writer(file, lineterminator="\n").writerows(rows)
    return path


def frame_of(table):
    """Convert with the nullable types of pandas, so that missing values leave integers as they are."""
    return table.to_pandas(types_mapper={INTEGER: pd.Int64Dtype(), pa.bool_(): pd.BooleanDtype()}.get)


def train_every_way(command, table):
    """Return the folder of each way's model."""
    models = {}
    for form in FORMATS:
        data = write(table, Path(f"rows.{form}"))
        Path("job.yaml").write_text(json.dumps({"data": {"train": data.name, "label": "y"}, "model": "logistic"}))
        for way, arguments in {"job": ["job.yaml"], "draft": [data, "--label", "y", "--model", "logistic"]}.items():
            done = command("train", *arguments, f"output={way}-{form}", check=False)
            assert done.returncode == 0, f"{way} {form}: {done.stderr}"
            models[f"{way} {form}"] = Path(f"{way}-{form}", "model")
    frame = frame_of(table)
    with warnings.catch_warnings(action="ignore", category=parley.ParleyWarning):
        parley.Classifier("logistic").fit(frame.drop(columns="y"), frame.y.to_numpy(int)).model_.save("frame")
    return models | {"frame": Path("frame")}


def types_of(model):
    """Return the type of each column that a saved model reads."""
    recipe = json.loads((model / "transform.json").read_text())["recipe"]
    types = {}
    for feature in recipe["features"]:
        for part in feature.get("parts", [feature]):
            vector, _, element = part["column"].rpartition(".")
            if element.isdigit():
                types[vector] = VECTOR
            elif part.get("time") or part.get("trend"):
                types[part["column"]] = DATETIME
            else:
                types[part["column"]] = CATEGORICAL if feature["kind"] == "category" else NUMERIC
    return types


def wrong_types(models, keys):
    found = {way: types_of(model) for way, model in models.items()}
    for name, key in keys.items():
        meant, ways = COLUMNS[key].meant, {}
        for way, types in found.items():
            ways.setdefault(types.get(name, UNUSED), []).append(way)
        for read in ways.keys() - {meant}:
            yield f"{key} ({name}) is {read} and not {meant}: {', '.join(ways[read])}"


def kept_codes(command, models, table, keys):
    """A row with the code for a missing value must get the prediction of a row without a value."""
    for name in (name for name, key in keys.items() if key == "missing code"):
        cells = pa.array([MISSING_CODE, None], FLOAT)
        rows = table.take([0, 0]).set_column(table.column_names.index(name), name, cells)
        for way, model in models.items():
            form = way.split()[-1].replace("frame", "parquet")
            coded, missing = command("predict", model, write(rows, Path(f"coded.{form}"))).stdout.splitlines()
            if coded != missing:
                yield f"{MISSING_CODE} in {name} is a number: {way}"


def lost_lines(command, model, table):
    """Predict inputs with rows of only missing values. A refusal is right too, unless there is no such row."""
    rows = table.drop_columns("y").slice(0, 100)
    whole = list(range(len(rows)))
    inputs = {
        "nowhere": whole,
        "at the start": [None, *whole],
        "in the middle": [*whole[:40], None, None, *whole[40:]],
        "at the end": [*whole, None],
    }
    for form in FORMATS:
        for where, positions in inputs.items():
            done = command("predict", model, write(rows.take(positions), Path(f"new.{form}")), check=False)
            lines, refused = len(done.stdout.splitlines()), done.returncode == 2 and None in positions
            if not refused and (done.returncode, lines) != (0, len(positions)):
                yield f"{form}, empty rows {where}: exit code {done.returncode}, {lines} of {len(positions)} lines"


@pytest.mark.parametrize("run", range(SEEDS))
def test_every_way_reads_the_columns_as_meant_and_predicts_each_row(command, long_run, monkeypatch, tmp_path, run):
    faults = []
    for seed in range(run, LONG_SEEDS if long_run else SEEDS, SEEDS):
        (tmp_path / str(seed)).mkdir()
        monkeypatch.chdir(tmp_path / str(seed))
        table, keys = generate(seed)
        models = train_every_way(command, table)
        scoring = list(models.values())[seed % len(models)]
        found = [*wrong_types(models, keys), *kept_codes(command, models, table, keys)]
        faults += [f"seed {seed}: {fault}" for fault in [*found, *lost_lines(command, scoring, table)]]
    assert not faults, "\n".join(["", *faults])
