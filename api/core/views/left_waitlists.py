"""Tells, in the answer to a booking, that it has ended its owner's wait for a desk in another space.

Only rules version 12 ends such waits.
"""

from msgspec.structs import replace

from deskraft.api.core.views.serializers import booking_view
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.waitlist.model import WaitingEnded
from deskraft.statemachine.state import State
from deskraft.statemachine.store.last_changes import WAITS_ELSEWHERE
from deskraft.wire.bookings import BookingView

PAGE_EVENTS = 64


def answered_booking(state: State, booking: Booking, index: int, reader_id: str) -> BookingView:
    """Return the view of a booking that the log entry `index` has made or changed."""
    view = booking_view(booking, state, booking.status, reader_id)
    if state.changes.of(WAITS_ELSEWHERE) < index or booking.status != "confirmed":
        return view
    spaces = {
        waiter.want.space_id
        for waiter in (event.waiter for event in _ended_waits(state, index) if event.reason == "booked")
        if waiter.user_id == booking.user_id
        and booking.start_cell <= waiter.want.start_cell
        and waiter.end_cell <= booking.end_cell
    }
    return replace(view, left_waitlists=sorted(spaces - {booking.space_id}))


def _ended_waits(state: State, index: int) -> list[WaitingEnded]:
    ended, place = [], (index, -1)
    while place[0] == index and (rows := state.feed.after(place, PAGE_EVENTS)):
        ended += [event for at, _, event in rows if at == index and isinstance(event, WaitingEnded)]
        place = rows[-1][:2]
    return ended
