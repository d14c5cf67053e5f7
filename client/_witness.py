"""Finds a *witness* for the hang detector: a node whose response shows that the network works, and how slow it is."""

import asyncio
import time
from collections.abc import Callable, Coroutine, Sequence
from heapq import nlargest
from typing import NamedTuple

from deskraft.client._tasks import cancel_all

TICK_SECONDS = 0.01  # The lag of the event loop is sampled this often while a probe is in flight.
# A probe needs about this many ticks of a busy event loop, even if the node responds at once. It spends the other ticks waiting
# for the network, so their lag does not delay it.
TICKS_PER_PROBE = 5


class Witness(NamedTuple):
    """A node that has responded to a probe."""

    url: str
    elapsed_seconds: float
    line_seconds: float  # The elapsed time without the client's own delay.


class _TimedProbe:
    def __init__(self, url: str, probe: Coroutine[None, None, bool]) -> None:
        self.url = url
        self.task = asyncio.create_task(probe)
        self.elapsed_seconds = 0.0
        self._lags_seconds: list[float] = []

    @property
    def line_seconds(self) -> float:
        return self.elapsed_seconds - sum(self._lags_seconds)

    def add_tick(self, seconds: float) -> None:
        self.elapsed_seconds += seconds
        lag_seconds = max(0.0, seconds - TICK_SECONDS)
        self._lags_seconds = nlargest(TICKS_PER_PROBE, [*self._lags_seconds, lag_seconds])


async def find_witness(
    responds: Callable[[str], Coroutine[None, None, bool]], urls: Sequence[str], head_start_seconds: float
) -> Witness | None:
    """Return the first node that responds, or None if every probe fails.

    Only the first of `urls` is probed, unless it fails or uses up its head start. Then all the others are probed at once.
    """
    first, *unprobed = urls
    probes = [_TimedProbe(first, responds(first))]
    try:
        while probes or unprobed:
            if not probes or probes[0].line_seconds >= head_start_seconds:
                probes += [_TimedProbe(url, responds(url)) for url in unprobed]
                unprobed = []
            await _tick(probes)
            for probe in probes:
                if probe.task.done() and probe.task.result():
                    return Witness(probe.url, probe.elapsed_seconds, probe.line_seconds)
            probes = [probe for probe in probes if not probe.task.done()]
        return None
    finally:
        await cancel_all(probe.task for probe in probes)


async def _tick(probes: list[_TimedProbe]) -> None:
    started_at = time.monotonic()
    tasks = [probe.task for probe in probes]
    await asyncio.wait(tasks, timeout=TICK_SECONDS, return_when=asyncio.FIRST_COMPLETED)
    for probe in probes:
        probe.add_tick(time.monotonic() - started_at)
