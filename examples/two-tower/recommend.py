"""Loads the trained model into PyTorch, measures it on the held-out orders, and recommends some products.

Usage: python recommend.py MODEL
"""

import collections
import csv
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

import torch

import parley.torch

ORDERS = Path(__file__).parent.parent / "shop" / "orders.csv"
TOP = 10

Baskets = Mapping[str, set[str]]


def baskets_of(orders: Sequence[Mapping[str, str]]) -> Baskets:
    """Return the products that each customer has ordered."""
    baskets = collections.defaultdict(set)
    for order in orders:
        baskets[order["customer"]].add(order["product"])
    return baskets


def rank(model: parley.torch.TorchModel, customers: list[str]) -> dict[str, list[str]]:
    """Return all products for each customer, best first. Each tower runs alone."""
    products = [product for product in model.ids("products.table") if product is not None]
    with torch.no_grad():
        tastes = model.module.customers(model.encode({"customer": customers})["customer"])
        offers = model.module.products(model.encode({"product": products})["product"])
    best = (tastes @ offers.T).argsort(dim=1, descending=True).tolist()
    return {customer: [products[i] for i in row] for customer, row in zip(customers, best, strict=True)}


def top(ranking: Sequence[str], known: set[str]) -> list[str]:
    """Return the best products that a customer has not ordered yet."""
    return [product for product in ranking if product not in known][:TOP]


def recall(rankings: Mapping[str, Sequence[str]], past: Baskets, future: Baskets) -> float:
    """Return the share of a customer's new products that are in the top, averaged over the customers."""
    shares = []
    for customer, basket in future.items():
        if new := basket - past[customer]:
            shares.append(len(new.intersection(top(rankings[customer], past[customer]))) / len(new))
    return sum(shares) / len(shares)


def main(directory: str) -> None:
    with ORDERS.open() as file:
        orders = list(csv.DictReader(file))
    cut = len(orders) * 9 // 10  # The file is sorted by date, so this is the split of job.yaml.
    past, future = baskets_of(orders[:cut]), baskets_of(orders[cut:])
    customers = sorted({*past, *future})

    rankings = rank(parley.torch.load(directory), customers)
    sales = collections.Counter(order["product"] for order in orders[:cut])
    popular = dict.fromkeys(customers, tuple(product for product, _ in sales.most_common()))
    print(f"recall at {TOP}, two towers: {recall(rankings, past, future):.3f}")
    print(f"recall at {TOP}, popularity: {recall(popular, past, future):.3f}")
    for customer in customers[:3]:
        print(f"\ncustomer {customer} has ordered {' '.join(sorted(past[customer]))}")
        print(f"and may like {' '.join(top(rankings[customer], past[customer])[:3])}")


if __name__ == "__main__":
    main(sys.argv[1] if len(sys.argv) > 1 else "runs/two-tower")
