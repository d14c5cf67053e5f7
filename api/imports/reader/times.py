"""Parses dates and times in the formats below. A cell must match a format in full, or it is rejected.

    dates    2031-02-03   03.02.2031   3.2.31   03/02/2031   3 February 2031   Feb 3, 2031   3-Feb-31
             3 февраля 2031 г.   3. Februar 2031
    times    9:00   09:00:00   9.00   09-00   9   9 AM   9:00 Uhr   24:00
    zones    Z   +03:00   GMT   UTC+3   MSK   CET   CEST

A weekday may accompany the date and must match it. The time follows the date, or precedes it as in MRBS exports ("09:00 -
Monday 14 December 2026"). A date with dots has the day first. A date with slashes or dashes can be ambiguous; `DateOrder` keeps
the orders that fit every date in the table.
"""

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import date, datetime, time, timedelta, timezone
from functools import cache, lru_cache
from typing import Literal, NamedTuple

from babel import Locale

Order = Literal["dmy", "mdy", "ymd"]
ORDERS: tuple[Order, ...] = ("dmy", "mdy", "ymd")

_LONGEST = 100  # The maximum length of a date with its time, in characters.
_CENTURY = 2000
# LibreBooking's US dates have no year. A date falls on the same weekday at most once in five years, so the weekday determines
# the year within this window around the booking's creation date.
_MADE_AFTER, _MADE_BEFORE = timedelta(days=365), timedelta(days=4 * 365)
_ZONES = {"z": 0, "utc": 0, "gmt": 0, "msk": 3, "мск": 3, "cet": 1, "mez": 1, "cest": 2, "mesz": 2}

_CLOCK = re.compile(
    r"(?P<hour>\d\d?)(?:(?P<mark>[:.h-])(?P<minute>\d\d)(?:(?P=mark)(?P<second>\d\d)(?P<fraction>[.,]\d{1,9})?)?)?"
    r"(?: ?(?P<half>[ap])\.? ?m\.?| ?(?:uhr|h|ч\.?))?"
    rf"(?: ?(?P<zone>{'|'.join(_ZONES)}))?"
    r"(?P<gap> ?)(?:(?P<sign>[+−-])(?P<hours>\d\d?)(?::?(?P<minutes>[0-5]\d))?(?: \([^()]*\))?)?"
)
_CLOCK_FIRST = re.compile(r"(\d\d?:\d\d(?::\d\d)?(?: ?[ap]m| uhr)?)(?: [-–]|,)? (?=.*\d{4})(.+)")
# The format of C's asctime, with the time before the year.
_CLOCK_INSIDE = re.compile(r"(\D+ \d\d?) (\d\d:\d\d:\d\d(?: [a-z]+)?) (\d{4})")
_COMPACT = re.compile(r"(\d{4})(\d\d)(\d\d)(?:t(\d\d)(\d\d)(\d\d)?(z|[+-]\d{4})?)?")
_NUMERIC = re.compile(r"(\d{4}|\d\d?)([./-]) ?(\d\d?)\2 ?(\d{4}|\d\d?)(?!\d)")
_YEARLESS = re.compile(r"(\d\d?)/(\d\d?)(?= )")
_DAY, _MONTH = r"(?P<day>\d\d?)(?:st|nd|rd|th)?", r"(?P<month>[^\W\d]+)"
_IN_WORDS = (
    re.compile(rf"{_DAY}\.?[ /-]?(?:of )?{_MONTH}\.?,?[ /-]?(?P<year>\d{{4}})(?!\d)"),
    re.compile(rf"{_MONTH}\.?[ /-]{_DAY},?[ /-](?P<year>\d{{4}})(?!\d)"),
    re.compile(rf"(?P<year>\d{{4}})[ /-]{_MONTH}\.?[ /-]{_DAY}(?!\d)"),
    # Excel's short format, such as 3-Feb-31.
    re.compile(rf"{_DAY}(?P<mark>[./-]){_MONTH}(?P=mark)(?P<year>\d\d)(?!\d)"),
)
_WORD = re.compile(r",? ?\(?([^\W\d]+)\.?\)?,?(?: den)?(?: |$)")
_YEAR_WORD = re.compile(r" ?(?:года|г\.?)")
_BEFORE_CLOCK = re.compile(r"t|,? (?:(?:at|в|um|@|[-–]) )?|")
_AFTERNOON = re.compile(r"(\d\d?)(?:[:.]\d\d)?-(\d\d?)(?:[:.]\d\d)? ?p\.? ?m\.?")
_RANGE = re.compile(r" ?[–—] ?| (?:-|to|до|по|bis) |\.\.")


