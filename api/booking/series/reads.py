"""Endpoints to read a series and to list a user's series."""

from aiohttp import web

from deskraft.api.auth.booking_lookup import find_bookings, visible_series
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acts_for, acts_for_in, listed_owner
from deskraft.api.booking.bookings.history import ALL_SERIES, series_of_user
from deskraft.api.booking.bookings.routes import (
    OF_PERSON,
)
from deskraft.api.booking.series import commands
from deskraft.api.core.local_time import (
    instant_of_ms,
)
from deskraft.api.core.routing.endpoint import CURSOR, DEFAULT_LIMIT, LIMIT, choice
from deskraft.api.core.routing.paging import page_response
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.serializers import booking_view, etag, status_at
from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.booking.on_behalf import spaces_of
from deskraft.statemachine.booking.series.model import (
    Series,
)
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State
from deskraft.wire.bookings import (
    SeriesPageView,
    SeriesRecordView,
    SeriesView,
)

# Series scanned per page. Each series has up to MAX_SERIES_HISTORY bookings to check.
MAX_SCANNED_SERIES = 200

SERIES_WHEN = choice(
    "when", ("upcoming", "past"), "Only series that have an upcoming booking, or only those that have none."
)


ROUTES = Routes()


@ROUTES.get("/api/v1/series/{series_id}", "Get a series", {200: SeriesView}, problems=("series-not-found",))
async def get(context: RequestContext, _: None) -> web.Response:
    """Available to the series' owner, the owner's deputies and the space's staff."""
    context.identity()
    return await series_response(context, await context.read_state())


async def series_response(context: RequestContext, state: State) -> web.Response:
    user = context.user_of(state, context.identity())
    replica = context.services.replica
    series = await visible_series(replica, user, context.request.match_info["series_id"])
    now_ms = replica.now_ms()
    bookings = await find_bookings(replica, series.booking_ids)
    items = [booking_view(booking, state, status_at(booking, now_ms), user.id) for booking in bookings]
    view = SeriesView(series.id, series.user_id, commands.rule_of(state, series), items)
    etag_inputs = [
        (
            item.revision,
            item.status,
            item.timezone,
            item.seat_label,
            item.subject is None,
            item.check_in_by,
            item.cancel_by,
            item.paid,
            item.attendees,
        )
        for item in items
    ]
    return json_response(view, context.index, extra=(etag(series.revision, etag_inputs),))


@ROUTES.get(
    "/api/v1/series",
    "List my series, newest first",
    {200: SeriesPageView},
    query=(SERIES_WHEN, LIMIT, CURSOR, OF_PERSON),
    problems=("forbidden",),
)
async def mine(context: RequestContext, _: None) -> web.Response:
    """Staff can list another user's series only until those series are archived."""
    state, user = await context.read_user()
    query = context.query
    limit, when = query.get("limit", DEFAULT_LIMIT), query.get("when")
    now_ms = context.services.replica.now_ms()
    owner_id = listed_owner(state, user, query.get("user_id"))
    sees_all = acts_for(state, user, owner_id)

    def fits(series: Series) -> bool:
        return (when is None or _is_past(state, series, now_ms) == (when == "past")) and (
            sees_all
            or any(acts_for_in(state, user, owner_id, space_id) for space_id in spaces_of(state, series))
        )

    page, cursor = await series_of_user(context.services.replica, owner_id).page(
        limit,
        ALL_SERIES if sees_all and when != "upcoming" else None,
        query.get("cursor"),
        fits,
        MAX_SCANNED_SERIES,
    )
    items = [record_view(state, series) for series in page]
    return page_response(context, SeriesPageView(items, cursor), cursor)


def record_view(state: State, series: Series) -> SeriesRecordView:
    """Return the API view of a series, with booking ids instead of full bookings."""
    created_at = instant_of_ms(series.created_at_ms)
    return SeriesRecordView(series.id, commands.rule_of(state, series), created_at, list(series.booking_ids))


def _is_past(state: State, series: Series, now_ms: int) -> bool:
    bookings = filter(None, map(state.bookings.by_id.get, series.booking_ids))
    return all(booking.status not in LIVE or booking.end_cell * CELL_MS <= now_ms for booking in bookings)
