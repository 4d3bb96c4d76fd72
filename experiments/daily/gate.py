"""Counts the good days that run.publish rejects on a real table, and the broken ones that it passes.

    python experiments/daily/gate.py PARLEY flights flights-train.csv.gz WORK [--models NAMES] [--require TEXT]
    python experiments/daily/gate.py PARLEY pm25 pollution.csv WORK
    python experiments/daily/gate.py PARLEY bikes hour.csv WORK
    python experiments/daily/gate.py PARLEY walmart walmart.csv WORK

The thirty periods have the incidents of month.py. On some of them, faults are also tried on a copy of the output.
WORK/gate/MODEL is replaced. The script needs pandas, pyarrow and scikit-learn, and exits with 1 if a check fails.
"""

import json
import shutil
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pandas as pd
from harness import REJECTED, Checks, Parley, local_parley, table_parser
from month import FEATURES, HOLDOUT, MODELS, REQUIRE, WINDOW, Flights, Step

MOST_REJECTED = 2
FAULT_DAYS = (3, 9, 15, 22, 28)
KILOMETERS_PER_MILE = 1.609344
HARMLESS = "weak feature"  # a job without it is tried like a fault, but should be published


class Pollution(Flights):
    """The hours of each month in Beijing, and whether PM2.5 was above China's limit of 75."""

    def __init__(self, path: Path) -> None:
        table = pd.read_csv(path)
        table["departure"] = pd.to_datetime(table[["year", "month", "day", "hour"]])
        table["late"] = (table.pop("pm2.5") > 75).astype(int)
        self.days = [rows for _, rows in table.groupby(["year", "month"])]


class Bikes(Flights):
    """The hours of each fortnight in Washington, and whether more bikes were rented than in the median hour."""

    def __init__(self, path: Path) -> None:
        table = pd.read_csv(path)
        table["departure"] = pd.to_datetime(table.pop("dteday"), format="%m/%d/%y") + pd.to_timedelta(table["hr"], "h")
        table["late"] = (table["cnt"] > table["cnt"].median()).astype(int)
        fortnights = (table["departure"] - table["departure"].min()).dt.days // 14
        self.days = [rows for _, rows in table.groupby(fortnights)]


class Sales(Flights):
    """The departments of some Walmart stores in each week, and whether they sold more than the median."""

    def __init__(self, path: Path) -> None:
        table = pd.read_csv(path, parse_dates=["Date"]).rename(columns={"Date": "departure"})
        table["late"] = (table["Weekly_Sales"] > table["Weekly_Sales"].median()).astype(int)
        self.days = [rows for _, rows in table.groupby("departure")]


@dataclass(frozen=True)
class Table:
    periods: type[Flights]
    features: list[dict[str, Any]]  # the strongest one first, and a weak one second
    measured: str  # the column that changes its unit


TABLES = {
    "flights": Table(Flights, FEATURES, "distance"),
    "pm25": Table(
        Pollution,
        [
            {"numeric": "DEWP"},
            {"numeric": "Is"},
            {"numeric": ["TEMP", "PRES", "Iws", "Ir"]},
            {"category": "cbwd"},
            {"time": "departure", "parts": ["hour"]},
        ],
        "PRES",
    ),
    "bikes": Table(
        Bikes,
        [
            {"category": "hr"},
            {"numeric": "windspeed"},
            {"numeric": ["temp", "hum", "workingday"]},
            {"category": "weathersit"},
        ],
        "temp",
    ),
    "walmart": Table(
        Sales,
        [
            {"category": "Dept"},
            {"numeric": "Fuel_Price"},
            {"numeric": ["Size", "Temperature", "CPI"]},
            {"category": ["Store", "IsHoliday"]},
        ],
        "Size",
    ),
}


