"""An erased user's data is also removed from disk. The tests cover whole members on real directories, and individual components."""

import random
from collections.abc import AsyncIterator
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from deskraft.node.raft import erased_entries, proposer
from deskraft.node.raft.erased_entries import SETTLED_MS, settled_ms
from deskraft.node.raft.log import RaftLog
from deskraft.node.storage import erasure
from deskraft.node.storage.erasure import PURGE_AFTER_MS, ErasureTracker
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import EraseAccount
from deskraft.statemachine.delivery.notifications.model import SetNotifications
from deskraft.statemachine.protocol import Command, encode_batch
from deskraft.statemachine.state import State
from scripts.tools.members.harness import Table
from scripts.tools.members.virtual import EPOCH_MS
from scripts.tools.simulator.disk import SimDisk
from tests.node.support.stepped_clusters import execute_ok
from tests.node.support.trio import Trio, wait_until

TRACES = (b"Walburga", b"walburga", b"argon2-of-her", b"wally@example.org", b"s-wal")


def forgotten_in(folder: Path) -> bool:
    """Return whether the data directory contains a marker file that records a completed purge of erased users."""
    return any(folder.glob("forgotten-*"))


def traces(folder: Path) -> set[tuple[str, bytes]]:
    """Return (file name, byte string) for each of the test user's `TRACES` that a file in the data directory still contains."""
    found = set()
    for path in folder.iterdir():
        try:
            data = path.read_bytes()
        except FileNotFoundError:  # The member may delete the file during the scan.
            continue
        # Each journal sector starts with a marker byte that may split a string, so also search with the markers removed.
        words = b"".join(data[at + 1 : at + 512] for at in range(0, len(data), 512))
        found |= {(path.name, trace) for trace in TRACES if trace in data or trace in words}
    return found


@pytest.fixture
async def trio(fast_forward: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Trio]:
    """Yield three members that purge erased data within a second instead of after half an hour."""
    for module in (erased_entries, proposer):
        monkeypatch.setattr(module, "SETTLED_MS", 50)
    monkeypatch.setattr(erasure, "PURGE_AFTER_MS", 200)
    monkeypatch.setattr(erasure, "FORGOTTEN_WITHIN_MS", 400)
    trio = Trio(tmp_path)
    yield trio
    await trio.stop()


@pytest.mark.system
async def test_erased_user_leaves_no_trace_in_any_file(trio: Trio) -> None:
    """Idle members purge their journals and old snapshots, and a member that was down purges its files before it reports ready."""

    async def as_walburga(command: Command, session_id: str = "s-wal") -> None:
        outcome = await trio.members["n1"].execute(
            command,
            scope="u-17" if session_id else "login:walburga",
            key=type(command).__name__,
            fingerprint=b"f",
            session_id=session_id,
            timeout_seconds=10.0,
        )
        assert outcome.ok

    await trio.start()
    await trio.bootstrapped()
    await as_walburga(RegisterUser("u-17", "Walburga", "walburga", "argon2-of-her"), session_id="")
    await as_walburga(OpenSession("s-wal", "u-17", "argon2-of-her", "", 10**10), session_id="")
    await as_walburga(SetNotifications("wally@example.org", "ru", (), 0))
    await trio.equal()
    for member in trio.members.values():
        while await member.write_snapshot(10.0) < member.applied_index:
            pass  # The call returned the older bootstrap snapshot, so request another.
    await trio.stop("n3")
    for node_id in ("n1", "n2", "n3"):
        kinds = {name.partition("-")[0] for name, _ in traces(trio.folder / node_id)}
        assert kinds == {"journal", "snapshot"}, "the search finds what is there"
    await as_walburga(EraseAccount("argon2-of-her"))
    for node_id in ("n1", "n2"):
        folder = trio.folder / node_id
        await wait_until(partial(forgotten_in, folder), f"{node_id} has forgotten somebody")
        assert not traces(folder)
    assert traces(trio.folder / "n3")
    overdue_ms = trio.members["n1"].state.accounts.erased_at_ms[-1] + erasure.FORGOTTEN_WITHIN_MS
    await wait_until(lambda: trio.members["n1"].now_ms() > overdue_ms, "the erasure is overdue on n3")
    await trio.start("n3")
    await wait_until(lambda: trio.members["n3"].not_ready_because() is None, "n3 is ready")
    assert not traces(trio.folder / "n3")
    assert (await trio.execute("n3", RegisterUser("u-18", "bob", "bob", "hash"))).ok
    await trio.stop()
    await trio.start()
    await wait_until(trio.leader, "a leader")
    await trio.members["n3"].read_index(10.0)
    assert set(trio.users("n3")) == {"root", "u-17", "u-18"}


@pytest.mark.system
def test_idle_leader_appends_two_entries_so_next_snapshot_omits_erased_user() -> None:
    """A snapshot includes its last two log entries. An idle leader appends two, once, so that a snapshot can exclude the erased
    user's data.
    """
    table = Table()
    leader = table.bootstrapped("n1")
    execute_ok(table, leader, 2, RegisterUser("ann", "ann", "ann", "hash-ann"))
    execute_ok(table, leader, 3, OpenSession("s-ann", "ann", "hash-ann", "", 10**10))
    execute_ok(table, leader, 4, EraseAccount("hash-ann"), "ann")
    erased_at = leader.applied_index
    table.run(5.0)
    assert leader.applied_index == erased_at
    table.now += SETTLED_MS / 1000
    table.run(5.0)
    assert {core.applied_index for core in table.cores()} == {erased_at + 2}
    assert settled_ms(leader.journal, leader.state, leader.applied_index) >= EPOCH_MS
    table.run(20.0)
    assert {core.applied_index for core in table.cores()} == {erased_at + 2}


def test_data_of_frequently_erased_users_is_purged_from_disk_in_batches() -> None:
    """One erasure per minute for a day causes about one snapshot per half hour, and no purge becomes overdue."""
    disk = SimDisk(random.Random(1))
    state = State()
    now_ms = EPOCH_MS
    written = 0
    kept = ErasureTracker(disk)
    for _ in range(24 * 60):
        now_ms += 60_000
        state.accounts.erased_at_ms.append(now_ms)
        journal = RaftLog()
        for index in (2, 3):
            journal.add(b"\0" + encode_batch(now_ms, []), index, 1)
        core = cast(
            "Any",
            SimpleNamespace(
                state=state, journal=journal, applied_index=3, now_ms=lambda now_ms=now_ms: now_ms
            ),
        )
        if kept.is_due(core):
            written += 1
            kept.forgotten(settled_ms(journal, state, 3))
            assert not kept.is_due(core)
            assert ErasureTracker(disk).through_ms == kept.through_ms == now_ms - SETTLED_MS
        assert not kept.is_overdue(core)
    assert 40 < written <= 24 * 3_600_000 // (PURGE_AFTER_MS - SETTLED_MS)
