"""Reads of the archive for the event loop. SQLite, files and decoding run on threads.

Each read takes an `ArchiveView`. Whoever takes it together with what they need of the state, with no `await` between, sees each booking exactly once.
"""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Callable, Collection, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from functools import cache, cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar

from deskraft.node.archive import segments
from deskraft.node.archive.columns import Batch
from deskraft.node.archive.fair_queue import FairQueue
from deskraft.node.archive.newest import NEWEST_ROWS, NewestRows
from deskraft.node.archive.pacing import SHORT_REST_SECONDS, run_paced
from deskraft.node.archive.segments import DamagedSegmentError
from deskraft.node.archive.wanted import ANY_TIME as ANY_TIME
from deskraft.node.archive.wanted import Wanted as Wanted
from deskraft.node.errors import ArchiveUnavailableError, StorageError, UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.node.storage.disk import Disk
from deskraft.statemachine.archive.rows import ArchiveView, Row, booking_of, decode_facts, segment_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State

if TYPE_CHECKING:
    from deskraft.node.archive.index import Index
    from deskraft.node.archive.indexer import Indexer

READ_THREADS = 2
MAX_CACHED_ROWS = 16_384
BLOCKS_A_TURN = 64
BATCHES_A_TURN = 32
SCANNED_A_TURN = 256
WAIT_SECONDS = 2.0  # for the index to catch up
WAIT_ROWS = 100_000  # further behind, waiting is of no use
STUCK_SECONDS = 15.0  # of failing steps: then rolling procedures no longer wait for the index
POLL_SECONDS = 1.0
READ_AHEAD_PAUSE_SECONDS = 0.02  # between two users
BUSY_ENTRIES_PER_SECOND = 10  # from then on indexing is paced
REDACT_EVERY_MS = 10 * 60_000  # at most: it rewrites the index
CHECK_EVERY_MS = 10 * 60_000  # the index is compared with one segment

T = TypeVar("T")
Ranges = Mapping[str, tuple[int, int]]  # by space: half-open, of cells
log = logging.getLogger("deskraft.archive")


