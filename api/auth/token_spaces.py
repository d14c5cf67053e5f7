"""Enforcement of access tokens that are restricted to some spaces.

A request that names no space is rejected, so a new endpoint is closed to such tokens unless its path names a space or a record
in one. No endpoint moves a booking, a series or a waitlist entry to another space, so the check still holds when the command is
applied.
"""

from collections.abc import Sequence

from deskraft.api.auth.booking_lookup import find_bookings, find_series
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.http_context import HttpContext
from deskraft.node.replica import Replica

_ABOUT_NO_SPACE = frozenset(
    {
        "/api/v1/me",
        "/api/v1/me/deputies",
        "/api/v1/outcome",
        "/api/v1/spaces",
        "/api/v1/people/{login}",
        "/api/v1/admin/holidays",
    }
)
_FILTERED_BY_QUERY = frozenset(
    {
        "/api/v1/agenda",
        "/api/v1/bookings",
        "/history",
        "/api/v1/people/{login}",
        "/api/v1/suggestions",
        "/api/v1/rooms",
        "/api/v1/admin/reports/occupancy",
        "/api/v1/admin/reports/bookings",
        "/api/v1/admin/reports/people",
    }
)


async def refuse_other_spaces(context: HttpContext, body: Body | None) -> None:
    """Raise `ApiError` unless the request concerns only `context.token_spaces`. A missing record counts as being in another space."""
    if (
        context.call.method == "GET"
        and context.call.path in _ABOUT_NO_SPACE
        and "space_id" not in context.query
    ):
        return
    space_ids = await spaces_of(context, body)
    if None in space_ids:  # Another node may have just created the record, so catch up and look again.
        await context.catch_up()
        space_ids = await spaces_of(context, body)
    if not space_ids or any(space_id not in context.token_spaces for space_id in space_ids):
        detail = (
            f"The access token is restricted to requests for these spaces: {', '.join(context.token_spaces)}."
        )
        raise ApiError("not-in-scope", detail, extra_fields={"space_ids": list(context.token_spaces)})


async def spaces_of(context: HttpContext, body: Body | None) -> Sequence[str | None]:
    """Return the ids of the spaces that a request concerns. None stands for a missing record or an omitted space."""
    replica, ids = context.services.replica, context.request.match_info
    if "space_id" in ids:
        return [ids["space_id"]]
    if "booking_id" in ids:
        return [await _space_of_booking(replica, ids["booking_id"])]
    if "series_id" in ids:
        series = await find_series(replica, ids["series_id"])
        return [None if series is None else await _space_of_booking(replica, series.booking_ids[-1])]
    if "waiting_id" in ids:
        waiter = replica.state.waitlist.by_id.get(ids["waiting_id"])
        return [None if waiter is None else waiter.want.space_id]
    if body is not None:
        return await _spaces_in_body(replica, context.call.path, body)
    if context.call.path == "/api/v1/events":
        return tuple(context.query.get("space", ()))
    return [context.query.get("space_id", "")] if context.call.path in _FILTERED_BY_QUERY else []


async def _spaces_in_body(replica: Replica, path: str, body: Body) -> Sequence[str | None]:
    match path:
        case "/api/v1/bookings" | "/api/v1/series" | "/api/v1/series/preview" | "/api/v1/waitlist":
            return [body.sent.get("space_id")]
        case "/api/v1/bookings/basket":
            return [item.get("space_id") for item in body.sent["items"]]
        case "/book":
            return [body.sent.get("space")]
        case "/cancel":
            return [await _space_of_booking(replica, body.sent["booking_id"])]
    return []


async def _space_of_booking(replica: Replica, booking_id: str) -> str | None:
    return next((booking.space_id for booking in await find_bookings(replica, [booking_id])), None)
