"""Tests of a member's whole data directory: the journal and snapshots are consistent, or the member stops with an explanation.

Operations that replace files are crashed at every system call. Recovery must then find either the complete old data or the
complete new data.
"""

import random
import subprocess
import sys
from pathlib import Path

import pytest

from deskraft.node.errors import CorruptJournalError, OtherProgramError, StorageError
from deskraft.node.raft.log import NO_OP, RaftLog
from deskraft.node.storage import data_directory, snapshot_files
from deskraft.node.storage.disk import Disk, RealDisk
from deskraft.node.storage.snapshot_files import (
    CorruptSnapshotError,
    SnapshotReceiver,
)
from deskraft.statemachine.versions import VERSION
from scripts.tools.simulator.disk import SimDisk, SimulatedCrashError
from tests.node.support.storage import (
    IN_FORCE,
    append_entries,
    entry,
    flush,
    reopened,
    some_state,
    write_snapshot,
)


@pytest.fixture(params=["real", "simulated"])
def disk(request: pytest.FixtureRequest, tmp_path: Path) -> Disk:
    return RealDisk(tmp_path) if request.param == "real" else SimDisk(random.Random(1))


def test_journal_round_trip_with_truncation_and_vote(disk: Disk) -> None:
    """Appended, truncated and rewritten entries, the term and the vote are unchanged by repeated reopening."""
    opened = reopened(disk)
    assert opened.head is None
    append_entries(opened, range(2, 30))
    opened.journal.deleteEntriesFrom(20 - opened.journal.first_index)
    opened.journal.setCurrentTerm(3, "n2")
    flush(opened)
    append_entries(opened, range(20, 25), term=3)
    for _ in range(2):
        again = reopened(disk).journal
        assert again.entries == opened.journal.entries
        assert (again.term, again.vote) == (3, "n1")
        assert again.getRaftCommitIndex() == 1


def test_large_append_is_split_into_frames_below_size_limit() -> None:
    """However much is appended at once, each frame stays below the segment's frame limit and no entry is lost."""
    journal = RaftLog()
    journal.setCurrentTerm(1, None)
    for index in range(2, 42):
        journal.add(b"\x00" + bytes(256 << 10), index, 1)
    frames = journal.take_frames()
    assert journal.take_frames() == []
    assert len(frames) > 5
    assert all(len(payload) < 2 << 20 for payload, _ in frames)
    assert frames[-1][1] == 41
    replayed, highest = RaftLog.replay([payload for payload, _ in frames])
    assert replayed.entries == journal.entries
    assert highest == [max_index for _, max_index in frames]


def test_index_gap_or_unknown_record_is_journal_corruption() -> None:
    """Replay rejects well-formed frames that repeat or skip an entry, or that contain an unknown operation."""
    journal = RaftLog()
    journal.add(b"\x00a", 2, 1)
    journal.take_frames()
    journal.add(b"\x00b", 3, 1)
    (late,) = journal.take_frames()
    other = RaftLog()
    other.add(b"\x00a", 2, 1)
    (early,) = other.take_frames()
    with pytest.raises(CorruptJournalError):
        RaftLog.replay([early[0], early[0]])
    with pytest.raises(CorruptJournalError, match="follows"):
        RaftLog.replay([early[0], RaftLog().reset_frame(entry(8), entry(9)), late[0]])
    with pytest.raises(CorruptJournalError, match="unknown"):
        RaftLog.replay([b"\x91\x91\xa1x"])


@pytest.mark.parametrize("content", [b"\xc1", b"\x91\x05", b"\x92", b"\x91\x91\xa1v"])
def test_frame_with_invalid_content_fails_startup(disk: Disk, content: bytes) -> None:
    """A valid checksum shows only that the bytes were written, so the content is validated too."""
    opened = reopened(disk)
    opened.log.append([content], 1, b"")
    with pytest.raises(StorageError):
        reopened(disk)


def test_restart_combines_snapshot_with_later_journal_entries(disk: Disk) -> None:
    """After a restart, the log starts with the two entries stored in the snapshot and continues with the journal's entries."""
    opened = reopened(disk)
    append_entries(opened, range(2, 61))
    write_snapshot(disk, opened, 40)
    data_directory.drop_old(disk, opened.log)
    again = reopened(disk)
    assert again.head is not None
    assert again.head.last_index == 40
    assert again.journal.entries == opened.journal.entries[38:]
    assert again.journal.getRaftCommitIndex() == 40
    assert again.state.checksum() == some_state(40).checksum()


