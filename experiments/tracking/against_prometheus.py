"""Checks that every query of the Grafana dashboard returns data from a Prometheus that scrapes a cluster.

python against_prometheus.py PARLEY [PROMETHEUS]
"""

import json
import math
import sys
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from rig import Cluster, Rig, check, free_port, get, wait_for

ROOT = Path(__file__).resolve().parents[2]


def queries(panels: list[Any]) -> Iterator[tuple[str, str, str]]:
    """Yields the name, the expression and the legend of each query."""
    for panel in panels:
        yield from queries(panel.get("panels", []))
        for target in panel.get("targets", []):
            yield f"{panel['title']} {target['refId']}", target["expr"], target["legendFormat"]


def has_data(prometheus: str, query: str, legend: str) -> bool:
    """Reports whether a query has a finite value, in a series with all labels that its legend names."""
    text = urllib.parse.urlencode({"query": query.replace("$parley_job", ".*")})
    labels = {part.partition("}}")[0] for part in legend.split("{{")[1:]}
    series = get(f"http://{prometheus}/api/v1/query?{text}")["data"]["result"]
    return any(math.isfinite(float(s["value"][1])) and labels <= s["metric"].keys() for s in series)


def predict(server: str) -> None:
    """Sends a row with an unseen category, and an invalid request."""
    row = {"id": 1, "age": 30, "contract": "new", "payment": "card", "months": 3, "monthly_fee": 9, "support_calls": 0}
    for body in (json.dumps({"instances": [row]}), "{"):
        request = urllib.request.Request(f"http://{server}/invocations", body.encode())
        request.add_header("Content-Type", "application/json")
        try:
            urllib.request.urlopen(request, timeout=30).close()
        except urllib.error.HTTPError:
            if body != "{":
                raise


def main() -> None:
    dashboard = json.loads((ROOT / "deploy/grafana/parley.json").read_text())
    with tempfile.TemporaryDirectory() as directory, Rig(sys.argv[1], directory) as rig:
        server, prometheus = (f"127.0.0.1:{free_port()}" for _ in range(2))
        rig.parley("train", "job.yaml")
        rig.start("serve", rig.binary, "serve", "out", "--http", server)
        cluster = Cluster(rig)
        targets = {"parley": cluster.https, "parley-serve": [server]}
        config = {
            "global": {"scrape_interval": "2s"},
            "rule_files": [str(ROOT / "deploy/prometheus/alerts.yml")],
            "scrape_configs": [{"job_name": job, "static_configs": [{"targets": t}]} for job, t in targets.items()],
        }
        (rig.directory / "prometheus.yml").write_text(json.dumps(config))
        flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", f"--web.listen-address={prometheus}"]
        rig.start("prometheus", sys.argv[2] if len(sys.argv) > 2 else "prometheus", *flags)
        rig.write_stream("forever")
        cluster.submit("stream.yaml")
        cluster.submit("job.yaml", "output=long", "optimizer.kind=adagrad", "run.epochs=100000", "run.batch=1")

        empty = list(queries(dashboard["panels"]))
        count = len(empty)

        def all_have_data() -> bool:
            predict(server)
            empty[:] = [q for q in empty if not has_data(prometheus, *q[1:])]
            return not empty

        try:
            wait_for("data", all_have_data, 120)
        finally:
            for name, query, _ in empty:
                print("no data:", name, query)
        check(f"all {count} queries return data", True)
        check("the variable Job has values", get(f"http://{prometheus}/api/v1/label/parley_job/values")["data"])


if __name__ == "__main__":
    main()
