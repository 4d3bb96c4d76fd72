"""Logs jobs to a real MLflow server, and reads them back with MLflow's client.

python against_mlflow.py PARLEY
"""

import json
import os
import signal
import sys
import tempfile
import urllib.request
from pathlib import Path
from typing import Any

os.environ |= {"MLFLOW_DISABLE_TELEMETRY": "true", "DO_NOT_TRACK": "1", "MLFLOW_SERVER_ENABLE_JOB_EXECUTION": "false"}
os.environ["MLFLOW_EXPERIMENT_NAME"] = EXPERIMENT = "churn <b>'\"שלום"

import mlflow
import pandas as pd
from rig import CUSTOMERS, Cluster, Rig, check, free_port, wait_for
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import roc_auc_score

DIVERGING = ["model.kind=linear", "data.label=monthly_fee", "optimizer.kind=sgd", "optimizer.rate=1e9"]


def runs(query: str = "") -> list[Any]:
    return list(mlflow.search_runs(experiment_names=[EXPERIMENT], filter_string=query, output_format="list"))


def named(name: str) -> Any:
    found = [run for run in runs() if run.info.run_name == name]
    assert len(found) <= 1, f"{name} is logged {len(found)} times"
    return found[0] if found else None


def status(name: str) -> str:
    run = named(name)
    return str(run.info.status) if run else ""


def curve(run: Any, key: str) -> list[tuple[int, float]]:
    return sorted((m.step, m.value) for m in mlflow.MlflowClient().get_metric_history(run.info.run_id, key))


def check_run(name: str, output: Path, key: str) -> None:
    """Compares a run with its output directory. key is the loss of its epochs."""
    run, report = named(name), json.loads((output / "report.json").read_text())
    final = {f"{rows}_{metric}": x for rows, metrics in report["metrics"].items() for metric, x in metrics.items()}
    events = map(json.loads, (output / "events.jsonl").read_text().splitlines())
    losses = sorted({e["epoch"]: e["metrics"][key] for e in events if e["kind"] == "epoch"}.items())
    assert run.info.status == "FINISHED"
    assert final.items() <= run.data.metrics.items()
    assert curve(run, key) == losses
    assert all(run.data.tags[f"parley.{tag}"] == report[tag] for tag in ("model_sha256", "data_sha256"))
    assert abs((run.info.end_time - run.info.start_time) / 1000 - report["seconds"]["total"]) < 0.1
    check(f"{name}: {len(final)} metrics, {len(losses)} epochs, hashes and times equal those of its output", True)


def scikit_learn() -> None:
    rows = pd.read_csv(CUSTOMERS).dropna()
    x, y = pd.get_dummies(rows.drop(columns=["id", "churned"])), rows["churned"] == "yes"
    mlflow.sklearn.autolog(log_models=False, log_datasets=False, log_post_training_metrics=False, silent=True)
    with mlflow.start_run(run_name="scikit-learn"):
        model = LogisticRegression(max_iter=1000).fit(x[:1500], y[:1500])
        mlflow.log_metric("holdout_auc", roc_auc_score(y[1500:], model.predict_proba(x[1500:])[:, 1]))


def directories(rig: Rig, url: str) -> None:
    (rig.directory / "odd.csv").write_text(CUSTOMERS.read_text().replace("age", "<script>'שלום/../%", 1))
    odd = ["data.train.path=odd.csv", 'data.quality.range={"<script>\'שלום/../%": [0, 200]}']
    missing = "data.missing=" + json.dumps([f"marker-{i}" for i in range(1000)])
    rig.write_stream("now")
    rig.parley("train", "job.yaml", "output=auto")
    rig.parley("train", "job.yaml", "output=early", "optimizer.kind=adagrad", "run.stop={metric: auc}", "run.epochs=30")
    rig.parley("train", "job.yaml", "output=long", "optimizer.kind=adagrad", "run.epochs=1200", "run.workers=1")
    rig.parley("train", "job.yaml", "output=odd", *odd, missing)
    rig.parley(
        "train", "job.yaml", "output=piped", f"data.train={{path: 'exec:env A=hunter2 cat {CUSTOMERS}', format: csv}}"
    )
    rig.parley("train", "job.yaml", "output=diverged", *DIVERGING, code=1)
    rig.parley("train", "stream.yaml")
    names = ["auto", "early", "long", "odd", "piped", "diverged", "stream"]
    rig.parley("runs", *names, "--mlflow", url)
    again = rig.parley("runs", *names, "--mlflow", url).stderr
    check("logging again adds no run", again.count("already logged") == len(names) == len(runs()) - 1)
    for name, key in [("auto", "loss"), ("early", "progressive_loss"), ("long", "progressive_loss"), ("odd", "loss")]:
        check_run(name, rig.directory / name, key)
    early = named("early")
    check(
        "early stopping has a validation curve", len(curve(early, "epoch_holdout_auc")) > early.data.metrics["epochs"]
    )
    check("a stream has a curve of its windows", curve(named("stream"), "window_auc"))
    check("a diverged job is FAILED", status("diverged") == "FAILED" and named("diverged").data.tags["parley.cause"])
    check("no secret is logged", "hunter2" not in str(named("piped").to_dictionary()))
    found = {run.info.run_name for run in runs("metrics.holdout_auc > 0.7")}
    check("one search finds the runs of Parley and scikit-learn", {"auto", "scikit-learn"} <= found)


