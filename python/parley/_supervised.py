"""What Classifier and Regressor share: labels, weights and the settings of training."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from numpy.typing import NDArray
from sklearn.utils import assert_all_finite, check_consistent_length, column_or_1d

from ._defaults import suit
from ._errors import InputError
from ._estimator import Estimator
from ._job import nest
from ._matrix import Matrix, numbers_of, refuse_masked
from ._table import column_of, feature_of, with_column
from ._train import measure

# These are the hidden layers of an mlp, for which the command has no default.
HIDDEN = (100,)


@dataclass(repr=False, eq=False, kw_only=True)
class Supervised(Estimator):
    """The parameters of estimators that learn from labels. docs/python.md describes them."""

    l2: float | None = None
    l1: float | None = None
    epochs: int | None = None
    tolerance: float | None = None
    hidden: Sequence[int] | None = None
    features: Sequence[Mapping[str, Any]] | None = None
    optimizer: Mapping[str, Any] | str | None = None

    def _tensor(self, name: str) -> NDArray[Any]:
        if {tensor["name"] for tensor in self.model_.info["tensors"]} != {"weights", "bias"}:
            raise AttributeError(f"a model of kind {self.model_.kind} is not linear: see model_.arrays()")
        if self.model_.takes_tables:
            # Tools of scikit-learn would take weight j for that of column j of the table.
            raise AttributeError("the weights are those of features made of the table: see model_.arrays()")
        return self.model_.arrays()[name].astype(float)

    def _labelled(self, X: Any, y: Any, weight: Any) -> tuple[dict[str, Any], Any]:
        """Begin a fit. Return the keys of the job that name the rows, and the labels if rows are in memory."""
        columns = {"data.label.column": y, "data.weight.column": weight}
        named = {key: name for key, name in columns.items() if isinstance(name, str)}
        keys: dict[str, Any] = self._begin(X, named.values()) | named
        rows = keys.get("data.train")
        if rows is None:
            if any(value is not None for key, value in columns.items() if key not in named):
                raise InputError("with a path, labels and weights are in the files: give the names of their columns")
            return keys, None
        if y is None:
            raise InputError(f"{type(self).__name__} requires y to be passed, but the target y is None")
        if self.data and {"label", "test"} & self.data.keys():
            raise InputError("data.label and data.test are for a path: with rows in memory use y and data.holdout")
        for name in named.values():
            if isinstance(rows, Matrix) or name not in rows.column_names:
                raise InputError(f"X has no column {name!r}")
        if isinstance(y, str):
            keys["data.train"], y = rows.drop_columns(y), rows[y].to_pylist()
        refuse_masked(y)
        y = column_or_1d(y, warn=True)
        if y.dtype == object and column_of("y", y).null_count:
            raise InputError("y has missing values (None or NaN): leave these rows out")
        assert_all_finite(y, input_name="y")
        check_consistent_length(rows.values if isinstance(rows, Matrix) else rows, y)
        if weight is not None and not isinstance(weight, str):
            weight = numbers_of("weights", weight, len(y))
            if (weight < 0).any() or not weight.any():
                raise InputError("weights must not be negative, nor all zero")
            _attach(keys, "weight", weight)
        return keys, y

    def _fit(self, keys: dict[str, Any], labels: Any, kind: str, loss: str | None, outputs: int | None) -> None:
        """Train. `outputs` is the number of units in the last layer of an mlp, if it is known."""
        if labels is not None:
            _attach(keys, "label", labels)
        own = {
            "data.features": self.features,
            "model.kind": kind,
            "model.loss": loss,
            "model.l2": self.l2,
            "model.l1": self.l1,
            "model.layers": self.hidden,
            "run.epochs": self.epochs,
            "run.tolerance": self.tolerance,
        }
        keys = self._job(keys | own, optimizer=self.optimizer)
        self._keep_columns_beside_text(keys)
        if kind == "mlp" and "layers" not in (self.model or {}):
            keys["model.layers"] = _layers(keys, HIDDEN if self.hidden is None else self.hidden, outputs)
        if labels is not None:
            suit(keys, len(labels))
        self._train(keys)

    def _keep_columns_beside_text(self, keys: dict[str, Any]) -> None:
        """List the other columns of a table. Beside documents, a job has only the features that it lists."""
        field, listed = keys.get("data.text.field", keys.get("data.text")), keys.get("data.features", [])
        if field is None and any(key.startswith("data.text.") for key in keys):
            field = "text"
        if field is None or any("ignore" not in feature for feature in listed):
            return
        roles = ("data.weight", "data.weight.column", "data.exposure", "data.exposure.column")
        taken = {field, *map(keys.get, roles), *(feature["ignore"] for feature in listed)}
        if others := [name for name in self._contents if name not in taken]:
            keys["data.features"] = [feature_of(name, keys["data.train"][name]) for name in others]


def _attach(keys: dict[str, Any], what: str, cells: Any) -> None:
    """Add the "label" or the "weight" to the rows of a job."""
    rows, key = keys["data.train"], f"data.{what}.column"
    if not isinstance(rows, Matrix):
        keys["data.train"], keys[key] = with_column(rows, keys.get(key, what), cells)
    elif what == "label":
        rows.labels = cells
    else:
        rows.weights = cells


def _layers(keys: Mapping[str, Any], hidden: Sequence[int], outputs: int | None) -> list[int]:
    """Return all layers of an mlp. Only the command knows how many columns it makes of a table or a file."""
    rows = keys.get("data.train")
    if isinstance(rows, Matrix) and outputs and not any(key.startswith("data.hash") for key in keys):
        return [rows.values.shape[1], *hidden, outputs]
    guess = [1, *hidden, outputs or 2]
    try:
        columns, classes = measure(nest({**keys, "model.layers": guess, "output": "unused"}))
    except InputError:
        return guess  # Training refuses the job too, and its message names the bad rows.
    return [columns, *hidden, outputs or classes]
