"""Scripted scenarios for defects that random simulation rarely finds or cannot produce.

Each scenario must pass with `guarded=True`, and must raise with `guarded=False`, which disables the safeguard under test.
Similar scenarios live in the ordinary test suite; the table of controls lists them as `Elsewhere`.
"""

import os
import pickle
import random
import subprocess
import sys
from pathlib import Path
from typing import Any

import pysyncobj.syncobj as library
import pytest

from deskraft.node.errors import StorageError
from deskraft.node.raft import core as core_module
from deskraft.node.raft import digest_check as digests_module
from deskraft.node.raft import guards as guard_module
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import ConfigurationAt, bootstrap_configuration
from deskraft.node.storage import data_directory, snapshot_files, wal
from deskraft.node.storage.disk import Disk
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotReceiver, SnapshotWriter
from deskraft.node.storage.wal import SegmentedLog
from deskraft.statemachine.accounts.registration import rules as registration
from deskraft.statemachine.accounts.sessions import rules as sessions
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS, encode_batch
from deskraft.statemachine.state import State
from deskraft.statemachine.store import idempotency
from scripts.tools.members.harness import Table, register
from scripts.tools.members.virtual import EPOCH_MS
from scripts.tools.model.builders import MONTH_MS, World
from scripts.tools.planted_defects import cluster_defects
from scripts.tools.planted_defects.registry import DamageError
from scripts.tools.planted_defects.rules import ClockRunsBack
from scripts.tools.simulator.disk import SimDisk

SEGMENT_BYTES = 32 << 10
STORM_MESSAGES = 1_000  # This many messages without a clock step count as a flood.
STOCK_FALLBACK_SECONDS = 30.0
STOCK_BATCH_BYTES = 1 << 16


def demand(promise: bool, damage: str) -> None:
    """Raise DamageError with the message `damage` unless `promise` is true."""
    if not promise:
        raise DamageError(damage)


# Lost commands.


def a_lost_command_ends(guarded: bool, _patch: pytest.MonkeyPatch) -> None:
    """Check that a request completes or fails in time when its forwarded command is lost and the leader crashes."""
    table = Table()
    leader = table.bootstrapped()
    one = table.followers(leader)[0]
    requests = table.core(one).requests
    if not guarded:
        requests._clear_attempts = lambda: None  # type: ignore[method-assign]  # plants the defect
        requests.expire = lambda now: None  # type: ignore[method-assign]  # plants the defect
    table.hold = lambda _a, _b, message: isinstance(message, m.Forward)
    node = table.nodes[one]
    node.execute(50, register("ann"), 2.0)
    table.run(0.1)
    table.hold = lambda _a, _b, _message: False
    table.crash(leader.node_id)
    table.run(5.0)
    demand(50 in node.answers or 50 in node.failures, "the caller never hears of its command")


# Code execution through pickle.

struck: list[str] = []


def strike(name: str) -> tuple[int, tuple[bytes]]:
    """Record that a malicious pickle ran, and return a plausible (method, arguments) pair, as a real exploit would."""
    struck.append(name)
    return 0, (b"",)


class _Malice:
    def __reduce__(self) -> tuple[object, tuple[str]]:
        return strike, ("struck",)


class _Pickle:
    """The Raft library's stock codec, in which an entry's payload is a pickled (method, arguments) pair."""

    @staticmethod
    def loads(data: bytes) -> Any:
        return pickle.loads(data)

    dumps = staticmethod(pickle.dumps)


