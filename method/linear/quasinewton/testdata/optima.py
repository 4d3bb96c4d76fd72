"""Writes rows.csv, and the optima that scikit-learn finds on it to optima.json. Run it in this directory.

Each case minimizes the weighted mean of Parley's loss, plus l2/2·‖w‖² + l1·‖w‖₁, in the units of the rows.
"""

import json
from typing import Any

import numpy as np
from numpy.typing import NDArray
from sklearn import linear_model

Array = NDArray[np.float64]
ROWS = 300

# The loss, l1, l2, and whether the rows have weights.
CASES = [
    ("mse", 0, 0.3, False),
    ("mse", 0.15, 0, False),
    ("mse", 0.1, 0.2, True),
    ("logistic", 0, 0.01, True),
    ("logistic", 0.02, 0, False),
    ("logistic", 0.01, 0.03, False),
    ("softmax", 0, 0.02, False),
    ("softmax", 0.015, 0, False),
    ("softmax", 0.01, 0.02, True),
    ("poisson", 0, 0.1, True),
    ("gamma", 0, 0.05, False),
    ("tweedie", 0, 0.05, False),
    ("quantile", 0.02, 0, False),
]


def draw() -> tuple[Array, dict[str, Array]]:
    """Returns correlated numbers of several units and rare indicators, and a column of labels for each loss."""
    random = np.random.default_rng(1)
    numbers = np.cumsum(random.normal(size=(ROWS, 6)), axis=1) / np.sqrt(np.arange(1, 7))
    indicators = random.random((ROWS, 6)) < [0.5, 0.3, 0.2, 0.1, 0.1, 0.05]
    signal = numbers @ [0.8, 0, -0.9, 0, 0, 0.5] + indicators @ [0.7, 0, -1, 0, 1.2, 0]
    utilities = np.column_stack([0 * signal, signal, numbers[:, 1] - indicators[:, 1]])
    counts = random.poisson(np.exp(signal / 2))
    amounts = 20 + 3 * (signal + random.normal(size=ROWS))
    columns = {
        "weight": random.integers(1, 9, ROWS),
        "mse": amounts,
        "logistic": signal + random.logistic(size=ROWS) > 0,
        "softmax": np.argmax(utilities + random.gumbel(size=utilities.shape), axis=1),
        "poisson": counts,
        "gamma": 0.1 + random.gamma(3, np.exp(signal / 2)),
        "tweedie": counts * random.gamma(5, 1, ROWS),
        "quantile": amounts,
    }
    features = np.column_stack([numbers * [1, 1, 3, 0.5, 1, 2] + [0, 1, 0, 0, -2, 0], indicators])
    return features.round(2), {name: column.astype(float).round(2) for name, column in columns.items()}


def estimator(loss: str, l1: float, l2: float, total_weight: float) -> Any:
    exact = {"tol": 1e-11, "max_iter": 1_000_000}
    if loss == "mse":
        return linear_model.ElasticNet(alpha=l1 + l2, l1_ratio=l1 / (l1 + l2), **exact)
    if loss in ("logistic", "softmax"):
        c = 1 / (total_weight * (l1 + l2))
        return linear_model.LogisticRegression(C=c, l1_ratio=l1 / (l1 + l2), solver="saga", random_state=0, **exact)
    if loss == "quantile":
        return linear_model.QuantileRegressor(quantile=0.7, alpha=l1)
    power = {"poisson": 1, "tweedie": 1.5, "gamma": 2}[loss]
    return linear_model.TweedieRegressor(power=power, link="log", alpha=l2, solver="newton-cholesky", **exact)


def main() -> None:
    features, columns = draw()
    names = [*columns, *(f"x{i}" for i in range(features.shape[1]))]
    table = np.column_stack([*columns.values(), features])
    np.savetxt("rows.csv", table, fmt="%g", delimiter=",", header=",".join(names), comments="")
    lines = []
    for loss, l1, l2, weighted in CASES:
        weights = columns["weight"] if weighted else np.ones(ROWS)
        model = estimator(loss, l1, l2, weights.sum()).fit(features, columns[loss], sample_weight=weights)
        # The outputs of a feature are adjacent, and the biases come last.
        optimum = np.append(model.coef_.T, model.intercept_).round(6).tolist()
        lines.append(json.dumps({"loss": loss, "l1": l1, "l2": l2, "weighted": weighted, "optimum": optimum}))
    with open("optima.json", "w") as file:
        file.write("[\n" + ",\n".join(lines) + "\n]\n")


if __name__ == "__main__":
    main()
