"""How long a saturated leader lets commands gather, so that they share an entry.

An entry costs the cluster as much CPU as some fifteen commands. A saturated node that proposes a few writes at a time spends a third of its CPU on
entries, and every request waits for that. Kafka's `linger.ms` and PostgreSQL's `commit_delay` make the same trade with a fixed time. Here the time
grows by a step while the event loop is hardly ever idle, and is halved when it is. So nothing lingers on a node that has time, and a wait that
only leaves the node idle ends itself.
"""

from __future__ import annotations

import time
from collections.abc import Callable

WINDOW_SECONDS = 0.04
SATURATED_SHARE = 0.7  # of a window
STEP_SECONDS = 0.002
MAX_LINGER_SECONDS = 0.016  # beyond it: a saturated leader proposes what has gathered


def runnable_seconds() -> float:
    """For how long this thread has run or waited for a core (proc(5), `schedstat`). Without that file, for how long it has run."""
    try:
        with open("/proc/thread-self/schedstat", "rb", buffering=0) as file:
            waited_ns = int(file.read(100).split()[1])
    except (OSError, IndexError, ValueError):
        waited_ns = 0
    return time.thread_time() + waited_ns / 1e9


class Linger:
    """See the module. `now` is monotonic seconds."""

    def __init__(self, runnable: Callable[[], float] = runnable_seconds) -> None:
        self._runnable = runnable
        self._window = (float("-inf"), 0.0)  # when it began, and `runnable` then
        self._seconds = 0.0

    def seconds(self, now: float) -> float:
        """The time between two small entries. To be asked on the event loop, at each tick of a leader that is not idle."""
        began, before = self._window
        if now - began >= WINDOW_SECONDS:
            self._window = now, (runnable := self._runnable())
            if runnable - before >= SATURATED_SHARE * (now - began):
                self._seconds = min(MAX_LINGER_SECONDS, self._seconds + STEP_SECONDS)
            else:
                is_lasting = self._seconds > STEP_SECONDS and now - began < 2 * WINDOW_SECONDS
                self._seconds = self._seconds / 2 if is_lasting else 0.0
        return self._seconds
