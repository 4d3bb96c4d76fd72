"""One job of the combination test for each kind in the job schema. combinations/__main__.py runs all pairs."""

from pathlib import Path

import pytest
from combinations.planner import Planner
from combinations.run import attempt
from combinations.space import models, parts, variants

SEED = 1
# Jobs that the planner has chosen, as MODEL,FORMAT,OPTIONS. Planning takes hundreds of dry runs.
QUICK = [line.split(",") for line in (Path(__file__).parent / "combinations/quick.txt").read_text().split()]


@pytest.mark.parametrize("half", [0, 1])
def test_each_kind(half, binary, tmp_path, monkeypatch, long_run):
    monkeypatch.setenv("PARLEY", str(binary))
    monkeypatch.delenv("GOMAXPROCS", raising=False)  # Its clusters and interruptions should run in parallel.
    cells = []
    kinds = sorted({parts(model)[0] for model in models()})[half::2]
    jobs = {} if long_run else {parts(model)[0]: (model, form, set(options)) for model, form, *options in QUICK}
    if unplanned := [kind for kind in kinds if kind not in jobs]:
        planner = Planner(SEED + half, str(tmp_path), cells.append)
        jobs |= {kind: planner.next(kind) for kind in unplanned}
    for kind in kinds:
        cells += attempt(SEED, *jobs[kind])
    assert [cell for cell in cells if cell["verdict"] == "FAULT"] == []
    assert sum(cell["use"] == "predict" for cell in cells) == len(kinds)


def test_a_new_kind_cannot_be_left_out():
    with pytest.raises(ValueError, match="no problem for"):
        variants("forest")