def a_hostile_entry_runs_nothing(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a follower executes no code when a compromised leader sends it an entry with a pickle payload."""
    table = Table()
    leader = table.bootstrapped()
    one = table.followers(leader)[0]
    if not guarded:
        patch.setattr(library, "pickle", _Pickle)
        patch.setattr(guard_module, "_check_entries", lambda _message: None)
    struck.clear()
    core = table.core(one)
    index, term = core.journal.last_index, core.journal.last_term
    bomb = b"\x00" + pickle.dumps(_Malice())
    message = m.AppendEntries(term, 10_000, index + 1, index, term, [(bomb, index + 1, term)])
    core.receive(leader.node_id, message)
    core.tick()
    demand(not struck, "an entry ran code of its sender's choice")


# Elections.


def a_cut_off_leader_gives_up(guarded: bool, _patch: pytest.MonkeyPatch) -> None:
    """Check that a leader partitioned from the majority steps down within two seconds (CheckQuorum)."""
    table = Table(5)
    leader = table.bootstrapped()
    if not guarded:
        leader.guard.engine._SyncObj__conf.leaderFallbackTimeout = STOCK_FALLBACK_SECONDS
    table.isolate(leader.node_id, table.followers(leader)[0])
    table.run(2.0)
    demand(leader.role != "leader", "a second leader, two seconds after it lost its majority")


# Snapshot and WAL recovery.

IDENTITY = data_directory.DiskIdentity(
    1,
    "desks",
    "n1",
    "1" * 32,
    ConfigurationAt(
        0, bootstrap_configuration({id_: (f"{id_}:7000", f"{id_}:8000") for id_ in ("n1", "n2", "n3")})
    ),
)


def _filled(disk: Disk, last: int) -> data_directory.Opened:
    opened = data_directory.open_storage(disk, IDENTITY, SEGMENT_BYTES)
    opened.journal.setCurrentTerm(1, "n1")
    for index in range(2, last + 1):
        opened.journal.add(b"\x00" + f"command {index} ".encode().ljust(200, b"."), index, 1)
        for payload, max_index in opened.journal.take_frames():
            opened.log.append([payload], max_index, opened.journal.preamble())
    return opened


def _snapshot(disk: Disk, opened: data_directory.Opened, index: int) -> bytes:
    world = World()
    while world.state.index < index:
        world.batch()
    entries = opened.journal
    head = SnapshotHead(entries.entry_at(index - 1), entries.entry_at(index), IDENTITY.birth)
    writer = SnapshotWriter(disk, head, world.state.freeze())
    writer.write_all()
    return disk.read(writer.publish())


def a_damaged_install_is_no_success(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a snapshot corrupted in transit is rejected, not installed and acknowledged."""
    source = SimDisk(random.Random(1))
    content = bytearray(_snapshot(source, _filled(source, 60), 50))
    content[len(content) // 2] ^= 1
    name = snapshot_files.snapshot_name(50)
    receiver = SnapshotReceiver(SimDisk(random.Random(2)), name, len(content))
    receiver.write(0, bytes(content))
    if not guarded:
        load = snapshot_files.load
        head, _ = load(source, name)

        def swallowed(disk: Disk, name: str, suffix: str = "", **_: range) -> tuple[SnapshotHead, State]:
            """Mimic the Raft library's bare `except`: return an empty state if the snapshot is corrupt."""
            try:
                return load(disk, name, suffix)
            except snapshot_files.CorruptSnapshotError:
                return head, State()

        patch.setattr(snapshot_files, "load", swallowed)
    try:
        _, state = receiver.publish()
    except snapshot_files.CorruptSnapshotError:
        return
    demand(bool(state.accounts.users), "a damaged snapshot was installed as an empty state, and acknowledged")


def a_journal_without_its_snapshot_stops(guarded: bool, _patch: pytest.MonkeyPatch) -> None:
    """Check that a member with a trimmed log but no snapshot refuses to start, instead of starting from an empty state."""
    disk = SimDisk(random.Random(1))
    opened = _filled(disk, 300)
    opened.log.drop_through(200)
    if guarded:
        try:
            opened = data_directory.open_storage(disk, IDENTITY, SEGMENT_BYTES)
        except StorageError:
            return
    else:
        log = SegmentedLog(disk, SEGMENT_BYTES)
        journal, _ = RaftLog.replay([payload for _, payload in log.recover()])
        opened = opened._replace(journal=journal, state=State())
    held = opened.journal.last_index - opened.journal.first_index + 1 + opened.state.index
    demand(held >= 300, f"started with {held} of 300 entries")


# Large log entries.


def no_entry_is_split(guarded: bool, _patch: pytest.MonkeyPatch) -> None:
    """Check that an entry above the Raft library's default batch size is replicated; the library's chunking would corrupt it."""
    table = Table(segment_bytes=wal.SEGMENT_BYTES)
    leader = table.bootstrapped()
    if not guarded:
        for core in table.cores():
            core.guard.engine._SyncObj__conf.appendEntriesBatchSizeBytes = STOCK_BATCH_BYTES
    # With the stock batch size, the library splits the entry, and an assertion fails before any chunk is sent.
    table.execute(leader.node_id, 50, register("ann", "x" * STOCK_BATCH_BYTES))
    table.run(1.0)
    demand(table.agreed(), "a large entry does not reach everybody")


# Committing entries that were not matched against the leader's log.


def a_tail_nobody_compared_stays_uncommitted(guarded: bool, _patch: pytest.MonkeyPatch) -> None:
    """Check that a follower commits only the entries that the leader's AppendEntries has matched.

    The follower has ten uncommitted entries, and the next leader's first message covers only three of them. Random simulation
    misses this case: the library normally sends its whole log tail in one message, so the commit index rarely exceeds the
    message's last entry. It can happen when a message is cut at the 4 MiB limit.
    """
    table = Table()
    node = table.nodes["n2"]
    if not guarded:
        cluster_defects.commit_index_believed_whole(node)  # type: ignore[arg-type]  # only `node.core` is used
    stale = [(b"\x00" + encode_batch(0, []), index, 1) for index in range(2, 12)]
    core = node.alive
    core.receive("n1", m.AppendEntries(1, 1, 1, 1, 0, stale))
    core.receive("n3", m.AppendEntries(3, 1, 11, 1, 0, stale[:3]))
    demand(core.guard.commit_index <= 4, f"committed through {core.guard.commit_index}, compared through 4")


# Followers that need a snapshot.


def a_lagging_member_costs_little(guarded: bool, _patch: pytest.MonkeyPatch) -> None:
    """Check that the leader does not flood a follower that needs a snapshot while no snapshot is ready."""
    table = Table()
    leader = table.bootstrapped()
    away, other = table.followers(leader)
    table.crash(away)
    for number in range(20):
        table.execute(other, 100 + number, register(f"user{number}"))
    leader.journal.trim_to(leader.journal.last_index - 2)
    if not guarded:
        _send_not_yet(table, leader)
    table.restart(away)
    table.run(1.0)


def _send_not_yet(table: Table, leader: Core) -> None:
    """Restore the Raft library's stock behaviour of sending "snapshot not ready" messages in a busy loop."""
    guard = leader.guard
    outgoing = guard._outgoing_append
    result: list[float] = []

    def not_yet(peer_id: str, message: dict[str, Any]) -> None:
        if "serialized" not in message:
            outgoing(peer_id, message)
            return
        result.append(table.now)
        demand(result.count(table.now) < STORM_MESSAGES, f"{STORM_MESSAGES} messages in one moment")

    guard._outgoing_append = not_yet  # type: ignore[method-assign]  # plants the defect


# Invariant 1 (determinism): results must not depend on set iteration order.

_DIGEST = """
from scripts.tools.planted_defects.rules import digest_of_a_crowd
print(digest_of_a_crowd({broken}))
"""


def members_walk_in_one_order(guarded: bool, _patch: pytest.MonkeyPatch) -> None:
    """Check that two processes with different string hash seeds compute the same digest from the same log."""
    digests = set()
    for hash_seed in ("1", "2"):
        environment = os.environ | {"PYTHONHASHSEED": hash_seed}
        program = _DIGEST.format(broken=not guarded)
        command = [sys.executable, "-c", program]
        root = Path(__file__).parents[3]
        done = subprocess.run(command, env=environment, cwd=root, capture_output=True, text=True, check=True)
        digests.add(done.stdout)
    demand(len(digests) == 1, "two members with one log have two digests")


# Invariant 6: limits on the size of the state.

LIMIT = 3
_NO_LIMIT = 10**9


def keys_are_limited(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that the number of idempotency keys stored per user is limited."""
    patch.setattr(idempotency, "MAX_KEYS_PER_SCOPE", LIMIT if guarded else _NO_LIMIT)
    world = World()
    for number in range(LIMIT + 1):
        command = world.booking("b1", slots=0)
        world.do(command, scope="ann", session="s-ann", key=f"k{number}", keep_ms=KEEP_CLIENT_KEY_MS)
    demand(
        len(world.state.idempotency.keys_by_scope["ann"]) <= LIMIT,
        f"more than {LIMIT} keys of one person are kept",
    )


def sessions_are_limited(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that the number of open sessions per user is limited."""
    patch.setattr(sessions, "MAX_SESSIONS_PER_USER", LIMIT if guarded else _NO_LIMIT)
    world = World()
    for number in range(LIMIT + 1):
        world.do(OpenSession(f"t{number}", "ann", "hash-ann", "", MONTH_MS), scope="login:ann")
    demand(
        len(world.state.accounts.sessions_by_user["ann"]) <= LIMIT,
        f"more than {LIMIT} sessions of one person live",
    )


def users_are_limited(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that the number of registered users is limited."""
    patch.setattr(registration, "MAX_USERS", LIMIT if guarded else _NO_LIMIT)
    world = World()
    for number in range(LIMIT + 1):
        world.do(register(f"user{number}"), scope=f"login:user{number}")
    demand(len(world.state.accounts.users) <= LIMIT, f"more than {LIMIT} people are registered")


# Invariant 7: members compare state digests to detect divergence.


def a_member_gone_astray_stops(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a member stops when its state digest differs from the majority's."""
    for module in (core_module, digests_module):
        patch.setattr(module, "CHECKPOINT_EVERY", 8)
    table = Table()
    table.bootstrapped("n1")
    if not guarded:
        for core in table.cores():
            core.digests._compare = lambda index, reported: None  # type: ignore[method-assign]  # plants the defect
    table.core("n3").state.digest = bytes(16)
    for number in range(8):
        table.nodes["n1"].execute(200 + number, register(f"user{number}"), 5.0)
        table.run(0.3)
    table.run(2.0)
    demand(table.nodes["n3"].core is None, "a member with another state than the majority's goes on")


def log_time_never_runs_back(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that log time does not go backwards when an entry has an earlier timestamp than the previous entry."""
    state = State() if guarded else ClockRunsBack()
    state.apply(2, encode_batch(EPOCH_MS + 60_000, []))
    state.apply(3, encode_batch(EPOCH_MS, []))
    demand(state.now_ms == EPOCH_MS + 60_000, "log time ran back")
