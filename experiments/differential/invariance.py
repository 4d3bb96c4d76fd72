"""Checks that default models do not depend on units, offsets, duplicate columns or rows of weight 0. See README.md."""

import sys
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

import command
from deviance import excess, null_model
from files import write_problem
from rows import Array, Rows, generate
from traits import KINDS, Traits

SAME = 0.01  # root mean square change of predictions, as a share of their distance from the null model
NEAR = 0.01  # change of the test loss, as a share of the gain over the null model
LEARNED = 0.5  # the least gain, as a share of that of the truth: a constant would be invariant too
OTHER_SEEDS = (2, 3, 4, 5, 6)

QUICK = [
    "linear/libsvm/label-times-1e9",
    "linear/libsvm/column-plus-1e4",
    "logistic-epochs/libsvm/column-times-1e-6",
    "poisson/csv/exposure-times-1e-6",
    "softmax/csv/zero-weight-rows",
    "hinge/libsvm/column-times-1e9",
    "fm-linear/csv/weight-times-1e-6",
    "fm-linear/libsvm/column-plus-1e4",
    "fm-linear/libsvm/label-times-1e9",
    "mlp-softmax/csv/zero-weight-rows",
    "mlp-hidden-linear/libsvm/column-plus-1e4",
    "mlp-hidden-linear/libsvm/label-times-1e9",
    "wide_deep-logistic/libsvm/column-times-1e9",
    "gbdt-linear/csv/label-times-1e9",
]


@dataclass(frozen=True)
class Learner:
    name: str
    kind: str
    labels: str  # the linear kind that has the same labels and loss
    overrides: tuple[str, ...] = ()
    stochastic: bool = False  # whether rounding or the order of the rows leads to another local optimum


@dataclass(frozen=True)
class Change:
    name: str
    apply: Callable[[Rows], Rows]
    exact: bool  # whether predictions stay the same, and not only the loss
    undo: Callable[[Array], Array] = lambda predicted: predicted


LEARNERS = [
    *(Learner(kind, kind, kind) for kind in KINDS),
    *(Learner(f"{kind}-epochs", kind, kind, ("run.epochs=10",)) for kind in KINDS),
    *(
        # The labels 0, 1 and 2 could also be amounts.
        Learner(f"{kind}-{labels}", kind, labels, ("model.loss=softmax",) if labels == "softmax" else ())
        for kind in ("fm", "mlp", "wide_deep")
        for labels in ("linear", "logistic", "softmax")
    ),
    *(
        # On this data a default network is the linear model, unless the job asks for hidden layers.
        Learner(f"{kind}-hidden-{labels}", kind, labels, (layers, f"model.loss={loss}"), stochastic=True)
        for kind, layers in (("mlp", "model.hidden=[64]"), ("wide_deep", "model.layers=[64,32]"))
        for labels, loss in (("linear", "mse"), ("logistic", "logistic"), ("softmax", "softmax"))
    ),
    *(
        Learner(f"gbdt-{labels}", "gbdt", labels, (f"model.loss={labels.replace('linear', 'mse')}",), stochastic=True)
        for labels in ("linear", "logistic", "softmax", "poisson")
    ),
]


def column(name: str, j: int | slice, factor: float, offset: float = 0) -> Change:
    def apply(rows: Rows) -> Rows:
        numbers = rows.numbers.copy()
        numbers[:, j] = numbers[:, j] * factor + offset
        return replace(rows, numbers=numbers)

    return Change(name, apply, exact=offset == 0)


def role(name: str, which: str, factor: float, offset: float = 0) -> Change:
    def apply(rows: Rows) -> Rows:
        return replace(rows, **{which: getattr(rows, which) * factor + offset})

    if which == "label":
        return Change(name, apply, offset == 0, lambda predicted: (predicted - offset) / factor)
    return Change(name, apply, exact=True)


def duplicate_column(rows: Rows) -> Rows:
    return replace(rows, numbers=np.hstack([rows.numbers, rows.numbers[:, 2:3]]))


def zero_weight_rows(rows: Rows) -> Rows:
    """Follow every fourth row with one of weight 0, whose numbers are far off and whose label is wrong."""
    assert rows.weight is not None
    which = np.sort(np.concatenate([np.arange(len(rows.label)), np.arange(0, len(rows.label), 4)]))
    added, more = np.diff(which, prepend=-1) == 0, rows.take(which)
    wrong = rows.label.max() * (1000 if rows.truth.ndim == 1 else 1)
    numbers = np.where(added[:, None], 1000 * more.numbers + 1000, more.numbers)
    weight = np.where(added, 0, rows.weight[which])
    return replace(more, numbers=numbers, label=np.where(added, wrong, more.label), weight=weight)


