"""Tests that the readers of a large response share one copy of it."""

import asyncio
import os
import socket
import tracemalloc
from contextlib import ExitStack

import pytest

from deskraft.api.app import SERVICES
from deskraft.api.core.transport import large_responses
from deskraft.statemachine.spaces.spaces.store import SpaceStore
from tests.api.support.events import wait_until

PATH = "/api/v1/spaces/hq/picture"
PIXEL = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=="
MIB = 1 << 20


@pytest.fixture
async def chunks(node, monkeypatch):
    """Return the chunks of a floor picture of 4 MiB, which a test may replace."""
    answer = await node.put(
        "/api/v1/admin/spaces/hq/picture", {"content": PIXEL, "units": 16}, await node.admin()
    )
    assert answer.status == 204
    parts = [os.urandom(MIB) for _ in range(4)]
    monkeypatch.setattr(SpaceStore, "chunks_of", lambda *_: parts)
    return parts


async def slow_reader(node, stack):
    """Request the picture, and read only the start of the response."""
    loop, line = asyncio.get_running_loop(), stack.enter_context(socket.socket())
    line.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16_384)
    line.setblocking(False)
    await loop.sock_connect(line, (node.client.host, node.client.port))
    await loop.sock_sendall(line, f"GET {PATH} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode())
    assert await loop.sock_recv(line, 12) == b"HTTP/1.1 200"


def bodies(node):
    return node.client.app[SERVICES].large_responses._bodies


async def test_slow_readers_of_a_picture_share_one_copy_which_is_freed_when_they_leave(node, chunks):
    with ExitStack() as stack:
        tracemalloc.start()
        stack.callback(tracemalloc.stop)
        for _ in range(20):
            await slow_reader(node, stack)
        assert tracemalloc.get_traced_memory()[0] < 12 * MIB
        assert [len(body.readers) for body in bodies(node)] == [20]
    await wait_until(lambda: not bodies(node))


async def test_large_response_arrives_whole_with_its_headers(node, chunks):
    for _ in range(2):  # The second request reuses the connection.
        answer = await node.get(PATH)
        assert await answer.read() == b"".join(chunks)
        assert (answer.content_length, answer.content_type) == (4 * MIB, "image/png")
    assert (await node.client.head(PATH)).content_length == 4 * MIB
    assert (await node.get(PATH, If_None_Match=answer.headers["ETag"])).status == 304


async def test_readers_of_the_largest_body_are_cut_off_when_different_bodies_exceed_the_limit(
    node, chunks, monkeypatch
):
    monkeypatch.setattr(large_responses, "MAX_SENDING_BYTES", 8 * MIB)
    with ExitStack() as stack:
        await slow_reader(node, stack)
        (largest,) = bodies(node)
        chunks.pop()
        await slow_reader(node, stack)
        chunks.reverse()  # A different body of the same length is not shared.
        assert await (await node.get(PATH)).read() == b"".join(chunks)
        await wait_until(
            lambda: not largest.readers and [len(body.data) for body in bodies(node)] == [3 * MIB]
        )
