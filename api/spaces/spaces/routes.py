"""Public reads of spaces and their days."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator, Mapping
from datetime import timedelta
from typing import Any, get_args

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.json_encoding import encode, pre_encoded
from deskraft.api.core.local_time import UnknownZoneError, local_date, window_of
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.endpoint import DATE, Parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.content import FOR_EVER, Content
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response, raw_json_response
from deskraft.api.core.views.serializers import is_retired, space_etag, space_view
from deskraft.api.spaces.spaces.availability import ALL_SEATS, DayPages, Wanted
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.api.spaces.spaces.seat_fields import NoSuchConditionError, conditions_of
from deskraft.statemachine.booking.policies import closed_zones
from deskraft.statemachine.limits import MAX_CONDITIONS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Attribute, Space
from deskraft.statemachine.state import State
from deskraft.statemachine.store.last_changes import SPACES
from deskraft.wire.spaces import AvailabilityView, OutageView, SpacesView, SpaceView

ATTRIBUTES: tuple[Attribute, ...] = get_args(Attribute)
SEATS_A_TURN = 2_000
FIRST_DAYS = 14  # that the page offers at first


ROUTES = Routes()


def _parse_attributes(text: str) -> tuple[Attribute, ...]:
    asked = text.split(",")
    found = tuple(each for each in ATTRIBUTES if each in asked)
    if len(found) != len(asked):
        raise parameter_error(
            "attributes", "must be one or more of " + ", ".join(ATTRIBUTES) + ", separated by commas"
        )
    return found


def _parse_zone(text: str) -> str:
    if not 0 < len(text) <= MAX_TITLE_CHARACTERS:
        raise parameter_error("zone", f"must have 1 to {MAX_TITLE_CHARACTERS} characters")
    return text


def _parse_conditions(text: str) -> tuple[str, ...]:
    asked = tuple(text.split(","))
    if len(asked) > MAX_CONDITIONS:
        raise parameter_error("fields", f"must have at most {MAX_CONDITIONS} conditions")
    return asked


WITH_ATTRIBUTES = Parameter(
    "attributes",
    "Only seats that have all of these: " + ", ".join(ATTRIBUTES) + ", separated by commas.",
    {"type": "string", "examples": ["monitor,quiet"]},
    _parse_attributes,
)
IN_ZONE = Parameter(
    "zone",
    "Only seats of this zone.",
    {"type": "string", "minLength": 1, "maxLength": MAX_TITLE_CHARACTERS},
    _parse_zone,
)


FITTING = Parameter(
    "fields",
    "Comma-separated conditions on custom fields: a field's id, alone or with `=`, `>=` or `<=` and a value.",
    {"type": "string", "examples": ["standing,screen>=27"]},
    _parse_conditions,
)


def wanted_in(query: Mapping[str, Any], state: State, space: Space) -> Wanted:
    """Which seats of a space a query asks for. Raises `ApiError` when they have no such fields."""
    if "fields" not in query and "zone" not in query and "attributes" not in query:
        return ALL_SEATS
    try:
        conditions = conditions_of(state.spaces.rules.get(space.id), query.get("fields", ()))
    except NoSuchConditionError as error:
        raise parameter_error("fields", str(error)) from None
    return Wanted(query.get("zone", ""), query.get("attributes", ()), conditions)


@ROUTES.get(
    "/api/v1/spaces",
    "List the spaces",
    {200: SpacesView},
    access="optional",
    with_one_time_password=True,
    compressed=True,
)
async def list_spaces(context: RequestContext, _: None) -> web.Response:
    """Retired spaces are left out. The oldest comes first."""
    state, reader_id = await _read(context)
    kept = context.services.response_cache
    closed = {
        space_id: tuple(closed_zones(state, reader_id, space_id))
        for space_id, rules in state.spaces.rules.items()
        if rules.zones
    }
    name = ("spaces", tuple(closed.items()))  # who sees the same zones sees the same list
    content = kept.get(name, state.changes.of(SPACES), state.now_ms)
    if content is None:
        index, from_ms, until_ms = state.index, state.now_ms, FOR_EVER
        views, fits_name = [], True
        async for space in paced_spaces(state):
            if is_retired(state, space.id):
                continue
            # The reader may have joined a group during a pause, and others must not be given what they see now.
            fits_name &= closed.get(space.id, ()) == tuple(closed_zones(state, reader_id, space.id))
            view = space_view(space, state, reader_id)
            until_ms = min([until_ms, *(int(each.ends_at.timestamp() * 1000) for each in _outages(view))])
            views.append(pre_encoded(view))
        content = Content(encode(SpacesView(views, None)))
        if fits_name:
            kept.keep(name, content, index, from_ms=from_ms, until_ms=until_ms)
    return raw_json_response(content, context.index)


async def paced_spaces(state: State) -> AsyncIterator[Space]:
    """All spaces, each as it is when its turn comes, with pauses by their numbers of seats."""
    spaces = state.spaces.by_id
    async for listed in paced(list(spaces.values()), SEATS_A_TURN, lambda each: 10 + len(each.seats)):
        if (space := spaces.get(listed.id)) is not None:  # else it was deleted during a pause
            yield space


def _outages(view: SpaceView) -> Iterator[OutageView]:
    """All that are shown: the next one to end disappears at that time."""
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
    state, reader_id = await _read(context)
    view = space_view(_space_in_path(context, state), state, reader_id)
    return json_response(view, context.index, extra=(space_etag(view),))


@ROUTES.get(
    "/api/v1/spaces/{space_id}/availability",
    "Get the free and taken slots of a day",
    {200: AvailabilityView},
    access="optional",
    query=(DATE, WITH_ATTRIBUTES, IN_ZONE, FITTING),
    problems=("not-found",),
    compressed=True,
)
async def availability(context: RequestContext, _: None) -> web.Response:
    """Returns a state for each seat and slot. With a token, it also shows the caller's bookings and limits."""
    state, reader_id = await _read(context)
    space = _space_in_path(context, state)
    services = context.services
    wanted = wanted_in(context.query, state, space)
    page = services.features[DayPages].page(state, space, context.query["date"], wanted)
    now_ms = services.replica.now_ms()
    return raw_json_response(
        page.content(services.response_cache, state, space, reader_id, now_ms), context.index
    )


