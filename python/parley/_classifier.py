"""The estimator for classes."""

import re
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from sklearn.base import ClassifierMixin
from sklearn.utils.metaestimators import available_if
from sklearn.utils.multiclass import check_classification_targets

from ._errors import InputError, ParleyError
from ._matrix import Matrix
from ._supervised import Supervised

# These are the kinds, each with its model.loss if it has a choice.
LOSSES = {"logistic": None, "softmax": None, "hinge": None, "fm": "logistic", "mlp": "softmax", "wide_deep": "logistic"}
BINARY = ("hinge", "fm", "wide_deep")
# The command takes such a label as it is written, and never for a number.
PLAIN_NAME = re.compile(r"(?!(nan|inf|infinity)$)[^\W\d]\S*( \S+)*", re.IGNORECASE)


@dataclass(repr=False, eq=False)
class Classifier(ClassifierMixin, Supervised):  # type: ignore[misc]
    """Predicts classes.

    `kind` is logistic, softmax, hinge, fm, mlp or wide_deep. logistic becomes softmax if `y` has more than
    two classes. hinge, fm and wide_deep are for two classes. docs/python.md has the other parameters.
    """

    kind: str = "logistic"

    def fit(self, X: Any, y: Any = None, *, weight: Any = None) -> "Classifier":
        """Train on a matrix, a table, documents or a path.

        `y` and `weight` have a value for each row, or are the names of columns of X.
        """
        if self.kind not in LOSSES:
            raise InputError(f"kind must be one of {', '.join(LOSSES)}, not {self.kind!r}")
        keys, y = self._labelled(X, y, weight)
        if y is None:
            self._fit(keys, None, self.kind, LOSSES[self.kind], None)
            self.classes_: NDArray[Any] = self.model_.classes
            return self
        check_classification_targets(y)
        classes, codes = np.unique(y, return_inverse=True)
        if len(classes) < 2:
            raise InputError(f"y has {len(classes)} class, and a classifier needs at least two")
        if len(classes) > 2 and self.kind in BINARY:
            raise InputError(f"Only binary classification is supported. Use OneVsRestClassifier with kind {self.kind}")
        kind = "softmax" if self.kind == "logistic" and len(classes) > 2 else self.kind
        labels = _labels(classes, names=not isinstance(keys["data.train"], Matrix))
        self._fit(keys, labels[codes], kind, LOSSES[kind], len(classes))
        if (learned := self.model_.classes.tolist()) != labels.tolist():
            del self.run_
            raise ParleyError(f"the model has the classes {learned}, not {labels.tolist()}: rows were set aside")
        self.classes_ = classes
        return self

    def predict(self, X: Any) -> NDArray[Any]:
        """Return the class of each row."""
        model, rows = self.model_, self._rows(X)
        if model.kind == "hinge":
            return np.asarray(self.classes_.take(model.predict(rows) == model.classes[1]))
        return np.asarray(self.classes_.take(model.predict_proba(rows).argmax(axis=1)))

    @available_if(lambda self: self.kind != "hinge")  # type: ignore[untyped-decorator]
    def predict_proba(self, X: Any) -> NDArray[np.float64]:
        """Return the probabilities of `classes_`, with the shape (rows, classes). hinge has none."""
        probabilities = self.model_.predict_proba(self._rows(X))
        # The model computes in float32, and the metrics of scikit-learn want the sum 1 in float64.
        probabilities /= probabilities.sum(axis=1, keepdims=True)
        return probabilities

    @available_if(lambda self: self.kind == "hinge")  # type: ignore[untyped-decorator]
    def decision_function(self, X: Any) -> NDArray[np.float64]:
        """Return the margins of hinge, which are above 0 for the second class."""
        features, arrays = self.model_.features(self._rows(X)), self.model_.arrays()
        return np.asarray(features @ arrays["weights"].astype(float) + arrays["bias"])

    @property
    def coef_(self) -> NDArray[np.float64]:
        """The weights of a linear model of a matrix: one row, or one for each class of softmax."""
        return np.atleast_2d(self._tensor("weights"))

    @property
    def intercept_(self) -> NDArray[np.float64]:
        """The bias for each row of `coef_`."""
        return self._tensor("bias")

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.classifier_tags.multi_class = self.kind not in BINARY
        return tags


def _labels(classes: NDArray[Any], names: bool) -> NDArray[Any]:
    """Return the labels that the model gets for the classes.

    They are the classes themselves where a model can hold them, so that it answers with them when it is saved
    and used elsewhere. Otherwise they are 0, 1, 2 and so on. Only tables can have `names` as labels.
    """
    if classes.dtype.kind in "iuf" and np.abs(classes.astype(float)).max() <= 2**24:  # Labels are float32.
        return classes.astype(np.int64)
    if names and all(isinstance(name, str) and PLAIN_NAME.fullmatch(name) for name in classes):
        return classes.astype(object)
    return np.arange(len(classes))
