"""Writes the datasets of the conformance suite into the current directory."""

import datetime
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


def dated_row(i: int) -> str:
    """Has series with a trend, a season and a shift of the level."""
    date, years = datetime.date(2020, 1, 1) + datetime.timedelta(4 * i), 4 * i / 365
    shop, season = rng.randrange(2), math.sin(2 * math.pi * years)
    trending = (2 + shop) * years + season + rng.gauss(0, 0.4)
    shifted = poisson(math.exp(1.5 + (years > 1.6) + season / 3))
    return f"{date},{2000 + i // 25},s{shop},{trending:.1f},{shifted}"


def awkward_row() -> str:
    """Has a large offset, a heavy tail, a nearly collinear pair, mostly zeros, counted rows and outliers."""
    x, y = rng.gauss(0, 1), rng.gauss(0, 1)
    rare = rng.randrange(1, 9) if rng.random() < 0.1 else 0
    margin = x + y / 2 + rare / 5 + rng.gauss(0, 0.5)
    cells = [
        round(1e6 + 50 * x),
        round(1e6 + 50 * x + rng.gauss(0, 2)),
        round(math.exp(2 * y) * (1e5 if rng.random() < 0.01 else 1), 3),
        rare,
        1 + int(math.exp(rng.gauss(2, 2))),
        round(5e8 + 10 * margin),
        int(margin > 2),
        round(math.exp(2 * margin)),
    ]
    return ",".join(map(str, cells))


def sparse_row() -> str:
    """Has dense columns in different units, and a long tail of rare ones."""
    x, ids = rng.gauss(0, 1), sorted({4 + int(400 * rng.random() ** 3) for _ in range(5)})
    label = x + sum(i % 3 - 1 for i in ids) / 2 + rng.gauss(0, 0.5) > 0
    dense = f"{label:d} 1:{2000 + 9 * x:.0f} 2:{rng.random() / 100:.4f} 3:1 "
    return dense + " ".join(f"{i}:{1 if i % 2 else rng.randrange(1, 90)}" for i in ids)


def event_row(i: int) -> str:
    """Has users with one of five tastes."""
    user = rng.randrange(70)
    item = (14 * (user % 5) + int(20 * rng.random() ** 1.5)) % 70
    return f"{user:03},i{item},{1 + poisson(1)},{i // 10}"


def write(name: str, header: str, rows: list[str]) -> None:
    Path(name).write_text("\n".join([header, *rows, ""]))


write("table.csv", "a,b,city,item,years,price,sold,grade,visits,amount,claim", [table_row() for _ in range(600)])
write("documents.csv", "text,topic", [document() for _ in range(200)])
write("ratings.csv", "user,item,rating", [f"u{i % 9},i{i // 9 % 11},{(i % 9 + i // 9 % 11) % 3}" for i in range(400)])
write("dated.csv", "date,year,shop,trending,shifted", [dated_row(i) for i in range(280)])
write("later.csv", "date,year,shop,trending,shifted", [dated_row(i) for i in range(-20, 460, 12)])
write("awkward.csv", "large,twin,tail,rare,count,stamp,fraud,cost", [awkward_row() for _ in range(400)])
Path("sparse.svm").write_text("".join(sparse_row() + "\n" for _ in range(400)))
write("events.csv", "user,item,plays,day", [event_row(i) for i in range(900)])
