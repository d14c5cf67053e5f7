"""Finds the booking that a refused request repeats, so that the refusal can name it."""

from collections.abc import Container

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import may_see
from deskraft.api.auth.scopes import covers
from deskraft.api.booking.bookings.schemas import ForWhomBody
from deskraft.api.core.problems import ApiError
from deskraft.statemachine.booking.approval.held_places import places_of
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, end_of
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.record import CELL_MS


def own_booking_id(
    context: RequestContext, body: ForWhomBody, want: BookSeat, seat_ids: Container[str]
) -> str | None:
    """Return the person's earliest booking that holds one of the seats for some of the wanted time.

    Return None if there is none, or if the caller may not see it.
    """
    if body.guest is not None:
        return None
    replica = context.services.replica
    state, owner_id = replica.state, body.user_id or context.identity().user_id
    start_cell, end_cell = want.start_cell, end_of(want)
    # A booking whose change awaits approval also holds its approved place, which may be on another day.
    booking_ids = {
        *state.bookings.live_during(owner_id, days_of(start_cell, end_cell)),
        *state.requests.approved_of(owner_id),
    }
    held = [
        place
        for booking_id in booking_ids
        for place in places_of(state, state.bookings.by_id[booking_id])
        if place.space_id == want.space_id
        and place.seat_id in seat_ids
        and place.start_cell < end_cell
        and max(start_cell, replica.now_ms() // CELL_MS) < place.end_cell
    ]
    first = min(held, key=lambda place: (place.start_cell, place.id), default=None)
    return first.id if first is not None and _may_read(context, first) else None


def _may_read(context: RequestContext, booking: Booking) -> bool:
    state, identity = context.services.replica.state, context.identity()
    try:
        caller = context.user_of(state, identity)
    except ApiError:  # A stored refusal is repeated even to a session that has ended.
        return False
    return may_see(state, caller, booking) and (
        not identity.scopes or covers(identity.scopes, "bookings:read")
    )
