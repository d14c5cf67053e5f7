"""`POST /book`, `POST /cancel` and `GET /history`: short aliases for booking, cancelling and listing bookings.

Date and time are local to the space. A time that its clocks jump over, or show twice, is refused with 422: guessing would
book an hour that nobody meant.
"""

from __future__ import annotations

from collections.abc import Callable

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookings.resolve import local_of
from deskraft.api.booking.bookings.routes import (
    ATTENDEE_PROBLEMS,
    BOOK_PROBLEMS,
    CANCEL_PROBLEMS,
    FOR_OTHERS_PROBLEMS,
    PAGE_PARAMETERS,
    ROLE,
    give_back,
    page_of_bookings,
    reserve,
)
from deskraft.api.booking.bookings.schemas import BookBody, CancelBody
from deskraft.api.core.hidden_zones import is_hidden
from deskraft.api.core.local_time import cell_of_local
from deskraft.api.core.openapi_examples import EXAMPLE_ID
from deskraft.api.core.problems import Refusal
from deskraft.api.core.routes import Routes
from deskraft.api.core.serializers import is_retired
from deskraft.api.spaces.spaces.day_parts import slots_of_part
from deskraft.api.spaces.spaces.lookup import seat_matches, space_named
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.booking.policies import is_staff
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.bookings import BookingsView, BookingView

MAX_SEATS_SEARCHED = 2_000  # of all spaces; with more, a seat is found by name only in a space that is given

CALLS = Routes()


@CALLS.post(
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
    nowhere = "unknown-seat" if body.space is None else "unknown-space"
    user_id = context.identity().user_id

    def seat_in(state: State, space: Space) -> str:
        found = _seats(state, space, body.seat, user_id)
        if len(found) > 1:
            raise Refusal(
                "invalid-body", errors=[("/seat", f"can mean several seats: {', '.join(found[:10])}")]
            )
        return found[0] if found else body.seat

    return await reserve(
        context, body, lambda state: _space_of(state, body, user_id), _time(context, body), seat_in, nowhere
    )


def _time(context: RequestContext, body: BookBody) -> Callable[[State, Space], tuple[int, int]]:
    """How to find the first cell and the number of slots. Raises `Refusal` for what is wrong whatever the space."""
    part = body.part
    if part is None:
        if body.time is None:
            raise Refusal("invalid-body", errors=[("/time", "or part is missing")])
        day, at = local_of(body.date, body.time)
        return lambda _, space: (cell_of_local(space, day, at), body.slots)
    for name in ("time", "slots"):
        if name in body.sent:
            raise Refusal("invalid-body", errors=[(f"/{name}", "stands beside part")])
    day, _ = local_of(body.date, "00:00")

    def slots(state: State, space: Space) -> tuple[int, int]:
        actor_id = context.identity().user_id
        for_another = body.guest is not None or body.user_id not in (None, actor_id)
        running = body.here
        if for_another:
            running = actor_id in state.accounts.users and is_staff(state, actor_id, space.id)
        rules, now_ms = state.spaces.rules.get(space.id), context.services.replica.now_ms()
        return slots_of_part(space, rules, day, part, now_ms, running=running)

    return slots


@CALLS.post(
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
    return await give_back(context, body, body.booking_id)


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
        raise Refusal(
            "space-needed", f"More than one space has this seat: {names}.", errors=[("/space", "is missing")]
        )
    return having[0] if having else None


CALLS.get("/history", "List my bookings, newest first", {200: BookingsView}, query=(*PAGE_PARAMETERS, ROLE))(
    page_of_bookings
)
