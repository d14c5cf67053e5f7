"""Booking statistics for reports: numbers of bookings, people and no-shows, booked time, and lead times.

- A booking counts on the local day on which it starts. Its minutes and its person count on each day that it overlaps.
- A booking that was cancelled after its start counts for the time that it ran.
- A stay that staff moved to another seat counts as one booking or one no-show, on its first seat. Each seat
  gets its own minutes.
- Each minute of a seat counts once: a walk-in is not credited with the part of the slot that the previous user occupied.
- Bookings cancelled unused are counted separately, and so are no-shows (bookings released for lack of a check-in).
- Bookings that staff has not approved are not counted.
- A booking counts only outside lost time, and with the kind and zone that its seat then had
  (`node.reports.space_past`).
- Reports use the current groups and group members, also for past bookings.
- A user counts once in each row; a guest counts once for each booking.
- An anonymised booking (retention period over, account or guest erased) keeps its count and hours but has no person, so its row
  has `people_incomplete` set.

A fixed desk is not a booking. Its holder counts as present, in `people` and `minutes`, during the opening hours of each day on
which the desk is not given away, out of service or booked; those days are `fixed_days`. They have no lead time, so the
lead-time report puts them in a separate row, FIXED.

The computation yields to other tasks after each batch of `node.archive.columns`.
"""

import asyncio
from array import array
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from functools import cache, partial
from itertools import compress
from operator import not_
from typing import Literal, NamedTuple
from zoneinfo import ZoneInfo

from deskraft.node.archive.columns import BATCH_ROWS, CONTINUES, NO_PERSON, Batch, batches_of, person_key
from deskraft.node.archive.reader import SCANNED_A_TURN, ArchiveReader, scan
from deskraft.node.reports.leavers_in_reports import counted_booking
from deskraft.node.reports.partial_usage import Overlaps, Stay, cut_at, midnights
from deskraft.node.reports.seat_usage import read_usage, runs_of, sliced
from deskraft.node.reports.space_past import SpacePast
from deskraft.node.time_zones import offsets_around, zone_of
from deskraft.statemachine.accounts.departures.dates import counted_desk
from deskraft.statemachine.accounts.users.model import ERASED, GUEST
from deskraft.statemachine.archive.rows import segment_of
from deskraft.statemachine.archive.sweep import cutoff_cell
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.assignments.days import Period, day_at, reach_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.limits import MAX_BOOKING_CELLS
from deskraft.statemachine.record import CELL_MINUTES, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.closing import day_start
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State

By = Literal["day", "seat", "zone", "group", "space", "lead"]

# Lead-time buckets: (exclusive upper bound in hours between booking and start, bucket name).
LEADS = ((1, "hour"), (24, "day"), (72, "three-days"), (168, "week"), (720, "month"))
LATER = "later"
FIXED = "fixed"


class Span(NamedTuple):
    """The scope of a report: one space and a range of time cells that covers whole local days."""

    space: Space
    start_cell: int
    end_cell: int
    rooms: bool = False  # Report on the space's rooms instead of its desks.


class Figures(NamedTuple):
    """The statistics in one row of a booking report."""

    bookings: int = 0
    people: int = 0
    minutes: int = 0
    cancelled: int = 0
    no_shows: int = 0
    median_lead_hours: int | None = None  # None if the row has no bookings.
    people_incomplete: bool = False  # True if `people` is only a lower bound.
    fixed_days: int = 0


class _Part:
    """Accumulates the bookings that belong to the same report rows.

    People are stored in arrays, because a set for each seat would take ten times the memory.
    """

    __slots__ = ("cells", "leads", "others", "people")

    def __init__(self) -> None:
        self.cells = 0
        self.leads = array("I")
        self.people = array("q")
        self.others: Counter[str] = Counter()  # Counts by status, except confirmed bookings.

    def add(self, batch: Batch, first: int, end: int) -> None:
        if batch.status == "confirmed":
            self.cells += sum(batch.cells[first:end])
            self.leads += batch.leads[first:end]
            self.people += batch.people[first:end]
        else:
            self.others[batch.status] += end - first


