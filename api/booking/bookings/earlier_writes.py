"""Reports what became of the caller's write with an idempotency key.

A client that chose the seat itself needs this to repeat its request, because that seat is no longer offered.
"""

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.scopes import covers
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.endpoint import Parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.series.model import SeriesResult
from deskraft.statemachine.outcomes import Outcome
from deskraft.wire.bookings import EarlierWriteView, WrittenBookingView

KEY = Parameter("key", "The write's `Idempotency-Key`.", {"type": "string"}, str, required=True)

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/outcome",
    "Get the outcome of my write with an idempotency key",
    {200: EarlierWriteView},
    query=(KEY,),
    problems=("not-found",),
)
async def outcome_of_key(context: RequestContext, _: None) -> web.Response:
    """A write that is still on its way is not found, so repeat it only with the same key."""
    state, user = await context.read_user()
    outcome = state.outcome_of(user.id, context.query["key"])
    if outcome is None:
        raise ApiError("not-found", "No outcome is stored for this key.")
    booking = _booking_of(outcome)
    if booking is None or not _may_book(context, booking.space_id):
        return json_response(EarlierWriteView(outcome.code), context.index)
    written = WrittenBookingView(booking.id, booking.space_id, booking.seat_id)
    return json_response(EarlierWriteView(outcome.code, written), context.index)


def _booking_of(outcome: Outcome) -> Booking | None:
    result = outcome.result if outcome.ok else None
    if isinstance(result, SeriesResult):
        return next((item.booking for item in result.items if item.booking is not None), None)
    return result if isinstance(result, Booking) else None


def _may_book(context: RequestContext, space_id: str) -> bool:
    """Return whether the caller could have made the write. A user's tokens all share the same keys."""
    scopes = context.identity().scopes
    if scopes and not covers(scopes, "bookings:write"):
        return False
    return not context.token_spaces or space_id in context.token_spaces
