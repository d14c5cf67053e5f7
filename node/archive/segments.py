"""Reading and writing the archive's segment files. All calls block.

    archive-<segment>.arc: "DKRARCH2" | number of blocks u32 | offset u32 of each block and of the end | blocks
    block: CRC-32 u32 | zlib of a msgpack array of up to BLOCK_ROWS rows

The CRC is seeded with the rolling hash before the segment and with the block's number, so a block that is read on its own is
verified to belong at that position.

A file is never changed in place: it is written under another name, synced and renamed. Rows beyond those that the reader
expects are ignored. Rows that were declared lost are `LOST_ROW`; a segment with only such rows is built without reading a file.
"""

import errno
import struct
import zlib
from collections.abc import Iterator
from contextlib import suppress
from itertools import accumulate, groupby, pairwise

from msgspec import msgpack

from deskraft.node.archive.pacing import paced
from deskraft.node.errors import StorageError
from deskraft.node.storage.disk import Disk
from deskraft.statemachine.archive.rows import LOST_ROW, ArchiveView, Row, chained, segment_of
from deskraft.statemachine.limits import ARCHIVE_SEGMENT_ROWS

MAGIC = b"DKRARCH2"
BLOCK_ROWS = 8  # Rows per compressed block; reading one row decompresses its whole block.
MAX_BLOCK_BYTES = 4 << 20  # Caps a read, so that a damaged offset cannot allocate gigabytes.
MAX_KEPT_TABLES = 1_024  # The maximum number of cached offset tables, at 8 KiB each.
_HEAD_BYTES = len(MAGIC) + 4
_PREFIX, _SUFFIX, _PART = "archive-", ".arc", "archive.part"
# Error codes that mean a damaged file. File systems report a bad checksum as EBADMSG and a damaged inode as EUCLEAN.
_FILE_AT_FAULT = (errno.EIO, errno.EACCES, errno.EBADMSG, getattr(errno, "EUCLEAN", errno.EIO))

_decode = msgpack.Decoder(list[Row]).decode


class DamagedSegmentError(StorageError):
    """A segment file is missing, unreadable or does not match the replicated state."""

    def __init__(self, segment: int, why: str) -> None:
        super().__init__(f"{name_of(segment)} {why}")
        self.segment = segment


def name_of(segment: int) -> str:
    """Return the segment's file name."""
    return f"{_PREFIX}{segment:08d}{_SUFFIX}"


def last_resort(segment: int) -> str:
    """Return advice for the operator on a damaged segment that no member can repair."""
    return (
        "If no node has an intact copy, take the file from a backup, or give its bookings up: "
        f"deskraft cluster give-up-segment {segment}"
    )


def _crc(view: ArchiveView, segment: int, block: int, body: bytes) -> bytes:
    return zlib.crc32(body, zlib.crc32(view.hashes[segment], block)).to_bytes(4, "little")


def _deflate(data: bytes) -> bytes:
    """Compress with fixed Huffman codes, which makes the output a sixth larger but halves the time to read it."""
    deflater = zlib.compressobj(1, memLevel=5, strategy=zlib.Z_FIXED)
    return deflater.compress(data) + deflater.flush()


def pack(view: ArchiveView, segment: int, rows: list[Row]) -> bytes:
    """Encode the rows as the content of a segment file."""
    bodies = (
        _deflate(msgpack.encode(rows[at : at + BLOCK_ROWS])) for at in paced(range(0, len(rows), BLOCK_ROWS))
    )
    blocks = [_crc(view, segment, number, body) + body for number, body in enumerate(bodies)]
    offsets = accumulate(map(len, blocks), initial=_HEAD_BYTES + 4 * (len(blocks) + 1))
    return b"".join((MAGIC, struct.pack(f"<{len(blocks) + 2}I", len(blocks), *offsets), *blocks))


def _unpack_block(view: ArchiveView, segment: int, block: int, data: bytes) -> list[Row]:
    if data[:4] != _crc(view, segment, block, data[4:]):
        raise DamagedSegmentError(segment, "is damaged, or belongs to another cluster")
    try:
        return _decode(zlib.decompress(data[4:]))
    except (zlib.error, ValueError) as error:
        raise DamagedSegmentError(segment, f"is damaged ({error})") from error


