"""Finds a free room for a number of people at a time."""

from dataclasses import replace

from aiohttp import web

from deskraft.api.auth.handlers import error_of
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookable import FOR_WHAT, check_room, pass_filter, purpose_of
from deskraft.api.booking.moves import MOVE_PROBLEMS
from deskraft.api.booking.rooms.nearest import SpaceSearch, nearest_times
from deskraft.api.booking.suggestions import TIME
from deskraft.api.core.local_time import cell_of_local, instant_of_cell, zone_of
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.endpoint import DATE, SPACE, count_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.serializers import is_retired
from deskraft.api.spaces.spaces.routes import FITTING, IN_ZONE, WITH_ATTRIBUTES, wanted_in
from deskraft.statemachine.booking.decision import Violation
from deskraft.statemachine.booking.hidden_seats import hiding_zone
from deskraft.statemachine.booking.policies import closed_zones, user_for_zone_access
from deskraft.statemachine.limits import MAX_ROOM_CAPACITY
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space
from deskraft.statemachine.state import State
from deskraft.wire.bookings import AlternativeView, RoomOffersView, RoomOfferView

MAX_OFFERED = 20
MAX_EXAMINED = 2_000  # Limit on the rooms examined per search, across all spaces.
ROOMS_A_TURN = 20
USUAL_MINUTES = 60

ROUTES = Routes()


PEOPLE = count_parameter(
    "people",
    "How many people the room must hold, including the organiser.",
    MAX_ROOM_CAPACITY,
    default=1,
    max_digits=4,
)
MINUTES = count_parameter(
    "minutes", "How long; rounded up to whole slots.", 24 * 60, default=USUAL_MINUTES, max_digits=4
)


@ROUTES.get(
    "/api/v1/rooms",
    "Find free rooms for a number of people",
    {200: RoomOffersView},
    access="optional",
    query=(
        DATE,
        replace(TIME, required=True),
        MINUTES,
        PEOPLE,
        *FOR_WHAT,
        SPACE,
        WITH_ATTRIBUTES,
        IN_ZONE,
        FITTING,
    ),
    problems=("invalid-body", "forbidden", "user-not-found", *MOVE_PROBLEMS),
)
async def search(context: RequestContext, _: None) -> web.Response:
    """Returns at most 20 rooms that the caller may book: rooms that cost no passes first, then the smallest. The results are not reserved.

    If no room is available, `alternatives` lists up to three of the nearest times on that day or in the following week. The
    error returned with `explain` also includes `alternatives`.
    """
    state, reader = await context.read_optional_user()
    reader_id = reader.id if reader else ""
    query, now_ms = context.query, context.services.replica.now_ms()
    space_id = query.get("space_id")
    if space_id is not None and (space_id not in state.spaces.by_id or is_retired(state, space_id)):
        raise ApiError("unknown-space")
    offers: list[RoomOfferView] = []
    paid_offers: list[RoomOfferView] = []
    refusals: list[ApiError] = []
    violations: list[Violation] = []
    searches: dict[str, SpaceSearch] = {}
    async for room in paced(_large_enough(state, space_id, query.get("people", 1)), ROOMS_A_TURN):
        # Look the space up again, because it may have changed while this task was suspended.
        space = state.spaces.by_id.get(room.space_id)
        if space is None or room.seat_id not in state.spaces.labels_of(space):
            continue
        try:
            purpose = purpose_of(state, query, reader, space)
            start_cell = cell_of_local(space, query["date"], query["time"])
            criteria = wanted_in(query, state, space)
        except ApiError as refusal:
            refusals.append(refusal)
            continue
        if not criteria.has(state, space.id, room.seat_id):
            continue
        # An administrator's token without the role sees a hidden room, but gets a member's offers.
        zone_user_id = user_for_zone_access(state, reader_id, purpose.user_id, space.id)
        if hiding_zone(state, closed_zones(state, zone_user_id, space.id), space.id, room.seat_id):
            continue
        slots = -(-query.get("minutes", USUAL_MINUTES) // space.slot_minutes)
        spends_pass = pass_filter(state, space, start_cell, slots, purpose, now_ms)
        is_paid = spends_pass is not None and spends_pass(room.seat_id)
        if is_paid and len(paid_offers) == MAX_OFFERED:
            continue
        violation = check_room(state, space, room.seat_id, start_cell, slots, purpose, now_ms)
        if violation is not None:
            violations.append(violation)
            searches.setdefault(space.id, SpaceSearch(space, purpose, slots, [])).rooms.append(room)
            continue
        (paid_offers if is_paid else offers).append(_offer(space, room, start_cell, slots))
        if len(offers) == MAX_OFFERED:
            break
    if offers := (offers + paid_offers)[:MAX_OFFERED]:
        return json_response(RoomOffersView(offers), context.index)
    if refusals and not violations:
        raise refusals[0]
    nearest = await nearest_times(state, list(searches.values()), query["date"], query["time"], now_ms)
    alternatives = [
        _offer(candidate.search.space, room, candidate.start_cell, candidate.search.slots)
        for candidate, room in nearest
    ]
    reasons = [violation for violation in violations if violation[0] != "seat-taken"]
    if reasons and query.get("explain"):
        error = error_of(context, Outcome(reasons[0][0], context.index, 0, reasons[0][1]))
        places = [
            AlternativeView(offer.space_id, offer.seat_id, offer.starts_at, offer.ends_at)
            for offer in alternatives
        ]
        error.extra_fields = {**(error.extra_fields or {}), "alternatives": places}
        raise error
    return json_response(RoomOffersView([], alternatives), context.index)


def _large_enough(state: State, space_id: str | None, people: int) -> list[SeatDetails]:
    rooms = (
        state.spaces.details_of(room_space_id, seat_id)
        for room_space_id, seat_ids in state.spaces.rooms.items()
        if space_id in (None, room_space_id) and not is_retired(state, room_space_id)
        for seat_id in seat_ids
    )
    matches = [room for room in rooms if room is not None and room.capacity >= people and not room.retired]
    return sorted(matches, key=lambda room: (room.capacity, room.space_id, room.label, room.seat_id))[
        :MAX_EXAMINED
    ]


def _offer(space: Space, room: SeatDetails, start_cell: int, slots: int) -> RoomOfferView:
    zone = zone_of(space.timezone)
    times = instant_of_cell(start_cell, zone), instant_of_cell(start_cell + slots * space.slot_cells, zone)
    return RoomOfferView(space.id, room.seat_id, room.label, room.capacity, *times, slots)
