"""Checks of predictions, metrics and reports."""

import json
import re
from pathlib import Path

import numpy as np
import pandas as pd
from scipy.optimize import minimize_scalar
from scipy.special import expit, logit
from sklearn import metrics as sk

from .space import LINEAR, LOG_LINK, POWER
from .verdicts import require, same


def check_predict(job):
    job.predicted = job.predictions(job.test_file)
    require(
        len(job.predicted) == len(job.test) and np.isfinite(job.predicted).all(), "a finite prediction for each row"
    )
    if job.form != "libsvm":
        bare = job.test.drop(columns=["y", "w", "g", "ts", "part"], errors="ignore").iloc[::-1, ::-1]
        same(job.predictions(job.write(bare, "new." + job.other))[::-1], job.predicted, "other format, only features")
    if job.has("monotone") and job.task != "hinge":
        grid = job.test.iloc[np.repeat(range(5), 40)].assign(x2=np.tile(np.linspace(-1, 5, 40).round(2), 5))
        p = job.predictions(job.write(grid, "grid.csv")).reshape(5, 40)
        require((np.diff(p) >= -1e-5 * np.abs(p).max()).all(), "monotone", f"falls by {-np.diff(p).min():.3g}")


def check_unseen(job):
    """An unseen category gets the average effect of the known ones."""
    levels = ["new", "p", "q", "r"] + [None] * job.has("missing")
    m = job.margins(job.test.iloc[np.repeat(range(10, 18), len(levels))].assign(d=levels * 8)).reshape(8, -1)
    same(
        m[:, 0],
        m[:, 1:].mean(1),
        "unseen category = average",
        absolute=0.35 * (1 if job.task in LOG_LINK else job.unit),
    )


def check_quality(job):
    f, p, truth = job.test, job.predicted, np.stack(job.test._truth)
    if job.topic:
        centers = np.stack([p[truth == k].mean(0) for k in range(4)])
        share = (((p[:, None] - centers) ** 2).sum(2).argmin(1) == truth).mean()
        return require(share > 0.65, "topics find the subjects", f"{share:.2f}")
    prior = np.bincount(job.used._y) / len(job.used) if job.has("class_weight") else None
    if job.task == "hinge":
        best = truth > (0.5 if prior is None else prior[1])
        gain, off = (sk.balanced_accuracy_score(f._y, p) - 0.5) / (sk.balanced_accuracy_score(f._y, best) - 0.5), 0
    else:
        if prior is not None:  # back from balanced classes
            p = p * prior / (p @ prior)[:, None] if p.ndim > 1 else expit(logit(p) + np.log(prior[1] / prior[0]))
        null = (
            job.loss(f, np.tile(truth.mean(0), (len(f), 1)))
            if p.ndim > 1
            else minimize_scalar(
                lambda b: job.loss(f, job.link(b + f._offset.values)),
                bounds=(-5, 15 * (1 if job.task in LOG_LINK else job.unit)),
                method="bounded",
                options={"xatol": 0.01, "maxiter": 25},
            ).fun
        )
        gain = (null - job.loss(f, p)) / (null - job.loss(f, truth))
        off = np.max(np.abs(p.mean(0) - truth.mean(0)) / truth.std(0)) * (not job.has("ovr"))
    job.notes.update(gain=round(float(gain), 3), off=round(float(off), 3))
    codes = [w["code"] for w in job.report["warnings"]]
    require(
        gain > (0.15 if "not_converged" in codes else 0.5),
        "beats the null model",
        f"it has {gain:.2f} of the true model's gain; warnings {codes}",
    )
    # Early stopping watches the loss without class weights, so it prefers the least balanced epoch.
    require(
        off < (0.5 if {"class_weight", "stop"} <= job.options or "not_converged" in codes else 0.25),
        "calibrated",
        f"the mean is off by {off:.2f} standard deviations of the truth; warnings {codes}",
    )


