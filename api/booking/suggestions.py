"""Ranks free seats for one-click booking.

The user's usual seat comes first, then favourites, then the last seat used, then all others. A request to sit near a colleague
puts the nearest seats first, if the colleague's seat is visible to the user. Seats that cost nothing always rank above seats
that would spend a pass. Among otherwise equal seats, those with fewer attributes come first, so that a desk with a monitor
stays free for a user who needs it.

Only seats that the caller may book are suggested. A suggestion is not a reservation: if the seat has been taken in the
meantime, the client books the next one.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Mapping
from datetime import time
from itertools import islice
from typing import NamedTuple

from aiohttp import web

from deskraft.api.auth.handlers import error_of
from deskraft.api.auth.person_lookup import person_named
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookable import FOR_WHAT, pass_filter, purpose_of, seat_filter
from deskraft.api.booking.bookings.history import ALL_BOOKINGS, bookings_of_user
from deskraft.api.booking.bookings.resolve import parse_time
from deskraft.api.booking.moves import MOVE_PROBLEMS
from deskraft.api.booking.seat_order import FAR, Distance, RankedSeat, SeatOrders
from deskraft.api.core.local_time import MAX_SLOTS, cell_of_local, instant_of_cell, zone_of
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.endpoint import DATE, SPACE, Parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.api.core.views.serializers import is_retired
from deskraft.api.spaces.spaces.day_parts import slots_of_part
from deskraft.api.spaces.spaces.routes import FITTING, IN_ZONE, WITH_ATTRIBUTES, wanted_in
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.node.replica import Replica, UnavailableError
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.delivery.notifications.bursts import may_see_bookings
from deskraft.statemachine.limits import MAX_ADDRESS_CHARS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.bookings import SuggestionsView, SuggestionView

MAX_SUGGESTED = 10
MAX_SCANNED = 20_000  # Limit on the seats scanned per request, across all spaces.
BOOKINGS_SCANNED = 50  # How many of the user's latest bookings are scanned to find their usual seats.
HABIT = 2  # A seat needs at least this many bookings to count as the user's usual seat.
NO_HABIT = (3, 0)  # The rank of a seat that is not the user's usual, favourite or last-used seat.
# Errors about the request itself. They are returned only if every space raises one.
_OF_THE_PURPOSE = ("forbidden", "booking-not-found", "invalid-parameter")

ROUTES = Routes()


def _parse_clock(text: str) -> time:
    at = parse_time(text)
    if at is None:
        raise parameter_error("time", "must be a local time such as 10:00, without an offset")
    return at


def _parse_slots(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) <= 3 and 1 <= int(text) <= MAX_SLOTS):
        raise parameter_error("slots", f"must be a whole number from 1 to {MAX_SLOTS}")
    return int(text)


def _parse_part(text: str) -> str:
    if not 0 < len(text) <= MAX_TITLE_CHARACTERS:
        raise parameter_error("part", "is not a valid day part")
    return text


TIME = Parameter(
    "time",
    "The start, in the space's local time.",
    {"type": "string", "examples": ["10:00"]},
    _parse_clock,
)
SLOTS = Parameter(
    "slots",
    "The number of consecutive slots.",
    {"type": "integer", "minimum": 1, "maximum": MAX_SLOTS, "default": 1},
    _parse_slots,
)
PART = Parameter(
    "part",
    "Instead of `time` and `slots`: one of the `day_parts` of the space, or `day`.",
    {"type": "string", "minLength": 1, "maxLength": MAX_TITLE_CHARACTERS},
    _parse_part,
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


class Habits(NamedTuple):
    """A user's seat preferences. Each seat is a `(space_id, seat_id)` pair."""

    usual: dict[str, tuple[str, str]]  # The most frequently booked seat, keyed by space id.
    favourites: dict[tuple[str, str], int]  # Maps each favourite seat to its position in the user's list.
    last: dict[str, tuple[str, str]]  # The last seat used, keyed by space id.

    def seats_in(self, space_id: str) -> set[str]:
        """Return the ids of the user's usual, favourite and last-used seats in this space."""
        seats = (*self.usual.values(), *self.favourites, *self.last.values())
        return {seat_id for space, seat_id in seats if space == space_id}

    def reasons(self, space_id: str, seat_id: str) -> list[str]:
        """Return the reasons to suggest this seat: any of "usual", "favourite" and "last"."""
        seat = (space_id, seat_id)
        checks = (
            ("usual", self.usual.get(space_id) == seat),
            ("favourite", seat in self.favourites),
            ("last", self.last.get(space_id) == seat),
        )
        return [reason for reason, applies in checks if applies]

    def rank(self, space_id: str, seat_id: str) -> tuple[int, int]:
        """Return the seat's sort key according to the user's habits. Lower is better."""
        reasons = self.reasons(space_id, seat_id)
        if not reasons:
            return NO_HABIT
        return ("usual", "favourite", "last").index(reasons[0]), self.favourites.get((space_id, seat_id), 0)


