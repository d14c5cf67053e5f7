"""The client leaves a hung node early, and stays with a node that is only slow.

An attempt may last as long as the whole call here, so a call can reach a second node only if the hang was detected.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from random import Random

import pytest
import pytest_asyncio

from deskraft.client._hang_detection import HangDetector
from deskraft.client._node_selection import NodeSelection
from deskraft.client._transport import MAX_CONNECTIONS, Call, Transport
from deskraft.client._witness import Witness
from tests.client.fake import BOOKING, FakeNode, fake_node, ok, problem

BOOK = "POST /api/v1/bookings"
PROBE = "GET /livez"
CALL = Call("POST", "/api/v1/bookings", body=b"{}", key="key", token="secret")
PATIENCE_SECONDS = 30


@pytest_asyncio.fixture
async def nodes() -> AsyncIterator[list[FakeNode]]:
    async with AsyncExitStack() as stack:
        started = [await stack.enter_async_context(fake_node()) for _ in range(3)]
        for node in started:
            node.on(BOOK, ok(BOOKING, 201))
        yield started


@pytest_asyncio.fixture
async def transport(nodes: list[FakeNode]) -> AsyncIterator[Transport]:
    """A transport that tries the nodes in their order."""
    servers = NodeSelection([node.url for node in nodes], Random(1))
    assert servers.preferred == nodes[0].url
    async with Transport(servers, Random(1), attempt_seconds=PATIENCE_SECONDS) as opened:
        yield opened


def attempts(nodes: list[FakeNode]) -> list[int]:
    return [len(node.asked(BOOK)) for node in nodes]


async def test_write_leaves_hung_node_with_its_key(nodes: list[FakeNode], transport: Transport) -> None:
    nodes[0].silent = True
    for _ in range(2):
        assert (await transport.call(CALL, PATIENCE_SECONDS)).status == 201
    assert attempts(nodes) == [1, 2, 0]
    assert nodes[1].asked(BOOK)[0].headers["idempotency-key"] == "key"
    assert "authorization" not in nodes[0].asked(PROBE)[0].headers


async def test_call_passes_two_hung_nodes(nodes: list[FakeNode], transport: Transport) -> None:
    nodes[0].silent = True
    nodes[1].silent = True
    assert (await transport.call(CALL, PATIENCE_SECONDS)).server == nodes[2].url


@pytest.mark.system
async def test_hang_is_detected_with_a_full_pool(nodes: list[FakeNode], transport: Transport) -> None:
    nodes[0].silent = True
    calls = [transport.call(CALL, PATIENCE_SECONDS) for _ in range(MAX_CONNECTIONS + 10)]
    assert {answer.status for answer in await asyncio.gather(*calls)} == {201}
    assert len(nodes[0].asked(PROBE)) < 5


async def test_abandoned_write_stays_in_doubt(nodes: list[FakeNode], transport: Transport) -> None:
    nodes[0].silent = True
    nodes[1].on(BOOK, problem(403, "forbidden"))
    assert (await transport.call(CALL, PATIENCE_SECONDS)).status == 403
    assert transport.is_in_doubt(CALL)


async def test_stream_does_not_wait_for_hung_node(nodes: list[FakeNode], transport: Transport) -> None:
    nodes[0].silent = True
    async with asyncio.timeout(PATIENCE_SECONDS):
        with pytest.raises(TimeoutError):
            async with transport.opened(nodes[0].url, Call("GET", "/api/v1/events"), 2 * PATIENCE_SECONDS):
                pass


@pytest.mark.system
@pytest.mark.parametrize(
    "delays_seconds",
    [(0, 0, 0), (0.6, 0.6, 0.6), (1.8, 0.6, 0.6), (0.9, 0.3, 0.5), (1, 60, 60)],
    ids=["slow report", "slow network", "new connection on a slow network", "overload", "no other node"],
)
async def test_slow_call_is_sent_once(
    nodes: list[FakeNode], transport: Transport, delays_seconds: tuple[float, ...]
) -> None:
    for node, seconds in zip(nodes, delays_seconds, strict=True):
        node.delay_seconds = seconds
    nodes[0].work_seconds = 1.0
    await transport.call(CALL, PATIENCE_SECONDS)
    assert attempts(nodes) == [1, 0, 0]


@pytest.mark.system
async def test_steady_slow_line_is_probed_only_during_the_first_call(
    nodes: list[FakeNode], transport: Transport
) -> None:
    for node in nodes:
        node.delay_seconds = 0.6
    for _ in range(4):
        await transport.call(CALL, PATIENCE_SECONDS)
    assert all(len(node.asked(PROBE)) <= 1 for node in nodes)
    nodes[0].silent = True
    assert (await transport.call(CALL, PATIENCE_SECONDS)).server == nodes[1].url


async def test_slow_requests_on_a_fast_line_do_not_postpone_probes(
    nodes: list[FakeNode], transport: Transport
) -> None:
    nodes[0].work_seconds = 0.8
    await transport.call(CALL, PATIENCE_SECONDS)
    probes_before = len(nodes[0].asked(PROBE))
    await transport.call(CALL, PATIENCE_SECONDS)
    assert len(nodes[0].asked(PROBE)) > probes_before


@pytest.mark.parametrize("probe_round_trips", [1, 3], ids=["open connection", "new TLS connection"])
def test_later_probe_does_not_extend_the_time_that_a_silent_node_gets(probe_round_trips: int) -> None:
    url = "http://127.0.0.1:1"
    detector = HangDetector(NodeSelection([url], Random(1)))
    node = detector._nodes[url]
    node.usual_seconds = 0.6
    witness = Witness("http://127.0.0.1:2", probe_round_trips * 0.6, probe_round_trips * 0.6)
    total_seconds = node.suspect_seconds + detector._grace_seconds(url, witness)
    assert total_seconds == pytest.approx(0.2 + 4 * 0.6)


async def test_distant_node_gets_more_time(nodes: list[FakeNode], transport: Transport) -> None:
    transport.servers.measured(nodes[0].url, 600)
    nodes[0].delay_seconds = 1.2
    await transport.call(CALL, PATIENCE_SECONDS)
    assert attempts(nodes) == [1, 0, 0]


async def test_stalled_client_does_not_blame_the_node(nodes: list[FakeNode], transport: Transport) -> None:
    nodes[0].delay_seconds = 0.3
    nodes[0].work_seconds = 1.2
    nodes[1].delay_seconds = 0.02
    nodes[2].delay_seconds = 0.02
    asyncio.get_running_loop().call_later(0.4, time.sleep, 0.8)
    await transport.call(CALL, PATIENCE_SECONDS)
    assert attempts(nodes) == [1, 0, 0]


@pytest.mark.system
async def test_overloaded_client_sends_no_probes(nodes: list[FakeNode], transport: Transport) -> None:
    nodes[0].work_seconds = 0.5
    call = asyncio.create_task(transport.call(CALL, PATIENCE_SECONDS))
    while not call.done():
        time.sleep(0.3)  # noqa: ASYNC251 - Other work holds the event loop.
        await asyncio.sleep(0)
    assert call.result().status == 201
    assert not any(node.asked(PROBE) for node in nodes)
