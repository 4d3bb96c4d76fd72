"""Chooses the jobs of a run."""

import itertools
import random
import re

from .events import job_of
from .job import Job
from .space import FORMATS, OPTIONS, expressible, models, parts
from .verdicts import classify


class Planner:
    """Chooses jobs that cover the most new pairs, and learns the smallest refused combinations from --dry-run."""

    def __init__(self, seed, folder, record):
        self.random, self.folder, self.record = random.Random(seed), folder, record
        self.models = models()
        self.refused, self.reasons, self.asked, self.trained = [], [], {}, set()
        self.all = {
            frozenset(p)
            for m in self.models
            for f in FORMATS
            for o in itertools.combinations_with_replacement(OPTIONS, 2)
            if expressible(m, f, set(o))
            for p in itertools.combinations({m, f, *o}, 2)
        }
        self.order = self.random.sample(sorted(self.all, key=sorted), len(self.all))
        self.open, self.impossible = set(self.all), set()
        for form in FORMATS:
            job = Job(seed, "linear", form, [], folder)
            for name in ("train.", "test."):
                job.write(job.table("test", 20), name + form)

    def refusal(self, model, form, options):
        key = (model, "libsvm" if form == "libsvm" else "csv", frozenset(options))
        if key not in self.asked:
            self.asked[key] = job_of(0, *key, self.folder).refusal()
        return self.asked[key]

    def allowed(self, model, form, options):
        levels = {model, form, *options}
        return expressible(model, form, options) and not any(map(levels.issuperset, self.refused))

    def learn(self, model, form, options):
        """Shrinks a refused job, unless the message repeats what these options have caused for another model."""
        message, kind = self.refusal(model, form, options), f"model.kind {parts(model)[0]},"
        known = {
            o: text.replace("KIND", kind)
            for o, text in self.reasons
            if o in options and text.replace("KIND", kind) in message
        }
        for o, text in known.items():
            self.reject([model, o], text)
        if known:
            return
        named = {
            o
            for o in options
            if {"warm": "init", "stream": "until", "weights": "data.weight", "wide_hash": "hash"}.get(
                o, o.split("_")[0]
            )
            in message
        }
        if named != options and self.refusal(model, form, named):
            options = named
        for o in sorted(options):
            if self.refusal(model, form, options - {o}):
                options = options - {o}
        message = self.refusal(model, form, options)
        levels = [form] * (form == "libsvm" and not self.refusal(model, "csv", options)) + sorted(options)
        general = (
            len(levels) > 1
            and self.refusal("poisson" if "exposure" in options else "logistic", form, options) == message
        )
        if len(levels) == len(options) == 1 and not re.search(
            "libsvm|^run.stop|^optimizer.kind", message
        ):  # other options can cause these too
            self.reasons.append((levels[0], message.replace(kind, "KIND")))
        self.reject([model] * (not general) + levels, message)

    def reject(self, levels, message):
        self.refused.append(frozenset(levels))
        self.record(dict(job=",".join(levels), use="job file", **classify(",".join(levels), message)))

    def next(self, kind=None):
        """Return a job that is not refused, of any kind or of the given one."""
        wanted = {m for m in self.models if parts(m)[0] == kind}
        while True:
            if not self.open:
                self.open = self.all - self.impossible
            target = set(next(p for p in self.order if p in self.open and (not kind or p & wanted)))
            starts = [
                (m, f)
                for m in sorted(target & set(self.models)) or self.models
                for f in sorted(target & set(FORMATS)) or FORMATS
                if self.allowed(m, f, target & set(OPTIONS))
            ]
            if not starts:
                self.impossible.add(frozenset(target))
                self.open.remove(frozenset(target))
                continue

            def pairs(job):
                return {frozenset(p) for p in itertools.combinations([*job[:2], *job[2]], 2)}

            job = max(
                (self.grow(*self.random.choice(starts), target & set(OPTIONS)) for _ in range(3)),
                key=lambda job: len(pairs(job) & self.open),
            )
            if self.refusal(*job):
                self.learn(*job)
                continue
            self.open -= pairs(job)
            self.trained |= pairs(job)
            return job

    def grow(self, model, form, options):
        order = self.random.sample(OPTIONS, len(OPTIONS))
        while len(options) < 10:

            def new(o, options=options):
                return 3 * (frozenset((o, model)) in self.open) + sum(
                    frozenset((o, x)) in self.open for x in (form, *options)
                )

            best = next(
                (
                    o
                    for o in sorted(order, key=new, reverse=True)
                    if o not in options and self.allowed(model, form, options | {o})
                ),
                None,
            )
            if not best or (not new(best) and len(options) >= 4):
                break
            options = options | {best}
        return model, form, options
