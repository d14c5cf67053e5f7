"""Shared fixtures for the client's tests."""

import asyncio
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.client.fake import SPACE, FakeNode, cluster, fake_node, ok, tokens
from tests.client.support.samples import DAY
from tests.client.support.shell import Shell


@pytest.fixture
def node() -> Iterator[FakeNode]:
    """Yield a fake node that is the only one of its cluster."""
    with node_in_thread() as fake:
        yield fake


@pytest.fixture
def trio(node: FakeNode) -> Iterator[list[FakeNode]]:
    """Yield a healthy cluster of three fake nodes. The first is `node`, and leads."""
    with node_in_thread() as second, node_in_thread() as third:
        fakes = [node, second, third]
        apis = [fake.url.removeprefix("http://") for fake in fakes]
        for number, fake in enumerate(fakes, start=1):
            fake.on("GET /api/v1/cluster", ok(cluster(f"n{number}", apis)))
        yield fakes


@contextmanager
def node_in_thread() -> Iterator[FakeNode]:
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
    try:
        yield fake
    finally:
        loop.call_soon_threadsafe(stop.set)
        thread.join()


@pytest.fixture
def shell(tmp_path: Path, node: FakeNode) -> Shell:
    """Return a CLI runner connected to the fake node, which serves one space and accepts any login."""
    node.on("POST /api/v1/auth/login", tokens("one"))
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("GET /api/v1/spaces/hq", ok(SPACE))
    node.on("GET /api/v1/spaces/hq/availability", ok(DAY))
    return Shell(tmp_path, node.url)


@pytest.fixture
def deskraft(shell: Shell) -> Shell:
    """Return a CLI runner logged in as the administrator."""
    assert shell("login", "admin").exit_code == 0
    return shell
