"""Plays four days of the pipeline, and checks what README.md promises. run.sh starts it with its settings."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import quote

import boto3
import generate
import requests
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

ENV = os.environ
WORK = Path(ENV["PIPELINE_DIR"])
OUTPUTS = WORK / "outputs"
API, SERVE, AIRFLOW = f"http://{ENV['PARLEY_HTTP']}", f"http://{ENV['PARLEY_SERVE']}", ENV["AIRFLOW_URL"]
TABLET = {"country": "US", "age": 30, "category": "games", "price": 10, "device": "tablet"}
processes = contextlib.ExitStack()


def check(holds: object, promise: str) -> None:
    print("ok    " if holds else "FAILED", promise)
    if not holds:
        sys.exit(1)


def wait_for[T](what: str, probe: Callable[[], T | None], seconds: float = 1200) -> T:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if found := probe():
                return found
        time.sleep(2)
    sys.exit(f"FAILED no {what} within {seconds} s: see the logs in {WORK.parent}")


def call(method: str, url: str, **options: Any) -> Any:
    response = requests.request(method, url, timeout=60, **options)
    response.raise_for_status()
    return response.json()


def start(command: str, *args: str) -> None:
    with open(WORK / f"{command}.log", "a") as log:
        process = processes.enter_context(subprocess.Popen([ENV["PARLEY"], command, *args], stdout=log, stderr=log))
    processes.callback(process.terminate)


def upload(day: str, impressions: Sequence[Sequence[object]]) -> None:
    def put(name: str, header: str, rows: Iterable[Sequence[object]]) -> None:
        text = "\n".join([header, *(",".join(map(str, row)) for row in rows), ""])
        boto3.client("s3").put_object(Bucket="raw", Key=f"{day}/{name}.csv", Body=text.encode())

    put("users", "user_id,country,age", generate.USERS)
    put("ads", "ad_id,category,price", generate.ADS)
    for part in range(2):
        put(f"impressions-{part}", "impression_id,user_id,ad_id,device,clicked", impressions[part::2])


class Run:
    """A run of the DAG for one day. The constructor returns when it has ended."""

    def __init__(self, day: str) -> None:
        self.headers = {"Authorization": "Bearer " + call("GET", f"{AIRFLOW}/auth/token")["access_token"]}
        self.url = f"{AIRFLOW}/api/v2/dags/clicks/dagRuns"
        body = {"logical_date": None, "conf": {"day": day}}
        self.id = wait_for("DAG", lambda: call("POST", self.url, json=body, headers=self.headers))["dag_run_id"]
        self.url += "/" + quote(self.id)
        print(f"\n{day}: run {self.id}")
        self.tasks: dict[str, Any] = {}
        self.state = wait_for("end of the run", self.poll)

    def get(self, path: str = "") -> Any:
        return call("GET", self.url + path, headers=self.headers)

    def poll(self) -> str | None:
        state: str = self.get()["state"]
        self.tasks = {t["task_id"]: t for t in self.get("/taskInstances")["task_instances"]}
        return state if state in ("success", "failed") else None

    def repeat(self, *tasks: str) -> None:
        """Clears some tasks, as in Airflow's web UI, and returns when they have run again."""
        body = {"dry_run": False, "only_failed": False, "dag_run_id": self.id, "task_ids": tasks}
        call("POST", f"{AIRFLOW}/api/v2/dags/clicks/clearTaskInstances", json=body, headers=self.headers)
        self.state = wait_for("end of the run", self.poll)

    def failure(self, task: str) -> str:
        """Returns the message with which a task has failed, or "" if it has not."""
        if self.tasks[task]["state"] != "failed":
            return ""
        log = self.get(f"/taskInstances/{task}/logs/{self.tasks[task]['try_number']}")["content"]
        return str(next(line["error_detail"][0]["exc_value"] for line in log if line.get("error_detail")))


def jobs(name: str) -> list[Any]:
    return [job for job in call("GET", f"{API}/v1/jobs")["jobs"] if job["name"].startswith(name)]


def daily_versions() -> list[str]:
    """Returns the hashes of the daily model's versions."""
    listing = subprocess.check_output([ENV["PARLEY"], "model", "versions", OUTPUTS / "daily", "--json"])
    return [version["model_sha256"] for version in json.loads(listing)]


def served(model: str) -> str:
    """Returns the hash of a model in the server."""
    return str(call("GET", f"{SERVE}/v1/models")["details"][model]["model_sha256"])


def predict(model: str) -> float:
    prediction = call("POST", f"{SERVE}/v1/models/{model}:predict", json={"instances": [TABLET]})["predictions"][0]
    return float(prediction)


