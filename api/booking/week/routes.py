"""The week endpoint: everything that a member needs to plan the coming days, in one read."""

import re
from collections import Counter
from datetime import date, timedelta

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acts_for
from deskraft.api.booking.bookable import Purpose
from deskraft.api.booking.seat_order import SeatOrders
from deskraft.api.booking.week.days import day_view, invitations
from deskraft.api.booking.week.habits import DAY_MINUTES, habit_of, hours_between, recent_desks
from deskraft.api.booking.week.offers import Offers
from deskraft.api.booking.week.team import (
    fixed_desks,
    has_colleagues,
    present,
    team_of,
)
from deskraft.api.core.local_time import local_date
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.endpoint import DATE, Parameter, id_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.assignments import date_text
from deskraft.api.core.views.hidden_zones import HiddenZones
from deskraft.api.core.views.last_days import as_known_to
from deskraft.api.core.views.people import shown_to
from deskraft.api.core.views.serializers import is_retired
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.booking.assignments.model import NO_END
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Hours, Space
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from deskraft.wire.typed import format_clock
from deskraft.wire.week import HeldDeskView, MyWeekView, WeekDayView

DAYS = 7  # The number of days in the response.
# The dates that are searched for open days, so that a closure over the holidays is skipped.
MAX_DAYS_AHEAD = 31
DAYS_BEHIND = 2  # A space in another time zone may still be on a date that is over here.
_HOURS = re.compile(r"([01][0-9]|2[0-3]):([0-5][0-9])-(?:([01][0-9]|2[0-3]):([0-5][0-9])|24:00)")

ROUTES = Routes()


def _parse_hours(text: str) -> Hours:
    if not (match := _HOURS.fullmatch(text)):
        raise parameter_error("hours", "must be two local times such as 09:00-18:00")
    hour, minute, end_hour, end_minute = map(int, match.groups("0"))
    return hours_between(hour * 60 + minute, end_hour * 60 + end_minute)


_QUERY = (
    id_parameter("space_id", "By default, the space in which the member books most often."),
    Parameter(
        "date",
        "The first local date; by default today, or an earlier date that still has a booking in another time zone.",
        DATE.schema,
        DATE.parse,
    ),
    Parameter(
        "hours",
        "The local hours for which desks are offered; by default the member's usual hours on each weekday.",
        {"type": "string", "examples": ["09:00-18:00"]},
        _parse_hours,
    ),
    id_parameter(
        "user_id", "The week of a user whom the caller represents. It lists no team or invitations."
    ),
)


