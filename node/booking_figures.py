"""Counting bookings and people: how many there were, who did not come, and how long before they booked.

A booking counts on the local day on which it begins; its minutes and its person count on each day that it touches. One that was cancelled
after it began counts for the time that it ran. A seat's minute counts once: a walk-in does not get what the previous user had of the slot.
What was given back unused is counted apart, and so is what was released because nobody had checked
in: a no-show. What staff has not approved is not counted. Zones, groups and their members are those of today. People are counted once in each row,
and a guest for each booking. An anonymised booking (retention period, erased account, forgotten guest) keeps its count and hours but names
nobody, so its row has `people_incomplete`.

A fixed desk is no booking. Its holder counts as present, in `people` and `minutes`, for the opening hours of each day that is neither given
away, out of service nor booked; those days are `fixed_days`. They have no lead time, and so a row of their own, FIXED.

The work is done in slices between other tasks, a batch of `node.archive.columns` at a time.
"""

from __future__ import annotations

import asyncio
from array import array
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Iterator, Sequence
from datetime import datetime
from functools import cache, partial
from itertools import compress
from typing import Literal, NamedTuple
from zoneinfo import ZoneInfo

from deskraft.node.archive.columns import BATCH_ROWS, NO_PERSON, Batch, batches_of, person_key
from deskraft.node.archive.reader import SCANNED_A_TURN, ArchiveReader, scan
from deskraft.node.seat_usage import read_usage, runs_of, sliced
from deskraft.node.stays import Overlaps, Stay, cut_at, midnights
from deskraft.statemachine.accounts.users.model import ERASED, GUEST
from deskraft.statemachine.archive.rows import segment_of
from deskraft.statemachine.archive.sweep import cutoff_cell
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.assignments.days import Period, day_at, reach_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.limits import MAX_BOOKING_CELLS
from deskraft.statemachine.record import CELL_MINUTES, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.closing import day_start, open_cells, timetable_of
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State

By = Literal["day", "seat", "zone", "group", "space", "lead"]

# Hours before the start, and what booking less than that ahead is called.
LEADS = ((1, "hour"), (24, "day"), (72, "three-days"), (168, "week"), (720, "month"))
LATER = "later"
FIXED = "fixed"


class Span(NamedTuple):
    """The range of a report: these cells of a space, which are whole local days."""

    space: Space
    start_cell: int
    end_cell: int
    rooms: bool = False  # of its rooms, instead of its desks


class Figures(NamedTuple):
    """One row."""

    bookings: int = 0
    people: int = 0
    minutes: int = 0
    cancelled: int = 0
    no_shows: int = 0
    median_lead_hours: int | None = None  # None without any booking
    people_incomplete: bool = False  # `people` is a lower bound
    fixed_days: int = 0


class _Part:
    """The bookings that belong to the same rows. Arrays, because a set of people for each seat would take ten times the memory."""

    __slots__ = ("cells", "leads", "others", "people")

    def __init__(self) -> None:
        self.cells = 0
        self.leads = array("I")
        self.people = array("q")
        self.others: Counter[str] = Counter()  # than confirmed, by status

    def add(self, batch: Batch, first: int, end: int) -> None:
        if batch.status == "confirmed":
            self.cells += sum(batch.cells[first:end])
            self.leads += batch.leads[first:end]
            self.people += batch.people[first:end]
        else:
            self.others[batch.status] += end - first


class _Sum:
    """Parts, added up."""

    def __init__(self) -> None:
        self.cells = 0
        self.leads: Counter[int] = Counter()
        self.people: set[int] = set()
        self.others: Counter[str] = Counter()

    @classmethod
    async def of(cls, part: _Part) -> _Sum:
        made = cls()
        made.cells, made.others = part.cells, part.others
        for at in range(0, len(part.people), BATCH_ROWS):
            made.leads.update(part.leads[at : at + BATCH_ROWS])
            made.people.update(part.people[at : at + BATCH_ROWS])
            await asyncio.sleep(0)
        return made

    def add(self, other: _Sum) -> None:
        self.cells += other.cells
        self.leads.update(other.leads)
        self.people |= other.people
        self.others.update(other.others)

    def figures(self) -> Figures:
        bookings, median = self.leads.total(), None
        left = (bookings + 1) // 2
        for median in sorted(self.leads):
            if (left := left - self.leads[median]) <= 0:
                break
        cancelled, no_shows = self.others["cancelled"], self.others["released"]
        anonymised = NO_PERSON in self.people
        people = len(self.people) - anonymised
        minutes = self.cells * CELL_MINUTES
        return Figures(
            bookings, people, minutes, cancelled, no_shows, median, anonymised, self.others["fixed"]
        )


