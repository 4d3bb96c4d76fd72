"""Measures how close jobs end to their time limit, and whether the overrides of their reports give the same hash."""

import argparse
import contextlib
import json
import math
import random
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# None of these jobs would end within hours.
JOBS = {
    "trees": "table.csv --label y --model gbdt model.trees=100000 model.leaves=255",
    "linear": "table.csv --label y --model linear optimizer.kind=adagrad run.epochs=1000000",
    "network": "table.csv --label y --model mlp run.epochs=1000000",
    "lda": "texts.jsonl --model lda model.topics=20 model.passes=1000000",
}


def write_data(directory: Path, rows: int) -> None:
    """Writes a table for a regression, and documents that mix two of 20 topics each."""
    r = random.Random(1)
    with open(directory / "table.csv", "w") as table:
        print("y,a,b,c,d,e,f", file=table)
        for _ in range(rows):
            x = [r.gauss(0, 1) for _ in range(6)]
            y = 2 * x[0] + x[1] * x[2] + math.sin(2 * x[3]) + r.gauss(0, 0.3)
            print(",".join(f"{v:.4f}" for v in [y, *x]), file=table)
    topics = [["".join(r.choices("abcdefghiklmnop", k=7)) for _ in range(100)] for _ in range(20)]
    with open(directory / "texts.jsonl", "w") as texts:
        for _ in range(rows // 10):
            words = r.choices(r.choice(topics) + r.choice(topics), k=60)
            print(json.dumps({"text": " ".join(words)}), file=texts)


@contextlib.contextmanager
def cluster(parley: Path) -> Iterator[list[str]]:
    """Runs two agents on loopback, and yields the flags that select them."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    command = [str(parley), "dev", "--nodes", "2", "--bind", address]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as dev:
        try:
            if not (dev.stdout and dev.stdout.readline()):
                raise SystemExit("parley dev has failed to start")
            yield ["--cluster", address]
        finally:
            dev.terminate()


def measure(args: argparse.Namespace, directory: Path, name: str, flags: list[str]) -> str:
    """Runs a job with the limit, repeats it locally with its overrides, and returns a row of the table."""
    place = "cluster" if flags else "local"
    command = [args.parley, "train", *JOBS[name].split(), "--json", "--force", f"output={name}-{place}"]
    limit = ["--time-limit", f"{args.seconds}s"]
    began = time.monotonic()
    run = subprocess.run(command + flags + limit, cwd=directory, capture_output=True, text=True, check=False)
    row = f"| {name} | {place} | {args.seconds} | {time.monotonic() - began:.1f} |"
    if run.returncode != 0:
        return f"{row} failed: {run.stderr.splitlines()[-1]} |"
    report = json.loads(run.stdout)
    metrics = report["metrics"].get("holdout") or report["metrics"]["train"]
    metric = "r2" if "r2" in metrics else "perplexity"
    row += f" {report['seconds']['evaluate']:.1f} | {report['epochs']} | {metric} {metrics[metric]:.3f} |"
    if "time_limit_overrides" not in report:
        return f"{row} not cut |"
    if args.no_repeat:
        return f"{row} not repeated |"
    again = subprocess.run(command + report["time_limit_overrides"], cwd=directory, capture_output=True, check=True)
    same = json.loads(again.stdout)["model_sha256"] == report["model_sha256"]
    return f"{row} {'same' if same else 'DIFFERENT'} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parley", type=lambda path: Path(path).resolve(), help="the binary")
    parser.add_argument("seconds", type=int, help="the time limit")
    parser.add_argument("--rows", type=int, default=50_000)
    parser.add_argument("--parallel", type=int, default=8, help="how many of the 8 jobs run side by side")
    parser.add_argument("--no-repeat", action="store_true", help="skip the runs that check the hashes")
    args = parser.parse_args()
    print("| model | place | limit, s | took, s | evaluation, s | epochs | quality | hash |\n" + "| --- " * 8 + "|")
    with tempfile.TemporaryDirectory() as work, cluster(args.parley) as remote:
        write_data(Path(work), args.rows)
        with ThreadPoolExecutor(args.parallel) as pool:
            rows = [pool.submit(measure, args, Path(work), name, flags) for flags in ([], remote) for name in JOBS]
            for row in rows:
                print(row.result(), flush=True)


if __name__ == "__main__":
    main()
