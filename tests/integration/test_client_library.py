"""Tests of the client library against real nodes: node discovery, and killed, paused and high-latency nodes."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
import pytest_asyncio

from deskraft.client._async_client import Client
from deskraft.client.errors import NoNodeAnswers
from scripts.tools.cluster.cluster import ProcessCluster, running_cluster
from tests.speed import assert_best_of_three

PASSWORD = "a long pass phrase"
DAY = "2038-02-02"
FAR_SECONDS = 0.03


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def cluster(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[ProcessCluster]:
    """Yield a three-node cluster shared by the module. Each test must leave all three nodes running."""
    async with running_cluster(Path(tmp_path_factory.mktemp("library"))) as running:
        yield running


class Far:
    """A TCP proxy that adds latency in front of a node. `requests` counts the chunks that clients sent through the proxy."""

    def __init__(self, port: int) -> None:
        self.target_port = port
        self.requests = 0
        self.url = ""

    async def accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Relay one connection in both directions."""
        there_reader, there_writer = await asyncio.open_connection("127.0.0.1", self.target_port)
        with contextlib.suppress(ConnectionError, asyncio.CancelledError):
            await asyncio.gather(
                self._carry(reader, there_writer, counts=True),
                self._carry(there_reader, writer, counts=False),
            )

    async def _carry(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter, *, counts: bool) -> None:
        try:
            while data := await source.read(65536):
                self.requests += counts
                await asyncio.sleep(FAR_SECONDS / 2)
                sink.write(data)
                await sink.drain()
        finally:
            sink.close()


@asynccontextmanager
async def far_from(url: str) -> AsyncIterator[Far]:
    """Run a proxy that adds latency in front of the node at `url`."""
    far = Far(int(url.rpartition(":")[2]))
    server = await asyncio.start_server(far.accept, "127.0.0.1", 0)
    far.url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
    try:
        yield far
    finally:
        server.close()


async def _learned(client: Client, count: int) -> None:
    async with asyncio.timeout(20):
        while len(client.servers) < count:
            await client.spaces()
            await asyncio.sleep(0.05)


@pytest.mark.asyncio(loop_scope="module")
async def test_client_prefers_lowest_latency_node(cluster: ProcessCluster) -> None:
    """Given only a slow address, the client discovers the members, measures their latency, and stops using the slow address."""
    async with far_from(cluster.urls[0]) as far, Client(far.url) as client:
        quiet_for = 0
        async with asyncio.timeout(30):
            while quiet_for < 20:
                before = far.requests
                await client.spaces()
                quiet_for = quiet_for + 1 if far.requests == before else 0
        assert far.url in client.servers, "what was given is kept"
        assert set(cluster.urls) < set(client.servers)


@pytest.mark.asyncio(loop_scope="module")
async def test_client_fails_over_when_its_only_configured_node_is_killed(cluster: ProcessCluster) -> None:
    """After its only configured node, the leader, is killed, the client still writes exactly once and reads its own writes."""
    leader = await cluster.wait_for_leader()
    async with Client(leader.url) as client:
        await client.register("grace", PASSWORD)
        await client.login("grace", PASSWORD)
        first = await client.book_local("A1", DAY, "10:00", space="hq")
        await _learned(client, 3)
        leader.kill()
        second = await client.book_local("A2", DAY, "11:00", space="hq", key="once")
        again = await client.book_local("A2", DAY, "11:00", space="hq", key="once")
        assert second.id == again.id
        assert {each.id async for each in client.history()} == {first.id, second.id}
        assert leader.url in client.servers
    leader.start()
    await cluster.wait_until_ready()


@pytest.mark.asyncio(loop_scope="module")
async def test_call_fails_at_deadline_when_all_nodes_are_paused(cluster: ProcessCluster) -> None:
    """Paused nodes accept connections but never respond. The call fails at its deadline, and calls work again after they resume."""
    async with Client(cluster.urls, deadline_seconds=1.5) as client:

        async def seconds_until_failure():
            begun = time.monotonic()
            with pytest.raises(NoNodeAnswers):
                await client.spaces()
            seconds = time.monotonic() - begun
            assert seconds > 1.0
            return seconds

        await client.spaces()
        for node in cluster:
            node.pause()
        try:
            await assert_best_of_three(seconds_until_failure, 2.0)
        finally:
            for node in cluster:
                node.resume()
    await cluster.wait_until_ready()
    async with Client(cluster.urls[0], deadline_seconds=20) as client:
        assert await client.spaces()
