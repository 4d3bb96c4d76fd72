"""Progress is shown, and Ctrl-C ends everything."""

import contextlib
import os
import signal
import subprocess
import sys

import pytest

import parley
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
