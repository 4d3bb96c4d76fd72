"""Draw runs.tsv as figure.svg: a line through the medians of each mode, and a ring for each run.

PYTHONPATH=experiments/cluster python3 experiments/staleness/plot.py TITLE
"""

import csv
import sys
from pathlib import Path
from statistics import median

from figure import chart

HERE = Path(__file__).parent
Point = tuple[float, float]


def main(title: str) -> None:
    modes: dict[str, dict[int, list[Point]]] = {}
    with open(HERE / "runs.tsv") as file:
        for run in csv.DictReader(file, delimiter="\t"):
            by_epochs = modes.setdefault(run["mode"], {})
            by_epochs.setdefault(int(run["epochs"]), []).append((float(run["seconds"]), float(run["logloss"])))
    lines, rings = [], {}
    for mode, by_epochs in modes.items():
        groups = [by_epochs[epochs] for epochs in sorted(by_epochs)]
        lines.append((mode, [(median(x for x, _ in group), median(y for _, y in group)) for group in groups]))
        rings[mode] = [point for group in groups for point in group]
    losses = [y for points in rings.values() for _, y in points]
    margin = (max(losses) - min(losses)) / 10
    options = {"low": min(losses) - 3 * margin, "high": max(losses) + margin, "dots": True, "rings": rings}
    (HERE / "figure.svg").write_text(chart(title, "seconds of training", [("test log loss", lines, options)]))


if __name__ == "__main__":
    main(sys.argv[1])