@pytest.mark.slow
def test_compaction_keeps_journal_needed_by_older_snapshot(disk: Disk) -> None:
    """If the newest snapshot is removed, the previous snapshot and the journal still contain all data."""
    opened = reopened(disk)
    append_entries(opened, range(2, 301))
    for index in (50, 120, 250, 290):
        write_snapshot(disk, opened, index)
        data_directory.drop_old(disk, opened.log)
        assert len(snapshot_files.published(disk)) <= 2
    assert snapshot_files.published(disk) == [
        snapshot_files.snapshot_name(250),
        snapshot_files.snapshot_name(290),
    ]
    assert "journal-0000000001.seg" not in disk.names(), "old segments are given back"
    disk.remove(snapshot_files.snapshot_name(290))
    again = reopened(disk)
    assert again.head is not None
    assert again.head.last_index == 250
    assert again.journal.last_index == 300
    assert again.journal.entries[1:] == opened.journal.entries[249:]


def test_gap_between_snapshot_and_journal_fails_startup(disk: Disk) -> None:
    """If the snapshots are missing or too old, the entries before the compacted journal are lost, so opening must fail."""
    opened = reopened(disk)
    append_entries(opened, range(2, 301))
    for index in (10, 200, 250):
        write_snapshot(disk, opened, index)
    kept = disk.read(snapshot_files.snapshot_name(10))
    data_directory.drop_old(disk, opened.log)
    for name in snapshot_files.published(disk):
        disk.remove(name)
    with pytest.raises(CorruptJournalError, match="no snapshot"):
        reopened(disk)
    disk.create(snapshot_files.snapshot_name(10)).write_durably(kept, 0)
    with pytest.raises(CorruptJournalError, match="the snapshot ends at entry 10"):
        reopened(disk)


def test_snapshot_without_journal_fails_startup(disk: Disk) -> None:
    """Without its journal, a member would lose its vote and all entries that it acknowledged after the snapshot."""
    opened = reopened(disk)
    append_entries(opened, range(2, 61))
    write_snapshot(disk, opened, 40)
    opened.log.close()
    for name in disk.names():
        if name.endswith(".seg"):
            disk.remove(name)
    with pytest.raises(StorageError, match="journal"):
        reopened(disk)


def test_received_snapshot_overrides_conflicting_journal_on_restart(disk: Disk) -> None:
    """The process crashed after storing the leader's snapshot but before resetting its journal, so the snapshot replaces the log."""
    opened = reopened(disk)
    append_entries(opened, range(2, 61), term=2)
    source = reopened(other := SimDisk(random.Random(2)))
    append_entries(source, range(2, 101), term=5)
    name = write_snapshot(other, source, 50)
    disk.create(name).write_durably(other.read(name), 0)
    for _ in range(2):
        again = reopened(disk)
        assert again.journal.entries == [entry(49, 5), entry(50, 5)]
        assert again.journal.term == 5
        assert again.journal.vote is None, "the vote of term 2 is not one of term 5"


@pytest.mark.slow
def test_data_directory_is_locked_to_one_process(tmp_path: Path) -> None:
    """A second process would overwrite the first one's files, so it is refused until the first releases the lock."""
    held = RealDisk(tmp_path)
    program = f"from pathlib import Path; from deskraft.node.storage.disk import RealDisk; RealDisk(Path({str(tmp_path)!r}))"
    refused = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert refused.returncode != 0
    assert "StorageError" in refused.stderr
    assert "in use by another" in refused.stderr
    with pytest.raises(StorageError, match="in use by another"):
        RealDisk(tmp_path)
    held.close()
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0


# Damaged snapshots.


@pytest.fixture(scope="module")
def snapshot_bytes() -> bytes:
    disk = SimDisk(random.Random(1))
    opened = reopened(disk)
    append_entries(opened, range(2, 41))
    return disk.read(write_snapshot(disk, opened, 40))


def damaged_disk(content: bytes, name: str = snapshot_files.snapshot_name(40)) -> SimDisk:
    """Return a member's disk with a journal up to entry 40 and a snapshot file that contains `content`."""
    disk = SimDisk(random.Random(1))
    append_entries(reopened(disk), range(2, 41))
    disk.create(name).write_durably(content, 0)
    return disk


def refused(content: bytes, name: str = snapshot_files.snapshot_name(40)) -> None:
    with pytest.raises(CorruptSnapshotError, match="Do not delete individual files"):
        snapshot_files.load(damaged_disk(content, name), name)