class _Parts:
    """Sorts bookings by the keys of their rows."""

    def __init__(
        self, state: State, spans: Sequence[Span], by: By, groups: dict[int, tuple[str, ...]]
    ) -> None:
        parts: dict[tuple[str, ...], _Part] = defaultdict(_Part)
        self._zones = {span.space.id: ZoneInfo(span.space.timezone) for span in spans}

        def of_start(zone: ZoneInfo, cell: int) -> _Part:
            return parts[(datetime.fromtimestamp(cell * CELL_SECONDS, zone).date().isoformat(),)]

        def of_seat(space_id: str, seat_id: str) -> _Part:
            details = state.spaces.details_of(space_id, seat_id)
            return parts[(seat_id if by == "seat" else "" if details is None else details.zone,)]

        def of_lead(hours: int) -> _Part:
            return parts[(next((name for limit, name in LEADS if hours < limit), LATER),)]

        self.by_keys, self._by = parts, by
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
        """Add its minutes, which may be negative, and its person."""
        match self._by:
            case "day":
                part = self._of_start(self._zones[stay.space_id], stay.start_cell)
            case "group":
                part = self._of_person(stay.person)
            case "seat" | "zone":
                part = self._of_seat(stay.space_id)(stay.seat_id)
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
                part, end = (
                    self._of_start(self._zones[batch.space_id], starts[first]),
                    bisect_right(starts, starts[first], first),
                )
            else:
                part, end = self.by_keys[(batch.space_id,)], len(starts)
            part.add(batch, first, end)
            first = end

    def _each(self, batch: Batch) -> Iterator[_Part]:
        if self._by == "group":
            return map(self._of_person, batch.people)
        if self._by == "lead":
            return map(self._of_lead, batch.leads)
        return map(self._of_seat(batch.space_id), map(batch.seat_ids.__getitem__, batch.seats))


async def _groups_by_person(state: State) -> dict[int, tuple[str, ...]]:
    found = {}
    for number, user_id in enumerate(list(state.accounts.statuses), 1):
        found[person_key(user_id)] = state.accounts.groups_of(user_id)
        if number % SCANNED_A_TURN == 0:
            await asyncio.sleep(0)
    return found


async def _batches(
    state: State, archive: ArchiveReader | None, spans: Sequence[Span]
) -> AsyncIterator[Batch]:
    """The bookings that may touch the spans, each of its kind of seat."""
    wants_rooms = {span.space.id: span.rooms for span in spans}
    async for batch in _all_batches(state, archive, spans):
        rooms = state.spaces.rooms.get(batch.space_id, ())
        wanted = [(each in rooms) == wants_rooms[batch.space_id] for each in batch.seat_ids]
        if all(wanted):
            yield batch
        elif any(kept := [wanted[seat] for seat in batch.seats]):
            yield Batch(*batch[:3], *(array(each.typecode, compress(each, kept)) for each in batch[3:]))


async def _all_batches(
    state: State, archive: ArchiveReader | None, spans: Sequence[Span]
) -> AsyncIterator[Batch]:
    ranges = {span.space.id: (span.start_cell - MAX_BOOKING_CELLS, span.end_cell) for span in spans}
    view = state.archive.view()  # what settles from now on is found by `scan`
    # A pending change counts with its approved place, which may lie in another range than the wanted one.
    changing = [
        state.bookings.by_id[key] for places in state.requests.approved_by_user.values() for key in places
    ]
    approved = {booking.id: approved_booking(state, booking) or booking for booking in changing}
    for batch in batches_of(
        _with_person(booking) for booking in approved.values() if booking.space_id in ranges
    ):
        yield batch
    async for bookings in scan(state, archive, ranges, segment_of(view.rows)):
        counted = (booking for booking in bookings if booking.id not in approved)
        for batch in batches_of(map(_with_person, counted)):
            yield batch
    if archive is not None and segment_of(view.rows):
        async for batch in archive.batches(view, ranges):
            yield batch
            await asyncio.sleep(0)


