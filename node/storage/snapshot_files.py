"""Snapshot files: written incrementally alongside normal work, published atomically.

A file `snapshot-<index>.dsk` is a header of our own (which log entries it ends with, and the configuration in force there) and the state
machine's own checksummed stream. It is written under another name, synced, renamed, and the directory synced: a name without `.part` is a
whole file. A frozen view is encoded in chunks of 64 KiB, so the event loop is never held for longer than one, and written on another thread.

The configuration is in the header because the entry that carried it goes with the journal before the snapshot (Ongaro's thesis, 4.1 and 5.1).

The last two are kept, and the journal reaches back to the older of them (`node.storage.data_directory`). A snapshot that fails its checks
stops the member with instructions; it is never taken for an empty state.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterator
from typing import NamedTuple

import msgspec

from deskraft.node.errors import OtherProgramError, StorageError
from deskraft.node.raft.log import Entry
from deskraft.node.raft.membership import ConfigurationAt
from deskraft.node.runtime.garbage_collector import freeze_new_tables
from deskraft.node.storage.disk import Disk, File
from deskraft.statemachine.state import FrozenState, SnapshotError, State, restore
from deskraft.statemachine.versions import VERSIONS, UnknownVersionError

_MAGIC = b"DKRSNAP1"
_PREFIX, _SUFFIX, _PART = "snapshot-", ".dsk", ".part"
READ_BYTES = 1 << 20
KEPT = 2
# A wiped member is refused until its entry is opened for another disk, so "start again empty" alone would be false advice.
FETCH_ANEW = (
    "move this member's data directory away, run deskraft cluster replace with its id on another node, and start this one again: "
    "it then fetches the state"
)
_head_decoder = msgspec.msgpack.Decoder(tuple[Entry, Entry, ConfigurationAt])


class CorruptSnapshotError(StorageError):
    """A snapshot file is damaged."""


class SnapshotHead(NamedTuple):
    """Where in the log a snapshot stands: its last entry and the one before (PySyncObj compares both).

    `placed` is the configuration as of the last entry.
    """

    previous: Entry
    last: Entry
    placed: ConfigurationAt

    @property
    def last_index(self) -> int:
        """The last index that the state reflects."""
        return self.last[1]


def snapshot_name(index: int) -> str:
    """File name of the snapshot at that index; names sort as indexes do."""
    return f"{_PREFIX}{index:020d}{_SUFFIX}"


def index_of(name: str) -> int:
    """Inverse of `snapshot_name`."""
    return int(name[len(_PREFIX) : -len(_SUFFIX)])


def published(disk: Disk) -> list[str]:
    """Names of the whole snapshots, oldest first."""
    return [name for name in disk.names() if name.startswith(_PREFIX) and name.endswith(_SUFFIX)]


def remove_unfinished(disk: Disk) -> None:
    """At start: what was under way when the process died."""
    for name in disk.names():
        if name.startswith(_PREFIX) and name.endswith(_PART):
            disk.remove(name)


class SnapshotWriter:
    """One snapshot in the making: write each `next_chunk` until there is none, then `publish`. All but `next_chunk` blocks on the disk."""

    def __init__(self, disk: Disk, head: SnapshotHead, frozen: FrozenState) -> None:
        self.head = head
        self._disk = disk
        self._name = snapshot_name(head.last_index)
        self._chunks: Iterator[bytes] = frozen.chunks()
        self._file: File = disk.create(self._name + _PART)
        header = msgspec.msgpack.encode(head)
        self._offset = 0
        self.write(
            _MAGIC + len(header).to_bytes(4, "little") + zlib.crc32(header).to_bytes(4, "little") + header
        )

    def write(self, data: bytes) -> None:
        """Add a chunk to the file."""
        self._file.write(data, self._offset)
        self._offset += len(data)

    def next_chunk(self) -> bytes | None:
        """Encode the next one. None: that was all; an empty one: there was looking to do, and nothing to write yet."""
        return next(self._chunks, None)

    def write_all(self) -> None:
        """Write what is left."""
        while (chunk := self.next_chunk()) is not None:
            self.write(chunk)

    def publish(self) -> str:
        """Make the file durable and give it its name."""
        self._file.sync()
        self._file.close()
        self._disk.rename(self._name + _PART, self._name)
        self._disk.sync_directory()
        return self._name

    def abandon(self) -> None:
        """Give up (another snapshot was installed meanwhile)."""
        self._file.close()
        self._disk.remove(self._name + _PART)


def load(
    disk: Disk, name: str, suffix: str = "", *, versions: range = VERSIONS
) -> tuple[SnapshotHead, State]:
    """Read and check a snapshot whole. Raises CorruptSnapshotError, or OtherProgramError when it is of none of these versions."""
    try:
        return _load(disk, name, suffix, versions)
    except UnknownVersionError as error:
        raise OtherProgramError(str(error)) from None
    except (SnapshotError, ValueError, msgspec.DecodeError) as error:
        raise CorruptSnapshotError(
            f"{name} is damaged ({error}). Do not delete individual files: {FETCH_ANEW}, or restore a backup"
        ) from error


def _load(disk: Disk, name: str, suffix: str, versions: range) -> tuple[SnapshotHead, State]:
    start = disk.read(name + suffix, 0, 16)
    if start[:8] != _MAGIC:
        raise ValueError("it has no snapshot header")
    length = int.from_bytes(start[8:12], "little")
    header = disk.read(name + suffix, 16, length)
    if len(header) != length or zlib.crc32(header).to_bytes(4, "little") != start[12:16]:
        raise ValueError("the checksum of its header does not match")
    head = SnapshotHead(*_head_decoder.decode(header))
    if head.last_index != index_of(name):
        raise ValueError(f"it ends at entry {head.last_index}")
    state = restore(_chunks(disk, name + suffix, 16 + length), versions)
    return head, state


def _chunks(disk: Disk, name: str, offset: int) -> Iterator[bytes]:
    freeze_new_tables()  # the first chunk is asked for when there are some
    while chunk := disk.read(name, offset, READ_BYTES):
        offset += len(chunk)
        yield chunk


class SnapshotReceiver:
    """A snapshot arriving from the leader, kept by name so that an interrupted transfer resumes."""

    def __init__(self, disk: Disk, name: str, size_bytes: int) -> None:
        self.name = name
        self.size_bytes = size_bytes
        self.offset_bytes = 0
        self._disk = disk
        self._file = disk.create(name + _PART)
        self._loaded: tuple[SnapshotHead, State] | None = None  # checked and closed, waiting for its archive
        self.published = False

    @property
    def complete(self) -> bool:
        """Whether every byte has arrived."""
        return self.offset_bytes >= self.size_bytes

    def write(self, offset_bytes: int, data: bytes) -> None:
        """A chunk; one that does not continue what is here is ignored."""
        if offset_bytes == self.offset_bytes:
            self._file.write(data, offset_bytes)
            self.offset_bytes += len(data)

    def publish(self, versions: range = VERSIONS, archived_rows: int = 0) -> tuple[SnapshotHead, State]:
        """Check the whole file, make it durable, give it its name. Blocks. Raises what `load` does (file dropped).

        It gets no name while it counts more than the `archived_rows` that are durable here: call again when they are.
        """
        if self._loaded is None:
            self._file.sync()
            self._file.close()
            try:
                self._loaded = load(self._disk, self.name, _PART, versions=versions)
            except StorageError:
                self._disk.remove(self.name + _PART)
                raise
        loaded = self._loaded
        if loaded[1].archive.mark.rows <= archived_rows:
            self._disk.rename(self.name + _PART, self.name)
            self._disk.sync_directory()
            self.published, self._loaded = True, None
        return loaded

    def abandon(self) -> None:
        """Another one is offered."""
        if self._loaded is None:
            self._file.close()
        self._loaded = None
        self._disk.remove(self.name + _PART)
