"""Finds a member's usual desk and hours from recent and coming bookings.

A series is one decision, however many dates it has. So it sets the hours of its own weekdays, but counts as a single booking
for the other days.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from datetime import date
from itertools import islice

from deskraft.api.booking.bookings.history import ALL_BOOKINGS, bookings_of_user
from deskraft.api.core.local_time import instant_of_cell, zone_of
from deskraft.api.core.views.serializers import is_retired
from deskraft.node.archive.reader import Wanted
from deskraft.node.replica import Replica, UnavailableError
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Hours, Space
from deskraft.statemachine.state import State

RECENT_DESKS = 20  # A habit is taken from this many of the latest desk bookings.
MAX_SCANNED = 400  # The most bookings scanned for them. Series may have filled the top of the list.
RECENT_SERIES = 10  # The coming dates of this many of the latest series are added.
DATES_PER_SERIES = 14  # Enough to see each weekday of a daily series twice.
MIN_REPEATS = 2  # Hours are a habit once they are booked on this many dates.
DAY_MINUTES = 24 * 60


@dataclass(frozen=True, slots=True)
class Habit:
    """What a member usually books in one space. Without bookings there, `seat_id` is empty and the hours are
    those of the member's other spaces. Without any bookings, `hours` is None.
    """

    seat_id: str
    hours: Hours | None
    hours_by_weekday: dict[int, Hours]  # Only the weekdays whose hours repeat; Monday is 0.
    is_regular: bool  # Most of the bookings repeat their day's usual hours.
    regular_days: int = 0  # The number of dates in this space with their day's usual hours.
    is_from_elsewhere: bool = False

    def hours_on(self, day: date) -> Hours | None:
        """Return the usual hours of a date's weekday."""
        return self.hours_by_weekday.get(day.weekday(), self.hours)


@dataclass(frozen=True, slots=True)
class _Visit:
    day: date
    hours: Hours
    space_id: str
    seat_id: str
    decision_id: str  # The id of the booking's series, or else of the booking.


async def recent_desks(replica: Replica, user_id: str) -> list[Booking]:
    """Return the user's latest desk bookings: those that have begun from the last to the first, then the others as booked.

    Ties between desks go to the first of this list, so booking a substitute desk does not change the offers of other days.
    The coming dates of series are sampled apart, because one series would otherwise fill the list.
    """
    now = replica.now_ms() // CELL_MS

    def fits(booking: Booking) -> bool:
        if not _is_kept_desk(replica.state, booking):
            return False
        return booking.start_cell <= now or replica.state.series.of(booking) is None

    async def newest(archived: Wanted | None) -> list[Booking]:
        listing = bookings_of_user(replica, user_id)
        bookings, _ = await listing.page(RECENT_DESKS, archived, fits=fits, max_scanned=MAX_SCANNED)
        return bookings

    try:
        desks = await newest(ALL_BOOKINGS)
    except UnavailableError:
        desks = await newest(None)
    begun = [desk for desk in desks if desk.start_cell <= now]
    begun.sort(key=lambda desk: desk.start_cell, reverse=True)
    coming = [desk for desk in reversed(desks) if desk.start_cell > now]
    return [*begun, *coming, *_coming_series_dates(replica.state, user_id, now)]


def _is_kept_desk(state: State, booking: Booking) -> bool:
    return not (
        booking.status in ("cancelled", "declined")
        or state.spaces.is_room(booking.space_id, booking.seat_id)
        or is_retired(state, booking.space_id)
    )


def _coming_series_dates(state: State, user_id: str, now_cell: int) -> list[Booking]:
    desks: list[Booking] = []
    for series in state.series.by_user.get(user_id, [])[-RECENT_SERIES:]:
        unarchived = filter(None, map(state.bookings.by_id.get, series.booking_ids))
        coming = (desk for desk in unarchived if desk.start_cell > now_cell and _is_kept_desk(state, desk))
        desks.extend(islice(coming, DATES_PER_SERIES))
    return desks


def habit_of(state: State, space: Space, desks: list[Booking], is_listed: Callable[[str], bool]) -> Habit:
    """Return the habit that `recent_desks` show in a space. The usual desk is one whose id satisfies `is_listed`."""
    everywhere = [_visit(state, desk) for desk in desks if desk.space_id in state.spaces.by_id]
    if not everywhere:
        return Habit(seat_id="", hours=None, hours_by_weekday={}, is_regular=False)
    here = [visit for visit in everywhere if visit.space_id == space.id]
    is_new_here = len({visit.day for visit in here}) < MIN_REPEATS
    return Habit(
        seat_id=_usual_seat([visit for visit in here if is_listed(visit.seat_id)]),
        hours=_usual_hours(here or everywhere),
        hours_by_weekday=_hours_by_weekday(here or everywhere),
        is_regular=_is_regular(everywhere if is_new_here else here),
        regular_days=_regular_days(here) if here else 0,
        is_from_elsewhere=not here,
    )


def _usual_hours(visits: list[_Visit]) -> Hours:
    decisions = dict.fromkeys((visit.decision_id, visit.hours) for visit in visits)
    return _most_frequent(hours for _, hours in decisions)


def _regular_days(visits: list[_Visit]) -> int:
    usual, by_weekday = _usual_hours(visits), _hours_by_weekday(visits)
    return len({visit.day for visit in visits if visit.hours == by_weekday.get(visit.day.weekday(), usual)})


def _is_regular(visits: list[_Visit]) -> bool:
    regular_days = _regular_days(visits)
    return regular_days >= MIN_REPEATS and regular_days > len({visit.day for visit in visits}) / 2


def _visit(state: State, desk: Booking) -> _Visit:
    zone = zone_of(state.spaces.by_id[desk.space_id].timezone)
    start = instant_of_cell(desk.start_cell, zone)
    end = instant_of_cell(desk.end_cell, zone)
    series = state.series.of(desk)
    return _Visit(
        day=start.date(),
        hours=hours_between(start.hour * 60 + start.minute, end.hour * 60 + end.minute),
        space_id=desk.space_id,
        seat_id=desk.seat_id,
        decision_id=desk.id if series is None else series.id,
    )


def _hours_by_weekday(visits: list[_Visit]) -> dict[int, Hours]:
    by_weekday = {}
    for weekday in {visit.day.weekday() for visit in visits}:
        on_weekday = [visit for visit in visits if visit.day.weekday() == weekday]
        hours = _most_frequent(visit.hours for visit in on_weekday)
        days = {visit.day for visit in on_weekday if visit.hours == hours}
        if len(days) >= MIN_REPEATS:
            by_weekday[weekday] = hours
    return by_weekday


def _most_frequent(booked: Iterable[Hours]) -> Hours:
    """Return the most frequent hours. A tie goes to the longer ones, because a booking for the rest of today is cut short."""
    counts = Counter(booked)
    return max(counts, key=lambda hours: (counts[hours], hours.closes_minutes - hours.opens_minutes))


def _usual_seat(visits: list[_Visit]) -> str:
    """Return the most frequent desk, or "". A series counts once for each of its weekdays."""
    choices = dict.fromkeys((visit.seat_id, visit.decision_id, visit.day.weekday()) for visit in visits)
    counts = Counter(seat_id for seat_id, _, _ in choices)
    return max(counts, key=lambda seat_id: counts[seat_id], default="")


def hours_between(starts: int, ends: int) -> Hours:
    """Return the hours between two minutes of the day. An end that is not after the start is on the next date."""
    if ends <= starts:
        ends += DAY_MINUTES
    return Hours(starts, ends)
