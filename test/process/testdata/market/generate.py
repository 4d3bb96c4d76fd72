"""Writes Matrix Market files with SciPy and gensim, into the current directory.

values.txt has the name of each file, its number of rows, and NumPy's three largest singular values.
"""

from pathlib import Path

import numpy as np
from gensim.corpora import MmCorpus
from gensim.matutils import Dense2Corpus
from scipy.io import mmwrite
from scipy.sparse import coo_array, csc_array

random = np.random.default_rng(0)
tall = random.normal(size=(14, 7)) * (random.random((14, 7)) < 0.5)
tall[[0, 5, -1]], tall[:, -1] = 0, 0
square = tall[1:8]
matrices = {
    "columns.mtx": csc_array(tall),
    "repeated.mtx": coo_array((random.integers(1, 9, 40), random.integers(6, size=(2, 40)))),
    "pattern.mtx": coo_array(np.abs(np.sign(tall))),
    "symmetric.mtx": coo_array(square + square.T),
    "skew.mtx": coo_array(square - square.T),
    "array.mtx": tall,
    "array-symmetric.mtx": square + square.T,
    "array-skew.mtx": square - square.T,
    "corpus.mm": tall,
}
lines = []
for name, matrix in matrices.items():
    if name == "corpus.mm":
        MmCorpus.save_corpus(name, Dense2Corpus(matrix, documents_columns=False))
    else:
        mmwrite(name, matrix, field="pattern" if name == "pattern.mtx" else None)
    values = np.linalg.svd(coo_array(matrix).toarray(), compute_uv=False)
    lines.append(f"{name} {matrix.shape[0]} {values[0]:.9g} {values[1]:.9g} {values[2]:.9g}\n")
Path("values.txt").write_text("".join(lines))