class Clock(NamedTuple):
    """A time of day up to 24:00, with its UTC offset if the text gave one."""

    elapsed: timedelta
    zone: timezone | None = None

    def on(self, day: date) -> datetime:
        """Return the datetime for this time on the given day."""
        return datetime.combine(day, time(), self.zone) + self.elapsed


class Written(NamedTuple):
    """A parsed cell: its date under each valid date order (empty for a time alone), and its time, if any.

    `usual` is the order implied by the cell's format. If it is None, the other dates in the table determine the order.
    """

    dates: Mapping[Order, date]
    clock: Clock | None
    usual: Order | None = None


class AmbiguousDateError(ValueError):
    """Raised when the table's dates do not determine whether the day or the month comes first."""


class DateOrder:
    """The order of day, month and year in one table, either given by the user or inferred from all of the table's dates."""

    def __init__(self, stated: Order | None = None, possible: Iterable[Order] = ORDERS) -> None:
        self._stated = stated
        self._possible = set(possible)
        self._seen: set[Order] = set()
        self._undecided = False

    def learn(self, written: Written) -> None:
        """Narrow the possible date orders to those in which this cell is a valid date."""
        if written.usual is not None:
            self._seen.add(written.usual)
        elif written.dates:
            self._undecided = True
            self._possible &= written.dates.keys()

    def assume(self, order: Order) -> None:
        """Narrow the possible orders to `order`, unless a date has ruled it out."""
        if order in self._possible:
            self._possible = {order}

    @property
    def possible(self) -> list[Order]:
        """The orders that no date has ruled out."""
        return sorted(self._possible)

    @property
    def name(self) -> str:
        """The date order in use, or an empty string if it is unknown or irrelevant."""
        orders = self._possible if self._undecided else self._seen - {"ymd"}
        return self._stated or (next(iter(orders)) if len(orders) == 1 else "")

    def date_of(self, written: Written) -> date | None:
        """Return the cell's date in the table's date order, or None if it has no valid date in that order. Raises `AmbiguousDateError`."""
        if self._stated is not None or written.usual is not None:
            return written.dates.get(self._stated or written.usual or "ymd")
        if not self._possible and written.dates:  # The table mixes day-first and month-first dates.
            if written.dates.get("dmy") != written.dates.get("mdy"):
                raise AmbiguousDateError
            return next(iter(written.dates.values()))
        candidates = {day for order, day in written.dates.items() if order in self._possible}
        if len(candidates) > 1:
            raise AmbiguousDateError
        return next(iter(candidates), None)


def parse(text: str, created: str = "") -> Written | None:
    """Parse a date, a time or both. Return None if the format is unknown. `created` is used to infer the year of a date that
    has a weekday but no year.
    """
    if len(text) > _LONGEST:
        return None
    text = " ".join(text.lower().split())
    return _parse(text, "") or (_parse(text, created.partition(" ")[0][:_LONGEST]) if created else None)


def split_range(text: str) -> tuple[str, str] | None:
    """Split a range such as "9:00-11:00" or "02.01.2031 – 08.01.2031" into its two ends. Return None if the text is not a range."""
    text = re.sub(r"^(?:from|с|von) ", "", text[:_LONGEST].lower())
    parts = _RANGE.split(text)
    if len(parts) == 1:
        parts = text.split("-")
    if len(parts) != 2:
        return None
    first, last = map(str.strip, parts)
    hours = _AFTERNOON.fullmatch(f"{first}-{last}")
    if hours and int(hours[1]) % 12 <= int(hours[2]) % 12 and int(hours[1]) <= 12:
        first += " pm"  # In "2-4 PM", the PM applies to both ends.
    return first, last


@lru_cache(maxsize=4096)
def _parse(text: str, created: str) -> Written | None:
    if (clock := _clock(text, alone=True)) is not None:
        return Written({}, clock)
    text = _in_usual_sequence(text)
    weekday, text = _weekday(text)
    parsed = _numeric(text) or _in_words(text) or _yearless(text, weekday, created)
    if parsed is None:
        return None
    dates, usual, rest = parsed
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
    if match := _COMPACT.fullmatch(text):
        clock = f"t{match[4]}:{match[5]}:{match[6] or '00'}{match[7] or ''}" if match[4] else ""
        return f"{match[1]}-{match[2]}-{match[3]}{clock}"
    if match := _CLOCK_INSIDE.fullmatch(text):
        return f"{match[1]} {match[3]} {match[2]}"
    if match := _CLOCK_FIRST.fullmatch(text):
        return f"{match[2]} {match[1]}"
    return text


