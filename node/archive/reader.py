"""Async access to the archive for the event loop. SQLite queries, file reads and decoding run on threads.

Each read takes an `ArchiveView`. A caller that takes the view and reads the state with no `await` in between sees each booking
exactly once.
"""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Callable, Collection, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from functools import cache, cached_property, partial
from itertools import batched
from pathlib import Path

from deskraft.node.archive import segments
from deskraft.node.archive.columns import Batch
from deskraft.node.archive.fair_queue import FairQueue
from deskraft.node.archive.pacing import SHORT_REST_SECONDS, run_paced
from deskraft.node.archive.prefetch_cache import NEWEST_ROWS, NewestRows
from deskraft.node.archive.row_filter import ANY_TIME as ANY_TIME
from deskraft.node.archive.row_filter import Wanted as Wanted
from deskraft.node.archive.segments import DamagedSegmentError
from deskraft.node.errors import ArchiveUnavailableError, StorageError, UnavailableError
from deskraft.node.runtime.timers import until_next
from deskraft.node.storage.disk import Disk
from deskraft.statemachine.archive.rows import ArchiveView, Row, booking_of, decode_facts, segment_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State
lazy from deskraft.node.archive.index import Index
lazy from deskraft.node.archive.indexer import Indexer

READ_THREADS = 2
MAX_CACHED_ROWS = 16_384
BLOCKS_A_TURN = 64
BATCHES_A_TURN = 32
SCANNED_A_TURN = 256
WAIT_SECONDS = 2.0  # How long a read waits for the index to catch up.
WAIT_ROWS = 100_000  # If the index is more rows behind than this, reads fail without waiting.
# After indexing has failed for this long, rolling operations stop waiting for the index.
STUCK_SECONDS = 15.0
POLL_SECONDS = 1.0
READ_AHEAD_PAUSE_SECONDS = 0.02  # The pause between prefetching for one user and the next.
BUSY_ENTRIES_PER_SECOND = 10  # Indexing is paced when the log grows at least this fast.
# The minimum interval between index redactions, because each one rewrites the index.
REDACT_EVERY_MS = 10 * 60_000
CHECK_EVERY_MS = 10 * 60_000  # The interval at which the index is compared with one segment.

Ranges = Mapping[str, tuple[int, int]]  # A half-open range of cells for each space id.
log = logging.getLogger("deskraft.archive")


