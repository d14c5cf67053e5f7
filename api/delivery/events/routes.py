"""`GET /api/v1/events`: the cluster's event feed, as a stream of server-sent events or as pages.

All nodes have the same feed, so a client can resume on any node with `Last-Event-ID` (or `last_event_id`, which the web page
uses when it fails over). The position is checked after a linearizable read, so an unknown position is unknown on every node and
is not caused by lag. `node/delivery/cloudevents.py` decides who sees an event, and `hub.py` writes the streams.
"""

from urllib.parse import urlencode

from aiohttp import HttpVersion11, web
from msgspec import Struct, structs

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acting_user
from deskraft.api.auth.tokens import Identity
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.endpoint import LIMIT, Parameter, checked_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.compression import accepts_gzip
from deskraft.api.core.transport.responses import INDEX_HEADER, content_response, raw_json_response
from deskraft.api.core.views.hidden_zones import HiddenZones, spaces_with_hidden_zones
from deskraft.api.delivery.events.encoder import EventFilter
from deskraft.api.delivery.events.hub import EventHub, Stream, first_message
from deskraft.node.delivery.cloudevents import place_from, place_text
from deskraft.node.replica import Replica
from deskraft.statemachine.accounts.factors.checks import must_enrol
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.state import State
from deskraft.wire.events import EventsView

MEDIA_TYPE = "text/event-stream"
DEFAULT_PAGE_EVENTS = 50
# Events scanned per page. This bounds the work when filters or permissions exclude most events.
MAX_EXAMINED_EVENTS = 2_000
MAX_FILTER_WORDS = 20
MAX_FILTER_CHARACTERS = 1_000

# Each open stream keeps its response in memory, so all streams copy these headers and share the strings.
_HEADERS = content_response(
    b"", MEDIA_TYPE, 0, extra=(("X-Accel-Buffering", "no"),), cache="no-store"
).headers
_HEADERS["Vary"] = "Accept-Encoding"


ROUTES = Routes()


def _words(name: str) -> Parameter:
    def parse(text: str) -> tuple[str, ...]:
        values = tuple(dict.fromkeys(text.split(",")))
        if not all(values) or len(values) > MAX_FILTER_WORDS or len(text) > MAX_FILTER_CHARACTERS:
            raise parameter_error(name, f"must be 1 to {MAX_FILTER_WORDS} comma-separated values")
        return tuple(sorted(values))

    if name == "space":
        description = "Only events of these spaces, as comma-separated ids."
    else:
        description = "Only these types or prefixes, such as `deskraft.booking`, separated by commas."
    return Parameter(name, description, {"type": "string", "maxLength": MAX_FILTER_CHARACTERS}, parse)


@ROUTES.get(
    "/api/v1/events",
    "Read events, as a stream or in pages",
    {200: EventsView},
    access="optional",
    query=(
        checked_parameter(
            "after",
            "Return a JSON page of the events after this id; `0` starts at the oldest.",
            {"type": "string", "pattern": "^(0|[0-9]{1,16}\\.[0-9]{1,10})$"},
            place_from,
            "must be the id of an event, `index.position`, or 0",
        ),
        LIMIT,
        _words("space"),
        _words("type"),
        Parameter(
            "last_event_id",
            "The same as the header `Last-Event-ID`, to resume a stream on another node.",
            {"type": "string", "maxLength": 100},
            str,
        ),
    ),
    problems=("unknown-space",),
    other_media_types=(MEDIA_TYPE,),
    streamed=True,
)
async def events(context: RequestContext, _: None) -> web.Response:
    """Returns a JSON page if `after` or `limit` is given, and otherwise a stream of server-sent events."""
    query = context.query
    identity = context.identity_if_given()
    place = await _place_asked_for(context)
    state = await context.read_state()
    view = _view(context, state, identity)
    if "after" in query or "limit" in query:
        return _page(context, state, structs.replace(view, group_ids=state.accounts.groups_of(view.user_id)))
    return _stream(context, state, view, identity, place)


async def _place_asked_for(context: RequestContext) -> EventPosition | None:
    """Return the position after which the client wants to resume, or None to start at the newest event. A malformed position is
    treated as unknown.
    """
    text = context.request.headers.get("Last-Event-ID") or context.query.get("last_event_id")
    if not text:
        return None
    place = place_from(text)
    replica = context.services.replica
    if place is None:
        return (0, -1)
    if context.query.get("consistency") == "stale" and place[0] > replica.applied_index:
        await replica.wait_until_applied(place[0], context.remaining_seconds())
    return place


