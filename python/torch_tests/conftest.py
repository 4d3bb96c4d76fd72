"""The tests that need PyTorch. scripts/torch.sh runs them. Every model process takes seconds to start, so few do."""

import shutil
import warnings
from pathlib import Path

import pytest

import parley

MODULES = Path(__file__).with_name("modules.py")


@pytest.fixture(autouse=True)
def own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="session", autouse=True)
def own_environment(tmp_path_factory):
    """Keep the user's cache clean, and leave it to the package to choose the interpreter."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.mktemp("cache")))
        patch.delenv("PARLEY_PYTHON", raising=False)
        yield


@pytest.fixture(scope="session")
def train(tmp_path_factory):
    """Train a class of modules.py on a table, and return the run. The file is gone afterwards."""

    def train(name, table, *, model=None, data=None, **options):
        folder = tmp_path_factory.mktemp(name)
        source = Path(shutil.copy(MODULES, folder))
        job = {
            "data": {"train": table, **(data or {})},
            "model": {"kind": "custom", "torch": f"{source}:{name}", **(model or {})},
            "optimizer": {"kind": "adam", "rate": 0.01},
            "run": {"epochs": 2, "batch": 64, "workers": 1},
            "output": folder / "output",
        }
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", parley.ParleyWarning)  # Few of these models learn much.
            run = parley.train(job, progress=False, **options)
        source.unlink()
        return run

    return train
