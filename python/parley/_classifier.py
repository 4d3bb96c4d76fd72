"""The scikit-learn classifier."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray
from sklearn.base import ClassifierMixin
from sklearn.utils.metaestimators import available_if
from sklearn.utils.multiclass import check_classification_targets

from ._boosting import boosting_keys
from ._errors import InputError, ParleyError
from ._kinds import AUTO, CLASSIFIERS, GAM, check_kind, has_expression
from ._matrix import Matrix, numbers_of
from ._supervised import Supervised
from ._unknown import checks_keywords, explains_unknown
from ._validation import Validation

# Labels that the binary keeps verbatim and never parses as numbers.
PLAIN_NAME = re.compile(r"(?!(nan|inf|infinity)$)[^\W\d]\S*( \S+)*", re.IGNORECASE)
# Labels that a draft gets verbatim. They include names such as ">50K", but no spellings of a missing value.
DRAFT_NAME = re.compile(r"(?!(nan|inf|infinity|na|n/a|null|none)$)([^\W\d]|[<>])\S*( \S+)*", re.IGNORECASE)
# The parameters whose meaning depends on which class is positive, or on the model's labels.
ABOUT_CLASSES = ("threshold", "negative_rate", "class_weight")


@explains_unknown
@dataclass(repr=False, eq=False)
class Classifier(ClassifierMixin, Supervised):  # type: ignore[misc]
    """A binary or multiclass classifier.

    `kind` is logistic, softmax, hinge, or one with any loss, such as gbdt or fm. logistic becomes softmax if `y` has
    more than two classes. hinge is binary only. gam is an additive model, and auto is the model that
    `parley train DATA --label COLUMN` chooses. The default is gbdt if a parameter of trees is given, such as
    `n_estimators`, and otherwise logistic. docs/guides/python.md describes the other parameters.
    """

    _default_kind = "logistic"

    kind: str | None = None
    threshold: float | str | Mapping[str, float] | None = field(default=None, kw_only=True)
    class_weight: str | Mapping[Any, float] | None = field(default=None, kw_only=True)
    negative_rate: float | None = field(default=None, kw_only=True)

    def fit(
        self,
        X: Any,
        y: Any = None,
        sample_weight: Any = None,
        *,
        weight: Any = None,
        eval_set: Any = None,
        eval_metric: str | Sequence[str] | None = None,
        eval_sample_weight: Any = None,
    ) -> Self:
        """Train on a matrix, a table, documents or a path.

        `y` and `sample_weight` have one value per row, or name columns of X.
        `weight` is an alias of `sample_weight`.
        `eval_set=[(X, y)]` has validation rows, which are measured but not trained on. The first `eval_metric` decides
        early stopping.
        """
        check_kind(self._kind, CLASSIFIERS)
        validation = Validation(eval_set, eval_metric, eval_sample_weight)
        keys, y = self._labelled(X, y, sample_weight, weight)
        keys |= {"model.threshold": self.threshold, "data.negative_rate": self.negative_rate}
        keys["model.class_weight"] = self.class_weight
        kind = "logistic" if self._kind == GAM else self._kind
        if y is None:
            binary = [name for name in validation.metrics if name == "auc"]  # The files may have more classes.
            self._fit(keys, None, kind, self._loss(many=False, metrics=binary), validation)
            self.classes_: NDArray[Any] = np.sort(self._learned()) if kind == AUTO else self.model_.classes
            return self
        check_classification_targets(y)
        classes, codes = np.unique(y, return_inverse=True)
        if len(classes) < 2:
            raise InputError(f"y has {len(classes)} class, but a classifier needs at least two")
        if len(classes) > 2 and self._kind == "hinge":
            raise InputError("Only binary classification is supported. Use OneVsRestClassifier with kind hinge")
        if len(classes) > 2 and "model.monotone" in boosting_keys(self._tree_parameters(), self._columns()):
            raise InputError(f"monotone_constraints needs two classes, but y has {len(classes)}: remove it")
        if self.class_weight == "balanced" and (weights := _sample_weights(keys)) is not None:
            totals = np.bincount(codes, weights)  # as in scikit-learn, whereas a job would count rows
            keys["model.class_weight"] = dict(zip(classes, totals.mean() / np.where(totals, totals, 1), strict=True))
        kind = "softmax" if kind == "logistic" and len(classes) > 2 else kind
        labels = _labels(classes, names=not isinstance(keys["data.train"], Matrix))
        if kind == AUTO and not isinstance(keys["data.train"], Matrix):
            labels = self._labels_for_draft(classes)
        loss = self._loss(many=len(classes) > 2, metrics=validation.metrics)
        self._fit(keys, labels[codes], kind, loss, validation, dict(zip(classes, labels, strict=True)))
        if (learned := self._learned().tolist()) != labels[:: self._sign()].tolist():
            del self.run_
            raise ParleyError(f"the model has the classes {learned}, not {labels.tolist()}: some rows were skipped")
        self.classes_ = classes
        return self

    def _labels_for_draft(self, classes: NDArray[Any]) -> NDArray[Any]:
        """Return the labels of a table for the kind auto. The command chooses the positive class by their names."""
        keys = {**(self.data or {}), **(self.model or {})}
        if any(getattr(self, name) is not None or name in keys for name in ABOUT_CLASSES):
            return _labels(classes, names=False)  # With numbers, the second class is positive, as in scikit-learn.
        names = {name.lower() for name in classes if isinstance(name, str) and DRAFT_NAME.fullmatch(name)}
        return classes.astype(object) if len(names) == len(classes) else _labels(classes, names=False)

    def _learned(self) -> NDArray[Any]:
        """Return the model's classes as the data names them. A draft may have mapped two names to 0 and 1."""
        mapped = self.model_.info["job"]["data"].get("label", {}).get("map")
        if self._kind != AUTO or not mapped or "label" in (self.data or {}):
            return self.model_.classes
        return np.array(sorted(mapped, key=mapped.get))

    def _sign(self) -> int:
        """Return -1 if the model's positive class is the first of `classes_`, and otherwise 1."""
        learned = self._learned().tolist() if self.kind == AUTO else []
        return -1 if len(learned) == 2 and learned[0] > learned[1] else 1

    def _loss(self, many: bool, metrics: Sequence[str]) -> str | None:
        """Return model.loss if the job needs it. Without it, integer labels may be taken for a regression target."""
        if has_expression(self.model, self._kind, ("logit",)):
            return None
        if self._kind in (*CLASSIFIERS, AUTO, GAM) or (self.model or {}).get("loss") in ("logistic", "softmax"):
            return None
        # softmax has no auc, and averages the other three over both classes.
        needs_positive_class = any(name in ("auc", "precision", "recall", "f1") for name in metrics)
        return "softmax" if many or (self._kind == "mlp" and not needs_positive_class) else "logistic"

    def predict(self, X: Any, *, pred_contrib: bool = False) -> NDArray[Any]:
        """Return the class of each row.

        With `pred_contrib`, trees return SHAP values instead: one for each column of X, and then the base value.
        They add up to the log-odds of the second class. Of more than two classes, each has such a block of columns.
        """
        if pred_contrib:
            return self._sign() * self._contributions(X)
        model, rows = self.model_, self._rows(X)
        if model.kind == "hinge":
            return np.asarray(self.classes_.take(model.predict(rows) == model.classes[1]))
        classes = self.classes_[:: self._sign()]
        if model.threshold is not None or model._loss == "logistic":  # The model compares in float32.
            return np.asarray(classes.take(model.predict(rows).astype(np.float32) > np.float32(self.threshold_)))
        return np.asarray(classes.take(model.predict_proba(rows).argmax(axis=1)))

    @property
    def threshold_(self) -> float:
        """The probability, or the margin of hinge, above which `predict` returns the second of two classes."""
        if len(self.classes_) != 2:
            raise AttributeError("only binary classifiers have a threshold")
        default = 0.0 if self._kind == "hinge" else 0.5
        return default if self.model_.threshold is None else self.model_.threshold

    @available_if(lambda self: self.kind != "hinge")  # type: ignore[untyped-decorator]
    @checks_keywords
    def predict_proba(self, X: Any, *, pred_contrib: bool = False) -> NDArray[np.float64]:
        """Return the probabilities of `classes_`, with the shape (rows, classes). hinge has none.

        `pred_contrib` is as for `predict`.
        """
        if pred_contrib:
            return self.predict(X, pred_contrib=True)
        probabilities = self.model_.predict_proba(self._rows(X))[:, :: self._sign()]
        if self.model_._loss == "softmax":  # It computes in float32, but scikit-learn expects a sum of 1 in float64.
            probabilities /= probabilities.sum(axis=1, keepdims=True)
        return probabilities

    def decision_function(self, X: Any) -> NDArray[np.float64]:
        """Return one score per row, positive for the second of two classes, or one per class if there are more.

        Linear models return their margins. The others return log-odds, or log-probabilities if multiclass.
        """
        model, rows = self.model_, self._rows(X)
        if model.kind == "hinge" and "effects" in model._arrays:
            # All of a row's contributions add up to its margin.
            parts = model.predict_table(rows, explain=len(model._arrays["weights"]))
            names = getattr(parts, "column_names", None) or parts.columns
            columns = [np.asarray(parts[name], dtype=float) for name in names if name.startswith("contribution")]
            scores = np.nansum(columns, axis=0, dtype=float)[:, None] + model._arrays["bias"]
        elif model.kind in CLASSIFIERS and "effects" not in model._arrays:
            scores = _margins(model.features(rows), np.atleast_2d(model._arrays["weights"])) + model._arrays["bias"]
        else:
            scores = np.log(np.maximum(model.predict_proba(rows), np.finfo(np.float32).tiny))
        if scores.shape[1] > 2:
            return np.asarray(scores)
        return np.asarray(self._sign() * (scores[:, 0] if scores.shape[1] == 1 else scores[:, 1] - scores[:, 0]))

    @property
    def coef_(self) -> NDArray[np.float64]:
        """The coefficients of a linear model in the units of the raw columns: one row, or one per softmax class."""
        return self._sign() * self._coefficients().weights

    @property
    def intercept_(self) -> NDArray[np.float64]:
        """The bias for each row of `coef_`."""
        return self._sign() * self._coefficients().bias

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.classifier_tags.multi_class = self._kind != "hinge"
        return tags


