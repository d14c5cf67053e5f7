"""Parses dates and times of day from user input. Ambiguous input is rejected."""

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
    """Parse a time such as `9`, `9:00`, `10.00` or `6pm`, up to `24:00`, into minutes after midnight. Return None if it is invalid."""
    match = _CLOCK.fullmatch(text.strip())
    if match is None:
        return None
    hour = int(match[1])
    if match[3]:
        if not 1 <= hour <= 12:
            return None
        hour = hour % 12 + (12 if match[3].lower() == "p" else 0)
    minutes = hour * 60 + int(match[2] or 0)
    return minutes if minutes <= DAY_MINUTES else None


def parse_clock_range(text: str) -> tuple[int, int] | None:
    """Parse a range such as `19:00-21:00` or `9-17` into minutes after midnight, or return None. The end may be earlier than the start."""
    match = _RANGE.fullmatch(text)
    if match is None:
        return None
    first, last = parse_clock(match[1]), parse_clock(match[2])
    if first is None or last is None:
        return None
    # `1-5pm` starts at 1 pm, not at 01:00.
    if "p" in match[2].lower() and "m" not in match[1].lower() and first + 12 * 60 < last:
        first += 12 * 60
    return first, last


def format_clock(minutes: int) -> str:
    """Format minutes after midnight in the API's time format, such as `09:00`."""
    return f"{minutes // 60:02}:{minutes % 60:02}"


def parse_day(text: str, today: date) -> date | None:
    """Parse `2030-12-02`, `02.12.2030`, `today`, `tomorrow` or a weekday, in English or Russian. Return None if it is invalid.

    A weekday means its next occurrence, which may be today.
    """
    word = text.strip().casefold()
    if word in _DAYS_AHEAD:
        return today + timedelta(days=_DAYS_AHEAD[word])
    if word in _WEEKDAYS:
        return today + timedelta(days=(_WEEKDAYS[word] - today.weekday()) % 7)
    match = _YEAR_FIRST.fullmatch(word) or _DAY_FIRST.fullmatch(word)
    try:
        return None if match is None else date(int(match["year"]), int(match["month"]), int(match["day"]))
    except ValueError:
        return None


def is_relative(text: str) -> bool:
    """Return whether the text names a day relative to today, such as `tomorrow` or a weekday."""
    word = text.strip().casefold()
    return word in _DAYS_AHEAD or word in _WEEKDAYS
