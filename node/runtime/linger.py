"""How long a busy leader lets commands gather, so that they share an entry.

An entry costs the cluster as much CPU as some fifteen commands. A saturated node that proposes a few writes at a time spends a third of its CPU on
entries, and every request waits for that. Kafka's `linger.ms` and PostgreSQL's `commit_delay` make the same trade with a fixed time. Here the time
follows the load: it grows with the work that stands before a turn in the event loop, and is 0 while there is little.

That work is measured in CPU time, so other processes on the machine do not count as load.
"""

from __future__ import annotations

BUSY_SECONDS = 0.0002  # of work before the average turn: several requests. Below it nothing lingers
MAX_SAMPLE_SECONDS = 0.002  # so that one long step does not count as load
SMOOTHING_TURNS = 32
LINGER_FACTOR = 32
MAX_LINGER_SECONDS = 0.016


class Linger:
    """A moving average of the work before a turn."""

    def __init__(self) -> None:
        self._work_seconds = 0.0

    def seconds(self, work_seconds: float) -> float:
        """The time between two small entries, given the CPU time that the loop spent while this turn was due."""
        self._work_seconds += (min(work_seconds, MAX_SAMPLE_SECONDS) - self._work_seconds) / SMOOTHING_TURNS
        if self._work_seconds < BUSY_SECONDS:
            return 0.0
        return min(MAX_LINGER_SECONDS, LINGER_FACTOR * self._work_seconds)
