"""Retrains every month on seasonal tables, with model.start_from and from scratch, and compares them on the next month.

    python experiments/daily/seasons.py PARLEY bikes hour.csv WORK [--window 6]
    python experiments/daily/seasons.py PARLEY walmart walmart.csv WORK

WORK/seasons is replaced. The script needs pandas, and exits with 1 if an RMSE is over 2% above that from scratch.
"""

import json
from itertools import pairwise
from pathlib import Path
from typing import Any

import pandas as pd
from harness import Checks, Parley, local_parley, table_parser

MOST_EXCESS = 0.02
# The column of the date and its format, the label, and the features.
TABLES: dict[str, tuple[str, str, str, list[dict[str, Any]]]] = {
    "bikes": (
        "dteday",
        "%m/%d/%y",
        "cnt",
        [{"numeric": ["hr", "temp", "hum", "windspeed", "workingday"]}, {"category": ["weekday", "weathersit"]}],
    ),
    "walmart": (
        "Date",
        "%Y-%m-%d",
        "Weekly_Sales",
        [{"numeric": ["Size", "Temperature", "Fuel_Price", "CPI"]}, {"category": ["Store", "Dept", "IsHoliday"]}],
    ),
}
MODELS: dict[str, dict[str, Any]] = {"gbdt": {"kind": "gbdt"}, "additive": {"kind": "linear", "gam": True}}


def write_months(path: Path, column: str, notation: str, lake: Path) -> list[str]:
    table = pd.read_csv(path)
    months = pd.to_datetime(table[column], format=notation).dt.strftime("%Y-%m")
    for month, rows in table.groupby(months):
        (lake / f"month={month}").mkdir(parents=True)
        rows.to_csv(lake / f"month={month}/part.csv", index=False)
    return sorted(set(months))


def next_rmse(parley: Parley, output: str, month: str, following: str, *overrides: str) -> float:
    parley.run("train", "job.yaml", "--force", f"output={output}", f"data.train.where=month <= '{month}'", *overrides)
    result = parley.run("evaluate", output, f"lake/month={following}/part.csv", "--json")
    return float(json.loads(result.stdout)["metrics"]["rmse"])


def main() -> None:
    parser = table_parser(__doc__, TABLES)
    parser.add_argument("--window", type=int, default=6, help="in months; default: %(default)s")
    parser.add_argument("--gbdt-rate", type=float, help="its optimizer.rate; a high one needs fewer trees")
    options = parser.parse_args()

    parley = local_parley(options.parley, options.work / "seasons")
    work = parley.directory
    column, notation, label, features = TABLES[options.table]
    months = write_months(options.file, column, notation, work / "lake")
    months = months[options.window - 1 :]
    checks = Checks()
    for name, model in MODELS.items():
        data = {"train": {"path": "lake", "last_partitions": options.window}, "label": label, "features": features}
        job: dict[str, Any] = {"data": data, "model": model}
        if name == "gbdt" and options.gbdt_rate:
            job["optimizer"] = {"rate": options.gbdt_rate}
        (work / "job.yaml").write_text(json.dumps(job))
        excess = []
        for month, following in pairwise(months):
            warm = next_rmse(parley, name, month, following, f"model.start_from={name}")
            excess.append(warm / next_rmse(parley, "scratch", month, following) - 1)
            print(f"{name}, {following}: {excess[-1]:+.2%}", flush=True)
        claim = f"{name}: in {len(excess)} months, the RMSE differs by {min(excess):+.2%} to {max(excess):+.2%}"
        checks.check(max(excess) <= MOST_EXCESS, claim)
    checks.exit()


if __name__ == "__main__":
    main()
