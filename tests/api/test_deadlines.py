"""The one timer behind the time limit of all requests."""

from __future__ import annotations

import asyncio

import pytest

from deskraft.api.core.transport.deadlines import Deadline, Deadlines

SECONDS = 0.05


async def taking(deadlines: Deadlines, what: asyncio.Future[None]) -> str:
    """How it ends to wait for something."""
    try:
        with Deadline(deadlines, asyncio.get_running_loop().time()):
            await what
    except TimeoutError:
        return "late"
    except asyncio.CancelledError:
        return "cancelled"
    return "done"


async def test_each_is_ended_when_it_is_late_itself() -> None:
    """The first one is; one that ended before leaves nothing behind; one that began later has its own time, by the same timer."""
    loop = asyncio.get_running_loop()
    deadlines, never, soon = Deadlines(SECONDS), loop.create_future(), loop.create_future()
    first = loop.create_task(taking(deadlines, asyncio.shield(never)))
    quick = loop.create_task(taking(deadlines, soon))
    loop.call_later(SECONDS / 2, soon.set_result, None)
    assert await quick == "done"
    began = loop.time()
    second = loop.create_task(taking(deadlines, asyncio.shield(never)))
    assert await first == "late"
    assert not second.done()
    assert await second == "late"
    assert loop.time() - began >= SECONDS - 0.002  # the loop's clock counts whole milliseconds
    assert not deadlines._running


async def test_who_is_cancelled_by_somebody_else_is_not_late() -> None:
    """The client has gone, or the node stops: also when that comes together with the end of the time."""
    loop = asyncio.get_running_loop()
    deadlines, never = Deadlines(SECONDS), loop.create_future()
    task = loop.create_task(taking(deadlines, never))
    await asyncio.sleep(0)
    task.cancel()
    assert await task == "cancelled"
    deadline = Deadline(deadlines, loop.time())

    async def both() -> None:
        with deadline:
            current = asyncio.current_task()
            assert current is not None
            current.cancel()
            deadline.expire()
            await asyncio.sleep(0)

    with pytest.raises(asyncio.CancelledError):
        await loop.create_task(both())


async def test_a_block_that_fails_fails_as_it_would_without() -> None:
    deadlines = Deadlines(SECONDS)
    with pytest.raises(ValueError, match="its own"), Deadline(deadlines, asyncio.get_running_loop().time()):
        raise ValueError("its own")
    assert not deadlines._running
