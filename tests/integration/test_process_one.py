"""Tests SIGTERM for a node that starts as process 1 of a container, for which the kernel discards an unhandled signal."""

import subprocess
import sys
from pathlib import Path

import pytest

# The signal arrives during the first slow import. Stubbing the pid spares the test a namespace, which needs root.
PROGRAM = """
import os, runpy, signal, sys

signal.signal(signal.SIGTERM, signal.SIG_IGN)
os.getpid = lambda: 1
sys.addaudithook(lambda event, args: event == "import" and args[0] == "click" and signal.raise_signal(signal.SIGTERM))
runpy.run_module("deskraft.console", run_name="__main__")
"""


@pytest.mark.parametrize(
    ("words", "status"), [("node --id n1", 0), ("node --id n1 --check", 143), ("--help", 143)]
)
def test_sigterm_during_imports_ends_process(tmp_path: Path, words: str, status: int) -> None:
    done = subprocess.run([sys.executable, "-c", PROGRAM, *words.split()], cwd=tmp_path, capture_output=True)
    assert (done.returncode, done.stderr) == (status, b"")
