"""Public endpoints that read spaces and their daily availability."""

from collections.abc import AsyncIterator, Iterator, Mapping
from datetime import timedelta
from typing import Any, get_args

from aiohttp import web

from deskraft.api.auth.handlers import listed_space_in_path
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acts_for_in, managed_booking
from deskraft.api.core.json_encoding import encode, pre_encoded
from deskraft.api.core.local_time import UnknownZoneError, local_date, window_of
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.endpoint import DATE, Parameter, id_parameter, string_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.content import FOR_EVER, Content
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response, raw_json_response
from deskraft.api.core.views.hidden_zones import zones_hidden_from
from deskraft.api.core.views.serializers import is_retired, space_etag, space_view
from deskraft.api.spaces.spaces.availability import ALL_SEATS, DayPages, Wanted
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.api.spaces.spaces.seat_fields import NoSuchConditionError, conditions_of
from deskraft.api.spaces.spaces.zones import zone_spellings
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.policies import is_deputy
from deskraft.statemachine.limits import MAX_CONDITIONS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Attribute, Space
from deskraft.statemachine.state import State
from deskraft.statemachine.store.last_changes import SPACES
from deskraft.wire.bookings import OutageView
from deskraft.wire.spaces import AvailabilityView, SpacesView, SpaceView

ATTRIBUTES: tuple[Attribute, ...] = get_args(Attribute)
SEATS_A_TURN = 2_000
FIRST_DAYS = 14  # The number of days that the web page's date picker shows initially.


ROUTES = Routes()


def _parse_attributes(text: str) -> tuple[Attribute, ...]:
    requested = text.split(",")
    attributes = tuple(attribute for attribute in ATTRIBUTES if attribute in requested)
    if len(attributes) != len(requested):
        raise parameter_error(
            "attributes", "must be one or more of " + ", ".join(ATTRIBUTES) + ", separated by commas"
        )
    return attributes


def _parse_conditions(text: str) -> tuple[str, ...]:
    conditions = tuple(text.split(","))
    if len(conditions) > MAX_CONDITIONS:
        raise parameter_error("fields", f"must have at most {MAX_CONDITIONS} conditions")
    return conditions


WITH_ATTRIBUTES = Parameter(
    "attributes",
    "Only seats that have all of these: " + ", ".join(ATTRIBUTES) + ", separated by commas.",
    {"type": "string", "examples": ["monitor,quiet"]},
    _parse_attributes,
)
IN_ZONE = string_parameter("zone", "Only seats of this zone.", MAX_TITLE_CHARACTERS)


FITTING = Parameter(
    "fields",
    "Comma-separated conditions on custom fields: a field's id, alone or with `=`, `>=` or `<=` and a value.",
    {"type": "string", "examples": ["standing,screen>=27"]},
    _parse_conditions,
)


SEATS_OF = Parameter(
    "seats_of",
    "Only these spaces, separated by commas, have their `seats`. An empty value lists all spaces without seats.",
    {"type": "string", "examples": ["hq"]},
    lambda text: frozenset(text.split(",")),
)


def wanted_in(query: Mapping[str, Any], state: State, space: Space) -> Wanted:
    """Build the seat filter from the query parameters. Raises `ApiError` if a condition is invalid for the space's seat fields."""
    if "fields" not in query and "zone" not in query and "attributes" not in query:
        return ALL_SEATS
    try:
        conditions = conditions_of(state.spaces.rules.get(space.id), query.get("fields", ()))
    except NoSuchConditionError as error:
        raise parameter_error("fields", str(error)) from None
    zone = zone_spellings(state, space.id).of(query["zone"]) or query["zone"] if "zone" in query else ""
    return Wanted(zone, query.get("attributes", ()), conditions)


@ROUTES.get(
    "/api/v1/spaces",
    "List the spaces",
    {200: SpacesView},
    access="optional",
    query=(
        SEATS_OF,
        id_parameter(
            "user_id", "Add this user's hidden zones and limits. Ignored unless I am the user's deputy."
        ),
    ),
    with_one_time_password=True,
    compressed=True,
)
async def list_spaces(context: RequestContext, _: None) -> web.Response:
    """Lists the spaces oldest first. Retired spaces are omitted."""
    state, reader_id = await context.read_optional_user_id()
    cache = context.services.response_cache
    hidden = {
        space_id: zones_hidden_from(state, reader_id, space_id)
        for space_id, rules in state.spaces.rules.items()
        if rules.zones
    }
    seats_of = context.query.get("seats_of")
    owner_id = context.query.get("user_id", "")
    if owner_id and not any(
        is_deputy(state, reader_id, owner_id, space_id) for space_id in state.spaces.by_id
    ):
        owner_id = ""
    # Users with the same hidden zones see the same list, so they share a cache entry.
    cache_key = (
        "spaces",
        tuple(hidden.items()),
        seats_of and frozenset(state.spaces.by_id.keys() & seats_of),
    )
    content = None if owner_id else cache.get(cache_key, state.changes.of(SPACES), state.now_ms)
    if content is None:
        index, from_ms, until_ms = state.index, state.now_ms, FOR_EVER
        views, is_cacheable = [], not owner_id
        async for space in paced_spaces(state):
            if is_retired(state, space.id):
                continue
            # If the caller's groups changed while this task was suspended, the list no longer matches its cache key and must
            # not be cached for other users.
            is_cacheable &= hidden.get(space.id, frozenset()) == zones_hidden_from(state, reader_id, space.id)
            with_seats = seats_of is None or space.id in seats_of
            represented_id = owner_id if is_deputy(state, reader_id, owner_id, space.id) else ""
            view = space_view(space, state, reader_id, with_seats=with_seats, owner_id=represented_id)
            until_ms = min([until_ms, *(int(outage.ends_at.timestamp() * 1000) for outage in _outages(view))])
            views.append(pre_encoded(view))
        content = Content(encode(SpacesView(views, None)))
        if is_cacheable:
            cache.keep(cache_key, content, index, from_ms=from_ms, until_ms=until_ms)
    return raw_json_response(content, context.index)


