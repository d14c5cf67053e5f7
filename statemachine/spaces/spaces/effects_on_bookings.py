"""Decides which places of a booking a pending change touches, and whether it keeps or cancels them.

`pending.py` scans the bookings and acts on these decisions.
"""

from bisect import bisect_right
from collections.abc import Collection, Iterator, Sequence
from operator import itemgetter

from deskraft.statemachine import gates
from deskraft.statemachine.booking.approval.held_places import places_of
from deskraft.statemachine.booking.bookings.history import placed_at_ms, placing_step
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingAffected
from deskraft.statemachine.booking.rooms import limits as rooms
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import closed_around
from deskraft.statemachine.spaces.spaces.model import (
    OnAffected,
    PendingChange,
)
from deskraft.statemachine.store.tables import ApplyContext, Tables

JUDGING_WORK = 5  # Work units for testing one booking against ranges; timetables cost four times as much.
SORTED_PER_WORK = 8


def notify_if_due(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    """Emit the notices that pending changes would emit for a booking that is about to move. Their scans skip the moved booking."""
    for change, action, touched in pending_changes_for(tables, context, booking):
        # A change that takes away the requested place is the cause of this move.
        if action == "keep" or len(places_of(tables, booking)) == 1:
            context.record(BookingAffected(touched[-1], change.reason, context.now_ms))


def pending_changes_for(
    tables: Tables, context: ApplyContext, booking: Booking
) -> Iterator[tuple[PendingChange, OnAffected, list[Booking]]]:
    """Yield the pending changes that have yet to process the booking, oldest first.

    Each comes with "keep" or "cancel", and with the places that it touches.
    """
    if tables.version < gates.PENDING_CHANGES_FIRST or not tables.pending_changes.by_revision:
        return
    context.work += len(tables.pending_changes.by_revision) // SORTED_PER_WORK
    places = places_of(tables, booking)
    for change in tables.pending_changes.running():
        if not any(_is_ahead(change, place) for place in places):
            continue
        context.work += JUDGING_WORK * (4 if change.timetables else 1) * len(places)
        context.work += (len(change.seat_ids) + len(change.shrunk)) // 64 * len(places)
        touched = touched_places(tables, context, change, booking, change.seat_ids, change.shrunk)
        if touched and _is_ahead(change, touched[0]) and (action := keep_or_cancel(tables, change, booking)):
            yield change, action, touched


def scan_position(place: Booking) -> tuple[str, int]:
    return place.seat_id, place.start_cell // CELLS_PER_DAY


def _is_in_scope(change: PendingChange, place: Booking) -> bool:
    return change.space_id == place.space_id and change.seat_id in ("", place.seat_id)


def _is_ahead(change: PendingChange, place: Booking) -> bool:
    """Return whether the change's scan has yet to reach a place."""
    return _is_in_scope(change, place) and scan_position(place) >= (change.next_seat_id, change.next_day)


def touched_places(
    tables: Tables,
    context: ApplyContext,
    change: PendingChange,
    booking: Booking,
    closing: Collection[str],
    shrunk: Collection[str],
) -> list[Booking]:
    """Return the booking's places that the change touches. `closing` and `shrunk` are its seat ids."""
    touched = []
    for place in places_of(tables, booking):
        if place.status not in LIVE or place.end_cell * CELL_MS <= context.now_ms:
            continue
        is_overfull = place.seat_id in shrunk and rooms.is_overfull(tables, place)
        is_closing = not closing or place.seat_id in closing
        if _is_in_scope(change, place) and (is_overfull or (is_closing and _is_closed(change, place))):
            touched.append(place)
    return touched


def keep_or_cancel(tables: Tables, change: PendingChange, booking: Booking) -> OnAffected | None:
    """Return whether the change keeps or cancels a booking that it touches, or None for a newer booking."""
    if tables.version >= gates.PENDING_CHANGES_FIRST:
        step = placing_step(tables, booking)
        placed_ms = step.at_ms
        is_newer = placed_ms >= change.at_ms and _position_of(step.revision) >= _position_of(change.revision)
    else:
        placed_ms = placed_at_ms(tables, booking)
        is_newer = (
            placed_ms >= change.at_ms
            and _position_of(booking.revision)[0] >= _position_of(change.revision)[0]
        )
    if is_newer:
        return None
    return "keep" if placed_ms > change.reviewed_at_ms else change.then


def _is_closed(change: PendingChange, booking: Booking) -> bool:
    ranges: Sequence[tuple[int, int]] = change.closing
    if change.timetables is not None:
        ranges = closed_around(*change.timetables, days_of(booking.start_cell, booking.end_cell))
    at = bisect_right(ranges, booking.start_cell, key=itemgetter(1))
    return at < len(ranges) and ranges[at][0] < booking.end_cell


def _position_of(revision: str) -> tuple[int, ...]:
    return tuple(map(int, revision.split(".")))
