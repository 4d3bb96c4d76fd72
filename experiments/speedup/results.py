"""Keeps the measurements in a TSV file, and makes a table and a chart of them."""

import csv
from dataclasses import dataclass
from html import escape
from pathlib import Path

from cluster import Failed
from shapes import Measurement, Shape

COLUMNS = ["kind", "shape", "seconds", "busy", "processor_seconds", "mb_moved", "mb_busiest_link", "hash"]
BASELINE = "1-core"
COLORS = ["#0072b2", "#e69f00", "#009e73", "#cc79a7", "#56b4e9", "#d55e00"]


def append(path: Path, kind: str, shape: str, m: Measurement) -> None:
    """Adds a line to the file, and prints it."""
    seconds, processor = m.estimate.seconds, m.estimate.processor_seconds
    moved = m.report["bytes"]["pushed"] + m.report["bytes"]["pulled"]
    numbers = [seconds, processor / seconds, processor, moved / 1e6, m.busiest_link / 1e6]
    line = "\t".join([kind, shape, *(f"{x:.2f}" for x in numbers), m.report["model_sha256"][:8]])
    with path.open("a") as file:
        if file.tell() == 0:
            print(*COLUMNS, sep="\t", file=file)
        print(line, file=file)
    print(line, flush=True)


@dataclass(frozen=True)
class Results:
    """The last line of each kind and shape."""

    lines: dict[tuple[str, str], dict[str, str]]
    kinds: list[str]
    shapes: list[str]  # without the baseline

    @staticmethod
    def read(path: Path) -> "Results":
        with path.open() as file:
            lines = {(line["kind"], line["shape"]): line for line in csv.DictReader(file, delimiter="\t")}
        kinds = list(dict.fromkeys(kind for kind, _ in lines))
        if missing := [kind for kind in kinds if (kind, BASELINE) not in lines]:
            raise Failed(f"{path} lacks the shape {BASELINE} of {', '.join(missing)}: measure that first")
        return Results(lines, kinds, list(dict.fromkeys(shape for _, shape in lines if shape != BASELINE)))

    def relative(self, kind: str, shape: str, column: str) -> float:
        return float(self.lines[kind, shape][column]) / float(self.lines[kind, BASELINE][column])

    def cells(self, kind: str, shape: str) -> dict[str, str]:
        """Returns the cells of a measurement by their headings."""
        line = self.lines[kind, shape]
        cells = {f"speed-up on {shape.replace('-', ' ')}": f"{1 / self.relative(kind, shape, 'seconds'):.1f}"}
        if nodes := Shape.parse(shape).nodes:
            cells[f"busy of {nodes}"] = f"{float(line['busy']):.1f}"
            cells[f"processor time on {nodes}"] = f"{self.relative(kind, shape, 'processor_seconds'):.2f} times"
            cells[f"moved on {nodes}"] = f"{float(line['mb_moved']):,.0f} MB"
            cells[f"busiest link of {nodes}"] = f"{float(line['mb_busiest_link']):,.0f} MB"
        return cells

    def table(self) -> str:
        """Returns a Markdown table with a row for each kind."""
        rows = []
        for kind in self.kinds:
            row = {"job": kind, "one core": f"{float(self.lines[kind, BASELINE]['seconds']):.1f} s"}
            for shape in self.shapes:
                if (kind, shape) in self.lines:
                    row |= self.cells(kind, shape)
            hashes = {line["hash"] for (k, _), line in self.lines.items() if k == kind}
            rows.append(row | {"same hash": "yes" if len(hashes) == 1 else "**no**"})
        headings = sorted(dict.fromkeys(heading for row in rows for heading in row), key=lambda h: h == "same hash")
        table = [headings, ["---"] * len(headings), *([row.get(h, "") for h in headings] for row in rows)]
        return "\n".join(f"| {' | '.join(cells)} |" for cells in table)

    def chart(self) -> str:
        """Returns an SVG image with a bar for the speed-up of each kind and shape."""
        speedups = {key: 1 / self.relative(*key, "seconds") for key in self.lines if key[1] != BASELINE}
        perfect = [max(s.nodes, s.cores) for s in map(Shape.parse, self.shapes)]
        left, top, bar, scale = 120, 56, 16, 520 / max([1, *perfect, *speedups.values()])
        group = bar * len(self.shapes) + 12
        height = top + group * len(self.kinds) + 24
        parts = [f'<rect width="700" height="{height}" fill="white"/>']

        def text(x: float, y: float, content: str, anchor: str = "start") -> None:
            parts.append(f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{escape(content)}</text>')

        def box(x: float, y: float, width: float, tall: float, color: str) -> None:
            parts.append(f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.0f}" height="{tall:.0f}" fill="{color}"/>')

        text(left, 20, "Estimated speed-up of default jobs over one core")
        for tick in sorted({1, *perfect}):
            box(left + tick * scale, top - 4, 1, group * len(self.kinds), "#bbb")
            text(left + tick * scale, height - 12, str(tick), "middle")
        for column, shape in enumerate(self.shapes):
            color = COLORS[column % len(COLORS)]
            box(left + 95 * column, 31, 10, 10, color)
            text(left + 95 * column + 15, 41, shape.replace("-", " "))
            for row, kind in enumerate(self.kinds):
                if speedup := speedups.get((kind, shape)):
                    y = top + row * group + column * bar
                    box(left, y, speedup * scale, bar - 2, color)
                    text(left + speedup * scale + 5, y + 12, f"{speedup:.1f}")
        for row, kind in enumerate(self.kinds):
            text(left - 8, top + (row + 0.5) * group - 2, kind, "end")
        opening = f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 700 {height}" style="font: 13px sans-serif">'
        return "\n".join([opening, *parts, "</svg>\n"])
