"""Keeps the waitlist from giving a user two desks, or two rooms, at once.

Overlapping entries are alternatives, of which the user wants one. A user who has booked a desk may still
wait for a better one, but gets no late promotion.
"""

from deskraft.statemachine.booking.assignments import seating
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.waitlist.model import WaitingEnded, WaitlistEntry
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.store.tables import ApplyContext, Tables


def _is_for_room(tables: Tables, waiter: WaitlistEntry) -> bool:
    return tables.spaces.is_room(waiter.want.space_id, waiter.want.seat_id)


def is_seated(tables: Tables, context: ApplyContext, waiter: WaitlistEntry) -> bool:
    """Return whether another seat of the user, during the entry's time, rules out a promotion."""
    start_cell, end_cell, is_room = waiter.want.start_cell, waiter.end_cell, _is_for_room(tables, waiter)
    for booking_id in tables.bookings.live_during(waiter.user_id, days_of(start_cell, end_cell)):
        booking = tables.bookings.by_id[booking_id]
        context.work += 1
        if (
            booking.start_cell < end_cell
            and start_cell < booking.end_cell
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
