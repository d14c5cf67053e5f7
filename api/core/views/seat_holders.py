"""Who holds a seat, for every screen and feed that shows it.

A booking whose change awaits approval holds two places, and is indexed only under the requested one. A
booking that staff kept on a fixed desk goes before the desk's holder.
"""

from collections.abc import Iterable
from operator import attrgetter

from msgspec.structs import replace

from deskraft.api.core.views.assignments import Presence, without_ranges
from deskraft.node.reports.seat_usage import runs_of
from deskraft.statemachine.booking.approval.held_places import approved_booking, held_besides, place_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State
from deskraft.statemachine.store.occupancy import cells_between


def with_pending_changes(state: State, space_id: str, seat_id: str, live: list[Booking]) -> list[Booking]:
    """Return some live bookings of a seat, together with what pending changes still hold there, at any time.

    The approved place is a `confirmed` booking, and only time that the change adds is a `requested` one. So
    an id can appear more than once. The result is in start order if `live` is.
    """
    pending = state.requests.approved_by_seat.get((space_id, seat_id))
    if not pending:
        return live
    held = [booking for booking in live if booking.id not in pending]
    for booking_id in pending:
        booking = state.bookings.by_id[booking_id]
        approved = approved_booking(state, booking)
        assert approved is not None, "the index lists only bookings that were approved"
        held.append(approved)
        held += [
            replace(booking, start_cell=added.start_cell, end_cell=added.end_cell)
            for added in held_besides(approved, place_of(booking))
            if (added.space_id, added.seat_id) == (space_id, seat_id)
        ]
    return sorted(held, key=attrgetter("start_cell"))


def left_to_holder(state: State, day: Presence, used: Iterable[tuple[int, int]] = ()) -> list[Presence]:
    """Return the parts of a day at a fixed desk that no booking holds.

    `used` are the ranges of cells of bookings that no longer occupy the seat, because they are over.
    """
    seat = state.occupancy.seat(day.space_id, day.seat_id)
    booked = cells_between(seat, day.start_cell, day.end_cell) if seat else 0
    return without_ranges(day, (*runs_of(booked, day.start_cell), *used))
