"""An idle member ticks rarely, so nothing that a client waits for may depend on its next tick."""

import time

import pytest

from deskraft.node.asyncio_driver import FOLLOWER_TICK_SECONDS, IDLE_TICK_SECONDS
from deskraft.node.member import REST_PROBE_SECONDS
from deskraft.node.raft import engine
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import HEARTBEAT_SECONDS, LINK_SILENCE_SECONDS, REST_DELAY_SECONDS
from deskraft.node.raft.election import BROKEN_LINK_SECONDS, ELECTION_SECONDS, STALL_SECONDS
from deskraft.node.raft.membership import ConfigurationAt, bootstrap_configuration
from deskraft.node.runtime import keepalive
from deskraft.node.runtime.keepalive import REST_AFTER_SECONDS, SKIP_SECONDS, Keepalive
from deskraft.node.storage.disk_watch import HEARD_SECONDS, PROBE_SECONDS
from scripts.tools.members.harness import Table, register
from tests.node.support.pipeline import LEADER, Bench
from tests.node.support.trio import Trio, wait_until


@pytest.mark.parametrize("members", [1, 2, 3, 5])
def test_read_completes_without_waiting_for_tick(members: int) -> None:
    table = Table(members)
    table.bootstrapped()
    for seat in table.nodes.values():
        assert seat.alive.is_idle()
        seat.alive.read(1)
        seat.turn()
        table.flow()
        assert 1 in seat.reads


def test_leader_does_not_enter_idle_mode_while_read_awaits_quorum_confirmation() -> None:
    table = Table(5)
    leader = table.bootstrapped("n1")
    table.hold = lambda _a, _b, message: isinstance(message, m.ReadProof)
    for node_id in ("n2", "n3"):
        table.core(node_id).read(1)
    table.run(0.0)
    assert (leader.leader_reads.rounds, leader.is_idle()) == (1, False)
    table.run(0.02)
    assert (leader.leader_reads.rounds, leader.is_idle()) == (2, True)


def test_follower_is_not_idle_shortly_before_election_timeout() -> None:
    table = Table()
    table.bootstrapped("n1")
    table.isolate("n1")
    table.core("n2").peer_silent("n1")
    assert not table.core("n2").is_idle()
    assert table.run(ELECTION_SECONDS[0] - IDLE_TICK_SECONDS, lambda: not table.core("n3").is_idle())


def test_idle_tick_interval_is_consistent_with_other_timeouts() -> None:
    assert IDLE_TICK_SECONDS < FOLLOWER_TICK_SECONDS < STALL_SECONDS, "it would be taken for a pause"
    assert IDLE_TICK_SECONDS <= HEARD_SECONDS, "a hung disk would be noticed late"
    assert ELECTION_SECONDS[0] / 2 > IDLE_TICK_SECONDS + engine.APPEND_PERIOD_SECONDS
    assert ELECTION_SECONDS[0] / 2 > FOLLOWER_TICK_SECONDS, "an election would begin late"
    assert SKIP_SECONDS + IDLE_TICK_SECONDS < engine.LEADER_FALLBACK_SECONDS / 2
    assert (
        HEARTBEAT_SECONDS + REST_DELAY_SECONDS + SKIP_SECONDS + IDLE_TICK_SECONDS < LINK_SILENCE_SECONDS - 0.5
    )


def resting(bench: Bench) -> Keepalive:
    rest = Keepalive(bench.pipeline)
    rest.turned_idle(bench.now - REST_AFTER_SECONDS - 1)
    assert not rest.payload
    rest.turned_idle(bench.now)
    return rest


