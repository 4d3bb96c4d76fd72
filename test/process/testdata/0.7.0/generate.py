"""Writes the files of this directory with the binary of release 0.7.0, on Linux.

    PARLEY_PYTHON=PYTHON_WITH_TORCH python3 generate.py BINARY

NAME is a model, and NAME.txt is its output for new.csv. backup.tar and events.jsonl are those of the job "linear".
Each archive has a job with its input and its output: see write_stream, write_versions and write_torch.
"""

import json
import math
import random
import shutil
import subprocess
import sys
import tempfile
import time
import zipfile
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
BINARY = Path(sys.argv[1]).resolve()
CWD = "/proc/self/cwd/"

TRAIN = {"train": {"path": CWD + "train.csv"}}
TABLE = TRAIN | {"label": {"column": "y"}}
NUMBERS = TRAIN | {"features": [{"ignore": name} for name in ["month", "shop", "y"]]}
JOBS: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "linear": (TABLE, {"kind": "linear"}),
    "poisson": (TABLE, {"kind": "poisson"}),
    "trees": (TABLE, {"kind": "gbdt", "trees": 20, "leaves": 8}),
    "additive": (TABLE, {"kind": "linear", "gam": True}),
    "fm": (TABLE, {"kind": "fm", "rank": 2}),
    "network": (TABLE, {"kind": "mlp", "hidden": [4]}),
    "lsi": (NUMBERS, {"kind": "lsi", "topics": 3}),
    "pca": (NUMBERS, {"kind": "lsi", "topics": 3, "center": True}),
    "lda": (NUMBERS, {"kind": "lda", "topics": 3}),
    "nmf": (NUMBERS, {"kind": "nmf", "topics": 3}),
}


def table(rows: int) -> str:
    """Returns csv text with a marker among its numbers, which transform 9 reads in a new way, and with missing numbers,
    booleans, an outlier and an infinity. There are enough shops for trees to use their statistics."""
    r = random.Random(rows)
    text = "month,shop,size,visits,dose,member,y\n"
    for n in range(rows):
        month = r.randint(1, 12)
        shop = r.randrange(30)
        size = r.uniform(2, 8)
        visits = r.randrange(6)
        dose = r.uniform(0, 9)
        member = r.random() < 0.4
        cells = [
            f"{r.randint(2020, 2022)}-{month:02}",
            f"s{shop}",
            "" if n % 7 == 3 else "refused" if n % 10 == 1 else f"{size:.2f}",
            "900" if n == 5 else str(visits),
            "inf" if n == 9 else f"{dose:.1f}",
            str(member).lower(),
            f"{month / 4 + shop % 5 + dose / 3 * member + (size - 5) ** 2 + visits + r.random():.0f}",
        ]
        text += ",".join(cells) + "\n"
    return text


def clicks(seed: int, rows: int, slope: float) -> str:
    """Returns csv text whose labels follow x with a slope."""
    r = random.Random(seed)
    text = "x,c,y\n"
    for _ in range(rows):
        x = r.gauss(0, 1)
        text += f"{x:.2f},{r.choice('ab')},{int(r.random() < 1 / (1 + math.exp(-slope * x)))}\n"
    return text


def parley(folder: Path, *args: str | Path) -> bytes:
    return subprocess.check_output([BINARY, *args], cwd=folder)


def archive(folder: Path, name: str) -> None:
    with zipfile.ZipFile(HERE / name, "w", zipfile.ZIP_DEFLATED) as file:
        for path in sorted(folder.rglob("*")):
            if path.is_file():
                file.writestr(str(path.relative_to(folder)), path.read_bytes())


def train_and_back_up(folder: Path) -> None:
    command = [str(BINARY), "agent", "--bind", "127.0.0.1:0", "--data-dir", CWD + "node"]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE) as agent:
        try:
            assert agent.stdout
            cluster = json.loads(agent.stdout.readline())["bind"]
            parley(folder, "train", "job.yaml", "--cluster", cluster)
            parley(folder, "backup", "backup.tar", "--cluster", cluster)
        finally:
            agent.kill()


def write_models(folder: Path) -> None:
    (folder / "train.csv").write_text(table(800))
    (HERE / "new.csv").write_text(table(16))
    for name, (data, model) in JOBS.items():
        (folder / "job.yaml").write_text(json.dumps({"name": name, "data": data, "model": model, "output": CWD + name}))
        if name == "linear":
            train_and_back_up(folder)
        else:
            parley(folder, "train", "job.yaml")
        shutil.copytree(folder / name / "model", HERE / name, dirs_exist_ok=True)
        output = parley(folder, "predict" if "label" in data else "transform", name, HERE / "new.csv")
        (HERE / f"{name}.txt").write_bytes(output)
    shutil.copy(folder / "backup.tar", HERE)
    shutil.copy(folder / "linear/events.jsonl", HERE)


