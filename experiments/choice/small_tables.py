"""Counts how often `parley train DATA --label COLUMN` is far worse than a simple baseline, on small real tables.

python small_tables.py --work DIR [--parley BINARY]... [--jobs N] [--seeds 0,1,2] [--runs] [--warnings] NAME or SET...

A random quarter of each table is for testing. The baselines are a constant, a tuned linear model, LightGBM with early
stopping, and 100 extra trees. A loss is the RMSE or the log loss. A ratio is Parley's loss over a baseline's, with 2%
of the constant's loss added to both. All results stay in DIR, those of a binary under its hash, and are computed once.
"""

import argparse
import concurrent.futures
import functools
import hashlib
import json
import os
import pathlib
import resource
import shutil
import subprocess
import tempfile
import warnings
from collections.abc import Callable
from typing import Any

import lightgbm
import numpy as np
import pandas as pd
import threadpoolctl
from sklearn import ensemble, linear_model, model_selection

from smallsets import SETS, Table

BASELINES = ("linear", "lightgbm", "extra trees")
LEAST_PROBABILITY = 1e-6  # extra trees often predict 0
BAD_RATIO = 1.25
Result = dict[str, Any]


def row_losses(labels: Any, predicted: Any, classes: Any = None) -> list[float]:
    """Returns the squared errors, or with classes the log losses."""
    if classes is None:
        return [float(x) for x in (labels.to_numpy(float) - predicted) ** 2]
    columns = pd.Index(map(str, classes)).get_indexer(labels.astype(str))
    probabilities = np.where(columns < 0, 0, np.asarray(predicted)[np.arange(len(labels)), columns])
    return [float(x) for x in -np.log(np.maximum(probabilities, LEAST_PROBABILITY))]


def encoded(train: Any, test: Any) -> tuple[Any, Any]:
    """Returns the features of all rows as numbers and categories, and as a standardized matrix."""
    x = pd.concat([train, test], ignore_index=True)
    for name in x:
        if pd.api.types.is_numeric_dtype(x[name]):
            x[name] = x[name].astype("Float64").to_numpy(float, na_value=np.nan)
        elif x[name].astype(str).str.match(r"\d{4}-\d\d-\d\d").all():
            x[name] = (pd.to_datetime(x[name], utc=True) - pd.Timestamp(0, tz="UTC")).dt.days
        else:
            texts = x[name].astype(str)
            counts = texts[: len(train)].value_counts()
            x[name] = texts.where(texts.map(counts) > 1, "rare").astype("category")
    x.columns = [f"x{i}" for i in range(x.shape[1])]
    numbers = x.select_dtypes("number")
    seen = numbers[: len(train)]
    parts = [((numbers - seen.mean()) / seen.std().replace(0, 1)).fillna(0), numbers.isna().loc[:, seen.isna().any()]]
    parts += [pd.get_dummies(x[name]) for name in x.select_dtypes("category")]
    return x, np.hstack([part.to_numpy(float) for part in parts])


def boosted(estimator: Any, x: Any, y: Any) -> Any:
    """Fits LightGBM to all rows, with the number of trees at which it stops on a fifth of them."""
    held = np.random.default_rng(0).permutation(len(y)) % 5 == 0
    if estimator is lightgbm.LGBMClassifier:  # each class keeps a training row
        held &= y.duplicated().to_numpy()
    model = estimator(n_estimators=1000, n_jobs=1, verbose=-1)
    model.fit(x[~held], y[~held], eval_set=[(x[held], y[held])], callbacks=[lightgbm.early_stopping(20, verbose=False)])
    return model.set_params(n_estimators=max(1, model.best_iteration_)).fit(x, y)


def run_baselines(table: Table, train: Any, test: Any) -> Result:
    x, matrix = encoded(train.drop(columns=table.label), test.drop(columns=table.label))
    n, labels, regression = len(train), test[table.label], table.task == "regression"
    y = train[table.label].astype(float if regression else str).reset_index(drop=True)
    if regression:
        result = {"constant": row_losses(labels, y.mean())}
        linear = linear_model.RidgeCV(np.logspace(-4, 4, 17))
    else:
        shares = y.value_counts(normalize=True)
        result = {"constant": row_losses(labels, np.tile(shares, (len(test), 1)), shares.index)}
        folds = model_selection.StratifiedKFold(3, shuffle=True, random_state=0)
        linear = linear_model.LogisticRegressionCV(Cs=np.logspace(-2, 3, 6), cv=folds, scoring="neg_log_loss")
    extra = (ensemble.ExtraTreesRegressor if regression else ensemble.ExtraTreesClassifier)(random_state=0)
    trees = boosted(lightgbm.LGBMRegressor if regression else lightgbm.LGBMClassifier, x[:n], y)
    fitted = ((linear.fit(matrix[:n], y), matrix), (trees, x), (extra.fit(matrix[:n], y), matrix))
    for name, (model, rows) in zip(BASELINES, fitted, strict=True):
        if regression:
            result[name] = row_losses(labels, model.predict(rows[n:]))
        else:
            result[name] = row_losses(labels, model.predict_proba(rows[n:]), model.classes_)
    return result


