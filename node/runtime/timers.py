"""Timer coalescing: periodic work is scheduled at multiples of its period, so that one wake-up of the process serves all timers.

An idle node spends most of its CPU time on waking up with cold caches, not on the work itself.
"""

import time


def until_next(period_seconds: float) -> float:
    """Return the seconds until the next multiple of the period. A very near multiple is skipped, because timers may fire early."""
    left = period_seconds - time.monotonic() % period_seconds
    return left if left > period_seconds / 10 else left + period_seconds
