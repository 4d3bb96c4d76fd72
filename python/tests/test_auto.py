import json

import numpy as np
import pytest

import parley


@pytest.mark.parametrize("names", [None, (">50K", "<=50K"), ("kept", "returned")])
def test_auto_is_the_model_of_the_command(homes, command, names):
    X, y = homes
    X = X[["size", "rooms", "city", "garden"]].assign(agent_id=np.arange(len(X)) % 7)
    y = y if names is None else np.where(y > np.quantile(y, 0.7), *names)
    X.assign(outcome=y).to_csv("homes.csv", index=False)
    report = json.loads(command("train", "homes.csv", "--label", "outcome", "--json").stdout)
    fitted = (parley.Classifier if names else parley.Regressor)("auto").fit(X, y)
    assert fitted.model_.sha256 == report["model_sha256"]
    assert fitted.score(X, y) > 0.7
    if names:  # The command makes the rarer class positive, whether it is the first or the second.
        assert fitted.classes_.tolist() == sorted(names)
        second = fitted.predict(X) == fitted.classes_[1]
        assert (second == (fitted.predict_proba(X)[:, 1] > 0.5)).all()
        assert (second == (fitted.decision_function(X) > 0)).all()


@pytest.mark.parametrize("kind", ["auto", "gam"])
def test_the_estimator_decides_the_task(matrix, kind):
    X, y = (part[:140] for part in matrix)
    assert parley.Classifier(kind).fit(X, np.digitize(y, [-1, 1])).predict_proba(X).shape == (140, 3)
    model = parley.Regressor(kind).fit(X, (y > 0).astype(int)).model_
    assert not len(model.classes)
    assert kind == "auto" or model.info["job"]["model"]["gam"]