async def paced_spaces(state: State) -> AsyncIterator[Space]:
    """Iterate over all spaces, yielding to the event loop according to their seat counts. Each space is looked up again when it is reached."""
    spaces = state.spaces.by_id
    async for listed in paced(list(spaces.values()), SEATS_A_TURN, lambda each: 10 + len(each.seats)):
        # Skip a space that was deleted while this task was suspended.
        if (space := spaces.get(listed.id)) is not None:
            yield space


def _outages(view: SpaceView) -> Iterator[OutageView]:
    """Return all outages in the view. The cached list of spaces expires when the earliest of them ends."""
    return (outage for seat in view.seats for outage in seat.outages)


@ROUTES.get(
    "/api/v1/spaces/{space_id}",
    "Get a space",
    {200: SpaceView},
    access="optional",
    with_one_time_password=True,
    problems=("not-found",),
)
async def get_space(context: RequestContext, _: None) -> web.Response:
    state, reader_id = await context.read_optional_user_id()
    view = space_view(listed_space_in_path(context, state), state, reader_id)
    return json_response(view, context.index, extra=(space_etag(view),))


@ROUTES.get(
    "/api/v1/spaces/{space_id}/availability",
    "Get the free and taken slots of a day",
    {200: AvailabilityView},
    access="optional",
    query=(
        DATE,
        WITH_ATTRIBUTES,
        IN_ZONE,
        FITTING,
        id_parameter(
            "booking_id",
            "Give the zones and limits for moving or extending this live booking, apart from passes.",
        ),
        id_parameter(
            "user_id", "Show this user's bookings, zones and limits. For staff and the user's deputies."
        ),
    ),
    problems=("not-found", "booking-not-found", "forbidden", "user-not-found"),
    compressed=True,
)
async def availability(context: RequestContext, _: None) -> web.Response:
    """Returns the state of each slot of each seat. For an authenticated caller, it also shows their own bookings and limits."""
    state, reader = await context.read_optional_user()
    reader_id = reader.id if reader else ""
    space = listed_space_in_path(context, state)
    services = context.services
    criteria = wanted_in(context.query, state, space)
    page = services.features[DayPages].page(state, space, context.query["date"], criteria)
    now_ms = services.replica.now_ms()
    moved = _moved_booking(state, space, reader, context.query.get("booking_id"))
    owner_id = context.query.get("user_id", reader_id)
    if owner_id != reader_id and (reader is None or not acts_for_in(state, reader, owner_id, space.id)):
        raise ApiError("forbidden", "This person does not let you book for them.")
    if owner_id != reader_id and owner_id not in state.accounts.users:
        raise ApiError("user-not-found")
    content = page.content(services.response_cache, state, space, reader_id, owner_id, now_ms, moved)
    return raw_json_response(content, context.index)


def _moved_booking(state: State, space: Space, reader: User | None, booking_id: str | None) -> Booking | None:
    if booking_id is None:
        return None
    booking = managed_booking(state, reader, booking_id)
    if booking is None or booking.space_id != space.id or booking.status not in LIVE:
        raise ApiError("booking-not-found")
    return booking


def listed_spaces(state: State) -> list[Space]:
    """Return the spaces that are not retired, oldest first. These spaces are public."""
    return [space for space in state.spaces.by_id.values() if not is_retired(state, space.id)]


def first_reads(state: State, now_ms: int) -> tuple[str, ...]:
    """Return the API paths that the web page requests on a first visit: the list of spaces, and the first space's availability
    on its first day with a slot left (`firstOpen` in `date_picker.js`).
    """
    space = next(iter(listed_spaces(state)), None)
    listed = f"/api/v1/spaces?seats_of={space.id if space else ''}"
    if space is None:
        return (listed,)
    now_cell = now_ms // CELL_MS
    try:
        today = local_date(space, now_cell)
    except UnknownZoneError:  # Serve the web page anyway; its own availability request will report the error.
        return (listed,)
    for day in (today + timedelta(days) for days in range(FIRST_DAYS)):
        start_cell, count = window_of(space, day, state.spaces.rules.get(space.id))
        if count and start_cell + count * space.slot_cells > now_cell:
            return listed, f"/api/v1/spaces/{space.id}/availability?date={day}"
    return (listed,)
