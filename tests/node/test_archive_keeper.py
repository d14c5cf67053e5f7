"""Tests of `ArchiveKeeper` with a full or failing disk, damaged segment files and interrupted transfers."""

import random
from collections.abc import Iterator
from types import SimpleNamespace
from typing import cast

import pytest

from deskraft.node.archive import segments
from deskraft.node.archive.keeper import PATROL_SECONDS, ArchiveKeeper
from deskraft.node.pipeline import Pipeline
from deskraft.node.raft.core import Core
from deskraft.node.raft.messages import ArchiveChunk, ArchiveWant, Message
from deskraft.node.sequences import OnThread, Sequence
from deskraft.node.storage.disk_space import DiskSpace
from deskraft.statemachine.archive.rows import LOST_ROW, decode_facts
from deskraft.statemachine.archive.sweep import erase_archived
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from scripts.tools.model.builders import DAY_MS, SEATS, World
from scripts.tools.simulator.disk import LARGE_DISK_BYTES, SimDisk
from scripts.tools.small_limits import limited
from tests.statemachine.support.accounts import renew_admin_session

FIRST, LAST = segments.name_of(0), segments.name_of(1)
CHUNK_BYTES = 50


@pytest.fixture(autouse=True)
def small() -> Iterator[None]:
    with limited(
        {
            "deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": 4,
            "deskraft.node.archive.transfer.MIN_ARCHIVE_CHUNK_BYTES": CHUNK_BYTES,
            "deskraft.node.archive.transfer.MAX_ARCHIVE_CHUNK_BYTES": CHUNK_BYTES,
        }
    ):
        yield


class Member:
    """A fake node that hosts an `ArchiveKeeper` in virtual time.

    The archive starts with one pending row per character of `ids`. Errors that would stop a real node are raised to the test.
    """

    def __init__(self, ids: str = "abcdef", **peers: Member) -> None:
        self.world, self.disk, self.now = World(), SimDisk(random.Random(0)), 0.0
        self.archive = self.world.state.archive
        self.peers = peers
        self.lines: list[str] = []
        self.sent: list[Message] = []
        self.received: list[int] = []  # The byte offsets of the received chunks.
        self.cut_at = -1  # The request for the chunk at this byte offset is dropped.
        self._running: list[Sequence] = []
        self.disk_space = DiskSpace(self.disk, 1 << 10, lambda: self.now, self.alarm)
        core = cast(
            "Core", SimpleNamespace(state=self.world.state, linked=peers, reachable=bool, applied_index=0)
        )
        self.keeper = ArchiveKeeper(
            self, self.disk, self.disk_space, lambda: core, self._send, lambda: self.now
        )
        self.pipeline = cast("Pipeline", SimpleNamespace(archive=self.keeper, core=core))
        for name, seat in zip(ids, SEATS, strict=False):
            self.world.booked(name, seat)
        self.world.now_ms += 9 * DAY_MS
        self.world.batch()

    def run(self, sequence: Sequence) -> None:
        self._running.append(sequence)

    def note(self, message: str) -> None:
        self.lines.append(message)

    def alarm(self, message: str) -> None:
        self.lines.append(message)

    def _send(self, peer_id: str, message: Message) -> None:
        if not isinstance(message, ArchiveWant):
            self.sent.append(message)
        elif message.offset_bytes != self.cut_at:
            peer = self.peers[peer_id]
            Pipeline._dispatch(peer.pipeline, "requester", message)
            peer.work()
            chunk = peer.sent.pop()
            assert isinstance(chunk, ArchiveChunk)
            self.received.append(chunk.offset_bytes)
            self.keeper.fetcher.on_chunk(peer_id, chunk)

    def work(self) -> None:
        self._running = [each for each in self._running if _until_a_pause(each)]

    def wait(self, seconds: float = 3 * PATROL_SECONDS) -> None:
        for _ in range(int(seconds * 2)):
            self.now += 0.5
            self.disk_space.note(self.disk_space.measure())
            self.keeper.tick(self.world.now_ms)
            self.work()

    def store(self) -> Member:
        """Write the pending archive rows to disk, as a node does before a snapshot."""

        def sequence() -> Sequence:
            yield from self.keeper.store(self.archive.view(), self.archive.mark.rows)

        self.run(sequence())
        self.work()
        self.archive.release(self.keeper.stored)
        return self

    def put(self, name: str, data: bytes) -> None:
        self.disk.create(name).write(data, 0)


