"""Guards of the cluster taken away inside simulated worlds: one function per defect, as close to the stock behaviour as the seams allow."""

from __future__ import annotations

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
from deskraft.node.raft.guards import Guard
from deskraft.node.raft.log import Entry, RaftLog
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
    """The core that has just been made."""
    assert node.core is not None
    return node.core


# H1: durability.


class _NeverSynced:
    """A file whose writes stay where the next loss of power finds them."""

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
    """Frames are written and never synced."""
    log = node.log
    rotate = log._rotate

    def rotate_and_drop(body: bytes) -> None:
        rotate(body)
        assert log._file is not None
        log._file = _NeverSynced(log._file)

    log._rotate = rotate_and_drop  # type: ignore[method-assign]  # the defect
    if log._file is not None:
        log._file = _NeverSynced(log._file)


def begun_in_place(log: SegmentedLog, name: str, frames: bytes) -> None:
    """What recovery has read is synced where it stands: a sync that has failed before has nothing to write."""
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
    """See `begun_in_place`."""
    patch.setattr(SegmentedLog, "_begin_file", begun_in_place)


def end_unknown(patch: pytest.MonkeyPatch) -> None:
    """Nobody asks whether the journal ends where it ended."""
    patch.setattr(wal, "_demand_last", lambda _marked, _scanned: None)


def vote_not_kept(node: SimNode) -> None:
    """Term and vote live in memory only: after a restart they are 0 and nobody."""
    journal = core_of(node).journal
    take_frames = journal.take_frames

    def without_votes() -> list[tuple[bytes, int]]:
        journal._operations = [operation for operation in journal._operations if operation[0] != "v"]
        return take_frames()

    journal.take_frames = without_votes  # type: ignore[method-assign]  # the defect
    journal.preamble = lambda: b""  # type: ignore[method-assign]  # the defect


def no_checksums(patch: pytest.MonkeyPatch) -> None:
    """A frame is believed by its magic number and its length alone."""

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


# H2, H11, H18: compaction and opening.


def compaction_in_place(node: SimNode) -> None:
    """After a snapshot the open segment is cleared and what is left of it is written again, as the stock journal does."""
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

    log.drop_through = rewrite  # type: ignore[method-assign]  # the defect


def damaged_dump_is_empty(patch: pytest.MonkeyPatch) -> None:
    """A dump that cannot be read is an empty state, and the journal is cleared to go with it."""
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
    """Unless the journal begins with the very two entries that the dump ends with, it is cleared."""

    def align(self: RaftLog, previous: Entry, last: Entry) -> bool:
        self.commit_index = last[1]
        if self.entries[:2] == [previous, last]:
            return True
        self.entries = [previous, last]
        return False

    patch.setattr(RaftLog, "align", align)


# Lost disks.


def lose_commit_index(patch: pytest.MonkeyPatch) -> None:
    """After a restart a member takes nothing in its journal for committed."""
    replay = RaftLog.replay.__func__  # type: ignore[attr-defined]  # the function under the class method

    def forgetful(cls: type[RaftLog], payloads: list[bytes]) -> tuple[RaftLog, list[int]]:
        journal, highest = replay(cls, payloads)
        journal.commit_index = 1
        return journal, highest

    patch.setattr(RaftLog, "replay", classmethod(forgetful))


def bootstrap_from_what_is_applied(patch: pytest.MonkeyPatch) -> None:
    """An empty disk asks the others what they have applied, and who has just restarted without a snapshot has applied nothing."""
    lose_commit_index(patch)
    patch.setattr(pipeline, "FIRST_SNAPSHOT_ENTRIES", 1 << 40)

    def awaits(self: BootstrapCheck) -> list[str]:
        configuration = self._journal.membership.configuration
        if configuration.has_cluster_id or self._journal.last_index > 1:
            return []
        others = [voter_id for voter_id in configuration.voters if voter_id != self._node_id]
        return [id_ for id_ in others if id_ not in self._present or self._introductions[id_].founding != ""]

    patch.setattr(BootstrapCheck, "awaits", awaits)


# H4, H15, H16: what a follower believes.