class ArchiveReader:
    """Reads raise UnavailableError when this member cannot answer now; another one may. Costs nothing while the archive is empty."""

    def __init__(self, disk: Disk, folder: Path, report: Callable[[DamagedSegmentError], None]) -> None:
        self._disk = disk
        self._folder = folder
        self._report = report
        self._writer = ThreadPoolExecutor(1, "archive-index")
        self._readers = ThreadPoolExecutor(READ_THREADS, "archive-read")
        self._step: asyncio.Task[None] | None = None
        self._turns = FairQueue()
        self._cached: dict[int, Row] = {}  # by number; redacted after they are taken from here
        self._files = segments.BlockReader(disk)
        self.newest = NewestRows()
        self._is_busy = False  # the log
        self._closed = False
        self.trouble = ""  # why the last step of indexing failed
        self._advanced_at = time.monotonic()  # when the last step began that did not follow a failure

    @cached_property
    def _indexer(self) -> Indexer:
        from deskraft.node.archive.indexer import Indexer  # loads SQLite

        return Indexer(self._disk, self._folder)

    @property
    def indexed_rows(self) -> int:
        """How many rows can be searched."""
        return 0 if self._step is None else self._indexer.rows

    def is_indexing(self, state: State) -> bool:
        """Whether reads of the archive fail now, and waiting will change that."""
        if not state.archive.mark.rows or (
            self.trouble and time.monotonic() > self._advanced_at + STUCK_SECONDS
        ):
            return False
        view = state.archive.view()
        return self._indexer.is_building(view) or view.rows - self._indexer.rows > WAIT_ROWS

    def has_redacted(self, state: State) -> bool:
        """Whether the index holds nothing that the state has made anonymous."""
        serial = state.archive.mark.redactions
        return not serial or self._indexer.redactions >= serial

    async def keep_up(self, state: Callable[[], State], now_ms: Callable[[], int]) -> None:
        """Index, redact, check and read ahead in the background, until cancelled."""
        redact_at_ms, checked = 0, now_ms() // CHECK_EVERY_MS
        while True:
            if state().archive.mark.rows:
                view = state().archive.view()
                redact = not self.has_redacted(state()) and now_ms() >= redact_at_ms
                if redact or not self._indexer.covers(view):
                    await self._watch_load(self._advance(view, redact), state)
                    if redact and self._indexer.redactions >= view.redaction.serial:
                        self._cached = {}
                        redact_at_ms = min(now_ms(), state().archive.mark.redacted_at_ms) + REDACT_EVERY_MS
                    if not (self.trouble or self._indexer.covers(view)):
                        continue
                elif checked != (period := now_ms() // CHECK_EVERY_MS):
                    checked = period
                    await self._check(view, period % len(view.segments))
                if self._indexer.covers(view) and await self.read_ahead(state()):
                    await asyncio.sleep(READ_AHEAD_PAUSE_SECONDS)
                    continue
            await asyncio.sleep(until_next(POLL_SECONDS))

    async def _watch_load(self, step: asyncio.Task[None], state: Callable[[], State]) -> None:
        """Wait for a step of indexing, and pace it while the log is busy."""
        while True:
            before = state().index
            await asyncio.wait([step], timeout=POLL_SECONDS)
            if step.done():
                return step.result()
            self._is_busy = state().index - before >= BUSY_ENTRIES_PER_SECOND * POLL_SECONDS

    async def read_ahead(self, state: State) -> bool:
        """Fill `newest` for one user. False when nobody waits, or it has failed."""
        user_id = self.newest.next_user(state)
        if user_id is None:
            return False
        view, archived = state.archive.view(), state.booking_positions.archived(user_id)
        positions = range(archived + len(state.user_bookings(user_id)))
        try:
            found = await self.owned(view, user_id, Wanted(), positions, NEWEST_ROWS, lambda row: row)
        except UnavailableError as error:
            log.debug("not read ahead: %s", error)  # damage has been reported
            return False
        self.newest.keep(user_id, archived, found)
        return True

    async def _check(self, view: ArchiveView, segment: int) -> None:
        try:
            await self._on(self._writer, partial(run_paced, partial(self._indexer.check, view, segment)))
        except UnavailableError as error:
            log.warning("%s", error)

    def _advance(self, view: ArchiveView, redact: bool) -> asyncio.Task[None]:
        """The step of indexing that is under way, or a new one."""

        async def step(indexer: Indexer) -> None:
            if not self.trouble:
                self._advanced_at = time.monotonic()
            try:
                await self._on(
                    self._writer,
                    lambda: run_paced(partial(indexer.step, view, redact), lambda: self._is_busy),
                )
                self.trouble = ""
            except UnavailableError as error:
                if str(error) != self.trouble:
                    log.warning("%s", error)
                self.trouble = str(error)

        if self._step is None or self._step.done():
            self._step = asyncio.create_task(step(self._indexer))
        return self._step

    async def _on(self, threads: ThreadPoolExecutor, task: Callable[[], T]) -> T:
        if self._closed:
            raise UnavailableError("this node has too many archive reads in progress")
        try:
            return await asyncio.get_running_loop().run_in_executor(threads, task)
        except (StorageError, OSError) as error:
            why = error.strerror if isinstance(error, OSError) else error
            if isinstance(error, DamagedSegmentError):
                self._report(error)
                why = f"{error}. {segments.last_resort(error.segment)}"
            raise ArchiveUnavailableError(f"this node cannot read its archive now: {why}") from None

    async def _read(self, task: Callable[[], T]) -> T:
        """For a request. Indexing and backups have one task at a time anyway, and must not be refused because of requests."""
        return await self._turns.take(lambda: self._on(self._readers, task))

    async def _search(self, view: ArchiveView, query: Callable[[Index], T]) -> T:
        """If the search finds the index damaged, it is repeated once: a small index is rebuilt in time."""
        indexer, give_up_at = self._indexer, time.monotonic() + WAIT_SECONDS
        await self._until_indexed(view, give_up_at)
        try:
            return await self._read(lambda: indexer.search(view, query))
        except ArchiveUnavailableError:
            if indexer.covers(view):
                raise
        await self._until_indexed(view, give_up_at)
        return await self._read(lambda: indexer.search(view, query))

    async def _until_indexed(self, view: ArchiveView, give_up_at: float) -> None:
        indexer = self._indexer
        while not indexer.covers(view):
            step = self._advance(view, False)
            if view.rows - indexer.rows > WAIT_ROWS or time.monotonic() >= give_up_at:
                raise ArchiveUnavailableError(
                    f"this node has indexed {indexer.rows} of the {view.rows} rows of its archive"
                )
            await asyncio.wait([step], timeout=give_up_at - time.monotonic())
            if step.done() and self.trouble:
                raise ArchiveUnavailableError(self.trouble)

    def _rows(self, view: ArchiveView, numbers: list[int]) -> list[Row]:
        if len(self._cached) >= MAX_CACHED_ROWS:
            self._cached = {}
        cached, block = self._cached, cache(partial(self._files.block, view))
        for number in numbers:
            if number not in cached:
                first = segments.block_start(number)
                cached[number] = block(first)[number - first]
        return view.redaction.applied([cached[number] for number in numbers])

    async def with_ids(self, view: ArchiveView, ids: Collection[str]) -> dict[str, Row]:
        """The rows of those of these bookings or series that are archived."""
        if not (view.rows and ids):
            return {}
        rows = await self._search(view, lambda index: self._rows(view, index.with_ids(ids, view.rows)))
        return {found: row for row in rows if (found := decode_facts(row.facts).id) in ids}

    async def owned(
        self,
        view: ArchiveView,
        user_id: str,
        wanted: Wanted,
        positions: range,
        limit: int,
        opened: Callable[[Row], T | None],
    ) -> list[tuple[int, T | None]]:
        """A user's newest rows among `positions`, newest first, each with its position. None stands for one that is theirs no longer."""

        def query(index: Index) -> list[tuple[int, T | None]]:
            found = index.owned(user_id, wanted, positions, limit, view.rows)[::-1]
            rows = self._rows(view, [number for _, number in found])
            return [
                (position, opened(row) if row.owner == user_id else None)
                for (position, _), row in zip(found, rows, strict=True)
            ]

        return await self._search(view, query)

    async def beginning_in(
        self, view: ArchiveView, ranges: Ranges, ends_after: int = 0, first_segment: int = 0
    ) -> AsyncIterator[list[Booking]]:
        """The archived bookings that begin in these ranges and end after a cell, some hundreds at a time."""

        def blocks_of(index: Index) -> list[int]:
            return sorted(
                {
                    block
                    for space_id, cells in ranges.items()
                    for block in index.blocks(
                        space_id, *cells, ends_after, range(view.span(first_segment).start, view.rows)
                    )
                }
            )

        def read(blocks: list[int]) -> list[Booking]:
            rows = list(segments.load_blocks(self._disk, view, blocks))
            return [
                each
                for each in map(booking_of, view.redaction.applied(rows))
                if each and each.end_cell > ends_after and _begins_in(each, ranges)
            ]

        blocks = await self._search(view, blocks_of) if view.rows else []
        for at in range(0, len(blocks), BLOCKS_A_TURN):
            yield await self._read(partial(read, blocks[at : at + BLOCKS_A_TURN]))

    async def batches(self, view: ArchiveView, ranges: Ranges) -> AsyncIterator[Batch]:
        """The bookings of the view's full segments that begin in these ranges."""

        def ids_of(index: Index) -> list[int]:
            full = segment_of(view.rows)
            return [
                each for space_id, cells in ranges.items() for each in index.batch_ids(space_id, *cells, full)
            ]

        def read(some: list[int], index: Index) -> list[Batch]:
            return index.batches(some, view.redaction)

        ids = await self._search(view, ids_of)
        for at in range(0, len(ids), BATCHES_A_TURN):
            for batch in await self._search(view, partial(read, ids[at : at + BATCHES_A_TURN])):
                yield batch.beginning_in(*ranges[batch.space_id])

    async def taken(
        self, view: ArchiveView, space_id: str, seat_ids: list[str], first_cell: int, end_cell: int
    ) -> dict[str, int]:
        """By seat, the cells that archived bookings took; bit 0 is `first_cell`. May include bookings that settled after the view."""
        if not view.rows:
            return dict.fromkeys(seat_ids, 0)
        return await self._search(
            view,
            lambda index: run_paced(
                partial(index.taken, space_id, seat_ids, first_cell, end_cell),
                rest_seconds=SHORT_REST_SECONDS,
            ),
        )

    async def segment(self, view: ArchiveView, segment: int) -> bytes:
        """A checked and redacted file, for a backup."""
        return await self._on(self._readers, lambda: segments.content(self._disk, view, segment))

    def close(self) -> Future[object] | None:
        """End the threads. The future, if there was an index, says when it is closed."""
        closed: Future[object] | None = None
        if self._step is not None and not self._closed:
            self._indexer.stop()
            closed = self._writer.submit(self._indexer.close)
        self._closed, self._is_busy = True, False
        self._writer.shutdown(wait=False)
        self._readers.shutdown(wait=False)
        return closed


async def scan(
    state: State, archive: ArchiveReader | None, ranges: Ranges, first_segment: int = 0
) -> AsyncIterator[list[Booking]]:
    """All bookings that begin in these ranges, each once: those of the state, then the archived ones from that segment on.

    The state may go on meanwhile.
    """
    seen: set[str] = set()
    for ids in state.bookings.ids.view().runs(SCANNED_A_TURN):
        found = [each for each in map(state.bookings.by_id.get, ids) if each and _begins_in(each, ranges)]
        seen.update(each.id for each in found)
        yield found
        await asyncio.sleep(0)
    if not state.archive.mark.rows:
        return
    assert archive is not None, "a state with an archive has a reader"
    async for found in archive.beginning_in(state.archive.view(), ranges, 0, first_segment):
        yield [each for each in found if each.id not in seen]


def _begins_in(booking: Booking, ranges: Ranges) -> bool:
    first, end = ranges.get(booking.space_id, (0, 0))
    return first <= booking.start_cell < end