class _Sum:
    """The totals of one or more `_Part` objects."""

    def __init__(self) -> None:
        self.cells = 0
        self.leads: Counter[int] = Counter()
        self.people: set[int] = set()
        self.others: Counter[str] = Counter()

    @classmethod
    async def of(cls, part: _Part) -> _Sum:
        total = cls()
        total.cells, total.others = part.cells, part.others
        for at in range(0, len(part.people), BATCH_ROWS):
            total.leads.update(part.leads[at : at + BATCH_ROWS])
            total.people.update(part.people[at : at + BATCH_ROWS])
            await asyncio.sleep(0)
        return total

    def add(self, other: _Sum) -> None:
        self.cells += other.cells
        self.leads.update(other.leads)
        self.people |= other.people
        self.others.update(other.others)

    def figures(self) -> Figures:
        leads = Counter({lead: count for lead, count in self.leads.items() if not lead & CONTINUES})
        bookings, median = leads.total(), None
        left = (bookings + 1) // 2
        for median in sorted(leads):
            if (left := left - leads[median]) <= 0:
                break
        cancelled, no_shows = self.others["cancelled"], self.others["released"]
        anonymised = NO_PERSON in self.people
        people = len(self.people) - anonymised
        minutes = self.cells * CELL_MINUTES
        return Figures(
            bookings, people, minutes, cancelled, no_shows, median, anonymised, self.others["fixed"]
        )


class _Parts:
    """Groups bookings into `_Part` objects by the keys of their report rows."""

    def __init__(
        self,
        pasts: Mapping[str, SpacePast],
        spans: Sequence[Span],
        by: By,
        groups: dict[int, tuple[str, ...]],
    ) -> None:
        parts: dict[tuple[str, ...], _Part] = defaultdict(_Part)
        self._zones = {span.space.id: zone_of(span.space.timezone) for span in spans}

        def of_start(zone: ZoneInfo, cell: int) -> _Part:
            return parts[(datetime.fromtimestamp(cell * CELL_SECONDS, zone).date().isoformat(),)]

        def of_seat(space_id: str, seat_id: str, cell: int = 0) -> _Part:
            return parts[(seat_id if by == "seat" else pasts[space_id].seat_at(seat_id, cell).zone,)]

        def of_lead(hours: int) -> _Part:
            return parts[(next((name for limit, name in LEADS if hours & ~CONTINUES < limit), LATER),)]

        self.by_keys, self._by = parts, by
        self._pasts, self._of_seat_at = pasts, of_seat
        self._of_start, self._of_lead = cache(of_start), cache(of_lead)
        self._of_seat = cache(lambda space_id: cache(partial(of_seat, space_id)))
        self._of_person = cache(lambda person: parts[groups.get(person) or ("",)])

    def add(self, batch: Batch) -> None:
        if self._by in ("day", "space"):
            self._add_runs(batch)
        elif batch.status == "confirmed":
            for part, cells, lead, person in zip(
                self._each(batch), batch.cells, batch.leads, batch.people, strict=True
            ):
                part.cells += cells
                part.leads.append(lead)
                part.people.append(person)
        else:
            for part, number in Counter(self._each(batch)).items():
                part.others[batch.status] += number

    def add_stay(self, stay: Stay) -> _Part:
        """Add the stay's time, which may be negative, and its person to the matching part. Return that part."""
        match self._by:
            case "day":
                part = self._of_start(self._zones[stay.space_id], stay.start_cell)
            case "group":
                part = self._of_person(stay.person)
            case "seat" | "zone":
                part = self._of_seat_at(stay.space_id, stay.seat_id, stay.start_cell)
            case "lead":
                part = self.by_keys[(FIXED,)] if stay.lead is None else self._of_lead(stay.lead)
            case "space":
                part = self.by_keys[(stay.space_id,)]
        part.cells += stay.cells
        part.people.append(stay.person)
        return part

    def _add_runs(self, batch: Batch) -> None:
        first, starts = 0, batch.starts
        while first < len(starts):
            if self._by == "day":
                part = self._of_start(self._zones[batch.space_id], starts[first])
                end = bisect_right(starts, starts[first], first)
            else:
                part, end = self.by_keys[(batch.space_id,)], len(starts)
            part.add(batch, first, end)
            first = end

    def _each(self, batch: Batch) -> Iterator[_Part]:
        if self._by == "group":
            return map(self._of_person, batch.people)
        if self._by == "lead":
            return map(self._of_lead, batch.leads)
        seat_ids = map(batch.seat_ids.__getitem__, batch.seats)
        if self._pasts[batch.space_id].has_changed(batch.seat_ids):
            return map(partial(self._of_seat_at, batch.space_id), seat_ids, batch.starts, strict=True)
        return map(self._of_seat(batch.space_id), seat_ids)


