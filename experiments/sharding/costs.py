"""A linear model of the time of each phase, fitted to runs by non-negative least squares. See README.md."""

from dataclasses import dataclass, replace

import numpy as np
from scipy.optimize import nnls

from cluster import PHASES, Run


@dataclass(frozen=True)
class Load:
    """The size of a job, and the cluster that runs it."""

    rows: float
    evaluated: float  # the rows of the sample that the metrics are computed on
    rounds: float
    trainers: int
    trainer_cores: float
    servers: int
    server_cores: float
    trainer_bytes: dict[str, float]  # network traffic of all trainers, by phase
    server_bytes: dict[str, float]

    @staticmethod
    def of(run: Run, trainer_cores: float, server_cores: float) -> Load:
        def traffic(role: str) -> dict[str, float]:
            return {phase: sum(run.phases[phase].traffic[n] for n in run.nodes(role)) for phase in PHASES}

        rows, rounds, trainers = run.report["rows"], run.report["rounds"], len(run.nodes("trainer"))
        evaluated = run.report["metrics"]["train"].get("rows", rows)  # given only for a sample
        return Load(
            rows, evaluated, rounds, trainers, trainer_cores, 1, server_cores, traffic("trainer"), traffic("ps")
        )

    def terms(self, phase: str) -> dict[str, float]:
        """The quantities that the time of a phase is linear in."""
        if phase == "saving":
            return {"serial": 1}
        rows, cores = self.evaluated if phase == "evaluating" else self.rows, self.trainers * self.trainer_cores
        terms = {"serial": 1, "rows": rows / cores, "network": self.trainer_bytes[phase] / cores}
        if phase != "training":
            return terms | {"serial rows": rows / min(1, self.trainer_cores)}
        return terms | {"rounds": self.rounds, "servers": self.server_bytes[phase] / (self.servers * self.server_cores)}


TERMS = ["serial", "serial rows", "rows", "rounds", "network", "servers"]
Seconds = dict[str, dict[str, float]]  # by phase and term


class Model:
    def __init__(self, runs: list[tuple[Load, Run]]) -> None:
        self.coefficients: dict[str, dict[str, float]] = {}
        weights = np.array([1 / run.seconds for _, run in runs])  # short runs count as much as long ones
        for phase in PHASES:
            x = np.array([list(load.terms(phase).values()) for load, _ in runs]) * weights[:, None]
            y = np.array([run.phases[phase].seconds for _, run in runs]) * weights
            scale = np.where(x.any(axis=0), x.max(axis=0), 1)
            solution = nnls(x / scale, y)[0] / scale
            self.coefficients[phase] = dict(zip(runs[0][0].terms(phase), solution.tolist(), strict=True))

    def predict(self, load: Load) -> Seconds:
        return {p: {term: self.coefficients[p][term] * x for term, x in load.terms(p).items()} for p in PHASES}


def total(seconds: Seconds) -> float:
    return sum(sum(terms.values()) for terms in seconds.values())


def extrapolate(small: Load, large: Load, workers: int, rows: float, machines: int, cores: int, servers: int) -> Load:
    """The load of more rows on machines with one worker per core, from two runs that differ only in their rows."""

    def traffic(a: dict[str, float], b: dict[str, float]) -> dict[str, float]:
        return {p: b[p] + max(0, b[p] - a[p]) * (rows - large.rows) / (large.rows - small.rows) for p in PHASES}

    return replace(
        large,
        rows=rows,
        evaluated=large.evaluated * rows / large.rows,
        rounds=large.rounds * rows / large.rows * workers / (machines * cores),
        trainers=machines,
        trainer_cores=cores,
        servers=servers,
        server_cores=cores,
        trainer_bytes=traffic(small.trainer_bytes, large.trainer_bytes),
        server_bytes=traffic(small.server_bytes, large.server_bytes),
    )


def link_seconds(load: Load, stored: float, bytes_per_second: float) -> Seconds:
    """The time that the bytes take on the machines' links, which runs on one machine cannot show."""
    return {
        phase: {
            "trainer links": (load.trainer_bytes[phase] + stored * (phase == "profiling"))
            / (load.trainers * bytes_per_second),
            "server links": load.server_bytes[phase] / (load.servers * bytes_per_second),
        }
        for phase in PHASES
    }
