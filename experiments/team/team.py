#!/usr/bin/env python3
"""Checks that jobs do not harm each other, and that a cluster does not fill up. README.md describes the experiments."""

import argparse
import json
import math
import random
import shutil
import signal
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from nodes import Cluster

Options = argparse.Namespace

TABLE = "data: {train: small.csv, label: y, holdout: 0.2}\n"
NETWORK = "data: {train: tiny.csv, label: y}\noptimizer: {rate: 0.001}\nrun: {epochs: 1}\n"
SMALL = {
    "logistic": TABLE + "model: logistic",
    "adagrad": TABLE + "model: logistic\noptimizer: adagrad\nrun: {epochs: 2}",
    "gbdt": TABLE + "model: {kind: gbdt, trees: 20, leaves: 8}",
    "mlp": NETWORK + "model: {kind: mlp, hidden: [200, 200]}",
    "lsi": "data: {train: {path: documents.txt, format: text}}\nmodel: {kind: lsi, topics: 5}",
    "als": "data: {train: events.csv, user: user, item: item}\nmodel: {kind: als, rank: 4, l2: 5, alpha: 5}",
}
# These fit only on the largest node, and not together.
MEDIUM = {"medium": NETWORK + "model: {kind: mlp, hidden: [2200, 2200]}"}
TOO_LARGE = {
    "parameters": NETWORK + "model: {kind: mlp, hidden: [5500, 5500]}",
    "activations": "data: {train: long.csv, label: y}\nmodel: {kind: mlp, hidden: [4096, 512]}\n"
    "optimizer: {rate: 0.001}\nrun: {epochs: 1, batch: 32768, workers: 1}",
}
ENDLESS = {"endless": NETWORK.replace("epochs: 1", "epochs: 100000") + "model: {kind: mlp, hidden: [300, 300]}"}
LONG = {
    "long-mlp": TABLE + "model: {kind: mlp, hidden: [64, 64]}\nrun: {epochs: 1500}",
    "long-gbdt": TABLE + "model: {kind: gbdt, trees: 2500, leaves: 16}\noptimizer: {rate: 0.01}",
    "long-adagrad": "data: {train: long.csv, label: y}\nmodel: logistic\noptimizer: adagrad\nrun: {epochs: 300}",
}
TREES = {"trees": "data: {train: tiny.csv, label: y, holdout: 0.2}\nmodel: {kind: gbdt, trees: 1000, leaves: 2}"}


def write_files(home: Path) -> None:
    r = random.Random(1)
    for name, rows in ("tiny", 256), ("small", 2000), ("long", 80_000):
        with (home / f"{name}.csv").open("w") as f:
            f.write("a,b,c,d,y\n")
            for _ in range(rows):
                x = [r.gauss(0, 1) for _ in range(4)]
                f.write(",".join(f"{v:.2f}" for v in x) + f",{int(r.random() < 1 / (1 + math.exp(x[1] - 2 * x[0])))}\n")
    documents = (" ".join(f"w{i % 7}x{int(r.paretovariate(1))}" for _ in range(30)) for i in range(500))
    (home / "documents.txt").write_text("\n".join(documents) + "\n")
    events = (f"u{(user := r.randrange(300))},i{user % 5 * 20 + r.randrange(30)}\n" for _ in range(4000))
    (home / "events.csv").write_text("user,item\n" + "".join(events))
    for name, text in (SMALL | MEDIUM | TOO_LARGE | ENDLESS | LONG | TREES).items():
        (home / f"{name}.yaml").write_text(f"name: {name}\n{text}\n")


def take_hash(output: Path) -> str:
    """Returns the hash of the model in an output, and deletes that."""
    digest = str(json.loads((output / "report.json").read_text())["model_sha256"])
    shutil.rmtree(output)
    return digest


def local_hash(cluster: Cluster, name: str) -> str:
    done = cluster.run("train", f"{name}.yaml", "output=local", local=True)
    if done.returncode != 0:
        sys.exit(done.stderr)
    return take_hash(cluster.home / "local")


