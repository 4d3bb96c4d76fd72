"""Makes the files of a problem and what is expected of it, and keeps both in a work folder."""

import hashlib
import pickle
import tempfile
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

import reference
from deviance import excess, irreducible, mean_label, null_model
from files import write_problem
from rows import Array, Rows, generate, in_units
from traits import Traits


@dataclass(frozen=True)
class Expected:
    """What is known of a problem without Parley. Deviances are in the unit of the label that Parley gets."""

    truth: Array
    irreducible: float
    null: float  # excess over the irreducible deviance
    reference: float  # likewise
    reference_name: str
    events: int
    weight: Array | None
    mean: Array
    mean_scale: Array

    @property
    def decidable(self) -> bool:
        """Tell whether rows, events and signal suffice for a close comparison."""
        signal = self.null >= 0.01 * (self.null + self.irreducible)
        return self.events >= 50 and signal and self.reference <= 0.1 * self.null


def sample(traits: Traits) -> tuple[Rows, Rows]:
    """Return the rows of the first seed that gives each class an event in each fold of the reference."""
    for attempt in range(100):
        train, test = generate(replace(traits, seed=traits.seed + attempt * 10**6))
        if reference.events(traits.kind, train) >= reference.FOLDS:
            return train, test
    raise ValueError(f"no events in {traits}")


def expect(traits: Traits, folder: Path) -> Expected:
    """Write the files of a problem, and fit its reference."""
    kind, (train, test) = traits.kind, sample(traits)
    given_train, given_test = in_units(train, traits), in_units(test, traits)
    write_problem(folder, traits.format, kind, given_train, given_test)
    name, predicted = reference.predict(kind, train, test)
    unit, mean = traits.label_unit ** (2 if kind == "linear" else 1), mean_label(given_train)
    return Expected(
        truth=given_test.truth,
        irreducible=unit * irreducible(kind, test.truth),
        null=unit * excess(kind, test.truth, null_model(train, test)),
        reference=unit * excess(kind, test.truth, predicted),
        reference_name=name,
        events=reference.events(kind, train),
        weight=train.weight,
        mean=mean,
        mean_scale=np.sqrt(np.cov(given_train.label, aweights=train.weight)) if kind == "linear" else mean,
    )


def cached(traits: Traits, work: Path) -> tuple[Path, Expected]:
    folder = work / str(traits.seed)
    if not folder.exists():
        with tempfile.TemporaryDirectory(dir=work) as scratch:
            new = Path(scratch, "problem")
            expected = expect(traits, new)
            (new / "expected.pickle").write_bytes(pickle.dumps(expected))
            if not folder.exists():  # Another run may share the work folder.
                new.rename(folder)
    return folder, pickle.loads((folder / "expected.pickle").read_bytes())


def version() -> str:
    """Return a hash of the code that the cached problems depend on."""
    names = ["traits", "rows", "files", "deviance", "reference", "expected"]
    return hashlib.sha256(b"".join(Path(__file__).with_name(f"{n}.py").read_bytes() for n in names)).hexdigest()[:8]
