"""Checks of training and tuning."""

import json

from .space import LINEAR, ROWS, TEST_ROWS, TOPICS
from .verdicts import Fault, Refused, require, same


def check_train(job):
    job.train, job.test = job.table("train", ROWS * (3 if job.has("stream") else 1)), job.table("test", TEST_ROWS)
    job.used = job.train[job.train._used]
    job.write(job.test, job.test_file)
    if job.has("warm"):
        spec = job.spec(job.write(job.table("earlier", ROWS), "earlier." + job.form), "earlier")
        del spec["model"]["init"]
        if spec.get("run", {}).pop("until", None) and not spec["run"]:
            del spec["run"]
        job.run("train", job.save(spec, "earlier.yaml"))
    job.report = job.fit("out", job.form)
    job.meta = job.load("out/model/model.json")
    job.threshold = job.meta.get("threshold", 0.5 * (job.task != "hinge"))
    if "holdout" not in job.report["metrics"]:
        require(job.report["rows"] == len(job.used), "rows", f"{job.report['rows']}, not {len(job.used)}")


def check_reproduce(job):
    """Change format, filter and cluster, and interrupt the job. If the hash differs, try these one at a time."""
    want = job.report
    ways = {
        "format": {"form": job.other},
        "cluster": {"cluster": True},
        "resume": {"interrupt": True},
        "where": {"filtered": True},
    }
    got = job.fit("again", **{k: v for way in ways.values() for k, v in way.items()})
    for field in ("model_sha256", "threshold") + ("metrics",) * (not job.has("stream")):
        if got.get(field) != want.get(field):
            causes = [
                name
                for name, way in ways.items()
                if job.fit(name, **{"form": job.form, **way}).get(field) != want.get(field)
            ]
            raise Fault(
                f"{field} differs by {'+'.join(causes) or 'all together'}",
                f"{got.get(field)} and {want.get(field)}"[:600],
            )


def check_tune(job):
    space = (
        "model.topics=4,5"
        if job.topic
        else "model.l2=0.0003,0.003"
        if job.kind in LINEAR
        else "model.rank=2,4"
        if job.kind in ("fm", "als")
        else "model.leaves=4,8"
        if job.kind == "gbdt"
        else "optimizer.rate=0.01,0.03"
        if job.has("stream")
        else "run.epochs=3,6"
    )
    if job.has("warm") and job.kind in [*TOPICS, "fm"]:  # the earlier model fixes the size
        space = "run.seed=2,3"
    result = json.loads(job.run("tune", "out.yaml", space, "--trials", "2", "--folds", "1", "--json"))
    require(
        all(t.get("value") is not None for t in result["trials"]), "a trial fails", json.dumps(result["trials"])[:400]
    )
    best = json.loads(job.run("train", "out.best.yaml", "output=best", "--json"))
    if "holdout" in best["metrics"]:
        same(result["best"]["value"], best["metrics"]["holdout"][result["metric"]], "best trial = best job", 1e-6)


def check_tune_kind(job):
    other = {"logistic": "hinge", "hinge": "logistic", "linear": "quantile", "poisson": "tweedie", "gamma": "tweedie"}[
        job.kind
    ]
    try:
        result = json.loads(
            job.run(
                "tune", "out.yaml", f"model.kind={job.kind},{other}", "--folds", "1", "--out", "kind.yaml", "--json"
            )
        )
    except Refused:
        return  # the kinds have different losses
    require(result["best"]["value"] > 0, "the best trial has a real loss", f"{result['metric']} {result['best']}")
