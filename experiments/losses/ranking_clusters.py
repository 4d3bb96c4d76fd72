"""Trains on groups that are shuffled over files, on clusters of several sizes and through failures."""

import argparse
import os
import signal
import subprocess
import tempfile
from pathlib import Path

import numpy as np
from ranking import generated

from cluster import Cluster, Phase, wait_for


class FailingCluster(Cluster):
    """Kills a trainer after the 5th tree, and another one during the evaluation."""

    def sample(self, client: subprocess.Popen[bytes]) -> dict[str, Phase]:
        wait_for("5 trees", lambda: any(job["epoch"] > 5 for job in self.get("jobs")))
        os.kill(self.nodes.pop().pid, signal.SIGKILL)
        wait_for("the evaluation", lambda: self.get("jobs")[0]["phase"] == "evaluating")
        os.kill(self.nodes.pop().pid, signal.SIGKILL)
        return super().sample(client)


def write(folder: Path, rows: int) -> None:
    """Write 8 files. One group has 100,000 rows, 1,000 groups have one, and a category has statistics."""
    table = generated(rows, 50, 4).round(3)
    table.loc[:99_999, "query"] = -1
    table.loc[100_000:100_999, "query"] = -2 - np.arange(1000)
    table["x3"] = "c" + table.x3.round(2).astype(str)
    table = table.sample(frac=1, random_state=0)
    for part in range(8):
        table[part::8].to_csv(folder / f"{part}.csv", index=False)


def main() -> None:
    """Print the model's hash and the costs of the busiest trainer for each cluster."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parley", type=Path)
    parser.add_argument("--rows", type=int, default=1_000_000)
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        write(Path(folder), args.rows)
        data = {"train": f"{folder}/*.csv", "label": "grade", "group": "query", "holdout": 0.1}
        job = {"data": data, "model": {"kind": "gbdt", "trees": 50, "leaves": 31, "row_fraction": 0.8}}
        for kind, trainers, keys in [(Cluster, 1, []), (Cluster, 4, []), (FailingCluster, 3, ["run.workers=5"])]:
            with kind(args.parley.resolve(), Path(folder), os.environ | {"GOMAXPROCS": "1"}) as cluster:
                run = cluster.train(trainers, job, keys)
            seconds = max(run.cpu(node) for node in run.nodes("trainer"))
            memory = max(run.memory[node] for node in run.nodes("trainer"))
            ndcg, digest = run.report["metrics"]["holdout"]["ndcg_at_10"], run.report["model_sha256"][:12]
            print(f"{kind.__name__} of {trainers} | {digest} | {ndcg:.6f} | {seconds:.1f} s | {memory >> 20} MiB")


if __name__ == "__main__":
    main()
