"""Tests over real sockets that a peer is found at any address that works, whatever its other addresses and its name do."""

import asyncio
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, contextmanager

import pytest

from deskraft.node.transport.connection import HANDSHAKE_SECONDS
from scripts.tools.members.mesh import STRANGER, End, Net, until
from tests.name_server import NameServer

pytestmark = [pytest.mark.system, pytest.mark.linux]  # The peers have several loopback addresses.

NAME = "n2.test"
SOURCE = "127.0.0.1"  # Every connection on loopback comes from this address.
FIRST, SECOND = "127.0.0.2", "127.0.0.3"
SOON_SECONDS = HANDSHAKE_SECONDS / 2


@pytest.fixture
async def net(fast_forward: None) -> AsyncIterator[Net]:
    net = Net()
    yield net
    await net.close()


def port_of(net: Net) -> int:
    return net.addresses["n2"][1]


async def dialler(net: Net, host: str = NAME) -> End:
    return await net.end("n1", addresses={"n1": net.addresses["n1"], "n2": (host, port_of(net))})


async def peer_at(net: Net, ip: str, *, dials_in: bool = False) -> End:
    """Start n2, which advertises only its name."""
    addresses = {"n2": (ip, port_of(net))}
    if dials_in:
        addresses["n1"] = net.addresses["n1"]
    return await net.end("n2", addresses=addresses, raft=f"{NAME}:{port_of(net)}")


@contextmanager
def silent(ip: str, port: int, *, connects: bool = False) -> Iterator[None]:
    """Listen without ever answering. Unless it `connects`, the listener's queue is full, so the kernel drops new packets."""
    with ExitStack() as stack:
        stack.enter_context(socket.create_server((ip, port), backlog=64 if connects else 0))
        if not connects:
            stack.enter_context(socket.create_connection((ip, port)))
        yield


@pytest.mark.parametrize("connects", [False, True])
async def test_silent_address_does_not_hide_the_next(
    net: Net, name_server: NameServer, connects: bool
) -> None:
    name_server.ips[NAME] = [FIRST, SECOND]
    await peer_at(net, SECOND)
    with silent(FIRST, port_of(net), connects=connects):
        one = await dialler(net)
        await until(lambda: one.up, SOON_SECONDS)


async def test_refusing_node_does_not_hide_the_next_address(net: Net, name_server: NameServer) -> None:
    name_server.ips[NAME] = [FIRST, SECOND]
    (await peer_at(net, FIRST)).refuses["n1"] = STRANGER
    await peer_at(net, SECOND)
    one = await dialler(net)
    await until(lambda: one.up, SOON_SECONDS)


async def test_slower_of_two_working_addresses_does_not_replace_the_link(
    net: Net, name_server: NameServer
) -> None:
    name_server.ips[NAME] = [FIRST, SOURCE]
    two = await peer_at(net, SOURCE)
    slow = await net.proxy("n2")
    slow.bytes_per_second = 300
    async with await asyncio.start_server(slow._serve, FIRST, port_of(net)):
        one = await dialler(net)
        await asyncio.sleep(2 * HANDSHAKE_SECONDS)
        slow.cut()
    assert any(slow.answered)
    assert (one.ups, one.downs, len(two.accepted)) == (1, 0, 1)


@pytest.mark.parametrize("answer", [None, [], [SECOND]], ids=["hangs", "unknown name", "wrong address"])
async def test_address_that_passed_the_handshake_outlasts_any_look_up(
    net: Net, name_server: NameServer, answer: list[str] | None
) -> None:
    name_server.ips[NAME] = [FIRST]
    one, two = await dialler(net), await peer_at(net, FIRST)
    await until(lambda: one.up)
    name_server.ips[NAME] = answer
    await two.close()
    await asyncio.sleep(3)
    await peer_at(net, FIRST)
    await until(lambda: one.ups == 2, SOON_SECONDS)


@pytest.mark.parametrize(
    ("host", "answer"),
    [(NAME, None), (NAME, []), (NAME, [FIRST]), (FIRST, [])],
    ids=["hangs", "unknown name", "old address", "no name"],
)
async def test_moved_peer_is_found_where_it_dials_from_and_again_after_its_restart(
    net: Net, name_server: NameServer, host: str, answer: list[str] | None
) -> None:
    name_server.ips[NAME] = [FIRST]
    one, two = await dialler(net, host), await peer_at(net, FIRST)
    await until(lambda: one.up)
    name_server.ips[NAME] = answer
    await two.close()
    with silent(FIRST, port_of(net)):
        two = await peer_at(net, SOURCE, dials_in=True)
        await until(lambda: one.ups == 2, SOON_SECONDS)
        await two.close()
        await peer_at(net, SOURCE)
        await until(lambda: one.ups == 3, SOON_SECONDS)


async def test_dead_peer_is_looked_up_once_a_second_and_found_at_its_new_address(
    net: Net, name_server: NameServer
) -> None:
    name_server.ips[NAME] = [FIRST]
    one = await dialler(net)
    await asyncio.sleep(9.9)
    assert 5 <= name_server.calls[NAME] <= 10
    name_server.ips[NAME] = [SECOND]
    await peer_at(net, SECOND)
    await until(lambda: one.up)
    name_server.calls.clear()
    await asyncio.sleep(3)
    assert not name_server.calls[NAME]


async def test_late_answer_of_the_name_server_is_used(net: Net, name_server: NameServer) -> None:
    one = await dialler(net)
    await peer_at(net, FIRST)
    await asyncio.sleep(0.3)
    name_server.ips[NAME] = [FIRST]
    name_server.give_up.set()
    await until(lambda: one.up)
    assert name_server.calls[NAME] == 1


async def test_each_error_is_logged_once_in_each_outage(
    net: Net, name_server: NameServer, caplog: pytest.LogCaptureFixture
) -> None:
    refused = f"cannot connect to n2 ({NAME}:{port_of(net)} at {FIRST}): Connection refused"
    name_server.ips[NAME] = [FIRST]
    one = await dialler(net)
    await asyncio.sleep(3)
    assert caplog.messages == [refused]
    name_server.ips[NAME] = []
    await asyncio.sleep(3)
    assert caplog.text.count(f"the name of n2 ({NAME}) does not resolve") == 1
    two = await peer_at(net, FIRST)
    await until(lambda: one.up)
    await two.close()
    await asyncio.sleep(3)
    assert caplog.messages.count(refused) == 2
