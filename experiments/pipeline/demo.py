"""Plays three days of the pipeline, and checks what README.md promises. run.sh starts it with its settings."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, TypeVar
from urllib.parse import quote

import boto3
import generate
import requests
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

T = TypeVar("T")
ENV = os.environ
WORK = Path(ENV["PIPELINE_DIR"])
API, SERVE, AIRFLOW = f"http://{ENV['PARLEY_HTTP']}", f"http://{ENV['PARLEY_SERVE']}", ENV["AIRFLOW_URL"]
TABLET = {"country": "US", "age": 30, "category": "games", "price": 10, "device": "tablet"}
deferred = threading.Event()  # the sensor was seen waiting without a worker
processes = contextlib.ExitStack()


def check(holds: object, promise: str) -> None:
    print("ok    " if holds else "FAILED", promise)
    if not holds:
        sys.exit(1)


def wait_for(what: str, probe: Callable[[], T | None], seconds: float = 1200) -> T:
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


class Proxy(BaseHTTPRequestHandler):
    """Stands between Airflow and Parley. It loses the response to the first job, and makes that job seem slow."""

    posts: list[int] = []  # noqa: RUF012 - Parley's status codes, of all connections

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        response = requests.request(self.command, API + self.path, data=body, headers=dict(self.headers), timeout=60)
        if self.command == "POST":
            self.posts.append(response.status_code)
            if len(self.posts) == 1:
                return
        self.send_response(404 if self.path.endswith("/result") and not deferred.is_set() else response.status_code)
        self.end_headers()
        self.wfile.write(response.content)

    do_POST = do_GET

    def log_message(self, format: str, *args: Any) -> None:
        pass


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
        if self.tasks["wait_for_training"]["state"] == "deferred":
            deferred.set()
        return state if state in ("success", "failed") else None

    def failure(self, task: str) -> str:
        """Returns the message with which a task has failed, or "" if it has not."""
        if self.tasks[task]["state"] != "failed":
            return ""
        log = self.get(f"/taskInstances/{task}/logs/{self.tasks[task]['try_number']}")["content"]
        return str(next(line["error_detail"][0]["exc_value"] for line in log if line.get("error_detail")))


def jobs(name: str) -> list[Any]:
    return [job for job in call("GET", f"{API}/v1/jobs")["jobs"] if job["name"].startswith(name)]


def predict(model: str) -> float:
    prediction = call("POST", f"{SERVE}/v1/models/{model}:predict", json={"instances": [TABLET]})["predictions"][0]
    return float(prediction)


def good_day() -> None:
    upload("2026-01-01", list(generate.impressions(0, 50_000)))
    run = Run("2026-01-01")
    check(run.state == "success", "the pipeline runs from raw files to a published model")
    tries = run.tasks["submit_training"]["try_number"]
    check(Proxy.posts[:2] == [201, 200], f"submit_training ran {tries} times; Parley replied {Proxy.posts}")
    check(len(jobs("daily")) == 1, "the retry started no second job")
    check(deferred.is_set(), "the sensor waited without a worker slot")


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
            models = [f"{name}={WORK / 'serving' / name}" for name in ("daily", "fresh")]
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
    report = json.loads((WORK / "serving" / "fresh" / "report.json").read_text())
    return report["rows"] >= rows and report


def links() -> list[Path]:
    return [link.readlink() for link in sorted((WORK / "serving").iterdir())]


def broken_day() -> None:
    before = links()
    rows: list[Sequence[object]] = list(generate.impressions(100_000, 5000))
    rows[2001] = (*rows[2001][:4], "yes")
    upload("2026-01-02", rows)
    failure = Run("2026-01-02").failure("check_quality")
    check("s3://raw/2026-01-02/impressions-1.csv:1002: clicked is 'yes'" in failure, f"check_quality: {failure}")
    check(len(jobs("daily")) == 1 and links() == before, "nothing was trained or published")


def worse_day() -> None:
    before = links()
    # The tracker has lost the clicks on phones. Each row is valid.
    rows = [(*row[:4], row[4] * (row[3] != "phone")) for row in generate.impressions(200_000, 5000)]
    upload("2026-01-03", rows)
    failure = Run("2026-01-03").failure("evaluate")
    check("difference.logloss.low" in failure, f"evaluate: {failure}")
    check(len(jobs("daily")) == 2 and links() == before, "the worse model was trained, but not published")


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    boto3.client("s3").create_bucket(Bucket="raw")
    admin = AdminClient({"bootstrap.servers": ENV["KAFKA"]})
    admin.create_topics([NewTopic("clicks", 4)])["clicks"].result()
    proxy = ThreadingHTTPServer(("127.0.0.1", int(ENV["PROXY_PORT"])), Proxy)
    threading.Thread(target=proxy.serve_forever, daemon=True).start()
    (WORK / "outputs").mkdir()
    with processes:
        places = ["--data-dir", str(WORK / "agent"), "--outputs", str(WORK / "outputs")]
        start("agent", "--bind", ENV["PARLEY_CLUSTER"], "--http", ENV["PARLEY_HTTP"], *places)
        for step in (good_day, fresh_events, broken_day, worse_day):
            step()
        if ENV.get("KEEP"):
            print(f"\nAirflow: {AIRFLOW}  Parley: {API}  the model: {SERVE}  (Ctrl-C ends them)")
            signal.pause()


if __name__ == "__main__":
    main()
