#!/usr/bin/env python3
"""Checks the recipes for FAISS and pgvector, and the Python package against gensim. README.md describes the method."""

import argparse
import json
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import faiss
import gensim
import numpy as np
import psycopg
from gensim.test.utils import common_texts

import parley

TOP = 10
TOPICS = 50
QUERIES = 200
# The other tools compute in float32, so they may order cosines differently that are this close.
ROUNDING = 2e-6
# The rows, counted from 0, and the cosines of each query's neighbors.
Neighbors = tuple[Any, Any]


def run(*arguments: Any) -> str:
    """Returns the output of a command."""
    done = subprocess.run([str(argument) for argument in arguments], capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(done.stderr)
    return done.stdout


def write_documents(path: Path, texts: list[str]) -> Path:
    path.write_text("".join(json.dumps({"id": row, "text": text}) + "\n" for row, text in enumerate(texts)))
    return path


def search_faiss(binary: str, model: Path, corpus: Path, queries: Path, empty: str) -> Neighbors:
    matrices = []
    for rows in corpus, queries:
        run(binary, "transform", model, rows, "--out", rows.with_suffix(".npy"))
        matrices.append(np.load(rows.with_suffix(".npy")))
    vectors, asked = matrices
    known = np.flatnonzero((vectors != np.array(json.loads(empty), np.float32)).any(axis=1))
    faiss.normalize_L2(vectors)
    faiss.normalize_L2(asked)
    index = faiss.IndexFlatIP(TOPICS)
    index.add(vectors[known])
    cosines, found = index.search(asked, TOP)
    return known[found], cosines


def search_pgvector(binary: str, model: Path, corpus: Path, queries: Path, empty: str, url: str) -> Neighbors:
    table = run(binary, "transform", model, corpus, "--keep=id", "--vector-column=embedding", "--max-bad-rows=0")
    with psycopg.connect(url) as database:
        database.execute("CREATE EXTENSION IF NOT EXISTS vector")
        database.execute(f"CREATE TEMPORARY TABLE articles (id int, embedding vector({TOPICS}))")
        with database.cursor().copy("COPY articles FROM STDIN WITH (FORMAT csv, HEADER)") as copy:
            copy.write(table)
        database.execute("DELETE FROM articles WHERE embedding = %s", [empty])
        select = f"SELECT id, 1 - (embedding <=> %(q)s) FROM articles ORDER BY embedding <=> %(q)s LIMIT {TOP}"
        asked = run(binary, "transform", model, queries, "--json").splitlines()
        found = np.array([database.execute(select, {"q": query}).fetchall() for query in asked])
    return found[:, :, 0].astype(int), found[:, :, 1]


def agree(name: str, found: Neighbors, ranking: Neighbors) -> bool:
    """Reports whether each rank has Parley's row, or one that ties with it. `ranking` goes beyond the top."""
    rows, cosines = ranking
    error = abs(found[1] - cosines[:, :TOP]).max()
    is_row = found[0][:, :, None] == rows[:, None, :]
    ties = abs(cosines[:, :TOP, None] - cosines[:, None, :]) <= ROUNDING
    wrong = (~(is_row & ties).any(axis=2)).sum()
    same = (found[0] == rows[:, :TOP]).sum()
    print(f"{name}: {same} of {found[0].size} ranks are equal, {wrong} differ without a tie, cosines by {error:.0e}")
    return bool(wrong == 0 and error <= ROUNDING)


def check_vectors(o: argparse.Namespace, texts: list[str], work: Path) -> bool:
    queries = write_documents(work / "queries.jsonl", texts[:QUERIES])
    corpus = write_documents(work / "corpus.jsonl", ["", "the of and", *texts[QUERIES:], "zzzzunheard"])
    nothing = write_documents(work / "empty.jsonl", [""])
    results = []
    for kind in "lsi", "lda", "nmf":
        model = work / kind
        run(o.parley, "train", corpus, "--model", kind, f"model.topics={TOPICS}", f"output={model}")
        similar = json.loads(run(o.parley, "similar", model, corpus, "--queries", queries, "--json", "--top=100"))
        rows, cosines = (np.reshape([hit[key] for hit in similar], (QUERIES, -1)) for key in ("row", "cosine"))
        arguments = o.parley, model, corpus, queries, run(o.parley, "transform", model, nothing, "--json")
        results.append(agree(f"{kind}, FAISS", search_faiss(*arguments), (rows - 1, cosines)))
        results.append(agree(f"{kind}, pgvector", search_pgvector(*arguments, o.postgres), (rows - 1, cosines)))
    return all(results)


def check_gensim(work: Path) -> bool:
    dictionary = gensim.corpora.Dictionary(common_texts)
    bags = [dictionary.doc2bow(text) for text in common_texts]
    tfidf = gensim.models.TfidfModel(bags)
    gensim.corpora.MmCorpus.serialize(str(work / "corpus.mm"), bags)
    words = ["human", "computer", "interaction"]
    bag = dictionary.doc2bow(words)
    plain_idf = parley.LSI(2, data={"text": {"idf": "plain"}})
    results = []
    for name, estimator, corpus, query, their_corpus, their_query in [
        ("bags", parley.LSI(2, id2word=dictionary), bags, bag, bags, bag),
        ("MmCorpus", parley.LSI(2), gensim.corpora.MmCorpus(str(work / "corpus.mm")), bag, bags, bag),
        ("tf-idf bags", parley.LSI(2, id2word=dictionary), tfidf[bags], tfidf[bag], tfidf[bags], tfidf[bag]),
        ("token lists", plain_idf, common_texts, words, tfidf[bags], tfidf[bag]),
    ]:
        theirs = gensim.models.LsiModel(their_corpus, id2word=dictionary, num_topics=2)
        cosines = gensim.similarities.MatrixSimilarity(theirs[their_corpus], num_features=2)[theirs[their_query]]
        model = estimator.fit(corpus).model_
        found = model.similar(corpus, query, top=len(bags))
        same = [hit["row"] - 1 for hit in found] == list(np.argsort(-cosines))
        error = abs(estimator.singular_values_ / theirs.projection.s - 1).max()
        terms = [term["feature"] for term in model.topics(3, terms=dictionary)[0]["terms"]]
        print(f"gensim, {name}: same ranking: {same}, singular values differ by {error:.0e}, topic 0 is {terms}")
        results.append(same and error < 1e-5 and set(terms) == {word for word, _ in theirs.show_topic(0, 3)})
    return all(results)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parley", help="the binary")
    parser.add_argument("documents", type=Path, help="a jsonl file with the field text")
    parser.add_argument("postgres", help="the URL of a database that may use the extension vector")
    o = parser.parse_args()
    with o.documents.open(encoding="utf-8") as lines:
        texts = [json.loads(line)["text"] for line in lines]
    with tempfile.TemporaryDirectory() as work:
        results = [check_gensim(Path(work)), check_vectors(o, texts, Path(work))]
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
