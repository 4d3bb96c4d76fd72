"""Measures parley train DATA --label on large tables that are not long, beside other tools."""

import argparse
import json
import re
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet

import capped
from generators import documents, table, write

TEST_ROWS = 20_000
# Each shape's generator, which takes the number of rows; its training rows; and its number of files.
SHAPES: dict[str, tuple[Callable[[int], pa.Table], int, int]] = {
    "classes": (lambda rows: documents(rows, terms=100_000, length=10, classes=1000), 300_000, 3),
    "vectors": (lambda rows: table(rows, columns=0, classes=20, vector=384), 200_000, 4),
    "wide": (lambda rows: table(rows, columns=2000), 100_000, 5),
    "files": (lambda rows: table(rows, columns=8), 2_000_000, 20_000),
    "ids": (lambda rows: table(rows, columns=4, categories=8_000_000), 24_000_000, 24),
}
PEERS = {"fastText", "scikit-learn", "LightGBM"}
CASES = {
    "classes": ["softmax", "fastText", "choice"],
    "vectors": ["softmax", "scikit-learn", "choice"],
    "wide": ["logistic", "scikit-learn", "gbdt", "LightGBM", "choice"],
    "files": ["logistic", "scikit-learn", "choice"],
    "ids": ["logistic", "choice"],
}
FLAGS = {"choice": [], "gbdt": ["--model", "gbdt", "model.trees=30"]}


def generate(shape: str, folder: Path) -> None:
    make, rows, files = SHAPES[shape]
    both = make(rows + TEST_ROWS)
    write(both.slice(0, rows), folder / "train", files)
    pyarrow.parquet.write_table(both.slice(rows), folder / "test.parquet")


def measure(case: str, folder: Path, log: Path, o: argparse.Namespace) -> list[str]:
    memory = int(o.memory * 2**30)
    if case in PEERS:  # some would be killed in the same memory
        command, memory = (
            [sys.executable, str(Path(__file__).resolve().with_name("peers.py")), case, str(folder)],
            3 * memory,
        )
    else:
        command = [
            str(o.parley),
            "train",
            str(folder / "train"),
            "--label",
            "y",
            "--test",
            str(folder / "test.parquet"),
        ]
        command += [*FLAGS.get(case, ["--model", case]), "output=out"]
    capped.forget(folder.glob("train/*"))
    cost = capped.run(command, log, memory, o.core, o.timeout)
    cells = [f"{cost.processor:.1f} s", f"{cost.clock:.0f} s", f"{cost.memory / 1e9:.2f} GB"]
    if cost.failure or o.verbose:
        print(log.read_text(), file=sys.stderr, flush=True)
    if cost.failure or case in PEERS:
        return [*cells, cost.failure or log.read_text().split()[-1], ""]
    report = json.loads((log.parent / "out/report.json").read_text())
    return [*cells, f"{report['metrics']['test']['logloss']:.4f}", report["model_sha256"][:12]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("only", nargs="?", default="", help="a pattern for names such as wide/logistic")
    capped.add_options(parser, memory=4, timeout=1800)
    o = parser.parse_args()
    print("| shape | case | processor | clock | memory | test loss | hash |\n|" + " --- |" * 7)
    for shape, cases in CASES.items():
        for case in (c for c in cases if re.search(o.only, f"{shape}/{c}")):
            folder = o.work / "shapes" / shape
            if not (folder / "test.parquet").exists():
                generate(shape, folder)
            with tempfile.TemporaryDirectory(dir=o.work) as work:
                print("|", " | ".join([shape, case, *measure(case, folder, Path(work) / "log", o)]), "|", flush=True)


if __name__ == "__main__":
    main()
