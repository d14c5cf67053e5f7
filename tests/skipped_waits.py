"""A fixture that moves the clocks forward whenever the whole process would only wait for a timer.

Sockets, files and threads stay real, and time passes as usual while any thread works. The fixture does not suit a test that waits
for another process, for a thread's timeout, or for one of the kernel's timers, such as the retransmission of a packet.
"""

import os
import selectors
import threading
import time
from collections.abc import Iterator
from typing import Any

import pytest

from deskraft.node.raft import engine
from tests.linux_only import IS_LINUX

# A thread may wake up just after it was seen idle. It then seems late by at most this much, as on a busy machine.
MAX_SKIP_SECONDS = 0.02


def _works(thread: threading.Thread, descriptors: dict[threading.Thread, int]) -> bool:
    """Return whether the thread is running, ready to run, or waiting for a disk. `descriptors` keeps its status file open."""
    try:
        if thread not in descriptors:
            descriptors[thread] = os.open(f"/proc/self/task/{thread.native_id}/stat", os.O_RDONLY)
        return b") S " not in os.pread(descriptors[thread], 64, 0)
    except FileNotFoundError, ProcessLookupError:  # The thread has ended.
        return False


@pytest.fixture
def skipped_waits() -> Iterator[None]:
    """Skip the idle time of the test's event loop. Request it before any fixture that starts timers."""
    if not IS_LINUX:  # Only /proc shows whether a thread is idle, so elsewhere the test really waits.
        yield
        return
    select, monotonic, time_ns = selectors.DefaultSelector.select, time.monotonic, time.time_ns
    test_thread, skipped_seconds = threading.current_thread(), 0.0
    descriptors: dict[threading.Thread, int] = {}

    def select_or_skip(selector: selectors.DefaultSelector, timeout: float | None = None) -> list[Any]:
        nonlocal skipped_seconds
        if not timeout or threading.current_thread() is not test_thread:
            return select(selector, timeout)
        if any(_works(thread, descriptors) for thread in threading.enumerate() if thread is not test_thread):
            return select(selector, min(timeout, MAX_SKIP_SECONDS))
        if not (ready := select(selector, 0)):
            skipped_seconds += min(timeout, MAX_SKIP_SECONDS)
        return ready

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(selectors.DefaultSelector, "select", select_or_skip)
        patch.setattr(time, "monotonic", lambda: monotonic() + skipped_seconds)
        patch.setattr(time, "time_ns", lambda: time_ns() + int(skipped_seconds * 1e9))
        engine.set_clock(time.monotonic)
        yield
    engine.set_clock(monotonic)
    for descriptor in descriptors.values():
        os.close(descriptor)
