"""Clock faults: a wall clock that is offset or jumps.

Only one member's clock is skewed at a time, because the median of the clocks is only guaranteed to be right while a majority is
(docs/operating/runbook.md, "A clock is wrong"). No member goes down: a member with a wrong clock keeps serving, and transfers
leadership if it was the leader.
"""

import asyncio
import math
import time

from scripts.tools.chaos.faults.nemesis import Nemesis

LEAST_SECONDS, MOST_SECONDS = 1.0, 3 * 86_400.0


def _amount(nemesis: Nemesis) -> float:
    """Return a random clock offset in seconds, ahead or behind, distributed log-uniformly from one second to three days."""
    size = math.exp(nemesis.rng.uniform(math.log(LEAST_SECONDS), math.log(MOST_SECONDS)))
    return size if nemesis.rng.random() < 0.5 else -size


async def skew(nemesis: Nemesis, seconds: float) -> None:
    """Offset a member's clock for `seconds`, either constantly or with repeated jumps, then jump it back to the correct time."""
    if any(injected.kind == "skew" and not injected.ended for injected in nemesis.faults):
        return
    node = nemesis.victim()
    until = time.monotonic() + seconds
    jumps = nemesis.rng.random() < 0.5
    with nemesis.injecting("skew", node.id, down=False):
        try:
            while (left := until - time.monotonic()) > 0:
                nemesis.testbed.set_clock(node.id, _amount(nemesis))
                await asyncio.sleep(min(left, nemesis.rng.uniform(0.05, 0.7)) if jumps else left)
        finally:
            nemesis.testbed.set_clock(node.id, 0.0)
