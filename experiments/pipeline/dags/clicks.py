"""Loads one day of raw files into the warehouse, and retrains a click model (../README.md)."""

import csv
import io
import json
import os
import subprocess
from datetime import timedelta
from pathlib import Path
from typing import Any

from airflow.sdk import DAG, Param, task
from airflow.sdk.exceptions import AirflowFailException

HERE = Path(__file__).parent.parent
WORK = Path(os.environ["PIPELINE_DIR"])
WAREHOUSE = os.environ["WAREHOUSE"]
CLUSTER = ["--cluster", os.environ["PARLEY_CLUSTER"]]
TOPIC = f"kafka://{os.environ['KAFKA']}/clicks"
# parley serve watches these two outputs.
DAILY = WORK / "outputs" / "daily"  # of the daily job
FRESH = WORK / "outputs" / "fresh"  # of the stream job
COLUMNS = {
    "users": ["user_id", "country", "age"],
    "ads": ["ad_id", "category", "price"],
    "impressions": ["impression_id", "user_id", "ad_id", "device", "clicked"],
}
OVER = ("done", "failed", "stopped")
REQUIREMENT_NOT_MET = 4


def warehouse() -> Any:
    import psycopg  # not at the top, where each parse of the DAG would load it

    return psycopg.connect(WAREHOUSE)


def sql(name: str) -> str:
    return (HERE / "sql" / f"{name}.sql").read_text()


def parley(*args: str | Path) -> str:
    """Runs the command, and returns its output. A rejected model fails the task without a retry."""
    done = subprocess.run([os.environ["PARLEY"], *args], capture_output=True, text=True, check=False)
    print(done.stdout, done.stderr)
    if done.returncode == REQUIREMENT_NOT_MET:
        raise AirflowFailException(done.stderr.splitlines()[-1])
    done.check_returncode()
    return done.stdout


def stage(params: dict[str, str]) -> None:
    """Copies the day's files into the staging tables, without judging their cells."""
    import boto3

    bucket = boto3.resource("s3").Bucket("raw")
    with warehouse() as db:
        db.execute(sql("schema"))
        for table, columns in COLUMNS.items():
            db.execute(f"truncate staging.{table}")
            with db.cursor().copy(f"copy staging.{table} from stdin") as copy:
                for file in bucket.objects.filter(Prefix=f"{params['day']}/{table}"):
                    url = f"s3://raw/{file.key}"
                    rows = csv.reader(io.TextIOWrapper(file.get()["Body"], "utf-8", errors="replace", newline=""))
                    if next(rows, None) != columns:
                        raise AirflowFailException(f"{url}:1: the header is not {','.join(columns)}")
                    for row in rows:
                        copy.write_row([url, rows.line_num, len(row), *(row + [""] * len(columns))[: len(columns)]])


def check_quality() -> None:
    with warehouse() as db:
        faults = [f"{file}:{line}: {fault}" for file, line, fault in db.execute(sql("checks"))]
    if faults:
        raise AirflowFailException("the quality check failed: " + "; ".join(faults))


def load_warehouse(params: dict[str, str]) -> None:
    with warehouse() as db:
        db.execute("select set_config('pipeline.day', %s, true)", [params["day"]])
        db.execute(sql("load"))


def train(params: dict[str, str]) -> None:
    """Trains on the day, and publishes the model if it is good. A retry adds no second version."""
    keys = [
        f"data.train.path={WAREHOUSE}",
        f"data.train.where=day = '{params['day']}' and not held_out",
        f"data.test.path={WAREHOUSE}",
        f"model.start_from={DAILY}",
        f"output={DAILY}",
    ]
    parley("train", HERE / "jobs" / "train.yaml", *keys, "--once", f"daily-{params['day']}", *CLUSTER)


def restart_stream() -> None:
    """Replaces the stream job by one that starts from the current daily version, unless it does already."""
    version = json.loads(parley("model", "versions", DAILY, "--json"))[-1]["version"]
    name = f"fresh-{version}"
    running = [job for job in json.loads(parley("jobs", "--json", *CLUSTER))["jobs"] if job["phase"] not in OVER]
    if any(job["name"] == name for job in running):
        return
    for job in running:
        if job["name"].startswith("fresh-"):
            parley("job", "stop", job["job"], *CLUSTER)
    keys = [f"name={name}", f"data.train.path={TOPIC}", f"model.init={DAILY}/versions/{version}", f"output={FRESH}"]
    parley("train", HERE / "jobs" / "stream.yaml", *keys, "--force", "--detach", *CLUSTER)


with DAG(
    "clicks",
    schedule=None,
    max_active_runs=1,  # runs share the staging tables
    is_paused_upon_creation=False,
    params={"day": Param("2026-01-01", type="string", format="date")},
    default_args={"retries": 2, "retry_delay": timedelta(seconds=5)},
):
    task(stage)() >> task(check_quality)() >> task(load_warehouse)() >> task(train)() >> task(restart_stream)()
