"""The result of `parley evaluate`."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

from . import _command
from ._errors import UNMET, InputError, ParleyError, warn, warn_printed
from ._scratch import StrPath
from ._table import column_of, content_of

TABLES = ("segments", "drift", "lift", "calibration", "importance", "against", "requirements")


class Evaluation(dict[str, Any]):
    """What `parley evaluate --json` prints, as a dict. docs/formats/results.md describes its keys."""

    @property
    def rows(self) -> int:
        """The number of rows that were evaluated."""
        return int(self["rows"])

    @property
    def metrics(self) -> dict[str, float]:
        """The metrics by name. Those that are undefined on the rows are absent."""
        return dict(self["metrics"])

    def frame(self, table: str) -> Any:
        """Return a table as a pandas data frame, which is empty if it was not computed.

        The tables are segments, drift, lift, calibration, importance, against and requirements.
        """
        import pandas as pd

        if table not in TABLES:
            raise InputError(f"there is no table {table!r}: the tables are {', '.join(TABLES)}")
        records: Any = self.get(table) or []
        if table == "against" and records:
            own, other, differences = self["metrics"], records["metrics"], records["differences"]
            records = [{"metric": m, "model": own[m], "other": other[m], **d} for m, d in differences.items()]
        flat = [{k: v for k, v in r.items() if not isinstance(v, dict | list)} | r.get("metrics", {}) for r in records]
        return pd.DataFrame(flat)

    def __repr__(self) -> str:
        metrics = ", ".join(f"{name} {value:.4g}" for name, value in self["metrics"].items())
        return f"<parley.Evaluation of {self.rows} rows: {metrics}>"


class RequirementError(ParleyError):
    """A model fails a requirement. Corresponds to exit code 4."""

    #: The whole result.
    evaluation: Evaluation


def evaluation_of(arguments: Sequence[StrPath], scratch: Path, own_python: bool = False) -> Evaluation:
    """Run the command, and issue its warnings with their codes."""
    printed: list[str] = []
    output = _command.run(
        "evaluate", *arguments, scratch=scratch, on_warning=printed.append, accept=UNMET, own_python=own_python
    )
    result = Evaluation(json.loads(output))
    for warning in result["warnings"]:
        warning["message"] = _command.strip_scratch(warning["message"], scratch)
        warn(warning["message"], warning["code"])
    for text in printed:
        if not any(w["message"] in text for w in result["warnings"]):
            warn_printed(text)
    failed = [_describe(r) for r in result.get("requirements", []) if not r["passed"]]
    if failed:
        error = RequirementError(f"requirement not met: {', '.join(failed)}")
        error.evaluation = result
        raise error
    return result


def _describe(requirement: Mapping[str, Any]) -> str:
    value = "unknown or undefined" if requirement["value"] is None else requirement["value"]
    return f"{requirement['requirement']} ({requirement['metric']} is {value})"


def listed(names: str | Sequence[str]) -> list[str]:
    """Return one name or several as a list."""
    return [names] if isinstance(names, str) else list(names)


def quoted(name: str) -> str:
    """Quote a value of a comma-separated flag."""
    return '"' + str(name).replace('"', '""') + '"'


@dataclass(frozen=True)
class Target:
    """What an estimator knows about its `y`, and its model does not."""

    #: The column from which the model reads labels.
    column: str | None = None
    #: The name of the series, under which a table without that column may have them.
    series: str | None = None
    #: The model's label for each class, unless these are the classes themselves.
    labels: Mapping[Any, Any] | None = None
    #: The mean, standard deviation and count of numeric labels.
    moments: tuple[float, float, int] | None = None

    def labels_of(self, rows: Any, y: Any) -> Any:
        """Return the model's labels for `y`, or else for the column of a table. It is None if there is neither."""
        names = rows.column_names if y is None and isinstance(rows, pa.Table) else []
        if self.column in names:
            if self.series in names:
                warn(f"the labels are taken from the column {self.column!r}: pass y to use {self.series!r}")
            return self._encode(rows[self.column])
        if self.series not in names:
            return self._encode(y)
        labels = self._encode(rows[self.series])
        self._check_mean(column_of("y", labels))
        return labels

    def _check_mean(self, labels: Any) -> None:
        """Warn if labels are unlike those of the fit: np.log(frame.price) is called price too."""
        if self.moments is None or content_of(labels) not in ("numbers", "bool"):
            return
        mean, deviation, count = self.moments
        values = np.asarray(labels.drop_null(), dtype=float)
        tolerance = 0.1 + 4 * np.sqrt(1 / count + 1 / len(values))  # some drift, and four standard errors
        if abs(np.nanmean(values) - mean) > tolerance * min(deviation, np.nanstd(values) or deviation):
            warn(
                f"the labels are taken from the column {self.series!r}, whose mean is {np.nanmean(values):.4g}, "
                f"but that of y was {mean:.4g} in fit: if y was computed from it, the metrics are wrong, so pass y"
            )

    def _encode(self, y: Any) -> Any:
        if y is None or self.labels is None:
            return y
        classes = column_of("y", y).to_pylist()
        unknown = set(classes) - self.labels.keys() - {None}
        if not unknown:
            return np.array([self.labels.get(name, np.nan) for name in classes])
        if set(classes) <= set(self.labels.values()):  # They are the model's labels already.
            return y
        raise InputError(f"y has the class {unknown.pop()!r}, which it did not have in fit: drop these rows")


def with_targets(table: pa.Table, recipe: Mapping[str, Any], y: Any, weights: Any) -> pa.Table:
    """Put labels and weights into the columns where the model reads them."""
    targets = [("y", y, recipe.get("label", {}).get("column")), ("sample_weight", weights, recipe.get("weight"))]
    for argument, cells, name in targets:
        if cells is None:
            continue
        if not name:
            raise InputError(f"the model was trained without a column for {argument}: omit it")
        column = column_of(name, cells)
        if len(column) != table.num_rows:
            raise InputError(f"{argument} has {len(column)} values, but there are {table.num_rows} rows")
        table = table.drop_columns([name] if name in table.column_names else []).append_column(name, column)
    return table
