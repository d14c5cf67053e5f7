"""The calendar part of an email: an iTIP message (RFC 5546) about one booking or one series.

Calendar apps update and remove an event on a `REQUEST` or `CANCEL` with the same `UID` and a higher `SEQUENCE`. The organizer
is always the email's sender address, because a `CANCEL` from another address is ignored. Replies are not processed, so none is
requested (`RSVP=FALSE`).

**A series** is one `UID` with an `RRULE` in local time. A `REQUEST` describes the whole series: occurrences that the recipient
does not attend are excluded, and each occurrence that differs from the pattern has its own `VEVENT` with a `RECURRENCE-ID`
(3.2.2). That id is a day of the rule (`recurrence.py`) at the pattern's time of day. A `CANCEL` names one occurrence by this id,
or omits it to cancel the whole series (3.2.5). It never has a second `VEVENT`, because Outlook reads only the first.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta, timezone
from typing import NamedTuple
from urllib.parse import quote

import msgspec

from deskraft.node.delivery.icalendar import content, event_lines, instant, parameter, text
from deskraft.node.delivery.mail.recurrence import recurrence_of
from deskraft.node.delivery.vtimezone import YearlyZone
from deskraft.node.time_zones import zone_of
from deskraft.statemachine.booking.bookings.model import LIVE, Alternative, Booking, BookingChange
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space


@dataclass(frozen=True)
class CalendarPart:
    """The booking that an email's calendar part describes, as it was right after the event."""

    booking: Booking
    space: Space | None
    changed_ms: int
    busy: bool = False  # Whether the event shows as busy: true for a meeting, false for a desk.
    title: str = ""
    uninvites: bool = False  # Whether only this recipient is removed while the booking continues.
    label: str = ""  # The seat's label.

    @property
    def method(self) -> str:
        """The iTIP method: REQUEST for a live booking that includes the recipient, otherwise CANCEL."""
        return "REQUEST" if self.booking.status in LIVE and not self.uninvites else "CANCEL"


class Occurrence(NamedTuple):
    """One occurrence of a series. With `is_explicit`, it gets its own `VEVENT` even if it fits the pattern, to replace an earlier exception."""

    part: CalendarPart
    is_explicit: bool = False


@dataclass(frozen=True)
class SeriesPart:
    """A series as it appears in one recipient's calendar. `pattern` carries the series id and the message's revision and method.

    In a `CANCEL`, `occurrences` holds the one cancelled occurrence; if it is empty, the whole series is cancelled.
    """

    pattern: CalendarPart
    occurrences: tuple[Occurrence, ...] = ()
    rule: str = ""
    timezone: str = "UTC"

    @property
    def method(self) -> str:
        """The iTIP method of the message: REQUEST or CANCEL."""
        return self.pattern.method


class Parties(NamedTuple):
    """The sender and recipient of an iTIP message. An invitee is shown as not having responded, and a booking's owner as having accepted."""

    cluster: str
    sender_name: str
    sender: str
    recipient: str
    is_invitee: bool = False
    description: str = ""


def itip_message(part: CalendarPart | SeriesPart, parties: Parties) -> bytes:
    """Serialize the iTIP message for a booking or a series as an iCalendar object."""
    if isinstance(part, CalendarPart):
        lines = _vevent(part, parties)
    elif part.method == "REQUEST":
        lines = _series_request(part, parties)
    elif part.occurrences:
        lines = _cancelled_date(part, parties)
    else:
        lines = _vevent(part.pattern, parties)
    return _vcalendar(part.method, lines, parties)


def published_dates(parts: Sequence[CalendarPart], parties: Parties) -> bytes:
    """Return an importable iCalendar file with one event per booking, for a series that was booked before rules version 4."""
    lines = [line for part in parts for line in _vevent(part, parties) if not line.startswith("ATTENDEE")]
    return _vcalendar("PUBLISH", lines, parties)


def _vcalendar(method: str, lines: list[str], parties: Parties) -> bytes:
    head = "VERSION:2.0", f"PRODID:-//Deskraft//{text(parties.cluster)}//EN", "CALSCALE:GREGORIAN"
    return content(["BEGIN:VCALENDAR", *head, f"METHOD:{method}", *lines, "END:VCALENDAR"])


def _vevent(part: CalendarPart, parties: Parties, times: Sequence[str] = ()) -> list[str]:
    participation = "NEEDS-ACTION" if parties.is_invitee else "ACCEPTED"
    extra = [
        f"ORGANIZER;CN={parameter(parties.sender_name or parties.sender)}:{_mailto(parties.sender)}",
        f"ATTENDEE;CUTYPE=INDIVIDUAL;ROLE=REQ-PARTICIPANT;PARTSTAT={participation};RSVP=FALSE:{_mailto(parties.recipient)}",
        *([f"DESCRIPTION:{text(parties.description)}"] if parties.description else []),
    ]
    lines = event_lines(
        part.booking,
        part.space,
        parties.cluster,
        part.changed_ms,
        extra,
        part.title,
        label=part.label,
        busy=part.busy,
        times=times,
    )
    # RFC 5546, 3.2.5 forbids STATUS when only some attendees are removed.
    if part.uninvites and part.booking.status in LIVE:
        return [line for line in lines if not line.startswith("STATUS:")]
    return lines


