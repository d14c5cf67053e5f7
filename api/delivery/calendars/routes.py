"""Calendar endpoints: per-user secret feed URLs, the feeds' content, and single bookings as files.

A feed URL is a capability: its holder can read the bookings of the user, space or seat, and nothing else. The 256-bit secret is
derived from the feed id and the cluster secret, so a retried request gets the same URL although no node stores it. The state
holds only the secret's SHA-256. Feeds are looked up by that hash, so timing reveals nothing about existing secrets.

A URL stops working when its user revokes or replaces it, and on the events listed in
`statemachine/accounts/revocation/model.py`. A feed shows other people's names only while its user is staff of the space. An
invalid URL returns a plain 404.
"""

import re
from typing import Annotated

from aiohttp import web
from msgspec import Meta
from msgspec.structs import replace

from deskraft.api.auth.booking_lookup import visible_booking
from deskraft.api.auth.feed_secrets import hash_of
from deskraft.api.auth.handlers import submit, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, EmptyBody, Name
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import content_response, json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.api.delivery.calendars.icalendar import calendar_of, calendar_of_booking
from deskraft.node.archive.fair_queue import CALLER
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.delivery.calendars.model import CalendarFeed, CloseCalendar, OpenCalendar
from deskraft.statemachine.limits import MAX_ID_CHARS
from deskraft.statemachine.state import State
from deskraft.wire.accounts import CalendarsView, CalendarView

MEDIA_TYPE = "text/calendar"
_CONTENT_TYPE = MEDIA_TYPE + "; charset=utf-8"
_SECRET = re.compile(r"[A-Za-z0-9_-]{43}")


class CalendarBody(Body, frozen=True, omit_defaults=True):
    """Selects the bookings that the feed shows. The body is optional."""

    space_id: Annotated[
        Name | None, Meta(description="Show all bookings of this space; null shows your own.")
    ] = None
    seat_id: Annotated[Name | None, Meta(description="Show only this seat of the space.")] = None
    names: Annotated[bool, Meta(description="Include people's names. For the space's staff.")] = False


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/me/calendars",
    "Create a calendar feed",
    {201: CalendarView},
    body=CalendarBody,
    body_optional=True,
    problems=("forbidden", "unknown-space", "unknown-seat", "too-many-calendars", "no-room"),
    example={"space_id": "hq", "seat_id": "A1"},
)
async def open_feed(context: RequestContext, body: CalendarBody) -> web.Response:
    """Replaces any earlier feed of the caller that covers the same bookings. Without a body, the feed covers the caller's own bookings.

    Only the space's staff may set `names`. Its use is audited, and names appear only while the feed's owner is staff.
    """
    if body.space_id is None and (body.seat_id is not None or body.names):
        raise body_error("/space_id", "is missing")
    if body.space_id is not None and body.seat_id is not None:
        state, user = await context.read_user()
        if is_hidden(state, user.id, body.space_id, body.seat_id):
            raise ApiError("unknown-seat")
    services = context.services
    feed_id = uuid7(services.replica.now_ms())
    secret_hash = hash_of(services.feed_secrets.new(feed_id))
    command = OpenCalendar(feed_id, secret_hash, body.space_id or "", body.seat_id or "", body.names)
    outcome = await submit(context, command, body)
    assert isinstance(outcome.result, CalendarFeed)
    return json_response(view_of(context, outcome.result), context.index, status=201)


@ROUTES.get("/api/v1/me/calendars", "List my calendar feeds", {200: CalendarsView})
async def list_feeds(context: RequestContext, _: None) -> web.Response:
    """After the cluster secret has been replaced, `path` and `url` are null, but the existing feed URL still works."""
    state, user = await context.read_user()
    feeds = state.accounts.calendars.get(user.id, {})
    return json_response(CalendarsView([view_of(context, feed) for feed in feeds.values()]), context.index)


@ROUTES.delete("/api/v1/me/calendars/{calendar_id}", "Delete a calendar feed", {204: None})
async def close_feed(context: RequestContext, _: None) -> web.Response:
    feed_id = context.request.match_info["calendar_id"][: MAX_ID_CHARS + 1]
    return await submit_no_content(context, CloseCalendar(feed_id), EmptyBody())


@ROUTES.get(
    "/api/v1/bookings/{booking_id}/calendar",
    "Download a booking as a calendar file",
    {200: str},
    problems=("booking-not-found",),
    media_type=MEDIA_TYPE,
)
async def get_booking(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    booking = await visible_booking(
        context.services.replica, user, context.request.match_info["booking_id"], attended=True
    )
    content = calendar_of_booking(state, booking, context.services.config.cluster, user.id)
    return content_response(content, _CONTENT_TYPE, context.index, cache="no-store")


@ROUTES.get(
    "/calendar/{secret}.ics",
    "Read a calendar feed",
    {200: str},
    access="public",
    problems=("not-found",),
    media_type=MEDIA_TYPE,
    linked=True,
)
async def read_feed(context: RequestContext, _: None) -> web.Response:
    """Returns an RFC 5545 calendar with times in UTC. `UID` is stable, and `SEQUENCE` increases with each change.

    A personal feed keeps cancelled bookings for 30 days and past bookings for 90. A space's feed covers yesterday through the
    next 92 days. It has at most 50,000 events, and a personal feed at most 1,000 bookings. If a limit cuts a
    feed, an all-day event whose `UID` begins with `limit-` says what is missing. The feeds of a blocked user
    return 404.
    """
    secret = context.request.match_info["secret"]
    state = await context.read_state()
    feed = state.accounts.calendars_by_hash.get(hash_of(secret)) if _SECRET.fullmatch(secret) else None
    if (
        feed is None
        or is_blocked(state, feed.user_id)
        or (feed.space_id and feed.space_id not in state.spaces.by_id)
    ):
        raise ApiError("not-found")
    services = context.services
    CALLER.set(feed.user_id)
    content = await calendar_of(services.replica, feed, services.config.cluster, services.replica.now_ms())
    # The URL is a secret capability, so keep it out of Referer headers and shared caches.
    private = (("Referrer-Policy", "no-referrer"),)
    return content_response(content, _CONTENT_TYPE, context.index, extra=private, cache="private, no-cache")


def feeds_of(context: RequestContext, state: State, user_id: str) -> list[CalendarView]:
    """Return a user's calendar feeds with the secret URLs removed."""
    feeds = state.accounts.calendars.get(user_id, {}).values()
    return [replace(view_of(context, feed), path=None, url=None) for feed in feeds]


def view_of(context: RequestContext, feed: CalendarFeed) -> CalendarView:
    """Return the API view of a feed for its owner, including the secret URL."""
    secret = context.services.feed_secrets.of(feed)
    path = None if secret is None else f"/calendar/{secret}.ics"
    return CalendarView(
        id=feed.id,
        space_id=feed.space_id or None,
        seat_id=feed.seat_id or None,
        names=feed.names,
        path=path,
        url=None if path is None else f"{context.site_url}{path}",
        created_at=instant_of_ms(feed.created_at_ms),
    )
