"""Keeps the measurements in a TSV file, and makes a table of them."""

import csv
from dataclasses import astuple, dataclass, fields
from pathlib import Path


@dataclass(frozen=True)
class Result:
    kind: str
    alone_seconds: float  # in one process on one machine of the rack
    rack_seconds: float
    mb_moved: float
    mb_busiest_link: float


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
    headings = ["job", "speed-up", "one process", "rack", "moved", "busiest link"]
    rows = [headings, ["---"] * len(headings)]
    for r in results:
        seconds = [f"{x:,.0f} s" for x in (r.alone_seconds, r.rack_seconds)]
        traffic = [f"{x:,.0f} MB" for x in (r.mb_moved, r.mb_busiest_link)]
        rows.append([r.kind, f"{r.alone_seconds / r.rack_seconds:.1f}", *seconds, *traffic])
    return "\n".join(f"| {' | '.join(cells)} |" for cells in rows)
