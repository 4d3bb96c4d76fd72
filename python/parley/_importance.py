"""The importance of each input column of an estimator."""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from . import _command
from ._inputs import Rows, source_of
from ._matrix import Matrix
from ._model import Model
from ._table import sample_positions, size_of, take_rows

# The sample has as many rows within these bounds as fit into SAMPLE_BYTES.
MIN_ROWS, MAX_ROWS = 500, 20_000
SAMPLE_BYTES = 1 << 20
# Of a wider matrix, the command shuffles only some columns.
MAX_COLUMNS = 1000
# What joins the names of crossed features, and of the pairs of an additive model.
CROSS = re.compile(" ?\N{MULTIPLICATION SIGN} ?")


class Importances:
    """Computes the importances on first use. Until then it has a sample of the training rows, which is not pickled."""

    def __init__(self, rows: Any, columns: Sequence[str]) -> None:
        """`rows` is the training table or Matrix, with its labels. `columns` names the features of a table."""
        self._columns = columns
        self._shares: NDArray[np.float64] | None = None
        self._sample: Any = None
        count = min(max(SAMPLE_BYTES * len(rows) // max(size_of(rows), 1), MIN_ROWS), MAX_ROWS)
        if not isinstance(rows, Matrix):
            self._sample = take_rows(rows, sample_positions(len(rows), count))
        elif rows.values.shape[1] <= MAX_COLUMNS:
            self._sample = rows.take(sample_positions(len(rows), count))

    def __getstate__(self) -> dict[str, Any]:
        return self.__dict__ | {"_sample": None}

    def __deepcopy__(self, memo: object) -> Importances:
        return self

    def shares(self, model: Model) -> NDArray[np.float64]:
        """Return the share of each column. They sum to 1, unless the model relies on no column."""
        sample = self._sample
        if self._shares is None:
            columns = self._columns or [str(j + 1) for j in range(model.info["columns"])]
            found = _stored(model, columns) or _permuted(model, sample)
            values = np.array([max(found.get(name, 0.0), 0.0) for name in columns])
            self._shares, self._sample = values / (values.sum() or 1), None
        return self._shares.copy()


def _stored(model: Model, columns: Sequence[str]) -> dict[str, float] | None:
    """Return the importances that a model stores, by column, or None if they do not account for all its features."""
    shown = model._show()
    ranked = [(entry["feature"], entry["importance"]) for entry in shown.get("importances", [])]
    if model.takes_tables:  # Of a matrix, only the columns with curves have effects.
        ranked = ranked or [(effect["name"], effect["importance"]) for effect in shown.get("effects", [])]
    if not ranked or model._inputs.texts:
        return None
    totals = dict.fromkeys(columns, 0.0)
    for feature, importance in ranked:
        parts = [feature] if feature in totals else CROSS.split(feature)
        for part in parts:
            name = part if part in totals else part.rpartition(".")[0]  # as in sold.weekday
            if name not in totals:
                return None
            totals[name] += importance / len(parts)
    return totals


def _permuted(model: Model, sample: Any) -> Mapping[str, float]:
    """Return how much the loss of the sample rises when each column is shuffled."""
    if sample is None:
        raise AttributeError(
            "feature_importances_ of this model needs training rows, which are not kept in a pickle, "
            f"or of a matrix with over {MAX_COLUMNS} columns: use model_.evaluate(X, y, importance=True)"
        )
    with model._on_disk() as scratch:
        source = source_of(Rows(sample, zero_based=False, durations=True), scratch)
        # Training may have skipped bad rows, and has issued the warnings about the data.
        flags = ("--json", "--importance", f"--max-bad-rows={len(sample)}")
        output = _command.run("evaluate", *flags, scratch, source, scratch=scratch, on_warning=lambda _: None)
    return {entry["column"]: entry["importance"] for entry in json.loads(output).get("importance", [])}