def write_stream(folder: Path) -> None:
    """Version 1 has learned 500 good rows, and version 2 another 1,500 with inverted labels. Version 3 is a rollback to
    version 1 that skips those. Version 4 has learned 400 more good rows."""
    job = {
        "name": "stream",
        "data": {"train": {"path": CWD + "in"}, "label": "y", "hash": 6},
        "model": "logistic",
        "run": {"until": "now", "ranges": 2, "checkpoint": {"keep": 1}, "publish": {"require": "auc>=0.7", "keep": 9}},
        "output": CWD + "out",
    }
    (folder / "job.yaml").write_text(json.dumps(job))
    (folder / "in").mkdir()

    def learn(file: int, rows: int, slope: float) -> None:
        (folder / f"in/{file}.csv").write_text(clicks(file, rows, slope))
        parley(folder, "train", "job.yaml")

    learn(1, 500, 2)
    learn(2, 1500, -2)
    parley(folder, "model", "rollback", CWD + "out", "--to", "1", "--start", "latest")
    learn(3, 400, 2)
    archive(folder, "stream.zip")


def write_versions(folder: Path) -> None:
    """Versions 1 and 2 have learned two days each, and version 3 is a rollback to version 1. Then the model of a day
    with inverted labels is rejected. NAME.txt has the predictions of a version, or of that model, for new.csv."""
    data = {"train": {"path": CWD + "lake", "last_partitions": 2}, "label": "y", "holdout": 0.3, "refit": True}
    job = {
        "name": "daily",
        "data": data | {"features": [{"numeric": "x"}, {"category": "c"}]},
        "model": "logistic",
        "run": {"publish": {"require": "auc>=0.7", "keep": 9}},
        "output": CWD + "m",
    }
    (folder / "job.yaml").write_text(json.dumps(job))
    (folder / "new.csv").write_text(clicks(0, 8, 2))

    def add(day: int, slope: float) -> None:
        (folder / f"lake/dt=2026-03-0{day}").mkdir(parents=True)
        (folder / f"lake/dt=2026-03-0{day}/part.csv").write_text(clicks(day, 300, slope))

    add(1, 2)
    for day in [2, 3]:
        add(day, 2)
        parley(folder, "train", "job.yaml")
    parley(folder, "model", "rollback", CWD + "m", "--to", "1")
    add(4, -2)
    assert subprocess.call([BINARY, "train", "job.yaml"], cwd=folder) == 4
    for model in ["versions/1", "versions/2", "versions/3", "rejected"]:
        (folder / f"{Path(model).name}.txt").write_bytes(parley(folder, "predict", "m/" + model, "new.csv"))
    archive(folder, "versions.zip")


MODULE = """import torch
from torch import nn


class Sales(nn.Module):
    def __init__(self):
        super().__init__()
        self.shops = nn.Embedding(2, 3)
        nn.init.normal_(self.shops.weight, std=0.05)
        self.layers = nn.Sequential(nn.Linear(4, 8), nn.BatchNorm1d(8), nn.ReLU(), nn.Linear(8, 1))

    def forward(self, shop, x):
        return self.layers(torch.cat([self.shops(shop), x.unsqueeze(1)], 1)).squeeze(1)

    def loss(self, output, y):
        return nn.functional.mse_loss(output, y)
"""


def sales(rows: int) -> str:
    """Returns csv text whose labels have a variance of 3, of which 0.25 is noise."""
    r = random.Random(rows)
    text = "shop,x,y\n"
    for _ in range(rows):
        shop = r.randrange(20)
        x = r.gauss(0, 1)
        text += f"s{shop},{x:.2f},{shop % 5 - 2 + 0.9 * x + r.gauss(0, 0.5):.2f}\n"
    return text


def write_torch(folder: Path, workers: int) -> None:
    """The job is finished in done, and was killed in out after a fifth of its rounds. done.txt has the finished model's
    predictions for new.csv."""
    job = {
        "name": "sales",
        "data": {"train": {"path": CWD + "train.csv"}, "holdout": 0.2},
        "model": {"kind": "custom", "torch": CWD + "model.py:Sales", "tables": {"shops": ["shop"]}},
        "optimizer": {"kind": "adam", "rate": 0.01},
        "run": {"epochs": 10, "batch": 32, "workers": workers, "ranges": 2, "checkpoint": {"every": "1s", "keep": 1}},
        "output": CWD + "out",
    }
    (folder / "job.yaml").write_text(json.dumps(job))
    (folder / "model.py").write_text(MODULE)
    (folder / "train.csv").write_text(sales(800))
    (folder / "new.csv").write_text(sales(8))
    parley(folder, "train", "job.yaml", "output=" + CWD + "done")
    (folder / "done.txt").write_bytes(parley(folder, "predict", "done", "new.csv", "--allow-exec"))
    rounds = json.loads((folder / "done/report.json").read_text())["rounds"]

    def checkpointed() -> int:
        return max(
            (int(m.parent.name.split("-")[0]) for m in folder.glob("out/checkpoints/*/manifest.json")), default=0
        )

    command = [str(BINARY), "train", "job.yaml", "--trainers", "1", "--chaos", "slow=trainer-0:30x"]
    with subprocess.Popen(command, cwd=folder) as training:
        while training.poll() is None and checkpointed() < rounds / 5:
            time.sleep(0.1)
        training.kill()
    assert 0 < checkpointed() < rounds
    archive(folder, f"torch-{workers}.zip")


for write in [write_models, write_stream, write_versions]:
    with tempfile.TemporaryDirectory() as scratch:
        write(Path(scratch))
for workers in [1, 2]:
    with tempfile.TemporaryDirectory() as scratch:
        write_torch(Path(scratch), workers)
