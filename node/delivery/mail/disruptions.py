"""The sentences and facts with which an email says why booked time or a fixed desk cannot be used.

They describe the hours and seats as they are when the email is written, so a closure that was lifted
meanwhile is not named.
"""

from collections.abc import Sequence
from datetime import date
from itertools import groupby
from typing import NamedTuple

from deskraft.node.delivery import localization
from deskraft.node.delivery.localization import Language, Reader
from deskraft.statemachine.booking.assignments.days import day_at
from deskraft.statemachine.booking.assignments.model import NO_END
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.lost_time import is_in_closed_time, outage_during
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import timetable_of
from deskraft.statemachine.spaces.spaces.model import CLOSED, Hours, Outage, Space, hours_on
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State

MAX_RANGES_LISTED = 12  # Ranges of dates whose hours one email lists.

Row = tuple[str, str]


class _Words(NamedTuple):
    closed_time: str
    outage: str
    out_of_service: str
    hours_on: str
    closed: str
    more: Row


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        closed_time="The space will be closed during all or part of your booking.",
        outage="{seat} will be out of service during your booking.",
        out_of_service="Out of service",
        hours_on="Opening hours: {dates}",
        closed="Closed",
        more=("Later dates", "See the booking page"),
    ),
    "ru": _Words(
        closed_time="Коворкинг будет закрыт всё время вашей брони или его часть.",
        outage="{seat}: во время вашей брони место будет недоступно.",
        out_of_service="Недоступно",
        hours_on="Часы работы: {dates}",
        closed="Закрыто",
        more=("Следующие даты", "На странице бронирования"),
    ),
}


class Cause(NamedTuple):
    """Why bookings cannot be used: a sentence with `{seat}`, the table rows, and the stored reason."""

    opening: str
    rows: list[Row]
    reason: str


def cause_of(state: State, reader: Reader, bookings: Sequence[Booking]) -> Cause | None:
    """Return the closure or outage that affects these bookings of one series, or None if there is neither."""
    texts = _WORDS[reader.language]
    closed = [booking for booking in bookings if is_in_closed_time(state, booking)]
    if closed:
        space = state.spaces.by_id[closed[0].space_id]
        offsets = state.zone_data[space.timezone][-1].offsets
        spans = [(day_at(offsets, each.start_cell), day_at(offsets, each.end_cell - 1)) for each in closed]
        days = sorted({day for first, last in spans for day in range(first, last + 1)})
        timetable = timetable_of(space, rules_of(state, space.id), offsets)
        ranges = [(day, day, hours_on(timetable, CLOSED, day)) for day in days]
        return Cause(texts.closed_time, _hours_rows(reader, ranges), _reason(state, space, *spans[0]))
    for booking in bookings:
        if outage := outage_during(state, booking):
            row = outage_row(reader, state.spaces.by_id[booking.space_id], outage)
            return Cause(texts.outage, [row], outage.reason)
    return None


def outage_row(reader: Reader, space: Space, outage: Outage) -> Row:
    """Return the row that says when a seat is out of service."""
    when = localization.span(reader, outage.start_cell * CELL_MS, outage.end_cell * CELL_MS, space.timezone)
    return _WORDS[reader.language].out_of_service, when


def closure_rows(state: State, reader: Reader, space: Space, first_day: int, last_day: int) -> list[Row]:
    """Return rows with the special hours between two dates if they cause the loss, or the weekly hours."""
    texts, timetable = _WORDS[reader.language], timetable_of(space, rules_of(state, space.id), ())
    special = [
        (max(days.first_day, first_day), min(days.last_day, last_day), days.hours)
        for days in timetable.special_days
        if days.first_day <= last_day and first_day <= days.last_day
    ]
    if special and last_day != NO_END and (special[0][0], special[-1][1]) == (first_day, last_day):
        return _hours_rows(reader, special)
    rows = []
    for hours, run in groupby(enumerate(timetable.week), key=lambda weekday: weekday[1]):
        names = localization.weekdays(reader.language, sum(1 << number for number, _ in run))
        rows.append((texts.hours_on.format(dates=names), _hours_text(reader, hours)))
    return rows


def _hours_rows(reader: Reader, ranges: list[tuple[int, int, Hours]]) -> list[Row]:
    texts, rows = _WORDS[reader.language], []
    for first, last, hours in ranges[:MAX_RANGES_LISTED]:
        dates = localization.dates(reader.language, date.fromordinal(first), date.fromordinal(last))
        rows.append((texts.hours_on.format(dates=dates), _hours_text(reader, hours)))
    return [*rows, texts.more] if len(ranges) > MAX_RANGES_LISTED else rows


def _hours_text(reader: Reader, hours: Hours) -> str:
    if hours.closed:
        return _WORDS[reader.language].closed
    return localization.clock_range(reader, hours.opens_minutes, hours.closes_minutes)


def _reason(state: State, space: Space, first_day: int, last_day: int) -> str:
    special = rules_of(state, space.id).special_days
    return next(
        (days.reason for days in special if days.first_day <= last_day and first_day <= days.last_day), ""
    )