def _until_a_pause(sequence: Sequence) -> bool:
    """Run the sequence until it pauses (return True) or finishes (return False)."""
    try:
        work = next(sequence)
        while isinstance(work, OnThread):
            try:
                result = work.task()
            except (OSError, segments.DamagedSegmentError) as error:
                work = sequence.throw(error)
            else:
                work = sequence.send(result)
    except StopIteration:
        return False
    return True


def test_archive_rows_stay_in_memory_until_disk_space_is_free() -> None:
    member = Member()
    member.disk.free_for_now_bytes = 5_000
    member.wait()
    assert (
        "the archive waits" in member.keeper.check_writable()
        and member.keeper.check_writable() in member.lines
    )
    assert (member.disk.names(), member.archive.pending_rows) == ([], 6)
    member.disk.free_for_now_bytes = LARGE_DISK_BYTES
    member.wait()
    assert (member.keeper.check_writable(), member.disk.names(), member.archive.pending_rows) == (
        "",
        [FIRST],
        2,
    )


def test_segments_are_not_fetched_while_disk_is_full() -> None:
    peer = Member().store()
    member = Member("", peer=peer)
    member.disk.full = True
    member.keeper.want(peer.archive.view(), "peer")
    member.wait()
    assert (member.received, member.keeper.missing_rows) == ([], 6)
    member.disk.full = False
    member.wait()
    assert member.disk.image() == peer.disk.image()


@pytest.mark.parametrize(("fault", "error"), [("full", "No space"), ("failing", "Input/output")])
def test_failed_write_stops_member_and_preserves_old_segment(fault: str, error: str) -> None:
    member = Member("abc")
    member.disk.restore(before := Member("ab").store().disk.image())
    setattr(member.disk, fault, True)
    with pytest.raises(OSError, match=error):
        member.store()
    member.disk.crash(machine=True)
    assert (member.keeper.stored, member.disk.peek(FIRST)) == (0, before[FIRST])


@pytest.mark.parametrize(
    "why",
    ["is missing", "has no segment header", "belongs to another cluster", "an older copy", "cannot be read"],
)
def test_damaged_segment_is_reported_and_repaired(why: str) -> None:
    member = Member(peer=Member().store()).store()
    intact = member.disk.image()
    if why == "is missing":
        member.disk.remove(LAST)
    elif why == "cannot be read":
        member.disk.unreadable = True
    else:
        ids = {"belongs to another cluster": "uvwxyz", "an older copy": "abcde"}.get(why)
        member.put(LAST, Member(ids).store().disk.peek(LAST) if ids else b"garbage")
    member.wait()
    alarm, note = member.lines
    assert alarm.startswith(LAST) and why in alarm
    assert (note, member.disk.image()) == (f"{LAST} is intact again", intact)


def test_bad_archive_segments_from_peers_are_rejected_until_good_file_is_restored() -> None:
    member = Member(
        foreign=Member("uvwxyz").store(), behind=Member("abcde").store(), empty=Member("")
    ).store()
    intact = member.disk.peek(LAST)
    member.disk.remove(LAST)
    member.wait()
    assert len({line for line in member.lines if "was refused" in line}) == 2
    assert (list(member.keeper.damaged), member.disk.names()) == ([1], [FIRST])
    member.put(LAST, intact)
    member.wait()
    assert not member.keeper.damaged


