"""Token lists, bags of words and generators. experiments/topics/elsewhere.py has the comparisons with gensim itself."""

import pickle
import tracemalloc
from collections import UserDict

import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from numpy.testing import assert_allclose, assert_array_equal
from sklearn.base import clone
from sklearn.feature_extraction.text import CountVectorizer, TfidfVectorizer

from parley import LDA, LSI, NMF, InputError, Model, ParleyWarning, _corpus

# The titles of Deerwester et al. (1990), as gensim's tutorial prepares them.
TOKENS = [
    line.split()
    for line in [
        "human interface computer",
        "survey user computer system response time",
        "eps user interface system",
        "system human system eps",
        "user response time",
        "trees",
        "graph trees",
        "graph minors trees",
        "graph minors survey",
    ]
]
WORDS = list(dict.fromkeys(word for tokens in TOKENS for word in sorted(tokens)))
ID2WORD = dict(enumerate(WORDS))
COUNTS = CountVectorizer(analyzer=list, vocabulary=WORDS).transform(TOKENS).toarray()


def bags_of(matrix):
    return [[(int(j), row[j]) for j in np.flatnonzero(row)] for row in matrix]


BAGS = bags_of(COUNTS)


def terms_of(model, **options):
    return {term["feature"] for topic in model.topics(100, **options) for term in topic["terms"]}


@pytest.fixture
def small_parts(monkeypatch):
    monkeypatch.setattr(_corpus, "PART_ROWS", 4)
    monkeypatch.setattr(_corpus, "MEMORY_BYTES", 100)


@pytest.mark.usefixtures("small_parts")
def test_bags_give_the_results_of_the_tutorial():
    lsi = LSI(id2word=UserDict(ID2WORD)).fit(iter(BAGS))
    assert_allclose(lsi.singular_values_, np.linalg.svd(COUNTS)[1][:2], rtol=1e-5)
    assert_allclose(lsi.explained_variance_, lsi.transform(COUNTS).var(axis=0), rtol=1e-4)
    assert terms_of(lsi.model_) == terms_of(lsi.model_, terms=ID2WORD) == set(WORDS)
    for corpus, query in (BAGS, [(0, 1), (1, 1)]), (iter(TOKENS), ["human", "computer", "interaction"]):
        found = lsi.model_.similar(corpus, query, top=5)
        assert [document["row"] - 1 for document in found] == [2, 0, 3, 1, 4]
        assert found[0] == {"row": 3, "cosine": pytest.approx(0.9984453)}
    assert lsi.model_.similar(BAGS, "Human computer interaction", top=5) == found
    for model in pickle.loads(pickle.dumps(lsi)), clone(lsi).fit(BAGS):
        assert_array_equal(model.transform(TOKENS), lsi.transform(BAGS))


@pytest.mark.usefixtures("small_parts")
def test_tokens_are_taken_as_they_are():
    odd = ["new_york", "new york", "C++", "c++", "the", "a", "", " ", "\n", r"\n", '"\\n"', " a", "\ud800", "é", "#"]
    documents = [*TOKENS, odd, odd[::2], odd[:5] * 2]
    weights = TfidfVectorizer(analyzer=list).fit_transform(documents).toarray()
    lsi = LSI(3)
    vectors = lsi.fit_transform(iter(tokens) for tokens in documents)
    left, values, _ = np.linalg.svd(weights)
    assert_allclose(abs(vectors), abs(left[:, :3] * values[:3]), atol=1e-4)
    assert lsi.components_.shape[1] == len(WORDS) + len(odd)
    assert terms_of(lsi.model_) >= set(odd[:6])
    lsi.model_.save("saved")
    for rows in documents, pd.Series(documents), np.array(documents, object), map(tuple, documents):
        assert_array_equal(Model("saved").transform(rows), vectors)
    for rows in pa.array(TOKENS), pl.Series(TOKENS):
        assert_array_equal(lsi.transform(rows), vectors[:9])


@pytest.mark.usefixtures("small_parts")
@pytest.mark.parametrize("estimator", [LSI(), LDA(2), NMF(l2=1e-4)], ids=lambda estimator: type(estimator).__name__)
def test_all_methods_take_generators(estimator):
    for documents in TOKENS, BAGS, [" ".join(tokens) for tokens in TOKENS]:
        fitted = clone(estimator)
        vectors = fitted.fit_transform(iter(documents))
        listed = clone(estimator).fit(documents)
        model = fitted.model_
        assert model.sha256 == listed.model_.sha256
        assert_array_equal(vectors, listed.transform(documents))
        assert_allclose(model.predict_table(iter(documents)), vectors, rtol=1e-6)
        assert model.topics(corpus=iter(documents)) == model.topics(corpus=documents)
        assert (model.features(iter(documents)) != model.features(documents)).nnz == 0
        if isinstance(estimator, LDA):
            assert fitted.perplexity(iter(documents)) == listed.perplexity(documents)
            with pytest.warns(ParleyWarning, match="drift is not measured"):
                assert model.evaluate(iter(documents)).metrics == model.evaluate(documents).metrics
        if isinstance(estimator, NMF):
            residual = model.features(documents).toarray() - fitted.inverse_transform(vectors)
            assert_allclose(fitted.reconstruction_err_, np.linalg.norm(residual), rtol=1e-2)


def test_empty_documents_keep_their_rows():
    bags = [[], *BAGS[:4], None, *BAGS[4:], []]
    with pytest.warns(ParleyWarning, match="3 of 12 documents have no terms"):
        vectors = LSI().fit_transform(bags)
    assert_allclose(np.delete(vectors, [0, 5, 11], 0), LSI().fit_transform(COUNTS), atol=1e-5)
    assert not vectors[[0, 5, 11]].any()


