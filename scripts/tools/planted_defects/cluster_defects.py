"""Planted defects for simulated clusters, one per function. Defects of the Raft library mimic its stock behaviour closely."""

import itertools
from collections.abc import Collection
from typing import Any

import msgspec
import pytest

from deskraft.node import pipeline
from deskraft.node.pipeline import Pipeline
from deskraft.node.raft import messages as m
from deskraft.node.raft.bootstrap import BootstrapCheck
from deskraft.node.raft.core import Core
from deskraft.node.raft.disk_reserves import Reserves
from deskraft.node.raft.election import Elections
from deskraft.node.raft.guards import Guard
from deskraft.node.raft.log import Entry, RaftLog
from deskraft.node.raft.membership_changes import MembershipChanges
from deskraft.node.raft.read_index import PendingReads
from deskraft.node.snapshot_transfer import SnapshotFetcher
from deskraft.node.storage import data_directory, wal
from deskraft.node.storage.disk import Disk, File
from deskraft.node.storage.disk_watch import DiskWatch
from deskraft.node.storage.snapshot_files import CorruptSnapshotError
from deskraft.node.storage.wal import SegmentedLog
from deskraft.node.transport import handshake
from deskraft.statemachine import state
from deskraft.statemachine.booking.bookings.alternatives import Finder
from deskraft.statemachine.event_log import EventLog
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope, decode_envelope, encode_envelope
from deskraft.statemachine.snapshot import codec
from deskraft.statemachine.state import State
from deskraft.statemachine.store.occupancy import SeatDays, day_masks
from deskraft.statemachine.store.tables import ApplyContext as AppliedEntry
from deskraft.statemachine.versions import VERSIONS
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.nemesis import upgrades
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.workloads import clients


def core_of(node: SimNode) -> Core:
    """Return the core of a running member."""
    assert node.core is not None
    return node.core


# Durability.


class _NeverSynced:
    """A file wrapper that never syncs, so a power cut can lose its writes."""

    def __init__(self, file: File) -> None:
        self._file = file

    def write(self, data: bytes, offset_bytes: int) -> None:
        self._file.write(data, offset_bytes)

    write_durably = write

    def sync(self) -> None:
        pass

    def close(self) -> None:
        self._file.close()


def journal_never_synced(node: SimNode) -> None:
    """Plant a defect: WAL frames are written but never synced."""
    log = node.log
    rotate = log._rotate

    def rotate_and_drop(body: bytes) -> None:
        rotate(body)
        assert log._file is not None
        log._file = _NeverSynced(log._file)

    log._rotate = rotate_and_drop  # type: ignore[method-assign]  # plants the defect
    if log._file is not None:
        log._file = _NeverSynced(log._file)


def begun_in_place(log: SegmentedLog, name: str, frames: bytes) -> None:
    """Reuse and sync a recovered WAL segment instead of rewriting it. This defect leaves data unwritten after a failed fsync."""
    if name not in log._disk.names():
        _begin_file(log, name, frames)
        return
    log._file = log._disk.open(name)
    log._file.write_durably(bytes(log.torn_bytes), len(frames))
    log._file.sync()
    log._disk.sync_directory()
    log._offset = len(frames)


_begin_file = SegmentedLog._begin_file