def test_keepalive_is_accepted_only_by_idle_follower_and_only_from_its_leader() -> None:
    bench = Bench()
    core = bench.pipeline.core
    core.link_up(LEADER)
    bench.append(2, 4, commit_index=4)
    bench.sync()
    rest, soon = resting(bench), bench.now + 0.24
    assert m.decode(rest.payload) == m.AppendEntries(1, 0, 4, 4, 1, [])
    assert not rest.is_due(soon)
    assert not rest.heard("n3", soon)
    assert not core.elections.hears_leader(soon)
    assert rest.heard(LEADER, soon)
    assert core.elections.hears_leader(soon)
    assert not rest.heard(LEADER, bench.now + SKIP_SECONDS)
    bench.pipeline.receive("n3", m.encode(m.TermNotice(2)))
    assert not rest.heard(LEADER, soon)


def test_keepalives_do_not_delay_disk_health_check_or_hide_hung_disk() -> None:
    bench = Bench(initial_configuration=ConfigurationAt(0, bootstrap_configuration({"n1": ("n1:1", "n1:2")})))
    for _ in range(10):
        bench.pass_time(0.5)
        bench.sync()
    rest, skipped = resting(bench), []
    for _ in range(30):
        bench.now += IDLE_TICK_SECONDS
        skipped.append(rest.is_due(bench.now))
        if not skipped[-1]:
            bench.pipeline.turn()
            rest.turned_idle(bench.now)
    assert skipped[:5] == [True, True, True, False, True]
    assert not any(skipped[11:]), "the tick before these has submitted the probe"
    assert bench.pipeline.silent_seconds > 2.85 - PROBE_SECONDS


@pytest.mark.system
async def test_idle_cluster_replaces_leader_that_stops_sending_keepalives(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(keepalive, "REST_AFTER_SECONDS", 0.0)
    heard, senders = Keepalive.heard, []

    def noting(self: Keepalive, peer_id: str, now: float) -> bool:
        if dealt_with := heard(self, peer_id, now):
            senders.append(peer_id)
        return dealt_with

    monkeypatch.setattr(Keepalive, "heard", noting)
    await trio.start()
    await trio.bootstrapped()
    await wait_until(lambda: len(senders) > 3, "keepalives")
    silent = senders[-1]
    # Stop the leader's processing, but leave its connections open.
    trio.members[silent]._driver.pipeline.stop()
    assert (await trio.execute(min(trio.members.keys() - {silent}), register("ann"))).ok
    trio.members[silent].stopping = True


def test_keepalives_do_not_delay_election_after_closed_connection() -> None:
    bench = Bench()
    core = bench.pipeline.core
    core.journal.promise()
    for peer_id in (LEADER, "n3"):
        core.link_up(peer_id)
    bench.append(2, 4, commit_index=4)
    bench.sync()
    rest = resting(bench)
    for _ in range(2):
        bench.now += IDLE_TICK_SECONDS
        assert rest.heard(LEADER, bench.now)
    core.peer_silent(LEADER)
    bench.pipeline.turn()
    bench.now += BROKEN_LINK_SECONDS[1]
    bench.pipeline.turn()
    assert any(isinstance(message, m.PreVote) for _, message in bench.sent)


@pytest.mark.slow
async def test_idle_follower_becomes_unready_soon_after_losing_leader(trio: Trio) -> None:
    await trio.start()
    await trio.bootstrapped()
    member = next(each for each in trio.members.values() if not each._driver.core.guard.leading)
    now = time.monotonic()
    member._driver.core.elections.leader_heard(now)
    member._probe_seconds = REST_PROBE_SECONDS
    member._read_works_at = now - 3.5
    assert member._reads_work(now)
    assert not member._reads_work(now + 1.1)
    member._read_works_at = now - 5.1
    assert not member._reads_work(now)


def test_idle_follower_does_not_tick_consensus_library(monkeypatch: pytest.MonkeyPatch) -> None:
    table = Table()
    follower = table.followers(table.bootstrapped())[0]
    table.run(0.2)
    ticks: list[float] = []
    monkeypatch.setattr(table.core(follower).guard.engine, "doTick", ticks.append)
    table.run(0.5)
    assert not ticks