def _series_request(series: SeriesPart, parties: Parties) -> list[str]:
    by_day: dict[date, Occurrence] = {}
    extra: dict[datetime, Occurrence] = {}  # Further dates on the same day. Only an `RDATE` can hold them.
    dated = [
        (local_start(occurrence.part.booking, series.timezone), occurrence)
        for occurrence in series.occurrences
    ]
    for start, occurrence in sorted(
        dated, key=lambda pair: pair[0] != _recurrence_id(series, pair[0].date())
    ):
        if by_day.setdefault(start.date(), occurrence) is not occurrence:
            extra[start] = occurrence
    anchor, days = local_start(series.pattern.booking, series.timezone).date(), sorted(by_day)
    recurrence = recurrence_of(series.rule, anchor, days)
    starts = {
        _recurrence_id(series, slot): by_day[day] for slot, day in zip(recurrence.days, days, strict=True)
    }
    first, last = min(starts), max(starts)
    zone = YearlyZone(last)
    # Some calendars use the written zone and others the real one, so the end must include the last date in both.
    until = max(last.timestamp(), last.replace(tzinfo=timezone(zone.offset(last))).timestamp())
    rule, mark, week_start = recurrence.rule.partition(";WKST")  # The templates put the end before `WKST`.
    variant_counts = Counter((part.title, part.booking.status) for part, _ in series.occurrences)
    title, status = variant_counts.most_common(1)[0][0]
    master = replace(
        series.pattern, title=title, booking=msgspec.structs.replace(series.pattern.booking, status=status)
    )
    length = timedelta(minutes=(master.booking.end_cell - master.booking.start_cell) * CELL_MINUTES)
    is_plain = first.utcoffset() == (first + length).utcoffset() and zone.offset(first) == zone.offset(
        first + length
    )
    times = [
        _local("DTSTART", first),
        _local("DTEND", first + length) if is_plain else f"DURATION:PT{length // timedelta(minutes=1)}M",
        f"RRULE:{rule};UNTIL={instant(int(until) * 1000)}{mark}{week_start}",
        *(_local("EXDATE", _recurrence_id(series, day)) for day in recurrence.excluded),
        *(_local("RDATE", start) for start in sorted(extra)),
    ]
    lines = [*zone.lines(first.year), *_vevent(master, parties, times)]
    for start, (part, is_explicit) in sorted((starts | extra).items()):
        if is_explicit or not zone.is_exact(start) or not _fits(part, master, start, length):
            lines += _exception(series, part, start, parties)
    return lines


def _fits(part: CalendarPart, master: CalendarPart, start: datetime, length: timedelta) -> bool:
    """Return whether the recurrence rule alone describes this occurrence.

    An occurrence that spans a clock change never fits, because calendar apps compute its end differently.
    """
    booking, pattern = part.booking, master.booking
    return (
        (part.title, booking.space_id, booking.seat_id, booking.status)
        == (master.title, pattern.space_id, pattern.seat_id, pattern.status)
        and booking.start_cell * CELL_SECONDS == start.timestamp()
        and booking.end_cell * CELL_SECONDS
        == start.timestamp() + length.total_seconds()
        == (start + length).timestamp()
    )


def _cancelled_date(series: SeriesPart, parties: Parties) -> list[str]:
    ((part, _),) = series.occurrences
    start = _recurrence_id(series, local_start(part.booking, series.timezone).date())
    return [*YearlyZone(start).lines(start.year), *_exception(series, part, start, parties)]


def _exception(
    series: SeriesPart, part: CalendarPart, recurrence_id: datetime, parties: Parties
) -> list[str]:
    """Return the `VEVENT` that overrides one occurrence. Its times are in UTC, which is unambiguous even in a repeated DST hour."""
    booking, master = part.booking, series.pattern.booking
    times = (
        _local("RECURRENCE-ID", recurrence_id),
        f"DTSTART:{instant(booking.start_cell * CELL_MS)}",
        f"DTEND:{instant(booking.end_cell * CELL_MS)}",
    )
    renamed = msgspec.structs.replace(booking, id=master.id, revision=master.revision)
    return _vevent(replace(part, booking=renamed), parties, times)


def _recurrence_id(series: SeriesPart, day: date) -> datetime:
    return datetime.combine(day, local_start(series.pattern.booking, series.timezone).timetz()).replace(
        fold=0
    )


def local_start(place: Booking | BookingChange | Alternative, zone_name: str) -> datetime:
    """Return the start of a booking, of a step in its history or of a pattern, in the given time zone."""
    return datetime.fromtimestamp(place.start_cell * CELL_SECONDS, zone_of(zone_name))


def _local(name: str, moment: datetime) -> str:
    return f"{name};TZID={moment.tzinfo}:{moment:%Y%m%dT%H%M%S}"


def _mailto(address: str) -> str:
    """Return the address as a mailto URI (RFC 6068)."""
    return f"mailto:{quote(address, safe='@!$*+')}"
