"""Measures what it costs to select one day of a large lake, against reading that day's own directory.

    python experiments/daily/window.py PARLEY WORK [--s3 PORT]

It writes 1,095 daily partitions of Parquet and of csv below WORK, and needs pyarrow and numpy for that. With --s3 it
also counts the requests to the server of `scripts/servers/s3.sh start WORK/s3 PORT`, whose bucket is that same
directory. It exits with 1 if a day takes over 1.5 times the processor time of its directory on disk, or if a request
goes below an excluded directory.
"""

import argparse
import datetime
import http.client
import http.server
import json
import os
import re
import resource
import statistics
import subprocess
import sys
import threading
import urllib.parse
from pathlib import Path

import numpy as np
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet

DAYS = 1095
FIRST_DAY = datetime.date(2023, 1, 1)
LAST_DAY = FIRST_DAY + datetime.timedelta(days=DAYS - 1)
ROWS = 16_000  # of the selected day: about one day of the flights of the USA
OTHER_ROWS = 200  # of each other day, which should never be read
MOST_RATIO = 1.5
FORMATS = ("parquet", "csv")


def write_lake(lake: Path, file_format: str) -> None:
    """Writes a file for each day."""
    random = np.random.default_rng(1)
    for number in range(DAYS):
        day = FIRST_DAY + datetime.timedelta(days=number)
        rows = ROWS if day == LAST_DAY else OTHER_ROWS
        distance = random.normal(size=rows).round(3)
        table = pa.table(
            {
                "distance": distance,
                "origin": [f"a{code}" for code in random.integers(200, size=rows)],
                "late": (distance + random.normal(size=rows) > 0).astype(int),
            }
        )
        file = lake / f"dt={day}" / f"part-0.{file_format}"
        file.parent.mkdir(parents=True, exist_ok=True)
        write = pyarrow.parquet.write_table if file_format == "parquet" else pyarrow.csv.write_csv
        write(table, file)


def commands(work: Path, lake: str) -> dict[str, tuple[list[str], list[str]]]:
    """Returns pairs of arguments: for the directory of the last day, and for the same rows selected from the lake."""
    day, where = f"{lake}/dt={LAST_DAY}/", f"dt = '{LAST_DAY}'"
    model = str(work / "model")
    train = ["train", str(work / "job.yaml"), "--force", "data.cache=off"]
    own = [*train, f"data.train.path={day}"]
    whole = [*train, f"data.train.path={lake}/"]
    return {
        "train, where": (own, [*whole, f"data.train.where={where}"]),
        "train, last_partitions": (own, [*whole, "data.train.last_partitions=1"]),
        "evaluate": (["evaluate", model, day], ["evaluate", model, lake + "/", "--where", where]),
        "predict": (["predict", model, day], ["predict", model, lake + "/", "--where", where]),
        "data profile": (["data", "profile", day], ["data", "profile", lake + "/", "--where", where]),
    }


def processor_seconds(command: list[str], env: dict[str, str] | None = None) -> float:
    """Runs a command, and returns its user and system time."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"{' '.join(command)}: {done.stderr}")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def measure_disk(parley: str, work: Path, lake: Path, runs: int) -> bool:
    """Prints the median times of runs that take turns, and returns whether all ratios are within the limit."""
    within = True
    for name, pair in commands(work, str(lake)).items():
        seconds = [[processor_seconds([parley, *arguments]) for arguments in pair] for _ in range(runs)]
        own, selected = (statistics.median(column) for column in zip(*seconds, strict=True))
        print(f"| {lake.name} | {name} | {own:.3f} s | {selected:.3f} s | {selected / own:.2f} |", flush=True)
        within = within and selected <= MOST_RATIO * own
    return within


def start_proxy(port: int, requests: list[str]) -> http.server.ThreadingHTTPServer:
    """Starts a proxy of the S3 server on a port of this machine. It appends the address of each request to a list."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def forward(self) -> None:
            requests.append(urllib.parse.unquote(self.path))
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
            connection.request(self.command, self.path, headers=dict(self.headers))
            response = connection.getresponse()
            self.send_response_only(response.status)
            for header, value in response.getheaders():
                if header.lower() not in ("transfer-encoding", "connection"):
                    self.send_header(header, value)
            self.end_headers()
            self.wfile.write(response.read())
            connection.close()

        do_GET = do_HEAD = forward

    proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=proxy.serve_forever, daemon=True).start()
    return proxy


def is_below_excluded(request: str) -> bool:
    """Tells whether a request reads or lists another day than the last one, or lists the lake at all depths."""
    path, _, query = request.partition("?")
    parameters = urllib.parse.parse_qs(query)
    prefix = parameters.get("prefix", [""])[0]
    lists_all = prefix.rstrip("/") in FORMATS and "delimiter" not in parameters
    return lists_all or any(day != str(LAST_DAY) for day in re.findall(r"dt=([\d-]+)", path + " " + prefix))


def measure_s3(parley: str, work: Path, port: int) -> bool:
    """Prints the numbers of requests, and returns whether none has gone below an excluded directory."""
    requests: list[str] = []
    proxy = start_proxy(port, requests)
    env = os.environ | {
        "AWS_ENDPOINT_URL": f"http://127.0.0.1:{proxy.server_port}",
        "AWS_ACCESS_KEY_ID": "test",
        "AWS_SECRET_ACCESS_KEY": "testsecret",
        "AWS_REGION": "us-east-1",
    }
    print("\n| command | requests, directory | requests, lake | below excluded | time, directory | time, lake |")
    print("| --- | --- | --- | --- | --- | --- |")
    strays = 0
    for name, (own, selected) in commands(work, "s3://lake/parquet").items():
        requests.clear()
        own_seconds = processor_seconds([parley, *own], env)
        own_requests = len(requests)
        requests.clear()
        seconds = processor_seconds([parley, *selected], env)
        below = sum(map(is_below_excluded, requests))
        print(f"| {name} | {own_requests} | {len(requests)} | {below} | {own_seconds:.3f} s | {seconds:.3f} s |")
        strays += below
    proxy.shutdown()
    return strays == 0


def main() -> None:
    """Writes the lakes unless they exist, and prints the tables."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parley")
    parser.add_argument("work", type=Path)
    parser.add_argument("--s3", type=int, metavar="PORT")
    parser.add_argument("--runs", type=int, default=9)
    args = parser.parse_args()
    work = args.work.resolve()
    bucket = work / "s3" / "data" / "lake"
    for file_format in FORMATS:
        if not (bucket / file_format).exists():
            write_lake(bucket / file_format, file_format)
    features = [{"numeric": "distance"}, {"category": "origin"}]
    job = {"data": {"train": {}, "label": "late", "features": features}, "model": "logistic", "output": "model"}
    (work / "job.yaml").write_text(json.dumps(job))
    print("| format | command | directory | lake | ratio |\n| --- | --- | --- | --- | --- |")
    passed = [measure_disk(args.parley, work, bucket / file_format, args.runs) for file_format in FORMATS]
    if args.s3:
        passed.append(measure_s3(args.parley, work, args.s3))
    sys.exit(0 if all(passed) else 1)


if __name__ == "__main__":
    main()
