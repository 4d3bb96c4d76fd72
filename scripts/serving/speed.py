"""Measure parley serve, a constant answer and scikit-learn in turn. wrk runs on the same cores."""

import sys
import time
from urllib.request import urlopen

from harness import HERE, Load, running, scratch, serving, train_a9a

with scratch():
    rows = train_a9a("a9a")
    peer = sys.executable, HERE / "peer.py"
    with (
        serving("a9a") as ours,
        running(sys.argv[1]) as constant,
        running(*peer, "1") as one,
        running(*peer, "2") as two,
    ):
        urlopen(f"http://{two.address}/openapi.json", timeout=120).close()
        time.sleep(3)  # for the other workers
        cases = {
            "parley": (ours, 1, 32),
            "constant": (constant, 1, 32),
            "Python, 1 worker": (one, 1, 32),
            "Python, 2 workers": (two, 1, 32),
            "parley, 1 connection": (ours, 1, 1),
            "parley, 1,000 rows": (ours, 1000, 32),
        }
        runs: dict[str, list[Load]] = {name: [] for name in cases}
        for _ in range(9):
            for name, (server, count, connections) in cases.items():
                runs[name].append(server.load(rows[:count], 2, connections))

median = {name: sorted(loads, key=lambda load: load.rate)[4] for name, loads in runs.items()}
for name, load in median.items():
    print(f"{name:22}{load}, {load.rate * cases[name][1]:9.0f} rows/s")
for name in ("constant", "Python, 1 worker", "Python, 2 workers"):
    print(f"parley / {name}: {median['parley'].rate / median[name].rate:.2f}")
