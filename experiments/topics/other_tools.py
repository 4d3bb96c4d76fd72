"""Finds the topics of a text file with another tool: other_tools.py TOOL TEXT TOPICS OUT.npz.

lsi_large.py times the whole process, so each tool imports only what it needs. All tools get Parley's default vocabulary
limits and tf-idf weights, so that they decompose nearly the same matrix. Their solvers keep their defaults.
"""

import math
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np

MIN_DF, MAX_DF, MAX_TERMS = 2, 0.5, 100_000


def scikit_learn(text: Path, topics: int) -> tuple[Any, Any]:
    from sklearn.decomposition import TruncatedSVD
    from sklearn.feature_extraction.text import TfidfVectorizer

    with text.open() as lines:
        rows = TfidfVectorizer(min_df=MIN_DF, max_df=MAX_DF, max_features=MAX_TERMS).fit_transform(lines)
    model = TruncatedSVD(topics, random_state=0).fit(rows)
    return model.singular_values_, model.components_


def gensim(text: Path, topics: int) -> tuple[Any, Any]:
    from gensim.corpora import Dictionary
    from gensim.models import LsiModel, TfidfModel

    def documents() -> Iterator[list[str]]:
        with text.open() as lines:
            yield from map(str.split, lines)

    terms = Dictionary(documents())
    terms.filter_extremes(MIN_DF, MAX_DF, MAX_TERMS)
    tfidf = TfidfModel(dictionary=terms, wglobal=lambda df, n: math.log((1 + n) / (1 + df)) + 1)
    model = LsiModel((tfidf[terms.doc2bow(d)] for d in documents()), topics, terms, random_seed=0)
    return model.projection.s, model.projection.u


TOOLS = {"scikit-learn": scikit_learn, "gensim": gensim}

if __name__ == "__main__":
    values, vectors = TOOLS[sys.argv[1]](Path(sys.argv[2]), int(sys.argv[3]))
    np.savez(sys.argv[4], values=values, vectors=vectors)
