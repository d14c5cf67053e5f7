"""Shared fixtures for the client's tests."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterator

import pytest

from tests.client.fake import FakeNode, fake_node
from tests.skipped_waits import skipped_waits

__all__ = ["skipped_waits"]


@pytest.fixture
def node() -> Iterator[FakeNode]:
    """Yield a fake node whose event loop runs in a separate thread.

    `asyncio.run` cancels leftover tasks at shutdown, because a client may connect just as the node stops.
    """
    started: list[tuple[FakeNode, asyncio.AbstractEventLoop, asyncio.Event]] = []
    ready = threading.Event()

    async def serve() -> None:
        stop = asyncio.Event()
        async with fake_node() as fake:
            started.append((fake, asyncio.get_running_loop(), stop))
            ready.set()
            await stop.wait()

    thread = threading.Thread(target=lambda: asyncio.run(serve()))
    thread.start()
    assert ready.wait(10)
    fake, loop, stop = started[0]
    yield fake
    loop.call_soon_threadsafe(stop.set)
    thread.join()
