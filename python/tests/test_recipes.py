"""The Python recipes of docs/guides/models.md, as they are printed, score the training file as parley predict does."""

import json
import re
from pathlib import Path

import numpy as np
import pytest

pytestmark = pytest.mark.usefixtures("short_processes")

COLUMNS = {
    "marker": ["None", "Gold", "NA", "", "null"],
    "zip": ["02138", "10001", "07030"],
    "padded": [" a", " b ", "c  ", ' "d, e"'],
    "flag": ["true", "false"],
    "number": ["1.5", " 7", "NA", "", "?", "-3", "None"],
}


@pytest.mark.parametrize(
    ("heading", "model", "file"),
    [
        ("LightGBM", {"kind": "gbdt", "trees": 20}, "churn.txt"),
        ("ONNX", {"kind": "linear", "l2": 1e-4}, "churn.onnx"),
    ],
    ids=["lightgbm", "onnx"],
)
def test_recipe(command, pytestconfig, heading, model, file):
    random = np.random.default_rng(0)
    choices = np.column_stack([random.integers(len(values), size=400) for values in COLUMNS.values()])
    rows = [[*(values[i] for values, i in zip(COLUMNS.values(), row, strict=True)), row.sum()] for row in choices]
    header, data = [*COLUMNS, "y"], {"train": "customers.csv", "label": "y"}
    if heading == "LightGBM":  # rare categories beside missing ones, and a datetime part that the user has derived
        header += ["at", "at.hour"]
        for i, row in enumerate(rows):
            row += [f"2024-01-01 {row[-1]:02}:30", row[-1]]
            row[0] = f"rare{i}" if i < 40 else row[0]
            row[-3] += 9 * (i < 40)
        categories = {"category": ["marker", "zip", "padded", "flag"], "min_count": 2}
        data["features"] = [categories, {"numeric": "number"}, {"time": "at", "parts": ["hour"]}]
    Path("customers.csv").write_text("".join(",".join(map(str, row)) + "\n" for row in [header, *rows]))
    job = {"data": data, "model": model, "output": "out"}
    Path("job.yaml").write_text(json.dumps(job))
    command("train", "job.yaml", *(["model.loss=mse"] if heading == "LightGBM" else []))
    notes = command("model", "export", "out", f"--to={heading.lower()}", f"--out={file}").stderr
    if heading == "LightGBM":
        assert re.findall(r'pandas reads the category "(\w+)" of (\w+)', notes) == [("NA", "marker"), ("02138", "zip")]

    section = (pytestconfig.rootpath / "docs/guides/models.md").read_text().split(f"## Scoring with {heading}\n")[1]
    found = {}
    exec(re.search(r"```python\n(.*?)```", section, re.S)[1], found)
    expected = np.array(command("predict", "out", "customers.csv").stdout.split(), float)
    np.testing.assert_allclose(np.ravel(found["predictions"]), expected, atol=1e-4)
