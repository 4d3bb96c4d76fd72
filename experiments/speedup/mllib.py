"""Runs Spark MLlib on the rack: a standalone master, a driver, and an executor with one core on each node.

The driver is a process that runs this file. Rows never pass through Python. Start-up ends when all executors have
registered, and the timed part ends when the driver has the model in its memory.
"""

import json
import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

import rack
from cluster import Failed

Order = dict[str, Any]

GIGABYTES = 5  # of each machine
JVM = "-XX:+UseSerialGC -XX:-UsePerfData -XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote"
# On a single slow core, the optimizing compiler takes time from the job. Logistic regression needs it all the same: it
# calls a BLAS that is written with Java's vector API, which the quick compiler only emulates.
COMPILER = {"lsi": "-XX:TieredStopAtLevel=1", "logistic": ""}
HEAPS = {"driver": "-Xms2g", "executor": "-Xms1g"}
DAEMON = "-XX:TieredStopAtLevel=1 -Dspark.worker.timeout=3600"
SETTINGS = {
    "spark.driver.memory": "4g",
    "spark.executor.memory": "2g",
    "spark.executor.cores": "1",
    "spark.network.timeout": "3600s",
    "spark.executor.heartbeatInterval": "300s",
    "spark.scheduler.minRegisteredResourcesRatio": "1",  # so that the session waits for all executors
    "spark.scheduler.maxRegisteredResourcesWaitingTime": "3600s",
    "spark.locality.wait": "3600s",  # a task waits for the executor that has its rows
    "spark.sql.files.openCostInBytes": "1m",  # so that a small file is split among all executors
    "spark.rpc.message.maxSize": "256",
    "spark.task.maxDirectResultSize": "64m",
    "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false",
    "spark.log.level": "WARN",
}


def logistic(session: Any, order: Order) -> Any:
    """Standardizes the numbers, hashes all columns, and fits them. Returns a function that describes the quality."""
    from pyspark.ml.classification import LogisticRegression
    from pyspark.ml.evaluation import MulticlassClassificationEvaluator
    from pyspark.ml.feature import FeatureHasher
    from pyspark.sql import functions as f

    table, label = session.read.parquet(order["path"]), order["label"]
    names = [name for name in table.columns if name != label]
    numbers = [name for name, kind in table.dtypes if name != label and kind != "string"]
    moments = table.select([f.array(f.mean(name), f.stddev(name)).alias(name) for name in numbers]).first().asDict()
    scaled = {name: (f.col(name) - mean) / (deviation or 1) for name, (mean, deviation) in moments.items()}
    hasher = FeatureHasher(numFeatures=1 << order["bits"], inputCols=names, outputCol="features")

    def features(rows: Any) -> Any:
        return hasher.transform(rows.withColumns(scaled)).select("features", f.col(label).alias("label"))

    learner = LogisticRegression(regParam=order["l2"], standardization=False, maxIter=order["iterations"])
    learner.setMaxBlockSizeInMB(64)  # each block costs a pass over all coefficients
    model = learner.fit(features(table).localCheckpoint(eager=False))

    def quality() -> str:
        predictions = model.transform(features(session.read.parquet(order["test"])))
        return f"test loss {MulticlassClassificationEvaluator(metricName='logLoss').evaluate(predictions):.4f}"

    return quality


def lsi(session: Any, order: Order) -> Any:
    """Builds Parley's default tf-idf matrix, and decomposes it. Returns a function that describes the quality."""
    from pyspark.ml.feature import IDF, CountVectorizer, ElementwiseProduct, Normalizer
    from pyspark.mllib.linalg.distributed import RowMatrix
    from pyspark.mllib.util import MLUtils

    words = session.read.text(order["path"]).selectExpr("split(value, ' ') AS words")
    counter = CountVectorizer(minDF=2, maxDF=0.5, vocabSize=order["terms"], inputCol="words", outputCol="counts")
    counts = counter.fit(words).transform(words).select("counts").localCheckpoint(eager=False)
    idf = IDF(inputCol="counts").fit(counts).idf.toArray() + 1  # Spark's idf lacks the 1
    weighted = ElementwiseProduct(scalingVec=idf, inputCol="counts", outputCol="weighted").transform(counts)
    rows = Normalizer(inputCol="weighted", outputCol="row").transform(weighted).select("row")
    wrapper = RowMatrix(MLUtils.convertVectorColumnsFromML(rows), numCols=len(idf))
    # The JVM's object can cache the vectors, and takes a tolerance. It lives only as long as its wrapper.
    matrix = wrapper._java_matrix_wrapper._java_model
    documents = matrix.rows().localCheckpoint().count()
    svd = matrix.computeSVD(order["topics"], False, 1e-9, 300, order["tolerance"], "dist-eigs")
    return lambda: spectrum(list(svd.s().toArray()), documents, len(idf))


