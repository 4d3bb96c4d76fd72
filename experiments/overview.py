#!/usr/bin/env python3
"""Draws overview.svg, the chart of Parley's README, from the tables of the experiments.

overview.py            writes the chart
overview.py --check    fails if the chart is out of date
"""

import math
import re
import sys
from dataclasses import dataclass
from html import escape
from pathlib import Path

HERE = Path(__file__).resolve().parent
FASTER, SLOWER = "#0072b2", "#d55e00"
# In pixels: the picture's width, a line's height, the place of the ratio 1, and the length of a factor of two.
WIDTH, LINE, ORIGIN, DOUBLING = 860, 21, 545, 52


@dataclass(frozen=True)
class Bar:
    job: str
    rival: str
    speedup: float  # the rival's time divided by Parley's


def numbers(experiment: str, row: str, column: int) -> list[float]:
    """Returns the numbers of a cell in an experiment's README. row is the beginning of exactly one row of a table."""
    page = HERE / experiment / "README.md"
    found = [line for line in page.read_text().splitlines() if line.startswith(f"| {row}")]
    if len(found) != 1:
        sys.exit(f"{page}: {len(found)} rows begin with {row!r}, but the chart needs exactly one")
    cell = found[0].split("|")[column + 1]
    return [float(number.replace(",", "")) for number in re.findall(r"\d+(?:,\d{3})*(?:\.\d+)?", cell)]


def ratio(experiment: str, rival: str, parley: str, column: int) -> float:
    """Divides the times in two rows of a table."""
    return numbers(experiment, rival, column)[0] / numbers(experiment, parley, column)[0]


def shape(name: str) -> float:
    """Returns the speed-up on one of the shapes of the experiment size, whose rows have the times of both tools."""
    return numbers("size", f"`{name}`:", 3)[0] / numbers("size", f"`{name}`:", 2)[0]


def panels() -> dict[str, list[Bar]]:
    trees, lightgbm, xgboost = numbers("gbdt", "flights | 400 ", 2)
    lsi = ratio("topics", "scipy svds |", "Parley, lsi |", 1)
    clicks = ratio("size", "Vowpal Wabbit |", "`tsv` | 4 million", 2)
    rack_trees = ratio("speedup", "LightGBM 4", "Parley |", 1)
    rack_logistic = ratio("speedup", "| Spark, 30 iterations", "logistic, 500,000 clicks", 2)
    rack_lsi = ratio("speedup", "| Spark, `computeSVD`", "lsi, 20 topics, 25,000", 2)
    scaled = {
        "logistic-12m": "Logistic regression, 12 million clicks",
        "lsi-large": "LSI, 1.6 million documents",
        "gbdt-clicks": "Boosted trees, 4 million clicks",
        "default": "Automatic model choice, 4 million clicks",
        "als": "Recommender, 8 million events",
    }
    return {
        "One machine": [
            Bar("Text in 1,000 classes, 300,000 titles", "fastText", shape("classes")),
            Bar("LDA, 11,000 posts", "tomotopy", ratio("topics", "50 | tomotopy", "50 | Parley", 3)),
            Bar("LSI, 11,000 posts", "SciPy's svds", lsi),
            Bar("Boosted trees, 1.2 million flights", "XGBoost", xgboost / trees),
            Bar("Boosted trees, 1.2 million flights", "LightGBM", lightgbm / trees),
            Bar("Logistic regression, 4 million clicks", "Vowpal Wabbit", clicks),
            Bar("Logistic regression, 2,000 dense columns", "scikit-learn", shape("wide")),
            Bar("Automatic model choice, 25 tables", "one LightGBM fit", 1 / numbers("choice", "**all 25", 3)[0]),
        ],
        "Eight machines (a scale model on one computer)": [
            Bar("Logistic regression, 500,000 clicks", "Spark MLlib", rack_logistic),
            Bar("LSI, 25,000 documents", "Spark MLlib", rack_lsi),
            Bar("Boosted trees, 4 million clicks", "distributed LightGBM", rack_trees),
            *(Bar(job, "Parley on one machine", ratio_to_one(row)) for row, job in scaled.items()),
        ],
    }


def ratio_to_one(job: str) -> float:
    return numbers("speedup", f"{job} |", 1)[0]


def text(x: float, y: float, content: str, attributes: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {attributes}>{escape(content, quote=False)}</text>'


def draw_bar(bar: Bar, y: int) -> list[str]:
    """Draws a line of the chart. Its scale is logarithmic, so twice as fast and twice as slow are equally long."""
    length = DOUBLING * math.log2(bar.speedup)
    color, factor, word = (FASTER, bar.speedup, "faster") if length > 0 else (SLOWER, 1 / bar.speedup, "slower")
    label = f"{factor:.{0 if factor >= 10 else 1}f}\N{MULTIPLICATION SIGN} {word}"
    return [
        text(24, y, bar.job),
        text(332, y, bar.rival, 'fill="#555"'),
        f'<rect x="{ORIGIN + min(0, length):.0f}" y="{y - 12}" width="{abs(length):.0f}" height="15" fill="{color}"/>',
        text(ORIGIN + max(0, length) + 6, y, label, f'fill="{color}"'),
    ]


def draw() -> str:
    y, bold = 24, 'font-weight="bold"'
    parts = [text(332, y, "compared with", 'fill="#555"'), text(ORIGIN + 6, y, "Parley's speed (logarithmic scale)")]
    for title, bars in panels().items():
        parts.append(text(12, y, title, bold))
        parts.append(f'<path d="M{ORIGIN} {y + 5}v{LINE * len(bars) + 3}" stroke="#444"/>')
        for bar in bars:
            y += LINE
            parts += draw_bar(bar, y)
        y += LINE + 12
    size = f'viewBox="0 0 {WIDTH} {y - LINE}" width="{WIDTH}"'
    opening = f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="13">'
    return "\n".join([opening, '<rect width="100%" height="100%" fill="white"/>', *parts, "</svg>\n"])


def main() -> None:
    path, chart = HERE / "overview.svg", draw()
    if not sys.argv[1:]:
        path.write_text(chart)
    elif sys.argv[1:] != ["--check"]:
        sys.exit(__doc__)
    elif path.read_text() != chart:
        sys.exit(f"{path} is out of date: run experiments/overview.py")


if __name__ == "__main__":
    main()