def unpack(view: ArchiveView, segment: int, data: bytes) -> list[Row]:
    """Decode all rows of a segment file, verifying only the CRCs. Raise DamagedSegmentError if the file is damaged."""
    blocks = int.from_bytes(data[len(MAGIC) : _HEAD_BYTES], "little")
    if not data.startswith(MAGIC) or len(data) < _HEAD_BYTES + 4 * (blocks + 1):
        raise DamagedSegmentError(segment, "is damaged: it has no segment header")
    offsets = struct.unpack_from(f"<{blocks + 1}I", data, _HEAD_BYTES)
    rows: list[Row] = []
    for block, (first, end) in enumerate(pairwise(paced(offsets))):
        rows += _unpack_block(view, segment, block, data[first:end])
    return rows


def proved(view: ArchiveView, segment: int, found: list[Row]) -> list[Row]:
    """Combine a file's rows (`found`) with the view's pending rows, verify them against the rolling hash and return them redacted.

    Raises DamagedSegmentError.
    """
    span = view.span(segment)
    pending = view.pending_in(span)
    stored = len(span) - len(pending)
    if view.needs_file(segment) and len(found) < stored:
        raise DamagedSegmentError(segment, f"is an older copy: it has {len(found)} of {stored} rows")
    lost = view.lost_in(segment)
    surviving = [*found[lost:stored], *pending[max(0, lost - stored) :]]
    before = view.lost[segment].hash if lost else view.hashes[segment]
    if lost < len(span) and chained(before, paced(surviving)) != view.hashes[segment + 1]:
        raise DamagedSegmentError(segment, "has rows that differ from those the cluster archived")
    return [LOST_ROW] * lost + view.redaction.applied(surviving)


def checked(view: ArchiveView, segment: int, data: bytes) -> bytes:
    """Return file content with exactly the segment's verified, redacted rows. Raise DamagedSegmentError if `data` is damaged.

    `data` is the existing file's content, or empty if all rows are pending.
    """
    file_rows = unpack(view, segment, data) if data else []
    rows = proved(view, segment, file_rows)
    return data if rows == file_rows else pack(view, segment, rows)


def read(disk: Disk, segment: int, offset_bytes: int = 0, size_bytes: int = -1) -> bytes:
    """Read raw, unverified bytes of a segment file. Raise DamagedSegmentError if the file is missing or damaged, and OSError otherwise."""
    try:
        return disk.read(name_of(segment), offset_bytes, size_bytes)
    except FileNotFoundError:
        raise DamagedSegmentError(segment, "is missing") from None
    except OSError as error:
        if error.errno not in _FILE_AT_FAULT:
            raise
        raise DamagedSegmentError(segment, f"cannot be read ({error.strerror})") from error


def load(disk: Disk, view: ArchiveView, segment: int) -> list[Row]:
    """Return a segment's verified and redacted rows."""
    file_rows = unpack(view, segment, read(disk, segment)) if view.needs_file(segment) else []
    return proved(view, segment, file_rows)


def content(disk: Disk, view: ArchiveView, segment: int) -> bytes:
    """Return the verified and redacted file content of a segment, including its pending rows."""
    return checked(view, segment, read(disk, segment) if view.needs_file(segment) else b"")


def contents(disk: Disk, view: ArchiveView) -> Iterator[bytes]:
    """Yield the verified and redacted file content of every segment in the view."""
    return (content(disk, view, segment) for segment in view.segments)


def block_start(row_number: int) -> int:
    """Return the number of the first row of the block that contains this row."""
    return row_number - row_number % ARCHIVE_SEGMENT_ROWS % BLOCK_ROWS


