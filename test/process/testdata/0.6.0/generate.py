"""Writes the files of this directory with the binary of release 0.6.0, on Linux.

    python3 generate.py BINARY

NAME is a model, and NAME.txt is its output for new.csv. backup.tar and events.jsonl are those of the job "linear".
stream.zip has a stream job with its input and its output: see write_stream.
"""

import json
import math
import random
import shutil
import subprocess
import sys
import tempfile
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
    """Returns csv text with the cells that transform 8 reads in a new way for topic models: missing numbers, booleans,
    outliers and infinities. There are enough shops for trees to use their statistics."""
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
            "" if n % 7 == 3 else f"{size:.2f}",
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
    with zipfile.ZipFile(HERE / "stream.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for path in sorted(folder.rglob("*")):
            if path.is_file():
                archive.writestr(str(path.relative_to(folder)), path.read_bytes())


for write in [write_models, write_stream]:
    with tempfile.TemporaryDirectory() as scratch:
        write(Path(scratch))