def matching_entries_truncated(node: SimNode) -> None:
    """A follower cuts its log behind `prevLogIdx` even when it matches, and each acknowledgement rewinds the leader."""
    guard = core_of(node).guard
    engine = guard.engine

    def strip(message: m.AppendEntries) -> tuple[int, int, list[Entry]]:
        return message.previous_index, message.previous_term, message.entries

    def acknowledge(peer_id: str, next_index: int, *, reset: bool, success: bool) -> None:
        answer = {"type": "next_node_idx", "next_node_idx": next_index, "reset": reset, "success": success}
        engine.feed(peer_id, answer)

    guard._strip = strip  # type: ignore[method-assign]  # the defect
    engine.acknowledge = acknowledge  # type: ignore[method-assign]  # the defect


def keep_what_was_fetched(patch: pytest.MonkeyPatch) -> None:
    """Only a new snapshot drops old ones: whatever was held when the newest was written stays."""

    def drop_nothing(_self: Pipeline, _held: Collection[int]) -> pipeline.Sequence:
        yield from ()

    patch.setattr(Pipeline, "_drop_unheld", drop_nothing)


def snapshot_message_commits(node: SimNode) -> None:
    """A message about a snapshot raises the commit index to the end of the follower's own log, though it compares nothing."""
    fetcher: SnapshotFetcher = node.fetcher
    on_offer = fetcher.on_offer

    def believing(core: Core, peer_id: str, message: m.SnapshotOffer) -> None:
        if message.term >= core.guard.term:
            stock = {"type": "append_entries", "term": message.term, "commit_index": message.index}
            core.guard.engine.feed(peer_id, stock | {"serialized": None})
        on_offer(core, peer_id, message)

    fetcher.on_offer = believing  # type: ignore[method-assign]  # the defect


def commit_index_believed_whole(node: SimNode) -> None:
    """The leader's commit index holds for the follower's log as far as it goes, not only for what the message compared."""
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

    guard.on_append_entries = on_append_entries  # type: ignore[method-assign]  # the defect
    engine.feed = feeding  # type: ignore[method-assign]  # the defect


# H3, H5, H6: what a leader believes and what leaves.


def effects_before_sync(node: SimNode) -> None:
    """Nothing waits for the disk."""
    node.ungated = True


def reads_without_index(node: SimNode) -> None:
    """Every member answers reads from what it has applied."""
    core = core_of(node)

    def tick(self: PendingReads, *_: object) -> None:
        self.done.extend((token, core.applied_index) for token in self._waiting)
        self._waiting.clear()

    core.reads.tick = tick.__get__(core.reads)  # type: ignore[method-assign]  # the defect


def leader_reads_unproven(node: SimNode) -> None:
    """Who believes that it leads answers from its own commit index without asking anybody."""
    core = core_of(node)
    core.leader_reads.request = lambda on_index, own_term_applied, now: on_index(  # type: ignore[method-assign]  # the defect
        core.guard.commit_index if core.guard.leading else -1
    )


def fresh_leader_reads(node: SimNode) -> None:
    """A leader returns its commit index before it has applied an entry of its own term."""
    core = core_of(node)
    core.own_term_applied = lambda: core.guard.leading  # type: ignore[method-assign]  # the defect


def reads_by_commit_index(patch: pytest.MonkeyPatch) -> None:
    """A read index leaves out what followers may have committed by themselves."""
    patch.setattr(Guard, "read_index", Guard.commit_index)


def any_pair_commits(node: SimNode) -> None:
    """A follower commits what it and the leader hold, however many voters there are."""
    core = core_of(node)
    core.guard._commits_with = lambda _peer_id: core.state.version > 1


def rows_not_compared(node: SimNode) -> None:
    """Members do not walk their states."""
    core_of(node).consistency._freeze = lambda index: None  # type: ignore[method-assign]  # the defect


# H7, H8: commands.


class _Raises(State):
    """A rule that raises for something that a client can cause, when part of the entry has been carried out."""

    def _decide(self, envelope: Envelope, entry: AppliedEntry) -> Outcome:
        outcome = super()._decide(envelope, entry)
        if outcome.code == "seat-taken":
            raise KeyError(outcome.code)
        return outcome


def rule_raises(node: SimNode) -> None:
    """A method that raises is logged and called again at the next tick, with what it had changed already."""
    core = core_of(node)
    core.state.__class__ = _Raises
    apply_committed = core._apply_committed

    def tried_again() -> None:
        try:
            apply_committed()
        except Exception:  # noqa: BLE001 - the stock behaviour: whatever it is, it is tried again
            return

    core._apply_committed = tried_again  # type: ignore[method-assign]  # the defect


