"""Writes orders.csv, the synthetic data of docs/guides/recommendations.md, beside this script."""

import datetime
import random
from pathlib import Path

HOBBIES = ["baking", "camping", "chess", "cycling", "fishing", "garden", "guitar", "yoga"]
CUSTOMERS, PRODUCTS_PER_HOBBY, DAYS, ORDERS_PER_DAY = 150, 12, 100, 16


def main() -> None:
    rng = random.Random(1)
    hobbies = [rng.choice(HOBBIES) for _ in range(CUSTOMERS)]
    lines = ["customer,product,date"]
    for order in range(DAYS * ORDERS_PER_DAY):
        customer = rng.randrange(CUSTOMERS)
        hobby = hobbies[customer] if rng.random() < 0.8 else rng.choice(HOBBIES)
        number = 1 + int(PRODUCTS_PER_HOBBY * rng.random() ** 1.5)  # Low numbers sell best.
        date = datetime.date(2025, 1, 1) + datetime.timedelta(order // ORDERS_PER_DAY)
        lines.append(f"{customer:03},{hobby}-{number},{date}")
    Path(__file__).with_name("orders.csv").write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main()
