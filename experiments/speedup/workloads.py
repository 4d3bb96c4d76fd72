"""The jobs that are measured, and their data. Generated files are written once, and reused by later runs."""

import json
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa

import data

TERMS, TOPICS, TOPICS_OF_DOCUMENT = 200_003, 200, 4  # TERMS is prime
DOCUMENTS_OF_FILE = 25_000


def clicks(root: Path, rows: int) -> Path:
    dataset = data.clicks(root, "parquet", rows, min(rows, data.PART_ROWS))
    directory = root / f"clicks-{rows}"
    if not directory.exists():
        dataset.link(directory)
    return directory


def number_part(count: int, number: int) -> bytes:
    """Rows like those of generated in ../gbdt/datasets.py: 30 numbers, of which 20 affect the label."""
    random = np.random.default_rng([1, number])
    x = random.standard_normal((30, count), dtype=np.float32)
    margin = sum(np.sin(2 * x[i]) + x[i] * x[i + 10] for i in range(10)) / 2
    label = (random.logistic(size=count) < margin).astype(int)
    return data.parquet(pa.table({f"x{i}": column for i, column in enumerate(x)} | {"y": label}))


def numbers(root: Path, rows: int) -> Path:
    directory, each = root / f"numbers-{rows}", min(rows, data.PART_ROWS)
    data.parts(directory, "parquet", -(-rows // each), lambda number: number_part(each, number))
    return directory


def document_part(count: int, number: int) -> bytes:
    """Documents of about 115 terms, one a line. A third of the terms are common, and the rest are of four topics.

    The topics and the terms within each follow Zipf's law. A topic orders the terms by a permutation of its own.
    """
    factor, offset = np.random.default_rng(0).integers(1, TERMS, size=(2, TOPICS))
    random = np.random.default_rng([1, number])

    def zipf(values: int, exponent: float, size: int | tuple[int, int]) -> Any:
        weights = np.arange(1, values + 1) ** -exponent
        return random.choice(values, size, p=weights / weights.sum())

    lengths = 20 + random.lognormal(4.3, 0.7, count).astype(int)
    document = np.repeat(np.arange(count), lengths)
    place = np.minimum(random.geometric(0.65, len(document)), TOPICS_OF_DOCUMENT) - 1
    topic = zipf(TOPICS, 0.8, (count, TOPICS_OF_DOCUMENT))[document, place]
    rank = zipf(TERMS, 1.1, len(document))
    terms = np.where(random.random(len(document)) < 0.35, rank, (factor[topic] * rank + offset[topic]) % TERMS)
    names = [f"w{term}" for term in range(TERMS)]
    lines = (" ".join(names[t] for t in line.tolist()) + "\n" for line in np.split(terms, np.cumsum(lengths)[:-1]))
    return "".join(lines).encode()


def documents(root: Path, rows: int) -> Path:
    directory, each = root / f"documents-{rows}", min(rows, DOCUMENTS_OF_FILE)
    data.parts(directory, "txt", -(-rows // each), lambda number: document_part(each, number))
    return directory


def events(root: Path, rows: int) -> Path:
    import logs  # only this workload needs its pandas and scipy

    logs.WORK = root
    return logs.generated(rows, users=max(100, rows // 40), items=max(1, rows // 20_000) * 100)


@dataclass(frozen=True)
class Workload:
    generate: Callable[[Path, int], Path]
    rows: int
    data: dict[str, Any]  # the keys beside train
    model: dict[str, Any]  # empty if Parley drafts the job and chooses the model
    run: dict[str, Any] = field(default_factory=dict)

    def arguments(self, path: Path, directory: Path) -> list[str]:
        """Returns the arguments of parley train for the data at path. A job file is written into the directory."""
        if not self.model:
            return [str(path), "--label", self.data["label"]]
        train = {"path": str(path)}
        if self.generate is documents:  # else each file of a directory would be one document
            train["format"] = "text"
        job = {"data": {"train": train} | self.data, "model": self.model, "run": self.run}
        (directory / "job.yaml").write_text(json.dumps(job))
        return [str(directory / "job.yaml")]


WORKLOADS = {
    "logistic-4m": Workload(clicks, 4_000_000, {"label": "label"}, {"kind": "logistic"}),
    "lsi": Workload(documents, 400_000, {}, {"kind": "lsi", "topics": 100}),
    "lsi-large": Workload(documents, 1_600_000, {}, {"kind": "lsi", "topics": 100}),
    "lda": Workload(documents, 100_000, {}, {"kind": "lda", "topics": 100}),
    "nmf": Workload(documents, 400_000, {}, {"kind": "nmf", "topics": 100}),
    "als": Workload(events, 8_000_000, {"user": "user", "item": "item"}, {"kind": "als"}),
    "default": Workload(clicks, 4_000_000, {"label": "label"}, {}),
    "gbdt-clicks": Workload(clicks, 4_000_000, {"label": "label"}, {"kind": "gbdt", "trees": 30}),
    "gbdt-numbers": Workload(numbers, 5_000_000, {"label": "y"}, {"kind": "gbdt", "trees": 30}),
    "wide_deep": Workload(clicks, 4_000_000, {"label": "label"}, {"kind": "wide_deep"}, {"epochs": 1}),
    "fm": Workload(clicks, 4_000_000, {"label": "label"}, {"kind": "fm"}),
    "logistic-625k": Workload(clicks, 625_000, {"label": "label"}, {"kind": "logistic"}),
    "logistic-12m": Workload(clicks, 12_000_000, {"label": "label"}, {"kind": "logistic"}),
}