async def _groups_by_person(state: State) -> dict[int, tuple[str, ...]]:
    groups = {}
    for number, user_id in enumerate(list(state.accounts.statuses), 1):
        groups[person_key(user_id)] = state.accounts.groups_of(user_id)
        if number % SCANNED_A_TURN == 0:
            await asyncio.sleep(0)
    return groups


async def pasts_of(state: State, spans: Iterable[Span]) -> dict[str, SpacePast]:
    """Return the opening times and seats that applied within each span, by space id."""
    return {
        span.space.id: await SpacePast.read(state, span.space, (span.start_cell, span.end_cell))
        for span in spans
    }


async def _batches(
    state: State, archive: ArchiveReader | None, spans: Sequence[Span], pasts: Mapping[str, SpacePast]
) -> AsyncIterator[Batch]:
    """Yield the bookings that may overlap the spans, keeping only rooms or only desks as each span specifies."""
    wants_rooms = {span.space.id: span.rooms for span in spans}
    async for whole in all_batches(state, archive, spans):
        batch = pasts[whole.space_id].without_lost_time(whole)
        are_rooms = pasts[batch.space_id].are_rooms(batch)
        is_row_included = are_rooms if wants_rooms[batch.space_id] else list(map(not_, are_rooms))
        if all(is_row_included):
            yield batch
        elif any(is_row_included):
            yield Batch(
                *batch[:3],
                *(array(column.typecode, compress(column, is_row_included)) for column in batch[3:]),
            )


async def all_batches(
    state: State, archive: ArchiveReader | None, spans: Sequence[Span]
) -> AsyncIterator[Batch]:
    """Yield the bookings of desks and rooms that may overlap the spans."""
    ranges = {span.space.id: (span.start_cell - MAX_BOOKING_CELLS, span.end_cell) for span in spans}
    view = state.archive.view()  # Bookings that are archived after this point are returned by `scan`.
    # A booking with a pending change counts with its approved seat and time, which may lie in another range than the requested ones.
    changing = [
        state.bookings.by_id[key] for places in state.requests.approved_by_user.values() for key in places
    ]
    approved = {booking.id: approved_booking(state, booking) or booking for booking in changing}
    for batch in batches_of(
        _with_person(state, counted_booking(state, booking))
        for booking in approved.values()
        if booking.space_id in ranges
    ):
        yield batch
    async for bookings in scan(state, archive, ranges, segment_of(view.rows)):
        counted = (counted_booking(state, booking) for booking in bookings if booking.id not in approved)
        for batch in batches_of(_with_person(state, booking) for booking in counted):
            yield batch
    if archive is not None and segment_of(view.rows):
        async for batch in archive.batches(view, ranges):
            yield batch
            await asyncio.sleep(0)


def confirmed_time(past: SpacePast, batch: Batch) -> Iterator[tuple[int, bool, int]]:
    """Yield the person, whether the seat is a room, and the minutes within the span, for each confirmed booking that has some.

    Month's end and the monthly email both count their hours by this.
    """
    if batch.status != "confirmed":
        return
    first_cell, end_cell = past.cells
    batch = past.without_lost_time(batch)
    rows = zip(batch.people, past.are_rooms(batch), batch.starts, batch.cells, strict=True)
    for person, is_room, start, cells in rows:
        minutes = (min(start + cells, end_cell) - max(start, first_cell)) * CELL_MINUTES
        if minutes > 0:
            yield person, is_room, minutes


def _with_person(state: State, booking: Booking) -> tuple[Booking, str]:
    if booking.id in state.bookings.continuations:
        booking = state.bookings.full(booking)
    return booking, state.bookings.stay_id(booking.id) if booking.user_id == GUEST else booking.user_id


