"""Measures the default vocabulary of topic models. README.md says how to get the data.

vocabulary.py stop DIR WORK          share of spaCy's stop words among the top terms
vocabulary.py coherence JSONL WORK   NPMI coherence of nmf, and of scikit-learn's NMF
vocabulary.py phrases JSONL WORK     phrases of Parley and of gensim
"""

import gzip
import json
import os
import re
import runpy
import subprocess
import sys
from pathlib import Path

import numpy as np
from sklearn.decomposition import NMF
from sklearn.feature_extraction.text import ENGLISH_STOP_WORDS, CountVectorizer, TfidfVectorizer

PARLEY = os.environ.get("PARLEY", "parley")
TOPICS, TOP, DOCUMENTS = 10, 10, 5000


def train(texts: list[str], kind: str, work: Path, **text: object) -> list[list[str]]:
    """Trains a model into work/out, and returns the top terms of its topics."""
    (work / "train.jsonl").write_text("".join(json.dumps({"text": t}) + "\n" for t in texts))
    job = {"data": {"train": "train.jsonl", "text": text}, "model": {"kind": kind, "topics": TOPICS}, "output": "out"}
    (work / "job.yaml").write_text(json.dumps(job))
    subprocess.run([PARLEY, "train", work / "job.yaml", "--force"], check=True, capture_output=True)
    shown = subprocess.check_output([PARLEY, "topics", work / "out", "--top", str(TOP), "--json"])
    return [[term["feature"] for term in topic["terms"]] for topic in json.loads(shown)]


def lexicon(work: Path) -> dict[str, list[str]]:
    return dict(json.loads((work / "out/model/transform.json").read_text())["terms"]["options"]["Lexicon"])


def sample(texts: list[str]) -> list[str]:
    return texts[:: -(-len(texts) // DOCUMENTS)]


def read_jsonl(path: Path) -> list[str]:
    with path.open() as lines:
        return sample([json.loads(line)["text"] for line in lines])


def read_fortunes(package: Path) -> list[str]:
    texts = []
    for path in sorted((package / "usr/share/games/fortunes").rglob("*")):
        if path.is_file() and not path.is_symlink() and path.suffix != ".dat" and "off" not in path.parts:
            texts += re.sub(r"\x1b\[[0-9;]*m", "", path.read_text(errors="replace")).split("\n%\n")
    return sample(texts)


def read_manuals(package: Path) -> list[str]:
    """Returns the beginnings of the manual pages, without comments, macro names and escapes."""
    markup = re.compile(r'^.\\".*|^\.\S*|\\[f*]?(\(..|\[.*?\]|.)', re.MULTILINE)
    paths = [p for p in sorted((package / "usr/share/man").rglob("*.gz")) if not p.is_symlink()]
    pages = [gzip.decompress(p.read_bytes()).decode(errors="replace") for p in paths if "zh_TW" not in p.parts]
    return [markup.sub(" ", page)[:3000] for page in pages]


def stop(data: Path, work: Path) -> None:
    for language in ["en", "de", "es", "ru", "zh"]:
        words = runpy.run_path(str(data.parent / f"spacy/lang/{language}/stop_words.py"))["STOP_WORDS"]
        texts = read_manuals(data / language) if data.name == "manuals" else read_fortunes(data / language)
        for kind in ["lda", "nmf", "lsi"]:
            terms = [term for topic in train(texts, kind, work) for term in topic]
            found = [term for term in terms if term in words]
            print(language, kind, lexicon(work).get("Languages"), f"{len(found) / len(terms):.0%}", *sorted(set(found)))


def npmi(topics: list[list[str]], texts: list[str]) -> float:
    """Returns the mean NPMI of all pairs of a topic's terms, by their occurrence in documents."""
    terms = sorted({term for topic in topics for term in topic})
    present = CountVectorizer(vocabulary=terms, binary=True).transform(texts)
    joint = (present.T @ present).toarray() / len(texts) + 1e-12
    scores = np.log(joint / np.outer(joint.diagonal(), joint.diagonal())) / -np.log(joint)
    return float(np.mean([scores[terms.index(a), terms.index(b)] for t in topics for a in t for b in t if a < b]))


def coherence(data: Path, work: Path) -> None:
    texts = read_jsonl(data)
    vectorizer = TfidfVectorizer(stop_words="english", min_df=2, max_df=0.95)
    components = NMF(TOPICS, random_state=0).fit(vectorizer.fit_transform(texts)).components_
    peer = vectorizer.get_feature_names_out()[np.argsort(-components)[:, :TOP]].tolist()
    print(data.stem, f"parley {npmi(train(texts, 'nmf', work), texts):.3f} scikit-learn {npmi(peer, texts):.3f}")


def phrases(data: Path, work: Path) -> None:
    from gensim.models.phrases import Phrases

    texts = read_jsonl(data)
    train(texts, "lsi", work, stop="english", phrases=True)
    ours = set(lexicon(work)["Phrases"])
    runs: list[list[str]] = [[]]  # of words without punctuation or a stop word between them
    for token in re.findall(r"\w+|[^\w\s-]", ".".join(texts).lower()):
        if len(token) > 1 and token not in ENGLISH_STOP_WORDS:
            runs[-1].append(token)
        elif runs[-1]:
            runs.append([])
    theirs = set(Phrases(runs, min_count=5, threshold=0.5, scoring="npmi", delimiter=" ").export_phrases())
    print(data.stem, f"parley {len(ours)} gensim {len(theirs)} both {len(ours & theirs)}")


if __name__ == "__main__":
    directory = Path(sys.argv[3])
    directory.mkdir(exist_ok=True)
    {"stop": stop, "coherence": coherence, "phrases": phrases}[sys.argv[1]](Path(sys.argv[2]), directory)
