"""Compares Parley with delta-rs: both read a table of Delta and write its rows as csv.

PARLEY names the binary. It needs the packages deltalake and pyarrow. The table is made below the folder that is the argument.
"""

import os
import resource
import shutil
import statistics
import subprocess
import sys
from pathlib import Path

import numpy as np
import pyarrow as pa
from deltalake import write_deltalake

ROWS, PARTS, RUNS = 2_000_000, 4, 3

READ = "from deltalake import DeltaTable; t = DeltaTable('{table}').to_pyarrow_table()"
WRITE = "; import pyarrow.csv; pyarrow.csv.write_csv(t, '{out}')"
END = "; import os; os._exit(0)"  # the threads of deltalake sometimes abort the process when it ends


def make(folder: Path) -> None:
    """Makes a table of ten columns."""
    r = np.random.default_rng(1)
    cities = np.array(["Oslo", "Rom", "Ulm", "Zürich", "New York"])
    rows = pa.table(
        {
            "id": np.arange(ROWS),
            "a": r.integers(0, 100, ROWS).astype("int32"),
            "b": r.normal(size=ROWS),
            "c": r.integers(0, 10**6, ROWS) / 4,
            "d": r.random(ROWS).astype("float32"),
            "city": pa.array(cities[r.integers(0, 5, ROWS)]),
            "code": pa.array(np.char.add("k", r.integers(0, 5000, ROWS).astype(str))),
            "at": pa.array((1.7e15 + r.integers(0, 10**13, ROWS)).astype("int64"), pa.timestamp("us", tz="UTC")),
            "vip": r.random(ROWS) > 0.5,
            "y": r.integers(0, 2, ROWS),
        }
    )
    shutil.rmtree(folder, ignore_errors=True)
    for first in range(0, ROWS, ROWS // PARTS):
        write_deltalake(str(folder), rows.slice(first, ROWS // PARTS), mode="append")


def processor_time(command: list[str]) -> float:
    """Returns the seconds of all processors that a command took."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run(command, check=True, capture_output=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def main() -> None:
    """Runs all commands in turn, and prints the medians."""
    folder = Path(sys.argv[1])
    table, out = folder / "table", folder / "rows.csv"
    make(table)
    read, write = READ.format(table=table), WRITE.format(out=out)
    commands = {
        "Parley, to csv": [os.environ["PARLEY"], "data", "convert", str(table), str(out), "--force"],
        "delta-rs, to csv by pyarrow": [sys.executable, "-W", "ignore", "-c", read + write + END],
        "delta-rs, to memory": [sys.executable, "-W", "ignore", "-c", read + END],
    }
    seconds: dict[str, list[float]] = {name: [] for name in commands}
    for _ in range(RUNS):
        for name, command in commands.items():
            seconds[name].append(processor_time(command))
    for name, all_seconds in seconds.items():
        print(f"{name}\t{statistics.median(all_seconds):.2f} s")


if __name__ == "__main__":
    main()