def load_block(disk: Disk, view: ArchiveView, first: int, count: int = 1) -> list[Row]:
    """Return the unredacted rows of `count` blocks of one segment, starting at row `first`. Raise DamagedSegmentError on damage."""
    segment = segment_of(first)
    whole = view.span(segment)
    span, at = range(first, min(first + count * BLOCK_ROWS, whole.stop)), first - whole.start
    pending = view.pending_in(span)
    stored = len(span) - len(pending)
    rows = _read_blocks(disk, view, segment, at // BLOCK_ROWS, -(-stored // BLOCK_ROWS)) if stored else []
    # Rows are missing if the file is damaged or was replaced between two reads. Loading the whole file distinguishes the two cases.
    if len(rows) < stored:
        return load(disk, view, segment)[at : at + len(span)]
    return view.without_lost(first, [*rows[:stored], *pending])


def load_blocks(disk: Disk, view: ArchiveView, firsts: list[int]) -> Iterator[Row]:
    """Yield the unredacted rows of the blocks that start at `firsts`, in ascending order. Adjacent blocks are read together."""
    for _, group in groupby(
        enumerate(firsts), lambda each: (segment_of(each[1]), each[1] - each[0] * BLOCK_ROWS)
    ):
        run = [first for _, first in group]
        yield from load_block(disk, view, run[0], len(run))


def _read_blocks(disk: Disk, view: ArchiveView, segment: int, block: int, count: int) -> list[Row]:
    rows: list[Row] = []
    try:
        offsets = struct.unpack(
            f"<{count + 1}I", read(disk, segment, _HEAD_BYTES + 4 * block, 4 * (count + 1))
        )
        base = offsets[0]
        data = read(disk, segment, base, min(abs(offsets[-1] - base), MAX_BLOCK_BYTES))
        for number, (first, end) in enumerate(pairwise(offsets), block):
            rows += _unpack_block(view, segment, number, data[first - base : end - base])
    except DamagedSegmentError, struct.error:
        return []
    return rows


class BlockReader:
    """Reads scattered blocks with one disk read each, on any thread.

    It caches the files' offset tables. A stale table is detected because the block then fails its CRC.
    """

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self._tables: dict[int, bytes] = {}  # Cached offset tables, by segment number.

    def block(self, view: ArchiveView, first: int) -> list[Row]:
        """Return the unredacted rows of the block that starts at row `first`. Raise DamagedSegmentError on damage."""
        if first + BLOCK_ROWS <= view.stored:
            segment, within = divmod(first, ARCHIVE_SEGMENT_ROWS)
            block = within // BLOCK_ROWS
            with suppress(DamagedSegmentError, struct.error):
                start, end = struct.unpack_from(
                    "<2I", self._tables.get(segment) or self._table(segment), 4 * block
                )
                data = read(self._disk, segment, start, min(abs(end - start), MAX_BLOCK_BYTES))
                if len(rows := _unpack_block(view, segment, block, data)) == BLOCK_ROWS:
                    return rows
            # The file was replaced or is damaged, so drop its cached offsets.
            self._tables.pop(segment, None)
        return load_block(self._disk, view, first)

    def _table(self, segment: int) -> bytes:
        if len(self._tables) >= MAX_KEPT_TABLES:
            self._tables.clear()
        table = read(self._disk, segment, _HEAD_BYTES, 4 * (ARCHIVE_SEGMENT_ROWS // BLOCK_ROWS + 2))
        self._tables[segment] = table
        return table


def write(disk: Disk, segment: int, data: bytes) -> None:
    """Write a segment file atomically and durably. Calls must not run concurrently."""
    file = disk.create(_PART)
    try:
        file.write(data, 0)
        file.sync()
    finally:
        file.close()
    disk.rename(_PART, name_of(segment))
    disk.sync_directory()


def redact(disk: Disk, view: ArchiveView, segment: int) -> None:
    """Rewrite a segment file if it contains redacted data, rows declared lost, or rows beyond the view. Raises DamagedSegmentError."""
    file_rows = unpack(view, segment, read(disk, segment))
    span = view.span(segment)
    if view.without_lost(span.start, view.redaction.applied(file_rows[: len(span)])) != file_rows:
        write(disk, segment, pack(view, segment, proved(view, segment, file_rows)))


def is_redacted(disk: Disk, view: ArchiveView, segment: int) -> bool:
    """Verify a segment file against the rolling hash, and return whether it is fully redacted. Raise DamagedSegmentError on damage."""
    file_rows = unpack(view, segment, read(disk, segment))
    rows = proved(view, segment, file_rows)
    return rows == file_rows[: len(rows)]


def remove_beyond(disk: Disk, view: ArchiveView) -> None:
    """Delete the partial file and any segment files beyond the view's last segment, which a crash may have left behind."""
    first = name_of(len(view.segments))
    for name in disk.names():
        if name == _PART or (name.startswith(_PREFIX) and name.endswith(_SUFFIX) and name >= first):
            disk.remove(name)
    disk.sync_directory()
