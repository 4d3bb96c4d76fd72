"""Loads one day of raw files into the warehouse, and trains, checks and publishes a click model (../README.md)."""

import csv
import io
import os
import subprocess
import uuid
from datetime import timedelta
from pathlib import Path
from typing import Any

from airflow.providers.http.hooks.http import HttpHook
from airflow.providers.http.operators.http import HttpOperator
from airflow.providers.http.sensors.http import HttpSensor
from airflow.sdk import DAG, Param, task
from airflow.sdk.exceptions import AirflowFailException

HERE = Path(__file__).parent.parent
WORK = Path(os.environ["PIPELINE_DIR"])
WAREHOUSE = os.environ["WAREHOUSE"]
CLUSTER = ["--cluster", os.environ["PARLEY_CLUSTER"]]
TOPIC = f"kafka://{os.environ['KAFKA']}/clicks"
# parley serve watches these two links.
DAILY = WORK / "serving" / "daily"  # to the last daily model that passed the gate
FRESH = WORK / "serving" / "fresh"  # to the output of the stream job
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


def parley(*args: str | Path) -> None:
    """Runs the command. A requirement that is not met fails the task without a retry."""
    done = subprocess.run([os.environ["PARLEY"], *args], capture_output=True, text=True, check=False)
    print(done.stdout, done.stderr)
    if done.returncode == REQUIREMENT_NOT_MET:
        raise AirflowFailException(f"the model is not published: {done.stderr.strip()}")
    done.check_returncode()


def point(link: Path, target: Path) -> None:
    """Replaces a symbolic link atomically."""
    link.parent.mkdir(exist_ok=True)
    temporary = link.with_name(f".{uuid.uuid4()}")
    temporary.symlink_to(target)
    temporary.replace(link)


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


def evaluate(job: str) -> str:
    """Returns the directory of the job's model, if it is good and not significantly worse than the published one."""
    result = HttpHook("GET", "parley").run(f"v1/jobs/{job}/result").json()
    if result["phase"] != "done":  # the sensor takes any result for success
        raise AirflowFailException(f"job {job} has {result['phase']}: {result['cause']}")
    model = WORK / "models" / job
    parley("job", "fetch", job, model, "--force", *CLUSTER)
    gate: list[str | Path] = ["--require", "auc>=0.65"]
    if DAILY.exists():
        gate += ["--against", DAILY, "--require", "difference.logloss.low<=0"]
    parley("evaluate", model, WAREHOUSE, "--table", "examples", "--where", "held_out", *gate)
    return str(model)


def publish(model: str) -> None:
    """Serves the model, and replaces the stream job by one that starts from it."""
    point(DAILY, Path(model))
    name = f"fresh-{Path(model).name}"
    jobs = HttpHook("GET", "parley").run("v1/jobs").json()["jobs"]
    for job in jobs:
        if job["name"].startswith("fresh-") and job["name"] != name and job["phase"] not in OVER:
            parley("job", "stop", job["job"], *CLUSTER)
    output = WORK / "outputs" / name
    if not any(job["name"] == name for job in jobs):  # this task may be a retry too
        keys = [f"name={name}", f"data.train.path={TOPIC}", f"model.init={model}", f"output={output}"]
        parley("train", HERE / "jobs" / "stream.yaml", *keys, "--detach", *CLUSTER)
    point(FRESH, output)  # the server keeps its model until the first version is there


with DAG(
    "clicks",
    schedule=None,
    max_active_runs=1,  # runs share the staging tables
    is_paused_upon_creation=False,
    params={"day": Param("2026-01-01", type="string", format="date")},
    default_args={"retries": 2, "retry_delay": timedelta(seconds=5)},
    user_defined_macros={"warehouse": WAREHOUSE},
):
    submit = HttpOperator(
        task_id="submit_training",
        http_conn_id="parley",
        endpoint="v1/jobs",
        # A task that is retried or cleared posts the same key, and gets the job that it has started before.
        headers={"Content-Type": "application/yaml", "Idempotency-Key": "{{ run_id }}"},
        data=(HERE / "jobs" / "train.yaml").read_text(),
        response_filter=lambda response: response.json()["job"],
    )
    wait = HttpSensor(
        task_id="wait_for_training",
        http_conn_id="parley",
        endpoint="v1/jobs/{{ ti.xcom_pull('submit_training') }}/result",
        deferrable=True,  # the triggerer polls while the status is 404, so no worker slot is held
        poke_interval=2,
        timeout=3600,
    )
    checked = task(evaluate)(submit.output)
    task(stage)() >> task(check_quality)() >> task(load_warehouse)() >> submit >> wait >> checked
    task(publish)(checked)