async def _recent(replica: Replica, user_id: str) -> list[Booking]:
    """Return the user's latest bookings, newest first. Archived bookings are omitted while the archive is unavailable."""
    try:
        return (await bookings_of_user(replica, user_id).page(BOOKINGS_SCANNED, ALL_BOOKINGS))[0]
    except UnavailableError:
        return (await bookings_of_user(replica, user_id).page(BOOKINGS_SCANNED, None))[0]


def habits_of(state: State, user_id: str, recent: list[Booking], start_cell: int) -> Habits:
    """Return the user's usual and favourite seats, and the last seats used before `start_cell`. The result is empty for an
    anonymous user (an empty `user_id`).
    """
    choices = state.accounts.choices.get(user_id)
    confirmed = [booking for booking in recent if booking.status == "confirmed"]
    booked_seats = [(booking.space_id, booking.seat_id) for booking in confirmed]
    usual: dict[str, tuple[str, str]] = {}
    last: dict[str, tuple[str, str]] = {}
    # Ties go to the seat that was booked most recently.
    for seat, times in Counter(booked_seats).most_common():
        if times >= HABIT:
            usual.setdefault(seat[0], seat)
    # Pick the latest booking that starts before `start_cell`, or else the most recently created booking.
    for booking in sorted(
        confirmed, key=lambda each: -each.start_cell if each.start_cell < start_cell else 0
    ):
        last.setdefault(booking.space_id, (booking.space_id, booking.seat_id))
    favourites = () if choices is None else choices.favourites
    return Habits(usual, {seat: place for place, seat in enumerate(favourites)}, last)