def _view(context: RequestContext, state: State, identity: Identity | None) -> EventFilter:
    query = context.query
    user_id, administrator = "", False
    staffed_space_ids: tuple[str, ...] = ()
    if identity is not None:
        user = context.user_of(state, identity)
        user_id, (administrator, staffed_space_ids) = user.id, _rights(state, user, identity)
    spaces = query.get("space", ())
    for space_id in spaces:
        if space_id not in state.spaces.by_id:
            raise ApiError("unknown-space")
    by_token = identity is not None and bool(identity.scopes)
    types = query.get("type", ())
    return EventFilter(user_id, administrator, staffed_space_ids, spaces, types, by_token=by_token)


def _rights(state: State, user: User, identity: Identity) -> tuple[bool, tuple[str, ...]]:
    """Return whether the subscriber sees all events, and the spaces in which they have staff visibility. A scoped token needs
    `admin:events` to see other users' login and account events.
    """
    if user.role == "admin" and identity.scopes and "admin:events" not in identity.scopes:
        return False, tuple(state.spaces.by_id)
    return user.role == "admin", state.accounts.front_desks_of(user.id)


class _Permission(Struct):
    """A callable that returns whether a stream's subscriber is still authorised. It is a struct because each stream holds one,
    and a closure would use several times the memory.
    """

    replica: Replica
    identity: Identity | None
    view: EventFilter

    def __call__(self) -> bool:
        identity, view = self.identity, self.view
        if identity is None:
            return True
        now_ms, state = self.replica.now_ms(), self.replica.state
        if now_ms >= identity.expires_ms:
            return False
        session = state.session(identity.session_id, now_ms)
        if session is None or identity.is_replaced(session, now_ms):
            return False
        if state.accounts.factor_policy and must_enrol(state, session.user_id):
            return False
        return _rights(state, acting_user(state, session), identity) == (view.administrator, view.staff_of)


def _stream(
    context: RequestContext,
    state: State,
    view: EventFilter,
    identity: Identity | None,
    place: EventPosition | None,
) -> web.Response:
    services, request = context.services, context.request
    services.features[EventHub].admit(view.user_id)
    response = web.Response(body=b"", headers=_HEADERS.copy())
    response.headers[INDEX_HEADER] = str(context.index)
    # Administrators and staff see other people's events in full, and those are never compressed.
    if compressed := accepts_gzip(request) and not (view.administrator or view.staff_of):
        response.headers["Content-Encoding"] = "gzip"
    if request.method == "HEAD":
        return response
    transport = request.transport
    if transport is None:
        raise ConnectionError("the connection is gone")
    start, first = first_message(place, state.feed)
    alive = _Permission(services.replica, identity, view)
    chunked = request.version >= HttpVersion11
    stream = Stream(transport, view, start, alive, chunked=chunked, compressed=compressed)
    response.body = services.features[EventHub].body(stream, first)
    return response


def _page(context: RequestContext, state: State, view: EventFilter) -> web.Response:
    query, feed = context.query, state.feed
    place: EventPosition | None = query.get("after")
    reset = False
    if place is None:
        place = feed.lost_through
    elif place < feed.lost_through or not feed.has(place):
        place, reset = feed.lost_through, True
    limit = query.get("limit", DEFAULT_PAGE_EVENTS)
    hidden = HiddenZones(state, view.user_id, spaces_with_hidden_zones(state, state.spaces.rules))
    texts, position = context.services.features[EventHub].encoder.page(
        feed, place, view, limit, MAX_EXAMINED_EVENTS, hidden
    )
    more = feed.last is not None and position < feed.last
    text = place_text(position)
    following = f'"{text}"' if more else "null"
    body = b'{"items":[%s],"next":%s,"position":"%s","reset":%s}' % (
        b",".join(texts),
        following.encode(),
        text.encode(),
        b"true" if reset else b"false",
    )
    extra = []
    if more:
        request = context.request
        rest = [(name, value) for name, value in request.query.items() if name != "after"]
        path = f"{request.rel_url.raw_path}?{urlencode([*rest, ('after', text)])}"
        extra = [("Link", f'<{path}>; rel="next"')]
    return raw_json_response(body, context.index, extra=extra)
