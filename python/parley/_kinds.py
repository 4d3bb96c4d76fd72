"""The model kinds that have a fixed loss. All others take `model.loss`, and serve both estimators."""

from collections.abc import Mapping
from typing import Any

from ._errors import InputError

CLASSIFIERS = ("logistic", "softmax", "hinge")
REGRESSORS = ("linear", "poisson", "gamma", "tweedie", "quantile")
TOPIC_MODELS = ("lsi", "lda", "nmf")
# These are no values of model.kind. With AUTO the command chooses the model, and GAM is a linear kind with model.gam.
AUTO, GAM = "auto", "gam"


def check_kind(kind: str, own: tuple[str, ...]) -> None:
    """Reject the kinds of other estimators. The command rejects unknown ones."""
    if kind == "custom":
        raise InputError("a custom model has its own loss and outputs, so no estimator fits it: use parley.train")
    if kind not in own and kind in (*CLASSIFIERS, *REGRESSORS, *TOPIC_MODELS, "als"):
        raise InputError(f"kind must be one of {', '.join(own)}, or one with any loss, such as fm or mlp, not {kind!r}")


def has_expression(model: Mapping[str, Any] | None, kind: str, links: tuple[str, ...]) -> bool:
    """Return whether the section `model` has a custom loss. Reject one whose link is for the other estimator."""
    loss = (model or {}).get("loss")
    if callable(loss):
        raise InputError('model.loss cannot be a function: write it like {"expression": "abs(prediction - label)"}')
    if not isinstance(loss, Mapping):
        return False
    if loss.get("link", "logit" if kind == "logistic" else "identity") not in links:
        raise InputError(f"model.loss.link must be {' or '.join(links)} for this estimator")
    return True
