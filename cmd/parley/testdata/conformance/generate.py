"""Writes the datasets of the conformance suite into the current directory."""

import math
import random
from pathlib import Path

rng = random.Random(1)


def poisson(mean: float) -> int:
    events, time = 0, rng.expovariate(1)
    while time < mean:
        events += 1
        time += rng.expovariate(1)
    return events


def table_row() -> str:
    """Has a curve in a, a slope in b that depends on the city, and a label of each type."""
    a, b = rng.uniform(-1, 1), rng.uniform(-1, 1)
    city, item = rng.randrange(3), rng.randrange(1 + rng.randrange(30))
    years = rng.choice([0.5, 1, 2])
    margin = math.sin(3 * a) + b * (1.5 * city - 1) + (item % 3 - 1) * (city - 0.7) / 2
    mean = years * math.exp(margin / 2)
    cells = [
        "" if rng.random() < 0.02 else round(a, 2),
        round(1500 + 400 * b),
        ["Oslo", "Rome", "Lima"][city],
        f"i{item}",
        years,
        round(20 + 5 * margin + rng.gauss(0, 1), 1),
        int(margin + rng.gauss(0, 0.6) > 0.4),
        "wxyz"[min(3, max(0, int(margin + rng.gauss(2, 0.5))))],
        poisson(mean),
        round(1 + 20 * mean * rng.gammavariate(4, 1)),
        round(50 * poisson(mean) * rng.gammavariate(2, 1)),
    ]
    return ",".join(map(str, cells))


def document() -> str:
    """Mixes two of five topics, the first of which is its label."""
    topics = [rng.randrange(5), rng.randrange(5)]
    terms = [70 * rng.choice(topics) + rng.randrange(1 + rng.randrange(90)) for _ in range(rng.randrange(10, 40))]
    return " ".join(chr(97 + t // 26) + chr(97 + t % 26) for t in terms) + f",t{topics[0]}"


def write(name: str, header: str, rows: list[str]) -> None:
    Path(name).write_text("\n".join([header, *rows, ""]))


write("table.csv", "a,b,city,item,years,price,sold,grade,visits,amount,claim", [table_row() for _ in range(600)])
write("documents.csv", "text,topic", [document() for _ in range(200)])
write("ratings.csv", "user,item,rating", [f"u{i % 9},i{i // 9 % 11},{(i % 9 + i // 9 % 11) % 3}" for i in range(400)])
