"""Finds the fixed desks that a closure or an outage takes time from, and notifies their holders. No
assignment changes.

Sets of dates are bitmaps in which bit 0 is today, so that testing one desk costs the same for any number of
closed dates.
"""

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.assignments.days import day_at, weekday_bit
from deskraft.statemachine.booking.assignments.model import NO_END, Assignment, AssignmentAffected
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import timetable_of
from deskraft.statemachine.spaces.spaces.model import (
    CLOSED,
    DAYS_OF_WEEK,
    Hours,
    Outage,
    SeatDetails,
    Space,
    SpaceRules,
    hours_on,
)
from deskraft.statemachine.store.tables import ApplyContext, Tables

HORIZON_WEEKS = 260  # A holder is not notified of a closure that begins more than five years ahead.
DESK_WORK = 8  # Work units for testing one assignment against a closure or an outage.
RANGE_WORK = 16  # Work units for comparing the old and the new hours of one range of dates.

_HORIZON_DAYS = HORIZON_WEEKS * DAYS_OF_WEEK
_EVERY_SEVENTH = sum(1 << week * DAYS_OF_WEEK for week in range(HORIZON_WEEKS))


class Disruption(NamedTuple):
    """A fixed desk with the first and the last date on which it loses time.

    A loss without an end has the last date NO_END.
    """

    desk: Assignment
    days: tuple[int, int]
    outage: Outage | None = None


def by_closure(tables: Tables, space: Space, before: SpaceRules, after: SpaceRules) -> list[Disruption]:
    """Return the fixed desks that lose opening time when the rules of the space change."""
    store = tables.assignments
    old, new = timetable_of(space, before, ()), timetable_of(space, after, ())
    if space.id not in store.by_space or after.retired or old == new:
        return []
    today = store.today(space.id, tables.now_ms)
    end = today + _HORIZON_DAYS
    ranges = (*old.special_days, *new.special_days)
    edges = {day for days in ranges for day in (days.first_day, days.last_day + 1) if today < day < end}
    tables.meter.charge(RANGE_WORK * (1 + len(edges)) + len(ranges))
    lost = 0
    for first, next_first in pairwise(sorted({today, *edges, end})):
        for day in range(first, min(next_first, first + DAYS_OF_WEEK)):
            if _loses_time(hours_on(old, CLOSED, day), hours_on(new, CLOSED, day)):
                lost |= _EVERY_SEVENTH << day - today & (1 << next_first - today) - 1
    desks = store.of_space(space.id) if lost else []
    tables.meter.charge(DESK_WORK * len(desks))
    spans = (
        (desk, _lost_span(desk, lost, today)) for desk in desks if not store.is_over(desk, tables.now_ms)
    )
    return [Disruption(desk, days) for desk, days in spans if days]


def by_outages(tables: Tables, desks: Iterable[Assignment], outages: Sequence[Outage]) -> list[Disruption]:
    """Return those of a seat's fixed desks that lose time to the outages, each with the first such outage."""
    store, now_cell = tables.assignments, tables.now_ms // CELL_MS
    coming = [outage for outage in outages if outage.end_cell > now_cell]
    disruptions = []
    for desk in desks if coming else ():
        offsets, today = store.zones[desk.space_id].offsets, store.today(desk.space_id, tables.now_ms)
        for outage in () if store.is_over(desk, tables.now_ms) else coming:
            tables.meter.charge(DESK_WORK)
            first, last = day_at(offsets, outage.start_cell), day_at(offsets, outage.end_cell - 1)
            if days := _lost_span(desk, _dates(first, last, today), today):
                disruptions.append(Disruption(desk, days, outage))
                break
    return disruptions


def desks_of(tables: Tables, seat: SeatDetails) -> list[Assignment]:
    """Return the assignments that a seat keeps under these details."""
    if seat.retired or seat.kind:
        return []
    return list(tables.assignments.reaching(seat.space_id, seat.seat_id, tables.now_ms // CELL_MS))


def announce_closure(
    tables: Tables, context: ApplyContext, space: Space, before: SpaceRules, reason: str
) -> None:
    """Notify the holders who lose opening time.

    `space` and `before` are from before the change, which is stored.
    """
    if tables.version >= gates.HOLDERS_NOTIFIED:
        _announce(tables, context, by_closure(tables, space, before, tables.spaces.rules[space.id]), reason)


def announce_outages(
    tables: Tables, context: ApplyContext, seat: SeatDetails, outages: Sequence[Outage], reason: str
) -> None:
    """Notify the holders of a seat who lose time to its new outages."""
    if tables.version >= gates.HOLDERS_NOTIFIED and outages:
        _announce(tables, context, by_outages(tables, desks_of(tables, seat), outages), reason)


def announce_broken(tables: Tables, context: ApplyContext, desk: Assignment) -> None:
    """Notify the holder of a new assignment if its seat is out of service on one of its dates."""
    seat = tables.spaces.details_of(desk.space_id, desk.seat_id)
    if tables.version >= gates.HOLDERS_NOTIFIED and seat is not None:
        _announce(tables, context, by_outages(tables, (desk,), seat.outages), "")


def _announce(tables: Tables, context: ApplyContext, disruptions: list[Disruption], reason: str) -> None:
    """Emit one event for each holder.

    It names the holder's first desk, and spans the dates of all of them.
    """
    by_holder: dict[str, Disruption] = {}
    for disruption in disruptions:
        first = by_holder.setdefault(disruption.desk.user_id, disruption)
        if first is not disruption:
            days = (*first.days, *disruption.days)
            by_holder[first.desk.user_id] = first._replace(days=(min(days), max(days)))
    for desk, span, outage in by_holder.values():
        cause = reason or (outage.reason if outage else "")
        context.record(AssignmentAffected(replace(desk, released=()), span, outage, cause, context.now_ms))
        if tables.version >= gates.BOOKING_PAUSES_WAIT:
            serve_again(tables, context, desk.user_id)  # An unusable desk pauses no waitlist entry.


def _loses_time(before: Hours, after: Hours) -> bool:
    if before.closed or after.closed:
        return not before.closed
    return after.opens_minutes > before.opens_minutes or after.closes_minutes < before.closes_minutes


def _dates(first_day: int, last_day: int, today: int) -> int:
    low, high = max(first_day - today, 0), min(last_day + 1 - today, _HORIZON_DAYS)
    return (1 << high) - (1 << low) if low < high else 0


def _lost_span(desk: Assignment, lost: int, today: int) -> tuple[int, int] | None:
    """Return the desk's first and last date in `lost`, or None if it has none or they were given away."""
    first_week = sum(1 << day for day in range(DAYS_OF_WEEK) if desk.weekdays & weekday_bit(today + day))
    lost &= first_week * _EVERY_SEVENTH & _dates(desk.first_day, desk.last_day, today)
    if not lost:
        return None
    first, last = today + (lost & -lost).bit_length() - 1, today + lost.bit_length() - 1
    if last >= today + _HORIZON_DAYS - DAYS_OF_WEEK:
        return first, NO_END
    # The range of released dates that begins last before `first` is the only one that can cover the span.
    at = bisect_right(desk.released, (first, NO_END))
    return None if at and desk.released[at - 1][1] >= last else (first, last)