@pytest.mark.system
def test_change_to_any_snapshot_byte_is_detected(snapshot_bytes: bytes) -> None:
    """Every byte of the file is corrupted in turn, by flipping either one bit or all bits."""
    rng = random.Random(5)
    disk = damaged_disk(snapshot_bytes)
    name = snapshot_files.snapshot_name(40)
    snapshot_files.load(disk, name)
    file = disk.open(name)
    for position in range(len(snapshot_bytes)):
        flip = 1 << rng.randrange(8) if position % 3 else 0xFF
        file.write(bytes([snapshot_bytes[position] ^ flip]), position)
        with pytest.raises(CorruptSnapshotError):
            snapshot_files.load(disk, name)
        file.write(snapshot_bytes[position : position + 1], position)
    snapshot_files.load(disk, name)


@pytest.mark.system
def test_truncated_extended_or_empty_snapshot_is_detected(snapshot_bytes: bytes) -> None:
    for length in [*range(0, len(snapshot_bytes), 7), len(snapshot_bytes) - 1]:
        refused(snapshot_bytes[:length])
    for garbage in (b"\0", b"x", snapshot_bytes, bytes(4096)):
        refused(snapshot_bytes + garbage)


def test_snapshot_header_contains_cluster_configuration(snapshot_bytes: bytes) -> None:
    """Compaction deletes the configuration entry, so the snapshot's checksummed header stores the configuration."""
    disk = damaged_disk(snapshot_bytes)
    head, _ = snapshot_files.load(disk, snapshot_files.snapshot_name(40))
    assert head.placed == IN_FORCE
    assert reopened(disk).journal.base == IN_FORCE


def test_renamed_snapshot_is_detected(snapshot_bytes: bytes) -> None:
    """A snapshot stores its own log index, which must match the index in its file name."""
    refused(snapshot_bytes, snapshot_files.snapshot_name(39))
    refused(snapshot_bytes, snapshot_files.snapshot_name(41))


def test_corrupt_snapshot_fails_startup(snapshot_bytes: bytes) -> None:
    """The member does not fall back to an empty or older state, and the file is kept for inspection."""
    spoiled = bytearray(snapshot_bytes)
    spoiled[len(spoiled) // 2] ^= 0x40
    disk = damaged_disk(bytes(spoiled))
    for _ in range(2):
        with pytest.raises(StorageError, match=r"snapshot-\d+\.dsk is damaged"):
            reopened(disk)
    assert snapshot_files.snapshot_name(40) in disk.names()


def test_received_snapshot_is_verified_before_publishing(snapshot_bytes: bytes) -> None:
    """Out-of-order chunks are ignored, a corrupted file is deleted, and only a complete and valid file is published."""
    disk = SimDisk(random.Random(1))
    name = snapshot_files.snapshot_name(40)
    receiver = SnapshotReceiver(disk, name, len(snapshot_bytes))
    receiver.write(0, snapshot_bytes[:100])
    receiver.write(200, b"not the next piece")
    receiver.write(0, b"not again")
    assert receiver.offset_bytes == 100
    receiver.write(100, bytes([snapshot_bytes[100] ^ 1]) + snapshot_bytes[101:])
    assert receiver.complete
    with pytest.raises(CorruptSnapshotError):
        receiver.publish()
    assert disk.names() == []
    receiver = SnapshotReceiver(disk, name, len(snapshot_bytes))
    receiver.write(0, snapshot_bytes)
    # The snapshot is intact, but this release does not support its rules version.
    with pytest.raises(OtherProgramError, match=f"supports {VERSION + 1} or later"):
        receiver.publish(range(VERSION + 1, VERSION + 3))
    assert disk.names() == []
    receiver = SnapshotReceiver(disk, name, len(snapshot_bytes))
    receiver.write(0, snapshot_bytes)
    head, state = receiver.publish()
    assert head.placed == IN_FORCE
    assert (head.last_index, snapshot_files.published(disk)) == (40, [name])
    assert state.checksum() == some_state(40).checksum()


# Crashes during snapshot operations.

CRASH_SEEDS = [0, 1, *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(2, 6))]


@pytest.mark.system
@pytest.mark.parametrize("seed", CRASH_SEEDS)
def test_crash_during_snapshot_and_compaction_loses_nothing(seed: int) -> None:
    """After a crash at any system call of writing, publishing or compacting, the state and the whole log are recovered."""
    for call in range(60):
        disk = SimDisk(random.Random(seed * 1000 + call))
        opened = reopened(disk)
        append_entries(opened, range(2, 301))
        write_snapshot(disk, opened, 100)
        write_snapshot(disk, opened, 200)
        disk.crash_in = call
        finished = True
        try:
            write_snapshot(disk, opened, 290)
            data_directory.drop_old(disk, opened.log)
        except SimulatedCrashError:
            finished = False
        disk.crash()
        again = reopened(disk)
        assert again.head is not None
        assert again.head.last_index in (200, 290)
        assert not finished or again.head.last_index == 290
        assert again.state.checksum() == some_state(again.head.last_index).checksum()
        assert again.journal.entries == opened.journal.entries[again.head.last_index - 2 :]
        assert (again.journal.term, again.journal.vote) == (1, "n1")
        assert not [name for name in disk.names() if name.endswith(".part")]
        if finished:
            return
    pytest.fail("it never finished")


