#!/usr/bin/env python3
"""Compares LDA and NMF, with default settings, with other tools on generated data of many shapes."""

import argparse
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import scipy.sparse
from sklearn.datasets import dump_svmlight_file
from sklearn.decomposition import NMF

import corpus
import score
from peers import tomotopy_lda

LIMIT = 0.03  # by how much Parley may be worse than the other tool


@dataclass(frozen=True)
class Documents:
    """A corpus that is drawn from an LDA model."""

    topics: int = 10
    terms: int = 1000
    documents: int = 2000
    tokens: int = 60
    alpha: float = 0.1
    skew: float = 0  # the Zipf exponent of the topics' popularity
    is_sorted: bool = False

    def draw(self, random: np.random.Generator) -> tuple[Any, corpus.Counts, corpus.Counts]:
        """Returns the topics, and training and test documents."""
        topics = random.dirichlet(np.full(self.terms, 0.05), self.topics)
        popularity = np.arange(1, self.topics + 1) ** -float(self.skew)
        shares = random.dirichlet(self.alpha * popularity / popularity.mean(), self.documents + 500)
        if self.is_sorted:
            shares[500:] = shares[500:][np.argsort(shares[500:].argmax(axis=1))]
        counts = scipy.sparse.csr_matrix(random.multinomial(self.tokens, shares @ topics))
        known = corpus.frequent_terms(counts[500:], 1)
        return topics[:, known], counts[500:, known], counts[:500, known]


CORPORA = {
    "2 topics": Documents(topics=2),
    "4 topics": Documents(topics=4),
    "10 topics": Documents(),
    "30 topics": Documents(topics=30, documents=4000),
    "rare topics": Documents(topics=20, documents=4000, skew=1),
    "mixed documents": Documents(alpha=1),
    "sorted by topic": Documents(documents=4000, is_sorted=True),
    "6 tokens each": Documents(documents=10_000, tokens=6),
    "100 long documents": Documents(documents=100, tokens=2000),
    "60 documents": Documents(topics=3, documents=60),
    "50 terms": Documents(topics=5, terms=50),
}

# Rows, columns, rank, the share of nonzeros in the factors, and a factor of all values.
MATRICES = {
    "dense": (500, 100, 8, 1, 1),
    "sparse": (2000, 500, 20, 0.1, 1),
    "tall": (10_000, 12, 4, 0.5, 1),
    "wide": (30, 5000, 5, 0.3, 1),
    "rank 1": (200, 50, 1, 1, 1),
    "times 1e-6": (500, 100, 8, 0.3, 1e-6),
    "times 1e6": (500, 100, 8, 0.3, 1e6),
}


def train(binary: Path, path: Path, form: str, kind: str, topics: int) -> tuple[Any, Path]:
    """Returns the topics of Parley's model, and its directory."""
    job, out = path.with_name("job.yaml"), path.with_name("out")
    job.write_text(f"data: {{train: {{path: {path}, format: {form}}}}}\nmodel: {{kind: {kind}, topics: {topics}}}\n")
    subprocess.run([binary, "train", job, f"output={out}"], check=True, capture_output=True)
    subprocess.run(
        [binary, "model", "export", out, "--to=npz", "--out", out / "m.npz"], check=True, capture_output=True
    )
    with np.load(out / "m.npz") as arrays:
        return arrays["topics"], out


def lda(binary: Path, name: str, random: np.random.Generator, work: Path) -> tuple[float, float]:
    shape, path = CORPORA[name], work / "docword.txt"
    _, documents, test = shape.draw(random)
    corpus.write(path, [documents])
    ours, _ = train(binary, path, "uci-bow", "lda", shape.topics)
    return score.perplexity(ours, test), score.perplexity(tomotopy_lda(path, shape.topics, 200, 1)["topics"], test)


def nmf(binary: Path, name: str, random: np.random.Generator, work: Path) -> tuple[float, float]:
    (rows, columns, rank, density, unit), path = MATRICES[name], work / "matrix.svm"
    w, h = (random.random(size) * (random.random(size) < density) for size in ((rows, rank), (rank, columns)))
    matrix = unit * (w @ h) * random.lognormal(0, 0.2, (rows, columns))
    matrix = matrix[:, matrix.any(axis=0)]
    dump_svmlight_file(matrix, np.zeros(rows), str(path), zero_based=False)
    topics, out = train(binary, path, "libsvm", "nmf", rank)
    lines = subprocess.run([binary, "transform", out, path], check=True, capture_output=True, text=True).stdout
    theirs = NMF(rank, max_iter=2000, random_state=1)
    products = np.loadtxt(lines.splitlines(), ndmin=2) @ topics, theirs.fit_transform(matrix) @ theirs.components_
    ours, reference = (float(np.linalg.norm(matrix - x) / np.linalg.norm(matrix)) for x in products)
    return ours, reference


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=lambda s: Path(s).resolve(), help="the parley binary")
    parser.add_argument("--seed", type=int, default=1, help="seed of the data")
    parser.add_argument("--only", default="", help="only the cases whose kind and name contain this text")
    o = parser.parse_args()
    print("| case | Parley | other tool | difference |\n| --- | --- | --- | --- |")
    worst = 0.0
    for measure, names in (lda, list(CORPORA)), (nmf, list(MATRICES)):
        for i, name in enumerate(names):
            if o.only in (case := f"{measure.__name__}, {name}"):
                with tempfile.TemporaryDirectory() as work:
                    ours, theirs = measure(o.binary, name, np.random.default_rng([o.seed, i]), Path(work))
                worst = max(worst, ours / theirs - 1)
                print(f"| {case} | {ours:.4g} | {theirs:.4g} | {ours / theirs - 1:+.1%} |", flush=True)
    sys.exit(worst > LIMIT)


if __name__ == "__main__":
    main()
