"""Snapshots: a frozen view of the state, its encoding and its strict decoding.

**Freezing** copies no rows (`frozen_view.py`). Encoding proceeds in small chunks while further entries are applied to the live state.

**Format.** A snapshot is a sequence of frames (`frames.py`). Each body is one msgpack array: first a header (format, version,
index, digest, clock, row count of each table), then the rows of the tables in the order of `tables/`, then a trailer with a
checksum over all of them. The version is the cluster's rules version (`statemachine.versions`). The snapshot and its checksum
include only the tables and fields of that version.

**Restoring** fills an empty state through the same methods that the rules use, and checks each row (`tables/`). At the end it
recomputes the checksum from the restored tables and compares it with the trailer. Any error raises SnapshotError, and the
partly filled state is discarded.
"""

from collections.abc import Iterable, Iterator
from hashlib import blake2b
from typing import Any

import msgspec
from msgspec import Raw, Struct

from deskraft.statemachine import gates
from deskraft.statemachine.record import Record
from deskraft.statemachine.snapshot.frames import SnapshotError, bodies, frame, require
from deskraft.statemachine.snapshot.tables import TABLES
from deskraft.statemachine.store.pre_images import PreImages
from deskraft.statemachine.store.tables import DIGEST_BYTES, Tables
from deskraft.statemachine.versions import SINCE, UnknownVersionError, encode, in_form_of, lags

__all__ = ["FrozenState", "SnapshotError", "checksum_of", "fill", "table_checksums"]

CHUNK_BYTES = 64 * 1024  # Target size of a snapshot chunk; one large record may make a chunk larger.
# Tables hashed per step of `hashing`. Most tables have few rows, and the caller pauses after each step.
TABLES_AT_ONCE = 8
FORMAT = "deskraft.state"
_SUM_PERSON = b"deskraft.sum.1"
_ARRAY_HEAD = 5  # Size of the msgpack array header before the encoded rows: a type byte and a 4-byte count.


class Header(Record, frozen=True, tag=0):
    """The snapshot's metadata, and the row count of each table."""

    format: str
    version: int
    index: int
    digest: bytes
    born: bool
    now_ms: int
    counts: dict[str, int]
    upgrades_held: bool


class _Beginning(Struct, array_like=True, tag=0):
    """The header prefix common to all versions."""

    format: str
    version: int


class Rows(Record, frozen=True, tag=1):
    """A chunk of one table's encoded rows, starting at row number `first`."""

    table: str
    first: int
    rows: Raw


class Trailer(Record, frozen=True, tag=2):
    """The last frame of a snapshot: the number of frames including this one, and the state's checksum (`checksum_of`)."""

    frames: int
    checksum: bytes


_encoder = msgspec.msgpack.Encoder()
_decoder = msgspec.msgpack.Decoder(Header | Rows | Trailer)
_beginning_decoder = msgspec.msgpack.Decoder(_Beginning)


class FrozenState(PreImages):
    """The state as of one log index, unaffected by later entries. Its memory is freed when the last reference is dropped."""

    __slots__ = (
        "_bootstrapped",
        "_now_ms",
        "_upgrades_held",
        "archive",
        "digest",
        "index",
        "tables",
        "version",
    )

    def __init__(self, tables: Tables) -> None:
        super().__init__()
        tables.views.add(self)
        self.index = tables.index
        self.digest = tables.digest
        self.archive = tables.archive.view()  # Archive rows are not written to snapshots.
        self._bootstrapped = tables.bootstrapped
        self._now_ms = tables.now_ms
        self.version = tables.version
        self._upgrades_held = tables.upgrades_held
        self.tables = {
            name: spec.freeze(tables, self)
            for name, spec in TABLES.items()
            if SINCE.get(name, 1) <= self.version
        }

    def chunks(self) -> Iterator[bytes]:
        """Yield the encoded snapshot in chunks of about CHUNK_BYTES. May be called repeatedly.

        Each step does bounded work, so a step that scans without finding rows yields an empty chunk.
        """
        header = self._header()
        checksum = _Checksum(header)
        frames = 1
        chain, framed = frame(b"", encode(header, self.version))
        yield framed
        for name, table in self.tables.items():
            first = 0
            for count, rows in _row_chunks(table.runs(), self.version, CHUNK_BYTES):
                if not count:
                    yield b""
                    continue
                checksum.add(rows)
                frames += 1
                chain, framed = frame(chain, _encoder.encode(Rows(name, first, Raw(rows))))
                first += count
                yield framed
        yield frame(chain, _encoder.encode(Trailer(frames + 1, checksum.digest())))[1]

    def checksum(self) -> bytes:
        """Return a hash over the header and all rows, in order."""
        return next(checksum for checksum in self.hashing() if checksum is not None)

    def hashing(self, steps_per_chunk: int = 1) -> Iterator[bytes | None]:
        """Compute the checksum in small steps. Yield None after each step, and finally the checksum."""
        checksum = _Checksum(self._header())
        step_bytes = CHUNK_BYTES // steps_per_chunk
        tables = size_bytes = 0  # Both count the progress since the last yield.
        for table in self.tables.values():
            for count, rows in _row_chunks(table.runs(), self.version, step_bytes):
                checksum.add(rows)
                tables += 1
                size_bytes += len(rows)
                if not count or size_bytes >= step_bytes or tables >= TABLES_AT_ONCE:
                    yield None
                    tables = size_bytes = 0
        yield checksum.digest()

    def _header(self) -> Header:
        counts = {name: table.length for name, table in self.tables.items()}
        return Header(
            FORMAT,
            self.version,
            self.index,
            self.digest,
            self._bootstrapped,
            self._now_ms,
            counts,
            self._upgrades_held,
        )


