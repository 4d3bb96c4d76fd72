"""Compares the statements of parley model export --to sql with parley predict, in DuckDB and PostgreSQL.

    python experiments/scoring/sql.py PARLEY POSTGRES_URL [--cases N] [--data DIRECTORY] [--hash BITS] [--trees]

Each table is scored twice in each database: with typed columns, and with all columns as text.
The script exits with 1 if a prediction differs by more than 1e-5, relative to itself where it is above 1.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import duckdb
import numpy as np
import pandas as pd
import psycopg
import pyarrow as pa

from sql_tables import Case, generated, notations, real, wide

TOLERANCE = 1e-5
TABLE = 'my "table"'
SESSION_ZONE = "SET TimeZone = 'Asia/Tokyo'"  # which must not matter
TYPES = {"double": "FLOAT8", "float": "REAL", "int64": "BIGINT", "bool": "BOOLEAN", "date32[day]": "DATE"}


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def sql_type(kind: pa.DataType) -> str:
    if pa.types.is_timestamp(kind):
        return "TIMESTAMPTZ" if kind.tz else "TIMESTAMP"
    return TYPES.get(str(kind), "TEXT")


def in_duckdb(table: pa.Table, statement: str) -> pd.DataFrame:
    with duckdb.connect() as db:
        db.execute(SESSION_ZONE)
        db.register("source", table)
        db.execute(f"CREATE TABLE {quoted(TABLE)} AS FROM source")
        return db.execute(statement).df()


def in_postgres(url: str, table: pa.Table, statement: str) -> pd.DataFrame:
    with psycopg.connect(url) as db, db.cursor() as cursor:
        cursor.execute(SESSION_ZONE)
        columns = ", ".join(f"{quoted(f.name)} {sql_type(f.type)}" for f in table.schema)
        cursor.execute(f"CREATE TEMPORARY TABLE {quoted(TABLE)} ({columns})")
        with cursor.copy(f"COPY {quoted(TABLE)} FROM STDIN") as copy:
            for row in zip(*(column.to_pylist() for column in table.columns), strict=True):
                copy.write_row(row)
        cursor.execute(statement.encode())
        return pd.DataFrame(cursor.fetchall(), columns=[c.name for c in cursor.description or []])


def write(df: pd.DataFrame, path: Path) -> str:
    if path.suffix == ".csv":
        df.to_csv(path, index=False)
    else:
        df.to_parquet(path, index=False)
    return str(path)


def tables_of(case: Case) -> dict[str, pa.Table]:
    """Returns the test rows as the file has them: csv cannot tell an empty string from a missing one."""
    df = case.test.replace("", None) if case.suffix == "csv" else case.test
    typed = pa.Table.from_pandas(df, preserve_index=False)
    texts = {name: [None if pd.isna(cell) else str(cell) for cell in df[name].array] for name in df.columns}
    if case.suffix == "parquet" and "month" in texts:  # a category that training has seen as a typed date
        texts["month"] = [cell and cell + "T00:00:00Z" for cell in texts["month"]]
    return {"typed": typed, "text": pa.table({name: pa.array(cells, pa.string()) for name, cells in texts.items()})}


def difference(got: pd.DataFrame, want: list[dict[str, Any]], columns: int) -> float:
    """Returns the largest difference of the added columns; it is 1 for another class, and infinite for NULL."""
    added = got.iloc[:, columns:].to_numpy(dtype=object)
    expected = [
        [row[key] for key in ("prediction", "class") if key in row] + [*row.get("probabilities", {}).values()]
        for row in want
    ]
    worst = 0.0
    for ours, theirs in zip(added, expected, strict=True):
        for a, b in zip(ours, theirs, strict=True):
            if pd.isna(a):
                return np.inf
            worst = max(
                worst, float(str(a).removesuffix(".0") != b) if isinstance(b, str) else abs(a - b) / max(1, abs(b))
            )
    return worst


def check(case: Case, parley: str, url: str, directory: Path) -> bool:
    def run(*args: str) -> str:
        done = subprocess.run([parley, *args], capture_output=True, text=True, check=False)
        if done.returncode:
            sys.exit(f"{case.name}: parley {args[0]}: {done.stderr}")
        return done.stdout

    data = {"train": write(case.train, directory / f"train.{case.suffix}"), **case.data}
    job, out = directory / "job.yaml", str(directory / "out")
    limits = {"checkpoint": "off", **({} if case.model["kind"] == "gbdt" else {"epochs": 3})}
    job.write_text(json.dumps({"data": data, "model": case.model, "run": limits, "output": out}))
    run("train", str(job), "--force")
    kind = case.model.get("loss", case.model["kind"])
    flags = ["--probabilities"] if kind == "softmax" else []
    lines = run("predict", out, write(case.test, directory / f"test.{case.suffix}"), "--json", *flags)
    want, results = [json.loads(line) for line in lines.splitlines()], []
    for dialect in ("duckdb", "postgres"):
        statement = run("model", "export", out, "--to", "sql", "--dialect", dialect, "--table", TABLE)
        for form, table in tables_of(case).items():
            began = time.monotonic()
            got = in_duckdb(table, statement) if dialect == "duckdb" else in_postgres(url, table, statement)
            results.append((f"{dialect} {form}", difference(got, want, table.num_columns), time.monotonic() - began))
    print(
        f"{case.name}, {kind}, {case.suffix}:", ", ".join(f"{n} {d:.1e} ({s:.1f} s)" for n, d, s in results), flush=True
    )
    return all(d <= TOLERANCE for _, d, _ in results)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parley")
    parser.add_argument("postgres")
    parser.add_argument("--cases", type=int, default=20, help="number of generated tables")
    parser.add_argument("--data", type=Path, help="directory with flights and freMTPL2")
    parser.add_argument("--hash", type=int, help="hash the features into so many bits")
    parser.add_argument("--trees", action="store_true", help="train boosted trees instead of linear models")
    args = parser.parse_args()
    cases = [*map(generated, range(args.cases)), notations(), wide(), *(real(args.data) if args.data else [])]
    for case in cases if args.hash else []:
        case.data["hash"] = args.hash
    for case in cases if args.trees else []:
        loss = {"linear": "squared", "hinge": "logistic"}.get(case.model["kind"], case.model["kind"])
        case.model = {"kind": "gbdt", "loss": loss, "trees": 50}
    with tempfile.TemporaryDirectory() as directory:
        passed = [check(case, args.parley, args.postgres, Path(directory)) for case in cases]
    print(f"{sum(passed)} of {len(passed)} tables agree")
    sys.exit(not all(passed))


if __name__ == "__main__":
    main()