def listed_spaces(state: State) -> list[Space]:
    """Those that are not retired, oldest first. Anybody may know them."""
    return [space for space in state.spaces.by_id.values() if not is_retired(state, space.id)]


def first_reads(state: State, now_ms: int) -> tuple[str, ...]:
    """The page's requests on a first visit: the spaces, and the first day with a slot left (`firstOpen` in `date_picker.js`) of the first one."""
    listed = "/api/v1/spaces"
    space = next(iter(listed_spaces(state)), None)
    if space is None:
        return (listed,)
    now_cell = now_ms // CELL_MS
    try:
        today = local_date(space, now_cell)
    except UnknownZoneError:  # the page is still served; its own request gets the error
        return (listed,)
    for day in (today + timedelta(days) for days in range(FIRST_DAYS)):
        start_cell, count = window_of(space, day, state.spaces.rules.get(space.id))
        if count and start_cell + count * space.slot_cells > now_cell:
            return listed, f"{listed}/{space.id}/availability?date={day}"
    return (listed,)


async def _read(context: RequestContext) -> tuple[State, str]:
    """The state to read, and the caller; "" is anonymous."""
    identity = context.identity_if_given()
    state = await context.read_state()
    return state, context.user_of(state, identity).id if identity else ""


def _space_in_path(context: RequestContext, state: State) -> Space:
    space = state.spaces.by_id.get(context.request.match_info["space_id"])
    if space is None or is_retired(state, space.id):
        raise ApiError("not-found", "There is no such space.")
    return space
