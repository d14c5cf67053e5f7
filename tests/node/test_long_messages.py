"""Tests of what counts as contact: a message that is still arriving does, and a peer that does not hear the leader does not."""

from contextlib import AsyncExitStack
from dataclasses import replace

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft.arrivals import PATIENCE_SECONDS, USABLE_BYTES_PER_SECOND
from deskraft.node.raft.core import HEARTBEAT_SECONDS, Core
from deskraft.node.raft.election import ELECTION_SECONDS
from deskraft.node.raft.engine import LEADER_FALLBACK_SECONDS
from deskraft.statemachine.limits import MAX_PICTURE_BYTES
from scripts.tools.members.harness import Table, register
from scripts.tools.members.mesh import Net, Proxy, until
from scripts.tools.ports import free_port
from tests.node.support.controls import planted, with_and_without_fix

READ_SECONDS = 0.1
FROM_LEADER = [("n1", "n2"), ("n1", "n3")]
TO_LEADER = [("n2", "n1"), ("n3", "n1")]


@pytest.fixture
def table() -> Table:
    """Return a cluster that n1 leads, and whose members report whom they hear."""
    table = Table()
    for core in table.cores():
        core.set_reporter(lambda core=core: m.HealthReport(tuple(filter(core.reachable, core.others)), None))
    table.bootstrapped("n1")
    table.run(HEARTBEAT_SECONDS)
    return table


@pytest.fixture
async def net():
    net = Net()
    yield net
    await net.close()


def trickle(table: Table, routes: list[tuple[str, str]], seconds: float, bytes_per_second: int) -> None:
    """Let only the bytes of an unfinished message arrive on these routes."""
    table.cut(*routes)
    end = table.now + seconds
    while table.now < end:
        began = table.now
        table.run(READ_SECONDS)
        for sender, receiver in routes:
            table.core(receiver).bytes_arrived(sender, round(bytes_per_second * (table.now - began)), True)


def is_replaced(table: Table) -> bool:
    return table.leads("n2") or table.leads("n3")


@pytest.mark.parametrize(
    "routes", [FROM_LEADER, TO_LEADER, FROM_LEADER + TO_LEADER], ids=["from", "to", "both"]
)
def test_leader_stays_while_long_messages_arrive_on_a_usable_line(table, routes):
    term = table.core("n1").guard.term
    trickle(table, routes, 3 * PATIENCE_SECONDS, USABLE_BYTES_PER_SECOND)
    assert table.leads("n1")
    assert {core.guard.term for core in table.cores()} == {term}
    assert all(table.core(receiver).reachable(sender) for sender, receiver in routes)


@pytest.mark.slow
@pytest.mark.parametrize("routes", [FROM_LEADER, TO_LEADER], ids=["from", "to"])
@pytest.mark.parametrize("bytes_per_second", [100, 25_000])
def test_leader_whose_line_becomes_nearly_dead_is_replaced_within_ten_seconds(
    table, routes, bytes_per_second
):
    trickle(table, routes, 1.0, 100 * USABLE_BYTES_PER_SECOND)
    trickle(table, routes, 10.0, bytes_per_second)
    assert is_replaced(table)


def test_leader_is_replaced_after_an_election_timeout_once_its_bytes_stop(table):
    trickle(table, FROM_LEADER, 1.0, USABLE_BYTES_PER_SECOND)
    assert table.leads("n1")
    assert table.run(ELECTION_SECONDS[1], lambda: is_replaced(table))


@pytest.mark.slow
@pytest.mark.parametrize("is_line_clear", [True, False])
def test_patience_starts_afresh_only_when_no_message_is_unfinished(table, is_line_clear):
    for _ in range(2):
        trickle(table, FROM_LEADER, PATIENCE_SECONDS - 1, 100)
        table.heal()
        table.run(HEARTBEAT_SECONDS)
        for sender, receiver in FROM_LEADER:
            table.core(receiver).bytes_arrived(sender, 100, not is_line_clear)
    assert table.leads("n1") == is_line_clear


@pytest.mark.slow
def test_redial_starts_the_patience_afresh(table):
    """The old connection's last message stays unfinished for ever, so no read reports its end."""
    follower = table.core("n2")
    follower.bytes_arrived("n3", 100, True)
    table.cut(("n3", "n2"))
    table.run(PATIENCE_SECONDS + 1)
    follower.bytes_arrived("n3", 100, True)
    assert not follower.reachable("n3")
    follower.introduced("n3", table.core("n3").introduction())
    follower.bytes_arrived("n3", 100, True)
    assert follower.reachable("n3")


async def test_real_link_reports_whether_a_read_ends_in_the_middle_of_a_message(net):
    sender, receiver = await net.end("n1"), await net.end("n2")
    await until(lambda: "n2" in sender.up)
    reads = []
    receiver.mesh.on_bytes = lambda _peer_id, _size_bytes, is_mid_message: reads.append(is_mid_message)
    sender.send("n2", bytes(1 << 20))  # More than one read returns.
    await until(lambda: receiver.payloads("n1"))
    assert True in reads
    await until(lambda: reads[-1] is False)


def test_long_message_of_a_former_leader_does_not_delay_the_election(table):
    table.cut(*TO_LEADER)
    assert table.run(2 * LEADER_FALLBACK_SECONDS, lambda: not table.leads("n1"))
    table.run(HEARTBEAT_SECONDS)
    assert not is_replaced(table)
    trickle(table, FROM_LEADER, ELECTION_SECONDS[1], USABLE_BYTES_PER_SECOND)
    assert is_replaced(table)


@pytest.mark.slow
@pytest.mark.parametrize("sends_long_message", [False, True])
@pytest.mark.parametrize("reports", [True, False])
def test_peer_counts_for_the_quorum_unless_it_reports_that_it_does_not_hear(
    table, reports, sends_long_message
):
    if not reports:
        table.core("n2").set_reporter(lambda: None)
    table.crash("n3")
    table.cut(("n1", "n2"))
    table.run(2.0)
    trickle(table, [("n2", "n1")] if sends_long_message else [], 2.0, USABLE_BYTES_PER_SECOND)
    assert table.leads("n1") != reports


@pytest.mark.system
@with_and_without_fix
async def test_long_command_crosses_slow_sockets_without_an_election(trio, guarded):
    async with AsyncExitStack() as stack:
        for node_id, address in trio.config.nodes.items():
            proxy = await Proxy(address.raft_port, port := free_port()).start()
            stack.push_async_callback(proxy.close)
            proxy.bytes_per_second = 2 * USABLE_BYTES_PER_SECOND
            trio.config.nodes[node_id] = replace(address, bind_raft=("127.0.0.1", port))
        await trio.start()
        await trio.bootstrapped()
        await trio.final_digest()
        before = trio.leader().status()
        follower_id = min(trio.members.keys() - {before.node_id})
        with planted(guarded, Core, "bytes_arrived", lambda *_: None, None, (AssertionError, TimeoutError)):
            await trio.execute(follower_id, register("ann", "x" * MAX_PICTURE_BYTES))
            assert {member.status().term for member in trio.members.values()} == {before.term}
