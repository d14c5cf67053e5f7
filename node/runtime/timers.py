"""Timer coalescing: periodic work is due at multiples of its period, so that one wake-up of the process serves all of it.

An idle node spends most of its CPU on waking up, with cold caches, and little on what it then does.
"""

from __future__ import annotations

import time


def until_next(period_seconds: float) -> float:
    """Seconds until the next multiple of the period. One that is very near is skipped: timers may fire a little early."""
    left = period_seconds - time.monotonic() % period_seconds
    return left if left > period_seconds / 10 else left + period_seconds
