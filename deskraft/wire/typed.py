"""Dates and times of day as people type them. Text that could mean two things is not read."""

from __future__ import annotations

import re
from datetime import date, timedelta

DAY_MINUTES = 24 * 60

_CLOCK = re.compile(r"([0-9]{1,2})(?:[:.]([0-5][0-9]))? ?(?:([ap])\.?m\.?)?", re.IGNORECASE)
_RANGE = re.compile(r"([^-–—]+)[-–—]([^-–—]+)")
_YEAR_FIRST = re.compile(r"(?P<year>[0-9]{4})-(?P<month>[0-9]{1,2})-(?P<day>[0-9]{1,2})")
_DAY_FIRST = re.compile(r"(?P<day>[0-9]{1,2})\.(?P<month>[0-9]{1,2})\.(?P<year>[0-9]{4})")
_DAYS_AHEAD = {"today": 0, "tomorrow": 1, "сегодня": 0, "завтра": 1, "послезавтра": 2}
_WEEKDAYS = {
    name: number
    for number, names in enumerate(
        (
            "monday mon понедельник пн",
            "tuesday tue tues вторник вт",
            "wednesday wed среда среду ср",
            "thursday thu thur thurs четверг чт",
            "friday fri пятница пятницу пт",
            "saturday sat суббота субботу сб",
            "sunday sun воскресенье вс",
        )
    )
    for name in names.split()
}


def parse_clock(text: str) -> int | None:
    """Minutes after midnight of `9`, `9:00`, `10.00` or `6pm`, up to `24:00`."""
    found = _CLOCK.fullmatch(text.strip())
    if found is None:
        return None
    hour = int(found[1])
    if found[3]:
        if not 1 <= hour <= 12:
            return None
        hour = hour % 12 + (12 if found[3].lower() == "p" else 0)
    minutes = hour * 60 + int(found[2] or 0)
    return minutes if minutes <= DAY_MINUTES else None


def parse_clock_range(text: str) -> tuple[int, int] | None:
    """The two times of `19:00-21:00` or `9-17`. The second may be the earlier one."""
    found = _RANGE.fullmatch(text)
    if found is None:
        return None
    first, last = parse_clock(found[1]), parse_clock(found[2])
    if first is None or last is None:
        return None
    # `1-5pm` starts at 1 pm, not at 01:00.
    if "p" in found[2].lower() and "m" not in found[1].lower() and first + 12 * 60 < last:
        first += 12 * 60
    return first, last


def format_clock(minutes: int) -> str:
    """As the API writes it: `09:00`."""
    return f"{minutes // 60:02}:{minutes % 60:02}"


def parse_day(text: str, today: date) -> date | None:
    """`2030-12-02`, `02.12.2030`, `today`, `tomorrow`, or a weekday: the next one, which may be today. In English or Russian."""
    word = text.strip().casefold()
    if word in _DAYS_AHEAD:
        return today + timedelta(days=_DAYS_AHEAD[word])
    if word in _WEEKDAYS:
        return today + timedelta(days=(_WEEKDAYS[word] - today.weekday()) % 7)
    found = _YEAR_FIRST.fullmatch(word) or _DAY_FIRST.fullmatch(word)
    try:
        return None if found is None else date(int(found["year"]), int(found["month"]), int(found["day"]))
    except ValueError:
        return None


def is_relative(text: str) -> bool:
    """Whether the day that a text names depends on today's date."""
    word = text.strip().casefold()
    return word in _DAYS_AHEAD or word in _WEEKDAYS
