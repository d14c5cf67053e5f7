"""Writes a `VTIMEZONE` (RFC 5545, 3.6.5) in the only form that Outlook reads.

Outlook keeps the newest `STANDARD` and the newest `DAYLIGHT` part, and applies them to every year (MS-OXCICAL, 2.1.3.1.1.19). So a
zone is written as one fixed offset, or as one pair of yearly clock changes. That form is wrong for some dates in a zone whose
rules change. The caller finds those dates with `is_exact`, and gives their times in UTC.
"""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta, tzinfo
from typing import NamedTuple

from dateutil.relativedelta import relativedelta, weekday

_DAY_SECONDS = 86_400
_YEAR_DAYS = 371  # A yearly clock change on a fixed weekday recurs within 53 weeks.


class _Change(NamedTuple):
    """A yearly change of the UTC offset. `example` is one of its onsets, in the local time before the change."""

    example: datetime
    offset_from: timedelta
    offset_to: timedelta

    @property
    def day(self) -> weekday:
        """The weekday of the change, with its number within the month; -1 is the last."""
        is_last = (self.example + timedelta(7)).month != self.example.month
        return weekday(self.example.weekday(), -1 if is_last else (self.example.day + 6) // 7)

    def onset(self, year: int) -> datetime:
        """Return the local time of the change in this year."""
        onset: datetime = self.example + relativedelta(
            year=year, day=31 if self.day.n == -1 else 1, weekday=self.day
        )
        return onset


class YearlyZone:
    """The time zone of `moment`, reduced to the rules that hold in the year after that moment."""

    def __init__(self, moment: datetime) -> None:
        assert moment.tzinfo is not None
        self._name, self._fixed = str(moment.tzinfo), moment.utcoffset() or timedelta()
        pair = list(_changes(moment.tzinfo, int(moment.timestamp())))[:2]
        self._changes = pair if len(pair) == 2 and pair[0].offset_from == pair[1].offset_to else []

    def offset(self, moment: datetime) -> timedelta:
        """Return the UTC offset that the written zone gives to the local time of `moment`."""
        local = moment.replace(tzinfo=None)
        onsets = sorted((change.onset(local.year), change.offset_to) for change in self._changes)
        passed = [offset for onset, offset in onsets if onset <= local]
        return passed[-1] if passed else onsets[-1][1] if onsets else self._fixed

    def is_exact(self, moment: datetime) -> bool:
        """Return whether the written zone and the real zone agree on this local time."""
        return self.offset(moment) == moment.utcoffset()

    def lines(self, first_year: int) -> list[str]:
        """Return the lines of the `VTIMEZONE`, for times from the start of `first_year` on."""
        lines = ["BEGIN:VTIMEZONE", f"TZID:{self._name}"]
        for change in self._changes or [_Change(datetime.fromtimestamp(0, UTC), self._fixed, self._fixed)]:
            name = "DAYLIGHT" if change.offset_to > change.offset_from else "STANDARD"
            day = f"{change.day.n}{weekday(change.day.weekday)}"
            lines += [
                f"BEGIN:{name}",
                f"DTSTART:{change.onset(first_year - 1):%Y%m%dT%H%M%S}",
                *([f"RRULE:FREQ=YEARLY;BYDAY={day};BYMONTH={change.example.month}"] if self._changes else []),
                f"TZOFFSETFROM:{_offset_text(change.offset_from)}",
                f"TZOFFSETTO:{_offset_text(change.offset_to)}",
                f"END:{name}",
            ]
        return [*lines, "END:VTIMEZONE"]


def _changes(zone: tzinfo, start: int) -> Iterator[_Change]:
    """Yield the clock changes in the year after the Unix time `start`. `zoneinfo` does not list them, so they are found by bisection."""
    for day in range(start, start + _YEAR_DAYS * _DAY_SECONDS, _DAY_SECONDS):
        low, high, offset = day, day + _DAY_SECONDS, _offset(zone, day)
        if _offset(zone, high) != offset:
            while high - low > 1:
                middle = (low + high) // 2
                low, high = (middle, high) if _offset(zone, middle) == offset else (low, middle)
            onset = datetime.fromtimestamp(high, UTC).replace(tzinfo=None) + offset
            yield _Change(onset, offset, _offset(zone, high))


def _offset(zone: tzinfo, second: int) -> timedelta:
    return datetime.fromtimestamp(second, zone).utcoffset() or timedelta()


def _offset_text(offset: timedelta) -> str:
    hours, minutes = divmod(abs(offset) // timedelta(minutes=1), 60)
    return f"{'-' if offset < timedelta() else '+'}{hours:02}{minutes:02}"