def changes(labels: str, format_: str) -> Iterator[Change]:
    """Yield the changes for a format. vw stands in for libsvm, which has no weights."""
    for text in ("1e-6", "1e9"):
        if format_ != "vw":
            yield column(f"column-times-{text}", 2, float(text))
        if format_ != "vw" and labels in ("linear", "poisson"):
            yield role(f"label-times-{text}", "label", float(text))
        if format_ != "libsvm":
            yield role(f"weight-times-{text}", "weight", float(text))
        if format_ == "csv" and labels == "poisson":
            yield role(f"exposure-times-{text}", "exposure", float(text))
    if format_ != "vw":
        yield column("sparse-columns-times-1e6", slice(4, None), 1e6)
        yield column("column-plus-1e4", 2, 1, 1e4)
        yield Change("duplicate-column", duplicate_column, exact=False)
    if format_ != "vw" and labels == "linear":
        yield role("label-plus-1e4", "label", 1, 1e4)
    if format_ != "libsvm":
        yield Change("zero-weight-rows", zero_weight_rows, exact=False)


class Trial:
    """A learner on one problem in one format, with its predictions before any change."""

    def __init__(self, parley: str, learner: Learner, format_: str) -> None:
        self.parley, self.learner, self.format = parley, learner, format_
        labels = learner.labels
        traits = Traits(
            seed=KINDS.index(labels),
            kind=labels,
            format=format_,
            rows=4000,
            numeric=4,
            sparse=6,
            categorical=1,
            levels=4,
            classes={"logistic": 2, "hinge": 2, "softmax": 3}.get(labels, 0),
            signal=0.8 if labels == "poisson" else 3,
            rate=2 if labels == "poisson" else 0.3,
            weights="none" if format_ == "libsvm" else "lognormal",
            exposure_unit=1 if labels == "poisson" and format_ == "csv" else 0,
        )
        self.train, self.test = generate(traits)
        self.null = null_model(self.train, self.test)
        self.before: Array | None = None

    def predict(self, train: Rows, test: Rows, *more: str) -> Array:
        learner, overrides = self.learner, self.learner.overrides + more
        if self.format == "vw" and learner.kind in ("mlp", "wide_deep"):
            overrides += ("data.hash.bits=8",)  # the default gives a network millions of parameters
        with tempfile.TemporaryDirectory(prefix="invariance-") as folder:
            write_problem(Path(folder), self.format, learner.kind, train, test)
            rows = len(train.label)
            return command.fit(self.parley, Path(folder), learner.labels, test.truth, rows, overrides).test

    def loss(self, predicted: Array) -> float:
        return excess(self.learner.labels, self.test.truth, predicted)

    def check(self, change: Change) -> tuple[bool, str]:
        if self.before is None:
            self.before = self.predict(self.train, self.test)
        gain = self.loss(self.null) - self.loss(self.before)
        if gain < LEARNED * self.loss(self.null):
            return False, f"before the change, it explains {gain / self.loss(self.null):.1%} of what the truth does"
        test = self.test if change.apply is zero_weight_rows else change.apply(self.test)
        after = change.undo(self.predict(change.apply(self.train), test))
        if self.learner.labels == "hinge" and change.exact:
            flipped = float(np.mean(after != self.before))
            return flipped <= SAME / 5, f"{flipped:.3%} of the predicted classes change"
        moved = self.distance(self.before, after, change.exact)
        figure = (
            f"predictions change by {moved:.3%}" if change.exact else f"the loss changes by {moved:.3%} of the gain"
        )
        if moved <= (SAME if change.exact else NEAR):
            return True, figure
        if not self.learner.stochastic:
            return False, figure
        reseeded = (self.predict(self.train, self.test, f"run.seed={seed}") for seed in OTHER_SEEDS)
        noise = max(self.distance(self.before, predicted, change.exact) for predicted in reseeded)
        return moved <= noise, f"{figure}, and by up to {noise:.3%} with another seed"

    def distance(self, before: Array, after: Array, exact: bool) -> float:
        """Return how far predictions or their loss have moved, relative to the distance from the null model."""
        if exact:
            return float(np.linalg.norm(after - before) / np.linalg.norm(before - self.null))
        return abs(self.loss(after) - self.loss(before)) / (self.loss(self.null) - self.loss(before))


def main() -> int:
    options = command.options(__doc__).parse_args()
    results = []
    for learner in LEARNERS:
        for format_ in ("csv", "libsvm") if learner.kind == "gbdt" else ("csv", "libsvm", "vw"):
            trial: Trial | None = None
            for change in changes(learner.labels, format_):
                name = f"{learner.name}/{format_}/{change.name}"
                wanted = any(part in name for part in options.only) if options.only else options.all or name in QUICK
                if not wanted:
                    continue
                trial = trial or Trial(options.parley, learner, format_)
                try:
                    passed, figure = trial.check(change)
                except command.FailedError as error:
                    passed, figure = False, str(error)
                results.append(passed)
                if options.verbose or not passed:
                    print(f"{name} {'ok' if passed else 'FAILED'}: {figure}", flush=True)
    print(f"{results.count(False)} of {len(results)} cases failed")
    return int(not results or not all(results))


if __name__ == "__main__":
    sys.exit(main())
