"""Measure what --record costs: the same server runs with and without it in turn. wrk runs on the same cores.

The arguments are the number of runs, and the seconds of each.
"""

import json
import random
import statistics
import sys
from pathlib import Path

from harness import Server, parley, scratch, serving, train_a9a

RUNS = int(sys.argv[1]) if len(sys.argv) > 1 else 7
SECONDS = int(sys.argv[2]) if len(sys.argv) > 2 else 2


def order(number: int) -> dict[str, object]:
    """Return a row with an id that the models ignore, six numbers and four categories."""
    numbers = {f"number{i}": round(random.gauss(0, 1), 3) for i in range(6)}
    categories = {f"category{i}": f"value{random.randrange(20)}" for i in range(4)}
    return {"order": f"A{number:08}", **numbers, **categories}


def train_on_orders(kind: str, settings: dict[str, object]) -> None:
    features = [{"numeric": "number*"}, {"category": "category*"}]
    data = {"train": "orders.jsonl", "label": "late", "features": features}
    Path("job.json").write_text(json.dumps({"data": data, "model": {"kind": kind, **settings}, "output": kind}))
    parley("train", "job.json")


def measure(server: Server, rows: list[dict[str, object]]) -> tuple[float, float]:
    """Return the requests a second, and the server's processor time for each in microseconds."""
    before = server.processor_seconds()
    rate = server.post({"instances": rows}, SECONDS).rate
    server.await_record()
    return rate, (server.processor_seconds() - before) / (rate * SECONDS) * 1e6


random.seed(1)
with scratch():
    sparse: list[dict[str, object]] = [{"features": row} for row in train_a9a("sparse")]
    orders = [order(number) for number in range(20_000)]
    with open("orders.jsonl", "w") as file:
        for row in orders:
            risk = float(str(row["number0"])) * float(str(row["number1"])) + float(str(row["number2"]))
            print(json.dumps({**row, "late": int(risk + random.gauss(0, 1) > 0)}), file=file)
    train_on_orders("logistic", {})
    train_on_orders("gbdt", {"trees": 300})

    print("model      rows   requests/s without, with --record   cost   processor µs without, with   dropped")
    for model, rows in ("sparse", sparse), ("logistic", orders), ("gbdt", orders):
        with (
            serving(f"a9a={model}") as plain,
            serving(f"a9a={model}", "--record", "record", "--record-limit", "1GiB") as recording,
        ):
            for count in 1, 10, 1000:
                pairs = [(measure(plain, rows[:count]), measure(recording, rows[:count])) for _ in range(RUNS)]
                rates = [statistics.median(pair[side][0] for pair in pairs) for side in (0, 1)]
                times = [statistics.median(pair[side][1] for pair in pairs) for side in (0, 1)]
                print(
                    f"{model:9}{count:6}{rates[0]:21.0f}{rates[1]:15.0f}{1 - rates[1] / rates[0]:7.0%}"
                    f"{times[0]:23.1f}{times[1]:8.1f}{recording.metric('record_dropped_lines_total'):9.0f}",
                    flush=True,
                )
