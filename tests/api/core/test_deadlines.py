"""Tests of `Deadlines`, which enforces the timeouts of all requests with a single timer."""

import asyncio

import pytest

from deskraft.api.core.transport.deadlines import Deadline, Deadlines

SECONDS = 0.05


async def taking(deadlines: Deadlines, what: asyncio.Future[None]) -> str:
    """Await the future under a deadline and return "done", "late" or "cancelled"."""
    try:
        with Deadline(deadlines, asyncio.get_running_loop().time()):
            await what
    except TimeoutError:
        return "late"
    except asyncio.CancelledError:
        return "cancelled"
    return "done"


async def test_each_request_times_out_at_its_own_deadline() -> None:
    """Requests share one timer, but a later request gets its own full timeout, and a finished request leaves no entry behind."""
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
    assert loop.time() - began >= SECONDS - 0.002  # The event loop's clock has millisecond resolution.
    assert not deadlines.running


async def test_external_cancellation_is_not_reported_as_timeout() -> None:
    """A cancellation (client disconnect or node shutdown) raises `CancelledError`, even if the deadline expires at the same moment."""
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


async def test_exception_inside_deadline_propagates_unchanged() -> None:
    deadlines = Deadlines(SECONDS)
    with pytest.raises(ValueError, match="its own"), Deadline(deadlines, asyncio.get_running_loop().time()):
        raise ValueError("its own")
    assert not deadlines.running