def spectrum(values: list[float], documents: int, terms: int) -> str:
    """Describes the singular values of a matrix whose rows have unit length."""
    explained = sum(value**2 for value in values) / documents
    return f"{terms} terms, singular values {values[0]:.4f} to {values[-1]:.4f}, explained share {explained:.6f}"


def drive(order: Order) -> None:
    """Prints a line after start-up, one after training, and then the quality."""
    from pyspark.sql import SparkSession

    session = SparkSession.builder.config(map=order["settings"]).getOrCreate()
    print(flush=True)
    quality = {"logistic": logistic, "lsi": lsi}[order["kind"]](session, order)
    print(flush=True)
    print(quality(), flush=True)


def empty(machine: rack.Machine) -> None:
    """Kills all processes of a machine. The rack knows only the first, and Spark's have children."""
    while processes := (machine.groups["cpu"] / "cgroup.procs").read_text().split():
        for process in processes:
            with suppress(ProcessLookupError):
                os.kill(int(process), signal.SIGKILL)
        time.sleep(0.1)


def start(machine: rack.Machine, command: list[str], stdout: rack.Output) -> None:
    environment = [f"SPARK_LOCAL_{key}={machine.address}" for key in ("IP", "HOSTNAME")]
    environment += [f"SPARK_{key}={machine.work}" for key in ("LOCAL_DIRS", "WORKER_DIR")]
    environment += [f"JAVA_TOOL_OPTIONS={JVM}", f"SPARK_DAEMON_JAVA_OPTS={DAEMON}"]
    environment += ["PYTHONPATH=" + ":".join(sys.path), f"PYSPARK_PYTHON={sys.executable}", "OPENBLAS_NUM_THREADS=1"]
    machine.start(["env", *environment, *command], stdout, None if stdout == subprocess.PIPE else stdout)
    machine.stack.callback(empty, machine)


def measure(order: Order, nodes: int, share: float) -> str:
    """Runs the order's job, and describes its time, traffic and quality."""
    import pyspark  # the other commands do not need it

    home = Path(pyspark.__file__).parent
    daemon = ["env", f"SPARK_HOME={home}", f"{home}/bin/spark-class"]
    with rack.rack([rack.Limits(GIGABYTES, share)] * (nodes + 2)) as machines:
        driver, master, *workers = machines
        url, launched = f"spark://{master.address}:{rack.PORT}", time.monotonic()
        start(master, [*daemon, "org.apache.spark.deploy.master.Master", "-p", str(rack.PORT)], subprocess.DEVNULL)
        for m in workers:
            start(m, [*daemon, "org.apache.spark.deploy.worker.Worker", "-c", "1", "-m", "4g", url], subprocess.DEVNULL)
        sizes = dict.fromkeys(("spark.cores.max", "spark.default.parallelism", "spark.sql.shuffle.partitions"), nodes)
        flags = {f"spark.{role}.extraJavaOptions": f"{heap} {COMPILER[order['kind']]}" for role, heap in HEAPS.items()}
        order = order | {"settings": SETTINGS | sizes | flags | {"spark.master": url}}
        start(driver, [sys.executable, __file__, json.dumps(order)], subprocess.PIPE)

        def next_line() -> str:
            if not (driver.process.stdout and (line := driver.process.stdout.readline())):
                raise Failed("Spark's driver has failed")
            return line.strip()

        next_line()
        began, before = time.monotonic(), [m.seconds() for m in machines]
        print(f"Spark has started after {began - launched:.0f} s", file=sys.stderr, flush=True)
        next_line()
        seconds, link = time.monotonic() - began, max(m.link_bytes() for m in [driver, *workers]) / 1e6
        used = [m.seconds() - earlier for m, earlier in zip(machines, before, strict=True)]
        print(f"processor: driver {used[0]:.0f} s, largest node {max(used[2:]):.0f} s, all {sum(used):.0f} s")
        for m in machines:  # the evaluation is not timed
            m.control("cpu.cfs_quota_us").write_text("-1")
        times = f"{seconds:.0f} s after {began - launched:.0f} s of start-up"
        return f"{times}, {link:.0f} MB on the busiest link, {next_line()}"


if __name__ == "__main__":
    drive(json.loads(sys.argv[1]))
