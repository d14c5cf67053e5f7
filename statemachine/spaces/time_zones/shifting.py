"""Moves a zone's coming times back to their local times after new time zone data, within each entry's work
budget.

A timer passes over the series' usual times, then the waitlists, and then each seat's outages and bookings
(`moving.py`). A seat's bookings that move earlier go from first to last, and those that move later from last
to first, so a booking's neighbour has always left before it arrives.

Meanwhile, the commands that could get in the way wait (`waiting.py`), and the zone's waitlists are not
served.
"""

from bisect import bisect_left
from collections.abc import Iterator
from heapq import nsmallest

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.booking.series.plans import dates_of
from deskraft.statemachine.booking.waitlist import rechecks
from deskraft.statemachine.limits import MAX_BOOKING_CELLS, MAX_CELL
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.spaces.spaces.model import Offsets, Outage, seat_name
from deskraft.statemachine.spaces.time_zones.editions import Editions, editions_of, placing_step, position_of
from deskraft.statemachine.spaces.time_zones.model import ZoneShift
from deskraft.statemachine.spaces.time_zones.moving import Mover, retime_entry
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import SHIFT_DUE

WAIT_MS = 1_000  # How long the upgrade's move waits for a space's unfinished change before it looks again.
SERIES_AT_ONCE = 1_024  # Series that one pass over all series picks out.
SERIES_A_STEP = 32  # Series that an entry moves even if that pass has spent its budget.
SERIES_WORK = 12  # Work units for moving the usual time of one series.
OUTAGE_WORK = 12
SORTED_PER_WORK = 8

# A stage does a small piece of work between two items. Each item is the cursor from which to resume.
Cursors = Iterator[ZoneShift]


def space_ids_in(tables: Tables, zone: str) -> list[str]:
    """Return the sorted ids of a time zone's spaces."""
    tables.meter.walk(len(tables.spaces.by_id))
    return sorted(space.id for space in tables.spaces.by_id.values() if space.timezone == zone)


def has_unfinished_change(tables: Tables, zone: str) -> bool:
    """Return whether a change of one of the zone's spaces has yet to reach bookings or waitlist entries.

    Such a change names their times in cells, so nothing may move before it is finished.
    """
    space_ids = [*(change.space_id for change in tables.pending_changes.running()), *tables.waitlist.refits]
    tables.meter.walk(len(space_ids))
    return any(space and space.timezone == zone for space in map(tables.spaces.by_id.get, space_ids))


def _abandon(tables: Tables, zone: str) -> None:
    """Delete a move whose timer an operator skipped. A suspended move would block bookings for ever."""
    tables.zone_shifts.drop(zone)
    tables.timers.resume(SHIFT_DUE + zone)


@timer_handler(SHIFT_DUE, on_skip=_abandon)
def resume(tables: Tables, context: ApplyContext, zone: str) -> None:
    """Continue a zone's move until the work budget is spent. Every call makes progress."""
    shift = tables.zone_shifts.by_zone[zone]
    if has_unfinished_change(tables, zone):
        tables.zone_shifts.put(replace(shift, due_ms=context.now_ms + WAIT_MS))
        return
    space_ids = space_ids_in(tables, zone)
    for cursor in _all_stages(tables, context, shift, space_ids):
        if context.exhausted:
            tables.zone_shifts.put(replace(cursor, due_ms=context.now_ms))
            return
    tables.zone_shifts.drop(zone)
    for space_id in space_ids:
        rechecks.defer_space(tables, context, space_id)


def _all_stages(tables: Tables, context: ApplyContext, shift: ZoneShift, space_ids: list[str]) -> Cursors:
    editions = editions_of(tables, shift)
    if shift.stage == "series-patterns":
        yield from _series(tables, context, shift, editions, set(space_ids))
        shift = replace(shift, stage="waiting-entries", item_id="")
        yield shift
    if shift.stage == "waiting-entries":
        for space_id in space_ids[bisect_left(space_ids, shift.space_id) :]:
            if space_id != shift.space_id:
                shift = replace(shift, space_id=space_id, cell=0)
                yield shift
            yield from _waitlist(tables, context, shift, editions)
        shift = replace(shift, stage="seat-outages", space_id="", cell=0)
    mover = Mover(tables, context, editions)
    for space_id in space_ids[bisect_left(space_ids, shift.space_id) :]:
        seat_ids = sorted(tables.occupancy.seat_ids(space_id))
        context.work += len(seat_ids) // SORTED_PER_WORK
        for seat_id in seat_ids[bisect_left(seat_ids, shift.item_id) if space_id == shift.space_id else 0 :]:
            if (space_id, seat_id) != (shift.space_id, shift.item_id):
                shift = replace(shift, stage="seat-outages", space_id=space_id, item_id=seat_id, cell=0)
                yield shift
            yield from _seat(tables, context, shift, mover)


# --- Series -------------------------------------------------------------------------------------------------


def _series(
    tables: Tables, context: ApplyContext, shift: ZoneShift, editions: Editions, space_ids: set[str]
) -> Cursors:
    """Move the usual time of each series, from which it is extended and which calendars show."""
    calendars = tables.series.calendars
    context.work += len(calendars) // SORTED_PER_WORK
    remaining = (
        series_id
        for series_id, calendar in calendars.items()
        if series_id > shift.item_id and calendar.pattern.space_id in space_ids
    )
    batch = nsmallest(SERIES_AT_ONCE, remaining)
    for count, series_id in enumerate(batch, 1):
        calendar, series = calendars[series_id], tables.series.by_id[series_id]
        pattern = calendar.pattern
        context.work += SERIES_WORK
        if editions.affects(pattern.start_cell):
            used = _used_for_pattern(tables, context, editions, series, pattern)
            cells = editions.cell_now(used, pattern.start_cell) - pattern.start_cell
            moved = replace(pattern, start_cell=pattern.start_cell + cells, end_cell=pattern.end_cell + cells)
            calendars[series_id] = replace(calendar, pattern=moved)
            tables.changes.note(series.user_id)
        if count % SERIES_A_STEP == 0:
            yield replace(shift, item_id=series_id)
    if len(batch) == SERIES_AT_ONCE:
        yield from _series(tables, context, replace(shift, item_id=batch[-1]), editions, space_ids)