def recovered_in_place(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: recovery syncs the last WAL segment in place instead of copying it to a new file."""
    patch.setattr(SegmentedLog, "_begin_file", begun_in_place)


def end_unknown(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: recovery does not check that the last WAL segment still exists."""
    patch.setattr(wal, "_demand_last", lambda _marked, _scanned: None)


def vote_not_kept(node: SimNode) -> None:
    """Plant a defect: the term and the vote are not persisted, so a restart resets them."""
    journal = core_of(node).journal
    take_frames = journal.take_frames

    def without_votes() -> list[tuple[bytes, int]]:
        journal._operations = [operation for operation in journal._operations if operation[0] != "v"]
        return take_frames()

    journal.take_frames = without_votes  # type: ignore[method-assign]  # plants the defect
    journal.preamble = lambda: b""  # type: ignore[method-assign]  # plants the defect


def no_checksums(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: WAL frames are validated only by magic number and length, not by checksum."""

    def header_at(data: bytes, offset: int) -> tuple[int, int, int] | None:
        raw = data[offset + 1 : offset + 1 + wal.HEADER_BYTES]
        if len(raw) < wal.HEADER_BYTES:
            return None
        magic, sequence, length, payload_crc, _ = wal._HEADER.unpack(raw)
        return (sequence, length, payload_crc) if magic == wal._MAGIC else None

    def frame_at(data: bytes, offset: int) -> tuple[int, bytes] | None:
        if (header := header_at(data, offset)) is None:
            return None
        sequence, length, _ = header
        end = offset + wal.frame_size_bytes(length)
        body = b"".join(data[at + 1 : at + wal.SECTOR_BYTES] for at in range(offset, end, wal.SECTOR_BYTES))
        return sequence, body[wal.HEADER_BYTES :][:length]

    patch.setattr(wal, "_header_at", header_at)
    patch.setattr(wal, "_frame_at", frame_at)


# Compaction and recovery.


def compaction_in_place(node: SimNode) -> None:
    """Plant a defect: after a snapshot, the open WAL segment is zeroed and rewritten in place, as in the library's own journal."""
    log, disk = node.log, node.disk

    def rewrite(index: int) -> None:
        frames = wal.scan_segment("", disk.read(log._segments[-1].name), None, is_last=True)
        first = frames.next_sequence - len(frames.payloads)
        _, highest = RaftLog.replay(frames.payloads[:1])
        while len(frames.payloads) > 1 and highest[0] <= index:
            del frames.payloads[0]
            first += 1
            _, highest = RaftLog.replay(frames.payloads[:1])
        file = disk.open(log._segments[-1].name)
        file.write(bytes(log._offset), 0)
        log._offset = 0
        for number, payload in enumerate(frames.payloads):
            frame = wal.encode_frame(first + number, payload)
            file.write(frame, log._offset)
            log._offset += len(frame)

    log.drop_through = rewrite  # type: ignore[method-assign]  # plants the defect


def damaged_dump_is_empty(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a member with a corrupt snapshot starts with an empty state and an empty log."""
    open_storage = data_directory.open_storage

    def lenient(
        disk: Disk,
        identity: data_directory.DiskIdentity,
        segment_bytes: int = Settings.segment_bytes,
        *,
        versions: range = VERSIONS,
    ) -> data_directory.Opened:
        try:
            return open_storage(disk, identity, segment_bytes, versions=versions)
        except CorruptSnapshotError:
            log = SegmentedLog(disk, segment_bytes)
            log.recover()
            journal = RaftLog()
            journal.base = identity.birth
            return data_directory.Opened(log, journal, None, State())

    patch.setattr(data_directory, "open_storage", lenient)


def disagreement_clears_journal(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: recovery discards the log unless it starts with exactly the last two entries of the snapshot."""

    def align(self: RaftLog, previous: Entry, last: Entry) -> bool:
        self.commit_index = last[1]
        if self.entries[:2] == [previous, last]:
            return True
        self.entries = [previous, last]
        return False

    patch.setattr(RaftLog, "align", align)


# Defects that surface when disks are lost.


def lose_commit_index(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a restart resets the commit index to 1."""
    replay = RaftLog.replay.__func__  # type: ignore[attr-defined]  # unwrap the classmethod

    def forgetful(cls: type[RaftLog], payloads: list[bytes]) -> tuple[RaftLog, list[int]]:
        journal, highest = replay(cls, payloads)
        journal.commit_index = 1
        return journal, highest

    patch.setattr(RaftLog, "replay", classmethod(forgetful))


def bootstrap_from_what_is_applied(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a member with an empty disk decides to bootstrap from its peers' applied state, not from their logs.

    A peer that has just restarted without a snapshot has applied nothing, so it also appears empty.
    """
    lose_commit_index(patch)
    patch.setattr(pipeline, "FIRST_SNAPSHOT_ENTRIES", 1 << 40)

    def awaits(self: BootstrapCheck) -> list[str]:
        configuration = self._journal.membership.configuration
        if configuration.has_cluster_id or self._journal.last_index > 1:
            return []
        others = [voter_id for voter_id in configuration.voters if voter_id != self._node_id]
        return [id_ for id_ in others if id_ not in self._present or self._introductions[id_].founding != ""]

    patch.setattr(BootstrapCheck, "awaits", awaits)


# How followers handle the leader's messages.


def matching_entries_truncated(node: SimNode) -> None:
    """Plant a defect: a follower truncates even matching entries after `prevLogIdx`, and each ack rewinds the leader's next index."""
    guard = core_of(node).guard
    engine = guard.engine

    def strip(message: m.AppendEntries) -> tuple[int, int, list[Entry]]:
        return message.previous_index, message.previous_term, message.entries

    def acknowledge(peer_id: str, next_index: int, *, reset: bool, success: bool) -> None:
        answer = {"type": "next_node_idx", "next_node_idx": next_index, "reset": reset, "success": success}
        engine.feed(peer_id, answer)

    guard._strip = strip  # type: ignore[method-assign]  # plants the defect
    engine.acknowledge = acknowledge  # type: ignore[method-assign]  # plants the defect


def keep_what_was_fetched(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: an old snapshot that a follower was fetching is not deleted until another snapshot is written."""

    def drop_nothing(_self: Pipeline, _held: Collection[int]) -> pipeline.Sequence:
        yield from ()

    patch.setattr(Pipeline, "_drop_unheld", drop_nothing)


def snapshot_message_commits(node: SimNode) -> None:
    """Plant a defect: a snapshot offer advances the follower's commit index over entries that were not matched with the leader."""
    fetcher: SnapshotFetcher = node.fetcher
    on_offer = fetcher.on_offer

    def believing(core: Core, peer_id: str, message: m.SnapshotOffer) -> None:
        if message.term >= core.guard.term:
            stock = {"type": "append_entries", "term": message.term, "commit_index": message.index}
            core.guard.engine.feed(peer_id, stock | {"serialized": None})
        on_offer(core, peer_id, message)

    fetcher.on_offer = believing  # type: ignore[method-assign]  # plants the defect


def commit_index_believed_whole(node: SimNode) -> None:
    """Plant a defect: a follower applies the leader's commit index to its whole log, not only to the entries that were matched."""
    guard = core_of(node).guard
    engine = guard.engine
    receive, feed = guard.on_append_entries, engine.feed
    announced = [0]

    def on_append_entries(peer_id: str, message: m.AppendEntries) -> bool:
        announced[0] = message.commit_index
        return receive(peer_id, message)

    def feeding(peer_id: str | None, message: dict[str, Any]) -> None:
        if message["type"] == "append_entries" and message["commit_index"]:
            message["commit_index"] = announced[0]
        feed(peer_id, message)

    guard.on_append_entries = on_append_entries  # type: ignore[method-assign]  # plants the defect
    engine.feed = feeding  # type: ignore[method-assign]  # plants the defect


# Acknowledgements, reads and commits.


def effects_before_sync(node: SimNode) -> None:
    """Plant a defect: messages and responses are sent before the WAL is synced."""
    node.ungated = True


def reads_without_index(node: SimNode) -> None:
    """Plant a defect: every member serves reads from its local state without obtaining a read index."""
    core = core_of(node)

    def tick(self: PendingReads, *_: object) -> None:
        self.done.extend((token, core.applied_index) for token in self._waiting)
        self._waiting.clear()

    core.reads.tick = tick.__get__(core.reads)  # type: ignore[method-assign]  # plants the defect


def leader_reads_unproven(node: SimNode) -> None:
    """Plant a defect: a leader serves reads at its commit index without confirming its leadership with a quorum."""
    core = core_of(node)
    core.leader_reads.request = lambda on_index, own_term_applied, now: on_index(  # type: ignore[method-assign]  # plants the defect
        core.guard.commit_index if core.guard.leading else -1
    )


def fresh_leader_reads(node: SimNode) -> None:
    """Plant a defect: a new leader returns a read index before it has applied an entry of its own term."""
    core = core_of(node)
    core.own_term_applied = lambda: core.guard.leading  # type: ignore[method-assign]  # plants the defect


def reads_by_commit_index(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: the read index is the leader's commit index, although followers may already have committed later entries."""
    patch.setattr(Guard, "read_index", Guard.commit_index)


def any_pair_commits(node: SimNode) -> None:
    """Plant a defect: a follower commits an entry once it and the leader have it, even if two voters are not a majority."""
    core = core_of(node)
    core.guard._commits_with = lambda _peer_id: core.state.version > 1


def rows_not_compared(node: SimNode) -> None:
    """Plant a defect: members skip the consistency check that compares their full states."""
    core_of(node).consistency._freeze = lambda index: None  # type: ignore[method-assign]  # plants the defect


# Elections among distant members.


def late_pre_votes_ignored(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: each round of pre-votes discards the answers to all earlier rounds, as in 0.9.0."""
    tick = Elections.tick

    def tick_and_discard(self: Elections, now: float) -> None:
        tick(self, now)
        self._asked_at = {number: at for number, at in self._asked_at.items() if number == self._round}

    patch.setattr(Elections, "tick", tick_and_discard)


def yields_forever(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: every request of a higher-ranked candidate withdraws the member's pre-vote, even if that rival cannot win."""
    patch.setattr(Elections, "_yield_to_rival", lambda self, _now: self._asked_at.clear())


def steps_down_early(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a leader steps down after a silence that one lost packet can cause."""
    patch.setattr("deskraft.node.raft.engine.LEADER_FALLBACK_SECONDS", 0.5)


def arriving_bytes_ignored(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: only complete messages count as contact."""
    patch.setattr(Core, "bytes_arrived", lambda *_: None)


def deaf_peers_counted(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a peer counts for the leader's quorum although it reports that it does not hear the leader."""
    patch.setattr(Core, "_count_towards_quorum", lambda self, peer_id: self.guard.heard_from(peer_id))


def founded_by_a_minority(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: the first leader registers the disks that it sees, however few they are."""
    patch.setattr(MembershipChanges, "_has_majority_with_entries", lambda _self, _configuration: True)


# Command handling.


class _Raises(State):
    """A defective state machine that raises on a client error ("seat-taken") after part of the log entry has been applied."""

    def _decide(self, envelope: Envelope, entry: AppliedEntry) -> Outcome:
        outcome = super()._decide(envelope, entry)
        if outcome.code == "seat-taken":
            raise KeyError(outcome.code)
        return outcome


def rule_raises(node: SimNode) -> None:
    """Plant a defect: an entry that raises while being applied is retried at every tick, and its partial changes remain."""
    core = core_of(node)
    core.state.__class__ = _Raises
    apply_committed = core._apply_committed

    def tried_again() -> None:
        try:
            apply_committed()
        except Exception:  # noqa: BLE001 - like the stock library, retry after any exception
            return

    core._apply_committed = tried_again  # type: ignore[method-assign]  # plants the defect


def request_ids_restart(node: SimNode) -> None:
    """Plant a defect: request ids restart at 1 whenever a member starts."""
    core = core_of(node)
    execute = core.execute
    numbers = itertools.count(1)

    def renumbered(request_id: int, envelope: bytes, timeout_seconds: float, account: str = "") -> bool:
        number = next(numbers)
        node.results[number] = node.results.pop(request_id)
        decoded = decode_envelope(msgspec.Raw(envelope))
        again = encode_envelope(msgspec.structs.replace(decoded, request_id=number))
        return execute(number, again, timeout_seconds, account)

    core.execute = renumbered  # type: ignore[method-assign]  # plants the defect


# State machine defects in a simulated cluster.


def blind_occupancy(node: SimNode) -> None:
    """Plant a defect: seats are booked without checking whether they are taken."""
    occupancy = core_of(node).state.occupancy

    class Blind(type(occupancy)):  # type: ignore[misc]  # the base class is dynamic
        __slots__ = ()

        def claim(self, days: SeatDays, start_cell: int, end_cell: int) -> bool:
            for day, mask in day_masks(start_cell, end_cell):
                days[day] = days.get(day, 0) | mask
            self.changes += 1
            return True

    occupancy.__class__ = Blind


def expiry_by_wall_clock(node: SimNode) -> None:
    """Plant a defect: idempotency keys and sessions expire by each member's wall clock instead of log time."""
    core = core_of(node)
    state = core.state
    expire = state.expire

    def by_own_clock() -> None:
        log_ms, state.now_ms = state.now_ms, core._wall_ms() + KEEP_MS_IN_WORLDS - 2_000
        expire()
        state.now_ms = log_ms

    state.expire = by_own_clock  # type: ignore[method-assign]  # plants the defect


# The idempotency key lifetime that simulated clients request; `expiry_by_wall_clock` shortens it to 2 s.
KEEP_MS_IN_WORLDS = 86_400_000


def stamps_by_own_clock(node: SimNode) -> None:
    """Plant a defect: a leader timestamps entries with its own clock, and keeps leading however skewed that clock is."""
    core = core_of(node)
    core.clock.now_ms = core._wall_ms  # type: ignore[method-assign]  # plants the defect
    core.clock.is_outlier = lambda: False  # type: ignore[method-assign]  # plants the defect


def feed_left_out(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: snapshots and state checksums omit the event feed."""
    empty = EventLog().view()
    patch.setattr(EventLog, "view", lambda _feed: empty)


# Defects that surface during rolling upgrades.


def rule_without_a_gate(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a rule changes without a version gate. Unlike the last release, it suggests no alternatives to a taken seat."""
    patch.setattr(Finder, "find", lambda *_: ())


def command_too_early(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a new command type is proposed and applied before every member supports it."""
    for module in (clients, state):
        patch.setattr(module, "needed", lambda _, version: version)


def field_dropped(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a new field is set before the cluster version that persists it, so a restart loses the value."""
    patch.setattr(upgrades, "NEWS", tuple(name for name in upgrades.NEWS if name != "SetStaff"))


def snapshot_too_new(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: snapshots are written in the newest format, regardless of the cluster version."""
    patch.setattr(codec, "lags", lambda _: False)


# Slow, hung and full disks.


def disk_not_watched(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: the disk watchdog never detects a hung disk call."""
    patch.setattr(DiskWatch, "tick", lambda *_: None)


def no_reserve(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: all commands are accepted even when members report that their disks are nearly full."""
    patch.setattr(Reserves, "suffice", lambda *_: True)


def hold_back_unbounded(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a member applies no backpressure, however much work is waiting for its disk."""
    patch.setattr(DiskWatch, "is_congested", lambda *_: False)


def apply_unsynced(node: SimNode) -> None:
    """Plant a defect: a single voter applies committed entries before they are synced to its disk."""
    core = core_of(node)
    apply = core._apply_committed

    def at_once() -> None:
        core.durable_index = core.journal.last_index
        apply()

    core._apply_committed = at_once  # type: ignore[method-assign]  # plants the defect


# Peer connections.


def frames_not_numbered(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a peer frame's MAC covers only the payload, not the frame counter."""

    def mac(self: Any, payload: bytes) -> bytes:
        return handshake.keyed_mac(self._key, payload)[:16]

    patch.setattr(handshake._FrameKey, "mac", mac)
