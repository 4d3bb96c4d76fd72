"""Measure parley serve, a constant answer and scikit-learn in turn. wrk runs on the same cores."""

import sys
import time
from urllib.request import urlopen

from harness import HERE, Load, running, scratch, serving, train_a9a

with scratch():
    rows = train_a9a("a9a")
    with serving("a9a") as ours, running(sys.argv[1]) as constant, running(sys.executable, HERE / "peer.py") as peer:
        urlopen(f"http://{peer.address}/openapi.json", timeout=120).close()
        time.sleep(3)  # for its other workers
        cases = {
            "parley": (ours, 1, 32),
            "constant": (constant, 1, 32),
            "scikit-learn": (peer, 1, 32),
            "parley, 1 connection": (ours, 1, 1),
            "parley, 1,000 rows": (ours, 1000, 32),
        }
        runs: dict[str, list[Load]] = {name: [] for name in cases}
        for _ in range(3):
            for name, (server, count, connections) in cases.items():
                runs[name].append(server.load(rows[:count], 4, connections))

median = {name: sorted(loads, key=lambda load: load.rate)[1] for name, loads in runs.items()}
for name, load in median.items():
    print(f"{name:22}{load}, {load.rate * cases[name][1]:9.0f} rows/s")
for name in ("constant", "scikit-learn"):
    print(f"parley / {name}: {median['parley'].rate / median[name].rate:.2f}")
