"""Keeps the waitlist from giving a user two desks, or two rooms, at once.

Overlapping entries are alternatives, of which the user wants one. A usable seat that the user gets after
joining *pauses* an entry, which is then skipped and keeps its position. A user who joins while holding a seat
waits for a better one, but gets no late promotion.
"""

from collections.abc import Iterator, Sequence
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

BOOKING_WORK = 2  # Work units for comparing one booking with an entry.
PLACE_WORK = 4  # Work units for judging whether one place is new and usable.
STEP_WORK = 4  # Work units for storing or comparing one history step.


def _is_for_room(tables: Tables, waiter: WaitlistEntry) -> bool:
    return tables.spaces.is_room(waiter.want.space_id, waiter.want.seat_id)


def is_paused(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> bool:
    """Return whether another seat of the user, during the entry's time, rules out a promotion."""
    if tables.version < gates.BOOKING_PAUSES_WAIT:
        return _was_seated(tables, context, waiter)
    if waiter.id in context.held_entries:
        return True
    for place in _booked_places(tables, context, waiter):
        if (waiter.is_late or _is_new(tables, place, waiter)) and _is_usable(tables, place, waiter):
            return True
    return any(waiter.is_late or _is_new_desk(desk, waiter) for desk in _fixed_desks(tables, context, waiter))


def holds_seat(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> bool:
    """Return whether the user has a usable seat of the entry's kind during some of its time."""
    has_booking = any(_is_usable(tables, place, waiter) for place in _booked_places(tables, context, waiter))
    return has_booking or any(_fixed_desks(tables, context, waiter))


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


def _booked_places(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> Iterator[Booking]:
    """Yield the user's bookings at each place of the entry's kind that they hold during some of its time."""
    start_cell, end_cell, is_room = waiter.want.start_cell, waiter.end_cell, _is_for_room(tables, waiter)
    booking_ids = tables.bookings.live_during(waiter.user_id, days_of(start_cell, end_cell))
    if approved := tables.requests.approved_of(waiter.user_id):
        context.work += len(approved)
        held_ids = (key for key, place in approved.items() if _meets(place, start_cell, end_cell))
        booking_ids = sorted({*booking_ids, *held_ids})
    for booking in map(tables.bookings.by_id.__getitem__, booking_ids):
        context.work += BOOKING_WORK
        for place in places_of(tables, booking) if approved else (booking,):
            if (
                _meets(place, start_cell, end_cell)
                and tables.spaces.is_room(place.space_id, place.seat_id) == is_room
            ):
                context.work += PLACE_WORK
                yield place


def _is_new_desk(desk: Assignment, waiter: WaitlistEntry) -> bool:
    if waiter.fixed_desks is None:  # The entry is older than this field.
        return desk.since_cell * CELL_MS > waiter.created_at_ms
    return desk.id not in waiter.fixed_desks


def _fixed_desks(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> Iterator[Assignment]:
    """Yield the user's fixed desks that are usable during some of the time of an entry for a desk."""
    for desk in () if _is_for_room(tables, waiter) else tables.assignments.of_user(waiter.user_id):
        context.work += seating.DESK_WORK
        if seating.seated_until(tables, desk, waiter.want.space_id, waiter.want.start_cell, waiter.end_cell):
            yield desk


def _meets(place: Booking | Alternative, start_cell: int, end_cell: int) -> bool:
    return place.start_cell < end_cell and start_cell < place.end_cell


def _is_usable(tables: Tables, place: Booking, waiter: WaitlistEntry) -> bool:
    """Return whether a place loses none of the entry's time to a closure or outage, and is large enough."""
    lost = lost_ranges(tables, place)
    loses_time = any(start < waiter.end_cell and waiter.want.start_cell < end for start, end in lost)
    return not loses_time and not is_overfull(tables, place)


def _is_new(tables: Tables, place: Booking, waiter: WaitlistEntry) -> bool:
    """Return whether this seat came from the waitlist or, for some of the entry's time, after joining.

    The history decides, because a note or an approval changes the booking's revision too.
    """
    steps = tables.bookings.history_of(place)
    if not steps:  # The booking has not changed since it was made.
        return not _is_before_joining(place.created_at_ms, place.revision, waiter)
    tables.meter.walk(STEP_WORK * len(steps))
    if _was_promoted(steps):
        return True
    earlier = list(takewhile(lambda step: _is_before_joining(step.at_ms, step.revision, waiter), steps))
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


def _is_before_joining(at_ms: int, revision: str, waiter: WaitlistEntry) -> bool:
    if at_ms != waiter.created_at_ms:
        return at_ms < waiter.created_at_ms
    return bool(revision) and history.is_later(waiter.joined_revision, revision)


def _was_seated(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> bool:
    """Apply the rule before version 13: only a promotion counts, or for a late entry any seat."""
    start_cell, end_cell, is_room = waiter.want.start_cell, waiter.end_cell, _is_for_room(tables, waiter)
    for booking_id in tables.bookings.live_during(waiter.user_id, days_of(start_cell, end_cell)):
        booking = tables.bookings.by_id[booking_id]
        context.work += 1
        if (
            _meets(booking, start_cell, end_cell)
            and tables.spaces.is_room(booking.space_id, booking.seat_id) == is_room
            and (waiter.is_late or _was_promoted(tables.bookings.history_of(booking)))
        ):
            return True
    if is_room or not waiter.is_late:
        return False
    desks = tables.assignments.of_user(waiter.user_id)
    context.work += seating.DESK_WORK * len(desks)
    return any(
        seating.seated_until(tables, desk, waiter.want.space_id, start_cell, end_cell) for desk in desks
    )


def _was_promoted(steps: Sequence[BookingChange]) -> bool:
    return any(step.kind == "promoted" for step in steps[:2])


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
