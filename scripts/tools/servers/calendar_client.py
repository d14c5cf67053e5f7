"""A test calendar that applies iTIP emails (RFC 5546) as a mail client would, using the `icalendar` and `dateutil` libraries.

It shares no code with Deskraft, and raises AssertionError for a message that violates the RFC or that a calendar would ignore.
Local times are resolved with the message's own `VTIMEZONE`.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime, tzinfo
from typing import Any, NamedTuple

from dateutil.rrule import rrulestr

from scripts.tools.servers.mail_server import Received


class Appointment(NamedTuple):
    """One occurrence of an event, as a calendar displays it. Times are in UTC."""

    start: datetime
    end: datetime
    summary: str
    location: str


@dataclass
class _Entry:
    organizer: str
    sequence: int = -1
    # The event's occurrences, by RECURRENCE-ID.
    dates: dict[datetime, Appointment] = field(default_factory=dict)


class CalendarClient:
    """One person's calendar.

    If `is_strict` is false, it accepts the cancellation of an unknown event, which can happen when the invitation was delayed.
    """

    def __init__(self, mails: Iterable[Received] = (), *, is_strict: bool = True) -> None:
        self._is_strict = is_strict
        self.entries: dict[str, _Entry] = {}  # The calendar's events, by UID.
        for mail in mails:
            self.apply(mail)

    @property
    def appointments(self) -> list[Appointment]:
        """Return all appointments in the calendar, sorted by start time."""
        return sorted(date for entry in self.entries.values() for date in entry.dates.values())

    def apply(self, mail: Received) -> None:
        """Apply the email's iCalendar part to the calendar, if it has one."""
        if not mail.has_event:
            return
        calendar = mail.calendar
        method, events = str(calendar["METHOD"]), calendar.walk("VEVENT")
        assert method in ("REQUEST", "CANCEL"), f"{method} updates no calendar"
        zones = {str(zone["TZID"]): zone.to_tz(lookup_tzid=False) for zone in calendar.walk("VTIMEZONE")}
        headers = {(str(event["UID"]), str(event["ORGANIZER"]), int(event["SEQUENCE"])) for event in events}
        assert len(headers) == 1, "all components must have the same UID, organizer and sequence"
        ((uid, organizer, sequence),) = headers
        assert all("DTSTAMP" in event and event["ATTENDEE"] == f"mailto:{mail.recipient}" for event in events)
        may_miss = method == "CANCEL" and not self._is_strict
        assert method == "REQUEST" or may_miss or uid in self.entries, "cancels an unknown event"
        entry = self.entries.setdefault(uid, _Entry(organizer))
        assert organizer == entry.organizer, "comes from another organizer"
        assert sequence > entry.sequence, "is not newer than the last message"
        entry.sequence = sequence
        for event in sorted(events, key=lambda event: "RECURRENCE-ID" in event):
            if "RECURRENCE-ID" not in event:
                entry.dates = _expand(event, zones) if method == "REQUEST" else {}
                continue
            recurrence_id = _moment(event["RECURRENCE-ID"], zones).astimezone(UTC)
            assert may_miss or recurrence_id in entry.dates, f"the series has no date {recurrence_id}"
            if method == "CANCEL":
                entry.dates.pop(recurrence_id, None)
            else:
                (entry.dates[recurrence_id],) = _expand(event, zones).values()


def _expand(event: Any, zones: dict[str, tzinfo]) -> dict[datetime, Appointment]:
    """Return the event's recurrence set (RFC 5545, 3.8.5), by start time. Every occurrence has the exact duration of the first."""
    first = _moment(event["DTSTART"], zones)
    end = _moment(event["DTEND"], zones) if "DTEND" in event else None
    length = event["DURATION"].dt if end is None else end.astimezone(UTC) - first.astimezone(UTC)
    generated = rrulestr(event["RRULE"].to_ical().decode(), dtstart=first) if "RRULE" in event else ()
    starts = {start.astimezone(UTC) for start in (first, *generated)} | _listed(event, "RDATE", zones)
    return {
        start: Appointment(start, start + length, str(event["SUMMARY"]), str(event["LOCATION"]))
        for start in starts - _listed(event, "EXDATE", zones)
    }


def _listed(event: Any, name: str, zones: dict[str, tzinfo]) -> set[datetime]:
    lines = event.get(name, [])
    return {
        _moment(value, zones, line.params).astimezone(UTC)
        for line in (lines if isinstance(lines, list) else [lines])
        for value in line.dts
    }


def _moment(value: Any, zones: dict[str, tzinfo], params: Any = None) -> datetime:
    moment: datetime = value.dt
    zone_name = (params or value.params).get("TZID")
    if zone_name is None:
        assert moment.tzinfo is not None, "a floating time"
        return moment
    assert zone_name in zones, f"no VTIMEZONE for {zone_name}"
    return moment.replace(tzinfo=zones[zone_name])
