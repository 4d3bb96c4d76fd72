"""Compares `parley train DATA --label COLUMN` with CatBoost's defaults.

PYTHONPATH=../gam:../gbdt python against_catboost.py [--tools parley,catboost] [NAME or SET...]

Every fifth row is for testing. A loss is the test log loss or RMSE, and seconds are the CPU time of a whole process
with one thread and empty caches. Each tool's results stay in $WORK, so the tools can be run one at a time.
"""

import argparse
import io
import json
import os
import sys
import tempfile
from typing import Any

import numpy as np
import pandas as pd

import fit_catboost
import tools
from categories import WORK, split, timed
from tablesets import SETS, Table


def row_losses(kind: str, labels: Any, predicted: Any, classes: Any) -> Any:
    if kind == "linear":
        return (labels - predicted) ** 2
    columns = pd.Index(map(str, classes)).get_indexer(pd.Index(map(str, labels)))
    return -np.log(np.maximum(predicted[np.arange(len(labels)), columns], 1e-15))


def run_catboost(directory: str, table: Table, frame: Any) -> dict[str, Any]:
    for column in table.codes.split():
        frame[column] = "c" + frame[column].astype("Int64").astype("string")
    for column in table.dates.split():
        frame[column] = (pd.to_datetime(frame[column], utc=True) - pd.Timestamp(0, tz="UTC")) / pd.Timedelta(days=1)
    tools.write(directory, *split(frame))
    seconds = timed(sys.executable, fit_catboost.__file__, directory, table.kind, "{}")
    return {"seconds": seconds, "losses": list(row_losses(table.kind, *fit_catboost.predict(directory, table.kind)))}


def run_parley(directory: str, table: Table, frame: Any) -> dict[str, Any]:
    return train_parley(directory, table.kind, *split(frame))


def train_parley(directory: str, kind: str, train: Any, test: Any) -> dict[str, Any]:
    tools.write(directory, train, test)
    run = f"{directory}/run"
    with tempfile.TemporaryDirectory() as os.environ["XDG_CACHE_HOME"]:
        seconds = timed(tools.PARLEY, "train", f"{directory}/train.csv", "--label", "y", "--force", f"output={run}")
        flags = ["--probabilities"] if kind == "softmax" else []
        output = io.StringIO(tools.run("predict", run, f"{directory}/test.csv", *flags))
    with open(f"{run}/report.json") as f:
        report = json.load(f)
    predicted, classes = np.loadtxt(output), sorted(set(train.y))
    if kind == "logistic":
        predicted = np.stack([1 - predicted, predicted], axis=1)
        classes.sort(key=lambda name: str(name) == report.get("positive_class"))
    return {
        "seconds": seconds,
        "losses": list(row_losses(kind, test.y.to_numpy(), predicted, classes)),
        "printed": report["metrics"]["holdout"]["rmse" if kind == "linear" else "logloss"],
        "chose": "".join(c["name"] for c in report.get("candidates", []) if c.get("chosen")),
    }


def compare(name: str, table: Table) -> dict[str, Any]:
    """Returns a row of the results. The standard error of the ratio is that of the paired test rows."""
    with open(f"{WORK}/{name}/parley.json") as f, open(f"{WORK}/{name}/catboost.json") as g:
        ours, theirs = json.load(f), json.load(g)
    a, b, power = np.array(ours["losses"]), np.array(theirs["losses"]), 0.5 if table.kind == "linear" else 1
    ratio = (a.mean() / b.mean()) ** power
    return {
        "text": table.text,
        "printed": ours["printed"],
        "parley": a.mean() ** power,
        "catboost": b.mean() ** power,
        "ratio": ratio,
        "error": ratio * power * np.std(a / a.mean() - b / b.mean()) / np.sqrt(len(a)),
        "parley_seconds": ours["seconds"],
        "catboost_seconds": theirs["seconds"],
        "chose": ours["chose"],
    }


def summarize(results: Any) -> None:
    print(results.to_csv(sep="\t", index=False, float_format="%.4g"), end="")
    for keys in (["set"], ["set", "text"]):
        for group, rows in results.groupby(keys):
            loss, time = (np.exp(np.log(x).mean()) for x in (rows.ratio, rows.parley_seconds / rows.catboost_seconds))
            total = rows.parley_seconds.sum() / rows.catboost_seconds.sum()
            print(group, f"{len(rows)} tables: loss {loss:.3f}, time {time:.2f}, total {total:.2f}", file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="*", default=list(SETS))
    parser.add_argument("--tools", default="parley,catboost")
    args = parser.parse_intermixed_args()
    runners, results = {"parley": run_parley, "catboost": run_catboost}, []
    for group, tables in SETS.items():
        for name, table in tables.items():
            if name not in args.names and group not in args.names:
                continue
            for tool in filter(None, args.tools.split(",")):
                frame = table.load().replace("\r", " ", regex=True)  # pandas would write it without quotes
                if table.rows and len(frame) > table.rows:
                    frame = frame.sample(table.rows, random_state=1)
                result = runners[tool](f"{WORK}/{name}/{tool}", table, frame)
                with open(f"{WORK}/{name}/{tool}.json", "w") as f:
                    json.dump(result, f)
            if all(os.path.exists(f"{WORK}/{name}/{tool}.json") for tool in runners):
                results.append({"set": group, "table": name} | compare(name, table))
    if results:
        summarize(pd.DataFrame(results))


if __name__ == "__main__":
    main()