def good_day() -> None:
    upload("2026-01-01", list(generate.impressions(0, 50_000)))
    run = Run("2026-01-01")
    check(run.state == "success", "the pipeline runs from raw files to a published model")
    run.repeat("train", "restart_stream")
    check(run.state == "success" and run.tasks["train"]["try_number"] == 2, "the last two tasks succeed a second time")
    check(len(daily_versions()) == len(jobs("fresh")) == 1, "that adds no version and no stream job")


def fresh_events() -> None:
    print("\nfresh events: users of tablets begin to click")
    producer = Producer({"bootstrap.servers": ENV["KAFKA"]})
    for batch in range(1, 4):
        producer.produce("clicks", b"not JSON")
        for impression in generate.impressions(batch * 1_000_000, 30_000, tablets=2.5):
            producer.produce("clicks", json.dumps(generate.event(impression)).encode())
        producer.flush()
        report = wait_for("new version", partial(published, batch * 30_000), 300)
        print(f"       version {report['stream']['version']} has learned from {report['rows']} events")
        if batch == 1:
            models = [f"{name}={OUTPUTS / name}" for name in ("daily", "fresh")]
            start("serve", *models, "--http", ENV["PARLEY_SERVE"], "--watch", "1s")
            first = wait_for("prediction", partial(predict, "fresh"))
    check(report["rows"] == 90_000, "each event is learned once, and the malformed ones are quarantined")
    wait_for("new version in the server", lambda: predict("fresh") != first, 60)
    daily, fresh = predict("daily"), predict("fresh")
    check(fresh > daily + 0.3, f"the server predicts {daily:.2f} for a tablet with the daily model, {fresh:.2f} now")


def published(rows: int) -> Any:
    """Returns the report of the stream job's newest model, once that has so many rows."""
    if (job := jobs("fresh")[0])["phase"] == "failed":
        check(False, f"the stream job runs: {job['cause']}")
    report = json.loads((OUTPUTS / "fresh" / "report.json").read_text())
    return report["rows"] >= rows and report


def broken_day() -> None:
    before = daily_versions()
    trained = len(jobs("daily"))
    rows: list[Sequence[object]] = list(generate.impressions(100_000, 5000))
    rows[2001] = (*rows[2001][:4], "yes")
    upload("2026-01-02", rows)
    failure = Run("2026-01-02").failure("check_quality")
    check("s3://raw/2026-01-02/impressions-1.csv:1002: clicked is 'yes'" in failure, f"check_quality: {failure}")
    check(len(jobs("daily")) == trained and daily_versions() == before, "nothing was trained or published")


def worse_day() -> None:
    before = daily_versions()
    # The tracker has lost the clicks on phones. Each row is valid.
    rows = [(*row[:4], row[4] * (row[3] != "phone")) for row in generate.impressions(200_000, 5000)]
    upload("2026-01-03", rows)
    failure = Run("2026-01-03").failure("train")
    check("difference.logloss.low" in failure, f"train: {failure}")
    check(daily_versions() == before, "the worse model is not published")
    check(served("daily") == before[-1], "the server keeps the current version")


def next_good_day() -> None:
    upload("2026-01-04", list(generate.impressions(300_000, 50_000)))
    run = Run("2026-01-04")
    versions = daily_versions()
    check(run.state == "success" and len(versions) == 2, "the next good day is published as version 2")
    report = json.loads((OUTPUTS / "daily" / "report.json").read_text())
    check(versions[0] in json.dumps(report["start_from"]), "its job has started from version 1")
    wait_for("version 2 in the server", lambda: served("daily") == versions[1], 60)
    running = [job["name"] for job in jobs("fresh") if job["phase"] not in ("done", "failed", "stopped")]
    check(running == ["fresh-2"], "the server has loaded it, and a new stream job starts from it")


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    boto3.client("s3").create_bucket(Bucket="raw")
    admin = AdminClient({"bootstrap.servers": ENV["KAFKA"]})
    admin.create_topics([NewTopic("clicks", 4)])["clicks"].result()
    OUTPUTS.mkdir()
    with processes:
        places = ["--data-dir", str(WORK / "agent"), "--outputs", str(OUTPUTS)]
        start("agent", "--bind", ENV["PARLEY_CLUSTER"], "--http", ENV["PARLEY_HTTP"], *places)
        for step in (good_day, fresh_events, broken_day, worse_day, next_good_day):
            step()
        if ENV.get("KEEP"):
            print(f"\nAirflow: {AIRFLOW}  Parley: {API}  the model: {SERVE}  (Ctrl-C ends them)")
            signal.pause()


if __name__ == "__main__":
    main()
