"""Compares `parley train DATA --label COLUMN` with 500 trees of 255 leaves of LightGBM, and with CatBoost's defaults.

PYTHONPATH=../gam:../gbdt python against_lightgbm.py [--tools parley,lightgbm,catboost] [NAME or SET...]

A loss is the test log loss or RMSE, and seconds are CPU time with one thread. Parley's are those of the whole command,
and the others' only those of one fit. Each tool's results stay in $WORK, so the tools can be run one at a time.
"""

import argparse
import json
import pathlib
import sys
import time
from typing import Any

import catboost  # type: ignore[import-not-found,import-untyped,unused-ignore]
import lightgbm
import numpy as np
import pandas as pd

from against_catboost import row_losses, train_parley
from categories import WORK
from largertables import SETS, Table

TOOLS = ("parley", "lightgbm", "catboost")


def features_of(table: Table, frame: Any) -> Any:
    """Prepares the columns as a user of the other tools would."""
    x = frame.drop(columns="y")
    if table.date:
        dates = pd.to_datetime(x.pop(table.date), utc=True)
        x["days"] = (dates - dates.min()).dt.days
        x["month"], x["day_of_year"], x["weekday"] = dates.dt.month, dates.dt.day_of_year, dates.dt.day_of_week
        if dates.dt.hour.nunique() > 1:
            x["hour"] = dates.dt.hour + dates.dt.minute / 60
    for column in [*table.codes.split(), *x.select_dtypes(exclude="number")]:
        x[column] = x[column].astype("string").fillna("").astype("category")
    return x


def train_peer(tool: str, table: Table, train: Any, test: Any) -> dict[str, Any]:
    x, regression = features_of(table, pd.concat([train, test], ignore_index=True)), table.kind == "linear"
    model: Any
    if tool == "lightgbm":
        estimator = lightgbm.LGBMRegressor if regression else lightgbm.LGBMClassifier
        model = estimator(num_leaves=255, n_estimators=500, reg_lambda=0 if regression else 1, n_jobs=1, verbose=-1)
    else:
        texts = {f"{column}_words": x[column].astype(str) for column in table.texts.split()}
        x = x.assign(**texts)
        model = (catboost.CatBoostRegressor if regression else catboost.CatBoostClassifier)(
            cat_features=list(x.select_dtypes("category")),
            text_features=list(texts) or None,
            one_hot_max_size=16 if table.kind == "softmax" else None,  # statistics for each class take very long
            thread_count=1,
            verbose=False,
            allow_writing_files=False,
        )
    began = time.process_time()
    model.fit(x[: len(train)], train.y)
    seconds = time.process_time() - began
    predicted = (model.predict if regression else model.predict_proba)(x[len(train) :])
    losses = row_losses(table.kind, test.y.to_numpy(), predicted, getattr(model, "classes_", None))
    return {"seconds": seconds, "losses": list(losses)}


def measure(name: str, table: Table, tools: list[str]) -> dict[str, Any]:
    """Runs some tools, and returns a row with their results and the stored ones of the others."""
    directory, row = pathlib.Path(WORK, name), {}
    directory.mkdir(parents=True, exist_ok=True)
    for tool in TOOLS:
        file = directory / f"{tool}.json"
        if tool == "parley" and tool in tools:
            file.write_text(json.dumps(train_parley(str(directory / tool), table.kind, *table.split())))
        elif tool in tools:
            file.write_text(json.dumps(train_peer(tool, table, *table.split())))
        result = json.loads(file.read_text()) if file.exists() else {"losses": np.nan, "seconds": np.nan}
        row[tool] = np.mean(result["losses"]) ** (0.5 if table.kind == "linear" else 1)
        row[f"{tool}_seconds"] = result["seconds"]
        row.setdefault("chose", result.get("chose"))
    return row


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="*", default=list(SETS))
    parser.add_argument("--tools", default=",".join(TOOLS))
    args = parser.parse_intermixed_args()
    results = pd.DataFrame(
        {"set": group, "table": name} | measure(name, table, args.tools.split(","))
        for group, tables in SETS.items()
        for name, table in tables.items()
        if name in args.names or group in args.names
    )
    ratios = {
        "over_lightgbm": results.parley / results.lightgbm,
        "over_better": results.parley / np.minimum(results.lightgbm, results.catboost),
        "time_over_lightgbm": results.parley_seconds / results.lightgbm_seconds,
    }
    chose = results.pop("chose")
    print(results.assign(**ratios, chose=chose).to_csv(sep="\t", index=False, float_format="%.4g"), end="")
    print(pd.DataFrame(ratios).apply(np.log).groupby(results["set"]).mean().apply(np.exp), file=sys.stderr)


if __name__ == "__main__":
    main()
