"""`POST /book`, `POST /cancel` and `GET /history`: short aliases for booking, cancelling and listing bookings.

Date and time are local to the space. A time that its clocks jump over, or show twice, is refused with 422: guessing would
book an hour that nobody meant.
"""

from __future__ import annotations

from datetime import date, time

from aiohttp import web

from deskraft.api.auth.handlers import execute_resolved
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookings.resolve import booking_command, parse_local_time
from deskraft.api.booking.bookings.routes import (
    ATTENDEE_PROBLEMS,
    BOOK_PROBLEMS,
    CANCEL_PROBLEMS,
    FOR_OTHERS_PROBLEMS,
    PAGE_PARAMETERS,
    ROLE,
    cancel_booking,
    check_participants,
    created_response,
    page_of_bookings,
    with_details,
)
from deskraft.api.booking.bookings.schemas import BookBody, CancelBody
from deskraft.api.core.local_time import cell_of_local
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.openapi_examples import EXAMPLE_ID
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.api.core.views.serializers import is_retired
from deskraft.api.spaces.spaces.day_parts import slots_of_part
from deskraft.api.spaces.spaces.lookup import seat_matches, space_named
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.booking.policies import is_staff
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.bookings import BookingsView, BookingView

MAX_SEATS_SEARCHED = 2_000  # of all spaces; with more, a seat is found by name only in a space that is given

ROUTES = Routes()


@ROUTES.post(
    "/book",
    "Book a seat by local date and time",
    {201: BookingView},
    body=BookBody,
    problems=(
        "nonexistent-time",
        "ambiguous-time",
        "space-needed",
        *FOR_OTHERS_PROBLEMS,
        *BOOK_PROBLEMS,
        *ATTENDEE_PROBLEMS,
    ),
    example={"seat": "A1", "date": "2026-12-01", "time": "10:00", "space": "hq", "slots": 2},
)
async def book(context: RequestContext, body: BookBody) -> web.Response:
    """`time` and `slots` name the hours, or `part` a part of the day.

    `seat` and `space` are ids, or names in any case.
    """
    user_id = context.identity().user_id
    day, at = _parse_date_and_time(body)
    invitations = check_participants(context, body)

    def build_command(state: State) -> Command | None:
        space = _space_of(state, body, user_id)
        if space is None:
            return None
        seat_id = _seat_of(state, space, body.seat, user_id)
        if body.part is None:
            start_cell, slots = cell_of_local(space, day, at), body.slots
        else:
            rules, now_ms = state.spaces.rules.get(space.id), context.services.replica.now_ms()
            running = _may_book_running_slot(state, space, body, user_id)
            start_cell, slots = slots_of_part(space, rules, day, body.part, now_ms, running=running)
        return with_details(booking_command(context, space, seat_id, start_cell, slots), body, invitations)

    missing_code = "unknown-seat" if body.space is None else "unknown-space"
    outcome = await execute_resolved(context, body, build_command, missing_code)
    return created_response(context, outcome)


def _parse_date_and_time(body: BookBody) -> tuple[date, time]:
    """The local date and time; midnight for a part of the day. Raises `ApiError` for errors that do not depend on the space."""
    if body.part is None:
        if body.time is None:
            raise ApiError("invalid-body", errors=[("/time", "either `time` or `part` is required")])
        return parse_local_time(body.date, body.time)
    for name in ("time", "slots"):
        if name in body.sent:
            raise ApiError("invalid-body", errors=[(f"/{name}", "cannot be combined with `part`")])
    return parse_local_time(body.date, "00:00")


def _may_book_running_slot(state: State, space: Space, body: BookBody, actor_id: str) -> bool:
    """Users may if they are at the seat; for another person, only staff may."""
    if body.guest is not None or body.user_id not in (None, actor_id):
        return actor_id in state.accounts.users and is_staff(state, actor_id, space.id)
    return body.here


@ROUTES.post(
    "/cancel",
    "Cancel a booking",
    {200: BookingView},
    body=CancelBody,
    problems=CANCEL_PROBLEMS,
    matched=True,
    example={"booking_id": EXAMPLE_ID},
)
async def cancel(context: RequestContext, body: CancelBody) -> web.Response:
    """The same as `POST /api/v1/bookings/{booking_id}/cancel`, with the id in the body."""
    return await cancel_booking(context, body, body.booking_id)


def _seat_of(state: State, space: Space, typed: str, user_id: str) -> str:
    """The id of the seat that the text means; the text itself if there is none. Raises `ApiError` if there are several."""
    matches = _seats(state, space, typed, user_id)
    if len(matches) > 1:
        raise ApiError(
            "invalid-body", errors=[("/seat", f"matches several seats: {', '.join(matches[:10])}")]
        )
    return matches[0] if matches else typed


def _seats(state: State, space: Space, typed: str, user_id: str) -> list[str]:
    """The seats that the text can mean. Those that are hidden from the user are left out."""
    if missing_place(state, space.id, typed) is None and not is_hidden(state, user_id, space.id, typed):
        return [typed]
    return [each for each in seat_matches(space, typed) if not is_hidden(state, user_id, space.id, each)]


def _space_of(state: State, body: BookBody, user_id: str) -> Space | None:
    """The space that is named, or the only one that has the seat; None when there is none."""
    if body.space is not None:
        return space_named(state, body.space)
    spaces = [each for each in state.spaces.by_id.values() if not is_retired(state, each.id)]
    having = [each for each in spaces if missing_place(state, each.id, body.seat) is None]
    if not having and sum(len(each.seats) for each in spaces) <= MAX_SEATS_SEARCHED:
        having = [each for each in spaces if _seats(state, each, body.seat, user_id)]
    if len(having) > 1:
        names = ", ".join(space.id for space in having[:10])
        raise ApiError(
            "space-needed", f"More than one space has this seat: {names}.", errors=[("/space", "is missing")]
        )
    return having[0] if having else None


ROUTES.get("/history", "List my bookings, newest first", {200: BookingsView}, query=(*PAGE_PARAMETERS, ROLE))(
    page_of_bookings
)
