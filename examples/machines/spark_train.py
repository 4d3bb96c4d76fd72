"""Trains on the executors of a Spark cluster, and prints the report.

    spark-submit spark_train.py TASKS /shared/job.yaml [key=value ...]

The executors run Linux, have parley on their PATH, and see the job file, its data and its output.
"""

import ctypes
import os
import secrets
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator

from pyspark import BarrierTaskContext, SparkContext

PR_SET_PDEATHSIG = 1


def run_rank(arguments: list[str], secret: str) -> Iterator[str]:
    """Run parley as this task's rank, and yield what it prints: the report on rank 0, and nothing on the others."""
    task = BarrierTaskContext.get()
    rank, tasks = task.partitionId(), task.getTaskInfos()
    with socket.socket() as free:
        free.bind(("", 0))
        port = task.allGather(str(free.getsockname()[1]))[0]
    variables = {
        "RANK": str(rank),
        "WORLD_SIZE": str(len(tasks)),
        "MASTER_ADDR": tasks[0].address.rpartition(":")[0],
        "MASTER_PORT": port,
        "PARLEY_SECRET": secret,
        "GOMAXPROCS": str(task.cpus()),
    }
    ended = subprocess.run(
        ["parley", "train", *arguments, "--cluster", "env://", "--json"],
        env=os.environ | variables,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        # Spark kills a task's Python process, but not its children. This makes Linux kill parley too.
        preexec_fn=lambda: ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL),
    )
    if ended.returncode != 0:
        time.sleep(3 if rank else 0)  # Spark shows only the first error, and that of rank 0 usually has the cause.
        raise RuntimeError(f"rank {rank} ended with code {ended.returncode}:\n{ended.stderr[-2000:]}")
    yield ended.stdout


def train(spark: SparkContext, tasks: int, arguments: list[str]) -> str:
    """Run `parley train` with these arguments in a barrier stage, and return the report as JSON."""
    secret = secrets.token_urlsafe()
    ranks = spark.parallelize(range(tasks), tasks).barrier().mapPartitions(lambda _: run_rank(arguments, secret))
    # Spark retries a barrier stage only if a shuffle follows it.
    return "".join(ranks.repartition(1).collect())


if __name__ == "__main__":
    if len(sys.argv) < 3 or not sys.argv[1].isdigit():
        sys.exit(__doc__)
    with SparkContext(appName="parley") as context:
        print(train(context, int(sys.argv[1]), sys.argv[2:]), end="")
