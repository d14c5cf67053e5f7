"""Read-only access to format-0 journals, snapshots and backups.

    journal frame   "DSK1" u32 | sequence u64 | length u32 | payload crc32 u32 | header crc32 u32 | payload
    snapshot        "DSKSNAP2" | length u32 | crc32 u32 | head | state stream
    backup          "DSKBACK1" | length u32 | crc32 u32 | head | state stream | "DSKBEND1" | blake2b-256 of all before

Journal frames follow each other without padding, in zero-filled segments. Journal operations, file headers and configurations
use the same encoding as the current format.
"""

import struct
import time
import zlib
from collections.abc import Callable, Iterator
from hashlib import blake2b
from pathlib import Path
from typing import BinaryIO, NamedTuple

import msgspec

from deskraft.migration.rules0.snapshot_frames import SnapshotError
from deskraft.migration.rules0.state import State, restore
from deskraft.node.errors import StorageError
from deskraft.node.raft.log import Entry, RaftLog
from deskraft.node.raft.membership import ENTRY_PREFIX, Configuration, ConfigurationAt
from deskraft.node.storage.backup import FORMAT_0_MAGIC, BackupHead, CorruptBackupError

Progress = Callable[[str], None]

IDENTITY = "identity.json"
_BACKUP_END = b"DSKBEND1"
_HASH_BYTES = 32
_SEGMENT_BYTES = 8 << 20
_SECTOR_BYTES = 512
_READ_BYTES = 1 << 20
_FRAME_MAGIC = (0x4453_4B31).to_bytes(4, "little")
_FRAME_HEADER = struct.Struct("<4sQIII")
_PROGRESS_SECONDS = 2.0


