"""Scenarios with Apache Kafka. The producer is librdkafka."""

import csv
import functools
import io
import json
import os
import resource
import shutil
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Iterable
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import fastavro
import rig
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from rig import PORT, Rig, check, wait_for

ROWS = int(os.environ.get("ROWS", "2000000"))  # of the topic for kills and speed


def start_kafka(name: str, port: int, nodes: int) -> str:
    for data in (rig.DIR / name).glob("data[0-9]"):
        shutil.rmtree(data)
    rig.servers.callback(rig.server, "kafka", "stop", name, port)
    rig.server("kafka", "start", name, port, NODES=str(nodes))
    return ",".join(f"127.0.0.1:{port + i}" for i in range(nodes))


@functools.cache
def broker() -> str:
    return start_kafka("kafka", PORT, 1)


class Topic:
    def __init__(self, brokers: str, name: str, partitions: int = 4) -> None:
        self.name, self.url, self.partitions, self.rows = name, f"kafka://{brokers}/{name}", partitions, 0
        self.settings = {"bootstrap.servers": brokers, "log_level": 0}
        self.admin = AdminClient(self.settings)
        self.admin.create_topics([NewTopic(name, partitions)], request_timeout=120)[name].result()

    def producer(self, **more: Any) -> Any:
        return Producer(self.settings | {"enable.idempotence": True, "compression.type": "lz4"} | more)

    def send(self, values: Iterable[bytes], producer: Any = None) -> None:
        if producer is None:
            producer = self.producer()
        for value in values:
            producer.produce(self.name, value, partition=self.rows % self.partitions)
            self.rows += 1
            if self.rows % 50_000 == 0:
                producer.flush()
        producer.flush()

    def source(self, format: str = "libsvm", **more: Any) -> dict[str, Any]:
        return {"path": self.url, "format": format, **more}


@functools.cache
def large_topic() -> Topic:
    topic = Topic(broker(), "large")
    topic.send(rig.libsvm(ROWS))
    return topic


FIELDS = {"y": "int", "x": ["null", "double"], "site": "string"}
SCHEMAS = {
    i: {"type": "record", "name": "click", "fields": [{"name": name, "type": FIELDS[name]} for name in names]}
    for i, names in {1: ["y", "x", "site"], 2: ["site", "y", "x"]}.items()
}


class Registry(BaseHTTPRequestHandler):
    """The one route of a schema registry that a consumer needs."""

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"schema": json.dumps(SCHEMAS[int(self.path.split("/")[-1])])}).encode())

    def log_message(self, format: str, *args: Any) -> None:
        pass


def encode(format: str, number: int, record: dict[str, Any]) -> bytes:
    if format == "jsonl":
        return json.dumps(record, indent=number % 2 or None).encode()
    if format == "csv":
        text = io.StringIO()
        csv.writer(text).writerow(record.values())
        return text.getvalue().encode()
    body, schema = io.BytesIO(), number % 2 + 1
    fastavro.schemaless_writer(body, SCHEMAS[schema], record)
    return schema.to_bytes(5, "big") + body.getvalue()


def formats(r: Rig) -> None:
    registry = HTTPServer(("127.0.0.1", 0), Registry)
    threading.Thread(target=registry.serve_forever, daemon=True).start()
    r.env["SCHEMA_REGISTRY_URL"] = f"http://127.0.0.1:{registry.server_port}"
    count, hashes = 5000, set()
    messages = {f: [encode(f, *row) for row in enumerate(rig.records(count))] for f in ("jsonl", "csv", "avro")}
    messages["libsvm"] = list(rig.libsvm(count))
    messages["vw"] = [f"{2 * y - 1} | {' '.join(map(str, ids))}\n".encode() for y, ids in rig.sparse_rows(count)]
    for format, values in messages.items():
        topic = Topic(broker(), format)
        topic.send([*values, b'1,"\n{', b"x y:z" if format in ("libsvm", "vw") else b""])
        source = topic.source(format, **({"columns": ["y", "x", "site"]} if format == "csv" else {}))
        error = r.train(format + "-strict", source, quality={"max_bad_rows": 1}).get("error", "")
        check(
            f"offset {count // 4}" in error,
            f"{format}: with max_bad_rows: 1 two malformed messages fail the job: {error}",
        )
        report = r.train(format, source)
        check(
            report.get("rows") == count, f"{format}: by default it is quarantined: {report.get('rows') or report} rows"
        )
        if format in ("jsonl", "csv", "avro"):
            hashes.add(report.get("model_sha256"))
    check(len(hashes) == 1, "jsonl, csv and Avro give the same model")


def secure(r: Rig) -> None:
    Topic(broker(), "secure").send(rig.libsvm(1000))
    ca, alice = f"ca={rig.DIR / 'kafka' / 'ca.pem'}", "alice:alice-secret@"
    for i, (user, port, options, error) in enumerate(
        [
            (alice, 4, "", ""),
            (alice, 4, "sasl=plain", ""),
            (alice, 6, f"sasl=scram-sha-256&{ca}", ""),
            ("", 5, ca, ""),
            ("", 5, "tls=true", "certificate is not trusted"),
            ("alice:wrong-secret@", 4, "", "authentication failed"),
            ("", 4, "", "if it requires SASL"),
            ("", 5, "", "TLS"),
        ]
    ):
        url = f"kafka://{user}127.0.0.1:{PORT + port}/secure?{options}".rstrip("?")
        report = r.train(f"login-{i}", {"path": url, "format": "libsvm"})
        outcome = report.get("error") or f"{report['rows']} rows"
        check((error or "1000 rows") in outcome and "-secret" not in outcome, f"{url}: {outcome}")
    stored = [f for f in r.dir.glob("login-*/**/*") if f.is_file() and b"-secret" in f.read_bytes()]
    check(not stored, f"no output has the password {stored or ''}")


