"""Tests of offline verification of data directories and backups, and of restoring a backup into a new cluster."""

import os
from contextlib import closing
from hashlib import blake2b
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec import structs

from deskraft.node.backup.verify import (
    Examined,
    examine_backup,
    examine_directories,
    examine_directory,
    faults_of_state,
)
from deskraft.node.config.cluster_file import Config, NodeAddress
from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import (
    Configuration,
    ConfigurationAt,
    Introduction,
    check_admission,
)
from deskraft.node.storage import backup as backups
from deskraft.node.storage import data_directory, snapshot_files
from deskraft.node.storage.backup_key import BackupKey, RecoveryKey, seal
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.node.storage.wal import SECTOR_BYTES, SECTOR_MARK
from deskraft.statemachine.accounts.users.model import EraseAccount, SetBlocked
from deskraft.statemachine.event_log import INDEX_STRIDE
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL, HOUR, World
from scripts.tools.model.logs import Batch, encoded, logs
from tests.node.support.data_directories import (
    KEY,
    PINNED,
    SEATS,
    SEGMENT_BYTES,
    DirectoryBuilder,
    contents,
    flip_bit,
    open_directory,
)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Return a data directory with two snapshots, and with entries before, between and after them."""
    member = DirectoryBuilder(tmp_path / "n1")
    member.book(1)
    member.snapshot()
    member.book(2, FREE_CELL + HOUR)
    assert member.world.cancel("b1").ok
    member.snapshot()
    member.book(3, FREE_CELL + 2 * HOUR)
    member.close()
    return tmp_path / "n1"


def faults_in(folder: Path) -> str:
    examined = examine_directory(folder, SEGMENT_BYTES)
    assert not examined.proved
    return "; ".join(examined.faults)


def test_intact_directory_verifies_and_is_not_modified(folder: Path) -> None:
    before = contents(folder)
    examined = examine_directory(folder, SEGMENT_BYTES)
    assert examined.faults == [] and examined.notes == []
    assert (examined.cluster, examined.node_id, examined.snapshots) == ("test", "n1", 2)
    assert (examined.bookings, examined.outcomes) == (3, 3)
    assert examined.entries == 10  # Bootstrap, registrations and logins, three bookings and one cancellation.
    assert contents(folder) == before


def test_snapshot_written_while_joining_member_catches_up_verifies(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The snapshot has the configuration of entry 50, with which the member joined, although its log ends earlier."""
    monkeypatch.setitem(globals(), "BOOTSTRAPPED", ConfigurationAt(50, Configuration("f1", SEATS[:2])))
    member = DirectoryBuilder(tmp_path / "n1")
    member.snapshot()
    member.close()
    assert examine_directory(member.folder, SEGMENT_BYTES).faults == []


def test_offline_verification_and_running_member_cannot_use_directory_at_same_time(folder: Path) -> None:
    disk = RealDisk(folder)
    assert "in use by a running node" in faults_in(folder)
    disk.close()
    with ReadOnlyDisk(folder), pytest.raises(StorageError, match="in use"):
        RealDisk(folder)
    with ReadOnlyDisk(folder) as looking, pytest.raises(AssertionError, match="opened read-only"):
        looking.create("x")