def killer(cluster: Cluster, o: Options) -> bool:
    """One job kills the nodes, whose estimates of memory are switched off, beside three others."""
    hashes = {name: local_hash(cluster, name) for name in LONG}
    cluster.add("coordinator", "--all-nodes", memory=512)
    nodes = [cluster.add("trainer,ps", "--chaos", "blind", memory=512) for _ in range(o.nodes)]
    cluster.supervise()
    jobs = {name: cluster.submit(f"{name}.yaml", f"output={name}") for name in LONG}
    large = cluster.wait(cluster.submit("activations.yaml", "output=large"))
    print(f"deaths of each node: {[node.deaths for node in nodes]}\n{large['job']} {large['phase']}: {large['cause']}")
    right = large["job"] in large["cause"] and 0 < max(node.deaths for node in nodes) <= 4
    for name, job in jobs.items():
        status = cluster.wait(job)
        same = status.get("report", {}).get("model_sha256") == hashes[name]
        print(f"{job} {status['phase']} after {status['restarts']} restarts; its local hash: {same} {status['cause']}")
        right = right and same and status["restarts"] > 0
    return right


class Soak:
    """Runs seeded jobs of three tokens, and keeps what must still be there at the end."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self.cluster, self.seed = cluster, seed
        self.hashes = {name: local_hash(cluster, name) for name in SMALL | MEDIUM}
        cluster.add("coordinator", "--secure", "--max-jobs-per-token", "3", memory=256, disk=160)
        for memory, disk in (768, 200), (384, 100), (256, 60):
            cluster.add("trainer,ps", memory=memory, disk=disk)
        cluster.supervise()
        self.tokens = [cluster.run("token", "create", "--role", "submit", "--name", n).stdout.strip() for n in "abc"]
        self.only_models: dict[str, str] = {}  # the names of their job files, by job
        self.only_checkpoints: dict[str, str] = {}  # their tokens, by job

    def job(self, number: int) -> str:
        """Runs a job, and says what became of it. A fault begins with WRONG."""
        r, cluster, output = random.Random(f"{self.seed} {number}"), self.cluster, f"out-{number}"
        token, draw = r.choice(self.tokens), r.random()
        keys = [f"output={output}", *r.choice([[], ["run.max_trainers=3"]])]  # half of the jobs use all nodes
        if draw < 0.1:
            done = cluster.run("train", f"{r.choice(list(TOO_LARGE))}.yaml", *keys, token=token)
            refused = done.returncode != 0 and "out of memory" in done.stderr.splitlines()[-1]
            return "too large, and failed" if refused else f"WRONG: {done.stderr[-500:]}"
        if draw < 0.14:
            return self.stop(cluster.submit("endless.yaml", *keys, token=token), token, r.random() < 0.1)
        name = "medium" if draw < 0.16 else r.choice(list(SMALL))
        if draw > 0.98:
            self.only_models[cluster.submit(f"{name}.yaml", *keys, token=token)] = name
            return "detached, and kept by the cluster"
        done = cluster.run("train", f"{name}.yaml", *keys, token=token)
        if done.returncode != 0 or take_hash(cluster.home / output) != self.hashes[name]:
            return f"WRONG: {name}: {done.stderr[-500:]}"
        return "local hash after returning to the queue" if "returns to the queue" in done.stderr else "local hash"

    def stop(self, job: str, token: str, keep: bool) -> str:
        while (status := self.cluster.job(job))["round"] == 0 and status["phase"] != "failed":
            time.sleep(0.2)
        self.cluster.run("job", "stop", job, token=token)
        if (status := self.cluster.wait(job))["phase"] != "stopped":
            return f"WRONG: {status['cause']}"
        if keep and any(e["kind"] == "checkpoint" for e in status["events"]):
            self.only_checkpoints[job] = token
            return "stopped, and kept"
        return "stopped and removed" if self.cluster.run("job", "rm", job, token=token).returncode == 0 else "WRONG: rm"

    def lost_copies(self) -> list[str]:
        cluster, lost = self.cluster, []
        for job, name in self.only_models.items():
            cluster.wait(job)
            if cluster.run("job", "fetch", job, job).returncode or take_hash(cluster.home / job) != self.hashes[name]:
                lost.append(job)
        for job, token in self.only_checkpoints.items():
            resumed = cluster.run("job", "resume", job, "--detach", token=token).stdout.split()[-1]
            while (status := cluster.job(resumed))["phase"] not in ("training", "failed"):
                time.sleep(0.2)
            if not any("resumes from the checkpoint" in e["message"] for e in status["events"]):
                lost.append(job)
            cluster.run("job", "stop", resumed, token=token)
        return lost

    def levels(self) -> str:
        nodes = self.cluster.nodes
        memory = " ".join(f"{node.megabytes():4.0f}" for node in nodes)
        disks = " ".join(f"{shutil.disk_usage(node.directory).used / 1e6:4.0f}" for node in nodes)
        series = sum(not line.startswith("#") for line in self.cluster.get("/metrics").splitlines())
        return f"memory {memory} MB, disks {disks} MB, {series} series"


def soak(cluster: Cluster, o: Options) -> bool:
    run, ends, began = Soak(cluster, o.seed), Counter[str](), time.monotonic()
    with ThreadPoolExecutor(8) as users:
        for first in range(0, o.jobs, 200):  # the levels are read while no job runs
            ends.update(users.map(run.job, range(first, min(first + 200, o.jobs))))
            time.sleep(4)
            print(f"{ends.total():5} jobs, {time.monotonic() - began:5.0f} s: {run.levels()}", flush=True)
    lost, deaths = run.lost_copies(), [node.deaths for node in cluster.nodes]
    print(*(f"{count:5} {end}" for end, count in ends.most_common()), sep="\n")
    print(f"only copies that were lost: {lost}; deaths of each node: {deaths}")
    return not lost and not any(end.startswith("WRONG") for end in ends)


def retained(cluster: Cluster, o: Options) -> bool:
    """Restarts a coordinator with copies of the record of one job of 1,000 trees."""
    node = cluster.add("coordinator,trainer,ps", memory=1024)
    cluster.run("train", "trees.yaml", "output=trees")
    job = json.loads(cluster.run("status", "--json").stdout)["jobs"][0]["job"]
    record = node.directory / "coordinator" / job
    node.process.terminate()
    node.process.wait()
    state = (record / "state.json").read_text()
    for number in range(1, o.jobs):
        copy = record.with_name(f"{job}-{number}")
        copy.mkdir()
        (copy / "state.json").write_text(state.replace(job, copy.name))
        for name in "events.jsonl", "outcome.bin":
            (copy / name).hardlink_to(record / name)
    began = time.monotonic()
    node.start()
    seconds, memory = time.monotonic() - began, node.megabytes()
    listed = len(json.loads(cluster.run("status", "--json").stdout)["jobs"])
    events = cluster.run("job", "events", f"{job}-1").stdout.count("\n")
    time.sleep(1)
    print(
        f"{listed} jobs: ready after {seconds:.1f} s with {memory:.0f} MB, and {node.megabytes():.0f} MB after listing"
    )
    print(f"the events of one of them have {events} lines")
    return listed == o.jobs and events > 2000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("experiment", choices=["killer", "soak", "retained"])
    parser.add_argument("parley", type=Path, help="the binary")
    parser.add_argument("--jobs", type=int, help="by default 2,000 for soak, and 10,000 for retained")
    parser.add_argument("--nodes", type=int, default=2, help="for killer")
    parser.add_argument("--seed", type=int, default=1, help="for soak")
    parser.add_argument(
        "--work", type=Path, help="a new directory that keeps the nodes' logs; by default a temporary one"
    )
    o = parser.parse_args()
    o.jobs = o.jobs or (2000 if o.experiment == "soak" else 10_000)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the nodes are removed
    with ExitStack() as stack:
        work = o.work or Path(stack.enter_context(tempfile.TemporaryDirectory()))
        work.mkdir(exist_ok=True)
        cluster = Cluster(stack, o.parley.resolve(), work.resolve())
        write_files(cluster.home)
        right = {"killer": killer, "soak": soak, "retained": retained}[o.experiment](cluster, o)
    print("PASS" if right else "FAIL")
    sys.exit(not right)


if __name__ == "__main__":
    main()
