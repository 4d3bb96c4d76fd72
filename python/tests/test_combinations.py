"""One job of the combination test for each kind in the job schema. combinations/__main__.py runs all pairs."""

import pytest
from combinations.planner import Planner
from combinations.run import attempt
from combinations.space import parts, variants

SEED = 1


@pytest.mark.parametrize("half", [0, 1])
def test_each_kind(half, binary, tmp_path, monkeypatch):
    monkeypatch.setenv("PARLEY", str(binary))
    cells = []
    planner = Planner(SEED + half, str(tmp_path), cells.append)
    kinds = sorted({parts(model)[0] for model in planner.models})[half::2]
    for kind in kinds:
        cells += attempt(SEED, *planner.next(kind))
    assert [cell for cell in cells if cell["verdict"] == "FAULT"] == []
    assert sum(cell["use"] == "predict" for cell in cells) == len(kinds)


def test_a_new_kind_cannot_be_left_out():
    with pytest.raises(ValueError, match="no problem for"):
        variants("forest")