def kills(r: Rig) -> None:
    source = large_topic().source()
    reference = r.train("reference", source)
    coordinators = [r.start_agent("coordinator", "--coordinators", "3") for _ in range(3)]
    server, trainer = r.start_agent("ps"), r.start_agent("trainer")
    r.start_agent("ps")
    r.start_agent("trainer")
    wait_for("cluster", lambda: len(r.api("members")["members"]) == len(r.agents))
    r.submit(r.job_file("killed", source, "now"))

    def leader() -> int:
        name = wait_for("leader", lambda: r.api("members")["coordinator"])
        return next(port for port in coordinators if name.startswith(f"127.0.0.1:{port}-"))

    for step, name in enumerate(["a trainer", "a server", "the leading coordinator"], 1):
        rows = wait_for("progress", lambda n=step: (x := r.rows()) >= n * ROWS // 6 and x)  # type: ignore[misc]
        r.kill([trainer, server, leader()][step - 1])
        check(rows < ROWS, f"{name} is killed at row {rows}")
    result = wait_for("result", lambda: r.api(f"jobs/{r.job}/result"))
    report = result.get("report", {})
    check(report.get("rows") == ROWS, f"{ROWS} rows, each once {result.get('cause', '')}")
    check(report.get("model_sha256") == reference["model_sha256"], "the model has the bits of a run without faults")


def speed(r: Rig) -> None:
    topic = large_topic()
    before, began = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
    rows = r.train("speed", topic.source())["rows"]
    after, seconds = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic() - began
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    check(rows / seconds >= 200_000, f"{rows / seconds:,.0f} rows/s; {rows / cpu:,.0f} rows per CPU second")
    package = "./datashard/connector/stream"
    bench = ["go", "test", "-vet=off", "-run", "^$", "-bench", "Kafka", "-benchtime", "1x", package]
    subprocess.run(bench, cwd=rig.ROOT, env=os.environ | {"PARLEY_BENCH_TOPIC": topic.url}, check=True)

    fresh = Topic(broker(), "fresh")
    fresh.partitions = 1  # the others are idle
    fresh.send(rig.libsvm(20_000))
    r.submit(r.job_file("fresh", fresh.source(), "forever"))
    r.learned(fresh.rows, "three idle partitions")
    delays, producer = [], fresh.producer()
    for i in range(8):
        time.sleep(0.4 * i)
        fresh.send(rig.libsvm(1), producer)
        began = time.monotonic()
        wait_for("publication", lambda: r.published()["rows"] == fresh.rows)
        delays.append(time.monotonic() - began)
    summary = f"median {statistics.median(delays):.1f} s, at most {max(delays):.1f} s"
    check(max(delays) <= 2 + 5, f"from one message to a published model, with publish.every 2s: {summary}")


def transactions(topic: Topic) -> None:
    producer = topic.producer(**{"transactional.id": "experiment"})
    producer.init_transactions(120)
    for commit in (True, False, True, False):
        rows = topic.rows
        producer.begin_transaction()
        topic.send(rig.libsvm(3000), producer)
        if commit:
            producer.commit_transaction(120)
        else:
            producer.abort_transaction(120)
            topic.rows = rows


def brokers(r: Rig) -> None:
    topic = Topic(start_kafka("kafka3", PORT + 10, 3), "faults")
    topic.send(rig.libsvm(20_000))
    r.submit(r.job_file("faults", topic.source(), "forever"))
    r.learned(topic.rows, "three brokers")
    transactions(topic)
    r.learned(topic.rows, "two transactions commit and two abort")
    topic.admin.create_partitions([NewPartitions(topic.name, 6)])[topic.name].result()
    wait_for("partitions", lambda: len(topic.admin.list_topics(topic.name).topics[topic.name].partitions) == 6)
    topic.partitions = 6
    topic.send(rig.libsvm(6000))
    r.learned(topic.rows, "two partitions are added")

    def kill(node: int) -> None:
        os.kill(int((rig.DIR / "kafka3" / f"{node}.pid").read_text()), signal.SIGKILL)

    sender = threading.Thread(target=topic.send, args=[rig.libsvm(200_000)])
    sender.start()
    wait_for("progress", lambda: topic.rows > 80_000)
    kill(1)
    sender.join()
    r.learned(topic.rows, "one of three brokers is killed while rows arrive")

    kill(2)
    kill(3)
    began = time.monotonic()
    why = wait_for("reason", lambda: "unavailable" in (w := r.parley("job", "why", r.job, *r.cluster()).stdout) and w)
    seconds = time.monotonic() - began
    check(seconds < 30, f"{seconds:.0f} s after all brokers are killed, why says: {str(why).splitlines()[0]}")
    rig.server("kafka", "start", "kafka3", PORT + 10, NODES="3")
    topic.send(rig.libsvm(6000))
    r.learned(topic.rows, "the brokers restart")

    r.parley("job", "stop", r.job, *r.cluster())
    wait_for("end", lambda: r.api(f"jobs/{r.job}/result"))
    offset = r.published()["stream"]["offsets"]["5"]
    topic.send(rig.libsvm(600))

    def delete() -> bool:
        admin = AdminClient(topic.settings)  # the first one still has the leaders from before the restart
        return (
            next(iter(admin.delete_records([TopicPartition(topic.name, 5, offset + 40)]).values())).exception() is None
        )

    wait_for("deletion", delete)
    error = r.train("faults", topic.source()).get("error", "")
    check(f"offset {offset}," in error and f"is {offset + 40}," in error, f"retention: {error}")
    rig.server("kafka", "stop", "kafka3", PORT + 10)
