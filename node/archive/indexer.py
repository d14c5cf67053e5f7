"""Keeps the index up with the archive, on one thread of its own. Loaded only when there is an archive."""

from __future__ import annotations

import logging
import sqlite3
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from deskraft.node.archive import segments
from deskraft.node.archive.index import Index, OtherFormatError, remove
from deskraft.node.errors import StorageError
from deskraft.node.storage.disk import Disk
from deskraft.statemachine.archive.rows import ArchiveView, Row, chained, segment_of

INDEX_NAME = "archive-index.sqlite"
SEGMENTS_PER_COMMIT = 16  # each commit rewrites a page for every user
MIN_FREE_BYTES = 64 << 20  # the rest of the disk is the journal's
_NOT_OF_THE_INDEX = (StorageError, OSError)  # errors of segments and of the disk

T = TypeVar("T")
log = logging.getLogger("deskraft.archive")


class Indexer:
    """`rows` can be searched. `redactions` is the serial of the last redaction of which nothing is left in the index."""

    def __init__(self, disk: Disk, folder: Path) -> None:
        self._disk = disk
        self._path = folder / INDEX_NAME
        self._index: Index | None = None
        self._proved = False  # its hash has been compared since it was opened
        self._stopping = False
        self._doubted: Index | None = None
        self.is_built = False  # it has covered a whole view since it was opened
        self.rows = 0
        self.redactions = 0

    def covers(self, view: ArchiveView) -> bool:
        """Whether the view can be searched now."""
        return self.rows >= view.rows and self._usable(view) is not None

    def is_building(self, view: ArchiveView) -> bool:
        """Whether the index is being opened or built, as opposed to following new rows."""
        return not self.is_built or self._usable(view) is None

    def _usable(self, view: ArchiveView) -> Index | None:
        index = self._index
        return None if index is None or index is self._doubted or index.lost_rows != view.lost_rows else index

    def step(self, view: ArchiveView, redact: bool) -> None:
        """Index some more of the view, and apply its redaction if asked to. Blocks. Raises StorageError or OSError."""
        for last_attempt in (False, True):
            try:
                self._step(view, redact)
            except _NOT_OF_THE_INDEX:
                raise
            except Exception as error:  # a damaged file can make SQLite and its wrapper raise anything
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
        if not self._proved and index.rows <= view.rows:  # else the replay has yet to get there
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
        done, rolling_hash = index.rows, index.hash
        try:
            for segment in view.segments[segment_of(done) :][:SEGMENTS_PER_COMMIT]:
                if self._stopping:
                    break
                span, rows = view.span(segment), self._rows_from(view, done)
                if segment < segment_of(view.rows):
                    index.add_batches(
                        segment, rows if done == span.start else self._rows_from(view, span.start)
                    )
                index.add(done, rows)
                done, rolling_hash = span.stop, view.hashes[segment + 1]
        except (StorageError, OSError):
            index.commit(done, rolling_hash, min(index.redactions, view.redaction.serial))
            raise
        index.commit(done, rolling_hash, min(index.redactions, view.redaction.serial))

    def _rows_from(self, view: ArchiveView, first: int) -> list[Row]:
        """To the end of their segment."""
        span = view.span(segment_of(first))
        if first >= view.stored:
            pending = list(view.pending_in(range(first, span.stop)))
            return view.without_lost(first, view.redaction.applied(pending))
        if self._disk.free_bytes() < MIN_FREE_BYTES:
            raise StorageError(f"not enough disk space for {INDEX_NAME}: free some space")
        return segments.load(self._disk, view, segment_of(first))[first - span.start :]

    def check(self, view: ArchiveView, segment: int) -> None:
        """Compare the index with a segment, to find damage before a reader does; if they differ, the next step rebuilds it. Raises as `step`."""
        index = self._usable(view)
        if index is None or index.rows < view.rows or index.redactions > view.redaction.serial:
            return
        try:
            index.add(view.span(segment).start, segments.load(self._disk, view, segment), check=True)
        except _NOT_OF_THE_INDEX:
            raise
        except Exception as error:  # noqa: BLE001 - as in `step`
            if not self._stopping:
                log.warning("%s is damaged: %s", INDEX_NAME, error)
                self._doubted = index

    def search(self, view: ArchiveView, query: Callable[[Index], T]) -> T:
        """On any thread. Raises StorageError."""
        index = self._usable(view)
        if index is None or index.rows < view.rows:
            raise StorageError(f"{INDEX_NAME} is being rebuilt")
        try:
            return query(index)
        except _NOT_OF_THE_INDEX:
            raise
        except Exception as error:  # as in `step`
            self._doubted = index
            raise StorageError(f"{INDEX_NAME} is damaged, and is being rebuilt: {error}") from error

    def stop(self) -> None:
        """Let `step` end soon. On any thread."""
        self._stopping = True
        if (index := self._index) is not None:
            with suppress(sqlite3.ProgrammingError):  # it was closed this moment
                index.interrupt()

    def close(self) -> None:
        """Blocks."""
        index, self._index, self.rows, self.is_built = self._index, None, 0, False
        if index is not None:
            index.close()
