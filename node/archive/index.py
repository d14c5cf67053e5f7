"""The archive's SQLite index, which locates rows and holds the data for reports. All calls block.

The index is derived entirely from the segments, and is rebuilt whenever damage is suspected. One thread writes; any thread may
read. Batches have a checksum, and all other tables have a mirror (`node.archive.mirrored`).

Rows are passed in bulk as JSON arrays: `sqlite3` releases the GIL for each row, and beside a busy event loop it would have to
wait to reacquire it each time.
"""

import os
import re
import sqlite3
import threading
import zlib
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from msgspec import DecodeError, json, msgpack

from deskraft.node.archive import columns, mirrored, segments
from deskraft.node.archive.pacing import paced
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.archive.rows import ArchiveView, Redaction, Row, decode_facts, decode_personal
from deskraft.statemachine.booking.bookings.usage import used_range
from deskraft.statemachine.record import CELLS_PER_DAY
lazy from deskraft.node.archive.row_filter import Wanted

FORMAT = 5
PERIOD_CELLS = 8 * CELLS_PER_DAY  # The number of cells that one row of the `taken` table covers.
CACHE_KIB = 32 << 10  # The size of SQLite's page cache for the writing connection.
_PERIOD_BYTES = PERIOD_CELLS // 8
_STATUSES = ("confirmed", "cancelled", "released", "declined", "requested", "series")
_UUID = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}")
_SCHEMA = f"""
PRAGMA journal_mode = WAL;
PRAGMA synchronous = NORMAL;
PRAGMA fullfsync = ON; -- Only macOS has this kind of sync.
PRAGMA secure_delete = ON;
PRAGMA journal_size_limit = {4 << 20};
PRAGMA cache_size = -{CACHE_KIB};
CREATE TABLE IF NOT EXISTS batches (id INTEGER PRIMARY KEY, data);
"""
_MIRRORED = """
CREATE TABLE IF NOT EXISTS mark{copy} (format, origin, count, hash, redactions, lost);
CREATE TABLE IF NOT EXISTS by_id{copy} (key, number, PRIMARY KEY (key, number)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS by_owner{copy} (key, position, number, space, status, start, cells, PRIMARY KEY (key, position)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS by_day{copy} (space, day, more_days, block, PRIMARY KEY (space, day, more_days, block)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS by_start{copy} (space, last_start, batch, first_start, segment, PRIMARY KEY (space, last_start, batch)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS taken{copy} (space, period, seats, PRIMARY KEY (space, period));
"""

_decode_seats = msgpack.Decoder(dict[str, bytes]).decode
_decode_numbers = json.Decoder(list[int | list[int]]).decode


def id_key(item_id: str) -> int:
    """Return a nearly unique integer key for a booking or series id. Keys of UUIDv7 ids increase with time, so inserts go to
    the last pages.
    """
    crc = zlib.crc32(item_id.encode(errors="replace"))
    return int(item_id[:8] + item_id[9:13], 16) << 15 | crc & 0x7FFF if _UUID.match(item_id) else crc


def owner_key(user_id: str, series: bool) -> int:
    """Return the index key of a user's list of bookings or, if `series` is true, of their list of series."""
    return columns.person_key(user_id) | series


def remove(path: Path) -> None:
    """Delete the index and its SQLite side files. The index must not be open."""
    for suffix in ("-wal", "-shm", "-journal", ""):
        Path(f"{path}{suffix}").unlink(missing_ok=True)


class OtherFormatError(sqlite3.DatabaseError):
    """The index was written by another release, in a different format."""


def _check_format(connection: sqlite3.Connection) -> None:
    """Raise OtherFormatError if the index has another format. Every format has the column `mark.format`.

    Call this before any other statement, which might not match that format's tables.
    """
    if connection.execute("PRAGMA table_info(mark)").fetchall():
        row = connection.execute("SELECT format FROM mark").fetchone()
        if row is not None and row[0] != FORMAT:
            raise OtherFormatError(f"format {row[0]}")