def checksum_of(tables: Tables) -> bytes:
    """Return a hash over the header and all rows of the primary tables, in order."""
    return FrozenState(tables).checksum()


def table_checksums(tables: Tables) -> dict[str, bytes]:
    """Return a separate hash of each primary table, to find where two states differ."""
    checksums = {}
    for name, table in FrozenState(tables).tables.items():
        checksum = blake2b(digest_size=DIGEST_BYTES, person=_SUM_PERSON)
        for _, rows in _row_chunks(table.runs(), tables.version, CHUNK_BYTES):
            checksum.update(memoryview(rows)[_ARRAY_HEAD:])
        checksums[name] = checksum.digest()
    return checksums


def fill(tables: Tables, chunks: Iterable[bytes]) -> None:
    """Fill empty tables from a snapshot. Raises SnapshotError or UnknownVersionError; the tables must then be discarded."""
    assert tables.index == 0, "only empty tables can be filled"
    try:
        _fill(tables, chunks)
    except ValueError as error:  # Covers msgspec's decoding errors and invalid UTF-8.
        raise SnapshotError(f"snapshot: {error}") from error


def _fill(tables: Tables, chunks: Iterable[bytes]) -> None:
    stream = bodies(chunks)
    header = _decode_header(next(stream, b""), tables.versions)
    decoded = map(_decoder.decode, stream)
    require(len(header.digest) == DIGEST_BYTES, "the digest has the wrong length")
    trailer: Trailer | None = None
    frames = 1
    loaded = dict.fromkeys(TABLES, 0)
    remaining_tables = list(TABLES)  # The table being loaded, and the tables that may still follow it.
    for chunk in decoded:
        frames += 1
        require(trailer is None, "unexpected data after the trailer")
        if isinstance(chunk, Trailer):
            trailer = chunk
        elif isinstance(chunk, Rows):
            require(chunk.table in remaining_tables, "tables out of order")
            del remaining_tables[: remaining_tables.index(chunk.table)]
            spec = TABLES[chunk.table]
            rows = spec.decode(chunk.rows)
            require(chunk.first == loaded[chunk.table] and len(rows) > 0, "rows out of order")
            loaded[chunk.table] += len(rows)
            for row in rows:
                spec.load(tables, row)
        else:
            raise SnapshotError("snapshot: a second header")
    if trailer is None:
        raise SnapshotError("snapshot: truncated")
    require(trailer.frames == frames, "frames are missing")
    require(loaded == dict.fromkeys(TABLES, 0) | header.counts, "rows are missing")
    tables.index = header.index
    tables.digest = header.digest
    tables.bootstrapped = header.born
    tables.now_ms = header.now_ms
    tables.version = header.version
    tables.upgrades_held = header.upgrades_held
    require(
        # Both sides are equal for the snapshots written before version 3, because removing a provider then deletes all its identities.
        header.version >= gates.DEFERRED_UNLINKING or tables.sso.removed is None,
        "identity for an unknown provider",
    )
    tables.find_erasing()
    require(checksum_of(tables) == trailer.checksum, "the restored state is not the one that was written")


def _decode_header(body: bytes, versions: range) -> Header:
    try:
        beginning = _beginning_decoder.decode(body)
    except ValueError:
        raise SnapshotError("snapshot: does not begin with a header") from None
    require(beginning.format == FORMAT, "unsupported format")
    if beginning.version not in versions:
        raise UnknownVersionError(beginning.version, versions)
    header = _decoder.decode(body)
    assert isinstance(header, Header), "by its tag"
    return header


class _Checksum:
    """A hash over the snapshot's header and rows. It is independent of how the rows are split into chunks."""

    def __init__(self, header: Header) -> None:
        head = encode(header, header.version)
        self._hash = blake2b(head, digest_size=DIGEST_BYTES, person=_SUM_PERSON)

    def add(self, rows: bytes) -> None:
        self._hash.update(memoryview(rows)[_ARRAY_HEAD:])

    def digest(self) -> bytes:
        return self._hash.digest()


def _row_chunks(runs: Iterator[list[Any]], version: int, size_bytes: int) -> Iterator[tuple[int, bytes]]:
    """Encode rows in the format of `version`, and yield (row count, msgpack array) for chunks of about `size_bytes`.

    The size is checked after each run of rows, not after each row. An empty run flushes the buffer, which yields a chunk
    without rows if the buffer is empty.
    """
    chunk = bytearray(_ARRAY_HEAD)
    count = 0
    if lags(version):
        runs = ([in_form_of(version, row) for row in run] for run in runs)
    for run in runs:
        for row in run:
            _encoder.encode_into(row, chunk, -1)
        count += len(run)
        if len(chunk) >= size_bytes or not run:
            yield count, _array(chunk, count)
            count = 0
            del chunk[_ARRAY_HEAD:]
    if count:
        yield count, _array(chunk, count)


def _array(chunk: bytearray, count: int) -> bytes:
    chunk[:_ARRAY_HEAD] = b"\xdd" + count.to_bytes(4, "big")
    return bytes(chunk)