def _with_person(booking: Booking) -> tuple[Booking, str]:
    return booking, booking.id if booking.user_id == GUEST else booking.user_id


async def _add_fixed_desks(state: State, span: Span, taken: dict[str, int], parts: _Parts) -> None:
    """`taken`: the cells of the span that bookings have, for each seat of its kind with a fixed desk."""
    space, store = span.space, state.assignments
    desks = [
        desk
        for desk in store.of_space(space.id)
        if desk.seat_id in taken and reach_of(desk) > span.start_cell
    ]
    if not desks:
        return
    offsets, rules = store.zones[space.id].offsets, state.spaces.rules[space.id]
    timetable, months = timetable_of(space, rules, offsets), rules.keep_history_months
    forgotten_before = cutoff_cell(state.now_ms, months) if months else 0
    for day in range(day_at(offsets, span.start_cell), day_at(offsets, span.end_cell - 1) + 1):
        start, end = max(day_start(offsets, day), span.start_cell), day_start(offsets, day + 1)
        opened = open_cells(timetable, start, end)
        opened &= opened >> opened.bit_count() % space.slot_cells  # whole slots
        period = Period(offsets, start, end)
        async for desk in sliced(desks if opened else ()):
            if bits := period.held_by(desk) & opened:
                bits &= ~state.occupancy.out_cells(space.id, desk.seat_id, start, end)
                bits &= ~(taken[desk.seat_id] >> start - span.start_cell)
            if bits:
                person = person_key(ERASED if end < forgotten_before else desk.user_id)
                stay = Stay(space.id, desk.seat_id, person, None, start, bits.bit_count())
                parts.add_stay(stay).others["fixed"] += 1
        await asyncio.sleep(0)


async def _count(state: State, archive: ArchiveReader | None, spans: Sequence[Span], by: By) -> _Parts:
    parts = _Parts(state, spans, by, await _groups_by_person(state) if by == "group" else {})
    overlaps, edges = {}, {}
    for span in spans:
        space_id, cells = span.space.id, (span.start_cell, span.end_cell)
        seat_ids = [
            seat_id
            for seat_id in state.occupancy.seat_ids(space_id)
            if state.spaces.is_room(space_id, seat_id) == span.rooms
        ]
        fixed = {seat_id for seat_id in seat_ids if state.assignments.of_seat(space_id, seat_id)}
        _, used = await read_usage(state, archive, space_id, cells, booked_seats=(), used_seats=seat_ids)
        shared = [seat_id for seat_id in seat_ids if used[seat_id] or seat_id in fixed]
        booked, _ = await read_usage(state, archive, space_id, cells, booked_seats=shared, used_seats=())
        taken = {seat_id: booked[seat_id] | used[seat_id] async for seat_id in sliced(fixed)}
        await _add_fixed_desks(state, span, taken, parts)
        overlaps[space_id] = Overlaps(
            {
                seat_id: list(runs_of(booked[seat_id] & used[seat_id], cells[0]))
                async for seat_id in sliced(shared)
            }
        )
        edges[space_id] = midnights(span.space.timezone, *cells) if by == "day" else list(cells)
    async for batch in _batches(state, archive, spans):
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
    """The `minutes` of `figures_of` by group, without its medians and distinct people. "" is everybody who is in none."""
    minutes = Counter[str]()
    for group_ids, part in (await _count(state, archive, [span], "group")).by_keys.items():
        minutes.update(dict.fromkeys(group_ids, part.cells * CELL_MINUTES))
    return minutes


async def figures_of(
    state: State, archive: ArchiveReader | None, spans: Sequence[Span], by: By
) -> tuple[Figures, dict[str, Figures]]:
    """All of it, and each row by its key. A booking of somebody in two groups is in both rows."""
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