@ROUTES.get(
    "/api/v1/me/week",
    "Get my coming days, with my team and a desk to book",
    {200: MyWeekView},
    query=_QUERY,
    problems=("forbidden", "unknown-space", "user-not-found"),
)
async def week(context: RequestContext, _: None) -> web.Response:
    """Lists seven days. Book an offer with `POST /api/v1/bookings`, from its `seat_id` and the day's `time`."""
    state, reader = await context.read_user()
    query = context.query
    replica = context.services.replica
    user_id = query.get("user_id", reader.id)
    if not acts_for(state, reader, user_id):
        raise ApiError("forbidden", "This person does not let you book for them.")
    if user_id not in state.accounts.users:
        raise ApiError("user-not-found")
    desks = await recent_desks(replica, user_id)
    state = as_known_to(state, reader.id)
    now_ms = replica.now_ms()
    is_own = user_id == reader.id
    space = _space(state, query.get("space_id"), user_id, desks, now_ms, query.get("date"))
    hidden = HiddenZones(state, reader.id, (space.id,))
    labels = state.spaces.labels_of(space)

    def is_listed(seat_id: str) -> bool:
        return seat_id in labels and not hidden.has_seat(space.id, seat_id)

    habit = habit_of(state, space, desks, is_listed)
    offers = Offers(
        state=state,
        orders=context.services.features[SeatOrders],
        space=space,
        purpose=Purpose(reader.id, user_id, begun=False),
        habit=habit,
        chosen_hours=query.get("hours"),
        now_ms=now_ms,
    )
    shows_team = is_own and not rules_of(state, space.id).anonymous
    team = team_of(state, user_id) if shows_team else []
    today = local_date(space, now_ms // CELL_MS)
    first = max(today, query.get("date", today))
    meetings = invitations(state, user_id) if is_own else {}
    days: list[WeekDayView] = []
    for day in (first + timedelta(ahead) for ahead in range(-DAYS_BEHIND, MAX_DAYS_AHEAD)):
        if day < query.get("date", day):
            continue
        teammates = present(state, space, day, team, hidden) if day >= today else []
        view = day_view(offers, day, meetings.get(day, []), teammates)
        if view and (day >= today or any(booking.timezone != space.timezone for booking in view.bookings)):
            days.append(view)
        if len(days) == DAYS:
            break
    hours = offers.chosen_hours or habit.hours or offers.default_hours(first)
    has_own_booking = any(booking.user_id == user_id for day in days for booking in day.bookings)
    week_view = MyWeekView(
        space_id=space.id,
        timezone=space.timezone,
        starts=_clock(hours.opens_minutes),
        ends=_clock(hours.closes_minutes),
        usual_seat_id=habit.seat_id or None,
        has_booked=bool(desks) or has_own_booking or user_id in state.assignments.by_user,
        team_size=len(team),
        shown_to=shown_to(state, reader.id),
        ask_shown_to=_is_undecided(state, reader.id),
        days=days,
        has_habit=habit.is_regular,
        has_colleagues=has_colleagues(state, reader.id),
        regular_days=habit.regular_days,
        held_desks=_held_desks(state, user_id, space.id, now_ms),
    )
    return json_response(week_view, context.index)


def _held_desks(state: State, user_id: str, space_id: str, now_ms: int) -> list[HeldDeskView]:
    return [
        HeldDeskView(
            desk.seat_id,
            date_text(desk.first_day),
            None if desk.last_day == NO_END else date_text(desk.last_day),
        )
        for desk in state.assignments.of_user(user_id)
        if desk.space_id == space_id and not state.assignments.is_over(desk, now_ms)
    ]


def _is_undecided(state: State, user_id: str) -> bool:
    """Return whether the user is still to be told or asked who sees where they sit. Older rules cannot store the answer."""
    choices = state.accounts.choices.get(user_id) or OwnChoices(user_id)
    has_chosen = choices.shown_by == "user" or (choices.shown_to and not choices.shown_by)
    return state.version >= gates.VISIBILITY_CONFIRMED and not has_chosen


def _clock(minutes: int) -> str:
    if minutes > DAY_MINUTES:
        minutes -= DAY_MINUTES
    return format_clock(minutes)


def _space(
    state: State, space_id: str | None, user_id: str, desks: list[Booking], now_ms: int, first: date | None
) -> Space:
    """Return the named space, or else the user's space in the week from the date `first`.

    That is the space of a fixed desk in that week, the most booked space, the space of a later fixed desk, or the first space.
    """

    def has_fixed_day(key: str) -> bool:
        today = local_date(state.spaces.by_id[key], now_ms // CELL_MS)
        days = (max(today, first or today) + timedelta(ahead) for ahead in range(DAYS))
        return any(desk.space_id == key for day in days for desk in fixed_desks(state, user_id, day))

    fixed = [
        desk.space_id
        for desk in state.assignments.of_user(user_id)
        if not state.assignments.is_over(desk, now_ms)
    ]
    booked = [key for key, _ in Counter(desk.space_id for desk in desks).most_common()]
    candidates = (
        [space_id]
        if space_id
        else [*filter(has_fixed_day, dict.fromkeys(fixed)), *booked, *fixed, *state.spaces.by_id]
    )
    for key in candidates:
        if key in state.spaces.by_id and not is_retired(state, key):
            return state.spaces.by_id[key]
    raise ApiError("unknown-space")
