"""The meetings that a member is invited to, merged into the list of their own bookings."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from deskraft.api.core.problems import parameter_error
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State

# A merged cursor is `OWN~CREATED~ID`: the cursor of the member's own bookings, and the last meeting shown.
SEPARATOR = "~"
_OWN_END = "end"

Page = tuple[list[Booking], str | None]


def attended_by(state: State, user_id: str, *, declined: bool = False) -> list[Booking]:
    """The bookings that a member is invited to, newest first; with `declined`, also those that they will not attend."""
    found = []
    for booking_id in state.meetings.by_member.get(user_id, ()):
        attendee = state.meetings.by_booking[booking_id].member(user_id)
        if attendee is not None and (declined or attendee.status == "invited"):
            found.append(state.bookings.by_id[booking_id])
    return sorted(found, key=_age, reverse=True)


def _age(booking: Booking) -> tuple[int, str]:
    return booking.created_at_ms, booking.id


async def merged_page(
    own_page: Callable[[int, str | None], Awaitable[Page]],
    meetings: list[Booking],
    limit: int,
    cursor: str | None,
) -> Page:
    """One page of both lists, newest first. `own_page` takes a limit and a cursor. Raises `ApiError`."""
    own_cursor, _, last_meeting = (cursor or "").partition(SEPARATOR)
    if last_meeting:
        created, _, booking_id = last_meeting.partition(SEPARATOR)
        if not (created.isascii() and created.isdigit() and len(created) <= 16):
            raise parameter_error("cursor", "is not a cursor returned by this endpoint")
        meetings = [each for each in meetings if _age(each) < (int(created), booking_id)]
    own, own_next = ([], None) if own_cursor == _OWN_END else await own_page(limit, own_cursor or None)
    newest = sorted(own + meetings[:limit], key=_age, reverse=True)[:limit]
    own_ids = {each.id for each in own}
    shown = [each for each in newest if each.id not in own_ids]
    if (room := limit - len(shown)) < len(own):
        own, own_next = await own_page(room, own_cursor or None) if room else ([], own_cursor)
    page = sorted(own + shown, key=_age, reverse=True)
    if own_next is None and len(shown) == len(meetings):
        return page, None
    if shown:
        last_meeting = f"{shown[-1].created_at_ms}{SEPARATOR}{shown[-1].id}"
    return page, f"{_OWN_END if own_next is None else own_next}{SEPARATOR}{last_meeting}"
