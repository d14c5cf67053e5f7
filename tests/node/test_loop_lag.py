"""Tests of the event loop lag histogram."""

import asyncio
import time

from deskraft.node.runtime.loop_lag import BUCKETS_SECONDS, LoopLag


async def test_blocked_event_loop_is_recorded_as_lag() -> None:
    lag = LoopLag()
    lag.start()
    time.sleep(0.06)  # noqa: ASYNC251 - Block the event loop on purpose.
    await asyncio.sleep(0.005)
    lag.stop()
    above = sum(
        count for bound, count in zip(BUCKETS_SECONDS[1:], lag.buckets[2:], strict=True) if bound > 0.02
    )
    assert above == 1
    assert lag.total_seconds >= 0.04
    seen = sum(lag.buckets)
    await asyncio.sleep(0.03)
    assert sum(lag.buckets) == seen, "it has been stopped"


def test_event_loop_lag_is_counted_in_matching_histogram_bucket() -> None:
    lag = LoopLag()
    for late_seconds in (*BUCKETS_SECONDS, 2.0, -0.5):
        lag.observe(late_seconds)
    assert lag.buckets == [2, *[1] * len(BUCKETS_SECONDS)]


def test_long_pauses_are_counted_as_recent_stalls() -> None:
    lag = LoopLag()
    for seconds in (0.01, 0.3, 2.0):
        lag.observe(seconds)
    assert lag.recent_stalls() == 2
