from __future__ import annotations

from collections.abc import Iterable, Iterator
from hashlib import blake2b
from itertools import islice
from typing import Any

from deskraft.migration.rules0.pages import RUN_ITEMS
from deskraft.migration.rules0.snapshot_frames import SnapshotError, bodies, require
from deskraft.migration.rules0.snapshot_loading import LOADERS, find_erasing
from deskraft.migration.rules0.snapshot_rows import (
    FORMAT,
    OLD_TABLES,
    OLD_VERSIONS,
    ROW_TYPES,
    TABLES,
    VERSION,
    Header,
    Trailer,
    decoder,
    encoder,
)
from deskraft.migration.rules0.tables import DIGEST_BYTES, Tables

__all__ = ["FrozenState", "SnapshotError", "checksum_of", "fill"]
CHUNK_BYTES = 64 * 1024
_SUM_PERSON = b"deskraft.sum.1"


class FrozenState:
    __slots__ = ("_born", "_now_ms", "_tables", "digest", "index")

    def __init__(self, tables: Tables) -> None:
        self.index = tables.index
        self.digest = tables.digest
        self._born = tables.born
        self._now_ms = tables.now_ms
        self._tables = tables.frozen_tables()

    def checksum(self) -> bytes:
        checksum = _Checksum(self._header())
        for runs in self._tables.tables():
            for _, _, rows in _row_pieces(runs):
                checksum.add(rows)
        return checksum.digest()

    def _header(self) -> Header:
        return Header(FORMAT, VERSION, self.index, self.digest, self._born, self._now_ms, self._tables.counts)


def checksum_of(tables: Tables) -> bytes:
    return FrozenState(tables).checksum()


def _old_checksum_of(tables: Tables, header: Header) -> bytes:
    checksum = _Checksum(header)
    frozen = dict(zip(TABLES, tables.frozen_tables().tables(), strict=True))
    for name in OLD_TABLES[header.version]:
        runs = frozen[name] if header.version > 1 else _runs_of(getattr(tables, name))
        for _, _, piece in _row_pieces(runs):
            checksum.add(piece)
    return checksum.digest()


def _runs_of(table: dict[str, Any]) -> Iterator[list[Any]]:
    rows = iter(table.values())
    while run := list(islice(rows, RUN_ITEMS)):
        yield run


def fill(tables: Tables, chunks: Iterable[bytes]) -> None:
    assert tables.index == 0, "only empty tables can be filled"
    try:
        _fill(tables, chunks)
    except ValueError as error:
        raise SnapshotError(f"snapshot: {error}") from error


def _fill(tables: Tables, chunks: Iterable[bytes]) -> None:
    header: Header | None = None
    trailer: Trailer | None = None
    stage = 0
    frames = 0
    loaded = [0] * len(ROW_TYPES)
    for body in bodies(chunks):
        frames += 1
        piece = decoder.decode(body)
        require(trailer is None, "something follows the trailer")
        if header is None:
            require(isinstance(piece, Header), "does not begin with a header")
            assert isinstance(piece, Header)
            require(piece.format == FORMAT, "of another format")
            require(
                piece.version in (*OLD_VERSIONS, VERSION),
                f"of version {piece.version}; this code reads 1 to {VERSION}",
            )
            require(len(piece.digest) == DIGEST_BYTES, "with a digest of the wrong length")
            header = piece
        elif isinstance(piece, Trailer):
            trailer = piece
        else:
            require(not isinstance(piece, Header), "a second header")
            assert not isinstance(piece, Header)
            tag = ROW_TYPES.index(type(piece)) + 1
            require(tag >= stage, "tables out of order")
            require(piece.first == loaded[tag - 1] and len(piece.rows) > 0, "rows out of order")
            stage = tag
            loaded[tag - 1] += len(piece.rows)
            LOADERS[type(piece)](tables, piece.rows)
    if header is None or trailer is None:
        raise SnapshotError("snapshot: cut short")
    require(trailer.frames == frames, "frames are missing")
    names = TABLES if header.version == VERSION else OLD_TABLES[header.version]
    require(_counts_of(names, loaded) == header.counts, "rows are missing")
    tables.index = header.index
    tables.digest = header.digest
    tables.born = header.born
    tables.now_ms = header.now_ms
    find_erasing(tables)
    checksum = checksum_of(tables) if header.version == VERSION else _old_checksum_of(tables, header)
    require(checksum == trailer.checksum, "the restored state is not the one that was written")


def _counts_of(names: Iterable[str], loaded: list[int]) -> tuple[int, ...]:
    counts = dict(zip(TABLES, loaded, strict=True))
    return tuple(counts[name] for name in names)


class _Checksum:
    def __init__(self, header: Header) -> None:
        head = encoder.encode(header)
        self._hash = blake2b(head, digest_size=DIGEST_BYTES, person=_SUM_PERSON)

    def add(self, rows: bytes) -> None:
        self._hash.update(rows)

    def digest(self) -> bytes:
        return self._hash.digest()


def _row_pieces(runs: Iterator[list[Any]]) -> Iterator[tuple[int, int, bytes]]:
    first = 0
    piece = bytearray()
    count = 0
    for run in runs:
        for row in run:
            encoder.encode_into(row, piece, -1)
        count += len(run)
        if len(piece) >= CHUNK_BYTES or not run:
            yield (first, count, bytes(piece))
            first += count
            count = 0
            piece.clear()
    if count:
        yield (first, count, bytes(piece))
