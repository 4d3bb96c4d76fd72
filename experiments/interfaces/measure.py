#!/usr/bin/env python3
"""Times each feature through each interface beside a peer, and prints a table. README.md describes the method."""

import argparse
import contextlib
import os
import sys
import tempfile
import time
import warnings
from collections.abc import Callable

import by_command
import in_go
import in_python
from inputs import Inputs

GROUPS = {group.__name__: group for group in (*in_python.GROUPS, *by_command.GROUPS, *in_go.GROUPS)}
# A call is repeated until it has taken so many seconds in all, or so many times.
REPEAT_SECONDS, REPEATS = 2, 10


def seconds(call: Callable[[], object]) -> float:
    """Return the shortest time of a call."""
    times: list[float] = []
    while sum(times) < REPEAT_SECONDS and len(times) < REPEATS:
        began = time.perf_counter()
        call()
        times.append(time.perf_counter() - began)
    return min(times)


def main() -> None:
    """Measure, and print the rows in the order of their ratios."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=500_000)
    parser.add_argument("--columns", type=int, default=40, help="of the dense data; at least 15")
    parser.add_argument("--only", nargs="+", choices=GROUPS, default=list(GROUPS))
    options = parser.parse_args()
    warnings.simplefilter("ignore")
    data = Inputs(options.rows, options.columns)
    lines = []
    with tempfile.TemporaryDirectory() as work, contextlib.chdir(work):
        os.environ["XDG_CACHE_HOME"] = work
        for name in options.only:
            for case in GROUPS[name](data):
                own, peer = seconds(case.own), seconds(case.peer)
                cells = [case.feature, case.interface, case.form, f"{case.rows:,}", f"{own:.3g}", case.peer_name]
                line = "| " + " | ".join([*cells, f"{peer:.3g}", f"{own / peer:.2f}"]) + " |"
                print(line, file=sys.stderr, flush=True)
                lines.append((own / peer, line))
    print("| feature | interface | input | rows | seconds | peer | its seconds | ratio |\n" + "| --- " * 8 + "|")
    for _, line in sorted(lines, reverse=True):
        print(line)


if __name__ == "__main__":
    main()
