"""The data and the job file of a combination."""

import collections
import json
import os
import zlib

import numpy as np
import pandas as pd
from scipy.special import expit, softmax

from .space import BINARY, FAR, LINEAR, LOG_LINK, POWER, QUANTILE, RATE, TOPICS, parts


class Problem:
    """Columns whose names begin with _ hold the truth, and are not written."""

    def __init__(self, seed, model, form, options, folder):
        self.seed, self.model, self.form, self.options, self.dir = seed, model, form, set(options), folder
        self.kind, self.task, self.flags = parts(model)
        self.name = ",".join([model, form, *sorted(options)])
        self.curved = "gam" in self.flags or self.has("spline", "monotone")
        self.topic = self.kind in TOPICS
        self.classes = {True: ["ant", "bee", "cat"], False: ["0", "1", "2"]}[self.has("label_names")][
            : 3 if self.task == "softmax" else 2
        ]
        self.shift = FAR if self.has("far_label") else 0
        self.unit = 1e4 if self.has("big_label") else 1
        self.other = {"csv": "parquet", "parquet": "jsonl", "jsonl": "csv", "libsvm": "libsvm"}[form]
        self.test_file, self.notes = "test." + form, {}

    def has(self, *options):
        return bool(self.options & set(options))

    def path(self, name):
        return os.path.join(self.dir, name)

    def load(self, name):
        with open(self.path(name)) as f:
            return json.load(f)

    def table(self, role, rows):
        r = np.random.default_rng([self.seed, zlib.crc32((role + self.task).encode())])
        has, n, training = self.has, 4 * rows, role != "test"
        z, x2, x3 = r.normal(size=n).clip(-3, 3).round(2), r.uniform(0, 4, n).round(2), r.normal(size=n).round(2)
        c, d, mood = (
            r.integers(role == "earlier", 4, n),
            r.integers(0, 3, n),
            r.integers(0, 3, n),
        )  # earlier data lacks a category
        when = pd.Timestamp("2024-03-04") + pd.to_timedelta(r.integers(0, 56, n), "D")
        u = r.random((8, n))
        gone = (u[0] < 0.15) & has("missing")
        f = pd.DataFrame(
            {
                "id": 0,
                "x1": np.where(gone, np.nan, (2 * z + (50000 if has("far_feature") else 5)).round(2)),
                "x2": x2,
                "x3": (2 * x3 + 4).round(2),
                "c": np.array(["east", "north", "south", "west"], object)[c],
                "d": np.array(["p", "q", "r"], object)[d],
            }
        )
        m = np.where(gone, 0.8, 0.9 * z) + np.array([0.8, -0.7, 0.3, -0.4])[c]
        m += (
            1.2 * np.tanh(3 * (x2 - 2))
            if has("monotone")
            else 1.3 * np.cos(1.57 * x2)
            if self.curved or has("bins")
            else 0.5 * (x2 - 2)
        )
        if has("missing"):
            f.loc[u[1] < 0.1, "d"], d = None, np.where(u[1] < 0.1, 1, d)
            f.loc[u[1] > 0.95, "x3"], x3 = np.nan, np.where(u[1] > 0.95, 0, x3)
        if has("cross"):
            m += 0.9 * (2 * (c % 2) - 1) * (d - 1)
        if has("slope") or "gam" in self.flags or self.kind not in LINEAR:
            m += (0.8 if has("slope") else 0.5) * x3 * (d - 1)
        if has("datetime"):
            f["t"] = when
            m += 1.4 * (when.day_of_week >= 5) - 0.4
        words = r.integers(0, 8, (n, 12))
        if has("text"):
            f["txt"] = [
                f"{('awful', 'plain', 'great')[k]} w{a} v{b}"
                for k, (a, b) in zip(mood, words[:, :2] % (3 if role == "earlier" else 4), strict=False)
            ]
            m += 0.9 * (mood - 1)
        # Rows that weights or where must remove have the opposite signal.
        light, excluded = (u[2] < 0.25) & has("weights") & training, (u[3] < 0.3) & has("where") & training
        m = np.where(light | excluded, -m, m) * (0.45 if self.task in LOG_LINK else 1.3)
        offset, exposure = (
            r.normal(0.4, 0.7, n).round(2) * has("offset"),
            np.exp(r.normal(-0.5, 0.7, n) * has("exposure")).round(3),
        )
        group = r.integers(0, 60, n)
        m = m + offset
        if self.topic:
            terms = np.where(r.random((n, 12)) < 0.9, 8 * c[:, None] + words, r.integers(0, 32, (n, 12)))
            f = pd.DataFrame(
                {"id": 0, "txt": [" ".join(f"term{k}" for k in row) for row in terms], "_terms": list(terms)}
            )
            y = truth = c
        elif self.task in BINARY:
            truth = expit(m - 1.5)
            y = (u[4] < truth).astype(int)
        elif self.task == "softmax":
            p = softmax(np.c_[np.full(n, 1.0), m - 0.3, -0.7 * m + 0.5 * x3 - 1], axis=1)
            y, truth = (u[4][:, None] > p.cumsum(1)[:, :2]).sum(1), list(p)
        elif self.task in LOG_LINK:
            truth = np.exp(m + 0.7) * exposure
            events = r.poisson(truth ** (2 - POWER) / (2 - POWER))
            y = {
                "poisson": r.poisson(truth),
                "gamma": r.gamma(4, truth / 4).round(4) + 1e-4,
                "tweedie": r.gamma(events * (2 - POWER) / (POWER - 1), (POWER - 1) * truth ** (POWER - 1)),
            }[self.task].round(4)
        else:
            y, truth = (m + 10 + r.normal(size=n)).round(3), m + 10 + 0.8416 * (self.task == "quantile")
        if has("big_label"):
            y, truth, offset = (
                (y * self.unit).round(),
                truth * self.unit,
                offset if self.task in LOG_LINK else (offset * self.unit).round(),
            )
        if "txt" in f and has("missing"):
            f.loc[u[7] < 0.03, "txt"] = None
        f["_y"], f["_truth"], f["_offset"], f["_exposure"] = y, truth, offset, exposure
        f["_w"] = np.where(light, 0.01, (1 + 4 * u[5]).round(1)) if has("weights") else 1.0
        for option, column, values in (
            ("weights", "w", f._w),
            ("offset", "off", offset),
            ("exposure", "years", exposure),
            ("split_group", "g", [f"g{k}" for k in group]),
            ("where", "part", np.where(excluded, "drop", "use")),
        ):
            if has(option):
                f[column] = values
        if not self.topic:
            f["y"] = np.array(self.classes, object)[y] if has("label_names") else y + self.shift
        f["_used"] = ~excluded
        if has("negative_rate") and training:
            f = f[(y == 1) | (u[6] < RATE)]
        f = f[f._used.cumsum() <= rows].reset_index(drop=True)
        f["id"] = f.index
        if has("split_time"):
            f["ts"] = r.permutation(len(f))
        if role == "test" and self.form != "libsvm" and not self.topic:  # what training has not seen
            f.loc[1, "d"], f.loc[2, "x2"], f.loc[3, "x2"], f.loc[4, "x3"], f.loc[5, "d"] = (
                "new",
                np.nan,
                4.5,
                np.nan,
                None,
            )
        if has("bad_rows") and role == "train":
            f["y"] = f.y.astype(object)
            f.loc[[5, 700, 1900], ["y", "_used"]] = [None, False]
        return f

    def sparse(self, f):
        if self.topic:
            return [" ".join(f"{k + 1}:{v}" for k, v in sorted(collections.Counter(row).items())) for row in f._terms]
        ids = {"p": 4, "q": 5, "r": 6, "north": 7, "south": 8, "west": 9, "east": 10}

        def hot(v):
            return (
                "" if "inference" in self.flags and v in ("p", "north") else f" {ids[v]}:1"
            )  # all levels would be collinear

        return [f"1:{a} 2:{b} 3:{e}{hot(d)}{hot(c)}" for a, b, e, c, d in zip(f.x1, f.x2, f.x3, f.c, f.d, strict=False)]

    def public(self, f, text=False):
        f = f[[c for c in f if c[0] != "_"]]
        return f.assign(t=f.t.dt.strftime("%Y-%m-%d")) if text and "t" in f else f

    def records(self, f):
        return [{k: None if v != v else v for k, v in row.items()} for row in self.public(f, True).to_dict("records")]

    def write(self, f, name):
        path, form = self.path(name), name.rsplit(".")[-1]
        os.makedirs(os.path.dirname(path), exist_ok=True)
        if form == "csv":
            self.public(f, True).to_csv(path, index=False)
        elif form == "parquet":
            self.public(f).to_parquet(path, index=False, row_group_size=900)
        else:
            lines = (
                map(json.dumps, self.records(f))
                if form == "jsonl"
                else (f"{y} {x}" for y, x in zip(f.get("y", f._y), self.sparse(f), strict=False))
            )
            with open(path, "w") as out:
                out.writelines(line + "\n" for line in lines)
        return name

    def spec(self, train, output):
        has, named = self.has, self.form != "libsvm"
        data, model, optimizer, run = (
            {"train": {"path": train}},
            {"kind": self.kind, **dict.fromkeys(self.flags, True)},
            {},
            {},
        )
        if has("holdout", "split_time", "split_group"):
            data["holdout"] = 0.2
            if has("split_time"):
                data["refit"] = False  # The saved model is compared with the holdout's metrics.
        else:
            data["test"] = self.test_file
        if self.topic:
            model["topics"] = 6
            data.update({"text": "txt"} if named else {})
        elif named:
            curve = {k: v for k, v in {"spline": 8, "monotone": "increasing", "bins": 8}.items() if has(k)}

            def standardize(*when):
                return {"transform": ["standardize"]} if has("standardize", *when) else {}

            listed = [
                {"numeric": "x1", **standardize("l1", "l2")},
                {"numeric": "x2", **curve},
                {"numeric": "x3", **standardize()},
                {"category": ["c", "d"]},
            ]
            listed += [
                v
                for k, v in {
                    "datetime": {"time": "t", "parts": ["weekday", "trend"]},
                    "cross": {"cross": ["c", "d"]},
                    "slope": {"cross": ["x3", "d"], "slope": True},
                }.items()
                if has(k)
            ]
            data.update(
                label="y",
                features=[{"ignore": ["id"] + ["part"] * has("where") + ["ts"] * has("split_time")}]
                if has("inferred")
                else listed,
            )
        if ":" in self.model:
            model["loss"] = self.task if self.task != "linear" else "squared" if self.kind == "fm" else "mse"
        model.update({"tweedie": {"power": POWER}, "quantile": {"quantile": QUANTILE}}.get(self.task, {}))
        for option, section, key, value in (
            ("weights", data, "weight", "w"),
            ("offset", data, "offset", "off"),
            ("exposure", data, "exposure", "years"),
            ("text", data, "text", "txt"),
            ("negative_rate", data, "negative_rate", RATE),
            ("hash", data, "hash", 12 if self.kind in LINEAR else 9),
            ("wide_hash", data, "hash", 29),
            ("split_time", data, "split", {"time": "ts"}),
            ("split_group", data, "split", {"group": "g"}),
            ("bad_rows", data, "quality", {"max_bad_rows": 5}),
            ("where", data["train"], "where", "part = 'use'"),
            ("class_weight", model, "class_weight", "balanced"),
            ("threshold", model, "threshold", 0.3),
            ("threshold_f1", model, "threshold", "f1"),
            ("l1", model, "l1", 1e-4),
            ("l2", model, "l2", 1e-4 / (self.unit if self.task == "quantile" else 1)),
            ("warm", model, "init", "earlier"),
            ("ovr", model, "multi_class", "ovr"),
            ("stop", run, "stop", {"patience": 20 if self.kind == "gbdt" else 2}),
            ("replicas", run, "replicas", 2),
            ("stream", run, "until", "now"),
            ("adagrad", optimizer, "kind", "adagrad"),
            ("adam", optimizer, "kind", "adam"),
            ("lbfgs", optimizer, "kind", "lbfgs"),
        ):
            if has(option):
                section[key] = value
        one_step_per_round = has("adam") or (has("l1") and has("stream", "stop") and self.kind in LINEAR)
        if one_step_per_round and not self.flags and not self.curved:  # the guide asks for small batches
            run.update(batch=32, workers=2)
        if (
            (has("stop") or (has("adam", "adagrad") and self.kind in ("mlp", "wide_deep")))
            and not has("stream")
            and self.kind not in (*TOPICS, "gbdt")
        ):
            run["epochs"] = 10
        if has("stream") and self.kind not in LINEAR + TOPICS:
            data.setdefault("hash", 10)  # the default size costs seconds for each use
        if "inference" in self.flags and has("text"):  # the words of the generator are collinear
            model.setdefault("l2", 1e-4)
        return {
            k: v
            for k, v in {"data": data, "model": model, "optimizer": optimizer, "run": run, "output": output}.items()
            if v
        }

    def save(self, spec, name):
        with open(self.path(name), "w") as f:
            json.dump(spec, f, indent=1)
        return name
