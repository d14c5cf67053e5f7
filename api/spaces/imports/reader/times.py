"""Dates and times in stated formats. A cell matches one of them as a whole, or is refused.

    dates    2031-02-03   03.02.2031   3.2.31   03/02/2031   3 February 2031   Feb 3, 2031   3-Feb-31   3 февраля 2031 г.   3. Februar 2031
    times    9:00   09:00:00   9.00   09-00   9   9 AM   9:00 Uhr   24:00
    zones    Z   +03:00   GMT   UTC+3   MSK   CET   CEST

A weekday may stand beside the date, and must be the right one. The time comes after the date, or before it as MRBS writes
("09:00 - Monday 14 December 2026"). With dots the day comes first. With slashes or dashes a cell may have several readings:
`DateOrder` keeps those that fit every date of the table.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import date, datetime, time, timedelta, timezone
from functools import cache, lru_cache
from typing import Literal, NamedTuple

from babel import Locale

Order = Literal["dmy", "mdy", "ymd"]
ORDERS: tuple[Order, ...] = ("dmy", "mdy", "ymd")

_LONGEST = 100  # characters of a date with its time
_CENTURY = 2000
# LibreBooking's American dates have no year. A weekday recurs after five years at the earliest, so it decides within this window
# around the day on which the booking was made.
_MADE_AFTER, _MADE_BEFORE = timedelta(days=365), timedelta(days=4 * 365)
_ZONES = {"z": 0, "utc": 0, "gmt": 0, "msk": 3, "мск": 3, "cet": 1, "mez": 1, "cest": 2, "mesz": 2}

_CLOCK = re.compile(
    r"(?P<hour>\d\d?)(?:(?P<mark>[:.h-])(?P<minute>\d\d)(?:(?P=mark)(?P<second>\d\d)(?P<fraction>[.,]\d{1,9})?)?)?"
    r"(?: ?(?P<half>[ap])\.? ?m\.?| ?(?:uhr|h|ч\.?))?"
    rf"(?: ?(?P<zone>{'|'.join(_ZONES)}))?"
    r"(?P<gap> ?)(?:(?P<sign>[+−-])(?P<hours>\d\d?)(?::?(?P<minutes>[0-5]\d))?(?: \([^()]*\))?)?"
)
_CLOCK_FIRST = re.compile(r"(\d\d?:\d\d(?::\d\d)?(?: ?[ap]m| uhr)?)(?: [-–]|,)? (?=.*\d{4})(.+)")
_CLOCK_INSIDE = re.compile(r"(\D+ \d\d?) (\d\d:\d\d:\d\d(?: [a-z]+)?) (\d{4})")  # as C's asctime writes
_COMPACT = re.compile(r"(\d{4})(\d\d)(\d\d)(?:t(\d\d)(\d\d)(\d\d)?(z|[+-]\d{4})?)?")
_NUMERIC = re.compile(r"(\d{4}|\d\d?)([./-]) ?(\d\d?)\2 ?(\d{4}|\d\d?)(?!\d)")
_YEARLESS = re.compile(r"(\d\d?)/(\d\d?)(?= )")
_DAY, _MONTH = r"(?P<day>\d\d?)(?:st|nd|rd|th)?", r"(?P<month>[^\W\d]+)"
_IN_WORDS = (
    re.compile(rf"{_DAY}\.?[ /-]?(?:of )?{_MONTH}\.?,?[ /-]?(?P<year>\d{{4}})(?!\d)"),
    re.compile(rf"{_MONTH}\.?[ /-]{_DAY},?[ /-](?P<year>\d{{4}})(?!\d)"),
    re.compile(rf"(?P<year>\d{{4}})[ /-]{_MONTH}\.?[ /-]{_DAY}(?!\d)"),
    re.compile(rf"{_DAY}(?P<mark>[./-]){_MONTH}(?P=mark)(?P<year>\d\d)(?!\d)"),  # Excel's 3-Feb-31
)
_WORD = re.compile(r",? ?\(?([^\W\d]+)\.?\)?,?(?: den)?(?: |$)")
_YEAR_WORD = re.compile(r" ?(?:года|г\.?)")
_BEFORE_CLOCK = re.compile(r"t|,? (?:(?:at|в|um|@|[-–]) )?|")
_AFTERNOON = re.compile(r"(\d\d?)(?:[:.]\d\d)?-(\d\d?)(?:[:.]\d\d)? ?p\.? ?m\.?")
_RANGE = re.compile(r" ?[–—] ?| (?:-|to|до|по|bis) |\.\.")


class Clock(NamedTuple):
    """A time of day, up to 24:00, and its offset from UTC if it states one."""

    elapsed: timedelta
    zone: timezone | None = None

    def on(self, day: date) -> datetime:
        """That time on a day."""
        return datetime.combine(day, time(), self.zone) + self.elapsed


class Written(NamedTuple):
    """What a cell says: its date in each order that makes one (none for a time alone), and its time, if any.

    `usual` is the order that its format implies; if there is none, the rest of the table has to decide.
    """

    dates: Mapping[Order, date]
    clock: Clock | None
    usual: Order | None = None


class AmbiguousDateError(ValueError):
    """The table does not show whether the day or the month comes first."""


class DateOrder:
    """The order of day, month and year in one table: stated, or learnt from all of its dates."""

    def __init__(self, stated: Order | None = None, possible: Iterable[Order] = ORDERS) -> None:
        self._stated = stated
        self._possible = set(possible)
        self._seen: set[Order] = set()
        self._undecided = False

    def learn(self, written: Written) -> None:
        """Rule out the orders in which this date is impossible."""
        if written.usual is not None:
            self._seen.add(written.usual)
        elif written.dates:
            self._undecided = True
            self._possible &= written.dates.keys()

    def assume(self, order: Order) -> None:
        """Take this order if the dates allow it."""
        if order in self._possible:
            self._possible = {order}

    @property
    def possible(self) -> list[Order]:
        """The orders that no date has ruled out."""
        return sorted(self._possible)

    @property
    def name(self) -> str:
        """The order in which numbers are read; empty if that is unknown or does not matter."""
        orders = self._possible if self._undecided else self._seen - {"ymd"}
        return self._stated or (next(iter(orders)) if len(orders) == 1 else "")

    def date_of(self, written: Written) -> date | None:
        """The date; None if there is none in this order. Raises `AmbiguousDateError`."""
        if self._stated is not None or written.usual is not None:
            return written.dates.get(self._stated or written.usual or "ymd")
        if not self._possible and written.dates:  # the table has dates of both orders
            if written.dates.get("dmy") != written.dates.get("mdy"):
                raise AmbiguousDateError
            return next(iter(written.dates.values()))
        found = {day for order, day in written.dates.items() if order in self._possible}
        if len(found) > 1:
            raise AmbiguousDateError
        return next(iter(found), None)


def parse(text: str, created: str = "") -> Written | None:
    """A date, a time or both; None if it is in no known format. `created` dates a cell that has a weekday and no year."""
    if len(text) > _LONGEST:
        return None
    text = " ".join(text.lower().split())
    return _parse(text, "") or (_parse(text, created.partition(" ")[0][:_LONGEST]) if created else None)


def split_range(text: str) -> tuple[str, str] | None:
    """The two ends of "9:00-11:00" or "02.01.2031 – 08.01.2031"; None if the text is not such a range."""
    text = re.sub(r"^(?:from|с|von) ", "", text[:_LONGEST].lower())
    parts = _RANGE.split(text)
    if len(parts) == 1:
        parts = text.split("-")
    if len(parts) != 2:
        return None
    first, last = map(str.strip, parts)
    hours = _AFTERNOON.fullmatch(f"{first}-{last}")
    if hours and int(hours[1]) % 12 <= int(hours[2]) % 12 and int(hours[1]) <= 12:
        first += " pm"  # in "2-4 PM" it stands for both
    return first, last


@lru_cache(maxsize=4096)
def _parse(text: str, created: str) -> Written | None:
    if (clock := _clock(text, alone=True)) is not None:
        return Written({}, clock)
    text = _in_usual_sequence(text)
    weekday, text = _weekday(text)
    found = _numeric(text) or _in_words(text) or _yearless(text, weekday, created)
    if found is None:
        return None
    dates, usual, rest = found
    if year_word := _YEAR_WORD.match(rest):
        rest = rest[year_word.end() :]
    if weekday is None:
        weekday, rest = _weekday(rest)
    if rest:
        joint = _BEFORE_CLOCK.match(rest)
        assert joint is not None
        clock = _clock(rest[joint.end() :], iso=joint[0] == "t")
        if clock is None:
            return None
    dates = {order: day for order, day in dates.items() if weekday in (None, day.weekday())}
    return Written(dates, clock, usual) if dates else None


def _in_usual_sequence(text: str) -> str:
    if found := _COMPACT.fullmatch(text):
        clock = f"t{found[4]}:{found[5]}:{found[6] or '00'}{found[7] or ''}" if found[4] else ""
        return f"{found[1]}-{found[2]}-{found[3]}{clock}"
    if found := _CLOCK_INSIDE.fullmatch(text):
        return f"{found[1]} {found[3]} {found[2]}"
    if found := _CLOCK_FIRST.fullmatch(text):
        return f"{found[2]} {found[1]}"
    return text


_Dates = tuple[dict[Order, date], Order | None, str]  # the readings, the usual one, and the rest of the text


def _numeric(text: str) -> _Dates | None:
    found = _NUMERIC.match(text)
    if found is None:
        return None
    first, mark, second, third = found.groups()
    rest = text[found.end() :]
    if len(first) == 4:
        return (_certain(_date(first, second, third)), "ymd", rest) if len(third) <= 2 else None
    readings: dict[Order, date | None] = {
        "dmy": _date(third, second, first),
        "mdy": _date(third, first, second),
    }
    # 26-12-01 may begin with its year. 14-12-26 does not: that would put it further in the past.
    if mark == "-" and len(third) == 2 and first > third:
        readings["ymd"] = _date(first, second, third)
    dates = {order: day for order, day in readings.items() if day is not None}
    return dates, "dmy" if mark == "." else None, rest


def _in_words(text: str) -> _Dates | None:
    for pattern in _IN_WORDS:
        if (found := pattern.match(text)) and (month := _names("months").get(found["month"])):
            return _certain(_date(found["year"], str(month), found["day"])), "ymd", text[found.end() :]
    return None


def _yearless(text: str, weekday: int | None, created: str) -> _Dates | None:
    found, made = _YEARLESS.match(text), _numeric(created)
    if found is None or weekday is None or made is None:
        return None
    dates: dict[Order, date] = {}
    for order, since in made[0].items():
        month, day = (found[2], found[1]) if order == "dmy" else (found[1], found[2])
        for year in range(since.year - 1, since.year + 5):
            on = _date(str(year), month, day)
            if on and on.weekday() == weekday and -_MADE_AFTER <= on - since <= _MADE_BEFORE:
                dates[order] = on
    return dates, "mdy", text[found.end() :]


def _certain(day: date | None) -> dict[Order, date]:
    return {} if day is None else dict.fromkeys(ORDERS, day)


def _date(year: str, month: str, day: str) -> date | None:
    with suppress(ValueError):
        if len(year) > 1:
            return date(int(year) + (_CENTURY if len(year) == 2 else 0), int(month), int(day))
    return None


def _weekday(text: str) -> tuple[int | None, str]:
    """The weekday with which a text begins, and the rest."""
    found = _WORD.match(text)
    weekday = _names("days").get(found[1]) if found else None
    return (weekday, text[found.end() :]) if found and weekday is not None else (None, text)


def _clock(text: str, *, alone: bool = False, iso: bool = False) -> Clock | None:
    found = _CLOCK.fullmatch(text)
    if found is None or (alone and found["second"] and found["mark"] != ":"):  # 03.02.31 is a date
        return None
    hour, minute, second = (int(found[each] or 0) for each in ("hour", "minute", "second"))
    if found["half"]:
        if not 1 <= hour <= 12 or found["mark"] == "-":  # "9-11 am" is a range
            return None
        hour = hour % 12 + 12 * (found["half"] == "p")
    fraction = float((found["fraction"] or "0").replace(",", "."))
    elapsed = timedelta(hours=hour, minutes=minute, seconds=second + fraction)
    if minute >= 60 or second >= 60 or elapsed > timedelta(days=1):
        return None
    if not found["sign"]:
        return Clock(elapsed, timezone(timedelta(hours=_ZONES[found["zone"]])) if found["zone"] else None)
    offset = timedelta(hours=int(found["hours"]), minutes=int(found["minutes"] or 0))
    west = found["sign"] != "+"
    if offset > timedelta(hours=14) or _ZONES.get(found["zone"]):
        return None
    # In "9-11" and "09:00-11:00" the dash is that of a range.
    is_range = alone or found["mark"] != ":" or (offset > elapsed and not iso and not found["second"])
    if west and is_range and not found["zone"]:
        return None
    return Clock(elapsed, timezone(-offset if west else offset))


@cache
def _names(kind: Literal["months", "days"]) -> dict[str, int]:
    """Months from 1 or weekdays from 0, by their names and abbreviations."""
    names = {"mrz": 3} if kind == "months" else {"tues": 1, "thur": 3, "thurs": 3}
    for language in ("en", "en_GB", "ru", "de", "de_AT"):
        for widths in getattr(Locale.parse(language), kind).values():
            for width in ("wide", "abbreviated"):
                for number, name in widths[width].items():
                    names[name.lower().rstrip(".")] = names[name.lower().rstrip(".")[:3]] = number
    return names
