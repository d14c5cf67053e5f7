"""Tests of running members that return from an outage or get a new address."""

import asyncio

import pytest

from deskraft.node import member as member_module
from deskraft.node.raft import log_budget
from deskraft.node.raft.backlog_throttle import BacklogThrottle
from deskraft.node.raft.cluster_clock import FRESH_SECONDS
from deskraft.node.raft.membership import Change
from deskraft.node.replica import UnavailableError
from scripts.tools.members.harness import register
from scripts.tools.ports import free_port
from tests.node.support.trio import BOUND_SECONDS, Trio, wait_until


@pytest.mark.system
async def test_member_that_is_catching_up_refuses_requests_instead_of_holding_them(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(member_module, "RETURN_LAG_ENTRIES", 20)
    await trio.start()
    await trio.bootstrapped()
    await trio.final_digest()
    await trio.stop("n3")
    for number in range(30):
        last = await trio.execute("n1", register(f"user{number}"))
    with monkeypatch.context() as backlog_withheld:
        backlog_withheld.setattr(BacklogThrottle, "admitted", lambda *_: 0)
        await trio.start("n3")
        member = trio.members["n3"]
        # The first read begins before the member has any news from its peers.
        for _ in range(2):
            with pytest.raises(UnavailableError, match="entries behind"):
                await member.read_index(BOUND_SECONDS)
        with pytest.raises(UnavailableError, match="entries behind"):
            await member.wait_until_applied(last.index, BOUND_SECONDS)
        with pytest.raises(UnavailableError, match="entries behind"):
            await member.execute(
                register("early"),
                scope="x",
                key=None,
                fingerprint=b"",
                session_id="",
                timeout_seconds=BOUND_SECONDS,
            )
    await wait_until(lambda: member.not_ready_because() is None, "the member has caught up")
    assert await member.read_index(BOUND_SECONDS) >= last.index
    assert "early" not in trio.users("n3")


async def test_member_knows_the_time_only_once_it_has_heard_a_majority(trio: Trio) -> None:
    await trio.start("n1")
    member = trio.members["n1"]
    await asyncio.sleep(1)
    assert not member.knows_time()
    await trio.start("n2")
    await wait_until(member.knows_time, "a majority's clocks")
    await trio.stop("n2")
    await asyncio.sleep(FRESH_SECONDS + 1)
    assert member.knows_time()


@pytest.mark.slow
async def test_moved_member_is_dialled_at_its_address_in_the_log(trio: Trio) -> None:
    await trio.start()
    await trio.bootstrapped()
    await trio.stop("n3")
    await trio.execute("n1", register("ann"))
    dialled = asyncio.Event()

    def accept(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        dialled.set()
        writer.close()

    port = free_port()
    async with await asyncio.start_server(accept, "127.0.0.1", port):
        for change in (Change("remove", "n3"), Change("add", "n3", f"127.0.0.1:{port}", "127.0.0.1:2")):
            await trio.members["n1"].change_members(change, BOUND_SECONDS)
        await wait_until(dialled.is_set, "a founder dials the new address")


@pytest.mark.slow
async def test_snapshots_keep_the_replay_at_a_restart_short(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(log_budget, "MIN_REPLAY_BUDGET", 40)
    await trio.start()
    await trio.bootstrapped()
    for number in range(60):
        await trio.execute("n1", register(f"user{number}"))
    member = trio.members["n1"]
    # Each entry has one command, so twenty entries use up the budget.
    await wait_until(
        lambda: member.applied_index - member.statistics().snapshot_index < 20, "a recent snapshot"
    )
    assert member.statistics().snapshots_written <= 5


@pytest.mark.slow
async def test_every_member_writes_the_postponed_snapshot_without_another_write(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(log_budget, "MIN_REPLAY_BUDGET", 40)
    monkeypatch.setattr(log_budget, "BURST_STEP_WORK", 1)
    await trio.start()
    await trio.bootstrapped()
    for number in range(30):
        await trio.execute("n1", register(f"user{number}"))
    recent_index = trio.members["n1"].applied_index - 20
    await wait_until(
        lambda: all(member.statistics().snapshot_index > recent_index for member in trio.members.values()),
        "a recent snapshot on every member",
    )