# (The date under each valid order, the order implied by the format, the remaining text.)
_Dates = tuple[dict[Order, date], Order | None, str]


def _numeric(text: str) -> _Dates | None:
    match = _NUMERIC.match(text)
    if match is None:
        return None
    first, mark, second, third = match.groups()
    rest = text[match.end() :]
    if len(first) == 4:
        return (_certain(_date(first, second, third)), "ymd", rest) if len(third) <= 2 else None
    readings: dict[Order, date | None] = {
        "dmy": _date(third, second, first),
        "mdy": _date(third, first, second),
    }
    # Try year-first only if that gives a later year: 26-12-01 may be in 2026, but 14-12-26 is not in 2014.
    if mark == "-" and len(third) == 2 and first > third:
        readings["ymd"] = _date(first, second, third)
    dates = {order: day for order, day in readings.items() if day is not None}
    return dates, "dmy" if mark == "." else None, rest


def _in_words(text: str) -> _Dates | None:
    for pattern in _IN_WORDS:
        if (match := pattern.match(text)) and (month := _names("months").get(match["month"])):
            return _certain(_date(match["year"], str(month), match["day"])), "ymd", text[match.end() :]
    return None


def _yearless(text: str, weekday: int | None, created: str) -> _Dates | None:
    match, created_dates = _YEARLESS.match(text), _numeric(created)
    if match is None or weekday is None or created_dates is None:
        return None
    dates: dict[Order, date] = {}
    for order, since in created_dates[0].items():
        month, day = (match[2], match[1]) if order == "dmy" else (match[1], match[2])
        for year in range(since.year - 1, since.year + 5):
            on = _date(str(year), month, day)
            if on and on.weekday() == weekday and -_MADE_AFTER <= on - since <= _MADE_BEFORE:
                dates[order] = on
    return dates, "mdy", text[match.end() :]


def _certain(day: date | None) -> dict[Order, date]:
    return {} if day is None else dict.fromkeys(ORDERS, day)


def _date(year: str, month: str, day: str) -> date | None:
    with suppress(ValueError):
        if len(year) > 1:
            return date(int(year) + (_CENTURY if len(year) == 2 else 0), int(month), int(day))
    return None


def _weekday(text: str) -> tuple[int | None, str]:
    """Parse a leading weekday name. Return its number (or None) and the remaining text."""
    match = _WORD.match(text)
    weekday = _names("days").get(match[1]) if match else None
    return (weekday, text[match.end() :]) if match and weekday is not None else (None, text)


def _clock(text: str, *, alone: bool = False, iso: bool = False) -> Clock | None:
    match = _CLOCK.fullmatch(text)
    # On its own, 03.02.31 is a date, not a time with seconds.
    if match is None or (alone and match["second"] and match["mark"] != ":"):
        return None
    hour, minute, second = (int(match[group] or 0) for group in ("hour", "minute", "second"))
    if match["half"]:
        if not 1 <= hour <= 12 or match["mark"] == "-":  # "9-11 am" is a time range, not 9:11 am.
            return None
        hour = hour % 12 + 12 * (match["half"] == "p")
    fraction = float((match["fraction"] or "0").replace(",", "."))
    elapsed = timedelta(hours=hour, minutes=minute, seconds=second + fraction)
    if minute >= 60 or second >= 60 or elapsed > timedelta(days=1):
        return None
    if not match["sign"]:
        return Clock(elapsed, timezone(timedelta(hours=_ZONES[match["zone"]])) if match["zone"] else None)
    offset = timedelta(hours=int(match["hours"]), minutes=int(match["minutes"] or 0))
    west = match["sign"] != "+"
    if offset > timedelta(hours=14) or _ZONES.get(match["zone"]):
        return None
    # In "9-11" and "09:00-11:00", the dash marks a range, not a negative UTC offset.
    is_range = alone or match["mark"] != ":" or (offset > elapsed and not iso and not match["second"])
    if west and is_range and not match["zone"]:
        return None
    return Clock(elapsed, timezone(-offset if west else offset))


@cache
def _names(kind: Literal["months", "days"]) -> dict[str, int]:
    """Return a map from month or weekday names and abbreviations to their numbers. Months start at 1 and weekdays at 0."""
    names = {"mrz": 3} if kind == "months" else {"tues": 1, "thur": 3, "thurs": 3}
    for language in ("en", "en_GB", "ru", "de", "de_AT"):
        for widths in getattr(Locale.parse(language), kind).values():
            for width in ("wide", "abbreviated"):
                for number, name in widths[width].items():
                    names[name.lower().rstrip(".")] = names[name.lower().rstrip(".")[:3]] = number
    return names
