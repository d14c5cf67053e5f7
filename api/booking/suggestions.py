"""Suggests free seats for one-click booking, in the order of `ranking.py`.

Only seats that the caller may book are suggested. A suggestion is not a reservation: if the seat has been taken in the
meantime, the client books the next one.
"""

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from itertools import islice
from operator import itemgetter
from typing import Any

from aiohttp import web

from deskraft.api.auth.handlers import error_of
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookable import FOR_WHAT, purpose_of, seat_filter
from deskraft.api.booking.bookings.history import recent_bookings
from deskraft.api.booking.bookings.resolve import parse_time
from deskraft.api.booking.moves import MOVE_PROBLEMS
from deskraft.api.booking.ranking import Drawbacks, Preference, Ranking
from deskraft.api.booking.seat_order import SeatOrders
from deskraft.api.core.local_time import MAX_SLOTS, cell_of_local, instant_of_cell, zone_of
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.endpoint import (
    DATE,
    SPACE,
    Parameter,
    checked_parameter,
    count_parameter,
    string_parameter,
)
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.serializers import is_retired
from deskraft.api.spaces.spaces.day_parts import slots_of_part
from deskraft.api.spaces.spaces.routes import FITTING, IN_ZONE, WITH_ATTRIBUTES, wanted_in
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.limits import MAX_ADDRESS_CHARS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.bookings import SuggestionsView, SuggestionView

MAX_SUGGESTED = 10
MAX_SCANNED = 20_000  # Limit on the seats scanned per request, across all spaces.
# Errors about the request itself. They are returned only if every space raises one.
_OF_THE_PURPOSE = ("forbidden", "user-not-found", "booking-not-found", "invalid-parameter")

ROUTES = Routes()


TIME = checked_parameter(
    "time",
    "The start, in the space's local time.",
    {"type": "string", "examples": ["10:00"]},
    parse_time,
    "must be a local time such as 10:00, without an offset",
)
SLOTS = count_parameter("slots", "The number of consecutive slots.", MAX_SLOTS, default=1, max_digits=3)
PART = string_parameter(
    "part",
    "Instead of `time` and `slots`: one of the `day_parts` of the space, or `day`.",
    MAX_TITLE_CHARACTERS,
    "is not a valid day part",
)


def _parse_person(text: str) -> str:
    if not 0 < len(text.strip()) <= MAX_ADDRESS_CHARS:
        raise parameter_error("near", "is not a login, an email address or a name")
    return text


NEAR = Parameter(
    "near",
    "The login, address or name of a user who shares their location with me. If that user has a seat at that time, "
    "the nearest seats come first.",
    {"type": "string", "minLength": 1, "examples": ["bob"]},
    _parse_person,
)


@ROUTES.get(
    "/api/v1/suggestions",
    "Suggest the best free seats for a time",
    {200: SuggestionsView},
    access="optional",
    query=(DATE, TIME, SLOTS, PART, *FOR_WHAT, SPACE, NEAR, WITH_ATTRIBUTES, IN_ZONE, FITTING),
    problems=(
        "invalid-body",
        "forbidden",
        "user-not-found",
        "ambiguous-person",
        *MOVE_PROBLEMS,
    ),
)
async def suggest(context: RequestContext, _: None) -> web.Response:
    """Returns up to ten seats that the caller can book, and reserves none. The order follows the habits of
    the person who would get the booking. Seats that need approval, cost a pass or are closed to that person
    come last. To book the best desk in one request, send `any` to `POST /book`.
    """
    state, reader = await context.read_optional_user()
    query = context.query
    if ("time" in query) == ("part" in query):
        raise parameter_error("time", "give exactly one of `time` and `part`")
    if "part" in query and query.get("slots", 1) != 1:
        raise parameter_error("slots", "cannot be combined with `part`")
    if "space_id" in query:
        space = state.spaces.by_id.get(query["space_id"])
        if space is None or is_retired(state, space.id):
            raise ApiError("unknown-space")
        spaces = [space]
    else:
        spaces = [
            candidate for candidate in state.spaces.by_id.values() if not is_retired(state, candidate.id)
        ]
    now_ms = context.services.replica.now_ms()
    suggestions: list[tuple[tuple[Drawbacks, Preference], SuggestionView]] = []
    scanned = 0
    recent = await recent_bookings(context.services.replica, _owner_id(state, query, reader, spaces))
    violation = None
    refusals: list[ApiError] = []
    for listed in spaces:
        if scanned >= MAX_SCANNED:
            break
        if scanned:
            await asyncio.sleep(0)  # Yield to other requests between spaces.
        scanned += len(listed.seats)
        # Another request may have changed or deleted the space in the meantime.
        if (space := state.spaces.by_id.get(listed.id)) is None:
            continue
        try:
            purpose = purpose_of(state, query, reader, space)
            start_cell, slots = _time_in(context, state, space, now_ms, running=purpose.begun)
            criteria = wanted_in(query, state, space)
        except ApiError as refusal:
            refusals.append(refusal)
            # Skip a space that is closed at that time, or lacks the requested day part or seat fields.
            continue
        refused, is_bookable = seat_filter(state, space, start_cell, slots, purpose, criteria, now_ms)
        violation = violation or refused
        if is_bookable is None:
            continue
        ranking = Ranking(
            state,
            context.services.features[SeatOrders],
            space,
            start_cell=start_cell,
            slots=slots,
            purpose=purpose,
            recent=recent,
            near=query.get("near", ""),
            now_ms=now_ms,
        )
        zone = zone_of(space.timezone)
        starts_at = instant_of_cell(start_cell, zone)
        ends_at = instant_of_cell(start_cell + slots * space.slot_cells, zone)
        for drawbacks, ranked in islice(ranking.seats(is_bookable), MAX_SUGGESTED):
            seat = ranked.seat
            view = SuggestionView(space.id, seat.id, seat.label, starts_at, ends_at, ranking.reasons(ranked))
            suggestions.append(((drawbacks, ranking.preference(ranked)), view))
        # The sort is stable, so ties keep the order of spaces and seats.
        suggestions.sort(key=itemgetter(0))
        del suggestions[MAX_SUGGESTED:]
    if len(refusals) == len(spaces) > 0 and (
        len(spaces) == 1 or all(error.code in _OF_THE_PURPOSE for error in refusals)
    ):
        raise refusals[0]
    if violation is not None and not suggestions and query.get("explain"):
        raise error_of(context, Outcome(violation[0], context.index, 0, violation[1]))
    return json_response(SuggestionsView([view for _key, view in suggestions]), context.index)


def _owner_id(state: State, query: Mapping[str, Any], reader: User | None, spaces: list[Space]) -> str:
    """Return the id of the user who would get the booking, or "" if the caller may not ask."""
    for space in spaces:
        with suppress(ApiError):
            return purpose_of(state, query, reader, space).user_id
    return ""


def _time_in(
    context: RequestContext, state: State, space: Space, now_ms: int, *, running: bool
) -> tuple[int, int]:
    """Return the requested time in this space as `(start_cell, slots)`. Raises `ApiError`."""
    query = context.query
    if "part" in query:
        rules = state.spaces.rules.get(space.id)
        return slots_of_part(space, rules, query["date"], query["part"], now_ms, running=running)
    return cell_of_local(space, query["date"], query["time"]), query.get("slots", 1)
