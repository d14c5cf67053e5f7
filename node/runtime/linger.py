"""Adaptive batching: how long a saturated leader waits for more commands before it proposes an entry.

An entry costs the cluster as much CPU as about fifteen commands. A saturated node that proposes a few writes at a time spends a
third of its CPU on entries, which delays every request. Kafka's `linger.ms` and PostgreSQL's `commit_delay` make the same
trade-off with a fixed delay. Here the delay grows in steps while the event loop is almost never idle, and is halved otherwise.
So a node with spare capacity adds no delay, and a delay that leaves the node idle shrinks automatically.
"""

import time
from collections.abc import Callable

WINDOW_SECONDS = 0.04
# The event loop counts as saturated if it is runnable for this fraction of a measurement window.
SATURATED_SHARE = 0.7
STEP_SECONDS = 0.002
# The longest that a saturated leader waits for more commands before it proposes an entry.
MAX_LINGER_SECONDS = 0.016


def runnable_seconds() -> float:
    """Return the time that this thread has spent running or waiting for a CPU.

    The waiting time comes from `schedstat` (see proc(5)), and counts as 0 if that file is unavailable.
    """
    try:
        with open("/proc/thread-self/schedstat", "rb", buffering=0) as file:
            waited_ns = int(file.read(100).split()[1])
    except OSError, IndexError, ValueError:
        waited_ns = 0
    return time.thread_time() + waited_ns / 1e9


class Linger:
    """Adapts the leader's batching delay to the load of the event loop. `now` is monotonic seconds."""

    def __init__(self, runnable: Callable[[], float] = runnable_seconds) -> None:
        self._runnable = runnable
        # (start time of the measurement window, value of `runnable` at that time).
        self._window = (float("-inf"), 0.0)
        self._seconds = 0.0

    def seconds(self, now: float) -> float:
        """Return the minimum interval between two small entries. Call this on the event loop at each tick of a busy leader."""
        began, before = self._window
        if now - began >= WINDOW_SECONDS:
            self._window = now, (runnable := self._runnable())
            if runnable - before >= SATURATED_SHARE * (now - began):
                self._seconds = min(MAX_LINGER_SECONDS, self._seconds + STEP_SECONDS)
            else:
                is_lasting = self._seconds > STEP_SECONDS and now - began < 2 * WINDOW_SECONDS
                self._seconds = self._seconds / 2 if is_lasting else 0.0
        return self._seconds
