"""Builds the data of an email's calendar part from the state; `itip.py` serializes it.

A series is shown as it is when the email is sent, so a late or repeated email cannot undo later changes. Archived occurrences are omitted.
An attendee's email also omits dates more than 30 days ago, because their lists of attendees are deleted.
"""

import dataclasses
from collections.abc import Collection, Sequence

from msgspec.structs import replace

from deskraft.node.delivery.icalendar import label_of
from deskraft.node.delivery.mail.content import plain, title_of
from deskraft.node.delivery.mail.itip import CalendarPart, Occurrence, SeriesPart, local_start
from deskraft.node.delivery.mail.recurrence import is_on_rule
from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.booking.series.plans import dates_of
from deskraft.statemachine.state import State


def booking_part(
    state: State, booking: Booking, at_ms: int, *, title: str | None = None, uninvites: bool = False
) -> CalendarPart:
    """Return the calendar part for one booking, with the booking's own title unless `title` is given."""
    is_room = state.spaces.is_room(booking.space_id, booking.seat_id)
    title = title_of(state, booking) if title is None else plain(title)
    return CalendarPart(
        booking=booking,
        space=state.spaces.by_id.get(booking.space_id),
        changed_ms=at_ms,
        busy=is_room,
        title=title,
        uninvites=uninvites,
        label=label_of(state, booking.space_id, booking.seat_id),
    )


def series_part(
    state: State,
    series: Series,
    pattern: Alternative,
    dates: Sequence[Booking],
    changed_ids: Collection[str],
    cancelled: Sequence[CalendarPart],
    revision: str,
    at_ms: int,
) -> SeriesPart | None:
    """Return the calendar part that leaves the recipient with exactly these live `dates`, or None if there is nothing to send.

    A `CANCEL` can name one date or the whole series. Every other change is a `REQUEST` with all the dates that remain.
    """
    zone_name = state.series.calendars[series.id].timezone
    has_others = bool(dates) or not all(map(state.bookings.by_id.__contains__, series.booking_ids))
    if len(cancelled) == 1 and has_others and not changed_ids:
        (part,) = cancelled
        if _has_own_id(state, part.booking, series, pattern, zone_name):
            master = booking_part(
                state, _at_pattern(part.booking, series, pattern, revision), at_ms, uninvites=True
            )
            return SeriesPart(master, (Occurrence(part),), series.rule, zone_name)
    if not dates:
        return whole_cancellation(cancelled[0], series.id, revision) if cancelled else None
    is_partial = len(changed_ids) < len(dates)
    occurrences = tuple(
        Occurrence(booking_part(state, date, at_ms), is_partial and date.id in changed_ids) for date in dates
    )
    master = booking_part(state, _at_pattern(dates[0], series, pattern, revision), at_ms)
    return SeriesPart(master, occurrences, series.rule, zone_name)


def _has_own_id(state: State, booking: Booking, series: Series, pattern: Alternative, zone_name: str) -> bool:
    """Return whether the date's start is its `RECURRENCE-ID`, whichever earlier message the recipient's calendar holds."""
    start = local_start(booking, zone_name)
    anchor = local_start(pattern, zone_name)
    days = {local_start(step, zone_name).date() for step in state.history_of(booking)}
    steps = (step for date in dates_of(state, series) for step in state.history_of(date))
    others = (local_start(step, zone_name).date() for step in steps)
    return (
        days == {start.date()}
        and start.time() == anchor.time()
        and is_on_rule(series.rule, anchor.date(), start.date(), others)
    )


def whole_cancellation(part: CalendarPart, series_id: str, revision: str) -> SeriesPart:
    """Return the calendar part that cancels a whole series. `part` is one of its cancelled occurrences."""
    booking = replace(part.booking, id=series_id, revision=revision)
    return SeriesPart(dataclasses.replace(part, booking=booking))


def _at_pattern(booking: Booking, series: Series, pattern: Alternative, revision: str) -> Booking:
    return replace(
        booking,
        id=series.id,
        space_id=pattern.space_id,
        seat_id=pattern.seat_id,
        start_cell=pattern.start_cell,
        end_cell=pattern.end_cell,
        revision=revision,
    )
