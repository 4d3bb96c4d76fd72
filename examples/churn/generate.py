"""Writes customers.csv and new.csv, the synthetic data of docs/guides/tutorial.md, beside this script."""

import csv
import math
import random
from pathlib import Path

# The effect of each category on the log-odds of churn.
CONTRACTS = {"monthly": 1.2, "one_year": -0.2, "two_years": -1.4}
PAYMENTS = {"card": -0.3, "invoice": 0.5, "transfer": -0.2}


def customer(rng: random.Random, number: int) -> dict[str, object]:
    contract, payment = rng.choice(list(CONTRACTS)), rng.choice(list(PAYMENTS))
    age, months, fee = rng.randint(18, 80), rng.randint(1, 72), round(rng.uniform(15, 95), 2)
    calls = int(rng.expovariate(0.6))
    margin = -2.4 + CONTRACTS[contract] + PAYMENTS[payment] - 0.04 * months + 0.025 * fee + 0.4 * calls
    return {
        "id": number,
        "age": "" if rng.random() < 0.05 else age,
        "contract": contract,
        "payment": payment,
        "months": months,
        "monthly_fee": fee,
        "support_calls": calls,
        "churned": "yes" if rng.random() < 1 / (1 + math.exp(-margin)) else "no",
    }


def write(name: str, rows: list[dict[str, object]], columns: list[str]) -> None:
    with Path(__file__).with_name(name).open("w", newline="") as file:
        writer = csv.DictWriter(file, columns, extrasaction="ignore", lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def main() -> None:
    rng = random.Random(1)
    rows = [customer(rng, number) for number in range(1, 2004)]
    write("customers.csv", rows[:2000], list(rows[0]))
    write("new.csv", rows[2000:], list(rows[0])[:-1])


if __name__ == "__main__":
    main()