@dataclass
class Trial:
    """One model on one table, with a lake and an output of its own."""

    parley: Parley
    table: Table
    periods: Flights

    def write_job(self, model: dict[str, Any], require: str) -> None:
        data = {
            "train": {"path": "lake", "last_partitions": WINDOW},
            "label": "late",
            "features": self.table.features,
            "holdout": HOLDOUT,
            "split": {"time": "departure"},
            "refit": True,
        }
        job = {"data": data, "model": model | {"start_from": "m"}, "run": {"publish": {"require": require}}}
        (self.parley.directory / "job.yaml").write_text(json.dumps(job | {"output": "m"}))

    def deliver(self, files: dict[str, pd.DataFrame]) -> None:
        for name, rows in files.items():
            path = self.parley.directory / "lake" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            rows.to_parquet(path, index=False)

    def is_rejected(self, day: int, what: str, *overrides: str) -> bool:
        done = self.parley.run("train", "job.yaml", "--json", *overrides, codes=(0, REJECTED))
        publication = json.loads(done.stdout)["publication"]
        with self.parley.log("publications").open("a") as log:
            print(json.dumps({"day": day, "incident": what} | publication), file=log)
        print(f"{day:3}  {what:14} {publication.get('refusal', 'published')}", flush=True)
        return done.returncode == REJECTED

    def rejects_fault(self, day: int, what: str, *overrides: str) -> bool:
        copy = self.parley.directory / "copy"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(self.parley.directory / "m", copy, symlinks=True)
        return self.is_rejected(day, what, "output=copy", *overrides)

    def try_faults(self, step: Step) -> dict[str, bool]:
        """Returns whether each fault is rejected. The last one leaves the lake with the true rows."""
        rows = self.periods.rows(step.day)
        column = self.table.measured
        strongest, weak, *others = self.table.features
        shuffled = rows["late"].sample(frac=1, random_state=1).to_numpy()
        faults = {
            "shuffled": (rows.assign(late=shuffled), []),
            "unit x 1000": (rows.assign(**{column: rows[column] * 1000}), []),
            "unit x 1.609": (rows.assign(**{column: rows[column] * KILOMETERS_PER_MILE}), []),
            "lost feature": (rows, ["data.features=" + json.dumps([weak, *others])]),
            HARMLESS: (rows, ["data.features=" + json.dumps([strongest, *others])]),
        }
        rejected = {}
        for what, (broken, overrides) in faults.items():
            self.deliver({self.periods.file(step.day): broken})
            rejected[what] = self.rejects_fault(step.day, what, *overrides)
        return rejected

    def play(self, fault_days: list[int]) -> dict[str, list[bool]]:
        """Returns whether each run was rejected, by its incident."""
        rejected = defaultdict(list)
        for step in self.periods.steps(30):
            if step.day in fault_days:
                for what, is_rejected in self.try_faults(step).items():
                    rejected[what].append(is_rejected)
            self.deliver(step.files)
            what = step.incident or "good"
            rejected[what].append(self.is_rejected(step.day, what))
        return rejected


def main() -> None:
    parser = table_parser(__doc__, TABLES)
    parser.add_argument("--models", default=",".join(MODELS), help="default: %(default)s")
    parser.add_argument("--require", default=REQUIRE)
    parser.add_argument("--fault-days", type=int, nargs="*", default=list(FAULT_DAYS))
    options = parser.parse_args()

    table = TABLES[options.table]
    periods = table.periods(options.file)
    checks = Checks()
    for name in options.models.split(","):
        print(f"\n{name}")
        trial = Trial(local_parley(options.parley, options.work / "gate" / name), table, periods)
        trial.write_job(MODELS[name][0], options.require)
        rejected = trial.play(options.fault_days)
        del rejected["missing"]  # that run repeats the one before it
        del rejected["not repaired"]  # its own rows are good, and those of the day before are not
        for what, runs in rejected.items():
            most = {"good": MOST_REJECTED, "late rows": 0, HARMLESS: 1}.get(what)
            holds = all(runs) if most is None else sum(runs) <= most
            checks.check(holds, f"{name}, {what}: {sum(runs)} of {len(runs)} are rejected")
    checks.exit()


if __name__ == "__main__":
    main()