def cluster(rig: Rig, url: str, server: int) -> None:
    c = Cluster(rig, "--mlflow", url)
    first = c.submit("job.yaml", "output=first")
    failed = c.submit("job.yaml", "output=failed", *DIVERGING)
    wait_for("two runs", lambda: status(first) == "FINISHED" and status(failed) == "FAILED")
    wait_for("the output", (rig.directory / "first/report.json").exists)
    check_run(first, rig.directory / "first", "loss")
    again = rig.parley("runs", "first", "--mlflow", url).stderr
    check("the output of a logged job is recognized", "already logged" in again)

    os.killpg(server, signal.SIGSTOP)
    rig.parley("train", "job.yaml", "name=unheard", "output=unheard", "--cluster", c.binds[c.leader()])
    log = rig.directory / f"node-{c.leader()}.log"
    wait_for("a warning", lambda: "cannot log to MLflow" in log.read_text())
    os.killpg(server, signal.SIGCONT)
    wait_for("the late run", lambda: runs("params.name = 'unheard' and status = 'FINISHED'"))
    check("a job finishes while MLflow hangs, and is logged afterwards", len(runs("params.name = 'unheard'")) == 1)

    rig.write_stream("forever")
    stream = c.submit("stream.yaml", "output=forever")
    endless = c.submit("job.yaml", "output=endless", "optimizer.kind=adagrad", "run.epochs=1000000", "run.batch=1")
    wait_for("live curves", lambda: named(endless) and named(endless).data.metrics and named(stream).data.metrics)
    check("running jobs are RUNNING, with their curves so far", status(endless) == status(stream) == "RUNNING")
    count, leader = len(runs()), c.leader()
    c.nodes[leader].kill()
    c.nodes[leader].wait()
    c.nodes[leader] = c.start(leader)
    c.wait()
    for job in (endless, stream):
        rig.parley("job", "stop", job, "--cluster", c.binds[c.leader()])
    wait_for("the stopped runs", lambda: status(endless) == "KILLED" and status(stream) != "RUNNING")
    steps = [step for step, _ in curve(named(endless), "progressive_loss")]
    check("a failover duplicates no run and no point", len(runs()) == count and steps == list(range(1, len(steps) + 1)))

    for node in c.nodes:
        node.kill()
        node.wait()
    c.nodes = [c.start(i) for i in range(3)]
    c.wait()
    rig.parley(
        "tune",
        "job.yaml",
        "name=tuned",
        "model.l2=1e-6..1",
        "--trials",
        "3",
        "--folds",
        "1",
        "--cluster",
        c.binds[c.leader()],
    )
    wait_for("the trials", lambda: len(runs("params.name like 'tuned%' and status = 'FINISHED'")) >= 3)
    others = [run for run in runs() if not run.data.params.get("name", "").startswith("tuned")]
    check("a restart duplicates no run, and the trials of parley tune are logged", len(others) == count)


def main() -> None:
    with tempfile.TemporaryDirectory() as directory, Rig(sys.argv[1], directory) as rig:
        port = str(free_port())
        url = f"http://127.0.0.1:{port}"
        flags = ["--host", "127.0.0.1", "--port", port, "--workers", "1", "--backend-store-uri", "sqlite:///mlflow.db"]
        server = rig.start("mlflow", "setsid", sys.executable, "-m", "mlflow", "server", *flags).pid
        rig.callback(os.killpg, server, signal.SIGKILL)
        wait_for("MLflow", lambda: urllib.request.urlopen(url + "/health", timeout=30), 400)
        mlflow.set_tracking_uri(url)
        scikit_learn()
        directories(rig, url)
        cluster(rig, url, server)


if __name__ == "__main__":
    main()
