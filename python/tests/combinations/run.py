"""Puts a job to every use that its model has."""

import os
import tempfile
import traceback

from . import deployment, events, results, training
from .space import LINEAR, RECOMMENDERS
from .verdicts import Fault, Refused, classify


def checks(job):
    if job.kind in RECOMMENDERS:
        yield from (training.check_train, events.check_predict, events.check_quality, results.check_warnings)
        yield from (events.check_npz, events.check_evaluate, results.check_show, training.check_reproduce)
        yield from [training.check_tune] * job.has("tune")
        return
    yield from (training.check_train, results.check_predict, results.check_quality, results.check_warnings)
    yield from (results.check_explain, results.check_evaluate, results.check_report, results.check_show)
    yield from (results.check_html, deployment.check_serve, deployment.check_sql, deployment.check_onnx)
    yield training.check_reproduce
    has_margins = job.kind in LINEAR and job.task not in ("hinge", "softmax")
    if has_margins and job.form != "libsvm" and not job.has("hash", "wide_hash", "stream", "l1"):
        yield results.check_unseen
    if not job.has("wide_hash"):
        yield deployment.check_npz
    if "inference" in job.flags:
        yield results.check_summary
    if job.has("tune"):
        yield training.check_tune
    if job.has("tune") and job.model in ("logistic", "hinge", "linear", "poisson", "gamma"):
        yield training.check_tune_kind


def cells_of(job, only):
    for check in checks(job):
        use = check.__name__.removeprefix("check_")
        if only and use not in ("train", "predict", "quality", only):
            continue
        cell = {"job": job.name, "use": use, "verdict": "works"}
        try:
            check(job)
        except Refused as e:
            cell.update(classify(f"{job.name} {use}", str(e)))
        except Fault as e:
            cell.update(verdict="FAULT", name=e.oracle, message=str(e))
        except Exception:
            cell.update(verdict="FAULT", name="unexpected output", message=traceback.format_exc(limit=2))
        yield cell
        if not hasattr(job, "meta") or (use == "predict" and not hasattr(job, "predicted")):
            return


def attempt(seed, model, form, options, only=None, keep=None):
    with tempfile.TemporaryDirectory() as folder:
        if keep:
            os.makedirs(folder := os.path.abspath(keep))
        job = events.job_of(seed, model, form, options, folder)
        cells = list(cells_of(job, only))
        cells[0].update(job.notes)
        return cells


def shrink(seed, cell):
    model, form, *options = cell["job"].split(",")
    for o in list(options):
        fewer = [x for x in options if x != o]
        for c in attempt(seed, model, form, fewer, cell["use"]):
            if (c["use"], c.get("name")) == (cell["use"], cell["name"]):
                cell, options = c, fewer
    return cell
