"""Trains one model with another tool: peers.py TOOL DOCWORD TOPICS ITERATIONS OUT.npz.

lda.py times the whole process, so each tool imports only what it needs.
"""

import gzip
import itertools
import os
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np

WORKERS = min(2, len(os.sched_getaffinity(0)))
ALPHA_SUM, ETA = 5, 0.01

Result = dict[str, Any]  # `topics`, `passes`, the `seconds` of training alone, and for NMF the documents' `vectors`


def read_cells(path: Path) -> tuple[tuple[int, int], Any]:
    """Returns the shape of a docword file, and its rows, columns and counts, with indices from 0."""
    with gzip.open(path, "rt") if path.suffix == ".gz" else path.open() as file:
        documents, terms, _ = (int(file.readline()) for _ in range(3))
    return (documents, terms), (np.loadtxt(path, np.int64, skiprows=3, ndmin=2) - [1, 1, 0]).T


def read_counts(path: Path) -> Any:
    import scipy.sparse

    shape, (rows, columns, counts) = read_cells(path)
    return scipy.sparse.csr_matrix((counts, (rows, columns)), shape)


def timed(train: Callable[[], Any]) -> tuple[Any, float]:
    began = time.perf_counter()
    return train(), time.perf_counter() - began


def tomotopy_lda(path: Path, k: int, iterations: int, workers: int = WORKERS) -> Result:
    import tomotopy

    (_, terms), (rows, columns, counts) = read_cells(path)
    tokens = np.repeat(np.array([str(term) for term in range(terms)], object)[columns], counts)
    starts = np.flatnonzero(np.diff(np.repeat(rows, counts))) + 1
    model = tomotopy.LDAModel(k=k, alpha=ALPHA_SUM / k, eta=ETA, seed=1)
    for document in np.split(tokens, starts):
        model.add_doc(document.tolist())
    _, seconds = timed(lambda: model.train(iterations, workers=workers))
    topics = np.zeros((k, terms), np.float32)
    topics[:, [int(term) for term in model.used_vocabs]] = [model.get_topic_word_dist(topic) for topic in range(k)]
    return {"topics": topics, "passes": iterations, "seconds": seconds}


def gensim_lda(path: Path, k: int, iterations: int) -> Result:
    from gensim.models import LdaMulticore

    counts = read_counts(path)
    cells = list(zip(counts.indices.tolist(), counts.data.tolist(), strict=True))
    documents = [cells[start:end] for start, end in itertools.pairwise(counts.indptr)]
    names = {term: str(term) for term in range(counts.shape[1])}
    settings = {"passes": iterations, "alpha": ALPHA_SUM / k, "eta": ETA, "workers": WORKERS, "random_state": 1}
    model, seconds = timed(lambda: LdaMulticore(documents, k, names, eval_every=0, **settings))
    return {"topics": model.get_topics(), "passes": iterations, "seconds": seconds}


def sklearn_lda(path: Path, k: int, iterations: int) -> Result:
    from sklearn.decomposition import LatentDirichletAllocation

    counts = read_counts(path)
    priors = {"doc_topic_prior": min(1, ALPHA_SUM / k), "topic_word_prior": ETA}  # It rejects priors above 1.
    model = LatentDirichletAllocation(k, max_iter=iterations, n_jobs=WORKERS, random_state=1, **priors)
    _, seconds = timed(lambda: model.fit(counts))
    return {"topics": model.components_, "passes": iterations, "seconds": seconds}


def tfidf(counts: Any) -> Any:
    from sklearn.feature_extraction.text import TfidfTransformer

    return TfidfTransformer().fit_transform(counts)


def sklearn_nmf(path: Path, k: int, iterations: int) -> Result:
    from sklearn.decomposition import NMF

    matrix, model = tfidf(read_counts(path)), NMF(k, max_iter=iterations, random_state=1)
    vectors, seconds = timed(lambda: model.fit_transform(matrix))
    return {"topics": model.components_, "vectors": vectors, "passes": model.n_iter_, "seconds": seconds}


TOOLS = {"tomotopy": tomotopy_lda, "gensim": gensim_lda, "scikit-learn": sklearn_lda, "scikit-learn-nmf": sklearn_nmf}

if __name__ == "__main__":
    tool, docword, topics, iterations, out = sys.argv[1:]
    np.savez(out, **TOOLS[tool](Path(docword), int(topics), int(iterations)))
