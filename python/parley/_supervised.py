"""The base of Classifier and Regressor: labels, sample weights and training parameters."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray
from sklearn.utils import assert_all_finite, check_consistent_length, column_or_1d

from ._coefficients import Coefficients, coefficients
from ._errors import InputError
from ._estimator import Estimator
from ._matrix import Matrix, numbers_of, reject_masked
from ._table import column_of, with_column


@dataclass(repr=False, eq=False, kw_only=True)
class Supervised(Estimator):
    """The parameters of the supervised estimators. docs/python.md describes them."""

    l2: float | None = None
    l1: float | None = None
    epochs: int | None = None
    tolerance: float | None = None
    hidden: Sequence[int] | None = None
    features: Sequence[Mapping[str, Any]] | None = None
    optimizer: Mapping[str, Any] | str | None = None
    holdout: float | None = None
    split: Mapping[str, str] | None = None
    offset: str | None = None
    inference: bool = False
    gam: bool = False
    interactions: int | str | None = None

    def summary(self, *, robust: bool = False, confidence: float = 0.95) -> Any:
        """Return the coefficient table of a fit with `inference=True`. See `Model.summary`."""
        return self.model_.summary(robust=robust, confidence=confidence)

    @property
    def coef_names_(self) -> NDArray[Any]:
        """The name of the feature of each coefficient in `coef_`, such as `size` or `city=Oslo`."""
        if (names := self._coefficients().names) is None:
            raise AttributeError("the features have no names: coefficient j is that of column j")
        return np.array(names, dtype=object)

    def _coefficients(self) -> Coefficients:
        return coefficients(self.model_, list(self._contents))

    def _labelled(self, X: Any, y: Any, sample_weight: Any, weight: Any) -> tuple[dict[str, Any], Any]:
        """Begin a fit. Return the job keys that describe the data, and the labels if the data is in memory."""
        if sample_weight is not None and weight is not None:
            raise InputError("weight is an alias of sample_weight: pass only one of them")
        weight = weight if sample_weight is None else sample_weight
        columns = {"data.label.column": y, "data.weight.column": weight}
        named = {key: name for key, name in columns.items() if isinstance(name, str)}
        keys: dict[str, Any] = self._begin(X, named.values()) | named
        rows = keys.get("data.train")
        if rows is None:
            if any(value is not None for key, value in columns.items() if key not in named):
                raise InputError("with a path, labels and weights come from the files: pass the names of their columns")
            return keys, None
        if y is None:
            raise InputError(f"{type(self).__name__} requires y to be passed, but the target y is None")
        if self.data and {"label", "test"} & self.data.keys():
            raise InputError("data.label and data.test require a path: with data in memory use y and data.holdout")
        for name in named.values():
            if isinstance(rows, Matrix) or name not in rows.column_names:
                raise InputError(f"X has no column {name!r}")
        if isinstance(y, str):
            keys["data.train"], y = rows.drop_columns(y), rows[y].to_pylist()
        reject_masked(y)
        y = column_or_1d(y, warn=True)
        if y.dtype == object and column_of("y", y).null_count:
            raise InputError("y has missing values (None or NaN): drop these rows")
        assert_all_finite(y, input_name="y")
        check_consistent_length(rows.values if isinstance(rows, Matrix) else rows, y)
        if weight is not None and not isinstance(weight, str):
            weight = numbers_of("weights", weight, len(y))
            if (weight < 0).any() or not weight.any():
                raise InputError("sample weights must be non-negative and not all zero")
            _attach(keys, "weight", weight)
        return keys, y

    def _fit(
        self, keys: dict[str, Any], labels: Any, kind: str, loss: str | None, classes: dict[Any, Any] | None = None
    ) -> None:
        """Train. `classes` maps those of y to the labels that the model gets."""
        if labels is not None:
            _attach(keys, "label", labels)
        own = {
            "data.features": self.features,
            "data.holdout": self.holdout,
            "data.split": self.split,
            "data.offset": self.offset,
            "model.kind": kind,
            "model.gam": True if self.gam else None,
            "model.interactions": self.interactions,
            "model.inference": True if self.inference else None,
            "model.loss": loss,
            "model.l2": self.l2,
            "model.l1": self.l1,
            "model.layers" if kind == "wide_deep" else "model.hidden": self.hidden,
            "run.epochs": self.epochs,
            "run.tolerance": self.tolerance,
        }
        keys = self._job(keys | own, optimizer=self.optimizer)
        if classes and isinstance(weights := keys.get("model.class_weight"), dict):
            if unknown := [name for name in weights if name not in classes]:
                raise InputError(f"class_weight: y has no class {unknown[0]!r}")
            keys["model.class_weight"] = {str(classes[name]): weight for name, weight in weights.items()}
        self._keep_columns_beside_text(keys)
        self._train(keys)

    def _keep_columns_beside_text(self, keys: dict[str, Any]) -> None:
        """Use the other columns of a table. Beside documents, a job does so only if it has a list of `ignore`."""
        if self._contents and any(key.startswith("data.text") for key in keys):
            keys.setdefault("data.features", [{"ignore": keys["data.label.column"]}])


def _attach(keys: dict[str, Any], what: str, cells: Any) -> None:
    """Add the "label" or the "weight" to the rows of a job."""
    rows, key = keys["data.train"], f"data.{what}.column"
    if not isinstance(rows, Matrix):
        keys["data.train"], keys[key] = with_column(rows, keys.get(key, what), cells)
    elif what == "label":
        rows.labels = cells
    else:
        rows.weights = cells
