"""The estimator that learns to rank."""

import os
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray

from ._errors import InputError
from ._labels import group_ids
from ._matrix import Matrix, numbers_of
from ._supervised import Supervised
from ._table import is_table, table_of, with_column
from ._unknown import explains_unknown
from ._validation import Validation


@explains_unknown
@dataclass(repr=False, eq=False, kw_only=True)
class Ranker(Supervised):
    """Boosted trees that order the rows of each group, such as the results of a query (LambdaMART).

    docs/guides/python.md describes the parameters, and docs/guides/ranking.md the model.
    """

    kind = "gbdt"

    def fit(
        self,
        X: Any,
        y: Any = None,
        sample_weight: Any = None,
        *,
        group: Any = None,
        qid: Any = None,
        eval_set: Any = None,
        eval_metric: str | Sequence[str] | None = None,
        eval_sample_weight: Any = None,
        eval_group: Any = None,
    ) -> Self:
        """Train on a matrix, a table or a path. `y` has the relevance grades, from 0 to 30.

        `group` names a column of X, or has the id of each row's group, or the sizes of consecutive groups as in
        LightGBM. `qid` is XGBoost's name for the ids. A libsvm file needs neither.
        `eval_set=[(X, y)]` has validation rows, which are measured but not trained on. The first `eval_metric` decides
        early stopping. `eval_group=[group]` has their groups.
        """
        group = _one_of(group, qid)
        validation = Validation(eval_set, eval_metric, eval_sample_weight, eval_group)
        keys, y = self._labelled(X, y, sample_weight, None, {"data.group": group})
        if isinstance(rows := keys.get("data.train"), Matrix):  # Only a table can have a column of groups.
            keys["data.train"] = rows.table()
            if rows.weights is not None:
                keys["data.train"], keys["data.weight.column"] = with_column(keys["data.train"], "weight", rows.weights)
        if rows is not None and not isinstance(group, str):
            keys["data.train"], keys["data.group"] = with_column(keys["data.train"], "group", group_ids(group, len(y)))
        self._fit(keys, None if y is None else numbers_of("grades", y, len(y)), self._kind, "lambdarank", validation)
        return self

    def predict(self, X: Any, *, pred_contrib: bool = False) -> NDArray[np.float64]:
        """Return a score for each row. Within a group, the rows with higher scores come first.

        With `pred_contrib`, trees return SHAP values instead: one for each column of X, and then the base value.
        """
        if pred_contrib:
            return self._contributions(X)
        return np.asarray(self.model_.predict(self._rows(X)))

    def score(self, X: Any, y: Any = None, *, group: Any = None, qid: Any = None) -> float:
        """Return the mean NDCG@10 of the groups. By default, grades and groups are in the columns that `fit` named."""
        rows, group, name = self._rows(X), _one_of(group, qid), self.model_.info["job"]["data"]["group"]
        if group is not None and not (isinstance(group, str) and group == name):
            if isinstance(group, str) or isinstance(rows, str | os.PathLike):
                raise InputError(f"the model reads the groups from the column {name!r}: omit group")
            table = table_of(rows) if is_table(rows) else Matrix(rows).table()
            table = table.select([column for column in table.column_names if column != name])
            rows, _ = with_column(table, name, group_ids(group, len(table)))
        named = isinstance(y, str) and y in self._aside
        return self.model_.evaluate(rows, None if named else y).metrics["ndcg_at_10"]

    def _trains_matrix_as_table(self) -> bool:
        return hasattr(self, "n_features_in_") and not self._contents


def _one_of(group: Any, qid: Any) -> Any:
    if group is not None and qid is not None:
        raise InputError("qid is an alias of group: pass only one of them")
    return qid if group is None else group
