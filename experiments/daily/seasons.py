"""Retrains every month on seasonal tables, with model.start_from and from scratch, and compares them on the next month.

    python experiments/daily/seasons.py PARLEY bikes hour.csv WORK [--window 6]
    python experiments/daily/seasons.py PARLEY walmart walmart-train.csv WORK

WORK/seasons is replaced. The script needs pandas, and exits with 1 if an RMSE is over 2% above that from scratch.
"""

import argparse
import json
import shutil
from itertools import pairwise
from pathlib import Path
from typing import Any

import pandas as pd
from harness import Checks, Parley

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
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parley", type=Path)
    parser.add_argument("table", choices=TABLES)
    parser.add_argument("file", type=Path)
    parser.add_argument("work", type=Path)
    parser.add_argument("--window", type=int, default=6, help="in months; default: %(default)s")
    parser.add_argument("--months", type=int, default=13, help="how often to train; default: %(default)s")
    options = parser.parse_args()

    work = options.work.resolve() / "seasons"
    shutil.rmtree(work, ignore_errors=True)
    column, notation, label, features = TABLES[options.table]
    months = write_months(options.file, column, notation, work / "lake")
    months = months[options.window - 1 :][: options.months + 1]
    parley = Parley(options.parley.resolve(), work, s3_port=1)  # it uses no S3
    checks = Checks()
    for name, model in MODELS.items():
        data = {"train": {"path": "lake", "last_partitions": options.window}, "label": label, "features": features}
        (work / "job.yaml").write_text(json.dumps({"data": data, "model": model}))
        excess = []
        for month, following in pairwise(months):
            warm = next_rmse(parley, name, month, following, f"model.start_from={name}")
            excess.append(warm / next_rmse(parley, "scratch", month, following) - 1)
        claim = f"{name}: in {len(excess)} months, the RMSE differs by {min(excess):+.2%} to {max(excess):+.2%}"
        checks.check(max(excess) <= MOST_EXCESS, claim)
    checks.exit()


if __name__ == "__main__":
    main()
