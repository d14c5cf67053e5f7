"""One account's burst of writes is spread over iterations of the event loop."""

import asyncio
from collections import Counter

from deskraft.api.core.transport.write_slices import WriteSlices
from deskraft.node.replica import OverloadedError


async def burst(requests):
    """Start handlers for (account, seconds of CPU) together. Returns the loop iteration of each, or None where it was refused."""
    now, iteration = 0.0, 0
    slices = WriteSlices(lambda: now)

    async def handle(account, seconds):
        nonlocal now
        try:
            if not slices.admits(account):
                await slices.wait(account, lambda: 2.1 - now)
        except OverloadedError:
            return None
        now += seconds
        return iteration

    handlers = asyncio.gather(*(handle(*request) for request in requests))
    while not handlers.done():
        await asyncio.sleep(0)
        iteration += 1
    assert not slices._waiting
    return handlers.result()


async def test_costly_handlers_start_a_few_at_a_time_and_others_do_not_wait():
    *costly, other = await burst([("eve", 0.003)] * 200 + [("ann", 0.003)])
    assert None not in costly
    assert max(Counter(costly).values()) == 4
    assert other == costly[0]


async def test_cheap_handlers_start_together():
    assert len(set(await burst([("program", 0.00004)] * 100))) == 1


async def test_a_request_that_waited_too_long_is_refused():
    iterations = await burst([("eve", 0.1)] * 200)
    assert 200 - iterations.count(None) == 12
