# %% [markdown]
# # Who clicks on an advertisement?
#
# Run this file with Python, or cell by cell in an editor. It needs the packages parley and pandas.

# %%
import tempfile

import numpy as np
import pandas as pd
from sklearn.metrics import roc_auc_score
from sklearn.model_selection import GridSearchCV, train_test_split

import parley

# %% The log is synthetic. People click more in the evening, and when the advertisement suits the site.
random, rows = np.random.default_rng(0), 20_000
subjects = ["cars", "food", "games", "travel"]
log = pd.DataFrame(
    {
        "time": pd.Timestamp("2025-03-01") + pd.to_timedelta(random.integers(14 * 86400, size=rows), unit="s"),
        "site": random.choice(subjects, rows),
        "ad": pd.Categorical(random.choice(subjects, rows)),
        "age": random.uniform(18, 80, rows).round(),
    }
)
appeal = -1.5 + 2 * (log.site == log.ad.astype(str)) + (log.time.dt.hour >= 18) - 0.02 * log.age
clicked = (appeal + random.logistic(size=rows) > 0).astype(int)
log.loc[random.random(rows) < 0.1, "age"] = np.nan
train, test, train_clicked, test_clicked = train_test_split(log, clicked, random_state=0)
print(train.head())

# %% Parley takes the DataFrame as it is, with categorical and datetime features and missing values.
plain = parley.Classifier(verbose=True).fit(train, train_clicked)
plain_auc = roc_auc_score(test_clicked, plain.predict_proba(test)[:, 1])
print(f"AUC of single columns: {plain_auc:.3f}")

# %% A crossed feature has a weight for each pair of site and advertisement. GridSearchCV tunes the regularization.
features = [
    {"time": "time", "parts": ["hour"]},
    {"numeric": "age", "transform": ["standardize"]},
    {"category": "site"},
    {"category": "ad"},
    {"cross": ["site", "ad"]},
]
search = GridSearchCV(parley.Classifier(features=features), {"l2": [1e-4, 1e-3]}, scoring="roc_auc", cv=3)
crossed_auc = search.fit(train, train_clicked).score(test, test_clicked)
print(f"AUC with the cross: {crossed_auc:.3f}, at {search.best_params_}")

# %% These features increase the click probability most.
model = search.best_estimator_.model_
arrays = model.arrays()
print(pd.Series(arrays["weights"], arrays["names"]).nlargest(6))

# %% A saved model is a directory, which the command `parley` also accepts.
with tempfile.TemporaryDirectory() as folder:
    model.save(folder)
    print(parley.Model(folder).predict(test.head()))
