"""Files are proved, or told to be wrong; backups give back what was in them, in a cluster of its own."""

from __future__ import annotations

import os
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
    MemberEntry,
    bootstrap_configuration,
    check_admission,
    encode_entry,
)
from deskraft.node.storage import backup as backups
from deskraft.node.storage import data_directory, snapshot_files
from deskraft.node.storage.backup_key import BackupKey, RecoveryKey, seal
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.new_cluster import INDEX_STRIDE
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter
from deskraft.node.storage.wal import SECTOR_BYTES, SECTOR_MARK
from deskraft.statemachine.accounts.users.model import EraseAccount, SetBlocked
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS, encode_batch
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL, HOUR, World
from scripts.tools.model.logs import Batch, encoded, logs

SEGMENT_BYTES = 1 << 18
SEATS = tuple(
    MemberEntry(f"n{i}", f"127.0.0.1:{7000 + i}", f"127.0.0.1:{8000 + i}", True, f"{i:032x}")
    for i in (1, 2, 3)
)
BOOTSTRAPPED = ConfigurationAt(0, bootstrap_configuration({seat.id: (seat.raft, seat.api) for seat in SEATS}))
PINNED = Configuration("f1", SEATS)
KEY = RecoveryKey.from_text("AGE-SECRET-KEY-1QT50LW3UJVR8LJ6RRFXVTV0D6RLERCGLWF5XMSSHRU9M9D9AVEGQNXPAH9")


