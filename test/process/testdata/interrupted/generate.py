"""Interrupts jobs of an earlier release, and stores what each leaves behind as RELEASE/CASE.zip.

    python3 generate.py RELEASE BINARY [CASE...]

TestInterruptedJobs finishes them. result.json in an archive has what the release reports when nobody interrupts it.
Jobs name their files by way of /proc/self/cwd, so that they run in any directory on Linux.
table.parquet is conformance/table.csv as pyarrow writes it, in row groups of 250 rows.
"""

import json
import shutil
import subprocess
import sys
import tempfile
import time
import zipfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
CWD = "/proc/self/cwd/"
RELEASES = ["0.1.0", "0.2.0", "0.2.1", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0"]

Job = dict[str, Any]


def table(label: str, train: str = "table.csv", **more: Any) -> Job:
    features = [{"numeric": "a"}, {"numeric": "b", "scale": 0.001}, {"category": "city"}]
    return {"train": {"path": CWD + train}, "label": {"column": label}, "features": features, **more}


def job(data: Job, model: Job, optimizer: str = "", **run: Any) -> Job:
    run = {"ranges": 2, "checkpoint": {"every": "1s", "keep": 1}, **run}
    return {"data": data, "model": model, "run": run} | ({"optimizer": {"kind": optimizer}} if optimizer else {})


DOCUMENTS = {"train": {"path": CWD + "documents.csv"}, "text": {"field": "text", "max_terms": 40}}
MORE_TERMS = DOCUMENTS | {"text": {"field": "text", "max_terms": 72}}
ITEMS = table("price") | {"features": [{"category": "city"}, {"category": "item"}]}
CURVE = table("visits", "large.csv") | {"features": [{"numeric": "a"}]}
PARQUET = table("sold", "table.parquet")
PARQUET["features"].append({"category": "item"})
# Long ids make the transform so large that a coordinator stores it front coded.
LONG_IDS = table("sold", "ids.csv") | {"features": [{"numeric": "a"}, {"category": "id"}]}
EVENTS = {"train": {"path": CWD + "events.csv"}, "user": "user", "item": "item"}
# One condition excludes whole partitions by their key, and the other excludes rows within the remaining ones.
WHERE = "day >= '2024-01-02' and day != '2024-01-04' and city != 'Oslo'"
PARTITIONS = table("sold", holdout=0.2) | {"train": {"path": CWD + "days", "where": WHERE}}
STREAM = {"train": {"path": CWD + "in", "format": "csv"}}
STEPS: Job = {"epochs": 8, "batch": 32, "workers": 2}
LOGISTIC = {"kind": "logistic", "l2": 1e-3}

# Each case has the index of the first release that can run it.
CASES: dict[str, tuple[int, Job]] = {
    "adagrad": (0, job(table("sold", holdout=0.2), LOGISTIC, "adagrad", **STEPS)),
    "adagrad-large": (0, job(table("sold", "large.csv"), LOGISTIC, "adagrad", epochs=2, batch=256, workers=9)),
    "adagrad-wide": (0, job(table("sold", hash={"bits": 21}), LOGISTIC, "adagrad", **STEPS)),
    "ftrl": (0, job(table("visits"), {"kind": "poisson", "l1": 1e-3}, "ftrl", **STEPS)),
    "newton": (0, job(table("amount"), {"kind": "poisson", "l2": 1e-3}, "newton")),
    "newton-softmax": (0, job(table("grade"), {"kind": "softmax", "l2": 1e-3}, "newton")),
    "newton-wide": (0, job(table("sold", hash={"bits": 12}), LOGISTIC, "newton", tolerance=1e-5)),
    "lbfgs": (0, job(table("sold"), {"kind": "logistic", "l1": 1e-3, "l2": 1e-3}, "lbfgs")),
    "lbfgs-softmax": (0, job(table("grade"), {"kind": "softmax", "l2": 1e-3}, "lbfgs")),
    "fm": (0, job(table("sold"), {"kind": "fm", "loss": "logistic", "rank": 3}, "adagrad", **STEPS)),
    "wide_deep": (0, job(table("sold"), {"kind": "wide_deep", "dim": 3, "layers": [7]}, "adam", **STEPS)),
    "lsi": (0, job(DOCUMENTS, {"kind": "lsi", "topics": 5})),
    "default": (1, job(table("sold"), {"kind": "logistic"})),
    "mlp": (0, job(table("grade", hash={"bits": 4}), {"kind": "mlp", "layers": [16, 8, 4]}, "adam", **STEPS)),
    "gibbs": (1, job(ITEMS, {"kind": "fm", "rank": 3}, "gibbs", epochs=120, workers=2)),
    "mlp-search": (2, job(table("price"), {"kind": "mlp", "hidden": [8]})),
    "stagewise": (2, job(ITEMS, {"kind": "fm", "rank": 3}, "stagewise", workers=2)),
    "irls": (2, job(table("amount"), {"kind": "gamma", "inference": True})),
    "additive": (2, job(CURVE, {"kind": "poisson", "gam": True}, tolerance=1e-6)),
    "lda": (2, job(DOCUMENTS, {"kind": "lda", "topics": 5, "passes": 30}, workers=2)),
    "nmf": (2, job(DOCUMENTS, {"kind": "nmf", "topics": 5, "passes": 40})),
    "default-wide": (2, job(table("sold", hash={"bits": 12}), LOGISTIC)),
    "gbdt": (3, job(table("sold", holdout=0.2), {"kind": "gbdt", "trees": 12, "leaves": 6})),
    "gbdt-default": (3, job(table("sold"), {"kind": "gbdt", "leaves": 4}) | {"optimizer": {"rate": 0.8}}),
    "als": (3, job(EVENTS, {"kind": "als", "rank": 4, "l2": 8, "alpha": 1, "passes": 12})),
    "quasi_newton-parquet": (4, job(PARQUET, LOGISTIC, "quasi_newton", tolerance=1e-6)),
    "quasi_newton-search": (4, job(PARQUET, {"kind": "logistic"}, "quasi_newton")),
    "gbdt-parquet": (4, job(PARQUET, {"kind": "gbdt", "trees": 12, "leaves": 6})),
    "coordinator-large": (4, job(LONG_IDS, LOGISTIC, "adagrad", **STEPS)),
    "lsi-centered": (5, job(DOCUMENTS, {"kind": "lsi", "topics": 5, "center": True})),
    "lsi-update": (5, job(DOCUMENTS, {"kind": "lsi", "topics": 5, "init": CWD + "earlier/model"})),
    # More than 64 topics take two passes to measure, and this job is interrupted within them.
    "lsi-measuring": (5, job(MORE_TERMS, {"kind": "lsi", "topics": 66})),
    # The node has another working directory than the command, so it stores the data and the checkpoints itself.
    "unshared": (5, job(table("sold", holdout=0.2), LOGISTIC, "adagrad", **STEPS)),
    "where": (6, job(PARTITIONS, LOGISTIC, "adagrad", **STEPS)),
    "where-gbdt": (6, job(PARTITIONS, {"kind": "gbdt", "trees": 12, "leaves": 6})),
    "coordinator-where": (6, job(PARTITIONS, LOGISTIC, "adagrad", **STEPS)),
    "stream": (2, job(table("sold", hash={"bits": 5}) | STREAM, LOGISTIC, until="now")),
    "stream-lda": (2, job(DOCUMENTS | STREAM, {"kind": "lda", "topics": 5}, until="now")),
    "coordinator": (0, job(table("sold", holdout=0.2), LOGISTIC, "adagrad", **STEPS)),
    "raft": (1, job(table("sold", holdout=0.2), LOGISTIC, "adagrad", **STEPS)),
}


def prepare(folder: Path, spec: Job) -> None:
    """Makes a directory with a job and its data. TestInterruptedJobs writes the same data."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    for name in ["table.csv", "documents.csv", "events.csv"]:
        shutil.copy(HERE.parent / "conformance" / name, folder)
    header, rows = (folder / "table.csv").read_text().split("\n", 1)
    (folder / "large.csv").write_text(header + "\n" + rows * 150)
    ids = "".join(f"{i // 2:04000},{row}\n" for i, row in enumerate(rows.splitlines()))
    (folder / "ids.csv").write_text(f"id,{header}\n{ids}")
    shutil.copy(HERE / "table.parquet", folder)
    for day in range(5):
        partition = folder / f"days/day=2024-01-0{day + 1}"
        partition.mkdir(parents=True)
        (partition / "rows.csv").write_text(header + "\n" + "".join(rows.splitlines(keepends=True)[day::5]))
    (folder / "job.yaml").write_text(json.dumps({"name": "job", "output": CWD + "out", **spec}))
    if "init" in spec["model"]:
        lines = (folder / "documents.csv").read_text().splitlines(keepends=True)
        (folder / "half.csv").write_text("".join(lines[::2]))
        data = spec["data"] | {"train": {"path": CWD + "half.csv"}}
        model = {key: value for key, value in spec["model"].items() if key != "init"}
        (folder / "earlier.yaml").write_text(json.dumps({"data": data, "model": model, "output": CWD + "earlier"}))
        run(folder, "train", "earlier.yaml")


def run(folder: Path, *args: str) -> str:
    done = subprocess.run([BINARY, *args], cwd=folder, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{folder.name}: {done.stderr}")
    return done.stdout


def start(folder: Path, *args: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen([BINARY, *args], cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)


def start_training(folder: Path, slow: int) -> subprocess.Popen[bytes]:
    return start(folder, "train", "job.yaml", "--trainers", "1", "--chaos", f"slow=trainer-0:{slow}x")


def start_cluster(folder: Path, slow: int) -> subprocess.Popen[bytes]:
    group = ["--coordinators", "1"] if folder.name == "raft" else []
    flags = ["--bind", "127.0.0.1:0", "--data-dir", CWD + "node", "--cache-limit", "0", "--chaos", f"slow={slow}x"]
    home = folder / "remote" if folder.name == "unshared" else folder
    home.mkdir(exist_ok=True)
    agent = start(home, "agent", *flags, *group)
    try:
        assert agent.stdout
        run(folder, "train", "job.yaml", "--detach", "--cluster", json.loads(agent.stdout.readline())["bind"])
    except BaseException:
        agent.kill()
        raise
    return agent


def checkpointed(folder: Path) -> int:
    """Returns the round of the last complete checkpoint."""
    store = "remote/node/upload-store/checkpoints/*" if folder.name == "unshared" else "out/checkpoints"
    return max((int(m.parent.name.split("-")[0]) for m in folder.glob(store + "/*/manifest.json")), default=0)


def finished(folder: Path) -> bool:
    outcome = "node/coordinator/*/outcome.bin"
    return any(any(folder.glob(pattern)) for pattern in ["out/model", outcome, "remote/" + outcome])


def interrupt(folder: Path, spec: Job, rounds: int, begin: Callable[[Path, int], subprocess.Popen[bytes]]) -> int:
    """Kills a job after a fifth of its rounds, and returns the round of its checkpoint. Checkpoints are at least a
    second apart, so the job is slowed down until it has one in time."""
    least = rounds - 5 if folder.name == "lsi-measuring" else rounds / 5  # a pass of lsi has three rounds
    for slow in [30, 100, 300, 1000, 1000, 1000]:
        prepare(folder, spec)
        process, deadline = begin(folder, slow), time.monotonic() + 600
        while process.poll() is None and not finished(folder) and checkpointed(folder) < least:
            if time.monotonic() > deadline:
                break
            time.sleep(0.1)
        time.sleep(0.1)  # a coordinator records the checkpoint meanwhile
        process.kill()
        process.wait()
        if 0 < checkpointed(folder) < rounds and not finished(folder):
            return checkpointed(folder)
    raise RuntimeError(f"{folder.name}: it ends before its first checkpoint")


def files_of(folder: Path, *names: str) -> dict[str, bytes]:
    paths = [p for name in names for p in [folder / name, *sorted((folder / name).rglob("*"))] if p.is_file()]
    return {str(p.relative_to(folder)): p.read_bytes() for p in paths}


def make(folder: Path, spec: Job) -> None:
    """Writes the archive of a case."""
    prepare(folder, spec)
    if "until" in spec["run"]:  # a stream has learned one file, and finds a second one when it continues
        source = folder / ("documents.csv" if "text" in spec["data"] else "table.csv")
        (folder / "in").mkdir()
        shutil.copy(source, folder / "in/0.csv")
        run(folder, "train", "job.yaml")
        files, at = files_of(folder, "job.yaml", "out/checkpoints", "out/job.json"), checkpointed(folder)
        header, *rows = source.read_text().splitlines(keepends=True)
        (folder / "in/1.csv").write_text(header + "".join(reversed(rows)))
    run(folder, "train", "job.yaml")
    report = json.loads((folder / "out/report.json").read_text())
    if spec["model"]["kind"] == "lsi":
        values = [topic["singular_value"] for topic in json.loads(run(folder, "topics", "out", "--json"))]
    if "until" not in spec["run"]:
        at = interrupt(folder, spec, report["rounds"], start_cluster if folder.name in CLUSTERS else start_training)
        files = files_of(folder, "out", "node/coordinator", "node/council", "earlier/model")
        files |= files_of(folder, "remote/node/coordinator", "remote/node/upload-store")
    print(f"{folder.name}: round {at} of {report['rounds']}", flush=True)
    result = {"checkpoint": at} | {key: report.get(key) for key in ["rows", "objective", "metrics"]}
    if spec["model"]["kind"] == "lsi":
        result["values"] = values
    with zipfile.ZipFile(HERE / RELEASE / f"{folder.name}.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for path, content in (files | {"result.json": json.dumps(result).encode()}).items():
            archive.writestr(path, content)


CLUSTERS = ["coordinator", "coordinator-large", "coordinator-where", "raft", "unshared"]
RELEASE, BINARY = sys.argv[1], str(Path(sys.argv[2]).resolve())
(HERE / RELEASE).mkdir(exist_ok=True)
if RELEASES.index(RELEASE) >= RELEASES.index("0.6.0"):
    del CASES["lsi"]  # which ends before its first checkpoint, unlike the other three cases of lsi
names = sys.argv[3:] or [name for name, (first, _) in CASES.items() if first <= RELEASES.index(RELEASE)]
with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(5) as pool:
    made = [pool.submit(make, Path(scratch) / name, CASES[name][1]) for name in names]
sys.exit("\n".join(str(future.exception()) for future in made if future.exception()) or None)