@ROUTES.get(
    "/api/v1/suggestions",
    "Suggest the best free seats for a time",
    {200: SuggestionsView},
    access="optional",
    query=(DATE, TIME, SLOTS, PART, *FOR_WHAT, SPACE, NEAR, WITH_ATTRIBUTES, IN_ZONE, FITTING),
    problems=(
        "invalid-body",
        "forbidden",
        "ambiguous-person",
        *MOVE_PROBLEMS,
    ),
)
async def suggest(context: RequestContext, _: None) -> web.Response:
    state, reader = await context.read_optional_user()
    reader_id = reader.id if reader else ""
    query = context.query
    if ("time" in query) == ("part" in query):
        raise parameter_error("time", "give exactly one of `time` and `part`")
    if "part" in query and "slots" in query:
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
    suggestions: list[tuple[bool, Distance, tuple[int, int], int, SuggestionView]] = []
    scanned = 0
    recent = await _recent(context.services.replica, reader_id)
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
        habits = habits_of(state, reader_id, recent, start_cell)
        zone = zone_of(space.timezone)
        end_cell = start_cell + slots * space.slot_cells
        starts_at, ends_at = instant_of_cell(start_cell, zone), instant_of_cell(end_cell, zone)
        colleague_at = _seat_near(state, space, start_cell, end_cell, reader_id, query.get("near", ""))
        order = context.services.features[SeatOrders].of(state, space, colleague_at)
        liked = habits.seats_in(space.id)
        spends_pass = pass_filter(state, space, start_cell, slots, purpose, now_ms)
        for distance, extras, _place, seat in cheapest_candidates(order, liked, is_bookable, spends_pass):
            reasons, rank = [], NO_HABIT
            if seat.id in liked:
                reasons, rank = habits.reasons(space.id, seat.id), habits.rank(space.id, seat.id)
            if distance != FAR:
                reasons = ["near", *reasons]
            view = SuggestionView(space.id, seat.id, seat.label, starts_at, ends_at, reasons)
            suggestions.append((bool(spends_pass and spends_pass(seat.id)), distance, rank, extras, view))
        # The sort is stable, so ties keep the order of spaces and seats.
        suggestions.sort(key=lambda each: each[:4])
        del suggestions[MAX_SUGGESTED:]
    if len(refusals) == len(spaces) > 0 and (
        len(spaces) == 1 or all(error.code in _OF_THE_PURPOSE for error in refusals)
    ):
        raise refusals[0]
    if violation is not None and not suggestions and query.get("explain"):
        raise error_of(context, Outcome(violation[0], context.index, 0, violation[1]))
    return json_response(SuggestionsView([view for *_, view in suggestions]), context.index)


def cheapest_candidates(
    order: Mapping[str, RankedSeat],
    liked: set[str],
    is_bookable: Callable[[str], bool],
    spends_pass: Callable[[str], bool] | None,
) -> list[RankedSeat]:
    """Return the `candidates` among seats that cost no passes, followed by the `candidates` among paid seats."""
    if spends_pass is None:
        return candidates(order, liked, is_bookable)
    free = candidates(order, liked, lambda seat_id: not spends_pass(seat_id) and is_bookable(seat_id))
    return free + candidates(order, liked, lambda seat_id: spends_pass(seat_id) and is_bookable(seat_id))


def candidates(
    order: Mapping[str, RankedSeat], liked: set[str], is_bookable: Callable[[str], bool]
) -> list[RankedSeat]:
    """Return the bookable seats that could make the top results. A habit can only raise a seat's rank, so the liked seats and
    the first seats in `order` are enough.
    """
    seat_ids = set(islice(filter(is_bookable, order), MAX_SUGGESTED))
    seat_ids.update(seat_id for seat_id in liked - seat_ids if seat_id in order and is_bookable(seat_id))
    return sorted(order[seat_id] for seat_id in seat_ids)


def _seat_near(state: State, space: Space, start_cell: int, end_cell: int, reader_id: str, name: str) -> str:
    """Return the id of the colleague's seat during any part of this period, or an empty string if there is none or the caller
    may not see it.
    """
    colleague = (
        person_named(state, name, lambda user, _: may_see_bookings(state, reader_id, user.id, space.id))
        if name and reader_id
        else None
    )
    if colleague is None:
        return ""
    for day in range(start_cell // CELLS_PER_DAY, (end_cell - 1) // CELLS_PER_DAY + 1):
        for booking in map(state.bookings.by_id.__getitem__, state.user_bookings_on_day(colleague.id, day)):
            if (
                booking.space_id == space.id
                and booking.status == "confirmed"
                and booking.start_cell < end_cell
                and start_cell < booking.end_cell
            ):
                return "" if is_hidden(state, reader_id, space.id, booking.seat_id) else booking.seat_id
    for fixed in state.assignments.of_user(colleague.id):
        if fixed.space_id == space.id and state.assignments.period(space.id, start_cell, end_cell).held_by(
            fixed
        ):
            return "" if is_hidden(state, reader_id, space.id, fixed.seat_id) else fixed.seat_id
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