@pytest.mark.system
@pytest.mark.parametrize("seed", CRASH_SEEDS)
def test_crash_while_purging_erased_user_data_keeps_log_and_vote(seed: int) -> None:
    """After a crash at any system call, the log after the newest snapshot, the term and the vote survive. A finished purge
    leaves no older entries.
    """
    for call in range(80):
        disk = SimDisk(random.Random(seed * 1000 + call))
        opened = reopened(disk)
        append_entries(opened, range(2, 301))
        write_snapshot(disk, opened, 100)
        write_snapshot(disk, opened, 200)
        disk.crash_in = call
        finished = True
        try:
            opened.log.begin_anew(opened.journal.repeating_frame(289), 300)
            write_snapshot(disk, opened, 290)
            data_directory.drop_all_but_newest(disk, opened.log)
        except SimulatedCrashError:
            finished = False
        disk.crash()
        again = reopened(disk)
        assert again.head is not None
        assert again.head.last_index in (200, 290)
        assert again.journal.entries == opened.journal.entries[again.head.last_index - 2 :]
        assert (again.journal.term, again.journal.vote) == (1, "n1")
        append_entries(again, range(301, 310))
        assert reopened(disk).journal.entries == again.journal.entries
        if finished:
            held = b"".join(disk.read(name) for name in disk.names())
            assert b"command 290 " in held
            assert b"command 288 " not in held
            return
    pytest.fail("it never finished")


@pytest.mark.system
@pytest.mark.parametrize("seed", CRASH_SEEDS)
def test_crash_during_snapshot_install_leaves_old_log_or_snapshot(seed: int) -> None:
    """After a crash at any system call, the member has its complete old log or the snapshot, and always keeps its term and vote."""
    source = reopened(other := SimDisk(random.Random(2)))
    append_entries(source, range(2, 101), term=5)
    name = write_snapshot(other, source, 90)
    content = other.read(name)
    for call in range(60):
        disk = SimDisk(random.Random(seed * 1000 + call))
        opened = reopened(disk)
        append_entries(opened, range(2, 201 if seed % 2 else 61), term=2)
        opened.journal.setCurrentTerm(6, "n3")
        flush(opened)
        old = list(opened.journal.entries)
        disk.crash_in = call
        finished = True
        try:
            receiver = SnapshotReceiver(disk, name, len(content))
            receiver.write(0, content)
            head, _ = receiver.publish()
            opened.log.start_over(opened.journal.reset_frame(head.previous, head.last), head.last_index)
            data_directory.drop_old(disk, opened.log)
        except SimulatedCrashError:
            finished = False
        disk.crash()
        again = reopened(disk)
        assert (again.journal.term, again.journal.vote) == (6, "n3")
        if again.head is None:
            assert not finished
            assert again.journal.entries == old
        else:
            assert again.journal.entries == [entry(89, 5), entry(90, 5)]
        again.journal.add(NO_OP, again.journal.last_index + 1, 6)
        flush(again)
        assert reopened(disk).journal.entries == again.journal.entries
        if finished:
            return
    pytest.fail("it never finished")


@pytest.mark.slow
def test_crash_while_restart_completes_snapshot_install_is_safe() -> None:
    """The restart that completes an interrupted install also crashes at each system call, and the next start still recovers the snapshot."""
    source = reopened(other := SimDisk(random.Random(2)))
    append_entries(source, range(2, 101), term=5)
    name = write_snapshot(other, source, 90)
    for call in range(30):
        disk = SimDisk(random.Random(call))
        append_entries(reopened(disk), range(2, 61), term=2)
        file = disk.create(name)
        file.write_durably(other.read(name), 0)
        disk.sync_directory()
        disk.crash_in = call
        finished = True
        try:
            reopened(disk)
        except SimulatedCrashError:
            finished = False
        disk.crash()
        assert reopened(disk).journal.entries == [entry(89, 5), entry(90, 5)]
        if finished:
            return
    pytest.fail("it never finished")
