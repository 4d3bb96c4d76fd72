"""The estimator for recommendations."""

import traceback
from dataclasses import KW_ONLY, dataclass
from typing import Any, Self

import numpy as np
import pyarrow as pa
import scipy.sparse
from numpy.typing import NDArray

from ._errors import InputError, warn
from ._estimator import Estimator
from ._evaluation import Evaluation
from ._events import events_of, id_type
from ._table import is_polars
from ._unknown import explains_unknown


def _in_cross_validation() -> bool:
    """Tell whether scikit-learn has split the rows. The shapes do not show it if there are two equal folds."""
    modules = (frame.f_globals.get("__name__", "") for frame, _ in traceback.walk_stack(None))
    return any(name.startswith("sklearn.model_selection.") for name in modules)


@explains_unknown
@dataclass(repr=False, eq=False)
class ALS(Estimator):
    """Recommends items from implicit feedback, by alternating least squares.

    `rank`, `l2` and `alpha` are chosen from the data by default. `user`, `item` and `weight` name the columns of a
    table. docs/guides/python.md describes the other parameters.
    """

    rank: int | None = None
    _: KW_ONLY
    l2: float | None = None
    alpha: float | None = None
    user: str = "user"
    item: str = "item"
    weight: str | None = None

    def fit(self, X: Any, y: Any = None) -> Self:
        """Learn from a table or path with a row for each event, or a sparse matrix of users by items.

        `y` is ignored.
        """
        self.__dict__.pop("run_", None)
        self._shape = X.shape if scipy.sparse.issparse(X) else None
        weight = self.weight or ("weight" if self._shape else None)
        events = events_of(X, self.user, self.item, weight)
        if weight is None and "weight" in getattr(events, "column_names", ()) and "weight" not in (self.data or {}):
            warn("the column 'weight' is ignored: pass weight='weight' to use it, or drop it")
        source = "data.train" if isinstance(events, pa.Table) else "data.train.path"
        data = {source: events, "data.user": self.user, "data.item": self.item, "data.weight": weight}
        model = {"model.kind": "als", "model.rank": self.rank, "model.l2": self.l2, "model.alpha": self.alpha}
        keys = self._job(data | model | {"data.text": self.text})
        if "data.test" in keys:
            keys["data.test"] = events_of(keys["data.test"], self.user, self.item, weight)
        self._train(keys)
        self.model_._id_types = (id_type(events, self.user), id_type(events, self.item))
        self.model_._polars = is_polars(X)
        return self

    def recommend(
        self,
        users: Any = None,
        top: int = 10,
        *,
        history: Any = None,
        new_items: Any = None,
        candidates: Any = None,
        exclude: Any = None,
        include_seen: bool = False,
        items: Any = None,
    ) -> Any:
        """Return the `top` items of some users, or of all: see `Model.recommend`."""
        return self.model_.recommend(
            users,
            top,
            history=history,
            new_items=new_items,
            candidates=candidates,
            exclude=exclude,
            include_seen=include_seen,
            items=items,
        )

    def similar_items(
        self, item: Any, top: int = 10, *, candidates: Any = None, exclude: Any = None, items: Any = None
    ) -> Any:
        """Return the `top` items that are most like one: see `Model.similar_items`."""
        return self.model_.similar_items(item, top, candidates=candidates, exclude=exclude, items=items)

    def evaluate(self, X: Any, **options: Any) -> Evaluation:
        """Measure the recommendations on other events than those of `fit`: see `Model.evaluate`."""
        return self.model_.evaluate(X, **options)

    def score(self, X: Any, y: Any = None) -> float:
        """Return the NDCG@10 on other events than those of `fit`.

        A matrix must have the shape of the one given to `fit`, since its row and column numbers are the ids.
        """
        shape = getattr(self, "_shape", None)
        if scipy.sparse.issparse(X) and (shape not in (None, X.shape) or _in_cross_validation()):
            raise InputError(
                f"the rows of this {X.shape} matrix cannot be matched with the users of fit: a matrix for score needs "
                "the same rows and columns, but scikit-learn's cross-validation splits and renumbers the rows. "
                "Pass a table with a row for each event, or call evaluate if the row numbers are the users' ids"
            )
        return self.evaluate(X).metrics["ndcg_at_10"]

    @property
    def users_(self) -> NDArray[Any]:
        """The ids of the users, ascending. For a matrix these are all its row numbers."""
        return self._vectors(0)[0]

    @property
    def items_(self) -> NDArray[Any]:
        """The ids of the items, ascending. For a matrix these are all its column numbers."""
        return self._vectors(1)[0]

    @property
    def user_factors_(self) -> NDArray[np.float32]:
        """The vector of each of `users_`."""
        return self._vectors(0)[1]

    @property
    def item_factors_(self) -> NDArray[np.float32]:
        """The vector of each of `items_`. Its dot product with that of a user is their score."""
        return self._vectors(1)[1]

    def _vectors(self, axis: int) -> tuple[NDArray[Any], NDArray[np.float32]]:
        side, arrays = ("user", "item")[axis], self.model_._arrays
        ids = np.asarray(pa.array(arrays[f"{side}_ids"]).cast(self.model_._id_types[axis]))
        factors = arrays[f"{side}_factors"]
        if self._shape is None:
            order = np.argsort(ids)
            return ids[order], factors[order]
        padded = np.zeros((self._shape[axis], factors.shape[1]), np.float32)  # The model lacks empty rows and columns.
        padded[ids] = factors
        return np.arange(len(padded)), padded