class ArchiveReader:
    """Reads the archive and maintains its index. It has no cost while the archive is empty.

    Reads raise UnavailableError if this member cannot serve them now; another member may be able to.
    """

    def __init__(self, disk: Disk, folder: Path, report: Callable[[DamagedSegmentError], None]) -> None:
        self._disk = disk
        self._folder = folder
        self._report = report
        self._writer = ThreadPoolExecutor(1, "archive-index")
        self._readers = ThreadPoolExecutor(READ_THREADS, "archive-read")
        self._step: asyncio.Task[None] | None = None
        self._turns = FairQueue()
        # Rows by number. They are cached unredacted, and redacted on each read.
        self._cached: dict[int, Row] = {}
        self._files = segments.BlockReader(disk)
        self.newest = NewestRows()
        self._is_busy = False  # Whether the Raft log is growing fast enough to pace indexing.
        self._closed = False
        self.trouble = ""  # The error of the last indexing step, or "" if it succeeded.
        self._advanced_at = time.monotonic()  # The start time of the last indexing step that was not a retry.

    @cached_property
    def _indexer(self) -> Indexer:
        return Indexer(self._disk, self._folder)

    @property
    def indexed_rows(self) -> int:
        """The number of archive rows that the index can search."""
        return 0 if self._step is None else self._indexer.rows

    def is_indexing(self, state: State) -> bool:
        """Return whether archive reads currently fail because the index is still being built and is making progress."""
        if not state.archive.mark.rows or (
            self.trouble and time.monotonic() > self._advanced_at + STUCK_SECONDS
        ):
            return False
        view = state.archive.view()
        return self._indexer.is_building(view) or view.rows - self._indexer.rows > WAIT_ROWS

    def has_redacted(self, state: State) -> bool:
        """Return whether all of the state's redactions have been applied to the index."""
        serial = state.archive.mark.redactions
        return not serial or self._indexer.redactions >= serial

    async def keep_up(self, state: Callable[[], State], now_ms: Callable[[], int]) -> None:
        """Run indexing, redaction, index checks and prefetching in the background, until cancelled."""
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
        """Wait for an indexing step, and enable pacing while the Raft log is growing quickly."""
        while True:
            before = state().index
            await asyncio.wait([step], timeout=POLL_SECONDS)
            if step.done():
                return step.result()
            self._is_busy = state().index - before >= BUSY_ENTRIES_PER_SECOND * POLL_SECONDS

    async def read_ahead(self, state: State) -> bool:
        """Prefetch one user's newest rows into `newest`. Return False if no user is due or the read failed."""
        user_id = self.newest.next_user(state)
        if user_id is None:
            return False
        view, archived = state.archive.view(), state.booking_positions.archived(user_id)
        positions = range(archived + len(state.user_bookings(user_id)))
        try:
            rows = await self.owned(view, user_id, Wanted(), positions, NEWEST_ROWS, lambda row: row)
        except UnavailableError as error:
            log.debug("not read ahead: %s", error)  # Any segment damage has already been reported.
            return False
        self.newest.keep(user_id, archived, rows)
        return True

    async def _check(self, view: ArchiveView, segment: int) -> None:
        try:
            await self._on(self._writer, partial(run_paced, partial(self._indexer.check, view, segment)))
        except UnavailableError as error:
            log.warning("%s", error)

    def _advance(self, view: ArchiveView, redact: bool) -> asyncio.Task[None]:
        """Return the running indexing step, or start a new one."""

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

    async def _on[T](self, threads: ThreadPoolExecutor, task: Callable[[], T]) -> T:
        if self._closed:
            raise UnavailableError("this node has closed its archive")
        try:
            return await asyncio.get_running_loop().run_in_executor(threads, task)
        except (StorageError, OSError) as error:
            why = error.strerror if isinstance(error, OSError) else error
            if isinstance(error, DamagedSegmentError):
                self._report(error)
                why = f"{error}. {segments.last_resort(error.segment)}"
            raise ArchiveUnavailableError(f"this node cannot read its archive now: {why}") from None

    async def _read[T](self, task: Callable[[], T]) -> T:
        """Run a read for an API request through the fair queue.

        Indexing and backups bypass the queue: they run one task at a time anyway, and must not be rejected because of request load.
        """
        return await self._turns.take(lambda: self._on(self._readers, task))

    async def _search[T](self, view: ArchiveView, query: Callable[[Index], T]) -> T:
        """Run a query once the index covers the view. If the index turns out to be damaged, retry once, since a small index is
        rebuilt in time.
        """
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
        """Return the archived rows of these booking or series ids, by id. Ids that are not archived are omitted."""
        if not (view.rows and ids):
            return {}
        rows = await self._search(view, lambda index: self._rows(view, index.with_ids(ids, view.rows)))
        return {row_id: row for row in rows if (row_id := decode_facts(row.facts).id) in ids}

    async def owned[T](
        self,
        view: ArchiveView,
        user_id: str,
        wanted: Wanted,
        positions: range,
        limit: int,
        opened: Callable[[Row], T | None],
    ) -> list[tuple[int, T | None]]:
        """Return the user's newest matching rows within `positions` as (position, `opened(row)`) pairs, newest first.

        The value is None for a row that no longer belongs to the user.
        """

        def query(index: Index) -> list[tuple[int, T | None]]:
            matches = index.owned(user_id, wanted, positions, limit, view.rows)[::-1]
            rows = self._rows(view, [number for _, number in matches])
            return [
                (position, opened(row) if row.owner == user_id else None)
                for (position, _), row in zip(matches, rows, strict=True)
            ]

        return await self._search(view, query)

    async def beginning_in(
        self, view: ArchiveView, ranges: Ranges, ends_after: int = 0, first_segment: int = 0
    ) -> AsyncIterator[list[Booking]]:
        """Yield the archived bookings that start in these ranges and end after cell `ends_after`, a few hundred at a time."""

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
                booking
                for booking in map(booking_of, view.redaction.applied(rows))
                if booking and booking.end_cell > ends_after and _begins_in(booking, ranges)
            ]

        blocks = await self._search(view, blocks_of) if view.rows else []
        for part in batched(blocks, BLOCKS_A_TURN, strict=False):
            yield await self._read(partial(read, list(part)))

    async def batches(self, view: ArchiveView, ranges: Ranges) -> AsyncIterator[Batch]:
        """Yield report batches of the bookings that start in these ranges, from the view's full segments only."""

        def ids_of(index: Index) -> list[int]:
            full = segment_of(view.rows)
            return [
                batch_id
                for space_id, cells in ranges.items()
                for batch_id in index.batch_ids(space_id, *cells, full)
            ]

        def read(some: list[int], index: Index) -> list[Batch]:
            return index.batches(some, view.redaction)

        ids = await self._search(view, ids_of)
        for part in batched(ids, BATCHES_A_TURN, strict=False):
            for batch in await self._search(view, partial(read, list(part))):
                yield batch.beginning_in(*ranges[batch.space_id])

    async def taken(
        self, view: ArchiveView, space_id: str, seat_ids: list[str], first_cell: int, end_cell: int
    ) -> dict[str, int]:
        """Return a bitmap per seat of the cells taken by archived bookings; bit 0 is `first_cell`.

        The result may include bookings that were archived after the view was taken.
        """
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
        """Return the verified and redacted content of a segment file, for a backup."""
        return await self._on(self._readers, lambda: segments.content(self._disk, view, segment))

    def close(self) -> Future[object] | None:
        """Shut down the threads. Return a future that completes when the index is closed, or None if no index is open."""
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
    """Yield every booking that starts in these ranges exactly once: first those in the state, then archived ones from `first_segment` on.

    The state may keep changing during the scan.
    """
    seen: set[str] = set()
    for ids in state.bookings.ids.view().runs(SCANNED_A_TURN):
        bookings = [
            booking
            for booking in map(state.bookings.by_id.get, ids)
            if booking and _begins_in(booking, ranges)
        ]
        seen.update(booking.id for booking in bookings)
        yield bookings
        await asyncio.sleep(0)
    if not state.archive.mark.rows:
        return
    assert archive is not None, "a state with an archive has a reader"
    async for bookings in archive.beginning_in(state.archive.view(), ranges, 0, first_segment):
        yield [booking for booking in bookings if booking.id not in seen]


def _begins_in(booking: Booking, ranges: Ranges) -> bool:
    first, end = ranges.get(booking.space_id, (0, 0))
    return first <= booking.start_cell < end
