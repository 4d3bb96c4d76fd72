"""The base of Classifier, Regressor and Ranker: labels, sample weights and training parameters."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

import numpy as np
from numpy.typing import NDArray
from sklearn.base import is_classifier
from sklearn.utils import check_consistent_length
from sklearn.utils.validation import check_is_fitted

from ._boosting import LIGHTGBM_KEYS, TREE_PARAMETERS, boosting_keys, check_other_kind, has_trees
from ._coefficients import Coefficients, coefficients
from ._curves import ByMetric, curves_of, job_metric
from ._errors import InputError, warn
from ._estimator import Estimator
from ._evaluation import Target
from ._importance import Importances
from ._job import nest
from ._kinds import AUTO, GAM
from ._labels import checked_labels
from ._matrix import Matrix, column_names, numbers_of
from ._model import Model
from ._shap import contributions
from ._table import is_table, table_of, with_column
from ._validation import Validation

# The reason that the report gives for a column which data.features does not name.
UNLISTED = "not in data.features, so ignored"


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
    split: Mapping[str, str] | str | None = None
    offset: str | None = None
    inference: bool = False
    gam: bool = False
    interactions: int | str | None = None
    # LightGBM's names. A pickle from before a parameter existed finds its default in the class.
    n_estimators: int | None = None
    learning_rate: float | None = None
    num_leaves: int | None = None
    max_depth: int | None = None
    min_child_samples: int | None = None
    subsample: float | None = None
    colsample_bytree: float | None = None
    reg_lambda: float | None = None
    early_stopping_rounds: int | None = None
    monotone_constraints: Sequence[int] | Mapping[Any, int] | None = None

    _default_kind: ClassVar[str]

    @property
    def _kind(self) -> str:
        """The parameter `kind`. Without it, any parameter of trees asks for trees."""
        if self.kind is not None:
            return str(self.kind)
        return "gbdt" if self._tree_parameters() else self._default_kind

    def _tree_parameters(self) -> dict[str, Any]:
        return {name: value for name in TREE_PARAMETERS if (value := getattr(self, name)) is not None}

    @property
    def evals_result_(self) -> dict[str, ByMetric]:
        """The metrics of `eval_set` or `holdout` after each iteration, as in `evals_result_["valid_0"]["auc"]`."""
        check_is_fitted(self)
        events = self.run_.events() if getattr(self, "_validates_each_epoch", True) else []
        curves = curves_of(events, getattr(self, "_eval_metrics", ()))
        if not curves:  # Without early stopping, other kinds than trees skip epochs, which a list cannot show.
            curves.update({name: [score] for name, score in self.best_score_.get("valid_0", {}).items()})
        return {"valid_0": curves} if curves else {}

    @property
    def best_iteration_(self) -> int:
        """The number of boosting iterations in the model. With early stopping, the last of them was the best."""
        if self.model_.kind != "gbdt":
            raise AttributeError(f'best_iteration_ is for boosted trees, not {self.model_.kind}: fit with kind="gbdt"')
        return int(self.run_.report.get("trees", 0))

    @property
    def best_score_(self) -> dict[str, ByMetric]:
        """The model's metrics on `eval_set` or `holdout`, as in `best_score_["valid_0"]["auc"]`."""
        check_is_fitted(self)
        scores = ByMetric(self.run_.metrics.get("test") or self.run_.metrics.get("holdout") or {})
        if "accuracy" in scores:
            scores["error"] = 1 - scores["accuracy"]
        return {"valid_0": scores} if scores else {}

    def summary(self, *, robust: bool | None = None, confidence: float = 0.95) -> Any:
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
        """Validate a matrix, and record the means of a dense training matrix."""
        values = super()._matrix(X, reset, allow_nan)
        if reset and isinstance(values, np.ndarray):
            self._means = values.mean(axis=0, dtype=float)
        return values

    def _rows(self, X: Any) -> Any:
        rows = super()._rows(X)
        return rows if self.model_.takes_tables else self._imputed(rows)

    def _imputed(self, rows: Any) -> Any:
        """Replace NaN by the means of the training matrix, for a model of a matrix, which has no missing values."""
        if isinstance(rows, np.ndarray) and hasattr(self, "_means") and np.isnan(rows.min()):
            return np.where(np.isnan(rows), self._means, rows)
        return rows

    def _columns(self) -> list[str]:
        """Return the names of the feature columns of X in fit. They are unknown for a path."""
        return list(self._contents) or column_names(getattr(self, "n_features_in_", 0))

    def _contributions(self, X: Any) -> NDArray[np.float64]:
        """Return the result of `predict` with pred_contrib."""
        model, rows = self.model_, self._rows(X)
        columns = table_of(rows).column_names if is_table(rows) else self._columns()
        if not columns and model.takes_tables:
            raise InputError(
                "pred_contrib has a value for each column of X: pass a table, or use parley predict --shap"
            )
        return contributions(model, rows, columns)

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
            raise InputError("data.label and data.test require a path: with data in memory use y and eval_set")
        for name in named.values():
            if isinstance(rows, Matrix) or name not in rows.column_names:
                raise InputError(f"X has no column {name!r}")
        self._y_name = y if isinstance(y, str) else getattr(y, "name", None)
        if isinstance(y, str):
            keys["data.train"], y = rows.drop_columns(y), rows[y].to_pylist()
        y = checked_labels(y)
        check_consistent_length(rows.values if isinstance(rows, Matrix) else rows, y)
        chooses = isinstance(rows, Matrix) and self._is_auto() and not self._continues_matrix_model()
        if chooses and self._drafts_matrix():
            keys["data.train"] = rows.table()
        elif chooses and not self._tree_parameters():
            warn("auto compares no models on a sparse matrix, and is linear by default: pass X.toarray() or a kind")
        elif self._has_missing_values():
            empty = np.isnan(rows.values).all(axis=0)  # A job accepts a constant feature, but not an empty one.
            keys["data.train"] = Matrix(np.where(empty, 0, rows.values) if empty.any() else rows.values).table()
        elif isinstance(rows, Matrix) and self.monotone_constraints is not None:  # They need columns with names.
            keys["data.train"] = rows.table()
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
        constrained = self.monotone_constraints is not None and hasattr(self, "n_features_in_") and not self._contents
        return (constrained or self._has_missing_values()) and not self._drafts_matrix()

    def _fit(
        self,
        keys: dict[str, Any],
        labels: Any,
        kind: str,
        loss: str | None,
        validation: Validation,
        classes: dict[Any, Any] | None = None,
    ) -> None:
        """Train. `classes` maps those of y to the labels that the model gets."""
        rows = keys.get("data.train")
        aside = (keys.get("data.weight.column"), keys.get("data.group"))
        columns = [name for name in getattr(rows, "column_names", []) if name not in aside]
        target = Target() if labels is None else self._attach_labels(keys, labels, classes or {})
        if validation.X is not None:
            keys["data.test"] = self._validation_rows(validation, keys, classes)
        keys |= self._own_keys(kind, loss)
        self._add_tree_keys(keys, kind)
        optimizer = {"kind": self.optimizer} if isinstance(self.optimizer, str) else self.optimizer
        keys = self._job(keys, optimizer=optimizer)
        self._complete_tree_keys(keys, kind)
        validation.add_metrics(keys, drafted=kind == AUTO)
        if classes and isinstance(weights := keys.get("model.class_weight"), Mapping):
            if unknown := [name for name in weights if name not in classes]:
                raise InputError(f"class_weight: y has no class {unknown[0]!r}")
            keys["model.class_weight"] = {str(classes[name]): weight for name, weight in weights.items()}
        self._choose_text(keys)
        self._list_features(keys)
        task = "classification" if is_classifier(self) else "regression"
        self._train(keys, task if kind == AUTO else None)
        self._record_metrics(validation.metrics, keys)
        self._warn_of_unlisted(keys)
        self.model_._target = target
        if rows is not None:
            self._importances = Importances(keys["data.train"], columns)

    def _validation_rows(self, validation: Validation, keys: Mapping[str, Any], classes: Any) -> Any:
        """Return data.test. Its rows are checked against X like those of a prediction."""
        if self.holdout is not None:
            raise InputError("eval_set and holdout both give validation rows: remove one of them")
        try:
            if "data.train" not in keys:
                return validation.path(keys)
            rows = super()._rows(validation.X)
            rows = self._imputed(rows) if isinstance(keys["data.train"], Matrix) else rows
            return validation.like_training(rows, keys, classes)
        except ValueError as error:
            raise InputError(f"eval_set: {error}") from None

    def _add_tree_keys(self, keys: dict[str, Any], kind: str) -> None:
        """Add the job keys of the parameters that have LightGBM's names."""
        given = self._tree_parameters()
        if kind not in ("gbdt", AUTO):
            check_other_kind(given, self._kind)
        for name, key in LIGHTGBM_KEYS.items():
            if name in given and keys.get(key) is not None:
                raise InputError(f"{name} is an alias of {key.removeprefix('model.')}: pass only one of them")
        keys |= boosting_keys(given, self._columns())

    def _complete_tree_keys(self, keys: dict[str, Any], kind: str) -> None:
        """Add the keys that make the tree parameters take effect, unless the user has set them."""
        if kind == AUTO and self._tree_parameters():
            # A draft tries only the kinds that accept all its keys, and other kinds have a rate and an l2 too.
            keys.setdefault("model.trees", "auto")
        constrained = keys.get("model.monotone", {})
        for name in constrained:
            if self._contents.get(name, "numbers") not in ("numbers", "durations", "bool"):
                raise InputError(f"monotone_constraints: column {name!r} is not numeric: convert it, or give it 0")
            if self._contents.get(name) == "bool":  # A model of the numbers 0 and 1 reads booleans too.
                for key in {"data.train", "data.test"} & keys.keys():
                    table = keys[key]
                    keys[key] = table.set_column(table.column_names.index(name), name, table[name].cast("int8"))
        listed = any("ignore" not in feature for feature in keys.get("data.features") or [])
        if constrained and not listed and not self._trains_matrix_as_table():  # Integers might be taken for codes.
            keys["data.read"] = {**dict.fromkeys(constrained, "number"), **keys.get("data.read", {})}

    def _record_metrics(self, metrics: list[str], keys: Mapping[str, Any]) -> None:
        """Remember eval_metric. Only the result shows which metrics the model has, since the data decides its loss."""
        self._eval_metrics = metrics
        self._validates_each_epoch = "trees" in self.run_.report or any(key.startswith("run.stop") for key in keys)
        measured = self.best_score_.get("valid_0", ())
        for name in metrics:
            if job_metric(name) not in measured:
                warn(f"eval_metric: {name} is not defined for this model and these rows: use {', '.join(measured)}")
            elif not has_trees(keys) and not (
                self._validates_each_epoch and name in curves_of(self.run_.events(), metrics)
            ):
                warn(f'eval_metric: only the final model has {name}, in best_score_: for a curve, set kind="gbdt"')

    def _warn_of_unlisted(self, keys: Mapping[str, Any]) -> None:
        """Name the columns that `features` leaves out. An entry for one column is easily taken to keep the others."""
        if self.features is None:
            return
        split = nest(keys)["data"].get("split")
        taken = list(split.values()) if isinstance(split, Mapping) else []
        decisions = self.run_.report.get("decisions") or []
        names = [d["column"] for d in decisions if d["why"] == UNLISTED and d["column"] not in taken]
        if not names:
            return
        listed = ", ".join(names[:20]) + (f" and {len(names) - 20} more" if len(names) > 20 else "")
        text = f"features leaves out the columns {listed}: list them too, or drop them from X"
        if self.model_.kind == "gbdt" and any("monotone" in feature for feature in self.features):
            text += "; monotone_constraints keeps all columns"
        warn(text, "unlisted_columns")

    def _parameter_names(self) -> dict[str, str]:
        names = super()._parameter_names()
        given = {name for name in self._get_param_names() if getattr(self, name) is not None}
        for name, key in LIGHTGBM_KEYS.items():
            if name in given or (self._kind == "gbdt" and names.get(key) not in given):
                names[key] = name
        arguments = {"data.test": "eval_set", "run.stop.metric": "eval_metric", "data.group": "group"}
        return names | arguments | {"run.stop": "early_stopping_rounds"}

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

    def _choose_text(self, keys: dict[str, Any]) -> None:
        """Leave it to the job to find documents, unless they have settings of their own or `text=[]` rules them out."""
        if any(key.startswith("data.text.") for key in keys):
            self._name_documents(keys)
        elif self.text is not None and (found := self._documents(keys)):
            keys["data.read"] = {**keys.get("data.read", {}), **dict.fromkeys(found, "category")}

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


def _attach(keys: dict[str, Any], what: str, cells: Any) -> None:
    """Add the "label" or the "weight" to the rows of a job."""
    rows, key = keys["data.train"], f"data.{what}.column"
    if not isinstance(rows, Matrix):
        keys["data.train"], keys[key] = with_column(rows, keys.get(key, what), cells)
    elif what == "label":
        rows.labels = cells
    else:
        rows.weights = cells
