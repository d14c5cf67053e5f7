"""Tests of the mutation testing tool, run as a real process on one small function."""

import os
import select
import signal
import subprocess
import sys
from contextlib import contextmanager

import pytest

from scripts.tools.nightly import mutations

TARGET = "node/raft/cluster_clock.py"
WEAK_TEST = """
from deskraft.node.raft.cluster_clock import leap_days

def test_leap():
    assert leap_days(2 * 10**12, 2 * 10**12 + 500 * 86_400_000) == 500
"""
# The worker and its child process hold a named pipe open, so the reader sees EOF only after both have exited.
BLOCKING_TEST = """
import subprocess
from deskraft.node.raft.cluster_clock import leap_days

def test_leap():
    if leap_days(0, 500 * 86_400_000):
        with open({pipe!r}, "w") as pipe:
            subprocess.run(["sh", "-c", "echo started; exec sleep 60"], stdout=pipe)
"""


@contextmanager
def mutation_run(folder, test, *options):
    (folder / "test_leap.py").write_text(test)
    command = [sys.executable, "-m", "scripts.tools.nightly.mutants", TARGET, "--jobs", "1", *options]
    command += ["--tests", folder / "test_leap.py"]
    # Without a base directory of its own, pytest spends seconds at its exit deleting the files of earlier runs.
    environment = os.environ | {"PYTEST_ADDOPTS": f"--basetemp={folder}/temporary --confcutdir={folder}"}
    with subprocess.Popen(
        command, cwd=mutations.ROOT, env=environment, stdout=subprocess.PIPE, text=True
    ) as process:
        try:
            yield process
        finally:
            process.terminate()


@pytest.mark.system
def test_mutation_run_reports_progress_surviving_mutants_and_unexecuted_code(tmp_path):
    options = ["--only", "leap_days: Sub", "--only", "leap_days: And", "--only", "now_ms: Add"]
    with mutation_run(tmp_path, WEAK_TEST, *options) as process:
        output = process.communicate(timeout=120)[0]
    assert process.returncode == 0
    assert f"survived: {TARGET} leap_days: And becomes Or" in output
    assert f"not executed: {TARGET} ClusterClock.now_ms: Add becomes Sub" in output
    assert "[2/2] 1 survived, 0:00 left" in output
    assert "2 tried, 1 caught (50%), 1 survived, 1 not executed" in output


@pytest.mark.system
@pytest.mark.parametrize("stop", [signal.SIGINT, signal.SIGTERM], ids=["SIGINT", "SIGTERM"])
def test_signal_stops_workers_and_their_children(tmp_path, stop):
    path = tmp_path / "pipe"
    os.mkfifo(path)
    with (
        open(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as pipe,
        mutation_run(tmp_path, BLOCKING_TEST.format(pipe=str(path)), "--only", "leap_days: And") as process,
    ):
        assert select.select([pipe], [], [], 120)[0]
        assert pipe.read(100) == b"started\n"
        process.send_signal(stop)
        assert process.wait(30) == 130
        assert select.select([pipe], [], [], 10)[0]
        assert pipe.read(100) == b""


@pytest.mark.parametrize("path", [TARGET, f"deskraft/{TARGET}", str(mutations.ROOT / TARGET)])
def test_mutation_tool_resolves_every_form_of_path_to_same_source_file(path):
    assert {mutant.file for mutant in mutations.mutants([path])} == {f"deskraft/{TARGET}"}


@pytest.mark.parametrize("path", ["node/missing.py", "tests/node", "..", "deskraft/cluster.yml"])
def test_mutation_tool_rejects_path_outside_package(path):
    with pytest.raises(ValueError, match="not a Python file or a folder"):
        mutations.mutants([path])
