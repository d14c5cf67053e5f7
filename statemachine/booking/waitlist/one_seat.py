"""Keeps the waitlist from giving a user two desks, or two rooms, at once.

Overlapping entries are alternatives, of which the user wants one. A usable seat that the user gets after
joining *pauses* an entry, which is then skipped and keeps its position. A user who joins while holding a seat
waits for a better one, but gets no late promotion.
"""

from collections.abc import Iterator
from itertools import takewhile

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.approval.held_places import places_of
from deskraft.statemachine.booking.assignments import seating
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookingChange
from deskraft.statemachine.booking.lost_time import lost_ranges
from deskraft.statemachine.booking.rooms.limits import is_overfull
from deskraft.statemachine.booking.waitlist.model import WaitingEnded, WaitlistEntry
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables

STEP_WORK = 4  # Work units for storing or comparing one history step.


def _is_for_room(tables: Tables, waiter: WaitlistEntry) -> bool:
    return tables.spaces.is_room(waiter.want.space_id, waiter.want.seat_id)


def is_paused(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> bool:
    """Return whether another seat of the user, during the entry's time, rules out a promotion."""
    if tables.version < gates.BOOKING_PAUSES_WAIT:
        return _was_seated(tables, context, waiter)
    return any(waiter.is_late or is_new for is_new in _usable_seats(tables, context, waiter))


def holds_seat(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> bool:
    """Return whether the user has a usable seat of the entry's kind during some of its time."""
    return bool(list(_usable_seats(tables, context, waiter)))


def note_held(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> WaitlistEntry:
    """Return a new entry with its user's fixed desks, and store the first history step of their bookings.

    The step keeps the revision that orders the booking before the entry, which a note would overwrite.
    """
    if tables.version < gates.BOOKING_PAUSES_WAIT:
        return waiter
    for booking_id in sorted(
        tables.bookings.live_during(waiter.user_id, days_of(waiter.want.start_cell, waiter.end_cell))
    ):
        context.work += STEP_WORK
        if booking_id not in tables.bookings.steps_by_booking:
            history.note_made(tables, tables.bookings.by_id[booking_id], waiter.user_id)
    return replace(
        waiter, fixed_desks=tuple(sorted(desk.id for desk in _fixed_desks(tables, context, waiter)))
    )


def _usable_seats(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> Iterator[bool]:
    """Yield, for each seat that `holds_seat` counts, whether it came after joining or from the waitlist."""
    start_cell, end_cell, is_room = waiter.want.start_cell, waiter.end_cell, _is_for_room(tables, waiter)
    approved = tables.requests.approved_of(waiter.user_id)
    context.work += len(approved)
    booking_ids = {
        *tables.bookings.live_during(waiter.user_id, days_of(start_cell, end_cell)),
        *(booking_id for booking_id, place in approved.items() if _meets(place, start_cell, end_cell)),
    }
    for booking in map(tables.bookings.by_id.__getitem__, sorted(booking_ids)):
        context.work += 1
        for place in places_of(tables, booking):
            is_same_kind = tables.spaces.is_room(place.space_id, place.seat_id) == is_room
            if is_same_kind and _meets(place, start_cell, end_cell) and _is_usable(tables, place, waiter):
                yield _was_promoted(tables, booking) or _is_new(tables, booking, place, waiter)
    for desk in _fixed_desks(tables, context, waiter):
        if waiter.fixed_desks is None:
            yield desk.since_cell * CELL_MS > waiter.created_at_ms
        else:
            yield desk.id not in waiter.fixed_desks


def _fixed_desks(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> Iterator[Assignment]:
    """Yield the user's fixed desks that are usable during some of the time of an entry for a desk."""
    for desk in () if _is_for_room(tables, waiter) else tables.assignments.of_user(waiter.user_id):
        context.work += seating.DESK_WORK
        if seating.seated_until(tables, desk, waiter.want.space_id, waiter.want.start_cell, waiter.end_cell):
            yield desk


def _meets(place: Booking | Alternative, start_cell: int, end_cell: int) -> bool:
    return place.start_cell < end_cell and start_cell < place.end_cell


def _is_usable(tables: Tables, place: Booking, waiter: WaitlistEntry) -> bool:
    """Return whether a place loses none of the entry's time to a closure or an outage, and is large enough."""
    lost = lost_ranges(tables, place)
    loses_time = any(start < waiter.end_cell and waiter.want.start_cell < end for start, end in lost)
    return not loses_time and not is_overfull(tables, place)


def _is_new(tables: Tables, booking: Booking, place: Booking, waiter: WaitlistEntry) -> bool:
    """Return whether the user got this seat, for some of the entry's time, after joining.

    The history decides, because a note or an approval changes the booking's revision too.
    """
    steps = history.history_of(tables, booking)
    tables.meter.walk(STEP_WORK * len(steps))
    earlier = list(takewhile(lambda step: _is_before_joining(step, waiter), steps))
    if not earlier:
        return True
    later = steps[len(earlier) :]
    if not any(step.kind in ("moved", "reinstated") and not history.is_zone_move(step) for step in later):
        return False
    held = earlier[-1]
    return (
        held.kind in ("cancelled", "released")
        or (held.space_id, held.seat_id) != (place.space_id, place.seat_id)
        or max(place.start_cell, waiter.want.start_cell) < held.start_cell
        or min(place.end_cell, waiter.end_cell) > held.end_cell
    )


def _is_before_joining(step: BookingChange, waiter: WaitlistEntry) -> bool:
    if step.at_ms != waiter.created_at_ms:
        return step.at_ms < waiter.created_at_ms
    return bool(step.revision) and history.is_later(waiter.joined_revision, step.revision)


def _was_seated(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> bool:
    """Apply the rule before version 13: only a promotion counts, or for a late entry any seat."""
    start_cell, end_cell, is_room = waiter.want.start_cell, waiter.end_cell, _is_for_room(tables, waiter)
    for booking_id in tables.bookings.live_during(waiter.user_id, days_of(start_cell, end_cell)):
        booking = tables.bookings.by_id[booking_id]
        context.work += 1
        if (
            _meets(booking, start_cell, end_cell)
            and tables.spaces.is_room(booking.space_id, booking.seat_id) == is_room
            and (waiter.is_late or _was_promoted(tables, booking))
        ):
            return True
    if is_room or not waiter.is_late:
        return False
    desks = tables.assignments.of_user(waiter.user_id)
    context.work += seating.DESK_WORK * len(desks)
    return any(
        seating.seated_until(tables, desk, waiter.want.space_id, start_cell, end_cell) for desk in desks
    )


def _was_promoted(tables: Tables, booking: Booking) -> bool:
    return any(step.kind == "promoted" for step in tables.bookings.history_of(booking)[:2])


def end_alternatives(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    """End the user's other entries that a promotion covers, so that cancelling it books no other seat."""
    is_room = tables.spaces.is_room(booking.space_id, booking.seat_id)
    for waiter_id in tuple(tables.waitlist.by_user.get(booking.user_id, ())):
        waiter = tables.waitlist.by_id[waiter_id]
        context.work += 1
        is_covered = booking.start_cell <= waiter.want.start_cell and waiter.end_cell <= booking.end_cell
        if waiter.status == "waiting" and is_covered and _is_for_room(tables, waiter) == is_room:
            tables.waitlist.drop(waiter)
            context.record(WaitingEnded(waiter, "booked", context.now_ms))
