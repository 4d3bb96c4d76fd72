"""Compares the test losses of `model: gbdt`, LightGBM's defaults, and LightGBM with early stopping.

PYTHONPATH=../gam python accuracy.py [NAME...]

`TOOLS=parley` leaves out LightGBM.
"""

import json
import os
import sys
from typing import Any

import numpy as np

import tools
from tables import TABLES, Table, split

WORK = os.environ.get("WORK", "work")
TOOLS = os.environ.get("TOOLS", "parley lightgbm stopped").split()
TUNING = "diamonds concrete ames wages bikes doctors magic churn credit hpc satimage boston sacramento ionosphere"
HELD_OUT = "computers hotels electricity check_times arrivals visits votes stops spambase phoneme segment vehicle"
HELD_OUT += " college email"


def parley(directory: str, table: Table) -> tuple[float, float]:
    """Only the Poisson loss is given, as it is to LightGBM."""
    model = {"kind": "gbdt"} | ({"loss": "poisson"} if table.kind == "poisson" else {})
    with open(f"{directory}/gbdt.yaml", "w") as f:
        json.dump({"data": {"train": "train.csv", "label": "y"}, "model": model, "output": "gbdt"}, f)
    began = tools.clock()
    tools.run("train", "--force", f"{directory}/gbdt.yaml")
    seconds = tools.clock() - began
    metrics = json.loads(tools.run("evaluate", "--json", f"{directory}/gbdt", f"{directory}/test.csv"))["metrics"]
    return metrics[tools.METRIC[table.kind]], seconds


def stopped(directory: str, table: Table) -> tuple[float, float]:
    """A fifth of the training rows chooses the number of trees at rate 0.05. Then all rows are fitted."""
    lgb, began = __import__("lightgbm"), tools.clock()
    settings: dict[str, Any] = {"n_estimators": 5000, "learning_rate": 0.05, "verbose": -1, "n_jobs": tools.THREADS}
    model = lgb.LGBMClassifier(**settings)
    if table.kind in ("linear", "poisson"):
        model = lgb.LGBMRegressor(objective="l2" if table.kind == "linear" else "poisson", **settings)
    x, y, _ = tools.read(f"{directory}/train.csv", table)
    held = np.random.default_rng(2).random(len(x)) < 0.2
    model.fit(x[~held], y[~held], eval_set=[(x[held], y[held])], callbacks=[lgb.early_stopping(50, verbose=False)])
    loss, _ = tools.peer(directory, table, model.set_params(n_estimators=model.best_iteration_))
    return loss, tools.clock() - began


def main(names: list[str]) -> None:
    fit = {"parley": parley, "lightgbm": tools.lightgbm, "stopped": stopped}
    print("table\trows\ttuning", *(f"{tool}\tseconds" for tool in TOOLS), sep="\t")
    for name in names:
        directory, table = f"{WORK}/{name}", TABLES[name]
        train, test = split(table.load())
        tools.write(directory, train, test)
        results = ["{:.5g}\t{:.1f}".format(*fit[tool](directory, table)) for tool in TOOLS]
        print(name, len(train), "yes" if name in TUNING.split() else "no", *results, sep="\t", flush=True)


if __name__ == "__main__":
    main(sys.argv[1:] or f"{TUNING} {HELD_OUT}".split())
