"""An uncaught exception in the node's own callback stops the member. Exceptions in protocol handlers or third-party callbacks do not."""

import asyncio
from collections.abc import Callable

import pytest

from deskraft.node.runtime import uncaught_exceptions
from deskraft.node.runtime.uncaught_exceptions import fail_on_uncaught, raise_from_task


def _dies() -> None:
    raise ValueError("dead")


async def _dies_later() -> None:
    _dies()


async def test_uncaught_exception_in_own_callback_or_task_stops_member(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """The test covers a plain callback, a timer, a thread-safe callback and a task that is never awaited."""
    found: list[BaseException] = []
    loop = asyncio.get_running_loop()
    fail_on_uncaught(loop, found.append)
    monkeypatch.setattr(uncaught_exceptions, "OWN", "tests.node.test_uncaught")
    ways: list[Callable[[], object]] = [
        lambda: loop.call_soon(_dies),
        lambda: loop.call_later(0.0, _dies),
        lambda: loop.call_soon_threadsafe(_dies),
        lambda: loop.create_task(_dies_later()).add_done_callback(raise_from_task),
    ]
    for number, way in enumerate(ways, 1):
        way()
        async with asyncio.timeout(5.0):
            while len(found) < number:  # noqa: ASYNC110 - Poll, because there is no event to wait on.
                await asyncio.sleep(0)
    monkeypatch.setattr(uncaught_exceptions, "OWN", "deskraft.node.")
    logged: list[object] = []
    monkeypatch.setattr(loop, "default_exception_handler", logged.append, raising=False)
    loop.call_soon(_dies)
    await asyncio.sleep(0.01)
    assert len(found) == len(ways)


async def test_exception_while_handling_received_bytes_does_not_stop_member(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """An exception in `data_received` closes only that connection."""
    found: list[BaseException] = []
    loop = asyncio.get_running_loop()
    fail_on_uncaught(loop, found.append)
    monkeypatch.setattr(uncaught_exceptions, "OWN", "tests.node.test_uncaught")

    class Fragile(asyncio.Protocol):
        def data_received(self, data: bytes) -> None:
            _dies()

    server = await loop.create_server(Fragile, "127.0.0.1", 0)
    reader, writer = await asyncio.open_connection(*server.sockets[0].getsockname()[:2])
    writer.write(b"x")
    assert await reader.read() == b""
    writer.close()
    server.close()
    assert not found
