"""The validation metrics of each iteration, and LightGBM's names for them."""

import math
from collections.abc import Mapping, Sequence
from typing import Any

from ._errors import InputError

# The names that LightGBM and XGBoost have for Parley's metrics. error is 1 - accuracy, which jobs do not report.
OTHER_NAMES = {
    "logloss": "binary_logloss multi_logloss mlogloss binary multiclass softmax cross_entropy",
    "error": "binary_error multi_error merror",
    "mse": "l2 mean_squared_error regression regression_l2",
    "rmse": "l2_root root_mean_squared_error",
    "pinball_loss": "quantile",
    "poisson_deviance": "poisson",
    "gamma_deviance": "gamma",
    "tweedie_deviance": "tweedie",
    "mae": "l1 mean_absolute_error regression_l1",
    "ndcg_at_10": "ndcg@10 ndcg lambdarank",
    "ndcg_at_1": "ndcg@1",
    "ndcg_at_5": "ndcg@5",
}
METRICS = {other: name for name, others in OTHER_NAMES.items() for other in others.split()}
METRICS |= {name: name for name in (*OTHER_NAMES, "accuracy", "auc", "precision", "recall", "f1", "ece")}
METRICS |= {name: name for name in ("r2", "d2", "hinge_loss", "loss")}


class ByMetric(dict[str, Any]):
    """A dict with Parley's names of metrics as its keys, in which LightGBM's names can be looked up too."""

    def __missing__(self, name: str) -> Any:
        if (own := METRICS.get(name, name)) in self:
            return self[own]
        raise KeyError(f"{name} was not measured, only {', '.join(self)}: see eval_metric of fit")


def metrics_of(eval_metric: Any) -> list[str]:
    """Return Parley's names for the argument eval_metric."""
    if eval_metric is None:
        return []
    names = eval_metric if isinstance(eval_metric, list | tuple) else [eval_metric]
    for name in names:
        if not isinstance(name, str) or name not in METRICS:
            what = "functions are not supported" if callable(name) else f"unknown metric {name!r}"
            raise InputError(f"eval_metric: {what}: use one of {', '.join(sorted(set(METRICS.values())))}")
    return [METRICS[name] for name in names]


def job_metric(name: str) -> str:
    """Return the metric of a job from which one of `metrics_of` follows."""
    return "accuracy" if name == "error" else name


def curves_of(events: Sequence[Mapping[str, Any]], asked: Sequence[str]) -> ByMetric:
    """Return each metric of the test or holdout rows by iteration. The metrics `asked` come first, then the loss."""
    points = {  # After a recovery an iteration may be reported again.
        event["epoch"]: event["metrics"]
        for event in events
        if (event["kind"], event.get("code")) == ("evaluation", "epoch") and event.get("set") in ("test", "holdout")
    }
    measured = dict.fromkeys(name for point in points.values() for name in point)
    curves = ByMetric()
    losses = [name for name in ("weighted_logloss", *OTHER_NAMES) if name in measured]
    for name in (*asked, *losses, *measured):
        if job_metric(name) in measured:
            values = [points[epoch].get(job_metric(name), math.nan) for epoch in sorted(points)]
            curves[name] = [1 - value for value in values] if name == "error" else values
    return curves
