"""Plants a drift in one column at a time, and checks that parley evaluate finds it there and nowhere else."""

import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from common import evaluate, settings, table, train, write

rng = np.random.default_rng(4)


def rows(n: int, year: int) -> pd.DataFrame:
    seconds = pd.to_timedelta(rng.integers(0, 364 * 86400, n), unit="s")
    shop = rng.integers(0, 300, n)
    return table(rng, n, "binary").assign(
        at=pd.Timestamp(year, 1, 1) + seconds,
        shop=[f"s{i}" for i in shop],
        area=shop * 37 % 101,
        member=(rng.random(n) < 0.95).astype(int),
    )


def some(frame: pd.DataFrame, share: float) -> Any:
    return rng.random(len(frame)) < share


DRIFTS: list[tuple[str, str, Callable[[pd.DataFrame], Any]]] = [
    ("a", "shifted by half a deviation", lambda f: f.a + 0.5),
    ("b", "twice the deviation", lambda f: f.b * 2),
    ("noise", "10% missing", lambda f: f.noise.mask(some(f, 0.1))),
    ("level", "a third raised by 1", lambda f: f.level + some(f, 1 / 3)),
    ("member", "0 in 25% instead of 5%", lambda f: f.member.mask(some(f, 0.21), 0)),
    ("city", "5% unseen", lambda f: f.city.mask(some(f, 0.05), "Graz")),
    ("city", "20% moved to the rarest", lambda f: f.city.mask(some(f, 0.2), "Cork")),
    ("shop", "20% moved to one of 300", lambda f: f.shop.mask(some(f, 0.2), "s7")),
    ("at", "all at midnight", lambda f: f["at"].dt.normalize()),
]


def main() -> None:
    failures = 0
    trainings: dict[str, tuple[pd.DataFrame, dict[str, int]]] = {
        "20,000 rows": (rows(20_000, 2023), {}),
        "hashed": (rows(20_000, 2023), {"hash": 16}),
        "300,000 sorted by shop": (rows(300_000, 2023).sort_values("shop"), {}),
    }
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        for title, (frame, more) in trainings.items():
            data = settings(write(frame, scratch / "train.parquet"), more)
            model = train(scratch / "model", data, {"kind": "logistic"})
            for n in (500, 10_000):
                planted, elsewhere = [], []
                for column, how, change in DRIFTS:
                    new = rows(n, 2024)
                    new[column] = change(new)
                    drift = {d["column"]: d for d in evaluate(model, write(new, scratch / "new.csv"))["drift"]}
                    assert drift["city"]["unseen"] == (new.city == "Graz").sum()
                    assert drift["noise"]["missing"] == new.noise.isna().sum()
                    planted.append(drift.pop(column)["psi"])
                    elsewhere.append(max(d["psi"] for d in drift.values()))
                    if not planted[-1] >= 0.1 > elsewhere[-1]:
                        failures += 1
                        print(f"{column} {how}: PSI {planted[-1]:.3f} there, {elsewhere[-1]:.3f} elsewhere")
                print(f"{title}, {n} new rows: PSI ≥ {min(planted):.3f} there, ≤ {max(elsewhere):.3f} elsewhere")
    sys.exit(failures > 0)


if __name__ == "__main__":
    main()
