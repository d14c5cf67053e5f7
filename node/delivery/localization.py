"""Formats times and durations in Russian and English, with CLDR words, plurals and forms from Babel.

No locale of the machine has a part in it: members may have different ones, and a mail must not change its language with the node
that leads. The order within a date is fixed here, as the CLDR changes it now and then.

A time is always printed with its zone and its offset: the recipient may be in another zone than the desk.
"""

from __future__ import annotations

from datetime import date, datetime
from functools import lru_cache
from typing import Literal
from zoneinfo import ZoneInfo

from babel.dates import format_date, get_day_names, get_timezone_location
from babel.units import format_unit

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import CELL_MS, CELL_SECONDS

Language = Literal["ru", "en"]

_DATE = {"en": "d MMMM y", "ru": "d MMMM y 'г.'"}


def length(language: Language, minutes: int) -> str:
    """Format a duration: `2 hours 30 minutes`, `2 часа 30 минут`."""
    hours, minutes = divmod(max(0, minutes), 60)
    days, hours = divmod(hours, 24)
    parts = [
        format_unit(count, f"duration-{unit}", locale=language)
        for count, unit in ((days, "day"), (hours, "hour"), (minutes, "minute"))
        if count
    ]
    return " ".join(parts) or format_unit(0, "duration-minute", locale=language)


def from_now(language: Language, minutes: int) -> str:
    """When something will be: `in 21 minutes`, `через 21 минуту`."""
    text = length(language, minutes)
    # "Через" asks for the accusative, and of these words only the minute has one of its own.
    return f"in {text}" if language == "en" else f"через {text}".replace("минута", "минуту")


def when(language: Language, booking: Booking, zone_name: str) -> str:
    """The time of a booking in full."""
    return span(language, booking.start_cell * CELL_MS, booking.end_cell * CELL_MS, zone_name)


def span(language: Language, start_ms: int, end_ms: int, zone_name: str) -> str:
    """From one moment to another, such as `Monday, 2 December 2030, 10:00–12:00 (Moscow, UTC+3)`.

    A day is named once unless the end is on another; the offset stands with each end when the clocks change in between.
    """
    start, end = _local(start_ms, zone_name), _local(end_ms, zone_name)
    one_offset = start.utcoffset() == end.utcoffset()
    first, last, dash = f"{start:%H:%M}", f"{end:%H:%M}", "–"
    if not one_offset:
        first, last, dash = f"{first} {_offset(start)}", f"{last} {_offset(end)}", " – "
    if start.date() == end.date():
        text = f"{_day(language, start)}, {first}{dash}{last}"
    else:
        text = f"{_day(language, start)}, {first} – {_day(language, end)}, {last}"
    city = get_timezone_location(_zone(zone_name), locale=language, return_city=True)
    return f"{text} ({city}, {_offset(start)})" if one_offset else f"{text} ({city})"


def when_short(language: Language, booking: Booking, zone_name: str) -> str:
    """The start of a booking for a subject line: `2 December 2030, 10:00 (UTC+3)`."""
    start = _local(booking.start_cell * CELL_MS, zone_name)
    return f"{_date(language, start)}, {start:%H:%M} ({_offset(start)})"


def minutes_of(booking: Booking) -> int:
    """The duration of a booking."""
    return (booking.end_cell - booking.start_cell) * CELL_SECONDS // 60


def dates(language: Language, first: date, last: date) -> str:
    """One date or a range of them, in full."""
    return _day(language, first) if first == last else f"{_day(language, first)} – {_day(language, last)}"


def weekdays(language: Language, bits: int) -> str:
    """The names of weekdays; bit 0 is Monday."""
    names = get_day_names("wide", "stand-alone", language)
    return ", ".join(names[day] for day in sorted(names) if bits >> day & 1)


def _day(language: Language, at: date) -> str:
    return format_date(at, f"EEEE, {_DATE[language]}", language)


def _date(language: Language, at: datetime) -> str:
    return format_date(at, _DATE[language], language)


def _offset(at: datetime) -> str:
    """`UTC+3`, `UTC−5:30`; offsets of this century are whole minutes."""
    sign, hours, minutes = at.isoformat()[-6], at.isoformat()[-5:-3], at.isoformat()[-2:]
    return f"UTC{'−' if sign == '-' else sign}{int(hours)}" + (f":{minutes}" if int(minutes) else "")


def _local(instant_ms: int, zone_name: str) -> datetime:
    return datetime.fromtimestamp(instant_ms // 1000, _zone(zone_name))


@lru_cache(maxsize=512)
def _zone(name: str) -> ZoneInfo:
    return ZoneInfo(name)
