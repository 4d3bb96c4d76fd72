"""Writes the files of this directory with the binary of release 0.5.0, on Linux.

    python3 generate.py BINARY

NAME is a model, and NAME.txt is its output for new.csv. backup.tar and events.jsonl are those of the job "linear".
"""

import json
import random
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
BINARY = Path(sys.argv[1]).resolve()
CWD = "/proc/self/cwd/"
SUBJECTS = [["rain", "wind", "cloud", "storm"], ["goal", "team", "match", "coach"], ["bread", "oven", "flour", "salt"]]

TRAIN = {"train": {"path": CWD + "train.csv"}}
TABLE = TRAIN | {"label": {"column": "y"}, "features": [{"ignore": "text"}]}
TEXT = TRAIN | {"text": {"field": "text"}}
NUMBERS = TRAIN | {"features": [{"numeric": name} for name in ["size", "lap", "dose"]]}
JOBS: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "linear": (TABLE, {"kind": "linear"}),
    "trees": (TABLE, {"kind": "gbdt", "trees": 20, "leaves": 8}),
    "additive": (TABLE, {"kind": "linear", "gam": True}),
    "fm": (TABLE, {"kind": "fm", "rank": 2}),
    "network": (TABLE, {"kind": "mlp", "hidden": [4]}),
    "lsi": (TEXT, {"kind": "lsi", "topics": 3}),
    "pca": (NUMBERS, {"kind": "lsi", "topics": 3, "center": True}),
    "lda": (TEXT, {"kind": "lda", "topics": 3}),
    "nmf": (TEXT, {"kind": "nmf", "topics": 3}),
}


def table(rows: int, zip_digits: int) -> str:
    """Returns csv text whose label depends on a column of each notation that transform 7 introduced."""
    r, text = random.Random(rows), "month,day,lap,dose,zip,size,text,y\n"
    for n in range(rows):
        month, seconds, dose, code = r.randint(1, 12), r.randint(3000, 4200), r.uniform(0, 9), r.randrange(4)
        season, size = r.randint(1, 12), r.gauss(5, 1)
        cells = [
            f"{r.randint(2020, 2022)}-{month:02}",
            f"2023-{season:02}-{r.randint(1, 28):02}",
            ("1:" if seconds >= 3600 else "") + f"{seconds // 60 % 60:02}:{seconds % 60:02}",
            "<1" if dose < 1 else f"{dose:.1f}",
            f"{2138 + code:0{zip_digits}}",
            "" if n % 7 == 3 else f"{size:.2f}",
            " ".join(r.choices(r.choice(SUBJECTS), k=6) + r.choices(r.choice(SUBJECTS), k=2)),
            f"{(month + season) / 4 + seconds / 400 + dose / 3 * (code % 2) + (size - 5) ** 2 + r.random():.2f}",
        ]
        text += ",".join(cells) + "\n"
    return text


def parley(*args: str | Path) -> bytes:
    return subprocess.check_output([BINARY, *args], cwd=work)


def train_and_back_up(job: str) -> None:
    command = [str(BINARY), "agent", "--bind", "127.0.0.1:0", "--data-dir", CWD + "node"]
    with subprocess.Popen(command, cwd=work, stdout=subprocess.PIPE) as agent:
        try:
            assert agent.stdout
            cluster = json.loads(agent.stdout.readline())["bind"]
            parley("train", job, "--cluster", cluster)
            parley("backup", "backup.tar", "--cluster", cluster)
        finally:
            agent.kill()


with tempfile.TemporaryDirectory() as scratch:
    work = Path(scratch)
    (work / "train.csv").write_text(table(800, zip_digits=5))
    (HERE / "new.csv").write_text(table(16, zip_digits=4))
    for name, (data, model) in JOBS.items():
        (work / "job.yaml").write_text(json.dumps({"name": name, "data": data, "model": model, "output": CWD + name}))
        if name == "linear":
            train_and_back_up("job.yaml")
        else:
            parley("train", "job.yaml")
        shutil.copytree(work / name / "model", HERE / name, dirs_exist_ok=True)
        output = parley("predict" if "label" in data else "transform", name, HERE / "new.csv")
        (HERE / f"{name}.txt").write_bytes(output)
    shutil.copy(work / "backup.tar", HERE)
    shutil.copy(work / "linear/events.jsonl", HERE)
