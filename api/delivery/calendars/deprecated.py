"""Deprecated routes. They stay for the programs that were written against them; new programs use the successors.

`/api/v1/me/calendar` is the feed of one's own bookings, from when a user had no other: see `/api/v1/me/calendars`.
"""

from __future__ import annotations

from datetime import UTC, datetime

from aiohttp import web

from deskraft.api.auth.handlers import submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.endpoint import Deprecation
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.delivery.calendars.routes import CalendarBody, open_feed, view_of
from deskraft.statemachine.delivery.calendars.model import CalendarFeed, CloseCalendar
from deskraft.wire.accounts import CalendarView

_CALENDAR = "/api/v1/me/calendar"
_DEPRECATED = Deprecation(datetime(2026, 12, 25, tzinfo=UTC), None, "/docs")


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/me/calendar",
    "A new secret address for my bookings",
    {201: CalendarView},
    body=EmptyBody,
    body_optional=True,
    problems=("too-many-calendars", "no-room"),
    deprecated=_DEPRECATED,
)
async def open_own_feed(context: RequestContext, _: EmptyBody) -> web.Response:
    """Use `POST /api/v1/me/calendars`."""
    answer = await open_feed(context, CalendarBody())
    answer.headers["Location"] = _CALENDAR
    return answer


@ROUTES.get(
    "/api/v1/me/calendar",
    "The secret address of my bookings",
    {200: CalendarView},
    problems=("not-found",),
    deprecated=_DEPRECATED,
)
async def get_own_feed(context: RequestContext, _: None) -> web.Response:
    """Use `GET /api/v1/me/calendars`."""
    feed = await _own_feed(context)
    if feed is None:
        raise ApiError("not-found", "You have no calendar feed.")
    return json_response(view_of(context, feed), context.index)


@ROUTES.delete(
    "/api/v1/me/calendar", "Delete the secret address of my bookings", {204: None}, deprecated=_DEPRECATED
)
async def close_own_feed(context: RequestContext, _: None) -> web.Response:
    """Use `DELETE /api/v1/me/calendars/{calendar_id}`."""
    feed = await _own_feed(context)
    # Also without a feed, so that a repetition under the same key leaves a later feed alone.
    await submit(context, CloseCalendar("" if feed is None else feed.id), EmptyBody())
    return empty_response(context.index)


async def _own_feed(context: RequestContext) -> CalendarFeed | None:
    identity = context.identity()
    state = await context.read_state()
    feeds = state.accounts.calendars.get(context.user_of(state, identity).id, {})
    return next((feed for feed in feeds.values() if not feed.space_id), None)