def check_warnings(job):
    fair = {"not_converged", "unseen_categories", "stream_unseen_categories", "stream_unknown_terms"} | (
        {"stream_bad_rows"} if job.has("bad_rows") else set()
    )
    if job.notes.get("gain", 1) < 0.5 or job.notes.get("off", 0) > 0.015:
        fair.add("mean_prediction")
    if job.has("warm"):  # the earlier trees may leave nothing to learn
        fair.update({"no_trees", "repeated_rows"})
    for w in job.report["warnings"]:
        require(w["code"] in fair or job.notes.get("gain", 1) < 0.5, "false warning " + w["code"], w["message"])


def check_explain(job):
    keep = ["--keep", "id"] * (job.form != "libsvm")
    more = [] if job.topic else ["--explain", "24"] + ["--probabilities"] * (job.task == "softmax")
    job.run("transform" if job.topic else "predict", "out", job.test_file, *keep, *more, "--out", "scores.parquet")
    t = pd.read_parquet(job.path("scores.parquet"))
    require(not keep or list(t.id) == list(job.test.id), "kept ids")
    job.same_table(t, "table = lines")
    if job.kind in LINEAR and job.task != "softmax":
        raw = Path(job.path("out/model/params.safetensors")).read_bytes()
        size = int.from_bytes(raw[:8], "little")
        bias = float(
            np.frombuffer(raw, "<f4", 1, 8 + size + json.loads(raw[8 : 8 + size])["bias"]["data_offsets"][0])[0]
        )
        job.same_margins(
            t.filter(like="contribution_").astype(float).sum(axis=1).values
            + bias
            + (job.meta.get("label_offset", 0) - job.shift),
            "contributions add up",
        )
        if job.has("offset"):
            at = t.filter(like="feature_").fillna("").values == "off (offset)"
            same(
                np.where(at, t.filter(like="contribution_"), 0).sum(1),
                job.test.off,
                "the offset contributes itself",
                1e-5,
            )


def check_evaluate(job):
    by = ["--by", "c"] * (job.form != "libsvm" and not job.topic)
    e = job.evaluate(
        job.test_file, *by, *["--importance", "--against", "out", "--html", "evaluation.html"] * (not job.topic)
    )
    require(e["rows"] == len(job.test), "rows")
    if not job.topic:
        job.same_metrics(e["metrics"], job.scores(job.test, job.predicted), "evaluate = scikit-learn")
        if job.task not in ("hinge", "softmax"):
            same(
                [e["metrics"][k] - job.shift for k in ("mean_prediction", "mean_label")],
                np.average([job.predicted, job.test._y], 1, job.test._w),
                "means",
                1e-4,
            )
        for s in e["segments"][:1]:
            rows = (job.test.c == s["value"]).values
            job.same_metrics(s["metrics"], job.scores(job.test[rows], job.predicted[rows]), "segment = scikit-learn")
        require(all(d["difference"] == 0 for d in e["against"]["differences"].values()), "no difference from itself")
        if by and job.notes.get("gain", 0) > 0.8:
            importance = {i["column"]: i["importance"] for i in e["importance"]}
            require(
                all(importance.get(c, 0) > 0 for c in ["x1"] + ["txt"] * job.has("text")), "importance", str(importance)
            )
    require(
        all((d["psi"] or 0) < 0.25 for d in e["drift"]), "no drift", str({d["column"]: d["psi"] for d in e["drift"]})
    )


