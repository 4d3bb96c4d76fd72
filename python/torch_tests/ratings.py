"""The data of most tests."""

import numpy as np
import pandas as pd


def ratings(rows, seed=0, items=30):
    """Return ratings that mostly depend on the item. The items include the id 0."""
    random = np.random.default_rng(seed)
    item, x = random.integers(items, size=rows), random.normal(size=(rows, 2))
    return pd.DataFrame(
        {
            "number": np.arange(rows),
            "user": [f"user {n}" for n in random.integers(20, size=rows)],
            "item": item,
            "history": [random.integers(items, size=n) for n in random.integers(7, size=rows)],
            "tags": [list(random.choice(["new", "used", "größer"], n)) for n in random.integers(4, size=rows)],
            "x": list(x),
            "price": np.where(random.random(rows) < 0.1, np.nan, random.normal(500, 80, rows)),
            "visits": random.integers(10, size=rows),
            "rating": item % 3 - 1 + 0.2 * x[:, 0],
        }
    )
