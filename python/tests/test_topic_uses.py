"""PCA, updates, searches and the topic browser."""

import hashlib
import json
from pathlib import Path

import numpy as np
import pyarrow.feather
import pyarrow.parquet
import pytest
import scipy.sparse
from numpy.testing import assert_allclose
from sklearn.decomposition import PCA, IncrementalPCA
from sklearn.feature_extraction.text import CountVectorizer

from parley import LSI, NMF, InputError

DOCUMENTS = ["rocket orbit moon", "hockey goal team", "rocket crew", "hockey season"] * 3


def test_pca_of_columns_far_from_zero():
    random = np.random.default_rng(0)
    X = random.poisson(np.linspace(0.1, 2, 255), (300, 255)).astype(float)  # The tail is split between two ranges.
    X[:, 0], X[:, 1] = X[:, 0] + 1e5, 1.7e9
    X[200:, 2] += 5
    ours, theirs = LSI(3, center=True).fit(scipy.sparse.csr_array(X[:200])), PCA(3, svd_solver="full").fit(X[:200])
    assert_allclose(abs(ours.transform(X)), abs(theirs.transform(X)), atol=1e-3)
    assert_allclose(ours.run_.metrics["train"]["explained"], theirs.explained_variance_ratio_.sum(), rtol=1e-5)
    theirs = IncrementalPCA(3).partial_fit(X[:200])
    for rows in X[200:290], X[290:]:
        assert_allclose(ours.partial_fit(rows).singular_values_, theirs.partial_fit(rows).singular_values_, rtol=1e-5)
    assert_allclose(ours.mean_, X.mean(axis=0), rtol=1e-6)
    with pytest.raises(InputError, match=r"model\.center: true"):
        ours.set_params(center=False).partial_fit(X)
    assert ours.mean_.any()


def test_lsi_update_with_fewer_rows_than_topics(matrix):
    X = matrix[0]
    lsi = LSI(5).fit(X[:-2]).partial_fit(X[-2:])
    assert_allclose(lsi.singular_values_, np.linalg.svd(X)[1], rtol=1e-5)


def test_nmf_updates_weigh_all_rows_alike():
    first = np.repeat([[4.0, 2, 0, 0, 0], [0, 0, 3, 1, 0]], 40, axis=0)
    new = np.repeat([[4.0, 2, 0, 0, 1]], 20, axis=0)
    nmf = NMF(2).fit(first)
    nmf.model_.save("released")
    nmf.partial_fit(new).partial_fit(new)
    rows = np.array([[4, 2, 0, 0, 0.5], [0, 0, 3, 1, 0]])
    assert_allclose(nmf.inverse_transform(nmf.transform(rows)), rows, atol=0.02)

    about = Path("released/model.json")  # Earlier releases stored no Hessian.
    digest = hashlib.sha256(Path("released/hessian.safetensors").read_bytes()).hexdigest()
    about.write_text(about.read_text().replace(f'"hessian.safetensors": "{digest}",', ""))
    assert "hessian.safetensors" not in json.loads(about.read_text())["files"]
    nmf = NMF(2, model={"init": "released"}).fit(np.vstack([new, new]))
    assert_allclose(nmf.inverse_transform(nmf.transform(rows)), rows, atol=0.2)


def test_similar_knows_new_terms():
    lsi = LSI(2, center=True).fit(DOCUMENTS).partial_fit(["hockey puck"] * 2)
    found = lsi.model_.similar(["moon", "unknown", "hockey"], "puck " + "hockey " * 3)
    assert [document["row"] for document in found] == [3, 1]
    assert "puck" in lsi.model_.arrays()["names"]


def test_terms_of_a_vectorizer():
    vectorizer = CountVectorizer()
    X = vectorizer.fit_transform(DOCUMENTS)
    model = NMF(2).fit(X).model_
    topics = model.topics(2, terms=vectorizer, corpus=X, html="topics.html")
    assert {topic["terms"][0]["feature"] for topic in topics} == {"rocket", "hockey"}
    assert topics[0]["coherence"]["npmi"] > 0
    assert "hockey" in Path("topics.html").read_text()
    for terms in ["rocket"], vectorizer.vocabulary_:
        with pytest.raises(InputError, match="terms"):
            model.topics(terms=terms)


def test_vectors_for_other_tools(command):
    model = LSI().fit(DOCUMENTS).model_
    vectors = model.transform(DOCUMENTS).astype(np.float32)
    assert (np.stack(model.predict_table(DOCUMENTS, vector_column="v")["v"]) == vectors).all()
    model.save("model")
    lines = [json.dumps({"text": text}) for text in DOCUMENTS]
    Path("new.jsonl").write_text("\n".join([*lines, "{broken", "{broken", lines[0]]))
    command("transform", "model", "new.jsonl", "--max-bad-rows=2", "--out=v.npy")
    assert np.load("v.npy").dtype == np.float32
    assert_allclose(np.load("v.npy"), [*vectors, [np.nan] * 2, [np.nan] * 2, vectors[0]], rtol=0)
    for name, read in ("v.parquet", pyarrow.parquet.read_table), ("v.arrow", pyarrow.feather.read_table):
        command("transform", "model", "new.jsonl", "--vector-column=v", "--out", name)
        assert read(name)["v"].type == pyarrow.list_(pyarrow.float32())
        assert read(name)["v"].to_pylist() == [*vectors.tolist(), None, None, vectors[0].tolist()]
