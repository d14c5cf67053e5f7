"""Presents the booking of a person who has left as a visit that ended early.

When staff free the seat, the booking's status and its event say "cancelled". The visit took place, so emails,
push messages, the inbox, chats and calendars show it as they show an early end.
"""

from msgspec.structs import replace

from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.bookings.model import Booking, BookingCancelled
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.rooms.model import AttendeeNotified, Changes, InvitationDue
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State


def left_cell_of(state: State, booking: Booking) -> int:
    """Return the cell at which a cancelled booking's visit ended if its person has left, and otherwise 0."""
    for step in state.bookings.history_of(booking):
        if step.left_cell and step.revision == booking.revision:
            return step.left_cell
    return 0


def as_visit(state: State, booking: Booking) -> Booking:
    """Return the booking as confirmed and shortened if its person has left, and otherwise the booking itself."""
    if booking.status == "cancelled" and (left_cell := left_cell_of(state, booking)):
        return replace(booking, status="confirmed", end_cell=left_cell, cancelled_at_ms=0)
    return booking


def as_early_end(state: State, event: Event) -> Event:
    """Return the event of an early end if this event cancels a visit, and otherwise the event itself."""
    if isinstance(event, InvitationDue):
        return _as_update(state, event)
    if isinstance(event, AttendeeNotified):
        return _as_updated_meeting(state, event)
    if not isinstance(event, BookingCancelled):
        return event
    visit = as_visit(state, event.booking)
    if visit is event.booking:
        return event
    before = replace(visit, end_cell=event.booking.end_cell)
    return BookingMoved(visit, before, event.by_user_id, event.at_ms, cause="ended")


def _as_updated_meeting(state: State, event: AttendeeNotified) -> AttendeeNotified:
    booking = state.bookings.by_id.get(event.booking.id)
    if booking is None or event.notice != "cancelled" or event.at_ms != booking.cancelled_at_ms:
        return event
    visit = as_visit(state, booking)
    return event if visit is booking else replace(event, booking=visit, notice="updated")


def _as_update(state: State, due: InvitationDue) -> InvitationDue:
    """Turn an attendee's notice into an update, if it cancels only a meeting that took place."""
    booking = state.bookings.by_id.get(due.booking.id)
    if booking is None or due.notice != "cancelled" or due.booking.status != "cancelled":
        return due
    if due.dates.bit_count() > 1:
        return due
    visit = as_visit(state, booking)
    if visit is booking:
        return due
    return replace(
        due,
        booking=replace(visit, revision=due.booking.revision),
        notice="updated",
        changes=Changes(was=place_of(booking), now=place_of(visit)),
        cancelled_ids=(),
    )
