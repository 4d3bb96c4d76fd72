"""Seeded users, ads and impressions, whose clicks follow a logistic model."""

import math
import random
from collections.abc import Iterator

COUNTRIES = {"BR": 0.5, "DE": -0.6, "FR": -0.2, "IN": 0.8, "JP": -0.9, "US": 0.1}
CATEGORIES = {"books": -0.8, "cars": -0.3, "food": 0.6, "games": 0.9, "travel": 0.0}
DEVICES = {"desktop": -0.4, "phone": 0.5, "tablet": -1.0}

_rng = random.Random(1)
USERS = [(i, _rng.choice(list(COUNTRIES)), _rng.randint(18, 80)) for i in range(2000)]
ADS = [(i, _rng.choice(list(CATEGORIES)), round(_rng.uniform(1, 100), 2)) for i in range(200)]

Impression = tuple[int, int, int, str, int]


def impressions(first: int, count: int, tablets: float = 0) -> Iterator[Impression]:
    """Yields (impression_id, user_id, ad_id, device, clicked). tablets is added to the log-odds of that device."""
    rng = random.Random(first)
    for i in range(first, first + count):
        (user, country, age), (ad, category, price) = rng.choice(USERS), rng.choice(ADS)
        device = rng.choice(list(DEVICES))
        odds = COUNTRIES[country] + CATEGORIES[category] + DEVICES[device] - age / 50 - price / 100
        odds += tablets * (device == "tablet")
        yield i, user, ad, device, int(rng.random() < 1 / (1 + math.exp(-odds)))


def event(impression: Impression) -> dict[str, object]:
    """Returns an impression as the ad server logs it: with the columns of its user and its ad."""
    _, user, ad, device, clicked = impression
    (_, country, age), (_, category, price) = USERS[user], ADS[ad]
    return {"country": country, "age": age, "category": category, "price": price, "device": device, "clicked": clicked}
