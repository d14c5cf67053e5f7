"""Tests of the test clock, and of the check that stalls the machine under it."""

import asyncio
import subprocess
import sys
import threading
import time
from pathlib import Path

import pytest

from tests import steady_clock

ROOT = Path(__file__).resolve().parents[2]
SUITE = """
import asyncio, time

def elapsed(clock):
    async def turns():
        for _ in range(100):
            await asyncio.sleep(0)
    began = clock()
    asyncio.run(turns())
    return clock() - began

def test_on_the_test_clock(): assert elapsed(time.monotonic) < 1
def test_past_the_test_clock(): assert elapsed(time.monotonic_ns) < 20e9
"""


async def test_pause_of_the_machine_passes_no_deadline():
    async with asyncio.timeout(0.05):
        steady_clock.MACHINE["sleep"](0.1)
        await asyncio.sleep(0.001)
        assert await asyncio.to_thread(sum, range(10)) == 45


def test_wait_moves_the_clock_by_its_timeout():
    began = time.monotonic()
    assert not threading.Event().wait(0.05)
    assert time.monotonic() - began == pytest.approx(0.05, abs=0.01)


@pytest.mark.linux
async def test_timeout_ends_a_wait_for_something_that_never_comes(fast_forward):
    began = time.monotonic()
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(asyncio.Event().wait(), 5)
    assert time.monotonic() - began == pytest.approx(5, abs=0.1)


@pytest.mark.system
def test_stalls_fail_only_the_test_that_reads_the_machines_time(tmp_path, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    (tmp_path / "test_suite.py").write_text(SUITE)
    command = [sys.executable, "-m", "pytest", "-p", "tests.steady_clock", "-p", "tests.stalls", tmp_path]
    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True).stdout
    assert "1 failed, 1 passed" in output
    assert "test_suite.py::test_past_the_test_clock" in output
