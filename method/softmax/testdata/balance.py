# Writes balance.json: the objectives and test metrics of scikit-learn's optima on the
# digits of digits.svm.gz, of whose classes 5 to 9 every fifth row alone is taken, so that
# they are rare: the first 1300 rows are for training, the others for test. The
# objective is
#
#   mean loss + l2/2 · ‖W‖²
#
# and where each class is learned against the rest, the sum of these over the classes.
# Run: python3 balance.py (scikit-learn 1.2.1)
import gzip
import json

import numpy as np
from sklearn.datasets import load_svmlight_file
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import accuracy_score, log_loss
from sklearn.utils.class_weight import compute_sample_weight

n, l2 = 1300, 1e-3
X, y = load_svmlight_file(gzip.open("digits.svm.gz"))
X = X.toarray()
kept = (y < 5) | (np.arange(len(y)) % 5 == 0)
train, test = kept & (np.arange(len(y)) < n), kept & (np.arange(len(y)) >= n)
rows = int(train.sum())


def loss(margin, y):
    return np.logaddexp(0, -np.where(y, margin, -margin))


def objective(model, kind, weight):
    margins = X[train] @ model.coef_.T + model.intercept_
    penalty = l2 / 2 * float(np.sum(model.coef_ ** 2))
    if kind == "multinomial":
        w = compute_sample_weight(weight, y[train])
        losses = np.log(np.exp(margins).sum(axis=1)) - margins[np.arange(rows), y[train].astype(int)]
        return float(np.average(losses, weights=w)) + penalty
    total = 0
    for k in range(10):
        of = y[train] == k
        total += float(np.average(loss(margins[:, k], of), weights=compute_sample_weight(weight, of)))
    return total + penalty


out = []
for kind in "multinomial", "ovr":
    for weight in None, "balanced":
        model = LogisticRegression(C=1 / (l2 * rows), solver="lbfgs", tol=1e-10, max_iter=20000, multi_class=kind, class_weight=weight)
        model.fit(X[train], y[train])
        out.append({
            "multi_class": kind, "class_weight": weight or "", "objective": objective(model, kind, weight),
            "logloss": log_loss(y[test], model.predict_proba(X[test])),
            "accuracy": accuracy_score(y[test], model.predict(X[test])),
        })
        print(out[-1], rows)
with open("balance.json", "w") as f:
    json.dump({"rows": n, "l2": l2, "optima": out}, f, indent=1)
    f.write("\n")
