"""Formats times and durations in Russian and English, with CLDR words, plurals and forms from Babel.

The machine's locale is never used: members may have different locales, and an email's language must not depend on which node is
the leader. Date patterns are fixed here, because they change between CLDR releases.

A time is always printed with its zone and offset, because the recipient may be in a different zone than the desk.
"""

from datetime import UTC, date, datetime, time
from typing import Literal, NamedTuple

from babel.dates import format_date, get_day_names, get_timezone_location
from babel.units import format_unit

from deskraft.node.time_zones import zone_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import CELL_MS, CELL_SECONDS
from deskraft.statemachine.state import State

Language = Literal["ru", "en"]

_DATE = {"en": "d MMMM y", "ru": "d MMMM y 'г.'"}


class Reader(NamedTuple):
    """How a recipient reads: the language, and whether times are written with AM and PM."""

    language: Language
    twelve_hours: bool = False


def reader_of(state: State, language: Language, user_id: str) -> Reader:
    """Return the reader with this language and the user's clock."""
    choices = state.accounts.choices.get(user_id)
    if choices is None:
        return Reader(language)
    if language == "ru":
        # Russian texts have the 24-hour clock whatever the browser's locale, as on the page.
        return Reader(language, twelve_hours=choices.time_format == "12")
    return Reader(language, twelve_hours=choices.twelve_hours)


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
    """Format a relative future time: `in 21 minutes`, `через 21 минуту`."""
    text = length(language, minutes)
    # "Через" takes the accusative case, and among these units only "минута" has a distinct accusative form.
    return f"in {text}" if language == "en" else f"через {text}".replace("минута", "минуту")


def when(reader: Reader, booking: Booking, zone_name: str) -> str:
    """Format a booking's full date and time range in the given time zone."""
    return span(reader, booking.start_cell * CELL_MS, booking.end_cell * CELL_MS, zone_name)


def span(reader: Reader, start_ms: int, end_ms: int, zone_name: str) -> str:
    """Format a time range, such as `Monday, 2 December 2030, 10:00–12:00 (Moscow, UTC+3)`.

    The date appears once unless the range ends on another day. If the UTC offset changes within the range, each end shows its own.
    """
    start = _local(start_ms, zone_name)
    end = _local(end_ms, zone_name)
    language = reader.language
    same_offset = start.utcoffset() == end.utcoffset()
    first = _clock(reader, start)
    last = _clock(reader, end)
    dash = "–"
    if not same_offset:
        first = f"{first} {_offset(start)}"
        last = f"{last} {_offset(end)}"
        dash = " – "
    if start.date() == end.date():
        text = f"{_full_day(language, start)}, {first}{dash}{last}"
    else:
        text = f"{_full_day(language, start)}, {first} – {_full_day(language, end)}, {last}"
    name = city(language, zone_name)
    return f"{text} ({name}, {_offset(start)})" if same_offset else f"{text} ({name})"


def city(language: Language, zone_name: str) -> str:
    """Return the city after which a time zone is named."""
    if zone_name == "UTC":
        return "UTC"
    return get_timezone_location(zone_of(zone_name), locale=language, return_city=True)


def hours(reader: Reader, booking: Booking, zone_name: str) -> str:
    """Format a booking's local times without their date: `10:00–12:00`."""
    ends = booking.start_cell, booking.end_cell
    return "–".join(_clock(reader, _local(cell * CELL_MS, zone_name)) for cell in ends)


def clock_range(reader: Reader, opens_minutes: int, closes_minutes: int) -> str:
    """Format two times of day, given in minutes after midnight: `10:00–16:00`."""
    times = (datetime.fromtimestamp(minutes * 60, UTC) for minutes in (opens_minutes, closes_minutes))
    return "–".join(_clock(reader, at) for at in times)


def when_short(reader: Reader, booking: Booking, zone_name: str) -> str:
    """Format a booking's start for a subject line: `2 December 2030, 10:00 (UTC+3)`."""
    start = _local(booking.start_cell * CELL_MS, zone_name)
    return f"{day(reader.language, start)}, {_clock(reader, start)} ({_offset(start)})"


def minutes_of(booking: Booking) -> int:
    """Return the booking's duration in minutes."""
    return (booking.end_cell - booking.start_cell) * CELL_SECONDS // 60


def dates(language: Language, first: date, last: date) -> str:
    """Format a date or an inclusive date range, with weekday names."""
    if first == last:
        return _full_day(language, first)
    return f"{_full_day(language, first)} – {_full_day(language, last)}"


def weekdays(language: Language, bits: int) -> str:
    """Format a weekday bitmask as a list of weekday names; bit 0 is Monday."""
    names = get_day_names("wide", "stand-alone", language)
    return ", ".join(names[number] for number in sorted(names) if bits >> number & 1)


def _full_day(language: Language, at: date) -> str:
    return format_date(at, f"EEEE, {_DATE[language]}", language)


def day(language: Language, at: date, *, with_year: bool = True) -> str:
    """Format a date without its weekday: `2 December 2030`."""
    return format_date(at, _DATE[language] if with_year else "d MMMM", language)


def time_of_day(reader: Reader, minutes: int) -> str:
    """Format a local time that is given in minutes after midnight: `10:00`."""
    return _clock(reader, time(*divmod(minutes, 60)))


def _clock(reader: Reader, at: datetime | time) -> str:
    if not reader.twelve_hours:
        return f"{at:%H:%M}"
    hour = at.hour % 12 or 12
    period = "AM" if at.hour < 12 else "PM"
    return f"{hour}:{at:%M} {period}"


def _offset(at: datetime) -> str:
    """Format the UTC offset, such as `UTC+3` or `UTC−5:30`. Offsets in this century are whole minutes."""
    sign = at.isoformat()[-6]
    hours = at.isoformat()[-5:-3]
    minutes = at.isoformat()[-2:]
    return f"UTC{'−' if sign == '-' else sign}{int(hours)}" + (f":{minutes}" if int(minutes) else "")


def _local(instant_ms: int, zone_name: str) -> datetime:
    return datetime.fromtimestamp(instant_ms // 1000, zone_of(zone_name))
