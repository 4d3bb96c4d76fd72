"""Keeps the measurements in a TSV file, and makes a table and a chart of them."""

import csv
from dataclasses import astuple, dataclass, fields
from html import escape
from pathlib import Path

SERIES = {"over the baseline in one process": "#0072b2", "over this version in one process": "#e69f00"}


@dataclass(frozen=True)
class Result:
    kind: str
    baseline_seconds: float  # of the earlier release, in one process on one machine of the rack
    own_seconds: float  # the same for this version
    rack_seconds: float
    mb_moved: float
    mb_busiest_link: float

    def speedups(self) -> tuple[float, float]:
        """Returns a speed-up for each of SERIES."""
        return self.baseline_seconds / self.rack_seconds, self.own_seconds / self.rack_seconds


def append(path: Path, result: Result) -> None:
    """Adds a line to the file, and prints it."""
    line = "\t".join([result.kind, *(f"{x:.1f}" for x in astuple(result)[1:])])
    with path.open("a") as file:
        if file.tell() == 0:
            print(*(field.name for field in fields(Result)), sep="\t", file=file)
        print(line, file=file)
    print(line, flush=True)


def read(path: Path) -> list[Result]:
    """Returns the last result of each kind."""
    with path.open() as file:
        _, *lines = csv.reader(file, delimiter="\t")
    return list({kind: Result(kind, *map(float, numbers)) for kind, *numbers in lines}.values())


def table(results: list[Result]) -> str:
    """Returns a Markdown table with a row for each result."""
    headings = ["job", "baseline", "one process", "rack", "speed-up", "over this version", "moved", "busiest link"]
    rows = [headings, ["---"] * len(headings)]
    for r in results:
        seconds = [f"{x:,.0f} s" for x in (r.baseline_seconds, r.own_seconds, r.rack_seconds)]
        traffic = [f"{x:,.0f} MB" for x in (r.mb_moved, r.mb_busiest_link)]
        rows.append([r.kind, *seconds, *(f"{x:.1f}" for x in r.speedups()), *traffic])
    return "\n".join(f"| {' | '.join(cells)} |" for cells in rows)


def chart(results: list[Result]) -> str:
    """Returns an SVG image with a bar for each speed-up."""
    most = int(max(x for r in results for x in r.speedups())) + 1
    left, top, bar, scale = 120, 56, 16, 520 / most
    group = bar * len(SERIES) + 12
    height = top + group * len(results) + 24
    parts = [f'<rect width="700" height="{height}" fill="white"/>']

    def text(x: float, y: float, content: str, anchor: str = "start") -> None:
        parts.append(f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{escape(content)}</text>')

    def box(x: float, y: float, width: float, tall: float, color: str) -> None:
        parts.append(f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.0f}" height="{tall:.0f}" fill="{color}"/>')

    text(left, 20, "Speed-up of default jobs on the rack")
    for tick in range(most + 1):
        box(left + tick * scale, top - 4, 1, group * len(results), "#ddd")
        text(left + tick * scale, height - 12, str(tick), "middle")
    for column, (name, color) in enumerate(SERIES.items()):
        box(left + 260 * column, 31, 10, 10, color)
        text(left + 260 * column + 15, 41, name)
        for row, result in enumerate(results):
            y, speedup = top + row * group + column * bar, result.speedups()[column]
            box(left, y, speedup * scale, bar - 2, color)
            text(left + speedup * scale + 5, y + 12, f"{speedup:.1f}")
    for row, result in enumerate(results):
        text(left - 8, top + (row + 0.5) * group - 2, result.kind, "end")
    opening = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 700 {height}" style="font: 13px sans-serif">'
    return "\n".join([opening, *parts, "</svg>\n"])
