"""The endpoint that sets the last day of a membership."""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import error_of, path_id, require_admin, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import FIRST_YEAR, LAST_YEAR, parse_date
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response
from deskraft.statemachine.accounts.departures.model import SetLastDay
from deskraft.statemachine.outcomes import Outcome
from deskraft.wire.spaces import Date


class LastDayBody(Body, frozen=True):
    """The last day of a membership."""

    last_day: Annotated[Date | None, Meta(description="Today or a later date; null clears it.")]


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/admin/users/{user_id}/last-day",
    "Set or clear the last day of a user's membership",
    {204: None},
    body=LastDayBody,
    problems=("forbidden", "user-not-found", "person-blocked"),
    example={"last_day": "2026-12-31"},
)
async def set_last_day(context: RequestContext, body: LastDayBody) -> web.Response:
    """Nothing can be booked after that day, no plan renews, and no later fixed desk or flat rate is invoiced.

    The user is told. When the day ends, the account is blocked, unless it is the last administrator's. Seven
    days later, its desk bookings after the last day are cancelled and refunded, and its fixed desks end. Once
    the account is blocked for that reason, only unblocking clears the date.

    Repeating a staff list's date changes nothing, so it stays hidden, and a later list can still move it. To
    tell the user of it, clear it and set it again.
    """
    user_id = path_id(context, "user_id", "user-not-found")
    command = SetLastDay(user_id, _ordinal(body.last_day))
    if await _repeats_listed_day(context, command, body):
        return empty_response(context.index)
    outcome = await submit(context, command, body, translate=_api_error)
    return empty_response(outcome.index)


async def _repeats_listed_day(context: RequestContext, command: SetLastDay, body: LastDayBody) -> bool:
    """Return whether a new request repeats a list's date, which would become the administrator's."""
    state, _admin = await require_admin(context)
    departure = state.departures.by_user.get(command.user_id)
    if departure is None or not departure.by_list or departure.last_day != command.last_day:
        return False
    return await context.stored_outcome(body) is None


def _api_error(context: RequestContext, outcome: Outcome) -> ApiError:
    if outcome.code == "past":
        return body_error("/last_day", "must be today or a later date")
    return error_of(context, outcome)


def _ordinal(text: str | None) -> int:
    if text is None:
        return 0
    day = parse_date(text)
    if day is None:
        reason = f"must be a date such as 2026-12-31, from {FIRST_YEAR} to {LAST_YEAR}"
        raise body_error("/last_day", reason)
    return day.toordinal()
