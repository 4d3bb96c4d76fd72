"""The models, formats and options that jobs are made of."""

import json
import os
import shutil
import subprocess
import sys

ROWS, TEST_ROWS, RATE, QUANTILE, POWER, FAR, TIMEOUT = 2600, 500, 0.3, 0.8, 1.4, 1e7, 600
LINEAR = ["linear", "logistic", "hinge", "softmax", "poisson", "gamma", "tweedie", "quantile"]
TOPICS = ["lsi", "lda", "nmf"]
RECOMMENDERS = ["als"]
LOG_LINK, BINARY = ("poisson", "gamma", "tweedie"), ("logistic", "hinge")
WITH_LOSS = ["fm", "mlp", "wide_deep", "gbdt"]
TASKS = {"squared": "linear", "mse": "linear", "pinball": "quantile"}  # of the losses not named after a linear kind
FORMATS = ["csv", "parquet", "jsonl", "libsvm"]
OPTIONS = [
    "weights",
    "offset",
    "exposure",
    "class_weight",
    "negative_rate",
    "threshold",
    "threshold_f1",
    "l1",
    "l2",
    "hash",
    "wide_hash",
    "text",
    "datetime",
    "cross",
    "slope",
    "spline",
    "monotone",
    "bins",
    "missing",
    "holdout",
    "split_time",
    "split_group",
    "where",
    "warm",
    "stop",
    "tune",
    "replicas",
    "stream",
    "adagrad",
    "adam",
    "lbfgs",
    "standardize",
    "label_names",
    "big_label",
    "far_label",
    "far_feature",
    "bad_rows",
    "inferred",
    "ovr",
]
# Alternatives of which a job can say only one.
EXCLUSIVE = [
    {"threshold", "threshold_f1"},
    {"hash", "wide_hash"},
    {"holdout", "split_time", "split_group"},
    {"adagrad", "adam", "lbfgs", "l1"},
    {"bins", "spline"},
    {"bins", "monotone"},
    {"big_label", "far_label"},
] + [{"inferred", o} for o in ("standardize", "cross", "slope", "spline", "monotone", "bins")]
NEED_COLUMNS = {
    "standardize",
    "text",
    "datetime",
    "cross",
    "slope",
    "spline",
    "monotone",
    "bins",
    "missing",
    "label_names",
    "inferred",
}
OF_TOPICS = {
    "weights",
    "l1",
    "l2",
    "hash",
    "missing",
    "holdout",
    "split_time",
    "split_group",
    "where",
    "warm",
    "stop",
    "tune",
    "replicas",
    "stream",
}
OF_EVENTS = {"weights", "l2", "holdout", "split_time", "where", "tune", "replicas", "bad_rows"}


def binary():
    found = shutil.which(os.environ.get("PARLEY", "parley"))
    if not found:
        sys.exit("set PARLEY to the binary")
    return os.path.abspath(found)


def models():
    """Return the variants of every kind and loss in the job schema."""
    schema = json.loads(subprocess.check_output([binary(), "job", "schema"]))
    keys = schema["properties"]["model"]["properties"]
    # The generator has no groups, and no expressions, which are the second alternative. Both have tests of their own.
    losses = [loss for loss in keys["loss"]["anyOf"][0]["enum"] if loss != "lambdarank"]
    kinds = [kind for kind in keys["kind"]["enum"] if kind != "custom"]  # it needs a program, and has its own tests too
    return [model for kind in kinds for model in variants(kind, losses)]


def variants(kind, losses=()):
    if kind in LINEAR:
        return [kind, kind + "+gam", kind + "+inference"]
    if kind in WITH_LOSS:
        tasks = dict.fromkeys(TASKS.get(loss, loss) for loss in losses)
        if unknown := [task for task in tasks if task not in LINEAR]:
            raise ValueError(f"the combination test has no problem for model.loss {unknown[0]}: add it in space.py")
        return [f"{kind}:{task}" for task in tasks]
    if kind in TOPICS + RECOMMENDERS:
        return [kind]
    raise ValueError(f"the combination test has no problem for model.kind {kind}: add it to a list in space.py")


def parts(model):
    kind, *flags = model.split("+")
    return kind.split(":")[0], kind.split(":")[-1], set(flags)


def expressible(model, form, options):
    """Whether the generator has data and a job file for the combination."""
    kind, task, _ = parts(model)
    return not (
        any(len(g & options) > 1 for g in EXCLUSIVE)
        or (form == "libsvm" and options & NEED_COLUMNS)
        or (kind in TOPICS and options - OF_TOPICS)
        or (kind in RECOMMENDERS and (form == "libsvm" or options - OF_EVENTS))
        or ("label_names" in options and task not in (*BINARY, "softmax"))
        or ("far_label" in options and task not in ("linear", "quantile"))
        or ("warm" in options and ("lbfgs" in options or (kind == "fm" and "l2" in options)))  # refused in training
        or ("ovr" in options and kind != "softmax")
        or ("big_label" in options and task not in ("linear", "quantile", "gamma", "tweedie"))
        or ("wide_hash" in options and kind not in LINEAR)
    )
