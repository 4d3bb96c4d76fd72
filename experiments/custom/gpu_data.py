"""Generates clicks like those of tools/clicks, on a machine without Go."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import numpy.typing as npt
import pyarrow as pa
import pyarrow.parquet as pq

from dcn import CATEGORIES, NUMBERS

# The numbers of distinct values of the categorical features in Criteo's published data.
SIZES = [
    *(1460, 583, 10131227, 2202608, 305, 24, 12517, 633, 3, 93145, 5683, 8351593, 3194),
    *(27, 14992, 5461306, 10, 5652, 2173, 4, 7046547, 18, 15, 286181, 105, 142572),
]
# The frequency of a category is proportional to its rank to the power of minus this.
ZIPF = 1.05
PARTS = 16


def effect(ranks: npt.NDArray[np.int64], salt: int) -> npt.NDArray[np.float64]:
    """Returns a fixed pseudo-random number for each category, with the mean 0 and the variance 1."""
    return np.sqrt(2) * np.sin((ranks + 1.0) ** 1.5 * (1.618 + salt))


def clicks(part: int, rows: int) -> pa.Table:
    """Returns a part of the data. The column number has the position of each row among all parts."""
    random = np.random.default_rng(part)
    columns = {"number": pa.array(part * rows + np.arange(rows))}
    logit = np.full(rows, -1.35)
    for i, name in enumerate(NUMBERS):
        counts = np.exp(random.normal(1.5, 1.3, rows)).astype(np.int64)
        missing = random.random(rows) < 0.02 * i
        logit += np.where(missing, 0, 0.05 * (i % 5 - 2) * (np.log1p(counts) - 1.6))
        columns[name] = pa.array(counts, mask=missing)
    ranks = []
    for i, (name, size) in enumerate(zip(CATEGORIES, SIZES, strict=True)):
        share = 1 - (size + 1) ** (1 - ZIPF)
        ranks.append(((1 - random.random(rows) * share) ** (1 / (1 - ZIPF))).astype(np.int64))
        logit += 0.15 * effect(ranks[-1], i)
        columns[name] = pa.array(ranks[-1] * 2654435761 % 2**32).cast(pa.string())
    for a, b in [(2, 9), (3, 13), (0, 6), (10, 19)]:
        logit += 0.3 * effect(ranks[a], 100 + a) * effect(ranks[b], 100 + b)
    columns["label"] = pa.array((random.logistic(size=rows) < logit).astype(np.int64))
    return pa.table(columns)


def write(directory: Path, rows: int) -> None:
    """Writes so many rows into the directory train, a sixteenth more into test, and the first quarter into small."""
    for name in ("train", "test", "small"):
        (directory / name).mkdir()

    def write_part(part: int) -> None:
        path = directory / ("train" if part < PARTS else "test") / f"part-{part:02}.parquet"
        pq.write_table(clicks(part, rows // PARTS), path)
        if part < PARTS // 4:
            (directory / "small" / path.name).hardlink_to(path)

    with ThreadPoolExecutor() as pool:
        list(pool.map(write_part, range(PARTS + 1)))
