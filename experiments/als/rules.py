"""Checks the business rules of parley serve on real logs.

python rules.py implicit     exclude, candidates and like against implicit on the same vectors
python rules.py history OLD  new_items against a fold-in of the whole history; OLD is the binary of release 0.6.0

PARLEY names the binary, and DATA the directory of the public logs.
"""

import json
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from implicit.cpu.als import AlternatingLeastSquares
from scipy import sparse

import scoring
from logs import DATA, PARLEY, load

TOP = 10
ADDED = 3  # the events of each user that training does not see

Ranking = list[dict[str, Any]]
Ask = Callable[[dict[str, Any]], Ranking]


def train(binary: Path, events: pd.DataFrame, folder: Path, *overrides: str) -> Path:
    events.to_csv(folder / "events.csv", index=False)
    command = [str(binary), "train", "events.csv", "--model=als", "output=model", *overrides]
    subprocess.run(command, cwd=folder, check=True, capture_output=True)
    return folder / "model"


@contextmanager
def served(model: Path) -> Iterator[Ask]:
    """Yields a function that returns the ranking of a row."""
    with scoring.served(str(model)) as connection:

        def ask(row: dict[str, Any]) -> Ranking:
            body = json.dumps({"instances": [row], "params": {"top": TOP}})
            connection.request("POST", "/invocations", body, {"Content-Type": "application/json"})
            ranking: Ranking = json.load(connection.getresponse())["predictions"][0]
            return ranking

        yield ask


class Agreement:
    """Counts how Parley's lists differ from implicit's."""

    def __init__(self, ids: Any) -> None:
        self.ids = ids
        self.lists = 0
        self.same = 0
        self.largest = 0.0

    def add(self, ours: Ranking, exact: Any, items: Any, scores: Any) -> None:
        """`exact` has NumPy's score of each item. It shows that an item in which the lists differ is just as good."""
        allowed = scores > np.finfo(np.float32).min  # implicit fills a short list with items that it has filtered out.
        own = [hit["score"] for hit in ours]
        assert len(own) == allowed.sum(), (ours, items, scores)
        self.lists += 1
        self.same += [hit["item"] for hit in ours] == self.ids[items[allowed]].tolist()
        recomputed = exact[pd.Index(self.ids).get_indexer([hit["item"] for hit in ours])]
        self.largest = max(self.largest, np.abs(np.array([own, recomputed]) - scores[allowed]).max(initial=0))


def compare_with_implicit(folder: Path) -> None:
    events = load("ml-100k").astype(str)
    model = train(PARLEY, events, folder)
    subprocess.run([PARLEY, "model", "export", model, "--to=npz", f"--out={folder}/vectors.npz"], check=True)
    vectors = np.load(folder / "vectors.npz")
    users, ids = vectors["user_ids"], vectors["item_ids"]
    places = pd.Index(users).get_indexer(events["user"]), pd.Index(ids).get_indexer(events["item"])
    seen = sparse.csr_matrix((np.ones(len(events), np.float32), places))
    other = AlternatingLeastSquares()
    other.user_factors = vectors["user_factors"]
    other.item_factors = vectors["item_factors"]
    factors = other.item_factors.astype(np.float64)
    directions = factors / np.linalg.norm(factors, axis=1, keepdims=True)

    random = np.random.default_rng(0)
    names = "exclude", "candidates", "like", "like with exclude", "like with candidates"
    found = {name: Agreement(ids) for name in names}
    with served(model) as ask:
        for u, user in enumerate(users):
            some = random.choice(len(ids), random.choice([15, 200, 800]), replace=False)
            listed = ids[some].tolist()
            exact = factors @ other.user_factors[u]
            theirs = other.recommend(u, seen[u], TOP, filter_items=some)
            found["exclude"].add(ask({"user": user, "exclude": listed}), exact, *theirs)
            theirs = other.recommend(u, seen[u], TOP, items=some)
            found["candidates"].add(ask({"user": user, "candidates": listed}), exact, *theirs)
        for i, item in enumerate(ids):  # implicit lists the item itself, unless it is filtered out.
            some = np.setdiff1d(random.choice(len(ids), 200, replace=False), [i])
            listed = ids[some].tolist()
            exact = directions @ directions[i]
            found["like"].add(ask({"like": item}), exact, *other.similar_items(i, TOP, filter_items=[i]))
            theirs = other.similar_items(i, TOP, filter_items=[i, *some])
            found["like with exclude"].add(ask({"like": item, "exclude": listed}), exact, *theirs)
            theirs = other.similar_items(i, TOP, items=some)
            found["like with candidates"].add(ask({"like": item, "candidates": listed}), exact, *theirs)
    for name, a in found.items():
        print(
            f"{name}: {a.same} of {a.lists} lists are the same; the scores of a rank differ by {a.largest:.1e} at most"
        )
        # So where the items of a rank differ, they are tied within rounding errors.
        assert a.largest < 1e-5


def history_of(events: pd.DataFrame, field: str) -> dict[str, Any]:
    return {field: events["item"].tolist(), "weights": events["weight"].tolist()}


def measure_history(name: str, events: pd.DataFrame, confidence: str, binary: Path, folder: Path) -> None:
    """Prints the share of the true top ten that each kind of request finds."""
    events = events.sample(frac=1, random_state=0)
    events = events[events.groupby("user")["item"].transform("size") > ADDED]
    is_new = events.groupby("user").cumcount() < ADDED
    keys = "data.holdout=null", "data.weight.column=weight", f"model.confidence={confidence}", "--force"
    model = train(binary, events[~is_new], folder, *keys)
    shares: dict[str, list[float]] = {}
    with served(model) as ask:
        for user, own in events.groupby("user"):
            new = own[is_new[own.index]]
            with_ones = own.assign(weight=own["weight"].where(is_new[own.index], 1))
            rows = {
                "new_items": {"user": user} | history_of(new, "new_items"),
                "old weights taken for 1": history_of(with_ones, "items"),
                "stored factors": {"user": user, "exclude": new["item"].tolist()},
            }
            truth = {hit["item"] for hit in ask(history_of(own, "items"))}
            for way, row in rows.items():
                shares.setdefault(way, []).append(len(truth & {hit["item"] for hit in ask(row)}) / len(truth))
    print(f"{name}, {confidence}, {binary.name}:", {way: round(float(np.mean(x)), 4) for way, x in shares.items()})


def compare_histories(old: Path, folder: Path) -> None:
    columns = ["user", "item", "weight"]
    ratings = pd.read_csv(DATA / "ml-100k/u.data.gz", sep="\t", names=columns, usecols=[0, 1, 2])
    logs = ("ml-100k", ratings, "linear"), ("frappe", load("frappe"), "log"), ("frappe", load("frappe"), "linear")
    for name, events, confidence in logs:
        for binary in PARLEY, old:
            measure_history(name, events, confidence, binary, folder)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        match sys.argv[1:]:
            case ["implicit"]:
                compare_with_implicit(Path(scratch))
            case ["history", old]:
                compare_histories(Path(old).resolve(), Path(scratch))
            case _:
                sys.exit(__doc__)
