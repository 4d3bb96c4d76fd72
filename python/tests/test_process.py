"""Progress is shown, and Ctrl-C ends everything."""

import contextlib
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

import parley
from parley import _process
from parley._progress import Progress

ENDLESS = """
import signal, sys, numpy, parley
signal.signal(signal.SIGINT, signal.default_int_handler)
if sys.argv[1] == "notebook":
    sys.modules["ipykernel"] = sys
X = numpy.random.default_rng(0).normal(size=(20000, 5))
try:
    parley.Regressor(epochs=1000000, verbose=True).fit(X, X[:, 0])
except KeyboardInterrupt:
    sys.exit(42)
"""


@pytest.mark.parametrize(
    ("place", "sign", "send"), [("script", "epoch", os.killpg), ("notebook", "] training", os.kill)]
)
@pytest.mark.timeout(120)  # The job is endless if the sign never comes.
def test_ctrl_c(place, sign, send, temporary):
    arguments = [sys.executable, "-c", ENDLESS, place]
    with subprocess.Popen(arguments, stderr=subprocess.PIPE, text=True, start_new_session=True) as python:
        try:
            assert any(sign in line for line in python.stderr)
            assert list(temporary.iterdir())
            send(python.pid, signal.SIGINT)
            python.communicate()
            assert python.returncode == 42
            assert not list(temporary.iterdir())
            with pytest.raises(ProcessLookupError):
                os.killpg(python.pid, 0)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(python.pid, signal.SIGKILL)


def test_train_tells_progress_and_estimators_are_quiet(matrix, capfd):
    parley.train({"data": matrix, "model": "linear"})
    assert "epoch 1" in capfd.readouterr().err
    parley.Regressor().fit(*matrix)
    assert capfd.readouterr() == ("", "")


def test_a_terminal_does_not_wrap_warnings(matrix, monkeypatch):
    monkeypatch.setattr("parley._command.can_redraw", lambda: True)
    with pytest.warns(parley.ParleyWarning) as caught:
        run = parley.Classifier(epochs=2, tolerance=1e-9, verbose=True).fit(matrix[0], matrix[1] > 0).run_
    assert [str(w.message) for w in caught] == [w["message"] for w in run.warnings]


def test_a_short_bar_covers_a_long_one(capsys):
    progress = Progress(shown=True)
    for chunk in (b"\r\x1b[Klong", b"\r\x1b[Kab", b"\r\x1b[Kline\n"):
        progress.feed(chunk)
    assert capsys.readouterr().err == "\rlong\rab  \r  \rline\n"


def test_an_error_may_come_byte_by_byte():
    progress = Progress(shown=False)
    for byte in "parley: a warning\n\r\x1b[Kbar\r\x1b[Kparley: Tromsø\nand more\n".encode():
        progress.feed(bytes([byte]))
    assert progress.error() == "Tromsø\nand more"


@pytest.fixture
def started(monkeypatch):
    """The processes that the test starts. None is waiting at its beginning."""
    processes, start = [], subprocess.Popen

    def note(*arguments, **keywords):
        processes.append(start(*arguments, **keywords))
        return processes[-1]

    monkeypatch.setattr(_process, "_idle", [])
    monkeypatch.setattr(subprocess, "Popen", note)
    return processes


def fitted(X, y):
    return parley.Regressor().fit(X, y).model_.sha256


def test_fits_share_a_process_and_get_the_models_of_new_ones(matrix, started, monkeypatch):
    X, y = matrix
    hashes = [fitted(X, y), fitted(X[:100, :2], -y[:100]), fitted(X, y)]
    assert len(started) == 1
    monkeypatch.setenv("ANYTHING", "changed")
    assert fitted(X[:100, :2], -y[:100]) == hashes[1] != hashes[0] == hashes[2]
    assert [process.returncode is None for process in started] == [False, True]


def test_a_failed_fit_does_not_affect_the_next(matrix, started):
    want = fitted(*matrix)
    with pytest.raises(parley.InputError, match="nonsense"):
        parley.Regressor(run={"nonsense": 1}).fit(*matrix)
    assert fitted(*matrix) == want
    assert len(started) == 2


@pytest.mark.parametrize("ending", [signal.SIGINT, signal.SIGKILL])
def test_a_waiting_process_that_has_ended_is_replaced(matrix, started, ending):
    want = fitted(*matrix)
    started[0].send_signal(ending)
    if ending == signal.SIGINT:  # It would interrupt a command that came at the same time.
        started[0].wait()
    assert fitted(*matrix) == want


def test_threads_fit_in_processes_of_their_own(matrix, started):
    X, y = matrix
    with ThreadPoolExecutor(3) as pool:
        got = list(pool.map(lambda factor: fitted(X, factor * y), [1, 2, 3] * 3))
    assert got == [fitted(X, factor * y) for factor in (1, 2, 3)] * 3
    assert len(started) <= 3
