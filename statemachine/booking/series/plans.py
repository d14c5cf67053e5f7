"""Stores what a series is planned to be, and reminds its owner before it runs out. Applies from rules version 5 on."""

from collections.abc import Sequence

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.rooms import invitations
from deskraft.statemachine.booking.rooms.model import Attendee
from deskraft.statemachine.booking.series.model import (
    POSITIONS,
    PlannedDate,
    Series,
    SeriesEnding,
    SeriesPlan,
)
from deskraft.statemachine.limits import (
    MAX_BOOKING_CELLS,
    MAX_CELL,
    MAX_ID_CHARS,
    MAX_TEXT_CHARS,
    SERIES_REMINDER_MS,
)
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import SERIES_DUE

MAX_DAY = 1_000_000  # An ordinal date in the year 2738.
SHORTEST_REMINDED_CELLS = 6 * CELLS_PER_DAY  # A series within one working week gets no reminder.
UNSCHEDULED_MS = 1  # A `remind_at_ms` that makes the timer compute the time of the reminder.


def are_days(days: Sequence[int], count: int) -> bool:
    """Return whether `days` are `count` ordinal dates."""
    return len(days) == count and all(0 <= day <= MAX_DAY for day in days)


def is_valid(tables: Tables, plan: SeriesPlan, count: int) -> bool:
    """Return whether a plan for `count` dates is well formed."""
    place = plan.pattern
    return (
        are_days(plan.days, count)
        and len(plan.rule) <= MAX_TEXT_CHARS
        and place.space_id in tables.spaces.by_id
        and len(place.seat_id) <= MAX_ID_CHARS
        and 0 < place.start_cell < place.end_cell <= min(MAX_CELL, place.start_cell + MAX_BOOKING_CELLS)
    )


def dates_of(tables: Tables, series: Series) -> list[Booking]:
    """Return the bookings of a series that are not archived, in the order of the series."""
    return list(filter(None, map(tables.bookings.by_id.get, series.booking_ids)))


def restorable_dates(tables: Tables, context: ApplyContext, series: Series) -> list[Booking]:
    """Return the dates that are not live but may return: they have not ended, and no later date has taken their position."""
    context.work += 2 * len(series.booking_ids)
    with_position = series.ids_in((1 << POSITIONS) - 1)
    coming = (date for date in dates_of(tables, series) if date.end_cell * CELL_MS > context.now_ms)
    return [date for date in coming if date.status not in LIVE and date.id in with_position]


def dates_until_end(tables: Tables, series: Series) -> list[Booking]:
    """Return `dates_of` the series, without the end that was cut off. One cancelled last date is a gap, and two or more are an early end."""
    dates = dates_of(tables, series)
    kept = max((number + 1 for number, date in enumerate(dates) if date.status in LIVE), default=0)
    return dates if kept and len(dates) - kept < 2 else dates[:kept]


def adopt(tables: Tables, context: ApplyContext, series: Series, plan: SeriesPlan) -> Series:
    """Store the plan's pattern, and return the series with the plan's rule and days. The caller stores the series."""
    context.work += len(plan.days)
    calendar = tables.series.calendars.get(series.id)
    includes_owner = calendar is not None and calendar.includes_owner
    invitations.start_series(tables, series.id, plan.pattern, includes_owner=includes_owner)
    before = series.dates or [PlannedDate(0, at, series.created_at_ms) for at in range(len(plan.days))]
    dates = tuple(replace(date, day=day) for date, day in zip(before, plan.days, strict=True))
    revision = f"{context.index}.{max(0, len(context.events) - 1)}"
    return replace(series, rule=plan.rule, dates=dates, revision=revision)


def resend(tables: Tables, context: ApplyContext, series: Series, changed: Sequence[Booking]) -> None:
    """Send a series with a new pattern to the attendees who are on none of the `changed` dates, and so would get no email."""

    def recipients(bookings: Sequence[Booking]) -> dict[str, tuple[Booking, Attendee]]:
        entries = {}
        for booking in bookings:
            meeting = tables.meetings.by_booking.get(booking.id)
            for attendee in () if meeting is None else meeting.attendees:
                context.work += 1 if attendee.user_id else 3
                if attendee.series and attendee.status == "invited" and (attendee.user_id or attendee.mailed):
                    entries[invitations.pending_key(booking, attendee)] = booking, attendee
        return entries

    notified = recipients(changed)
    coming = [date for date in dates_of(tables, series) if is_open(date, context.now_ms)]
    for key, (booking, attendee) in recipients(coming).items():
        if key not in notified:
            invitations.queue(tables, context, booking, attendee, "updated")


def is_open(booking: Booking, now_ms: int) -> bool:
    """Return whether a booking is live and has not ended."""
    return booking.status in LIVE and booking.end_cell * CELL_MS > now_ms


def with_reminder(tables: Tables, context: ApplyContext, series: Series) -> Series:
    """Return the series with its reminder set: SERIES_REMINDER_MS before the last date, or halfway there if that is later."""
    if tables.version < gates.SERIES_REMINDERS:
        return series
    starts = [date.start_cell for date in dates_of(tables, series)]
    context.work += len(series.booking_ids) // 4
    first, last = min(starts, default=0), max(starts, default=0)
    left_ms = last * CELL_MS - max(context.now_ms, first * CELL_MS)
    is_short = len(starts) == len(series.booking_ids) and last - first < SHORTEST_REMINDED_CELLS
    due_ms = 0 if is_short or left_ms <= 0 else last * CELL_MS - min(SERIES_REMINDER_MS, left_ms // 2)
    return replace(series, remind_at_ms=due_ms)


def schedule_reminders(tables: Tables, _: ApplyContext) -> None:
    """Give the series of earlier rules versions their timers, which then read the dates within the work budget."""
    tables.series.set_reminders(UNSCHEDULED_MS)


@timer_handler(SERIES_DUE)
def remind(tables: Tables, context: ApplyContext, series_id: str) -> None:
    """Emit the reminder that a series runs out, unless the series was ended early or is over."""
    series = tables.series.by_id[series_id]
    context.work += 10 + len(series.booking_ids) // 2
    if series.remind_at_ms == UNSCHEDULED_MS:
        tables.series.replace(with_reminder(tables, context, series))
        return
    tables.series.replace(replace(series, remind_at_ms=0))
    dates = dates_until_end(tables, series)
    if dates and dates[-1].id == series.booking_ids[-1] and dates[-1].start_cell * CELL_MS > context.now_ms:
        last = next(date for date in reversed(dates) if date.status in LIVE)
        context.record(SeriesEnding(last, series_id, context.now_ms))
