#!/usr/bin/env python3
"""Compares model.gam with the linear model, LightGBM's defaults and EBM, and prints a table. See README.md.

compare.py tables [NAME...]    test loss and time on each table
compare.py ebm NAME...         the same for EBM
compare.py small               pure noise, and 100 rows of each table
compare.py rows                time against rows
compare.py claims              the case study of freMTPL2
"""

import resource
import sys
import tempfile
from typing import Any

import numpy as np
import pandas as pd

import tools
from generated import GENERATED
from tables import TABLES, Table, claims, split

ALL = TABLES | GENERATED


def line(*cells: object) -> None:
    print("\t".join(f"{x:.4g}" if isinstance(x, float) else str(x) for x in cells), flush=True)


def tables(directory: str, names: list[str]) -> None:
    line("table", "kind", "rows", "linear", "gam", "lightgbm", "gap_closed", "gam_seconds", "lightgbm_seconds")
    for name in names or ALL:
        train, test = split(ALL[name].load())
        tools.write(directory, train, test)
        linear, _ = tools.parley(directory, ALL[name], gam=False)
        gam, ours = tools.parley(directory, ALL[name], gam=True)
        trees, theirs = tools.lightgbm(directory, ALL[name])
        closed = (linear - gam) / (linear - trees) if trees < linear else ""
        line(name, ALL[name].kind, len(train), linear, gam, trees, closed, ours, theirs)


def ebm(directory: str, names: list[str]) -> None:
    line("table", "ebm", "ebm_seconds")
    for name in names:
        tools.write(directory, *split(ALL[name].load()))
        line(name, *tools.ebm(directory, ALL[name]))


def small(directory: str, _: list[str]) -> None:
    def compare(name: str, table: Table, train: Any, test: Any) -> None:
        tools.write(directory, train, test)
        linear, gam = (tools.parley(directory, table, gam)[0] for gam in (False, True))
        line(name, len(train), linear, gam, 100 * (gam / linear - 1))

    line("table", "rows", "linear", "gam", "percent_worse")
    for name, table in ALL.items():
        if table.exposure or table.time or name in ("letter", "penbased"):  # 100 rows have too few of each label
            continue
        frame = table.load().sample(frac=1, random_state=1)[:5000]
        compare(name, table, frame[:100], frame[100:])
        noise = frame.assign(y=np.random.default_rng(1).permutation(frame.y.to_numpy()))
        half = min(1500, len(frame) // 2)
        compare(f"{name}, shuffled labels", table, noise[:half], noise[half:])


def rows(directory: str, sizes: list[str]) -> None:
    """Friedman's first function of 10 columns. The peak memory is that of the largest run so far."""
    line("rows", "mse", "seconds", "peak_mb")
    random = np.random.default_rng(1)

    def generated(n: int) -> Any:
        x = random.random((n, 10)).round(3)
        y = 10 * np.sin(np.pi * x[:, 0] * x[:, 1]) + 20 * (x[:, 2] - 0.5) ** 2 + 10 * x[:, 3] + 5 * x[:, 4]
        return pd.DataFrame(x).add_prefix("x").assign(y=(y + random.normal(size=n)).round(3))

    generated(20_000).to_csv(f"{directory}/test.csv", index=False)
    parts = 0
    for n in map(int, sizes or ["100000", "1000000", "10000000"]):
        while parts < n // 100_000:
            generated(100_000).to_parquet(f"{directory}/part-{parts:04}.parquet")
            parts += 1
        loss, seconds = tools.parley(directory, Table("linear", list), gam=True, train="part-*.parquet")
        line(n, loss, seconds, resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1024)


def case_study(directory: str, _: list[str]) -> None:
    """Noll, Salzmann and Wüthrich's GLM1 and model.gam, by 100 times the mean deviance of a tenth of the policies."""
    raw, table = claims(), TABLES["freMTPL2"]
    coded = raw.assign(
        Area=raw.Area.map(lambda a: ord(a) - ord("A") + 1),
        VehPower="p" + raw.VehPower.clip(upper=9).astype(str),
        VehAge="v" + pd.cut(raw.VehAge, [-1, 0, 10, 200], labels=False).astype(str),
        DrivAge="d" + pd.cut(raw.DrivAge, [0, 20, 25, 30, 40, 50, 70, 200], labels=False).astype(str),
        BonusMalus=raw.BonusMalus.clip(upper=150),
        Density=np.log(raw.Density),
    )
    test = np.random.default_rng(1).random(len(raw)) < 0.1
    scale = 100 * raw.Exposure[test].mean()
    line("model", "deviance_x100", "seconds")
    for name, frame, gam in (("GLM1", coded, False), ("gam", raw, True)):
        tools.write(directory, frame[~test], frame[test])
        loss, seconds = tools.parley(directory, table, gam)
        line(name, scale * loss, seconds)


if __name__ == "__main__":
    commands = {"tables": tables, "ebm": ebm, "small": small, "rows": rows, "claims": case_study}
    if len(sys.argv) < 2 or sys.argv[1] not in commands:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as scratch:
        commands[sys.argv[1]](scratch, sys.argv[2:])
