"""Compares Parley's defaults with statsmodels and scikit-learn on generated problems. See README.md."""

import sys
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np
from threadpoolctl import threadpool_limits

import command
from deviance import excess
from expected import Expected, cached, version
from traits import Traits, draw

PROBLEMS = 525
QUICK = [*range(14), 259]  # in 259 the best penalty follows a level of large gains

EXPLAINED = 0.97  # of the deviance that the reference explains
WORSE = 1.05  # times the deviance of the null model
MEAN = 0.005  # of the mean label, or of the standard deviation of a numeric one


@dataclass
class Outcome:
    traits: Traits
    decidable: bool
    figures: list[str] = field(default_factory=list)
    faults: list[str] = field(default_factory=list)
    warned: bool = False

    def check(self, name: str, passed: bool, figure: str) -> None:
        self.figures.append(figure)
        if not passed:
            self.faults.append(name)


def compare(parley: str, traits: Traits, folder: Path, expected: Expected) -> Outcome:
    outcome = Outcome(traits, expected.decidable)
    try:
        result = command.fit(parley, folder, traits.kind, expected.truth, traits.rows)
    except command.FailedError as error:
        outcome.check("error", False, str(error))
        return outcome
    loss, null, name = excess(traits.kind, expected.truth, result.test), expected.null, expected.reference_name
    if expected.decidable:
        share = (null - loss) / (null - expected.reference)
        outcome.check("deviance", share >= EXPLAINED, f"explains {share:.2%} of what {name} explains")
    else:
        ours, theirs = ((expected.irreducible + x) / (expected.irreducible + null) for x in (loss, expected.reference))
        figure = f"{ours:.4g} times the null deviance ({name} {theirs:.4g}, {expected.events} events)"
        outcome.check("null", ours <= WORSE * max(1, theirs), figure)
    if traits.kind != "hinge":
        mean = np.average(result.train, axis=0, weights=expected.weight)
        off = float(np.max(abs(mean - expected.mean) / expected.mean_scale))
        outcome.check("mean", off <= MEAN, f"mean off by {off:.2%}")
    outcome.warned = bool(result.warnings)
    if result.warnings:
        outcome.check("warning", bool(outcome.faults) or not expected.decidable, "; ".join(result.warnings))
    return outcome


def summarize(outcomes: list[Outcome]) -> None:
    failed = [outcome for outcome in outcomes if outcome.faults]
    if failed:
        totals = Counter(group for outcome in outcomes for group in outcome.traits.groups())
        failures = Counter(group for outcome in failed for group in outcome.traits.groups())
        print("\nfailed, by trait:")
        for group, total in sorted(totals.items()):
            print(f"  {group:22} {failures[group]:4} of {total}")
        print("by criterion:", dict(Counter(fault for outcome in failed for fault in outcome.faults)))
        print("without a warning in the report:", sum(not outcome.warned for outcome in failed))
        print("again: --only", ",".join(str(outcome.traits.seed) for outcome in failed))
    decidable = sum(outcome.decidable for outcome in outcomes)
    print(f"{len(failed)} of {len(outcomes)} problems failed; {decidable} have enough rows, events and signal")


def main() -> int:
    parser = command.options(__doc__)
    parser.add_argument("--first", type=int, default=0, help="with --all: the first seed, for other problems")
    parser.add_argument("--work", type=Path, default=Path(__file__).parent / "runs", help="folder for the data")
    options = parser.parse_args()
    seeds = options.only or (range(options.first, options.first + PROBLEMS) if options.all else QUICK)
    work = options.work / version()
    work.mkdir(parents=True, exist_ok=True)
    print(f"problem N is {work}/N/job.yaml")
    outcomes = []
    for seed in seeds:
        traits = draw(int(seed))
        folder, expected = cached(traits, work)
        start = time.monotonic()
        outcomes.append(outcome := compare(options.parley, traits, folder, expected))
        if outcome.faults or options.verbose or options.only:
            verdict = f"FAILED ({', '.join(outcome.faults)})" if outcome.faults else "ok"
            seconds = time.monotonic() - start
            print(f"{seed} {verdict}: {traits}\n    {', '.join(outcome.figures)} [{seconds:.1f} s]", flush=True)
    summarize(outcomes)
    return int(any(outcome.faults for outcome in outcomes))


if __name__ == "__main__":
    with threadpool_limits(1):
        sys.exit(main())