class Index:
    """The SQLite index of the archive's first `rows` rows, whose rolling hash is `hash`.

    It excludes the `lost_rows`, and the personal data removed by redactions up to serial `redactions`. A damaged file may raise
    any exception.
    """

    def __init__(self, path: Path, view: ArchiveView) -> None:
        if not path.exists():
            remove(path)
            os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_CLOEXEC, 0o600))
        self._lock = threading.Lock()  # Guards the `_reading` connection.
        self._writing = sqlite3.connect(path, check_same_thread=False)
        self._reading = sqlite3.connect(path, check_same_thread=False)
        self._origin = view.hashes[0]
        try:
            _check_format(self._writing)
            self._writing.executescript(_SCHEMA + "".join(mirrored.for_both(_MIRRORED)))
            mark = next(iter(mirrored.rows(self._writing, "SELECT * FROM mark{copy}")), None)
        except Exception:
            self.close()
            raise
        if mark is not None and mark[:2] != (FORMAT, self._origin):
            self.close()
            raise sqlite3.DatabaseError("it belongs to another cluster or has another format")
        self.lost_rows: int = mark[5] if mark else view.lost_rows
        self.rows: int = mark[2] if mark else 0
        self.hash: bytes = mark[3] if mark else self._origin
        self.redactions: int = mark[4] if mark else view.redaction.serial

    def interrupt(self) -> None:
        """Abort the writer's running SQL statement. Called from another thread."""
        self._writing.interrupt()

    def close(self) -> None:
        """Close both connections, discarding uncommitted changes."""
        with self._lock:
            self._reading.close()
        self._writing.close()

    # Writing.

    def add(self, first: int, rows: list[Row], *, check: bool = False) -> None:
        """Index a segment's redacted rows, numbered from `first`. Readers see them after `commit`.

        With `check`, only verify that the rows are already indexed.
        """
        ids, owned, days = [], [], set()
        taken: dict[tuple[str, int], dict[str, int]] = defaultdict(lambda: defaultdict(int))
        base = segments.block_start(first)
        for number, row in enumerate(paced(rows), first):
            if not row.facts:
                continue  # The row was declared lost.
            facts = decode_facts(row.facts)
            space_id, start, cells = facts.space_id, facts.start_cell, facts.end_cell - facts.start_cell
            ids.append((id_key(facts.id), number))
            day = start // CELLS_PER_DAY
            days.add(
                (
                    space_id,
                    day,
                    (facts.end_cell - 1) // CELLS_PER_DAY - day,
                    number - (number - base) % segments.BLOCK_ROWS,
                )
            )
            if row.owner and row.owner != ERASED:
                key = owner_key(row.owner, facts.status == "series")
                position = decode_personal(row.personal).position
                owned.append((key, position, number, space_id, _STATUSES.index(facts.status), start, cells))
            name, end = facts.seat_id, facts.end_cell
            if facts.status == "cancelled":
                name, (start, end) = columns.used_key(name), used_range(facts)
            while facts.status in ("confirmed", "cancelled") and start < end:
                period, low = divmod(start, PERIOD_CELLS)
                length = min(end - start, PERIOD_CELLS - low)
                taken[space_id, period][name] |= ((1 << length) - 1) << low
                start += length
        enter = self._require if check else self._insert
        enter("by_id", ids)
        enter("by_owner", owned)
        enter("by_day", list(days))
        for space_period, seats in taken.items():
            self._add_taken(space_period, seats, check)

    def add_batches(self, segment: int, rows: list[Row]) -> None:
        """Add the report batches for all redacted rows of a full segment."""
        starts = []
        for batch in columns.batches_of(
            (decode_facts(row.facts), row.owner) for row in paced(rows) if row.facts
        ):
            added = self._writing.execute("INSERT INTO batches VALUES (NULL, ?)", (columns.pack(batch),))
            starts.append((batch.space_id, batch.starts[-1], added.lastrowid, batch.starts[0], segment))
        self._insert("by_start", starts)

    def _insert(self, table: str, rows: list[Any]) -> None:
        if rows:
            values = ", ".join(f"json_extract(value, '$[{at}]')" for at in range(len(rows[0])))
            # table names are constants of this module
            statement = f"INSERT OR IGNORE INTO {table}{{copy}} SELECT {values} FROM json_each(?)"  # noqa: S608
            mirrored.change(self._writing, statement, json.encode(rows).decode())

    def _require(self, table: str, rows: list[Any]) -> None:
        execute = self._writing.execute
        equal = " AND ".join(
            f"t.{name} = json_extract(j.value, '$[{at}]')"
            for at, name, *_ in execute(f"PRAGMA table_info({table})")
        )
        # table and column names come from this module's schema
        query = f"SELECT count(*) FROM json_each(?) j CROSS JOIN {table}{{copy}} t ON {equal}"  # noqa: S608
        if mirrored.value(self._writing, query, json.encode(rows).decode()) != len(rows):
            raise sqlite3.DatabaseError(f"rows are missing in {table}")

    def _add_taken(self, place: tuple[str, int], more: dict[str, int], check: bool) -> None:
        stored = mirrored.value(
            self._writing, "SELECT seats FROM taken{copy} WHERE space = ? AND period = ?", *place
        )
        seats = {} if stored is None else _seats(stored)
        if check:
            if any(
                bits & ~int.from_bytes(seats.get(seat_id, b""), "little") for seat_id, bits in more.items()
            ):
                raise sqlite3.DatabaseError("taken cells are missing")
            return
        for seat_id, bits in paced(more.items()):
            seats[seat_id] = (bits | int.from_bytes(seats.get(seat_id, b""), "little")).to_bytes(
                _PERIOD_BYTES, "little"
            )
        data = zlib.compress(msgpack.encode(seats), 1)
        mirrored.change(self._writing, "REPLACE INTO taken{copy} VALUES (?, ?, ?)", *place, data)

    def commit(self, rows: int, rolling_hash: bytes, redactions: int) -> None:
        """Commit the pending changes, and record the row count, rolling hash and redaction serial that the index now covers."""
        mark = (FORMAT, self._origin, rows, rolling_hash, redactions, self.lost_rows)
        mirrored.change(self._writing, "DELETE FROM mark{copy}")
        mirrored.change(self._writing, "INSERT INTO mark{copy} VALUES (?, ?, ?, ?, ?, ?)", *mark)
        self._writing.commit()
        self._writing.execute("PRAGMA shrink_memory")
        self.rows, self.hash, self.redactions = rows, rolling_hash, redactions

    def redact(self, redaction: Redaction) -> None:
        """Remove the owners of redacted rows from the index, leaving no trace of them in its files."""
        keys = [owner_key(user_id, series) for user_id in redaction.users for series in (False, True)]
        execute = self._writing.execute
        mirrored.change(
            self._writing,
            "DELETE FROM by_owner{copy} WHERE key IN (SELECT value FROM json_each(?))",
            json.encode(keys).decode(),
        )
        for cell in set(redaction.cutoffs.values()):
            spaces = [space_id for space_id, cutoff in redaction.cutoffs.items() if cutoff == cell]
            mirrored.change(
                self._writing,
                "DELETE FROM by_owner{copy} WHERE start + cells < ? AND space IN (SELECT value FROM json_each(?))",
                cell,
                json.encode(spaces).decode(),
            )
        erased = frozenset(keys)
        for number, data in execute("SELECT id, data FROM batches"):
            batch = _batch(data)
            if (redacted := batch.redacted(erased, redaction.cutoffs.get(batch.space_id, 0))) != batch:
                execute("UPDATE batches SET data = ? WHERE id = ?", (columns.pack(redacted), number))
        self._writing.commit()
        # VACUUM is needed because `secure_delete` misses the copies that page splits leave in unused page space.
        execute("VACUUM")
        with self._lock:
            if execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()[0]:
                raise sqlite3.OperationalError("another process has it open")
        self.commit(self.rows, self.hash, redaction.serial)

    # Reading. The index may be ahead of the caller's view, so callers pass the view's row count as `rows`.

    def _numbers(self, query: str, *values: object) -> list[Any]:
        with self._lock:
            text = mirrored.value(self._reading, query, *values)
        try:
            return sorted(_decode_numbers(text))
        except DecodeError as error:
            raise sqlite3.DatabaseError(f"a number is damaged: {error}") from error

    def with_ids(self, ids: Iterable[str], rows: int) -> list[int]:
        """Return the numbers of the rows that may have one of these ids. Key collisions can add false positives."""
        return self._numbers(
            "SELECT json_group_array(number) FROM by_id{copy} WHERE key IN (SELECT value FROM json_each(?)) AND number < ?",
            json.encode([id_key(item_id) for item_id in ids]).decode(),
            rows,
        )

    def owned(self, user_id: str, wanted: Wanted, positions: range, limit: int, rows: int) -> list[list[int]]:
        """Return `[position, row number]` for the user's newest matching rows within `positions`, oldest first."""
        return self._numbers(
            """SELECT json_group_array(json_array(position, number)) FROM (
                SELECT position, number FROM by_owner{copy}
                WHERE key = ? AND position >= ? AND position < ? AND number < ? AND space = coalesce(?, space) AND status = coalesce(?, status)
                    AND start >= ? AND start < ? AND start + cells >= ? AND start + cells < ?
                ORDER BY position DESC LIMIT ?)""",
            owner_key(user_id, wanted.status == "series"),
            positions.start,
            positions.stop,
            rows,
            wanted.space_id,
            _STATUSES.index(wanted.status) if wanted.status else None,
            *wanted.starts,
            *wanted.ends,
            limit,
        )

    def blocks(
        self, space_id: str, first_cell: int, end_cell: int, ends_after: int, rows: range
    ) -> list[int]:
        """Return the first row numbers of the blocks with bookings that start in this cell range and last until `ends_after`.

        Cells are compared by UTC day, so the blocks may also contain other bookings.
        """
        return self._numbers(
            "SELECT json_group_array(DISTINCT block) FROM by_day{copy} WHERE space = ? AND day BETWEEN ? AND ? "
            "AND day + more_days >= ? AND block >= ? AND block < ?",
            space_id,
            first_cell // CELLS_PER_DAY,
            (end_cell - 1) // CELLS_PER_DAY,
            ends_after // CELLS_PER_DAY,
            rows.start,
            rows.stop,
        )

    def batch_ids(self, space_id: str, first_cell: int, end_cell: int, before: int) -> list[int]:
        """Return the ids of the batches that may have bookings starting in this cell range, from segments numbered below `before`.

        The ids stay the same when the index is rebuilt.
        """
        return self._numbers(
            "SELECT json_group_array(batch) FROM by_start{copy} WHERE space = ? AND last_start >= ? AND first_start < ? AND segment < ?",
            space_id,
            first_cell,
            end_cell,
            before,
        )

    def batches(self, ids: list[int], redaction: Redaction) -> list[columns.Batch]:
        """Return the batches with these ids, applying `redaction` if the index has not applied it yet."""
        is_redacted = self.redactions >= redaction.serial
        with self._lock:
            rows = self._reading.execute(
                "SELECT id, data FROM batches WHERE id IN (SELECT value FROM json_each(?))",
                (json.encode(ids).decode(),),
            ).fetchall()
        if sorted(number for number, _ in rows) != sorted(ids):
            raise sqlite3.DatabaseError("a batch is missing")
        loaded = [_batch(data) for _, data in rows]
        if is_redacted:
            return loaded
        erased = frozenset(map(columns.person_key, redaction.users))
        return [batch.redacted(erased, redaction.cutoffs.get(batch.space_id, 0)) for batch in loaded]

    def taken(self, space_id: str, seat_ids: list[str], first_cell: int, end_cell: int) -> dict[str, int]:
        """Return a bitmap per seat of the taken cells in `[first_cell, end_cell)`; bit 0 is `first_cell`."""
        first, last = first_cell // PERIOD_CELLS, (end_cell - 1) // PERIOD_CELLS
        with self._lock:
            query = "SELECT period, seats FROM taken{copy} WHERE space = ? AND period BETWEEN ? AND ?"
            seats_by_period = dict(mirrored.rows(self._reading, query, space_id, first, last))
        periods = [
            _seats(seats_by_period[period]) if period in seats_by_period else {}
            for period in paced(range(first, last + 1))
        ]
        empty = bytes(_PERIOD_BYTES)
        mask = (1 << (end_cell - first_cell)) - 1
        shift = first_cell % PERIOD_CELLS
        present = {seat_id for seats in paced(periods) for seat_id in seats}
        bitmaps = dict.fromkeys(seat_ids, 0)
        for seat_id in paced([seat_id for seat_id in bitmaps if seat_id in present]):
            # Pop the entries to free them gradually: freeing all at once would hold the GIL for milliseconds.
            joined = b"".join([seats.pop(seat_id, empty) for seats in periods])
            bitmaps[seat_id] = int.from_bytes(joined, "little") >> shift & mask
        return bitmaps


def _batch(data: bytes) -> columns.Batch:
    try:
        return columns.unpack(data)
    except (TypeError, ValueError) as error:
        raise sqlite3.DatabaseError(f"a batch is damaged: {error}") from error


def _seats(data: bytes) -> dict[str, bytes]:
    try:
        return _decode_seats(zlib.decompress(data))
    except (zlib.error, TypeError, ValueError) as error:
        raise sqlite3.DatabaseError(f"a bitmap is damaged: {error}") from error
