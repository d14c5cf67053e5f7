"""Keeps the index up to date with the archive, on a dedicated thread. Imported only if there is an archive."""

import logging
import sqlite3
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from deskraft.node.archive import segments
from deskraft.node.archive.index import Index, OtherFormatError, remove
from deskraft.node.errors import StorageError
from deskraft.node.storage.disk import Disk
from deskraft.statemachine.archive.rows import ArchiveView, Row, chained, segment_of

INDEX_NAME = "archive-index.sqlite"
SEGMENTS_PER_COMMIT = 16  # Commits are batched, because each one rewrites a page for every user.
MIN_FREE_BYTES = 64 << 20  # Indexing stops below this much free space, which is reserved for the journal.
# Segment and disk errors, which do not mean that the index is damaged.
_NOT_OF_THE_INDEX = (StorageError, OSError)

log = logging.getLogger("deskraft.archive")


class Indexer:
    """Builds, verifies and searches the archive's index.

    `rows` is the number of searchable rows. `redactions` is the serial of the last redaction that was fully applied to the index.
    """

    def __init__(self, disk: Disk, folder: Path) -> None:
        self._disk = disk
        self._path = folder / INDEX_NAME
        self._index: Index | None = None
        self._proved = False  # Whether the index's hash has been verified since it was opened.
        self._stopping = False
        self._doubted: Index | None = None
        self.is_built = False  # Whether the index has covered a whole view since it was opened.
        self.rows = 0
        self.redactions = 0

    def covers(self, view: ArchiveView) -> bool:
        """Return whether the index is usable and covers all rows of the view."""
        return self.rows >= view.rows and self._usable(view) is not None

    def is_building(self, view: ArchiveView) -> bool:
        """Return whether the index is still being opened or built, as opposed to catching up with new rows."""
        return not self.is_built or self._usable(view) is None

    def _usable(self, view: ArchiveView) -> Index | None:
        index = self._index
        return None if index is None or index is self._doubted or index.lost_rows != view.lost_rows else index

    def step(self, view: ArchiveView, redact: bool) -> None:
        """Index the next segments of the view, and apply its redaction if `redact` is set. Blocks. Raises StorageError or OSError."""
        for last_attempt in (False, True):
            try:
                self._step(view, redact)
            except _NOT_OF_THE_INDEX:
                raise
            except Exception as error:  # A damaged file can make `sqlite3` raise any exception.
                if self._stopping:
                    return
                if isinstance(error, OtherFormatError):
                    log.info("%s has another release's format, and is being rebuilt", INDEX_NAME)
                else:
                    log.warning("%s is being rebuilt: %s", INDEX_NAME, error)
                self.close()
                remove(self._path)
                self.redactions = view.redaction.serial
                if last_attempt:
                    raise StorageError(f"{INDEX_NAME} cannot be written: {error}") from error
            else:
                return

    def _step(self, view: ArchiveView, redact: bool) -> None:
        if self._index is None:
            self._index, self._proved = Index(self._path, view), False
        index = self._index
        if index is self._doubted:
            raise sqlite3.DatabaseError("a search or a check has failed")
        if index.lost_rows != view.lost_rows:
            raise sqlite3.DatabaseError("a segment was given up")
        if redact and index.redactions < view.redaction.serial:
            if self._disk.free_bytes() < 2 * self._path.stat().st_size + MIN_FREE_BYTES:
                raise sqlite3.OperationalError("there is not enough disk space to redact it")
            index.redact(view.redaction)
        self.redactions = index.redactions
        # An index ahead of the view is verified once log replay has caught up.
        if not self._proved and index.rows <= view.rows:
            self._prove(index, view)
        if index.rows < view.rows:
            self._extend(index, view)
            if index.rows < view.rows:
                log.info("%s has %d of %d rows", INDEX_NAME, index.rows, view.rows)
        self.rows = index.rows if self._proved else view.rows
        self.is_built = self.is_built or self.rows >= view.rows
        self.redactions = index.redactions

    def _prove(self, index: Index, view: ArchiveView) -> None:
        segment = segment_of(index.rows)
        expected = view.hashes[-1 if index.rows == view.rows else segment]
        if view.span(segment).start < index.rows < view.rows:
            lost, indexed = view.lost_in(segment), index.rows - view.span(segment).start
            rows = segments.load(self._disk, view, segment)[lost:indexed]
            expected = chained(view.lost[segment].hash if lost else expected, rows)
        if index.hash != expected:
            raise sqlite3.DatabaseError("it was built from different rows")
        self._proved = True

    def _extend(self, index: Index, view: ArchiveView) -> None:
        indexed_rows, rolling_hash = index.rows, index.hash
        try:
            for segment in view.segments[segment_of(indexed_rows) :][:SEGMENTS_PER_COMMIT]:
                if self._stopping:
                    break
                span, rows = view.span(segment), self._rows_from(view, indexed_rows)
                if segment < segment_of(view.rows):
                    index.add_batches(
                        segment, rows if indexed_rows == span.start else self._rows_from(view, span.start)
                    )
                index.add(indexed_rows, rows)
                indexed_rows, rolling_hash = span.stop, view.hashes[segment + 1]
        except StorageError, OSError:
            index.commit(indexed_rows, rolling_hash, min(index.redactions, view.redaction.serial))
            raise
        index.commit(indexed_rows, rolling_hash, min(index.redactions, view.redaction.serial))

    def _rows_from(self, view: ArchiveView, first: int) -> list[Row]:
        """Return the rows from number `first` to the end of that row's segment."""
        span = view.span(segment_of(first))
        if first >= view.stored:
            pending = list(view.pending_in(range(first, span.stop)))
            return view.without_lost(first, view.redaction.applied(pending))
        if self._disk.free_bytes() < MIN_FREE_BYTES:
            raise StorageError(f"not enough disk space for {INDEX_NAME}: free some space")
        return segments.load(self._disk, view, segment_of(first))[first - span.start :]

    def check(self, view: ArchiveView, segment: int) -> None:
        """Compare the index with a segment, to detect damage before a read hits it. If they differ, the next `step` rebuilds the index.

        Raises StorageError or OSError.
        """
        index = self._usable(view)
        if index is None or index.rows < view.rows or index.redactions > view.redaction.serial:
            return
        try:
            index.add(view.span(segment).start, segments.load(self._disk, view, segment), check=True)
        except _NOT_OF_THE_INDEX:
            raise
        except Exception as error:  # noqa: BLE001 - a damaged file can raise any exception
            if not self._stopping:
                log.warning("%s is damaged: %s", INDEX_NAME, error)
                self._doubted = index

    def search[T](self, view: ArchiveView, query: Callable[[Index], T]) -> T:
        """Run `query` on the index, from any thread. Raise StorageError if the index is damaged or being rebuilt."""
        index = self._usable(view)
        if index is None or index.rows < view.rows:
            raise StorageError(f"{INDEX_NAME} is being rebuilt")
        try:
            return query(index)
        except _NOT_OF_THE_INDEX:
            raise
        except Exception as error:  # A damaged file can raise any exception.
            self._doubted = index
            raise StorageError(f"{INDEX_NAME} is damaged, and is being rebuilt: {error}") from error

    def stop(self) -> None:
        """Make a running `step` return soon. May be called from any thread."""
        self._stopping = True
        if (index := self._index) is not None:
            with suppress(sqlite3.ProgrammingError):  # The index was closed concurrently.
                index.interrupt()

    def close(self) -> None:
        """Close the index. This call blocks."""
        index, self._index, self.rows, self.is_built = self._index, None, 0, False
        if index is not None:
            index.close()