async def _add_fixed_desks(
    state: State, span: Span, past: SpacePast, taken: dict[str, int], parts: _Parts
) -> None:
    """Add the unbooked opening hours of fixed desks to `parts`.

    `taken` has a bitmap of the booked cells in the span for each seat with a fixed desk that the span covers.
    """
    space, store = span.space, state.assignments
    desks = [
        counted_desk(state, desk)
        for desk in store.of_space(space.id)
        if desk.seat_id in taken and reach_of(desk) > span.start_cell
    ]
    if not desks:
        return
    offsets = offsets_around(space.timezone, span.start_cell, span.end_cell)
    months = state.spaces.rules[space.id].keep_history_months
    unavailable = {
        desk.seat_id: taken[desk.seat_id] | past.lost(desk.seat_id) async for desk in sliced(desks)
    }
    forgotten_before = cutoff_cell(state.now_ms, months) if months else 0
    for day in range(day_at(offsets, span.start_cell), day_at(offsets, span.end_cell - 1) + 1):
        start, end = max(day_start(offsets, day), span.start_cell), day_start(offsets, day + 1)
        opened = past.opened >> start - span.start_cell & (1 << end - start) - 1
        period = Period(offsets, start, end)
        async for desk in sliced(desks if opened else ()):
            if bits := period.held_by(desk) & opened:
                bits &= ~(unavailable[desk.seat_id] >> start - span.start_cell)
            if bits:
                person = person_key(ERASED if end < forgotten_before else desk.user_id)
                stay = Stay(space.id, desk.seat_id, person, None, start, bits.bit_count())
                parts.add_stay(stay).others["fixed"] += 1
        await asyncio.sleep(0)


async def _count(state: State, archive: ArchiveReader | None, spans: Sequence[Span], by: By) -> _Parts:
    pasts = await pasts_of(state, spans)
    parts = _Parts(pasts, spans, by, await _groups_by_person(state) if by == "group" else {})
    overlaps, edges = {}, {}
    for span in spans:
        space_id, cells = span.space.id, (span.start_cell, span.end_cell)
        past = pasts[space_id]
        seat_ids = past.seat_ids(rooms=span.rooms)
        fixed = {seat_id for seat_id in seat_ids if state.assignments.of_seat(space_id, seat_id)}
        _, used = await read_usage(state, archive, space_id, cells, booked_seats=(), used_seats=seat_ids)
        shared = [seat_id for seat_id in seat_ids if used[seat_id] or seat_id in fixed]
        booked, _ = await read_usage(state, archive, space_id, cells, booked_seats=shared, used_seats=())
        taken = {seat_id: booked[seat_id] | used[seat_id] async for seat_id in sliced(fixed)}
        await _add_fixed_desks(state, span, past, taken, parts)
        overlaps[space_id] = Overlaps(
            {
                seat_id: list(runs_of(booked[seat_id] & used[seat_id] & ~past.lost(seat_id), cells[0]))
                async for seat_id in sliced(shared)
            }
        )
        edges[space_id] = midnights(span.space.timezone, *cells) if by == "day" else list(cells)
    async for batch in _batches(state, archive, spans, pasts):
        overlaps[batch.space_id].note(batch)
        within, stays = cut_at(batch, edges[batch.space_id])
        parts.add(within)
        for stay in stays:
            parts.add_stay(stay)
    for of_space in overlaps.values():
        async for stay in sliced(of_space.corrections()):
            parts.add_stay(stay)
    return parts


async def minutes_by_group(state: State, archive: ArchiveReader | None, span: Span) -> Counter[str]:
    """Return the `minutes` of `figures_of` by group id, skipping its other figures. The key "" is for people without a group."""
    minutes = Counter[str]()
    for group_ids, part in (await _count(state, archive, [span], "group")).by_keys.items():
        minutes.update(dict.fromkeys(group_ids, part.cells * CELL_MINUTES))
    return minutes


async def figures_of(
    state: State, archive: ArchiveReader | None, spans: Sequence[Span], by: By
) -> tuple[Figures, dict[str, Figures]]:
    """Return the totals and the report rows by key. A booking of a user in two groups counts in both groups' rows."""
    parts = await _count(state, archive, spans, by)
    total, rows, groups = _Sum(), {}, defaultdict[str, _Sum](_Sum)
    for keys, part in parts.by_keys.items():
        total.add(counted := await _Sum.of(part))
        for key in keys:
            if by == "group":
                groups[key].add(counted)
            else:
                rows[key] = counted.figures()
    return total.figures(), rows | {key: counted.figures() for key, counted in groups.items()}