def test_damaged_last_segment_blocks_snapshots_until_repaired() -> None:
    member = Member().store()
    row = segments.load(member.disk, member.archive.view(), 0)[0]
    member.archive.append(row, decode_facts(row.facts))
    member.disk.remove(LAST)
    assert (member.store().keeper.stored, member.keeper.check_writable()) == (6, f"{LAST} is missing")
    member.wait()
    assert member.keeper.blocks_snapshots and "No snapshot is written" in member.lines[-1]
    assert member.keeper.blocking_damage_seconds > 10
    member.peers["peer"] = Member()  # This peer has the missing rows in memory only.
    member.wait()
    assert member.keeper.blocking_damage_seconds == 0
    assert (member.keeper.check_writable(), member.store().keeper.stored) == ("", 7)


@pytest.mark.parametrize("grows", [False, True])
def test_interrupted_transfer_resumes_unless_segment_changed(grows: bool) -> None:
    peer = Member("abc").store()
    member = Member("", peer=peer)
    member.cut_at = 2 * CHUNK_BYTES
    member.keeper.want(peer.archive.view(), "peer")
    member.wait()
    assert (member.received, member.keeper.stored) == ([0, CHUNK_BYTES], 0)
    member.cut_at = -1
    member.peers["peer"] = Member("abcd" if grows else "abc").store()
    member.wait()
    assert member.received.count(0) == 1 + grows
    assert member.disk.image() == peer.disk.image()


def test_erased_user_is_removed_again_from_segment_restored_from_older_copy() -> None:
    member = Member()
    erase_archived(member.world.state, "ann")
    redacted = member.store().disk.image()
    member.disk.restore(Member().store().disk.image())
    assert member.disk.image() != redacted
    member.wait()
    assert member.disk.image() == redacted


def give_up(member: Member, segment: int) -> None:
    renew_admin_session(member.world)
    assert member.world.do(GiveUpSegment(segment), session="s-root").ok


def archive_one_more(member: Member) -> None:
    row = segments.load(member.disk, member.archive.view(), 0)[0]
    member.archive.append(row, decode_facts(row.facts))


def lost_rows(member: Member) -> list[bool]:
    view = member.archive.view()
    return [row == LOST_ROW for each in view.segments for row in segments.load(member.disk, view, each)]


def test_last_segment_declared_lost_accepts_new_rows_and_replicates() -> None:
    member = Member(peer=Member("")).store()
    archive_one_more(member)
    member.disk.remove(LAST)
    member.store().wait()
    assert member.keeper.peers_without(1) == {"peer"}
    assert member.lines[-1].endswith("deskraft cluster give-up-segment 1")
    give_up(member, 1)
    archive_one_more(member)
    member.wait(1)
    assert (member.keeper.check_writable(), member.store().keeper.stored, member.keeper.damaged) == (
        "",
        8,
        {},
    )
    assert lost_rows(member) == [False] * 4 + [True] * 3 + [False]
    new = Member("", peer=member)
    new.keeper.want(member.archive.view(), "peer")
    new.wait(1)
    assert new.disk.image() == member.disk.image()


def test_rows_appended_after_lost_rows_are_still_hash_checked() -> None:
    member = Member().store()
    give_up(member, 1)
    archive_one_more(member)
    view = member.store().archive.view()
    other = segments.load(member.disk, view, 0)[1]
    with pytest.raises(segments.DamagedSegmentError, match="rows that differ"):
        segments.proved(view, 1, [LOST_ROW, LOST_ROW, other])


def test_segment_declared_lost_is_emptied_even_if_intact_copy_returns() -> None:
    member = Member().store()
    intact = member.disk.peek(FIRST)
    give_up(member, 0)
    member.wait(1)
    emptied = member.disk.peek(FIRST)
    assert segments.unpack(member.archive.view(), 0, emptied) == [LOST_ROW] * 4
    member.put(FIRST, intact)
    member.wait()
    assert member.disk.peek(FIRST) == emptied


def test_member_stalled_on_lost_segment_resumes_with_later_snapshot() -> None:
    peer = Member().store()
    peer.disk.remove(FIRST)
    member = Member("", peer=peer)
    member.keeper.want(peer.archive.view(), "peer")
    member.wait()
    assert member.keeper.is_stalled
    give_up(peer, 0)
    member.keeper.want(peer.archive.view(), "peer")
    member.wait(1)
    assert (member.keeper.is_stalled, member.keeper.stored) == (False, 6)