def request_ids_restart(node: SimNode) -> None:
    """Request numbers begin again at 1 with every start of a member."""
    core = core_of(node)
    execute = core.execute
    numbers = itertools.count(1)

    def renumbered(request_id: int, envelope: bytes, timeout_seconds: float, account: str = "") -> bool:
        number = next(numbers)
        node.results[number] = node.results.pop(request_id)
        decoded = decode_envelope(msgspec.Raw(envelope))
        again = encode_envelope(msgspec.structs.replace(decoded, request_id=number))
        return execute(number, again, timeout_seconds, account)

    core.execute = renumbered  # type: ignore[method-assign]  # the defect


# The state machine inside a cluster.


def blind_occupancy(node: SimNode) -> None:
    """No member sees that a seat is taken."""
    occupancy = core_of(node).state.occupancy

    class Blind(type(occupancy)):  # type: ignore[misc]  # whatever class it is
        __slots__ = ()

        def claim(self, days: SeatDays, start_cell: int, end_cell: int) -> bool:
            for day, mask in day_masks(start_cell, end_cell):
                days[day] = days.get(day, 0) | mask
            self.changes += 1
            return True

    occupancy.__class__ = Blind


def expiry_by_wall_clock(node: SimNode) -> None:
    """Keys and sessions end by the clock of the member that looks, not by the time in the log."""
    core = core_of(node)
    state = core.state
    expire = state.expire

    def by_own_clock() -> None:
        log_ms, state.now_ms = state.now_ms, core._wall_ms() + KEEP_MS_IN_WORLDS - 2_000
        expire()
        state.now_ms = log_ms

    state.expire = by_own_clock  # type: ignore[method-assign]  # the defect


# What the simulated clients ask for; the mutation above lets their keys live 2 s.
KEEP_MS_IN_WORLDS = 86_400_000


def stamps_by_own_clock(node: SimNode) -> None:
    """A leader stamps entries by its own clock, however wrong, and leads with it."""
    core = core_of(node)
    core.clock.now_ms = core._wall_ms  # type: ignore[method-assign]  # the defect
    core.clock.is_outlier = lambda: False  # type: ignore[method-assign]  # the defect


def feed_left_out(patch: pytest.MonkeyPatch) -> None:
    """Snapshots and checksums hold nothing of the feed."""
    empty = EventLog().view()
    patch.setattr(EventLog, "view", lambda _feed: empty)


# Upgrades.


def rule_without_a_gate(patch: pytest.MonkeyPatch) -> None:
    """The tree offers nothing instead of a taken seat, whatever the version: the last release does."""
    patch.setattr(Finder, "find", lambda *_: ())


def command_too_early(patch: pytest.MonkeyPatch) -> None:
    """A new command is proposed and carried out before every member knows it."""
    for module in (clients, state):
        patch.setattr(module, "needed", lambda _, version: version)


def field_dropped(patch: pytest.MonkeyPatch) -> None:
    """A new field is set before the version that it came with: what is written then does not have it, and a restart loses it."""
    patch.setattr(upgrades, "NEWS", ("AccountStatus.staff_of",))


def snapshot_too_new(patch: pytest.MonkeyPatch) -> None:
    """Snapshots have the fields of the newest program, whatever the cluster's version."""
    patch.setattr(codec, "lags", lambda _: False)


# Disks that are slow, or answer no more.


def disk_not_watched(patch: pytest.MonkeyPatch) -> None:
    """No call is ever found to have lasted too long."""
    patch.setattr(DiskWatch, "tick", lambda *_: None)


def no_reserve(patch: pytest.MonkeyPatch) -> None:
    """Whatever the members say of their disks, everything is taken."""
    patch.setattr(Reserves, "suffice", lambda *_: True)


def gate_unbounded(patch: pytest.MonkeyPatch) -> None:
    """A member goes on taking things in, whatever waits for its disk."""
    patch.setattr(DiskWatch, "is_congested", lambda *_: False)


def apply_unsynced(node: SimNode) -> None:
    """What is committed is applied, though a single voter may still lose it."""
    core = core_of(node)
    apply = core._apply_committed

    def at_once() -> None:
        core.durable_index = core.journal.last_index
        apply()

    core._apply_committed = at_once  # type: ignore[method-assign]  # the defect


# Links.


def frames_not_numbered(patch: pytest.MonkeyPatch) -> None:
    """The MAC of a frame covers its payload alone."""

    def mac(self: Any, payload: bytes) -> bytes:
        return handshake.keyed_mac(self._key, payload)[:16]

    patch.setattr(handshake._FrameKey, "mac", mac)
