"""The calendar part of a mail: an iTIP message (RFC 5546) about one booking or one series.

`REQUEST` and `CANCEL` with one `UID` and a growing `SEQUENCE` are what calendars update and remove events by. The organizer is always the
address that the mail comes from, since a `CANCEL` from another is ignored. No reply is read, so none is requested (`RSVP=FALSE`).

**A series** is one `UID` with an `RRULE` in local time. A `REQUEST` has all of it: dates that the recipient does not attend are excluded,
and each that differs from the pattern has its own `VEVENT` with a `RECURRENCE-ID` (3.2.2). That id is the day for which the date was first
booked, at the pattern's time of day. A `CANCEL` names single dates by it, or the whole series without one (3.2.5).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import NamedTuple
from urllib.parse import quote
from zoneinfo import ZoneInfo

import msgspec
from dateutil.rrule import rrulestr

from deskraft.node.delivery.icalendar import content, event_lines, instant, parameter, text
from deskraft.node.delivery.vtimezone import vtimezone_lines
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space


@dataclass(frozen=True)
class CalendarPart:
    """The booking that a mail is about, as the event left it."""

    booking: Booking
    space: Space | None
    changed_ms: int
    busy: bool = False  # a meeting blocks its time, and a desk does not
    title: str = ""
    uninvites: bool = False  # the booking goes on without the recipient

    @property
    def method(self) -> str:
        """Of iTIP."""
        return "REQUEST" if self.booking.status in LIVE and not self.uninvites else "CANCEL"


class Occurrence(NamedTuple):
    """A date of a series. `original_cell` is the start that it was booked with."""

    part: CalendarPart
    original_cell: int
    is_explicit: bool = (
        False  # it gets its own `VEVENT` even if it fits the pattern, to replace an earlier one
    )


@dataclass(frozen=True)
class SeriesPart:
    """A series as one recipient has it. `pattern` has the series' id, and the revision and method of the message.

    The `occurrences` of a `CANCEL` are the cancelled ones; none stands for the whole series.
    """

    pattern: CalendarPart
    occurrences: tuple[Occurrence, ...] = ()
    rule: str = ""
    timezone: str = "UTC"

    @property
    def method(self) -> str:
        """Of iTIP."""
        return self.pattern.method


class Parties(NamedTuple):
    """Who a message is from and for. An invitee has not accepted; the owner of a booking has."""

    cluster: str
    sender_name: str
    sender: str
    recipient: str
    is_invitee: bool = False
    description: str = ""


def itip_message(part: CalendarPart | SeriesPart, parties: Parties) -> bytes:
    """The iCalendar object."""
    if isinstance(part, CalendarPart):
        lines = _vevent(part, parties)
    elif part.method == "REQUEST":
        lines = _series_request(part, parties)
    elif part.occurrences:
        lines = _cancelled_dates(part, parties)
    else:
        lines = _vevent(part.pattern, parties)
    return _vcalendar(part.method, lines, parties)


def published_dates(parts: Sequence[CalendarPart], parties: Parties) -> bytes:
    """A file to import, with an entry for each booking: for a series that was booked before version 4."""
    lines = [line for part in parts for line in _vevent(part, parties) if not line.startswith("ATTENDEE")]
    return _vcalendar("PUBLISH", lines, parties)


def _vcalendar(method: str, lines: list[str], parties: Parties) -> bytes:
    head = "VERSION:2.0", f"PRODID:-//Deskraft//{text(parties.cluster)}//EN", "CALSCALE:GREGORIAN"
    return content(["BEGIN:VCALENDAR", *head, f"METHOD:{method}", *lines, "END:VCALENDAR"])


def _vevent(part: CalendarPart, parties: Parties, times: Sequence[str] = ()) -> list[str]:
    answer = "NEEDS-ACTION" if parties.is_invitee else "ACCEPTED"
    extra = [
        f"ORGANIZER;CN={parameter(parties.sender_name or parties.sender)}:{_mailto(parties.sender)}",
        f"ATTENDEE;CUTYPE=INDIVIDUAL;ROLE=REQ-PARTICIPANT;PARTSTAT={answer};RSVP=FALSE:{_mailto(parties.recipient)}",
        *([f"DESCRIPTION:{text(parties.description)}"] if parties.description else []),
    ]
    lines = event_lines(
        part.booking,
        part.space,
        parties.cluster,
        part.changed_ms,
        extra,
        part.title,
        busy=part.busy,
        times=times,
    )
    if part.uninvites and part.booking.status in LIVE:  # 3.2.5 forbids a status then
        return [line for line in lines if not line.startswith("STATUS:")]
    return lines


def _series_request(series: SeriesPart, parties: Parties) -> list[str]:
    zone = ZoneInfo(series.timezone)
    starts = {_recurrence_id(series, occurrence): occurrence for occurrence in series.occurrences}
    first, last = min(starts), max(starts)
    rule = ";".join(
        part
        for part in series.rule.upper().removeprefix("RRULE:").split(";")
        if not part.startswith(("COUNT=", "UNTIL="))
    )
    rule += f";UNTIL={last.astimezone(UTC):%Y%m%dT%H%M%SZ}"
    generated = set(rrulestr(rule, dtstart=first))
    usual = Counter((date.part.title, date.part.booking.status) for date in series.occurrences)
    title, status = usual.most_common(1)[0][0]
    master = replace(
        series.pattern, title=title, booking=msgspec.structs.replace(series.pattern.booking, status=status)
    )
    length = timedelta(minutes=(master.booking.end_cell - master.booking.start_cell) * CELL_MINUTES)
    is_plain = first.utcoffset() == (first + length).utcoffset()
    times = [
        _local("DTSTART", first),
        _local("DTEND", first + length) if is_plain else f"DURATION:PT{length // timedelta(minutes=1)}M",
        f"RRULE:{rule}",
        *(_local("EXDATE", start) for start in sorted(generated - starts.keys())),
        *(_local("RDATE", start) for start in sorted(starts.keys() - generated)),
    ]
    lines = [*vtimezone_lines(zone, first.year, last.year), *_vevent(master, parties, times)]
    for start, occurrence in sorted(starts.items()):
        if occurrence.is_explicit or not _fits(occurrence.part, master, start, length):
            lines += _exception(series, occurrence, parties)
    return lines


def _fits(part: CalendarPart, master: CalendarPart, start: datetime, length: timedelta) -> bool:
    """Whether the rule alone describes a date. Calendars disagree about the end of one during which the clocks change."""
    booking, usual = part.booking, master.booking
    return (
        (part.title, booking.space_id, booking.seat_id, booking.status)
        == (master.title, usual.space_id, usual.seat_id, usual.status)
        and booking.start_cell * CELL_SECONDS == start.timestamp()
        and booking.end_cell * CELL_SECONDS
        == start.timestamp() + length.total_seconds()
        == (start + length).timestamp()
    )


def _cancelled_dates(series: SeriesPart, parties: Parties) -> list[str]:
    years = [_recurrence_id(series, occurrence).year for occurrence in series.occurrences]
    lines = vtimezone_lines(ZoneInfo(series.timezone), min(years), max(years))
    return lines + [line for date in series.occurrences for line in _exception(series, date, parties)]


def _exception(series: SeriesPart, occurrence: Occurrence, parties: Parties) -> list[str]:
    """Its own times are in UTC, which also names an hour that the clocks show twice."""
    booking, master = occurrence.part.booking, series.pattern.booking
    times = (
        _local("RECURRENCE-ID", _recurrence_id(series, occurrence)),
        f"DTSTART:{instant(booking.start_cell * CELL_MS)}",
        f"DTEND:{instant(booking.end_cell * CELL_MS)}",
    )
    renamed = msgspec.structs.replace(booking, id=master.id, revision=master.revision)
    return _vevent(replace(occurrence.part, booking=renamed), parties, times)


def _recurrence_id(series: SeriesPart, occurrence: Occurrence) -> datetime:
    zone = ZoneInfo(series.timezone)
    day = datetime.fromtimestamp(occurrence.original_cell * CELL_SECONDS, zone).date()
    clock = datetime.fromtimestamp(series.pattern.booking.start_cell * CELL_SECONDS, zone).time()
    return datetime.combine(day, clock.replace(fold=0), zone)


def _local(name: str, moment: datetime) -> str:
    return f"{name};TZID={moment.tzinfo}:{moment:%Y%m%dT%H%M%S}"


def _mailto(address: str) -> str:
    """RFC 6068."""
    return f"mailto:{quote(address, safe='@!$*+')}"