def check_report(job):
    m, plain = job.report["metrics"], not job.has("negative_rate")

    def check(part, file):
        return job.same_metrics(
            job.evaluate(file)["metrics"],
            {
                k: v
                for k, v in m[part].items()
                if k != "rows"
                and (part == "test" or plain or k in ("auc", "recall"))
                and not (part == "train" and job.has("class_weight") and "loss" in k)
            },
            f"evaluate = report.{part}",
        )

    if "holdout" not in m:
        require("test" in m, "the report has test metrics")
        check("test", job.test_file)
        if not job.has("stream") and job.kind != "lda":
            check("train", job.write(job.used, "used." + job.form))
    elif job.has("split_time"):
        held = job.used[job.used.ts >= float(job.report["split"]["holdout_from"])]
        require(
            len(held) == job.report["split"]["holdout_rows"] and abs(len(held) - 0.2 * len(job.used)) < 4,
            "held-out rows",
            str(job.report["split"]),
        )
        check("holdout", job.write(held, "held." + job.form))
    elif not job.topic and plain:  # the held-out rows are unknown, but the whole lies between its parts
        name = "accuracy" if "accuracy" in m["train"] else "mae"
        whole, share = (
            job.evaluate(job.write(job.used, "used." + job.form))["metrics"][name],
            job.report["rows"] / len(job.used),
        )
        same(
            whole,
            share * m["train"][name] + (1 - share) * m["holdout"][name],
            "evaluate = report.train and .holdout",
            1e-2 if job.has("weights") else 1e-3,
        )
    if job.has("threshold_f1") and job.task == "logistic" and "test" in m:
        precision, recall, _ = sk.precision_recall_curve(job.test._y, job.predicted)
        same(
            m["test"]["f1"],
            np.nanmax(2 * precision * recall / (precision + recall)),
            "the threshold has the best f1",
            1e-4,
        )


def check_show(job):
    require(not re.search(r"NaN|%!|\bInf\b", job.run("model", "show", "out")), "readable")
    shown = json.loads(job.run("model", "show", "out", "--json"))["metrics"]
    require(
        all(shown[part].get(k) == v for part, m in job.report["metrics"].items() for k, v in m.items() if k != "rows"),
        "show = report",
    )


def check_html(job):
    job.run(*["topics"] if job.topic else ["model", "show"], "out", "--html", "model.html")
    require(job.topic or not re.search(r"NaN|%!|\bInf\b", Path(job.path("model.html")).read_text()), "readable")


def check_summary(job):
    s = json.loads(job.run("model", "summary", "out", "--json"))
    require(s["rows"] == job.report["rows"], "rows", f"{s['rows']}, not {job.report['rows']}")
    slope = next(c for c in s["coefficients"] if c["name"] in ("x1", "1", "feature 1"))
    want = 0.45 * (0.45 if job.task in LOG_LINK else 1.3 * job.unit)
    require(
        abs(slope["estimate"] - want) < 8 * slope["std_error"] + 0.1 * want, "the planted slope", f"{slope}, not {want}"
    )
    if job.has("slope"):  # a coefficient is what one more unit adds to the margin
        margin = job.margins(job.test.iloc[[0] * 6].assign(d=list("ppqqrr"), x3=[4, 5] * 3))
        table = {c["name"]: c["estimate"] for c in s["coefficients"]}
        same(
            [table["x3"] + table.get("x3\N{MULTIPLICATION SIGN}d=" + d, 0) for d in "pqr"],
            margin[1::2] - margin[::2],
            "slopes of the summary = predict",
            2e-2,
        )
    if job.has("holdout", "split_group") or s["l2"]:
        return
    f = job.used[job.used.ts < float(job.report["split"]["holdout_from"])] if job.has("split_time") else job.used
    file = job.write(f, "fitted." + job.form)
    mu, x, w = job.predictions(file), job.design(file).toarray(), f._w.values
    x = x[:, :-1] if job.has("offset") else x
    x[:, 0] = f.x1.fillna(f.x1.mean())
    x = np.c_[x - x.mean(0), np.ones(len(x))]
    variance = (
        mu * (1 - mu)
        if job.task == "logistic"
        else mu ** {"linear": 0, "poisson": 1, "gamma": 2, "tweedie": POWER}[job.task]
    )
    information = x.T * (w * (mu**2 / variance if job.task in LOG_LINK else variance)) @ x
    dispersion = (
        1 if job.task in ("logistic", "poisson") else (w * (f._y - mu) ** 2 / variance).sum() / s["residual_df"]
    )
    same(
        slope["std_error"] / np.sqrt(dispersion * np.linalg.pinv(information, 1e-11)[0, 0]),
        1,
        "standard error = Fisher information",
        2e-3,
    )
    total = (w * f._exposure).sum() if job.task == "poisson" else w.sum() * (1 + (job.task == "logistic"))
    same(s["deviance"], job.loss(f, mu) * total, "deviance", 1e-3)
