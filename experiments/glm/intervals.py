"""Counts how often 95% intervals contain the true coefficient. Exits with 1 unless that is 93 to 97%.

Each job has 50 independent columns, so 20 jobs give a thousand intervals. In the last two settings the
variance is not that of the family, and only robust intervals have to cover.
"""

import sys
import tempfile
from pathlib import Path

import numpy as np
import pandas as pd
from problems import FAMILIES, Parley, arguments, labels

ROWS, COLUMNS = 5000, 50
SETTINGS = (*FAMILIES, "linear, heteroscedastic", "poisson, overdispersed")


def covered(parley: Parley, setting: str, seed: int) -> list[float]:
    """Return the shares of the classical and of the robust intervals that cover."""
    rng, kind = np.random.default_rng([seed, SETTINGS.index(setting)]), setting.split(",")[0]
    model = {"kind": kind, "inference": True} | ({"power": 1.5} if kind == "tweedie" else {})
    x, truth = rng.normal(size=(ROWS, COLUMNS)), rng.normal(size=COLUMNS) / 15
    if setting.endswith("heteroscedastic"):
        y = x @ truth + x.sum(axis=1) ** 2 * rng.normal(size=ROWS) / COLUMNS
    else:
        noise = np.log(rng.gamma(1, size=ROWS)) if setting.endswith("overdispersed") else 0
        y = labels(rng, model, x @ truth + noise, 1)
    parley.train(pd.DataFrame(x).add_prefix("x").assign(y=y), {"label": "y"}, model)
    tables = (parley.summary(*flags)["coefficients"][1:] for flags in ((), ("--robust",)))
    return [float(np.mean([c["low"] <= b <= c["high"] for c, b in zip(t, truth, strict=True)])) for t in tables]


def main() -> int:
    args, failed = arguments(__doc__, 20), False
    with tempfile.TemporaryDirectory() as directory:
        parley, seeds = Parley(args.parley, Path(directory)), range(args.first, args.first + args.count)
        for setting in SETTINGS:
            classical, robust = np.mean([covered(parley, setting, seed) for seed in seeds], axis=0)
            print(f"{setting}: {classical:.1%}, robust {robust:.1%} of {args.count * COLUMNS} intervals", flush=True)
            failed |= any(abs(x - 0.95) > 0.02 for x in ((robust,) if "," in setting else (classical, robust)))
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