def test_dictionaries():
    spread = {2 * number + 1: word for number, word in ID2WORD.items()}
    lsi = LSI(id2word=spread).fit([[(2 * number + 1, count) for number, count in bag] for bag in BAGS])
    assert_allclose(lsi.components_[:, 1::2], LSI().fit(COUNTS).components_, atol=1e-5)
    assert terms_of(LSI().fit(BAGS).model_, terms=ID2WORD | {12: "unseen"}) == set(WORDS)
    assert terms_of(LSI().fit(COUNTS).model_, terms=UserDict(reversed(ID2WORD.items()))) == set(WORDS)
    with pytest.warns(ParleyWarning, match="1 of 12 distinct tokens are left out.*'minors'"):
        lsi = LSI(id2word=dict(enumerate(WORDS[:-1]))).fit(TOKENS)
    with pytest.warns(ParleyWarning, match="1 ids of the bags of words are ignored"):
        assert_array_equal(lsi.transform(BAGS), lsi.transform(TOKENS))
    with pytest.warns(ParleyWarning, match="the model weights counts itself"):
        lsi.transform([[(0, 0.5)]])


def test_updates_add_terms():
    exact = np.linalg.svd(COUNTS)[1][:5]
    counted = LSI(5, data={"text": {"weight": "count"}}).fit(TOKENS[:5]).partial_fit(iter(TOKENS[5:]))
    named = LSI(5, id2word=dict(enumerate(WORDS[:9]))).fit(BAGS[:5]).set_params(id2word=ID2WORD).partial_fit(BAGS[5:])
    for lsi in counted, named, LSI(5).fit(BAGS[:5]).partial_fit(iter(BAGS[5:])):
        assert_allclose(lsi.singular_values_, exact, rtol=1e-4)
        assert_allclose(abs(lsi.components_), abs(np.linalg.svd(COUNTS)[2][:5]), atol=1e-3)
    assert_allclose(abs(counted.transform(TOKENS)), abs(named.transform(BAGS)), atol=1e-3)
    assert terms_of(NMF().fit(TOKENS[:5]).partial_fit(TOKENS[4:]).model_) >= {"human", "survey"}
    with pytest.raises(InputError, match="does not know the ids"):
        counted.partial_fit(BAGS)
    with pytest.raises(InputError, match="gives other ids"):
        named.set_params(id2word=dict(enumerate(sorted(WORDS)))).partial_fit(BAGS)


@pytest.mark.parametrize(
    ("documents", "id2word", "message"),
    [
        ([["a"], "b c"], None, "document 1 is not a list of tokens"),
        (["b c", ["a"]], None, "document 1 is not a string"),
        ([[], [(0, 1)], ["a"]], None, "document 2 is not a bag of words"),
        ([["a", 3]], None, "document 0 has 3 among its tokens"),
        ([["a", ["b"]]], None, r"has \['b'\] among its tokens"),
        ([[("a", 1)]], None, r"has \('a', 1\), which is neither"),
        ([[(0, 1), (-1, 1)]], None, r"has \(-1, 1\)"),
        ([[(0.5, 1)]], None, r"has \(0.5, 1\)"),
        ([[(0, np.nan)]], None, r"has \(0, nan\)"),
        ([[(0, 1, 2)]], None, r"has \(0, 1, 2\)"),
        (iter([[1.0, 2.0]]), None, "Rows of numbers must be a matrix"),
        (iter([b"a b"]), None, "is of type bytes"),
        (iter([]), None, "may have been read already"),
        ({"a b", "c d"}, None, "a set has no order"),
        ([[], []], None, "all documents are empty"),
        ([[(10**9, 1)]], None, "number them from 0"),
        (BAGS, {0: "a", 2: "b"}, "the id 1, which has no word"),
        (BAGS, {"a": 0}, "must map ids from 0 to words"),
        (BAGS, {0: "a", 1: "a"}, "several ids for the word 'a'"),
        (["a b"], ID2WORD, "id2word is for lists of tokens"),
    ],
)
def test_unsuitable_documents(documents, id2word, message):
    with pytest.raises(InputError, match=message):
        LSI(id2word=id2word).fit(documents)


def test_documents_of_another_form_than_in_training():
    texts = [" ".join(tokens) for tokens in TOKENS]
    for estimator, trained, given, message in [
        (LSI(), texts, TOKENS, "trained on strings"),
        (LSI(), TOKENS, TOKENS[0], "not trained on strings"),
        (LSI(), TOKENS, BAGS, "does not know the ids"),
        (LSI(), BAGS, BAGS[0], "a single bag of words"),
        (NMF(), BAGS, [[(0, -1)]], "negative values"),
        (LSI(), BAGS, TOKENS, "no words for its columns"),
        (LSI(id2word=ID2WORD), bags_of(COUNTS / 3), TOKENS, "weighted bags"),
    ]:
        model = pickle.loads(pickle.dumps(estimator.fit(trained)))
        with pytest.raises(InputError, match=message):
            model.transform(given)
    with pytest.raises(InputError, match="the query has no terms"):
        estimator.model_.similar(BAGS, [])


def test_a_generator_is_not_held_in_memory(monkeypatch):
    monkeypatch.setattr(_corpus, "PART_SIZE", 1 << 16)
    monkeypatch.setattr(_corpus, "MEMORY_BYTES", 1 << 16)
    tracemalloc.start()
    corpus = _corpus.as_corpus(f"{number} " * 2000 for number in range(1000))
    rows = sum(len(part) for part in corpus.texts("text").read())
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert rows == 1000
    assert peak < 1 << 20  # The strings take 8 MB.
