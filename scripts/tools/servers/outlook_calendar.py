"""A test calendar that imports only what Microsoft documents for Outlook. It is a model: no real Outlook has checked it.

It shares no code with Deskraft, expands rules and time zones itself, and raises AssertionError for what Outlook would not import.

| Rule | Source |
|---|---|
| An `RRULE` must fit a template. | MS-OXCICAL 2.1.3.2.2. Its weekly and monthly templates were read in a quotation. |
| Only the newest `STANDARD` counts, and without `DAYLIGHT` its offset is fixed. | MS-OXCICAL 2.1.3.1.1.19.2 |
| A clock change recurs every year, on one numbered weekday. | MS-OXCICAL 2.1.3.1.1.19.2.2 |
| An `RDATE` can only move an excluded date. This model refuses every `RDATE`. | MS-OXCICAL 2.1.3.1.1.20.18 |
| Dates keep their order, do not overlap, and start on different days. | The same section, and `PidLidAppointmentRecur` |
| Only the first `VEVENT` of a `CANCEL` is read. | Attributed to MS-STANOICAL, and not checked against its text |
| Only the newest `DAYLIGHT` counts, and a clock change without an `RRULE` recurs too. | Not checked |
| Weeks begin on Sunday unless `WKST` is given. A month without the rule's day has the date on its last day. | Not checked |
| A message needs a higher `SEQUENCE` than the last one. | RFC 5546, 2.1.5, without the tie-break by `DTSTAMP` |
"""

import re
from calendar import monthrange
from datetime import UTC, date, datetime, timedelta
from functools import cache
from itertools import count, pairwise, takewhile
from typing import Any

from scripts.tools.servers.calendar_client import Appointment
from scripts.tools.servers.mail_server import Received

_DAYS = ("MO", "TU", "WE", "TH", "FR", "SA", "SU")
_DAY = f"(?:{'|'.join(_DAYS)})"
_TEMPLATE = re.compile(
    rf"FREQ=(DAILY|WEEKLY(;BYDAY={_DAY}(,{_DAY})*)?|MONTHLY(;BYMONTHDAY=(-1|\d\d?)|;BYDAY={_DAY};BYSETPOS=(-1|[1-4]))?)"
    rf"(;INTERVAL=\d+)?;UNTIL=\d{{8}}T\d{{4}}00Z(;WKST={_DAY})?"
)


class OutlookCalendar:
    """One person's calendar in Outlook."""

    def __init__(self) -> None:
        self._sequences: dict[str, int] = {}
        self._dates: dict[str, dict[datetime, Appointment]] = {}  # By UID, and by the original local start.

    @property
    def appointments(self) -> list[Appointment]:
        """Return all appointments in the calendar, sorted by start time."""
        return sorted(appointment for dates in self._dates.values() for appointment in dates.values())

    def apply(self, mail: Received) -> None:
        """Apply the email's iCalendar part to the calendar, if it has one."""
        if mail.has_event:
            part = next(part for part in mail.message.walk() if part.get_content_type() == "text/calendar")
            self.read(part.get_content())

    def read(self, text: str) -> None:
        """Apply one iTIP message to the calendar."""
        text = re.sub(r"\n[ \t]", "", text.replace("\r\n", "\n"))
        zone, (master, *exceptions) = _Zone(text), _components(text, "VEVENT")
        uid, sequence = master["UID"][0], int(master["SEQUENCE"][0])
        assert sequence > self._sequences.get(uid, -1), "the SEQUENCE is not higher than the last one"
        self._sequences[uid] = sequence
        if "\nMETHOD:CANCEL\n" in text:
            if "RECURRENCE-ID" in master:
                self._dates.get(uid, {}).pop(_time(master["RECURRENCE-ID"][0]), None)
            else:
                self._dates[uid] = {}
            return
        assert "RDATE" not in master, "an RDATE adds no date"
        first, excluded = _time(master["DTSTART"][0]), set(map(_time, master.get("EXDATE", ())))
        starts = _expand(master["RRULE"][0], first, zone) if "RRULE" in master else [first]
        dates = {start: _appointment(master, zone, start) for start in starts if start not in excluded}
        for event in exceptions:
            original = _time(event["RECURRENCE-ID"][0])
            assert original in dates, f"the series has no date {original}"
            dates[original] = _appointment(event, zone, _time(event["DTSTART"][0]))
        for earlier, later in pairwise(dates.values()):
            assert earlier.end <= later.start, "a date passes or overlaps its neighbour"
            assert zone.day_of(earlier.start) != zone.day_of(later.start), "two dates start on the same day"
        self._dates[uid] = dates


