"""Measures event loop lag. Anything that blocks the loop delays consensus and every request.

A timer fires every `EVERY_SECONDS`, so any longer pause is detected. Each timer's delay is recorded in a histogram. An idle
process is sampled only every `IDLE_SECONDS`, because the timers would otherwise be most of its work.
"""

import asyncio
import time
from bisect import bisect_left
from collections import deque

from deskraft.node.runtime.timers import until_next

EVERY_SECONDS = 0.01
IDLE_SECONDS = 0.5
IDLE_CPU_SHARE = 0.05
# Notable bounds: 20 ms is the budget of a garbage collection, 50 ms the leader's heartbeat interval, 400 ms the election timeout.
BUCKETS_SECONDS = (0.001, 0.0025, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.4, 1.0)
STALL_SECONDS = 0.2
RECENT_SECONDS = 300.0


class LoopLag:
    """A histogram of event loop timer delays, measured between `start` and `stop`."""

    def __init__(self) -> None:
        # The last bucket counts delays above the largest bound.
        self.buckets = [0] * (len(BUCKETS_SECONDS) + 1)
        self.total_seconds = 0.0
        self._sampled = (0.0, 0.0)  # (loop time, process CPU time) at the last sample.
        self._stalled_at: deque[float] = deque(maxlen=int(RECENT_SECONDS / STALL_SECONDS))
        self._timer: asyncio.TimerHandle | None = None

    def start(self) -> None:
        """Start measuring the running event loop."""
        loop = asyncio.get_running_loop()
        self._expect(loop, loop.time() + EVERY_SECONDS)

    def stop(self) -> None:
        """Stop measuring and cancel the timer."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def observe(self, late_seconds: float) -> None:
        """Record how late one timer fired."""
        late_seconds = max(0.0, late_seconds)
        self.buckets[bisect_left(BUCKETS_SECONDS, late_seconds)] += 1
        self.total_seconds += late_seconds
        if late_seconds > STALL_SECONDS:
            self._stalled_at.append(time.monotonic())

    def recent_stalls(self) -> int:
        """Return how often the loop was blocked for more than STALL_SECONDS within the last RECENT_SECONDS."""
        since = time.monotonic() - RECENT_SECONDS
        return sum(at > since for at in self._stalled_at)

    def _expect(self, loop: asyncio.AbstractEventLoop, due: float) -> None:
        self._timer = loop.call_at(due, self._fire, loop, due)

    def _fire(self, loop: asyncio.AbstractEventLoop, due: float) -> None:
        now = loop.time()
        self.observe(now - due)
        (then, cpu_then), cpu = self._sampled, time.process_time()
        self._sampled = (now, cpu)
        idle = cpu - cpu_then < IDLE_CPU_SHARE * (now - then)
        self._expect(loop, now + (until_next(IDLE_SECONDS) if idle else EVERY_SECONDS))
