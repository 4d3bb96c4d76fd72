"""The model kinds that have a fixed loss. All others take `model.loss`, and serve both estimators."""

from ._errors import InputError

CLASSIFIERS = ("logistic", "softmax", "hinge")
REGRESSORS = ("linear", "poisson", "gamma", "tweedie", "quantile")
TOPIC_MODELS = ("lsi", "lda", "nmf")
# These are no values of model.kind. With AUTO the command chooses the model, and GAM is a linear kind with model.gam.
AUTO, GAM = "auto", "gam"


def check_kind(kind: str, own: tuple[str, ...]) -> None:
    """Reject the kinds of other estimators. The command rejects unknown ones."""
    if kind not in own and kind in (*CLASSIFIERS, *REGRESSORS, *TOPIC_MODELS, "als"):
        raise InputError(f"kind must be one of {', '.join(own)}, or one with any loss, such as fm or mlp, not {kind!r}")
