"""Writes the synthetic data of docs/guides/retraining.md beside this script: one file of deliveries for each day."""

import math
import random
from pathlib import Path

# Each depot's effect on the log-odds of a late delivery.
DEPOTS = {"east": -0.8, "north": 0.9, "south": 0.0, "west": 0.4}
DAYS = 9
ROWS_PER_DAY = 400


def write(name: str, day: int, rows: int, broken: bool = False) -> None:
    """Writes the deliveries of a day in March. In a broken file the labels are shuffled."""
    rng = random.Random(f"{day} {rows}")
    features = []
    labels = []
    for minute in sorted(rng.randrange(24 * 60) for _ in range(rows)):
        depot = rng.choice(list(DEPOTS))
        km = rng.randint(1, 60)
        stops = rng.randint(1, 20)
        log_odds = DEPOTS[depot] + km / 15 + stops / 5 - 5
        features.append(f"2026-03-{day:02} {minute // 60:02}:{minute % 60:02},{depot},{km},{stops}")
        labels.append(int(rng.random() < 1 / (1 + math.exp(-log_odds))))
    if broken:
        rng.shuffle(labels)
    lines = [f"{row},{label}\n" for row, label in zip(features, labels, strict=True)]
    path = Path(__file__).parent / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("departure,depot,km,stops,late\n" + "".join(lines))


def main() -> None:
    for day in range(1, DAYS + 1):
        write(f"days/dt=2026-03-{day:02}/part-0.csv", day, ROWS_PER_DAY)
    write("late-rows.csv", 5, 40)
    write("broken.csv", 7, ROWS_PER_DAY, broken=True)


if __name__ == "__main__":
    main()