class Identity(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The content of `identity.json`."""

    format: int
    cluster: str
    node_id: str
    incarnation: str
    birth: ConfigurationAt
    crc32: int


class Replayed(NamedTuple):
    """A member's state and configuration after replaying its whole log, including uncommitted entries."""

    identity: Identity
    last_term: int
    last_index: int
    configuration: Configuration
    state: State


def read_identity(folder: Path) -> Identity:
    """Read and verify the folder's format-0 `identity.json`. Raise StorageError or OSError on failure."""
    raw = (folder / IDENTITY).read_bytes()
    try:
        if msgspec.json.decode(raw, type=dict).get("format") == 1:
            raise StorageError(
                f"{folder} is older than release a7b097a: start the cluster once with that release, stop it, and repeat"
            )
        identity = msgspec.json.decode(raw, type=Identity)
    except ValueError as error:
        raise StorageError(f"{folder / IDENTITY} is damaged: {error}") from error
    if identity.crc32 != zlib.crc32(msgspec.json.encode(msgspec.structs.replace(identity, crc32=0))):
        raise StorageError(f"{folder / IDENTITY} is damaged: its checksum does not match")
    return identity


def replay_folder(folder: Path, progress: Progress) -> Replayed:
    """Load the newest snapshot and apply the rest of the log by the old rules. Raises StorageError or OSError."""
    identity = read_identity(folder)
    try:
        payloads = _journal_payloads(folder)
        log, _ = RaftLog.replay(payloads)
        log.base = identity.birth
        state, applied = State(), 1
        if snapshots := sorted(folder.glob("snapshot-*.dsk")):
            _require(bool(payloads), "there is a snapshot and no journal")
            progress(f"{identity.node_id}: loading {snapshots[-1].name}")
            previous, last, membership, state = _read_snapshot(snapshots[-1])
            log.base, applied = membership or log.base, last[1]
            log.align(previous, last)
        else:
            _require(
                log.first_index == 1,
                f"the journal begins at entry {log.first_index} and there is no snapshot",
            )
    except (StorageError, ValueError, TypeError) as error:
        raise StorageError(f"{folder} is damaged: {error}") from error
    report_at = 0.0
    for index in range(applied + 1, log.last_index + 1):
        if time.monotonic() >= report_at:
            progress(f"{identity.node_id}: replaying entry {index} of {log.last_index}")
            report_at = time.monotonic() + _PROGRESS_SECONDS
        command = log.entry_at(index)[0]
        # Skip entries that carry no state machine command, such as no-ops and configuration changes.
        if command[:1] == b"\x00" and command[:2] != ENTRY_PREFIX:
            state.apply(index, command[1:])
    return Replayed(identity, log.last_term, log.last_index, log.membership.configuration, state)


def read_backup(path: Path) -> tuple[BackupHead, State]:
    """Verify a format-0 backup's checksum and return its header and state. Raise CorruptBackupError or OSError on failure."""
    end = path.stat().st_size - len(_BACKUP_END) - _HASH_BYTES
    try:
        with path.open("rb") as file:
            checksum = blake2b(digest_size=_HASH_BYTES)
            for chunk in _chunks(file, end):
                checksum.update(chunk)
            checksum.update(_BACKUP_END)
            _require(file.read() == _BACKUP_END + checksum.digest(), "it is damaged or truncated")
            file.seek(len(FORMAT_0_MAGIC))
            return msgspec.msgpack.decode(_head(file), type=BackupHead), restore(_chunks(file, end))
    except (SnapshotError, ValueError) as error:
        raise CorruptBackupError(
            f"{path.name} is not a complete backup: {error}. Take another copy of it, or another backup"
        ) from error


def _read_snapshot(path: Path) -> tuple[Entry, Entry, ConfigurationAt | None, State]:
    try:
        with path.open("rb") as file:
            magic = file.read(8)
            membership = None
            if magic == b"DSKSNAP2":
                previous, last, membership = msgspec.msgpack.decode(
                    _head(file), type=tuple[Entry, Entry, ConfigurationAt]
                )
            else:  # Release a7b097a also accepted this older snapshot format, which has no configuration.
                _require(magic == b"DSKSNAP1", "it has no snapshot header")
                previous, last = msgspec.msgpack.decode(_head(file), type=tuple[Entry, Entry])
            return previous, last, membership, restore(_chunks(file, path.stat().st_size))
    except (SnapshotError, ValueError) as error:
        raise ValueError(f"{path.name}: {error}") from error


def _require(holds: bool, fault: str) -> None:
    if not holds:
        raise ValueError(fault)


def _head(file: BinaryIO) -> bytes:
    length, crc32 = int.from_bytes(file.read(4), "little"), file.read(4)
    head = file.read(min(length, _READ_BYTES))
    if zlib.crc32(head).to_bytes(4, "little") != crc32:
        raise ValueError("the checksum of its header does not match")
    return head


def _chunks(file: BinaryIO, end: int) -> Iterator[bytes]:
    while chunk := file.read(max(0, min(_READ_BYTES, end - file.tell()))):
        yield chunk


def _journal_payloads(folder: Path) -> list[bytes]:
    """Return the payloads of all journal frames. Raise ValueError if the journal is damaged.

    A torn final write is skipped, because it was never acknowledged.
    """
    paths = sorted(folder.glob("journal-*.seg"))
    payloads: list[bytes] = []
    expected: int | None = None
    for path in paths:
        data, offset = path.read_bytes(), 0
        if len(data) < _SEGMENT_BYTES:
            raise ValueError(f"{path.name} is truncated")
        while (frame := _frame_at(data, offset)) is not None:
            sequence, payload = frame
            if expected not in (None, sequence):
                raise ValueError(f"{path.name} has frame {sequence} where frame {expected} was expected")
            payloads.append(payload)
            expected, offset = sequence + 1, offset + _FRAME_HEADER.size + len(payload)
        if len(data.rstrip(b"\0")) > offset and not (path == paths[-1] and _is_torn(data, offset)):
            raise ValueError(f"{path.name} has a broken frame at byte {offset}")
    return payloads


def _header_at(data: bytes, offset: int) -> tuple[int, int, int] | None:
    """Return the sequence number, length and payload checksum of the frame header at `offset`, or None if it is invalid."""
    raw = data[offset : offset + _FRAME_HEADER.size]
    if len(raw) < _FRAME_HEADER.size:
        return None
    magic, sequence, length, payload_crc, header_crc = _FRAME_HEADER.unpack(raw)
    valid = magic == _FRAME_MAGIC and zlib.crc32(raw[:-4]) == header_crc
    return (sequence, length, payload_crc) if valid else None


def _frame_at(data: bytes, offset: int) -> tuple[int, bytes] | None:
    if (header := _header_at(data, offset)) is None:
        return None
    sequence, length, payload_crc = header
    start = offset + _FRAME_HEADER.size
    payload = data[start : start + length]
    return (sequence, payload) if len(payload) == length and zlib.crc32(payload) == payload_crc else None


def _is_torn(data: bytes, offset: int) -> bool:
    """Return whether the invalid frame at `offset` is a torn write: no data follows it, and one of its sectors is still all zeros."""
    written_end = len(data.rstrip(b"\0"))
    later = offset
    while (later := data.find(_FRAME_MAGIC, later + 1, written_end)) != -1:
        if _frame_at(data, later) is not None:
            return False
    header = _header_at(data, offset)
    end = offset + _FRAME_HEADER.size + (header[1] if header else 0)
    if header is None:
        end = max(end, written_end)
    sectors = range(offset - offset % _SECTOR_BYTES, min(end, len(data)), _SECTOR_BYTES)
    return written_end <= end and any(
        not any(data[max(start, offset) : min(start + _SECTOR_BYTES, end)]) for start in sectors
    )
