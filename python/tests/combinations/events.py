"""The problem and the checks of the kinds that recommend."""

import zlib

import numpy as np
import pandas as pd
from sklearn.metrics import ndcg_score

from .job import Job
from .space import RECOMMENDERS
from .verdicts import require, same

USERS, TASTES, ITEMS_PER_TASTE = 200, 5, 20


class EventsJob(Job):
    """The attribute predicted has the top ten of all users."""

    def table(self, role, rows):
        r, training = np.random.default_rng([self.seed, zlib.crc32(role.encode())]), role != "test"
        new = 2 * (not training)  # users and items that training has not seen
        user, u = r.integers(USERS + new, size=rows), r.random((3, rows))
        # Rows that weights or where must remove have another taste.
        weightless, excluded = (u[0] < 0.2) & self.has("weights"), (u[1] < 0.3) & self.has("where") & training
        taste = np.where(u[2] < 0.1, r.integers(TASTES, size=rows), user + (weightless | excluded)) % TASTES
        f = pd.DataFrame({"u": [f"{k:03}" for k in user], "_used": ~excluded, "_event": ~weightless})
        f["i"] = pd.array(taste + TASTES * r.integers(ITEMS_PER_TASTE + new, size=rows), "Int64")
        f["w"], f["ts"] = r.integers(1, 4, rows) * ~weightless, r.permutation(rows)
        f["part"] = np.where(excluded, "drop", "use")
        if self.has("bad_rows") and training:
            f.loc[[5, 700, 1900], ["i", "w", "_used"]] = [None, 1, False]
        return f

    def spec(self, train, output):
        spec = super().spec(train, output)
        del spec["data"]["label"], spec["data"]["features"]
        spec["data"].update(user="u", item="i")
        if self.has("l2"):
            spec["model"]["l2"] = 10
        return spec


def job_of(seed, model, *more):
    return (EventsJob if model in RECOMMENDERS else Job)(seed, model, *more)


def pairs(f):
    """Return which users have had which items."""
    had = np.zeros((USERS + 2, TASTES * (ITEMS_PER_TASTE + 2)), bool)
    had[f.u[f._event].astype(int), f.i[f._event].astype(int)] = True
    return had


def recommended(job, *flags):
    job.run("recommend", "out", "--out", "top.parquet", *flags)
    return pd.read_parquet(job.path("top.parquet"))


def check_predict(job):
    job.predicted = top = recommended(job)
    require(set(top.user) == set(job.used.u[job.used._event]), "all users, as they are written")
    require(not pairs(job.used)[top.user.astype(int), top["item"].astype(int)].any(), "no item that the user has had")


def check_quality(job):
    top = job.predicted[job.predicted["rank"] <= 3]
    share = (top.user.astype(int) % TASTES == top["item"].astype(int) % TASTES).mean()
    require(share > 0.8, "finds the tastes", f"{share:.2f}")


def check_npz(job):
    job.run("model", "export", "out", "--to", "npz", "--out", "model.npz")
    z = dict(np.load(job.path("model.npz")))
    had = pairs(job.used)[np.ix_(z["user_ids"].astype(int), z["item_ids"].astype(int))]
    scores = np.where(had, -np.inf, z["user_factors"] @ z["item_factors"].T)
    same(-np.sort(-scores)[:, :10].ravel(), job.predicted.score, "npz = recommend", 1e-5)


def check_evaluate(job):
    top = recommended(job, "--users", job.write(job.test.drop_duplicates("u"), "users." + job.other))
    relevant = pairs(job.test) & ~pairs(job.used)
    scores = np.zeros(relevant.shape)
    scores[top.user.astype(int), top["item"].astype(int)] = 11 - top["rank"]
    scores, relevant = scores[relevant.any(1)], relevant[relevant.any(1)]
    want = {
        "ndcg_at_10": ndcg_score(relevant, scores, k=10, ignore_ties=True),
        "recall_at_10": np.mean((relevant & (scores > 0)).sum(1) / relevant.sum(1)),
        "coverage": scores.any(0).sum() / pairs(job.used).any(0).sum(),
    }
    got = job.evaluate(job.test_file)["metrics"]
    job.same_metrics(got, want, "evaluate = scikit-learn")
    if "holdout" not in job.report["metrics"]:
        job.same_metrics(job.report["metrics"]["test"], got, "evaluate = report.test")
