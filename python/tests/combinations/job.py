"""Runs the commands of a job, and compares their results."""

import json
import os
import re
import signal
import subprocess
import time
from pathlib import Path

import numpy as np
import scipy.sparse
from scipy.special import expit, logit, softmax
from sklearn import metrics as sk

from .problem import Problem
from .space import BINARY, LOG_LINK, POWER, QUANTILE, TIMEOUT, binary
from .verdicts import Fault, Refused, require, same


class Job(Problem):
    """The attribute predicted has numbers, probabilities, vectors or, for hinge, class numbers."""

    def start(self, *args, **more):
        return subprocess.Popen(
            [binary(), *args],
            cwd=self.dir,
            text=True,
            env={**os.environ, "XDG_CACHE_HOME": self.path("cache")},
            **{"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **more},
        )

    def finish(self, p, codes=(0,)):
        try:
            out, err = p.communicate(timeout=TIMEOUT)
        except subprocess.TimeoutExpired:
            p.kill()
            p.communicate()
            raise Fault("hang", " ".join(p.args[1:])) from None
        err = err.replace(self.dir + "/", "")
        require(
            not re.search(r"panic|goroutine \d+|fatal error", err),
            "crash",
            " ".join(err[max(0, err.find("panic")) :].split())[:2000],
        )
        message = " ".join(err[max(0, err.find("parley: ")) :].split())[:3000]
        if p.returncode == 2:
            raise Refused(message)
        require(p.returncode in codes, "fails", f"{p.args[1]} exits {p.returncode}: {message}")
        return out

    def run(self, *args):
        return self.finish(self.start(*args))

    def refusal(self):
        """The message with which the job file is rejected, or None."""
        try:
            self.run("train", self.save(self.spec("train." + self.form, "out"), "job.yaml"), "--dry-run")
        except Refused as e:
            return re.sub(r"parley: |job.yaml:\d+(:\d+)?: ", "", str(e))

    def fit(self, output, form, cluster=False, interrupt=False, filtered=False):
        f, flags = self.train, ["--servers", "2", "--trainers", "3"] * cluster
        stream = self.has("stream")
        spec = self.spec(f"{output}-rows" if stream else f"{output}-rows.{form}", output)
        filtered = filtered and spec["data"]["train"].pop("where", None)
        job, half = self.save(spec, output + ".yaml"), len(f) // 2
        for step, piece in enumerate([f[:half], f[half:]] if stream else [f]):
            name = self.write(
                piece[piece.part == "use"] if filtered else piece,
                f"{output}-rows/{step}.{form}" if stream else f"{output}-rows.{form}",
            )
            os.utime(self.path(name), (1.7e9 + step,) * 2)
            p = self.start("train", job, "--json", *flags)
            if interrupt and step == 0:
                events, deadline = self.path(output + "/events.jsonl"), time.time() + TIMEOUT
                while p.poll() is None and time.time() < deadline:
                    if os.path.exists(events) and ('"assignment"' if stream else '"epoch"') in Path(events).read_text():
                        p.send_signal(signal.SIGINT)
                        break
                    time.sleep(0.005)
                self.finish(p, (0, 130, -signal.SIGINT))
                if p.returncode == 0 or (not stream and os.path.exists(self.path(output + "/model"))):
                    continue
                self.notes["interrupted"] = True
                p = self.start("resume", output, "--json", *flags)
            self.finish(p)
        return self.load(output + "/report.json")

    def predictions(self, file):
        out = self.run(
            "transform" if self.topic else "predict", "out", file, *["--probabilities"] * (self.task == "softmax")
        )
        return self.numbers(out.split()) if self.task == "hinge" else np.loadtxt(out.splitlines()) - self.shift

    def most_probable(self, f, p):
        """The classes of some rows. Where the printed probabilities tie, the margins decide, which only predict has."""
        best = p == p.max(1, keepdims=True)
        if best.sum() == len(p):
            return p.argmax(1)
        chosen = self.numbers(self.run("predict", "out", self.write(f, "tied." + self.form)).split())
        return np.where(best[np.arange(len(p)), chosen], chosen, p.argmax(1))

    def numbers(self, labels):
        require(set(map(str, labels)) <= set(self.classes), "labels", str(set(labels)))
        return np.array([self.classes.index(str(v)) for v in labels])

    def link(self, margin):
        if self.task == "softmax":
            return expit(margin) / expit(margin).sum(1, keepdims=True) if self.has("ovr") else softmax(margin, axis=1)
        return (
            expit(margin)
            if self.task == "logistic"
            else np.exp(margin) * self.test._exposure.values
            if self.task in LOG_LINK
            else margin
        )

    def same_margins(self, margin, oracle):
        if self.task == "hinge":
            clear = np.abs(margin - self.threshold) > self.slack()
            return same((margin > self.threshold)[clear], self.predicted[clear], oracle)
        same(self.link(margin), self.predicted, oracle, self.slack())

    def slack(self):
        return 2e-2 if self.has("far_feature") else 1e-4  # float32 has few digits left at 50,000

    def same_table(self, t, oracle, tolerance=2e-6):
        if self.topic:
            return same(t.filter(like="topic_"), self.predicted, oracle, tolerance)
        if self.task == "softmax":
            same(t[["probability_" + k for k in self.classes]], self.predicted, oracle, tolerance)
            return require(
                (
                    self.predicted[np.arange(len(t)), self.numbers(t.prediction)] >= self.predicted.max(1) - tolerance
                ).all(),
                oracle + " (class)",
            )
        if self.task == "hinge":
            return require((self.numbers(t.prediction) != self.predicted).sum() <= 3 * (tolerance > 1e-5), oracle)
        same(t.prediction - self.shift, self.predicted, oracle, tolerance)
        if self.has("threshold", "threshold_f1"):
            clear = np.abs(self.predicted - self.threshold) > tolerance
            same(self.numbers(t["class"])[clear], (self.predicted > self.threshold)[clear], oracle + " (class)")

    def margins(self, f):
        p = self.predictions(self.write(f, "grid.csv"))
        return logit(p) if self.task == "logistic" else np.log(p) if self.task in LOG_LINK else p

    def scores(self, f, p):
        """scikit-learn's metrics, the loss first."""
        y, w, task = f._y.values, f._w.values, self.task
        if task in (*BINARY, "softmax"):
            guess = (
                self.most_probable(f, p)
                if task == "softmax"
                else p
                if task == "hinge"
                else p.astype("f4") > np.float32(self.threshold)
            )
            s = (
                {}
                if task == "hinge" or p.min() < 1e-14 or p.max() == 1
                else {"logloss": sk.log_loss(y, p, sample_weight=w)}
            )  # unless float32 has saturated
            s.update(
                zip(
                    ("precision", "recall", "f1"),
                    sk.precision_recall_fscore_support(y, guess, average="macro" if task == "softmax" else "binary"),
                    strict=False,
                )
            )
            if not guess.any():
                del s["precision"]
            ranks = (
                {"auc": sk.roc_auc_score(y, p), "pr_auc": sk.average_precision_score(y, p)}
                if task == "logistic" and "logloss" in s
                else {}
            )
            return dict(s, accuracy=sk.accuracy_score(y, guess), **ranks)
        s = {"mae": sk.mean_absolute_error(y, p, sample_weight=w)}
        if task == "linear":
            return dict(mse=self.loss(f, p), r2=sk.r2_score(y, p, sample_weight=w), **s)
        return {"pinball_loss" if task == "quantile" else task + "_deviance": self.loss(f, p), **s}

    def loss(self, f, p):
        y, w, e = f._y.values, f._w.values, f._exposure.values
        if self.task in ("logistic", "softmax"):
            return -np.average(
                np.log(np.maximum(1e-15, p[np.arange(len(y)), y] if p.ndim > 1 else np.where(y, p, 1 - p))), weights=w
            )
        if self.task == "quantile":
            return sk.mean_pinball_loss(y, p, alpha=QUANTILE, sample_weight=w)
        if self.task == "poisson":
            y, p, w = y / e, p / e, w * e
        return sk.mean_tweedie_deviance(
            y, p, sample_weight=w, power={"linear": 0, "poisson": 1, "gamma": 2, "tweedie": POWER}[self.task]
        )

    def evaluate(self, file, *more):
        return json.loads(self.run("evaluate", "out", file, "--json", *more))

    def same_metrics(self, got, want, oracle):
        for name, value in want.items():
            require(name in got, oracle, name + " is absent")
            same(
                got[name],
                value,
                f"{oracle} ({name})",
                3e-3 if name in ("coverage", "auc", "pr_auc") or self.has("far_feature") else 2e-4,
            )

    def design(self, file):
        self.run("data", "convert", file, "x.npz", "--model", "out", "--force")
        return scipy.sparse.load_npz(self.path("x.npz")).astype(float)
