"""Prints oracle.json: what pyLDAvis 3.4.1 computes for a small random topic model."""

import json

import numpy as np
import pyLDAvis  # type: ignore

rng = np.random.default_rng(1)
topics, terms = 5, 120
weights = np.ceil(1e6 * (rng.gamma(0.3, size=(topics, terms)) + 0.01) / np.arange(1, terms + 1))
phi = weights / weights.sum(axis=1, keepdims=True)
shares = np.array([0.1, 0.35, 0.2, 0.05, 0.3])
tokens = 1e9
vis = pyLDAvis.prepare(
    phi,
    [shares],
    [tokens],
    [str(i) for i in range(terms)],
    tokens * shares @ phi,
    lambda_step=0.05,
    sort_topics=False,
    n_jobs=1,
)
info = vis.topic_info
# By the formula of Chuang et al., since pyLDAvis ignores the shares in p(topic|term).
saliency = shares @ (phi * np.log(phi / (shares @ phi)))


def ranking(topic: int, weight: float) -> list[str]:
    rows = info[info.Category == f"Topic{topic + 1}"]
    p = phi[topic, rows.index]  # the table's own logarithms are rounded
    relevance = weight * np.log(p) + (1 - weight) * np.log(p / (shares @ phi)[rows.index])
    return list(rows.Term.iloc[np.argsort(-relevance)[:30]])


oracle = {
    "weights": weights.astype(int).tolist(),
    "shares": shares.tolist(),
    "at": vis.topic_coordinates[["x", "y"]].to_numpy().real.tolist(),
    "salient": " ".join(map(str, np.argsort(-saliency)[:30])),
    "rankings": [[" ".join(ranking(k, weight)) for weight in (0, 0.2, 0.4, 0.6, 0.8, 1)] for k in range(topics)],
}
print(json.dumps(oracle))
