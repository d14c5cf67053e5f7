"""Runs concurrent requests so that none outlives its caller. One that did could reopen the connections of a closed client."""

from collections.abc import Coroutine, Iterable
lazy import asyncio


async def gather_or_cancel[T](calls: Iterable[Coroutine[None, None, T]]) -> list[T]:
    """Return the results in order. Unlike `asyncio.gather`, end the other calls before raising the first error."""
    tasks = [asyncio.create_task(call) for call in calls]
    try:
        return await asyncio.gather(*tasks)
    finally:
        await cancel_all(tasks)


async def cancel_all(tasks: Iterable[asyncio.Task[object]]) -> None:
    """Cancel the unfinished tasks, and wait until they have ended."""
    unfinished = [task for task in tasks if not task.done()]
    for task in unfinished:
        task.cancel()
    await asyncio.gather(*unfinished, return_exceptions=True)