def _sample_weights(keys: Mapping[str, Any]) -> Any:
    """Return the weights of a job's rows in memory, or None."""
    rows, name = keys["data.train"], keys.get("data.weight.column")
    if isinstance(rows, Matrix):
        return rows.weights
    return None if name is None else numbers_of("weights", rows[name], len(rows))


def _margins(features: Any, weights: NDArray[Any]) -> Any:
    """Return features · weightsᵀ in float64. For few rows, only the weights that they need are converted."""
    if features.nnz < weights.shape[1] // 10:
        weights = weights[:, features.indices]
        parts = (features.data, np.arange(features.nnz), features.indptr)
        features = type(features)(parts, (features.shape[0], features.nnz))
    return features @ weights.T.astype(float)


def _labels(classes: NDArray[Any], names: bool) -> NDArray[Any]:
    """Return the labels that the model gets for the classes.

    They are the classes themselves where a model can hold them, so that it predicts them when it is saved
    and used elsewhere. Otherwise they are 0, 1, 2 and so on. Only tables can have `names` as labels.
    """
    if classes.dtype.kind in "iuf" and np.abs(classes.astype(float)).max() <= 2**24:  # Labels are float32.
        return classes.astype(np.int64)
    plain = {name.lower() for name in classes if isinstance(name, str) and PLAIN_NAME.fullmatch(name)}
    if names and len(plain) == len(classes):  # The binary would take Yes and yes for one class.
        return classes.astype(object)
    return np.arange(len(classes))