def processor_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_parley(binary: str, table: Table, train: Any, test: Any) -> Result:
    """Trains and predicts. If the draft takes the label for the wrong thing, it trains again with --task."""
    result: Result = {}
    with tempfile.TemporaryDirectory() as directory:

        def parley(*args: str) -> str:
            env = os.environ | {"GOMAXPROCS": "1", "XDG_CACHE_HOME": directory}
            done = subprocess.run([binary, *args], cwd=directory, env=env, capture_output=True, text=True)
            result[f"{args[0]}_notes"] = done.stderr
            done.check_returncode()
            return done.stdout

        train.to_csv(f"{directory}/train.csv", index=False)
        test.to_csv(f"{directory}/test.csv", index=False)  # without its label, a row could be empty
        regression = table.task == "regression"
        try:
            for task in ([], ["--task", table.task]):
                began = processor_seconds()
                parley("train", "train.csv", "--label", table.label, "--force", "output=run", *task)
                result |= {"seconds": processor_seconds() - began, "wrong_task": bool(task)}
                report = json.loads(pathlib.Path(directory, "run/report.json").read_text())
                if ("accuracy" not in report["metrics"]["train"]) == regression:
                    break
            result |= {key: report.get(key) for key in ("metrics", "split", "candidates", "warnings")}
            result["job"] = pathlib.Path(directory, "run/job.yaml").read_text()
            classes = None if regression else sorted(set(train[table.label].astype(str)))
            flags = ["--probabilities"] if classes and len(classes) > 2 else []
            rows = [json.loads(line) for line in parley("predict", "run", "test.csv", "--json", *flags).splitlines()]
        except subprocess.CalledProcessError as error:
            return result | {"failure": error.cmd[1]}
    predicted: Any = [row.get("prediction") for row in rows]
    if None in predicted or len(rows) != len(test):
        return result | {"failure": "predict"}
    if flags:
        classes, predicted = list(rows[0]["probabilities"]), [list(row["probabilities"].values()) for row in rows]
    elif classes:
        classes.sort(key=lambda name: name.lower() == str(report.get("positive_class")).lower())
        predicted = [(1 - p, p) for p in predicted]
    return result | {"losses": row_losses(test[table.label], np.array(predicted), classes)}


def stored(file: pathlib.Path, run: Callable[[Table, Any, Any], Result], table: Table, seed: int) -> Result:
    """Returns the result in a file, which run computes if there is none."""
    if not file.exists():
        frame = table.load().convert_dtypes()
        test = np.random.default_rng(seed).permutation(len(frame)) % 4 == 0
        with threadpoolctl.threadpool_limits(1), warnings.catch_warnings():
            warnings.simplefilter("ignore")
            text = json.dumps(run(table, frame[~test], frame[test]))
        file.parent.mkdir(parents=True, exist_ok=True)
        partial = file.with_suffix(f".{os.getpid()}")
        partial.write_text(text)
        partial.replace(file)
    return dict(json.loads(file.read_text()))


def compared(table: Table, ours: Any, baselines: Result) -> Result:
    """Returns the ratios of a run, and the lower end of the range of two paired standard errors."""
    power = 0.5 if table.task == "regression" else 1
    loss = {name: np.mean(losses) ** power for name, losses in (baselines | {"parley": ours}).items()}
    floor = 0.02 * loss["constant"]
    ratios = {name: (loss["parley"] + floor) / (loss[name] + floor) for name in baselines}
    best = max(ratios, key=lambda name: ratios[name])
    shares = [
        np.array(losses) / max(np.mean(losses), 1e-300) * loss[name] / (loss[name] + floor)
        for name, losses in (("parley", ours), (best, baselines[best]))
    ]
    error = power * np.std(shares[0] - shares[1]) / np.sqrt(len(ours))
    ratio = ratios[best]
    return ratios | {"loss": loss["parley"], "best": best, "ratio": ratio, "at_least": ratio * np.exp(-2 * error)}


