"""The outputs that model.targets names get the metrics of scikit-learn, and the daily loop of the built-in kinds."""

import json
import os
import subprocess
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit, softmax
from sklearn import metrics

MODULES = Path(__file__).with_name("target_modules.py")
CLICK = {"logit": {"label": "click", "kind": "logistic"}}


def write_rows(path, seed, rows=1500):
    random = np.random.default_rng(seed)
    x, item = random.normal(size=rows), random.integers(20, size=rows)
    table = pd.DataFrame({"x": x, "item": item, "shop": random.choice(["a", "b"], rows)})
    table["click"] = (random.random(rows) < expit(2 * x + item % 3 - 1)).astype(int)
    table["price"] = np.where(random.random(rows) < 0.3, np.nan, x + random.normal(size=rows))
    table["visits"] = random.poisson(np.exp(x / 2))
    table["grade"] = np.where(random.random(rows) < 0.3, -100, np.digitize(x + random.normal(size=rows), [-1, 1]))
    table.to_parquet(path)
    return table


def write_job(name, targets, **run):
    model = {"kind": "custom", "torch": f"{MODULES}:{name}", "tables": {"items": "item"}, "targets": targets}
    job = {
        "data": {"train": "train.parquet", "test": "test.parquet"},
        "model": model,
        "optimizer": {"kind": "adam", "rate": 0.03},
        "run": {"epochs": 3, "batch": 100, "workers": 1, **run},
        "output": "out",
    }
    Path("job.yaml").write_text(json.dumps(job))


def command(*arguments, code=0):
    environment = os.environ | {"PARLEY_PYTHON": os.environ["PARLEY_TEST_PYTHON"]}
    done = subprocess.run([os.environ["PARLEY"], *arguments], capture_output=True, text=True, env=environment)
    assert done.returncode == code, done.stderr
    return done


def expected_metrics(table, out):
    priced, graded = table["price"].notna(), table["grade"] >= 0
    grades = softmax(np.stack(out["grades"][graded]).astype(float), axis=1)
    return {
        "logit.auc": metrics.roc_auc_score(table["click"], out["logit"]),
        "logit.logloss": metrics.log_loss(table["click"], expit(out["logit"].astype(float))),
        "logit.f1": metrics.f1_score(table["click"], out["logit"] > 0),
        "mean.r2": metrics.r2_score(table["price"][priced], np.stack(out["mean"][priced])),
        "log_rate.poisson_deviance": metrics.mean_poisson_deviance(table["visits"], np.exp(out["log_rate"])),
        "grades.logloss": metrics.log_loss(table["grade"][graded], grades),
        "grades.accuracy": metrics.accuracy_score(table["grade"][graded], grades.argmax(1)),
    }


def assert_contains(got, want):
    assert {name: got.get(name) for name in want} == pytest.approx(want, abs=1e-6)


def test_metrics_equal_those_of_scikit_learn():
    write_rows("train.parquet", 1)
    test = write_rows("test.parquet", 2, rows=701)
    others = {"mean": ("price", "linear"), "log_rate": ("visits", "poisson"), "grades": ("grade", "softmax")}
    write_job("Tasks", CLICK | {name: {"label": label, "kind": kind} for name, (label, kind) in others.items()})
    assert "grades.accuracy" in command("train", "job.yaml").stdout
    command("predict", "out", "test.parquet", "--allow-exec", "--out", "outputs.parquet")
    out = pd.read_parquet("outputs.parquet")
    reported = json.loads(Path("out/report.json").read_text())["metrics"]["test"]
    assert_contains(reported, expected_metrics(test, out))
    assert "auc" not in reported
    assert reported["of_clicks"] == pytest.approx(reported["logit.logloss"])

    result = json.loads(command("evaluate", "out", "test.parquet", "--allow-exec", "--by", "shop", "--json").stdout)
    assert_contains(result["metrics"], expected_metrics(test, out))
    assert result["metrics"]["of_clicks"] == pytest.approx(reported["of_clicks"])
    assert (result["rows"], result["bad_rows"], len(result["segments"])) == (701, 0, 2)
    for segment in result["segments"]:
        rows = test["shop"] == segment["value"]
        assert_contains(segment["metrics"], expected_metrics(test[rows], out[rows]))


def test_a_single_target_stops_training_and_guards_publication():
    table = write_rows("train.parquet", 1)
    test = write_rows("test.parquet", 2)
    write_job("Ranker", CLICK, stop={"metric": "logit.auc"}, publish={"require": "difference.auc>=-0.05"})
    assert "auc was best" in command("train", "job.yaml").stderr
    table.assign(click=table["click"].to_numpy()[::-1], x=-table["x"]).to_parquet("train.parquet")
    assert "difference.auc" in command("train", "job.yaml", code=4).stderr

    test["stored"] = 2 * test["x"]
    test[["click", "stored"]].to_csv("log.csv", index=False)
    result = json.loads(command("evaluate", "out", "log.csv", "--predictions", "stored", "--json").stdout)
    auc = metrics.roc_auc_score(test["click"], test["x"])
    logloss = metrics.log_loss(test["click"], expit(test["stored"]))
    assert_contains(result["metrics"], {"auc": auc, "logit.auc": auc, "logloss": logloss})


def test_edited_code_is_compared_by_its_targets():
    write_rows("train.parquet", 1)
    write_rows("test.parquet", 2)
    write_job("Ranker", CLICK, publish={"require": "difference.auc>=-0.05, psi.x<0.1"})
    train = ("train", "job.yaml", "model.torch=own.py:Ranker")
    Path("own.py").write_text(MODULES.read_text())
    command(*train)
    Path("own.py").write_text(MODULES.read_text().replace('{"logit": logit,', '{"logit": logit - 1e3 * x,'))
    assert "add --allow-exec" in command(*train, code=2).stderr
    assert "difference.auc>=-0.05" in command(*train, "--allow-exec", code=4).stderr
    measures = json.loads(Path("out/rejected/report.json").read_text())["publication"]["comparison"]["measures"]
    assert measures["difference.auc"] < -0.3
    assert "difference.loss" not in measures


def test_labels_that_do_not_suit_the_kind_are_refused():
    table = write_rows("test.parquet", 1)
    table.assign(click=2 * table["click"] - 1).to_parquet("train.parquet")
    write_job("Ranker", CLICK)
    assert "model.targets.logit: the label click has the value -1" in command("train", "job.yaml", code=2).stderr


def test_a_probability_is_not_taken_for_a_logit():
    write_rows("train.parquet", 1)
    write_rows("test.parquet", 2)
    write_job("Probability", CLICK)
    assert "model.targets.logit: the output is the result of sigmoid" in command("train", "job.yaml", code=2).stderr
