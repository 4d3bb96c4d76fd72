"""The command reads the files of scipy.sparse.save_npz as SciPy does."""

import json
from pathlib import Path

import numpy as np
import pytest
import scipy.sparse
from numpy.testing import assert_array_equal

from parley import Classifier, Model


def untidy(seed, dtype):
    """Return a matrix with repeated and unsorted entries, stored zeros, and empty rows and columns at its ends."""
    random = np.random.default_rng(seed)
    rows, columns, entries = random.integers(5, 3000), random.integers(3, 60), random.integers(1, 9000)
    values = (random.integers(-3, 9, entries) / 4).astype(dtype)
    at = random.integers(1, rows - 2, entries), random.integers(columns - 1, size=entries)
    return scipy.sparse.coo_array((values, at), (rows, columns))


def compressed(matrix, layout):
    """Change the layout, but keep the entries as they are."""
    major, minor = matrix.coords if layout == "csr" else matrix.coords[::-1]
    order = np.argsort(major, kind="stable")
    offsets = np.searchsorted(major[order], np.arange(matrix.shape[layout == "csc"] + 1))
    return getattr(scipy.sparse, f"{layout}_array")((matrix.data[order], minor[order], offsets), matrix.shape)


@pytest.mark.parametrize("layout", ["csr", "csc", "coo"])
def test_values(layout, command):
    for seed, dtype in enumerate(["float32", "float64", "int64", "int16"]):
        matrix = untidy(seed, dtype)
        scipy.sparse.save_npz("x.npz", matrix if layout == "coo" else compressed(matrix, layout), compressed=seed % 2)
        command("data", "convert", "x.npz", f"{seed}.npz")
        read = scipy.sparse.load_npz(f"{seed}.npz")
        assert read.has_canonical_format
        assert_array_equal(read.toarray(), matrix.toarray().astype(np.float32), strict=True)


def test_labels_and_predictions(matrix, command):
    X, y = matrix[0], np.where(matrix[0][:, 0] > matrix[0][:, 1], "spam", "ham")
    scipy.sparse.save_npz("x.npz", scipy.sparse.csc_matrix(X))
    Path("y.txt").write_text("\n".join(y))
    Path("job.yaml").write_text("data: {train: {path: x.npz, labels: y.txt}}\nmodel: {kind: logistic}\noutput: out")
    command("train", "job.yaml")
    wanted = Classifier().fit(X, y).predict_proba(X)[:, 1]
    assert_array_equal(Model("out").predict("x.npz"), wanted)
    assert "--labels" in command("evaluate", "out", "x.npz", check=False).stderr

    # Parley's own files have labels.
    command("data", "convert", "x.npz", "own.npz", "--labels=y.txt")
    drafted = json.loads(command("train", "own.npz", "--model=logistic", "--json", "output=own").stdout)
    assert drafted["metrics"]["train"]["auc"] > 0.95

    Path("y.txt").write_text("\n".join(y[1:]))
    assert f"has {len(y) - 1} labels" in command("train", "job.yaml", "--force", check=False).stderr


def test_refusals(command):
    def error(name="x.npz"):
        return command("data", "convert", name, "x.svm", check=False).stderr

    matrix = scipy.sparse.csr_array(np.arange(1.0, 41).reshape(10, 4))
    scipy.sparse.save_npz("x.npz", matrix.tobsr())
    assert "save X.tocsr()" in error()
    scipy.sparse.save_npz("x.npz", matrix.astype(complex))
    assert "<c16" in error()
    np.savez("x.npz", X=matrix.toarray())
    assert "NumPy archive" in error()

    scipy.sparse.save_npz("x.npz", matrix, compressed=False)
    whole = Path("x.npz").read_bytes()
    Path("cut.npz").write_bytes(whole[:-100])
    assert "cut.npz: is damaged" in error("cut.npz")
    for array in matrix.data, matrix.indices, matrix.indptr:
        flipped = bytearray(whole)
        flipped[whole.index(array.tobytes()) + array.itemsize] ^= 1
        Path("flipped.npz").write_bytes(flipped)
        assert "flipped.npz: is damaged" in error("flipped.npz")

    matrix[3, 2] = np.nan
    scipy.sparse.save_npz("x.npz", matrix)
    assert "row 3 has the value NaN in column 2" in error()