class Member:
    """A member's directory that is written as a member writes it, entry by entry."""

    def __init__(
        self, folder: Path, *, populated: bool = True, number: int = 1, bootstrapped: Configuration = PINNED
    ) -> None:
        self.folder = folder
        self.disk = RealDisk(folder)
        identity = data_directory.read_identity(
            self.disk, "test", f"n{number}", BOOTSTRAPPED, lambda: f"{number:032x}"
        )
        self.opened = data_directory.open_storage(self.disk, identity, segment_bytes=SEGMENT_BYTES)
        self.journal = self.opened.journal
        self.world = World(populated=False)
        self.journal.setCurrentTerm(1, "n1")
        self.append(b"\x01")
        self.append(b"\x00" + encode_entry(bootstrapped))
        self.world.state.index = self.journal.last_index
        world = self.world
        original = world.state.apply

        def apply(index: int, payload: bytes) -> object:
            self.append(b"\x00" + payload)
            return original(self.journal.last_index, payload)

        world.state.apply = apply  # type: ignore[method-assign,assignment]  # the log comes first
        world.__init__(world.state, populated=populated)  # type: ignore[misc]  # people and spaces

    def append(self, command: bytes) -> None:
        self.journal.add(command, self.journal.last_index + 1, 1)
        for payload, index in self.journal.take_frames():
            self.opened.log.append([payload], index, self.journal.preamble())

    def book(self, number: int, start: int = FREE_CELL) -> None:
        envelope = self.world.envelope(
            self.world.booking(f"b{number}", start=start),
            scope="ann",
            key=f"key-{number}",
            keep_ms=KEEP_CLIENT_KEY_MS,
            session="s-ann",
        )
        assert self.world.batch(envelope)[0].ok

    def snapshot(self) -> None:
        index = self.journal.last_index
        head = SnapshotHead(
            self.journal.entry_at(index - 1), self.journal.entry_at(index), self.journal.membership_at(index)
        )
        writer = SnapshotWriter(self.disk, head, self.world.state.freeze())
        writer.write_all()
        writer.publish()

    def close(self) -> None:
        self.opened.log.close()
        self.disk.close()


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A directory with two snapshots and entries before, between and after them."""
    member = Member(tmp_path / "n1")
    member.book(1)
    member.snapshot()
    member.book(2, FREE_CELL + HOUR)
    assert member.world.cancel("b1").ok
    member.snapshot()
    member.book(3, FREE_CELL + 2 * HOUR)
    member.close()
    return tmp_path / "n1"


def contents(folder: Path) -> dict[str, tuple[bytes, int]]:
    return {file.name: (file.read_bytes(), file.stat().st_mtime_ns) for file in folder.iterdir()}


def flip(path: Path, needle: bytes) -> None:
    data = bytearray(path.read_bytes())
    data[data.index(needle)] ^= 1
    path.write_bytes(data)


def faults_in(folder: Path) -> str:
    examined = examine_directory(folder, SEGMENT_BYTES)
    assert not examined.proved
    return "; ".join(examined.faults)


def test_whole_files_are_proved_and_not_touched(folder: Path) -> None:
    before = contents(folder)
    examined = examine_directory(folder, SEGMENT_BYTES)
    assert examined.faults == [] and examined.notes == []
    assert (examined.cluster, examined.node_id, examined.snapshots) == ("test", "n1", 2)
    assert (examined.bookings, examined.outcomes) == (3, 3)
    assert examined.entries == 10  # the birth, people and log-ins, three bookings, one given back
    assert contents(folder) == before


def test_a_running_member_is_left_alone(folder: Path) -> None:
    disk = RealDisk(folder)
    assert "in use by a running member" in faults_in(folder)
    disk.close()
    with ReadOnlyDisk(folder), pytest.raises(StorageError, match="in use"):
        RealDisk(folder)
    with ReadOnlyDisk(folder) as looking, pytest.raises(AssertionError, match="opened read-only"):
        looking.create("x")


def test_it_looks_at_the_medium(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """After a failed sync the page cache holds what was never written: the kernel is told to forget each file before it is read."""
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
def test_flipped_bits_are_found(folder: Path, name: str) -> None:
    path = next(file for file in sorted(folder.iterdir()) if file.name.startswith(name))
    flip(path, b"n1" if name == "identity.json" else b"b1")
    assert path.name in faults_in(folder)


def test_a_state_that_the_log_does_not_give_is_found(folder: Path, tmp_path: Path) -> None:
    """A snapshot that is whole by itself, but of another history."""
    other = Member(tmp_path / "other")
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


def test_a_missing_segment_or_journal_is_found(folder: Path) -> None:
    (folder / "journal-0000000001.seg").unlink()
    assert "the journal's last segment, journal-0000000001.seg, is missing" in faults_in(folder)
    (folder / "journal-0000000001.last").unlink()
    assert "the journal is missing" in faults_in(folder)
    (folder / "identity.json").unlink()
    assert "not a member's data directory" in faults_in(folder)


def test_a_torn_end_is_noted_and_left(folder: Path) -> None:
    segment = folder / "journal-0000000001.seg"
    data = bytearray(segment.read_bytes())
    end = (len(data.rstrip(b"\0")) // SECTOR_BYTES + 2) * SECTOR_BYTES
    data[end : end + 4] = SECTOR_MARK + b"xyz"
    segment.write_bytes(data)
    examined = examine_directory(folder, SEGMENT_BYTES)
    assert examined.proved and "unfinished write" in examined.notes[0]
    assert segment.read_bytes() == data


@settings(max_examples=25, deadline=None)
@given(log=logs(max_batches=8), at=st.integers(0, 8))
def test_whatever_was_asked_is_proved(log: list[Batch], at: int) -> None:
    """Random logs, refusals and retries among them, with a snapshot somewhere: nothing that is right is called wrong."""
    with TemporaryDirectory() as folder:
        member = Member(Path(folder) / "n1", populated=False)
        for number, batch in enumerate(log):
            member.world.state.apply(0, encoded(batch))
            if number == at:
                member.snapshot()
        member.close()
        examined = examine_directory(Path(folder) / "n1", SEGMENT_BYTES)
        assert examined.faults == []
        assert examined.digest == member.world.state.digest.hex()


def test_an_erased_account_takes_its_promises_along(tmp_path: Path) -> None:
    member = Member(tmp_path / "n1")
    member.book(1)
    member.snapshot()
    member.book(2, FREE_CELL + HOUR)
    assert member.world.do(EraseAccount("hash-ann"), scope="ann", session="s-ann").ok
    member.close()
    examined = examine_directory(tmp_path / "n1", SEGMENT_BYTES)
    assert examined.faults == [] and (examined.outcomes, examined.bookings) == (0, 2)


def test_a_blocked_user_takes_the_promises_along(tmp_path: Path) -> None:
    member = Member(tmp_path / "n1")
    member.book(1)
    member.snapshot()
    member.book(2, FREE_CELL + HOUR)
    assert member.world.do(SetBlocked("ann", blocked=True), scope="root", session="s-root").ok
    member.close()
    examined = examine_directory(tmp_path / "n1", SEGMENT_BYTES)
    assert examined.faults == [] and examined.bookings == 2


def test_members_are_compared_where_their_logs_agree(folder: Path, tmp_path: Path) -> None:
    """The same entries, and then an end of another term: only the shared part proves anything."""
    behind = Member(tmp_path / "n2")
    behind.book(1)
    behind.close()
    one, other = examine_directories([folder, tmp_path / "n2"], SEGMENT_BYTES)
    assert one.proved and other.proved and one.index > other.index
    strange = Member(tmp_path / "n3")
    strange.book(9)  # another entry in the same place and term: cannot be
    strange.close()
    assert not all(each.proved for each in examine_directories([folder, tmp_path / "n3"], SEGMENT_BYTES))


def test_a_wrong_row_is_found_beside_a_right_one(tmp_path: Path) -> None:
    """It is in the only snapshot, and the journal from before is gone: by itself nothing contradicts it."""
    folders = [tmp_path / "n1", tmp_path / "n2"]
    for folder in folders:
        member = Member(folder)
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


def test_overlaps_and_false_bitmaps_are_counted_by_hand() -> None:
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


# Backups.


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


def test_a_backup_is_read_back_and_proved(backup: tuple[Path, World]) -> None:
    path, world = backup
    head, state = backups.read(path, KEY)
    assert (head.cluster, head.node_id, head.index, head.term) == ("test", "n2", world.state.index, 3)
    assert state.checksum() == world.state.checksum()
    examined = examine_backup(path, KEY)
    assert examined.proved and (examined.index, examined.bookings) == (world.state.index, 1)


def test_every_cut_and_every_flipped_bit_is_found(backup: tuple[Path, World]) -> None:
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
    """A file whose checksum is right, as anybody can write it."""
    data = (
        path.read_bytes()[:8]
        + b"".join(len(each).to_bytes(4, "little") + each for each in sealed)
        + b"DKRBEND1"
    )
    path.write_bytes(data + blake2b(data, digest_size=32).digest())
    backups.check(path)


def test_without_the_recovery_key_only_damage_is_seen(backup: tuple[Path, World]) -> None:
    path, _ = backup
    examined = examine_backup(path, None)
    assert not examined.proved and not examined.faults
    assert "its origin and contents" in examined.unproved[0] and "--identity" in examined.unproved[0]
    data = path.read_bytes()
    path.write_bytes(data[:99] + bytes([data[99] ^ 1]) + data[100:])
    assert "damaged" in examine_backup(path, None).faults[0]


def test_a_backup_sealed_by_somebody_with_the_recipient_alone_is_forged(
    backup: tuple[Path, World], tmp_path: Path
) -> None:
    """The recipient is public, so the file opens; the proof key is not, so nothing in it is believed or even decoded."""
    path, world = backup
    forger = BackupKey(str(KEY.backup_key.recipient), bytes(32))
    head = backups.BackupHead("test", "n2", world.now_ms, world.state.index, 3, ConfigurationAt(2, PINNED))
    path.write_bytes(b"".join(backups.chunks(head, world.state.freeze(), [forger])))
    (fault,) = examine_backup(path, KEY).faults
    assert "FORGED" in fault
    with pytest.raises(backups.UnprovedBackupError, match="FORGED"):
        backups.restore_cluster(path, config(tmp_path), KEY)
    assert not (tmp_path / "data").exists()


def test_frames_of_a_genuine_backup_prove_nothing_elsewhere(backup: tuple[Path, World]) -> None:
    """Left out, in another order, doubled, or one of them made anew by a stranger, with a checksum that is right."""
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


def test_each_of_several_recovery_keys_opens_and_proves(backup: tuple[Path, World]) -> None:
    path, world = backup
    other, stranger = RecoveryKey.generate(), RecoveryKey.generate()
    head = backups.BackupHead("test", "n2", world.now_ms, world.state.index, 3, ConfigurationAt(2, PINNED))
    keys = [KEY.backup_key, other.backup_key]
    path.write_bytes(b"".join(backups.chunks(head, world.state.freeze(), keys)))
    assert examine_backup(path, KEY).proved and examine_backup(path, other).proved
    assert "does not open" in examine_backup(path, stranger).faults[0]


def test_a_backup_of_format_0_names_the_commands_that_read_it(backup: tuple[Path, World]) -> None:
    path, _ = backup
    path.write_bytes(b"DSKBACK1" + path.read_bytes()[8:])
    assert "deskraft cluster restore" in examine_backup(path, KEY).faults[0]


def opened(folder: Path, node_id: str) -> tuple[data_directory.Opened, data_directory.DiskIdentity]:
    disk = RealDisk(folder)
    try:
        identity = data_directory.read_identity(disk, "test", node_id, BOOTSTRAPPED)
        content = data_directory.open_storage(disk, identity)
        assert data_directory.check_members(content, identity, BOOTSTRAPPED) == ""
        content.log.close()
        return content, identity
    finally:
        disk.close()


def test_a_restore_makes_the_members_of_a_new_cluster(backup: tuple[Path, World], tmp_path: Path) -> None:
    path, world = backup
    restored = backups.restore_cluster(path, config(tmp_path), KEY)
    assert restored.index == INDEX_STRIDE
    placed = set()
    for folder in restored.directories:
        assert examine_directory(folder).faults == []
        content, identity = opened(folder, folder.name)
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
    for seat in SEATS:  # a member of the old cluster, and one of another restore
        old = Introduction(seat.id, seat.incarnation, "f1", 2, seat.raft)
        assert check_admission(one, one, old).code == "other-founding"
        stranger = Introduction(seat.id, "0" * 32, "", 0, seat.raft)
        assert check_admission(one, one, stranger).code == "other-disk"


def test_a_restore_touches_nothing_that_is_there(backup: tuple[Path, World], tmp_path: Path) -> None:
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


def test_a_modified_backup_prints_what_the_manual_says(backup: tuple[Path, World]) -> None:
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


def test_a_second_restore_of_one_backup_is_another_cluster(
    backup: tuple[Path, World], tmp_path: Path
) -> None:
    path, _ = backup
    first = backups.restore_cluster(path, config(tmp_path / "one"), KEY)
    second = backups.restore_cluster(path, config(tmp_path / "two"), KEY)
    assert first.founding != second.founding
    head, state = backups.read(path, KEY)
    again = restore(state.freeze().chunks())
    assert again.accounts.sessions and head.index == again.index
    assert snapshot_files.snapshot_name(first.index) in os.listdir(first.directories[0])
    assert encode_batch(0, [])  # nothing of the log is needed beside the file


def test_the_verdict_begins_without_faults() -> None:
    assert Examined("x").proved
