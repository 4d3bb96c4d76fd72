"""The base of all estimators: it validates input as scikit-learn does, and builds a job from the parameters."""

import numbers
import os
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import pyarrow as pa
from sklearn.base import BaseEstimator
from sklearn.utils import check_random_state
from sklearn.utils.validation import check_is_fitted, validate_data

from ._errors import InputError, warn
from ._job import flatten, nest
from ._matrix import Matrix, reject_masked
from ._model import Model
from ._scratch import StrPath
from ._table import column_of, content_of, is_documents, is_table, table_of
from ._train import train

# Remarks on a column that begin like this only repeat its type or the job, or lose no information.
UNSURPRISING = (
    "all other cells are numbers",
    "data.features says so",
    "not in data.features",
    "not selected",
    "it is the column of data.split.group",
    "constant in the training data",
)


# A dataclass has the __init__ that scikit-learn asks for: one that only stores its arguments.
@dataclass(repr=False, eq=False, kw_only=True)
class Estimator(BaseEstimator):  # type: ignore[misc]
    """The parameters common to all estimators. docs/python.md describes them."""

    text: str | Sequence[str] | None = None
    data: Mapping[str, Any] | None = None
    model: Mapping[str, Any] | None = None
    run: Mapping[str, Any] | None = None
    cluster: str | None = None
    shared: StrPath | None = None
    random_state: int | np.random.RandomState | None = None
    verbose: bool = False

    @property
    def model_(self) -> Model:
        """The trained model."""
        check_is_fitted(self)
        return self.run_.model

    def __sklearn_is_fitted__(self) -> bool:
        return hasattr(self, "run_")

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.input_tags.sparse = True
        return tags

    def _begin(self, X: Any, non_features: Collection[str] = (), as_matrix: bool = False) -> dict[str, Any]:
        """Discard an earlier fit, record the columns of X, and return the job keys that describe X.

        `non_features` are the columns of a table that are not features.
        """
        for name in ("run_", "classes_", "n_features_in_", "feature_names_in_"):
            self.__dict__.pop(name, None)
        self._aside = set(non_features)
        self._contents: dict[str, str | None] = {}
        keys: dict[str, Any] = {"data.text.field": self.text}
        if isinstance(X, str | os.PathLike):
            return keys | {"data.train.path": X}
        if is_documents(X):
            field = self.text or "text"
            if not isinstance(field, str):
                raise InputError("text lists columns, but X is a list of documents: pass a table")
            return {"data.text.field": field, "data.train": pa.table({field: column_of(field, X)})}
        if as_matrix or not is_table(X):
            if self.text is not None:
                raise InputError("text names a text column, but X is numeric only")
            return keys | {"data.train": Matrix(self._matrix(X, reset=True))}
        table = table_of(X)
        self._contents = {name: content_of(table[name]) for name in self._features(table, reset=True)}
        return keys | {"data.train": table}

    def _job(self, own: Mapping[str, Any], **more: Any) -> dict[str, Any]:
        """Merge the job keys derived from parameters and data with those of the section dicts."""
        seed = self.random_state
        if seed is not None and not isinstance(seed, numbers.Integral):
            seed = check_random_state(seed).randint(2**31)
        keys = {key: value for key, value in {**own, "run.seed": seed}.items() if value is not None}
        for key, value in flatten({"data": self.data, "model": self.model, "run": self.run, **more}):
            if value is None:
                continue
            for other in keys:
                if f"{key}.".startswith(f"{other}.") or other.startswith(f"{key}."):
                    raise InputError(f"{key} is given twice: a parameter or an argument of fit already sets {other}")
            keys[key] = value
        if self.cluster is None and not any(key.startswith(("run.checkpoint", "run.stop")) for key in keys):
            keys["run.checkpoint"] = "off"  # A temporary output cannot be resumed.
        return keys

    def _train(self, keys: Mapping[str, Any]) -> None:
        self.run_ = train(nest(keys), cluster=self.cluster, shared=self.shared, progress=bool(self.verbose))
        for decision in self.run_.report.get("decisions") or []:
            if _is_surprising(decision, keys):
                warn("column {column}: {as}: {why}".format_map(decision))

    def _rows(self, X: Any) -> Any:
        """Validate X against the training data, and return it in the form that the model expects."""
        check_is_fitted(self)
        if isinstance(X, str | os.PathLike) or not hasattr(self, "n_features_in_"):
            return X
        if not self.model_.takes_tables:
            return self._matrix(X, reset=False)
        if is_documents(X):
            return X
        if is_table(X):
            table = table_of(X)
            self._features(table, reset=False)
        else:
            reject_masked(X)
            kind = None if isinstance(X, np.ndarray) else object
            cells = validate_data(self, X, reset=False, dtype=kind, ensure_all_finite=False)
            table = pa.table({name: column_of(name, cells[:, i]) for i, name in enumerate(self._contents)})
        for name, before in self._contents.items():
            # 1 instead of True, or 2138 instead of "02138", would be an unseen category.
            if before and (now := content_of(table[name])) and now != before:
                raise InputError(f"column {name!r} has {now}, but it had {before} in fit: convert it")
        return table

    def _matrix(self, X: Any, reset: bool) -> Any:
        reject_masked(X)
        values = validate_data(self, table_of(X) if is_table(X) else X, reset=reset, accept_sparse="csr")
        # scikit-learn compares column names only if they are strings.
        numbered = [] if is_table(X) else list(getattr(X, "columns", []))
        if reset:
            self._numbered = numbered
        elif numbered and self._numbered and numbered != self._numbered:
            raise InputError("X must have the same columns as in fit, in the same order")
        return values

    def _features(self, table: pa.Table, reset: bool) -> list[str]:
        """Record or validate the names of the feature columns, and return them."""
        names = [name for name in table.column_names if name not in self._aside]
        validate_data(self, table.select(names), reset=reset, skip_check_array=True)
        return names


def _is_surprising(decision: Mapping[str, Any], keys: Mapping[str, Any]) -> bool:
    """Report whether the command has a remark on a column that says more than its type or the job does."""
    name, table = decision.get("column"), keys.get("data.train")
    if name is None or decision["as"] == "time" or name in keys.get("data.read", {}):
        return False
    if decision["why"].startswith(UNSURPRISING):
        return False
    return not (isinstance(table, pa.Table) and name in table.column_names and pa.types.is_dictionary(table[name].type))