def measure(work: pathlib.Path, binaries: dict[str, str], case: tuple[Table, int]) -> list[Result]:
    """Returns a row for each binary."""
    table, seed = case
    name, rows = f"{table.name.replace('/', '-')}-{seed}.json", []
    baselines = stored(work / "baselines" / name, run_baselines, table, seed)
    for binary, digest in binaries.items():
        result = stored(work / digest / name, functools.partial(run_parley, binary), table, seed)
        chose = "".join(c["name"] for c in result.get("candidates") or [] if c["chosen"])
        row = {"binary": binary, "table": table.name, "seed": seed, "chose": chose, "failure": ""} | result
        rows.append(row | (compared(table, result["losses"], baselines) if "losses" in result else {}))
    return rows


def summary(runs: Any) -> dict[str, str]:
    means = {name: f"{np.exp(np.log(runs[name]).mean()):.3f}" for name in (*BASELINES, "ratio")}
    return {
        "runs": str(len(runs)),
        "failures of `train` / `predict`": f"{sum(runs.failure == 'train')} / {sum(runs.failure == 'predict')}",
        "wrong task (then scored with `--task`)": str(sum(runs.wrong_task.eq(True))),
        "geometric mean over linear / LightGBM / extra trees": " / ".join(means[name] for name in BASELINES),
        "over the best baseline": means["ratio"],
        f"ratio over {BAD_RATIO}": str(sum(runs.ratio > BAD_RATIO)),
        "by two paired standard errors": str(sum(runs.at_least > BAD_RATIO)),
        "worst ratio": f"{runs.ratio.max():.2f}",
        "runs with a warning": str(sum(runs.warnings.str.len() > 0)),
        "processor seconds of `train`: median / total": f"{runs.seconds.median():.2f} / {runs.seconds.sum():.0f}",
    }


def report(runs: Any, all_runs: bool, with_warnings: bool) -> None:
    summaries = pd.DataFrame({binary: summary(rows) for binary, rows in runs.groupby("binary", sort=False)})
    for cells in (["", *summaries], ["---"] * (1 + summaries.shape[1]), *summaries.itertuples()):
        print("|", " | ".join(cells), "|")
    worst = runs.ratio.fillna(np.inf).groupby([runs.table, runs.seed]).transform("max")
    columns = ["table", "seed", "binary", "ratio", "loss", "best", "seconds", "chose", "split", "failure"]
    print("\n" + runs[all_runs | (worst > BAD_RATIO)][columns].to_csv(sep="\t", index=False, float_format="%.4g"))
    for run in runs[runs.warnings.str.len() > 0].itertuples() if with_warnings else ():
        for warning in run.warnings:
            print(run.table, run.seed, run.binary, warning["code"], warning["message"], sep="\t")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("names", nargs="+", help=f"tables, or the sets {', '.join(SETS)}")
    parser.add_argument("--work", type=pathlib.Path, required=True)
    parser.add_argument("--parley", action="append", help="a binary; may be repeated")
    parser.add_argument("--jobs", type=int, default=1)
    parser.add_argument("--seeds", default="0,1,2")
    parser.add_argument("--runs", action="store_true", help="list all runs, and not only the bad ones")
    parser.add_argument("--warnings", action="store_true", help="print the warnings")
    args = parser.parse_intermixed_args()
    paths = [pathlib.Path(shutil.which(name) or name).resolve() for name in args.parley or ["parley"]]
    binaries = {str(path): hashlib.sha256(path.read_bytes()).hexdigest()[:12] for path in paths}
    tables = [table for group, tables in SETS.items() for table in tables if {group, table.name} & set(args.names)]
    if unknown := set(args.names) - set(SETS) - {table.name for table in tables}:
        parser.error(f"no such table or set: {', '.join(sorted(unknown))}")
    cases = [(table, int(seed)) for seed in args.seeds.split(",") for table in tables]
    with concurrent.futures.ProcessPoolExecutor(args.jobs) as pool:
        rows = [row for rows in pool.map(functools.partial(measure, args.work, binaries), cases) for row in rows]
    report(pd.DataFrame(rows), args.runs, args.warnings)


if __name__ == "__main__":
    main()
