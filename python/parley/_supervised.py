"""The base of Classifier, Regressor and Ranker: labels, sample weights and training parameters."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Any

import numpy as np
from numpy.typing import NDArray
from sklearn.base import is_classifier
from sklearn.utils import assert_all_finite, check_consistent_length, column_or_1d

from ._coefficients import Coefficients, coefficients
from ._errors import InputError, warn
from ._estimator import Estimator
from ._evaluation import Target
from ._importance import Importances
from ._kinds import AUTO, GAM
from ._lists import vector_columns
from ._matrix import Matrix, column_names, numbers_of, reject_masked
from ._model import Model
from ._table import collected, column_of, with_column


@dataclass(repr=False, eq=False, kw_only=True)
class Supervised(Estimator):
    """The parameters of the supervised estimators. docs/guides/python.md describes them."""

    l2: float | None = None
    l1: float | None = None
    epochs: int | None = None
    tolerance: float | None = None
    hidden: Sequence[int] | None = None
    trees: int | None = None
    leaves: int | None = None
    depth: int | None = None
    min_rows: int | None = None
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

    @property
    def feature_importances_(self) -> NDArray[np.float64]:
        """The share of each column of X in what the model has learned. docs/guides/python.md defines the measure."""
        model = self.model_
        if not hasattr(self, "_importances"):
            raise AttributeError("feature_importances_ needs X in memory: use model_.evaluate(path, importance=True)")
        return self._importances.shares(model)

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.input_tags.allow_nan = True
        return tags

    def _matrix(self, X: Any, reset: bool, allow_nan: bool = True) -> Any:
        """Validate a matrix. If the training matrix had no missing values, its means replace them, as in a table."""
        values = super()._matrix(X, reset, allow_nan)
        if not isinstance(values, np.ndarray):
            return values
        if reset:
            self._means = values.mean(axis=0, dtype=float)
        elif hasattr(self, "_means") and not self.model_.takes_tables and np.isnan(values.min()):
            return np.where(np.isnan(values), self._means, values)
        return values

    def _coefficients(self) -> Coefficients:
        columns = column_names(self.n_features_in_) if self._drafts_matrix() else list(self._contents)
        return coefficients(self.model_, columns)

    def _labelled(
        self, X: Any, y: Any, sample_weight: Any, weight: Any, more: Mapping[str, Any] | None = None
    ) -> tuple[dict[str, Any], Any]:
        """Begin a fit. Return the job keys that describe the data, and the labels if the data is in memory.

        `more` has further arguments of fit that may name a column, by their job keys.
        """
        if sample_weight is not None and weight is not None:
            raise InputError("weight is an alias of sample_weight: pass only one of them")
        weight = weight if sample_weight is None else sample_weight
        columns = {"data.label.column": y, "data.weight.column": weight, **(more or {})}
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
        self._y_name = y if isinstance(y, str) else getattr(y, "name", None)
        if isinstance(y, str):
            keys["data.train"], y = rows.drop_columns(y), rows[y].to_pylist()
        y = _checked_labels(y)
        check_consistent_length(rows.values if isinstance(rows, Matrix) else rows, y)
        chooses = isinstance(rows, Matrix) and self._is_auto() and not self._continues_matrix_model()
        if chooses and self._drafts_matrix():
            keys["data.train"] = rows.table()
        elif chooses:
            warn("auto compares no models on a sparse matrix, and is linear by default: pass X.toarray() or a kind")
        elif self._has_missing_values():
            empty = np.isnan(rows.values).all(axis=0)  # A job accepts a constant feature, but not an empty one.
            keys["data.train"] = Matrix(np.where(empty, 0, rows.values) if empty.any() else rows.values).table()
        if weight is not None and not isinstance(weight, str):
            weight = numbers_of("weights", weight, len(y))
            if (weight < 0).any() or not weight.any():
                raise InputError("sample weights must be non-negative and not all zero")
            if self._y_name == "weight" and not isinstance(keys["data.train"], Matrix):
                keys["data.weight.column"] = "sample_weight"
            _attach(keys, "weight", weight)
        return keys, y

    def _has_missing_values(self) -> bool:
        """Report whether the training data is a matrix with NaN. It is trained as a table, which can hold them."""
        return bool(np.isnan(getattr(self, "_means", 0)).any())

    def _is_auto(self) -> bool:
        return getattr(self, "kind", None) == AUTO

    def _continues_matrix_model(self) -> bool:
        """Report whether model.init is a local model whose columns have no names."""
        init = (self.model or {}).get("init")
        return init is not None and os.path.isdir(init) and not Model(init).takes_tables

    def _drafts_matrix(self) -> bool:
        """Report whether the training data is a dense matrix for the kind auto. It is drafted as a table."""
        return self._is_auto() and hasattr(self, "_means")

    def _trains_matrix_as_table(self) -> bool:
        return self._has_missing_values() and not self._is_auto()

    def _fit(
        self, keys: dict[str, Any], labels: Any, kind: str, loss: str | None, classes: dict[Any, Any] | None = None
    ) -> None:
        """Train. `classes` maps those of y to the labels that the model gets."""
        rows = keys.get("data.train")
        aside = (keys.get("data.weight.column"), keys.get("data.group"))
        columns = [name for name in getattr(rows, "column_names", []) if name not in aside]
        target = Target() if labels is None else self._attach_labels(keys, labels, classes or {})
        keys = self._job(keys | self._own_keys(kind, loss), optimizer=self.optimizer)
        if classes and isinstance(weights := keys.get("model.class_weight"), Mapping):
            if unknown := [name for name in weights if name not in classes]:
                raise InputError(f"class_weight: y has no class {unknown[0]!r}")
            keys["model.class_weight"] = {str(classes[name]): weight for name, weight in weights.items()}
        self._detect_text(keys)
        self._detect_vectors(keys)
        self._list_features(keys)
        task = "classification" if is_classifier(self) else "regression"
        self._train(keys, task if kind == AUTO else None)
        self.model_._target = target
        if rows is not None:
            self._importances = Importances(keys["data.train"], columns)

    def _attach_labels(self, keys: dict[str, Any], labels: Any, classes: Mapping[Any, Any]) -> Target:
        """Add the labels to the rows of a job. Their column is not named after a series, which may be computed."""
        _attach(keys, "label", labels)
        recoded = any(name != label or isinstance(name, bool | np.bool_) for name, label in classes.items())
        column = keys.get("data.label.column")
        named = isinstance(self._y_name, str) and self._y_name != column and self._y_name not in self._contents
        moments = None if labels.dtype == object else (labels.mean(), labels.std(), len(labels))
        return Target(column, self._y_name if named else None, classes if recoded else None, moments)

    def _own_keys(self, kind: str, loss: str | None) -> dict[str, Any]:
        return {
            "data.features": self.features,
            "data.holdout": self.holdout,
            "data.split": self.split,
            "data.offset": self.offset,
            "model.kind": None if kind == AUTO else kind,
            "model.gam": True if self.gam or self.kind == GAM else None,
            "model.interactions": self.interactions,
            "model.inference": True if self.inference else None,
            "model.loss": loss,
            "model.l2": self.l2,
            "model.l1": self.l1,
            "model.layers" if kind == "wide_deep" else "model.hidden": self.hidden,
            "model.trees": self.trees,
            "model.leaves": self.leaves,
            "model.depth": self.depth,
            "model.min_rows": self.min_rows,
            "run.epochs": self.epochs,
            "run.tolerance": self.tolerance,
        }

    def _detect_vectors(self, keys: dict[str, Any]) -> None:
        """Name a table's vectors, which a job would leave out of its inferred features. A draft finds them itself."""
        features = keys.get("data.features") or []
        if not self._contents or "model.kind" not in keys or any("ignore" not in feature for feature in features):
            return
        ignored = [str(pattern) for feature in features for pattern in np.atleast_1d(feature["ignore"])]
        names = [name for name in self._contents if not any(fnmatchcase(name, pattern) for pattern in ignored)]
        if vectors := vector_columns(keys["data.train"], names):
            keys["data.read"] = {**dict.fromkeys(vectors, "number"), **keys.get("data.read", {})}

    def _list_features(self, keys: dict[str, Any]) -> None:
        """Set data.features where its default does not suit an estimator."""
        if self._trains_matrix_as_table():
            # As for any matrix, all columns are numeric, and a given penalty applies to their raw units.
            raw = {"model.l1", "model.l2"} & keys.keys() or keys.get("model.kind") == "gbdt"
            scaling = {} if raw else {"transform": ["standardize"]}
            names = column_names(self.n_features_in_)
            keys.setdefault("data.features", [{"numeric": name, **scaling} for name in names])
        elif self._contents and "model.kind" in keys and any(key.startswith("data.text") for key in keys):
            # Beside documents, a job uses the other columns only if it has a list of `ignore`.
            keys.setdefault("data.features", [{"ignore": keys["data.label.column"]}])


def _checked_labels(y: Any) -> Any:
    reject_masked(y)
    y = column_or_1d(collected(y), warn=True)
    if y.dtype == object and column_of("y", y).null_count:
        raise InputError("y has missing values (None or NaN): drop these rows")
    assert_all_finite(y, input_name="y")
    return y


def _attach(keys: dict[str, Any], what: str, cells: Any) -> None:
    """Add the "label" or the "weight" to the rows of a job."""
    rows, key = keys["data.train"], f"data.{what}.column"
    if not isinstance(rows, Matrix):
        keys["data.train"], keys[key] = with_column(rows, keys.get(key, what), cells)
    elif what == "label":
        rows.labels = cells
    else:
        rows.weights = cells
