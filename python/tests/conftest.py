import os

# Without this, scikit-learn skips one of its checks. SciPy reads it when it is imported.
os.environ["SCIPY_ARRAY_API"] = "1"

import subprocess
import sysconfig
import tempfile
from pathlib import Path

import numpy as np
import pandas as pd
import pytest


@pytest.fixture(autouse=True)
def temporary(tmp_path, tmp_path_factory, monkeypatch):
    """Run each test in a folder of its own, and fail it if temporary files of Parley are left."""
    folder = tmp_path_factory.mktemp("temporary")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("TMPDIR", str(folder))
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    yield folder
    assert not list(folder.glob("parley*"))


@pytest.fixture
def long_run():
    """Report whether PARLEY_LONG asks for the work that an ordinary run saves."""
    return bool(os.environ.get("PARLEY_LONG"))


@pytest.fixture(autouse=True)
def short_processes(monkeypatch, long_run):
    """Make hundreds of runs on small data cheaper: they need neither a second thread nor garbage collection."""
    if not long_run:
        monkeypatch.setenv("GOMAXPROCS", "1")
        monkeypatch.setenv("GOGC", "400")


@pytest.fixture
def a9a(pytestconfig):
    return pytestconfig.rootpath / "experiments" / "a9a"


@pytest.fixture
def binary():
    return Path(sysconfig.get_path("scripts"), "parley")


@pytest.fixture
def command(binary):
    """Run the installed command without the help of the package."""
    return lambda *arguments, check=True: subprocess.run(
        [binary, *arguments], capture_output=True, text=True, check=check
    )


@pytest.fixture
def matrix():
    """Return a matrix that is half zeros, and numbers that follow from it with noise."""
    random = np.random.default_rng(0)
    X = random.normal(size=(300, 5)) * random.integers(2, size=(300, 5))
    return X, X @ [1, -2, 0.5, 0, 1] + random.normal(size=300)


@pytest.fixture
def homes():
    """Return a table with columns of many types and missing cells, and prices to which each column adds."""
    random, rows = np.random.default_rng(0), 600
    X = pd.DataFrame(
        {
            "size": random.normal(size=rows),
            "rooms": pd.array(random.integers(1, 5, rows), dtype="Int64"),
            "city": random.choice(["Oslo", "Tromsø", 'a, "b"\nc'], rows),
            "district": pd.Categorical(random.choice([10, 20, 30], rows)),
            "garden": random.random(rows) < 0.5,
            "sold": pd.Timestamp("2024-01-01") + pd.to_timedelta(random.integers(28, size=rows), unit="D"),
        },
        index=random.permutation(rows),
    )
    for name in X.columns.drop("garden"):
        X[name] = X[name].mask(random.random(rows) < 0.05)
    price = X["size"].fillna(2) + X.rooms.fillna(0) + (X.city == "Oslo") + (X.district == 20) + X.garden
    return X, (price + (X.sold.dt.day_of_week == 2)).to_numpy(float)