@pytest.mark.linux
def test_verification_bypasses_page_cache(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """After a failed sync, the page cache can hold data that never reached the disk, so each file is evicted before it is read."""
    forgotten = []
    advise = os.posix_fadvise

    def noted(descriptor: int, offset: int, size_bytes: int, advice: int) -> None:
        advise(descriptor, offset, size_bytes, advice)
        if (offset, size_bytes, advice) == (0, 0, os.POSIX_FADV_DONTNEED):
            forgotten.append(Path(os.readlink(f"/proc/self/fd/{descriptor}")).name)

    monkeypatch.setattr(os, "posix_fadvise", noted)
    assert examine_directory(folder, SEGMENT_BYTES).proved
    assert {name for name in os.listdir(folder) if name.endswith((".seg", ".dsk"))} <= set(forgotten)


@pytest.mark.parametrize("name", ["journal-0000000001.seg", "identity.json", "snapshot"])
def test_verification_detects_flipped_bit(folder: Path, name: str) -> None:
    path = next(file for file in sorted(folder.iterdir()) if file.name.startswith(name))
    flip_bit(path, b"n1" if name == "identity.json" else b"b1")
    assert path.name in faults_in(folder)


def test_snapshot_that_contradicts_log_is_detected(folder: Path, tmp_path: Path) -> None:
    """The snapshot is valid by itself, but comes from a different history."""
    other = DirectoryBuilder(tmp_path / "other")
    other.book(1)
    other.world.do(other.world.booking("b9", "A2"), scope="bob", session="s-bob")
    assert other.world.cancel("b1").ok
    other.snapshot()
    other.close()
    (name,) = [file.name for file in (tmp_path / "other").glob("snapshot-*")]
    assert (folder / name).exists()
    (folder / name).write_bytes((tmp_path / "other" / name).read_bytes())
    found = faults_in(folder)
    assert "the digest is" in found
    assert "booking b2 is lost" in found


def test_missing_segment_journal_or_identity_is_detected(folder: Path) -> None:
    (folder / "journal-0000000001.seg").unlink()
    assert "the journal's last segment, journal-0000000001.seg, is missing" in faults_in(folder)
    (folder / "journal-0000000001.last").unlink()
    assert "the journal is missing" in faults_in(folder)
    (folder / "identity.json").unlink()
    assert "not a node's data directory" in faults_in(folder)


def test_torn_journal_tail_is_reported_but_not_modified(folder: Path) -> None:
    segment = folder / "journal-0000000001.seg"
    data = bytearray(segment.read_bytes())
    end = (len(data.rstrip(b"\0")) // SECTOR_BYTES + 2) * SECTOR_BYTES
    data[end : end + 4] = SECTOR_MARK + b"xyz"
    segment.write_bytes(data)
    examined = examine_directory(folder, SEGMENT_BYTES)
    assert examined.proved and "unfinished write" in examined.notes[0]
    assert segment.read_bytes() == data


@pytest.mark.system
@settings(max_examples=25, deadline=None)
@given(log=logs(max_batches=8), at=st.integers(0, 8))
def test_any_valid_log_passes_verification(log: list[Batch], at: int) -> None:
    """Random logs that include refusals, retries and a snapshot never produce a false fault."""
    with TemporaryDirectory() as folder:
        member = DirectoryBuilder(Path(folder) / "n1", populated=False)
        for number, batch in enumerate(log):
            member.world.state.apply(0, encoded(batch))
            if number == at:
                member.snapshot()
        member.close()
        examined = examine_directory(Path(folder) / "n1", SEGMENT_BYTES)
        assert examined.faults == []
        assert examined.digest == member.world.state.digest.hex()


def test_verification_passes_when_account_erasure_has_deleted_stored_command_results(tmp_path: Path) -> None:
    member = DirectoryBuilder(tmp_path / "n1")
    member.book(1)
    member.snapshot()
    member.book(2, FREE_CELL + HOUR)
    assert member.world.do(EraseAccount("hash-ann"), scope="ann", session="s-ann").ok
    member.close()
    examined = examine_directory(tmp_path / "n1", SEGMENT_BYTES)
    assert examined.faults == [] and (examined.outcomes, examined.bookings) == (0, 2)


def test_verification_passes_when_blocking_user_has_deleted_stored_command_results(tmp_path: Path) -> None:
    member = DirectoryBuilder(tmp_path / "n1")
    member.book(1)
    member.snapshot()
    member.book(2, FREE_CELL + HOUR)
    assert member.world.do(SetBlocked("ann", blocked=True), scope="root", session="s-root").ok
    member.close()
    examined = examine_directory(tmp_path / "n1", SEGMENT_BYTES)
    assert examined.faults == [] and examined.bookings == 2


def test_members_are_compared_on_their_common_log_prefix(folder: Path, tmp_path: Path) -> None:
    """A shorter log with the same entries passes. A log with a different entry at the same index and term fails."""
    behind = DirectoryBuilder(tmp_path / "n2")
    behind.book(1)
    behind.close()
    one, other = examine_directories([folder, tmp_path / "n2"], SEGMENT_BYTES)
    assert one.proved and other.proved and one.index > other.index
    strange = DirectoryBuilder(tmp_path / "n3")
    strange.book(9)  # A different entry at the same index and term, which Raft rules out.
    strange.close()
    assert not all(each.proved for each in examine_directories([folder, tmp_path / "n3"], SEGMENT_BYTES))


def test_corrupted_row_is_detected_by_comparing_members(tmp_path: Path) -> None:
    """The corrupted row is in the only snapshot and the earlier journal is gone, so the directory passes when checked alone."""
    folders = [tmp_path / "n1", tmp_path / "n2"]
    for folder in folders:
        member = DirectoryBuilder(folder)
        member.book(1)
        if folder is folders[1]:
            users = member.world.state.accounts.users
            users["ann"] = structs.replace(users["ann"], created_at_ms=1)
        last_index = member.journal.last_index
        member.opened.log.begin_anew(member.journal.repeating_frame(last_index - 1), last_index)
        member.snapshot()
        data_directory.drop_all_but_newest(member.disk, member.opened.log)
        member.book(2, FREE_CELL + HOUR)
        member.close()
        assert examine_directory(folder, SEGMENT_BYTES).proved
    one, other = examine_directories(folders, SEGMENT_BYTES)
    assert one.digest == other.digest and one.proved
    assert ["its rows differ from" in fault for fault in other.faults] == [True]


def test_state_check_detects_overlaps_and_wrong_occupancy_bitmaps() -> None:
    world = World()
    world.booked()
    assert list(faults_of_state(world.state)) == []
    days = world.state.occupancy.seat("hq", "A1")
    assert days is not None
    kept = dict(days)
    days.clear()
    assert ["the occupancy of seat" in fault for fault in faults_of_state(world.state)] == [True]
    world.booked("b2")
    assert any("b1 and b2" in fault and "overlap" in fault for fault in faults_of_state(world.state))
    assert days == kept


# Backup verification and restore.


def config(tmp_path: Path, cluster: str = "test") -> Config:
    nodes = {f"n{i}": NodeAddress("127.0.0.1", 7000 + i, "127.0.0.1", 8000 + i) for i in (1, 2, 3)}
    return Config(cluster, nodes, tmp_path / "data", tmp_path / "secret", 50_000, None)


@pytest.fixture
def backup(tmp_path: Path) -> tuple[Path, World]:
    world = World()
    world.booked()
    head = backups.BackupHead("test", "n2", world.now_ms, world.state.index, 3, ConfigurationAt(2, PINNED))
    path = tmp_path / "backup.dsk"
    path.write_bytes(b"".join(backups.chunks(head, world.state.freeze(), [KEY.backup_key])))
    return path, world


def test_backup_round_trips_and_verifies(backup: tuple[Path, World]) -> None:
    path, world = backup
    head, state = backups.read(path, KEY)
    assert (head.cluster, head.node_id, head.index, head.term) == ("test", "n2", world.state.index, 3)
    assert state.checksum() == world.state.checksum()
    examined = examine_backup(path, KEY)
    assert examined.proved and (examined.index, examined.bookings) == (world.state.index, 1)


@pytest.mark.slow
def test_truncated_corrupted_or_extended_backup_is_detected(backup: tuple[Path, World]) -> None:
    path, _ = backup
    data = path.read_bytes()
    for end in (0, 7, 20, len(data) // 2, len(data) - 41, len(data) - 1):
        path.write_bytes(data[:end])
        assert not examine_backup(path, KEY).proved, end
    for at in range(0, len(data), 37):
        path.write_bytes(data[:at] + bytes([data[at] ^ 16]) + data[at + 1 :])
        assert not examine_backup(path, KEY).proved, at
    path.write_bytes(data + b"x")
    assert not examine_backup(path, KEY).proved


def frames(path: Path) -> list[bytes]:
    return list(backups._frames(path))


def write_frames(path: Path, sealed: list[bytes]) -> None:
    """Rewrite the backup with the given frames and a valid checksum, which needs no key."""
    data = (
        path.read_bytes()[:8]
        + b"".join(len(each).to_bytes(4, "little") + each for each in sealed)
        + b"DKRBEND1"
    )
    path.write_bytes(data + blake2b(data, digest_size=32).digest())
    backups.check(path)


def test_without_recovery_key_only_backup_checksum_is_verified(backup: tuple[Path, World]) -> None:
    path, _ = backup
    examined = examine_backup(path, None)
    assert not examined.proved and not examined.faults
    assert "its origin and contents" in examined.unproved[0] and "--identity" in examined.unproved[0]
    data = path.read_bytes()
    path.write_bytes(data[:99] + bytes([data[99] ^ 1]) + data[100:])
    assert "damaged" in examine_backup(path, None).faults[0]


def test_backup_made_with_only_public_key_is_reported_as_forged(
    backup: tuple[Path, World], tmp_path: Path
) -> None:
    """The age recipient is public, so the forged file decrypts. The authentication key is secret, so its content is rejected
    before decoding.
    """
    path, world = backup
    forger = BackupKey(str(KEY.backup_key.recipient), bytes(32))
    head = backups.BackupHead("test", "n2", world.now_ms, world.state.index, 3, ConfigurationAt(2, PINNED))
    path.write_bytes(b"".join(backups.chunks(head, world.state.freeze(), [forger])))
    (fault,) = examine_backup(path, KEY).faults
    assert "FORGED" in fault
    with pytest.raises(backups.UnprovedBackupError, match="FORGED"):
        backups.restore_cluster(path, config(tmp_path), KEY)
    assert not (tmp_path / "data").exists()


def test_rearranged_or_substituted_backup_frames_are_detected(backup: tuple[Path, World]) -> None:
    """Frames are dropped, reordered, duplicated or replaced with forged frames, and the file's checksum is recomputed."""
    path, _ = backup
    genuine = frames(path)
    assert len(genuine) > 3
    head, first, second, *rest = genuine
    mine = seal(b"mine", [KEY.backup_key])
    for changed in (
        [head, first, *rest],
        [head, second, first, *rest],
        [head, first, first, second, *rest],
        [head, mine, second, *rest],
        genuine[:-1],
        [*genuine[:-1], mine],
        [mine],
        [*genuine, mine],
    ):
        write_frames(path, changed)
        assert "FORGED" in examine_backup(path, KEY).faults[0]
    for broken in (b"", first[:-1], first[:-1] + bytes([first[-1] ^ 1])):
        write_frames(path, [head, broken, second, *rest])
        assert "does not open" in examine_backup(path, KEY).faults[0]
    write_frames(path, genuine)
    assert examine_backup(path, KEY).proved


def test_each_of_several_recovery_keys_decrypts_and_verifies_backup(backup: tuple[Path, World]) -> None:
    path, world = backup
    other, stranger = RecoveryKey.generate(), RecoveryKey.generate()
    head = backups.BackupHead("test", "n2", world.now_ms, world.state.index, 3, ConfigurationAt(2, PINNED))
    keys = [KEY.backup_key, other.backup_key]
    path.write_bytes(b"".join(backups.chunks(head, world.state.freeze(), keys)))
    assert examine_backup(path, KEY).proved and examine_backup(path, other).proved
    assert "does not open" in examine_backup(path, stranger).faults[0]


def test_backup_in_old_format_0_fails_with_error_that_names_the_restore_command(
    backup: tuple[Path, World],
) -> None:
    path, _ = backup
    path.write_bytes(b"DSKBACK1" + path.read_bytes()[8:])
    assert "deskraft cluster restore" in examine_backup(path, KEY).faults[0]


@pytest.mark.slow
def test_restore_creates_member_directories_of_new_cluster(
    backup: tuple[Path, World], tmp_path: Path
) -> None:
    path, world = backup
    restored = backups.restore_cluster(path, config(tmp_path), KEY)
    assert restored.index == INDEX_STRIDE
    placed = set()
    for folder in restored.directories:
        assert examine_directory(folder).faults == []
        content, identity = open_directory(folder, folder.name)
        assert content.head is not None and content.head.last_index == restored.index
        assert content.state.bookings.by_id == world.state.bookings.by_id
        assert content.state.accounts.sessions == {} and world.state.accounts.sessions
        assert content.state.digest != world.state.digest
        assert content.journal.term == 4
        placed.add(content.journal.membership)
        seat = content.journal.membership.configuration.by_id[folder.name]
        assert seat.incarnation == identity.incarnation
    (one,) = placed
    assert one.index == restored.index and one.configuration.founding == restored.founding
    for seat in SEATS:  # Members of the old cluster and members with an unknown disk are both refused.
        old = Introduction(seat.id, seat.incarnation, "f1", 2, seat.raft)
        assert check_admission(one, one, old).code == "other-founding"
        stranger = Introduction(seat.id, "0" * 32, "", 0, seat.raft)
        assert check_admission(one, one, stranger).code == "other-disk"


def test_restore_accepts_newly_formatted_file_system(backup: tuple[Path, World], tmp_path: Path) -> None:
    (tmp_path / "data" / "n2" / "lost+found").mkdir(parents=True)
    backups.restore_cluster(backup[0], config(tmp_path), KEY)
    assert {"identity.json", "lost+found"} <= set(os.listdir(tmp_path / "data" / "n2"))


def test_refused_restore_writes_nothing(backup: tuple[Path, World], tmp_path: Path) -> None:
    path, _ = backup
    (tmp_path / "data" / "n2").mkdir(parents=True)
    (tmp_path / "data" / "n2" / "journal-0000000001.seg").write_bytes(b"mine")
    with pytest.raises(StorageError, match="n2 is not empty"):
        backups.restore_cluster(path, config(tmp_path), KEY)
    assert os.listdir(tmp_path / "data") == ["n2"]
    with pytest.raises(StorageError, match=r"cluster test, and .* names other"):
        backups.restore_cluster(
            path,
            Config("other", config(tmp_path).nodes, tmp_path / "d2", tmp_path / "secret", 50_000, None),
            KEY,
        )
    path.write_bytes(path.read_bytes()[:-1])
    with pytest.raises(StorageError, match="not a complete backup"):
        backups.restore_cluster(
            path,
            Config("test", config(tmp_path).nodes, tmp_path / "d2", tmp_path / "secret", 50_000, None),
            KEY,
        )
    assert not (tmp_path / "d2").exists()


def test_errors_for_modified_backup_match_the_manual(backup: tuple[Path, World]) -> None:
    path, _ = backup
    manual = (Path(__file__).parents[2] / "docs/operating/backup.md").read_text(encoding="utf-8")
    data = bytearray(path.read_bytes())
    data[-50] ^= 1
    recomputed = data[:-32] + blake2b(data[:-32], digest_size=32).digest()
    for content, message in ((data, "is not a complete backup"), (recomputed, "does not open")):
        path.write_bytes(content)
        with pytest.raises(StorageError, match=message):
            backups.read(path, KEY)
        assert f"| `{message}` |" in manual


@pytest.mark.slow
def test_each_restore_of_same_backup_gets_new_cluster_id(backup: tuple[Path, World], tmp_path: Path) -> None:
    path, _ = backup
    first = backups.restore_cluster(path, config(tmp_path / "one"), KEY)
    second = backups.restore_cluster(path, config(tmp_path / "two"), KEY)
    assert first.founding != second.founding
    head, state = backups.read(path, KEY)
    again = restore(state.freeze().chunks())
    assert again.accounts.sessions and head.index == again.index
    # A restore needs only the backup file: each member starts from a snapshot of the backup's bookings, without the log.
    assert snapshot_files.snapshot_name(first.index) in os.listdir(first.directories[0])
    with closing(RealDisk(first.directories[0])) as disk:
        _, restored = snapshot_files.load(disk, snapshot_files.snapshot_name(first.index))
    assert state.bookings.by_id and restored.bookings.by_id == state.bookings.by_id


def test_verification_report_without_faults_counts_as_verified() -> None:
    assert Examined("x").proved
