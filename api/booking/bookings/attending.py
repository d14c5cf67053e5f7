"""Merges the meetings that a member is invited to into the member's own booking list."""

from collections.abc import Awaitable, Callable

from deskraft.api.core.problems import parameter_error
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State

# A merged cursor has the form `OWN~CREATED~ID`: the cursor into the member's own bookings, then the creation
# time and id of the last meeting returned.
SEPARATOR = "~"
_OWN_END = "end"
_CREATED_DIGITS = 16  # The longest creation time that a cursor may hold.

Page = tuple[list[Booking], str | None]


def attended_by(state: State, user_id: str, *, declined: bool = False) -> list[Booking]:
    """Return the bookings that a member is invited to, newest first.

    Declined invitations are included only if `declined` is true.
    """
    bookings = []
    for booking_id in state.meetings.by_member.get(user_id, ()):
        attendee = state.meetings.by_booking[booking_id].member(user_id)
        if attendee is not None and (declined or attendee.status == "invited"):
            bookings.append(state.bookings.by_id[booking_id])
    return sorted(bookings, key=_age, reverse=True)


def _age(booking: Booking) -> tuple[int, str]:
    return booking.created_at_ms, booking.id


async def merged_page(
    own_page: Callable[[int, str | None], Awaitable[Page]],
    meetings: list[Booking],
    limit: int,
    cursor: str | None,
) -> Page:
    """Return one page of the member's own bookings merged with `meetings`, newest first.

    `own_page` takes a limit and a cursor. Raises `ApiError`.
    """
    own_cursor, _, last_meeting = (cursor or "").partition(SEPARATOR)
    if last_meeting:
        created, _, booking_id = last_meeting.partition(SEPARATOR)
        if not (created.isascii() and created.isdigit() and len(created) <= _CREATED_DIGITS):
            raise parameter_error("cursor", "is not a cursor returned by this endpoint")
        meetings = [meeting for meeting in meetings if _age(meeting) < (int(created), booking_id)]
    own: list[Booking] = []
    own_next = None
    if own_cursor != _OWN_END:
        own, own_next = await own_page(limit, own_cursor or None)
    newest = sorted(own + meetings[:limit], key=_age, reverse=True)[:limit]
    own_ids = {booking.id for booking in own}
    page_meetings = [booking for booking in newest if booking.id not in own_ids]
    own_limit = limit - len(page_meetings)
    if own_limit < len(own):
        # Meetings have displaced own bookings, so the own cursor must stop before the displaced ones.
        if own_limit:
            own, own_next = await own_page(own_limit, own_cursor or None)
        else:
            own = []
            own_next = own_cursor
    page = sorted(own + page_meetings, key=_age, reverse=True)
    if own_next is None and len(page_meetings) == len(meetings):
        return page, None
    if page_meetings:
        last_meeting = f"{page_meetings[-1].created_at_ms}{SEPARATOR}{page_meetings[-1].id}"
    return page, f"{_OWN_END if own_next is None else own_next}{SEPARATOR}{last_meeting}"
