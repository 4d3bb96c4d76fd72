"""The base of all estimators: it validates input as scikit-learn does, and builds a job from the parameters."""

import functools
import numbers
import os
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Self

import numpy as np
import pyarrow as pa
import scipy.sparse
from sklearn.base import BaseEstimator
from sklearn.utils import check_random_state
from sklearn.utils.validation import check_is_fitted, validate_data

from ._errors import InputError, warn
from ._job import Draft, flatten, nest
from ._matrix import Matrix, plain_row, reject_masked
from ._messages import naming
from ._model import Model
from ._scratch import StrPath
from ._table import (
    column_of,
    content_of,
    content_of_type,
    fields_of,
    is_dicts,
    is_documents,
    is_table,
    table_of,
    table_of_cells,
)
from ._text import text_columns
from ._train import SCHEDULER, train
from ._unknown import advice_for

# The parameters that are dicts of job keys.
SECTIONS = ("data", "model", "optimizer", "run")


# A dataclass has the __init__ that scikit-learn asks for: one that only stores its arguments.
@dataclass(repr=False, eq=False, kw_only=True)
class Estimator(BaseEstimator):  # type: ignore[misc]
    """The parameters common to all estimators. docs/guides/python.md describes them."""

    text: str | Sequence[str] | None = None
    data: Mapping[str, Any] | None = None
    model: Mapping[str, Any] | None = None
    run: Mapping[str, Any] | None = None
    cluster: str | None = None
    hosts: str | Sequence[str] | None = None
    shared: StrPath | None = None
    random_state: int | np.random.RandomState | np.random.Generator | None = None
    time_limit: float | str | timedelta | None = None
    n_jobs: int | None = None
    verbose: bool | int = False

    @property
    def model_(self) -> Model:
        """The trained model."""
        if not self.__sklearn_is_fitted__():
            check_is_fitted(self)
        return self.run_.model

    @classmethod
    @functools.cache
    def _get_param_names(cls) -> list[str]:
        """Return the names of the parameters. Finding them takes a tenth of a small fit."""
        return list(super()._get_param_names())

    def get_params(self, deep: bool = True) -> dict[str, Any]:
        """Return the parameters. With `deep` they include the keys of the sections, such as `model__rank`."""
        params: dict[str, Any] = super().get_params(deep)
        sections = {name: params[name] for name in SECTIONS if deep and name in params}
        return params | {key.replace(".", "__"): value for key, value in flatten(sections)}

    def set_params(self, **params: Any) -> Self:
        """Set parameters, or single job keys: `model__rank=4` sets `model.rank`, and keeps the rest of `model`."""
        sections = tuple(f"{name}__" for name in SECTIONS if hasattr(self, name))
        known = self._get_param_names()
        for name in params:
            if name.partition("__")[0] not in known:
                name = name.partition("__")[0]
                advice = advice_for(name, known, known)
                raise InputError(f"Invalid parameter {name!r} for estimator {type(self).__name__}: {advice}")
        super().set_params(**{name: value for name, value in params.items() if not name.startswith(sections)})
        for name, value in params.items():
            if name.startswith(sections):
                section, *path = name.split("__")
                before = getattr(self, section)
                before = {"kind": before} if section == "optimizer" and isinstance(before, str) else before
                setattr(self, section, _with_key(before, path, value))
        return self

    def __sklearn_is_fitted__(self) -> bool:
        return hasattr(self, "run_")

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.input_tags.sparse = True
        return tags

    def _forget(self, non_features: Collection[str] = ()) -> None:
        """Discard an earlier fit."""
        for name in ("run_", "classes_", "n_features_in_", "feature_names_in_", "_means", "_importances"):
            self.__dict__.pop(name, None)
        self._aside = set(non_features)
        self._contents: dict[str, str | None] = {}

    def _begin(self, X: Any, non_features: Collection[str] = (), as_matrix: bool = False) -> dict[str, Any]:
        """Discard an earlier fit, record the columns of X, and return the job keys that describe X.

        `non_features` are the columns of a table that are not features.
        """
        self._forget(non_features)
        keys: dict[str, Any] = {"data.text.field": self.text if self.text is not None and len(self.text) else None}
        if isinstance(X, str | os.PathLike):
            return keys | {"data.train.path": X}
        if is_documents(X):
            field = self._text_field()
            return {"data.text.field": field, "data.train": pa.table({field: column_of(field, X)})}
        if as_matrix or not is_table(X):
            if keys["data.text.field"] is not None:
                raise InputError("text names a text column, but X is numeric only")
            return keys | {"data.train": Matrix(self._matrix(X, reset=True))}
        table = table_of(X)
        self._contents = {name: content_of(table[name]) for name in self._features(table, reset=True)}
        return keys | {"data.train": table}

    def _text_field(self) -> str:
        """Return the name of the column that documents become."""
        field = self.text or "text"
        if not isinstance(field, str):
            raise InputError("text lists columns, but X is a list of documents: pass a table")
        return field

    def _job(self, own: Mapping[str, Any], **more: Any) -> dict[str, Any]:
        """Merge the job keys derived from parameters and data with those of the section dicts."""
        seed = self.random_state
        if isinstance(seed, np.random.Generator):
            seed = int(seed.integers(2**31))
        elif seed is not None and not isinstance(seed, numbers.Integral):
            seed = check_random_state(seed).randint(2**31)
        own = {**own, "run.seed": seed, "run.time_limit": _duration(self.time_limit)}
        keys = {key: value for key, value in own.items() if value is not None}
        for key, value in flatten({"data": self.data, "model": self.model, "run": self.run, **more}):
            if value is None:
                continue
            for other in keys:
                if f"{key}.".startswith(f"{other}.") or other.startswith(f"{key}."):
                    source = self._parameter_names().get(other, "a parameter or an argument of fit")
                    raise InputError(f"{key} is given twice: {source} already sets {other}")
            keys[key] = value
        local = self.cluster is None and self.hosts is None
        if local and not any(key.startswith(("run.checkpoint", "run.stop")) for key in keys):
            keys["run.checkpoint"] = "off"  # A temporary output cannot be resumed.
        return keys

    def _parameter_names(self) -> dict[str, str]:
        """Return the parameter or argument that stands for each job key. Most are named like their keys."""
        names = {f"{section}.{name}": name for section in ("data", "model", "run") for name in self._get_param_names()}
        return names | {"run.seed": "random_state", "model.topics": "n_components", "data.text.field": "text"}

    def _documents(self, keys: Mapping[str, Any]) -> list[str]:
        """Return a table's columns of documents, or none if the job says what its features are."""
        chosen = ("data.text", "data.text.field", "data.features", "model.inference", "model.init")
        if not self._contents or any(keys.get(key) for key in chosen):
            return []
        if keys.get("model.kind") in ("gbdt", None):  # Trees take no text, and a draft finds it by itself.
            return []
        split = nest(keys)["data"].get("split")
        taken = {*keys.get("data.read", ()), *(split.values() if isinstance(split, Mapping) else ())}
        return text_columns(keys["data.train"], [name for name in self._contents if name not in taken])

    def _name_documents(self, keys: dict[str, Any]) -> None:
        """Complete data.text with the columns of documents, unless `text` has chosen."""
        if self.text is None and (found := self._documents(keys)):
            keys["data.text.field"] = found

    def _train(self, keys: Mapping[str, Any], task: str | None = None) -> None:
        """Run the job with these keys or, with a `task`, the one that the command drafts from them."""
        if self.cluster == SCHEDULER:
            raise InputError("with env:// only rank 0 gets a model, so the others cannot be fitted: use parley.train")
        job = nest(keys) if task is None else Draft(nest(keys), task)
        progress = (self.verbose or 0) > 0  # LightGBM is silenced with -1.
        # A key that the user has written into a section keeps its name.
        written = [f"{key}." for key, _ in flatten({name: getattr(self, name, None) for name in SECTIONS})]
        names = self._parameter_names()
        names = {key: name for key, name in names.items() if not any(own.startswith(f"{key}.") for own in written)}
        with naming(names):
            self.run_ = train(
                job, cluster=self.cluster, hosts=self.hosts, shared=self.shared, progress=progress, n_jobs=self.n_jobs
            )
        for decision in self.run_.report.get("decisions") or []:
            if _is_surprising(decision, keys):
                warn("column {column}: {as}: {why}".format_map(decision))

    def _rows(self, X: Any) -> Any:
        """Validate X against the training data, and return it in the form that the model expects."""
        if isinstance(X, str | os.PathLike) or not hasattr(self, "n_features_in_"):
            return X
        if is_dicts(X):
            X = self._in_order(table_of(X))
        if not self._contents:
            return self._matrix(X, reset=False)
        if is_table(X):
            table = table_of(X)
            self._features(table, reset=False)
        elif is_documents(X):
            return X
        else:
            reject_masked(X)
            kind = None if isinstance(X, np.ndarray) else object
            plain = kind is None and plain_row(X, allow_nan=True) is not None
            cells = validate_data(self, X, reset=False, skip_check_array=plain, dtype=kind, ensure_all_finite=False)
            table = table_of_cells(list(self._contents), cells)
        self._check_types(table)
        return table

    def _check_types(self, table: pa.Table) -> None:
        """Reject changed types: 1 instead of True, or 2138 instead of "02138", would be an unseen category."""
        names, types = fields_of(table)
        for name, now in zip(names, map(content_of_type, types), strict=True):
            before = self._contents.get(name) or now
            # Pickles of earlier releases have the unit too, as in duration[s], and the type of a list's elements.
            outdated = before.startswith("duration[") or "list<" in before
            if now != before and content_of(table[name]) and not outdated:
                raise InputError(f"column {name!r} has {now}, but it had {before} in fit: convert it")

    def _in_order(self, table: pa.Table) -> pa.Table:
        """Put the columns of dicts in the order of the training data. Unknown ones come last."""
        if not hasattr(self, "feature_names_in_"):
            raise InputError("X had no column names in fit: pass a matrix with the columns in training order")
        names, _ = fields_of(table)
        if list(names) == self.feature_names_in_.tolist():
            return table
        position = {name: j for j, name in enumerate(self.feature_names_in_)}
        return table.select(sorted(names, key=lambda name: position.get(name, len(position))))

    def _matrix(self, X: Any, reset: bool, allow_nan: bool = False) -> Any:
        reject_masked(X)
        X = table_of(X) if is_table(X) else X
        allow_nan = allow_nan and not scipy.sparse.issparse(X)
        if reset or (values := self._plain_row(X, allow_nan)) is None:
            finite = "allow-nan" if allow_nan else True
            if not reset and hasattr(self, "run_") and not self.model_.takes_tables:
                finite = False  # A Matrix checks its values where it copies them, which saves a pass.
            values = validate_data(self, X, reset=reset, accept_sparse="csr", ensure_all_finite=finite)
        # scikit-learn compares column names only if they are strings.
        numbered = [] if is_table(X) else list(getattr(X, "columns", []))
        if reset:
            self._numbered = numbered
        elif numbered and self._numbered and numbered != self._numbered:
            raise InputError("X must have the same columns as in fit, in the same order")
        return values

    def _plain_row(self, X: Any, allow_nan: bool) -> Any:
        """Return one row of a matrix if scikit-learn's slow validation would not object to it, or None."""
        names = X.schema.names if isinstance(X, pa.Table) and len(X) == 1 else []
        if names != list(getattr(self, "feature_names_in_", [])):
            return None
        row = plain_row([[column[0].as_py() for column in X.columns]] if names else X, allow_nan)
        return row if row is not None and row.shape[1] == self.n_features_in_ else None

    def _features(self, table: pa.Table, reset: bool) -> list[str]:
        """Record or validate the names of the feature columns, and return them."""
        names = [name for name in fields_of(table)[0] if name not in self._aside]
        if reset or names != list(self._contents):
            validate_data(self, table.select(names), reset=reset, skip_check_array=True)
        return names


def _duration(limit: Any) -> Any:
    """Return seconds or a timedelta as a job writes them. The job checks all other values."""
    seconds = limit.total_seconds() if isinstance(limit, timedelta) else limit
    return f"{float(seconds):.3f}s" if isinstance(seconds, numbers.Real) else seconds


def _with_key(section: Any, path: Sequence[str], value: Any) -> Any:
    """Return a copy of nested dicts in which a key is set. Other estimators may share the original."""
    if not path:
        return value
    if section is not None and not isinstance(section, Mapping):
        raise InputError(f"cannot set {path[0]} within {section!r}: give that section as a dict")
    section = section or {}
    return {**section, path[0]: _with_key(section.get(path[0]), path[1:], value)}


def _is_surprising(decision: Mapping[str, Any], keys: Mapping[str, Any]) -> bool:
    """Report whether the command has a remark on a column that says more than its type or the job does."""
    name, table = decision.get("column"), keys.get("data.train")
    if name is None or decision["as"] in ("time", "text") or name in keys.get("data.read", {}):
        return False
    if decision.get("expected"):
        return False
    return not (isinstance(table, pa.Table) and name in table.column_names and pa.types.is_dictionary(table[name].type))
