# Writes sparse.json: optima of the objective
#
#   mean loss of a row + l2/2 · ‖w‖² + l1 · ‖w‖₁
#
# on the rows of optimum.json, and how many weights are not 0 there.
# Run: python3 sparse.py (scikit-learn 1.2.1)
import json

import numpy as np
from sklearn.linear_model import ElasticNet, LogisticRegression

data = json.load(open("optimum.json"))
n = len(data["rows"])
X = np.zeros((n, data["columns"]))
for i, row in enumerate(data["rows"]):
    X[i, row] = data["value"]
classes, numbers = np.array(data["classes"]), np.array(data["numbers"])

out = []
for l1, l2 in (0.001, 0), (0.004, 0), (0.002, 0.003):
    ratio = l1 / (l1 + l2)
    logistic = LogisticRegression(penalty="elasticnet", l1_ratio=ratio, C=1 / (n * (l1 + l2)), solver="saga", tol=1e-10, max_iter=100000).fit(X, classes)
    linear = ElasticNet(alpha=l1 + l2, l1_ratio=ratio, tol=1e-12, max_iter=100000).fit(X, numbers)
    for model, w, losses in (
        ("logistic", logistic.coef_[0], np.logaddexp(0, -classes * (X @ logistic.coef_[0] + logistic.intercept_[0]))),
        ("linear", linear.coef_, (X @ linear.coef_ + linear.intercept_ - numbers) ** 2 / 2),
    ):
        out.append({"model": model, "l1": l1, "l2": l2, "objective": float(np.mean(losses) + l2 / 2 * np.sum(w**2) + l1 * np.sum(np.abs(w))),
                    "nonzeros": int(np.sum(w != 0))})
        print(out[-1])
with open("sparse.json", "w") as f:
    json.dump(out, f, indent=1)
    f.write("\n")
