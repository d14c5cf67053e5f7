"""Builds whole data directories as a stopped member leaves them, for the tests of the offline commands."""

from pathlib import Path

from deskraft.node.config.cluster_file import Config, NodeAddress
from deskraft.node.raft.membership import (
    Configuration,
    ConfigurationAt,
    MemberEntry,
    bootstrap_configuration,
    encode_entry,
)
from deskraft.node.storage import data_directory
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.snapshot_files import SnapshotHead, SnapshotWriter
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS
from scripts.tools.model.builders import FREE_CELL, HOUR, World

SEGMENT_BYTES = 1 << 18
SEATS = tuple(
    MemberEntry(f"n{i}", f"127.0.0.1:{7000 + i}", f"127.0.0.1:{8000 + i}", True, f"{i:032x}")
    for i in (1, 2, 3)
)
BOOTSTRAPPED = ConfigurationAt(0, bootstrap_configuration({seat.id: (seat.raft, seat.api) for seat in SEATS}))
PINNED = Configuration("f1", SEATS)
KEY = RecoveryKey.from_text("AGE-SECRET-KEY-1QT50LW3UJVR8LJ6RRFXVTV0D6RLERCGLWF5XMSSHRU9M9D9AVEGQNXPAH9")


class DirectoryBuilder:
    """A builder that writes a data directory entry by entry, as a running member does."""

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
        self.world = World(populated=False, version=1)  # Every cluster's log begins at version 1.
        self.journal.setCurrentTerm(1, "n1")
        self.append(b"\x01")
        self.append(b"\x00" + encode_entry(bootstrapped))
        self.world.state.index = self.journal.last_index
        world = self.world
        original = world.state.apply

        def apply(index: int, payload: bytes) -> object:
            self.append(b"\x00" + payload)
            return original(self.journal.last_index, payload)

        world.state.apply = apply  # type: ignore[method-assign,assignment]  # Log each entry before applying it.
        world.__init__(world.state, populated=populated)  # type: ignore[misc]  # Create the test users and spaces.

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


def contents(folder: Path) -> dict[str, tuple[bytes, int]]:
    return {file.name: (file.read_bytes(), file.stat().st_mtime_ns) for file in folder.iterdir()}


def flip_bit(path: Path, needle: bytes) -> None:
    data = bytearray(path.read_bytes())
    data[data.index(needle)] ^= 1
    path.write_bytes(data)


def open_directory(folder: Path, node_id: str) -> tuple[data_directory.Opened, data_directory.DiskIdentity]:
    disk = RealDisk(folder)
    try:
        identity = data_directory.read_identity(disk, "test", node_id, BOOTSTRAPPED)
        content = data_directory.open_storage(disk, identity)
        assert data_directory.check_members(content, identity, BOOTSTRAPPED) == ""
        content.log.close()
        return content, identity
    finally:
        disk.close()


def directory_with_bookings(
    data: Path, number: int, bookings: int, *, members: Configuration | None = None
) -> Path:
    """Create the data directory of member `number` with the given number of bookings, and return its path."""
    member = DirectoryBuilder(
        data / f"n{number}", number=number, bootstrapped=members or Configuration("f1", SEATS)
    )
    for each in range(bookings):
        member.book(each, FREE_CELL + each * HOUR)
    member.close()
    return member.folder


def config_for(data: Path) -> Config:
    nodes = {f"n{i}": NodeAddress("127.0.0.1", 7000 + i, "127.0.0.1", 8000 + i) for i in (1, 2, 3)}
    return Config("test", nodes, data, data.parent / "secret", 50_000, None)
