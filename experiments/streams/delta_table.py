"""The scenario with Spark Structured Streaming, which writes a Delta table and a directory of Parquet files."""

import json
import os
import subprocess
from typing import Any

import rig
from rig import Rig, check

JARS = [
    "delta-spark_4.1_2.13",
    "delta-storage",
    "delta-kernel-api",
    "delta-kernel-defaults",
    "delta-kernel-unitycatalog",
]
ARTIFACTS = [f"io.delta:{name}:4.4.1" for name in JARS] + ["io.unitycatalog:unitycatalog-client:0.6.0"]
SETTINGS = {
    "spark.driver.host": "127.0.0.1",
    "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
    "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false",
    "spark.log.level": "ERROR",
    "spark.sql.shuffle.partitions": "1",
    "spark.sql.codegen.wholeStage": "false",
    "spark.sql.extensions": "io.delta.sql.DeltaSparkSessionExtension",
    "spark.sql.catalog.spark_catalog": "org.apache.spark.sql.delta.catalog.DeltaCatalog",
    "spark.sql.sources.parallelPartitionDiscovery.parallelism": "2",
    "spark.databricks.delta.snapshotPartitions": "1",
    "spark.databricks.delta.properties.defaults.checkpointInterval": "3",
    "spark.databricks.delta.retentionDurationCheck.enabled": "false",
}


def start_spark(r: Rig) -> Any:
    from pyspark.sql import SparkSession

    jars = rig.DIR / "jars"
    if len(list(jars.glob("*.jar"))) < len(ARTIFACTS):
        for artifact in ARTIFACTS:
            copy = ["mvn", "-B", "-q", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={jars}"]
            subprocess.run(copy, cwd=rig.DIR, check=True)
    os.environ["SPARK_LOCAL_IP"] = "127.0.0.1"
    places = {"spark.driver.extraClassPath": f"{jars}/*", "spark.sql.warehouse.dir": str(r.dir / "warehouse")}
    spark = SparkSession.builder.master("local[1]").config(map=SETTINGS | places).getOrCreate()
    rig.servers.callback(spark.stop)
    return spark


def spark_query(r: Rig) -> None:
    spark, inbox, table, files = start_spark(r), r.dir / "inbox", r.dir / "table", r.dir / "files"
    inbox.mkdir()
    rows = spark.readStream.schema("y int, x double, site string, day int").json(str(inbox))
    queries = [
        rows.writeStream.format(format).partitionBy("day").option("checkpointLocation", f"{to}.offsets").start(str(to))
        for format, to in (("delta", table), ("parquet", files))
    ]

    def append(count: int) -> None:
        number = len(list(inbox.iterdir()))
        lines = [json.dumps(row | {"day": i % 2}) + "\n" for i, row in enumerate(rig.records(count, number))]
        (r.dir / "batch").write_text("".join(lines))
        (r.dir / "batch").rename(inbox / f"{number}.json")
        for query in queries:
            query.processAllAvailable()

    source = {"path": str(table)}
    append(4000)
    r.submit(r.job_file("follow", source, "forever"))
    r.learned(4000, "the first batch")
    behind = r.train("behind", source)
    append(2000)
    append(2000)
    r.learned(8000, "two more batches")
    spark.sql(f"OPTIMIZE delta.`{table}`")
    append(1000)
    r.learned(9000, "OPTIMIZE and another batch")
    report = r.train("files-model", {"path": str(files)})
    check(report.get("rows") == 9000, f"the directory of the file sink: {report.get('rows') or report} rows")
    for query in queries:
        query.stop()

    spark.sql(f"VACUUM delta.`{table}` RETAIN 0 HOURS")
    error = r.train("behind", source).get("error", "")
    check(behind.get("rows") == 4000 and "VACUUM" in error, f"a job that is behind: {error}")
    report = r.train("late", source)
    check(report.get("rows") == 9000, f"a new job begins with the table as it is: {report.get('rows') or report} rows")
    spark.sql(f"DELETE FROM delta.`{table}` WHERE x > 2")
    cause = rig.wait_for("failure", lambda: r.api(f"jobs/{r.job}/result")).get("cause", "")
    check("(DELETE) updates or deletes rows" in cause, f"DELETE: {cause}")