class _Zone:
    """The message's time zone, reduced to its newest `STANDARD` and `DAYLIGHT` parts."""

    def __init__(self, text: str) -> None:
        kinds = filter(None, (_components(text, name) for name in ("STANDARD", "DAYLIGHT")))
        self._parts = [max(parts, key=lambda part: part["DTSTART"]) for parts in kinds]

    def utc(self, moment: datetime) -> datetime:
        """Convert a local time to UTC. A time that is already in UTC is returned unchanged."""
        return moment if moment.tzinfo else (moment - self._offset(moment)).replace(tzinfo=UTC)

    def day_of(self, moment: datetime) -> date:
        """Return the local day of a time in UTC."""
        return (moment + self._offset(moment.replace(tzinfo=None))).date()

    def _offset(self, local: datetime) -> timedelta:
        onsets = [
            (_onset(part["DTSTART"][0], part.get("RRULE", [None])[0], year), part)
            for part in self._parts
            for year in (local.year - 1, local.year)
        ]
        offset = max((pair for pair in onsets if pair[0] <= local), key=lambda pair: pair[0])[1][
            "TZOFFSETTO"
        ][0]
        return timedelta(hours=int(offset[:3]), minutes=int(offset[0] + offset[3:]))


@cache
def _onset(dtstart: str, rrule: str | None, year: int) -> datetime:
    first = _time(dtstart)
    month, weekday, number = first.month, first.weekday(), min(_numbers(first.date()))
    if rrule is not None:
        rule = _parts(rrule)
        assert rule["FREQ"] == "YEARLY" and re.fullmatch(rf"(-1|[1-4]){_DAY}", rule["BYDAY"]), rule
        month, weekday, number = (
            int(rule["BYMONTH"]),
            _DAYS.index(rule["BYDAY"][-2:]),
            int(rule["BYDAY"][:-2]),
        )
    days = (date(year, month, day + 1) for day in range(monthrange(year, month)[1]))
    (day,) = [day for day in days if day.weekday() == weekday and number in _numbers(day)]
    return datetime.combine(day, first.time())


def _numbers(day: date) -> set[int]:
    """Return the numbers of the day's weekday within its month; -1 is the last."""
    return {(day.day + 6) // 7, *([-1] if (day + timedelta(7)).month != day.month else [])}


def _expand(text: str, first: datetime, zone: _Zone) -> list[datetime]:
    assert _TEMPLATE.fullmatch(text), f"{text} fits no template"
    rule = _parts(text)
    until = _time(rule["UNTIL"])
    moments = takewhile(
        lambda moment: moment.date() <= until.date() + timedelta(1),
        (first + timedelta(day) for day in count()),
    )
    starts = [
        moment
        for moment in moments
        if _matches(rule, first.date(), moment.date()) and zone.utc(moment) <= until
    ]
    assert starts[:1] == [first], "DTSTART is not a day of the rule"
    return starts


def _matches(rule: dict[str, str], first: date, day: date) -> bool:
    interval, name = int(rule.get("INTERVAL", 1)), _DAYS[day.weekday()]
    if rule["FREQ"] == "DAILY":
        return (day - first).days % interval == 0
    if rule["FREQ"] == "WEEKLY":
        week_start = first - timedelta((first.weekday() - _DAYS.index(rule.get("WKST", "SU"))) % 7)
        return (day - week_start).days // 7 % interval == 0 and name in rule.get(
            "BYDAY", _DAYS[first.weekday()]
        )
    if ((day.year - first.year) * 12 + day.month - first.month) % interval:
        return False
    if "BYSETPOS" in rule:
        return name == rule["BYDAY"] and int(rule["BYSETPOS"]) in _numbers(day)
    return day.day == min(int(rule.get("BYMONTHDAY", first.day)) % 32, monthrange(day.year, day.month)[1])


def _appointment(event: dict[str, list[str]], zone: _Zone, start: datetime) -> Appointment:
    if "DTEND" in event:
        length = zone.utc(_time(event["DTEND"][0])) - zone.utc(_time(event["DTSTART"][0]))
    else:
        length = timedelta(minutes=int(event["DURATION"][0].removeprefix("PT").removesuffix("M")))
    summary, location = (re.sub(r"\\(.)", r"\1", event[name][0]) for name in ("SUMMARY", "LOCATION"))
    return Appointment(zone.utc(start), zone.utc(start) + length, summary, location)


def _components(text: str, name: str) -> list[dict[str, Any]]:
    """Return the components of this name, each as its values by property name. Parameters are dropped."""
    components = []
    for body in re.findall(rf"^BEGIN:{name}\n(.*?)^END:{name}$", text, re.MULTILINE | re.DOTALL):
        values: dict[str, list[str]] = {}
        for key, value in re.findall(r"^([A-Z-]+)[^:\n]*:(.*)$", body, re.MULTILINE):
            values.setdefault(key, []).append(value)
        components.append(values)
    return components


def _parts(rule: str) -> dict[str, str]:
    return dict(part.split("=") for part in rule.split(";"))


def _time(value: str) -> datetime:
    """Parse a DATE-TIME. The result is naive for a local time."""
    return datetime.fromisoformat(value)