def _used_for_pattern(
    tables: Tables, context: ApplyContext, editions: Editions, series: Series, pattern: Alternative
) -> Offsets:
    """Return the offsets under which the usual time of a series is right.

    No record says when that time was chosen, so the upgrade reads it from the dates.
    """
    if not editions.is_upgrade:
        return editions.previous
    dates = dates_of(tables, series)
    steps = [step for date in dates for step in tables.bookings.history_of(date)]
    context.work += len(series.booking_ids) + len(steps) // 4
    for date in dates:
        starts = date.start_cell, *(step.start_cell for step in tables.bookings.history_of(date))
        if pattern.start_cell in starts:
            step = placing_step(tables, date, pattern.start_cell)
            return editions.used_at(step.at_ms, step.revision)
    if any(step.kind == "moved" for step in steps):
        return editions.current
    return editions.used_at(series.created_at_ms, "")


# --- Waitlists ----------------------------------------------------------------------------------------------


def _waitlist(tables: Tables, context: ApplyContext, shift: ZoneShift, editions: Editions) -> Cursors:
    """Move the waiting entries of a space, and fit those that fitted before to the space's new revision."""
    space = tables.spaces.by_id[shift.space_id]
    fit_revision = dict(shift.space_revisions).get(space.id, space.revision)
    days = sorted(tables.waitlist.queues.get(space.id, ()))
    context.work += 1 + (len(days) + len(shift.space_revisions)) // SORTED_PER_WORK
    for day in days[bisect_left(days, shift.cell // CELLS_PER_DAY) :]:
        for queued in tables.waitlist.queued_on(space.id, (day,)):
            waiter = tables.waitlist.by_id[queued.waiter_id]
            context.work += 1
            # An entry that was handled has a newer revision. It may have moved to a later day's queue.
            if position_of(waiter.revision) < position_of(shift.revision):
                is_fit = waiter.want.grid.rules_revision == fit_revision
                retime_entry(tables, context, editions, waiter, space.revision if is_fit else "")
                yield replace(shift, cell=day * CELLS_PER_DAY)


# --- Seats --------------------------------------------------------------------------------------------------


def _seat(tables: Tables, context: ApplyContext, shift: ZoneShift, mover: Mover) -> Cursors:
    context.work += 2
    if shift.stage == "seat-outages":
        _outages(tables, context, shift, mover.editions)
        shift = replace(shift, stage="moves-earlier", cell=context.now_ms // CELL_MS)
    if shift.stage == "moves-earlier":
        for booking in _bookings(tables, context, shift):
            mover.move_back(booking, later=False)
            yield replace(shift, cell=booking.start_cell + 1)
        shift = replace(shift, stage="moves-later", cell=MAX_CELL)
    for booking in _bookings(tables, context, shift):
        mover.move_back(booking, later=True)
        yield replace(shift, cell=booking.start_cell - 1)


def _bookings(tables: Tables, context: ApplyContext, shift: ZoneShift) -> Iterator[Booking]:
    """Yield the seat's coming bookings from the cursor on, in the order of the stage."""
    by_day = tables.bookings.live_by_seat.get(seat_name(shift.space_id, shift.item_id), {})
    context.work += len(by_day) // SORTED_PER_WORK
    is_backward = shift.stage == "moves-later"
    first, last = (context.now_ms // CELL_MS, shift.cell) if is_backward else (shift.cell, MAX_CELL)
    days = [day for day in by_day if first // CELLS_PER_DAY <= day <= last // CELLS_PER_DAY]
    for day in sorted(days, reverse=is_backward):
        # Look the seat up again, because a move may have replaced its index.
        ids = tables.bookings.live_by_seat.get(seat_name(shift.space_id, shift.item_id), {}).get(day, ())
        bookings = [tables.bookings.by_id[booking_id] for booking_id in ids]
        context.work += 1 + len(ids) // SORTED_PER_WORK
        for booking in reversed(bookings) if is_backward else bookings:
            if first <= booking.start_cell <= last:
                yield booking


def _outages(tables: Tables, context: ApplyContext, shift: ZoneShift, editions: Editions) -> None:
    """Move the coming ends of a seat's outages.

    The upgrade leaves them, because no record says when they were set.
    """
    details = tables.spaces.details_of(shift.space_id, shift.item_id)
    if details is None or editions.is_upgrade:
        return
    now_cell = context.now_ms // CELL_MS

    def moved(cell: int) -> int:
        if not now_cell < cell < MAX_CELL - MAX_BOOKING_CELLS:
            return cell
        return max(now_cell, editions.cell_now(editions.previous, cell))

    outages: list[Outage] = []
    for outage in details.outages:
        context.work += OUTAGE_WORK
        start_cell = max(moved(outage.start_cell), outages[-1].end_cell if outages else 0)
        if start_cell < (end_cell := moved(outage.end_cell)):
            outages.append(replace(outage, start_cell=start_cell, end_cell=end_cell))
    if tuple(outages) != details.outages:
        tables.put_seat_details(replace(details, outages=tuple(outages)))
