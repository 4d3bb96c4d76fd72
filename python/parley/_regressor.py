"""The scikit-learn regressor."""

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray
from sklearn.base import RegressorMixin

from ._kinds import AUTO, GAM, REGRESSORS, check_kind, has_expression
from ._matrix import numbers_of
from ._supervised import Supervised
from ._unknown import explains_unknown
from ._validation import Validation

NETWORKS = ("mlp", "wide_deep")
LOG_LINK = ("poisson", "gamma", "tweedie")


@explains_unknown
@dataclass(repr=False, eq=False)
class Regressor(RegressorMixin, Supervised):  # type: ignore[misc]
    """A regressor for continuous targets, counts, amounts or quantiles.

    `kind` is linear, poisson, gamma, tweedie, quantile, or one with any loss, such as gbdt or fm. gam is an
    additive model, and auto is the model that `parley train DATA --label COLUMN` chooses. The default is gbdt if a
    parameter of trees is given, such as `n_estimators`, and otherwise linear.
    docs/guides/python.md describes the other parameters.
    """

    _default_kind = "linear"

    kind: str | None = None
    _: KW_ONLY
    power: float | None = None
    quantile: float | None = None
    exposure: str | None = None

    def fit(
        self,
        X: Any,
        y: Any = None,
        sample_weight: Any = None,
        *,
        weight: Any = None,
        eval_set: Any = None,
        eval_metric: str | Sequence[str] | None = None,
        eval_sample_weight: Any = None,
    ) -> Self:
        """Train on a matrix, a table, documents or a path.

        `y` and `sample_weight` have one value per row, or name columns of X.
        `weight` is an alias of `sample_weight`.
        `eval_set=[(X, y)]` has validation rows, which are measured but not trained on. The first `eval_metric` decides
        early stopping.
        """
        check_kind(self._kind, REGRESSORS)
        validation = Validation(eval_set, eval_metric, eval_sample_weight)
        keys, y = self._labelled(X, y, sample_weight, weight)
        keys |= {"model.power": self.power, "model.quantile": self.quantile, "data.exposure": self.exposure}
        kind = "linear" if self._kind == GAM else self._kind
        self._fit(keys, None if y is None else numbers_of("labels", y, len(y)), kind, self._loss, validation)
        return self

    @property
    def _loss(self) -> str | None:
        """The model.loss of the job, unless other parameters select one."""
        model = self.model or {}
        if has_expression(model, self._kind, ("identity", "log")) or self._kind in (*REGRESSORS, AUTO, GAM):
            return None
        if self.exposure or self.power or self.quantile or "exposure" in (self.data or {}):
            return None
        if "power" in model or "quantile" in model or model.get("loss") in (*LOG_LINK, "quantile", "pinball"):
            return None
        # Without it, the command would take the labels 0 and 1 for classes.
        return "mse" if self._kind in NETWORKS else "squared"

    def predict(self, X: Any, *, pred_contrib: bool = False) -> NDArray[np.float64]:
        """Return the predicted value for each row.

        With `pred_contrib`, trees return SHAP values instead: one for each column of X, and then the base value.
        They add up to the prediction, or to its logarithm for poisson, gamma and tweedie.
        """
        if pred_contrib:
            return self._contributions(X)
        return np.asarray(self.model_.predict(self._rows(X)))

    def predict_interval(self, X: Any, coverage: float = 0.9) -> NDArray[np.float64]:
        """Return the lower and upper bound for each row. The fit needs `holdout`, which the kind auto sets."""
        return self.model_.predict_interval(self._rows(X), coverage)

    @property
    def coef_(self) -> NDArray[np.float64]:
        """The coefficients of a linear kind, in the units of the raw columns."""
        return np.asarray(self._coefficients().weights[0])

    @property
    def intercept_(self) -> float:
        """The bias that goes with `coef_`."""
        return float(self._coefficients().bias[0])

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.target_tags.positive_only = self._kind in LOG_LINK
        return tags
