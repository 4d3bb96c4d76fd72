"""Class weights are given by the classes of y, whatever labels the model gets for them."""

import numpy as np
import pytest
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import accuracy_score, log_loss
from sklearn.utils.class_weight import compute_class_weight

import parley


def test_class_weight_names_the_classes_of_y():
    X, y = np.array([[0.0], [0.0], [1.0], [1.0]] * 5), ["no", "yes"] * 10
    model = parley.Classifier(l2=0.1, model={"class_weight": {"yes": 3}}).fit(X, y)
    assert model.predict_proba(X)[:, 1] == pytest.approx(0.75, abs=0.01)
    with pytest.raises(ValueError, match="no class 1"):
        parley.Classifier(model={"class_weight": {1: 3}}).fit(X, y)


@pytest.mark.parametrize(("class_weight", "cuts"), [("balanced", [2]), ("balanced", [0, 2]), ({0: 0.5, 2: 4}, [0, 2])])
def test_class_weight_as_in_scikit_learn(matrix, class_weight, cuts):
    X, y = matrix[0], np.digitize(matrix[1], cuts)
    weight = 1 + np.arange(300) % 3 * y
    total = weight @ compute_class_weight(class_weight, classes=np.unique(y), y=y, sample_weight=weight)[y]
    theirs = LogisticRegression(alpha=0.01 * total, class_weight=class_weight, tol=1e-10).fit(X, y, weight)
    ours = parley.Classifier(l2=0.01, tolerance=1e-6, class_weight=class_weight).fit(X, y, weight)
    assert ours.predict_proba(X) == pytest.approx(theirs.predict_proba(X), abs=1e-4)


@pytest.mark.parametrize("kind", ["gbdt", "logistic"])
@pytest.mark.parametrize(
    ("class_weight", "cuts", "weighs_rows"),
    [({1: 20}, [2], False), ("balanced", [2], True), ({0: 0.5, 2: 4}, [0, 2], True)],
)
def test_only_the_weighted_loss_has_class_weights(matrix, kind, class_weight, cuts, weighs_rows):
    X, y = matrix[0], np.digitize(matrix[1], cuts)
    weight = 1.0 + np.arange(300) % 3 * weighs_rows
    given = {"sample_weight": weight[:200], "eval_sample_weight": [weight[200:]]} if weighs_rows else {}
    size = {"n_estimators": 300, "learning_rate": 0.3} if kind == "gbdt" else {"optimizer": "adagrad"}
    model = parley.Classifier(kind, class_weight=class_weight, early_stopping_rounds=3, **size)
    model.fit(X[:200], y[:200], eval_set=[(X[200:], y[200:])], **given)
    curves, scores = model.evals_result_["valid_0"], model.best_score_["valid_0"]
    best = np.argmin(curves["weighted_logloss"])
    assert kind != "gbdt" or model.best_iteration_ == best + 1

    of_class = compute_class_weight(class_weight, classes=np.unique(y), y=y[:200], sample_weight=weight[:200])
    X, y, weight = X[200:], y[200:], weight[200:]
    weighted = log_loss(y, model.predict_proba(X), sample_weight=weight * of_class[y])
    assert curves["weighted_logloss"][best] == pytest.approx(weighted, abs=1e-4)
    for name, want in {
        "binary_logloss" if len(cuts) == 1 else "multi_logloss": log_loss(
            y, model.predict_proba(X), sample_weight=weight
        ),
        "accuracy": accuracy_score(y, model.predict(X)),
    }.items():
        assert (curves[name][best], scores[name]) == pytest.approx((want, want), abs=1e-4), name
