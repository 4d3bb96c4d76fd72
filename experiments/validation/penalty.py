"""Compares the automatic L2 strength with the best of a grid, on fresh rows of the problems of holdout.py.

python3 experiments/validation/penalty.py PARLEY [PROBLEMS]
"""

import json
import sys
import tempfile
from pathlib import Path

import numpy as np
from holdout import FRESH_ROWS, KINDS, Problem, run


def fresh_loss(parley: str, work: Path, problem: Problem, kind: str, options: str) -> float:
    _, label, metric = KINDS[kind]
    data = f"train: train.csv, test: fresh.csv, label: {label}, {problem.data_keys(kind)}"
    (work / "job.yaml").write_text(f"{{data: {{{data}}}, model: {{kind: {kind}{options}}}, output: out}}")
    return float(json.loads(run(parley, "train", work / "job.yaml", "--json", "--force"))["metrics"]["test"][metric])


def main() -> None:
    parley, problems = sys.argv[1], int(sys.argv[2]) if len(sys.argv) > 2 else 30
    ratios = []
    for problem in map(Problem, range(problems)):
        if problem.shape in ("groups", "times"):
            continue
        with tempfile.TemporaryDirectory() as name:
            work = Path(name)
            problem.write(work / "train.csv", problem.rows, 0)
            problem.write(work / "fresh.csv", FRESH_ROWS, 0)
            for kind in ("logistic", "linear"):
                grid = [f", l2: {c / problem.rows}" for c in (0.03, 0.1, 0.3, 1, 3, 10)]
                automatic, *given = (fresh_loss(parley, work, problem, kind, options) for options in ["", *grid])
                ratios.append(automatic / min(given))
    print(f"{len(ratios)} jobs: automatic / best is {np.median(ratios):.4f} in the median, at most {max(ratios):.4f}")


if __name__ == "__main__":
    main()
