"""The subset of RFC 5545 recurrence rules that bookings need, and their expansion into dates.

`FREQ=DAILY` and `WEEKLY` with `BYDAY`, `MONTHLY` with numbered weekdays in `BYDAY` (`2TU`: the second Tuesday, `-1FR`: the last Friday) or with
`BYMONTHDAY`; each with `INTERVAL`, and an end by `COUNT` or `UNTIL`. Anything else is refused by name.

Days are those of the space's calendar and the time is that of its clocks, so a series at nine stays at nine when the clocks change. As the RFC
asks (3.3.5, 3.3.10): weeks begin on Monday, a month without such a day is skipped, a time that a day shows twice is the first of the two,
and a day on which the clocks jump over the time is skipped and not counted.

`dateutil` finds the days. What ends a rule is decided here, as `dateutil` would count the days that are skipped.
"""

from __future__ import annotations

import re
from calendar import monthrange
from datetime import UTC, date, datetime, time
from typing import NamedTuple

from dateutil.rrule import DAILY, MO, MONTHLY, WEEKLY, rrule, weekday

from deskraft.api.core.local_time import LAST_YEAR, cell_of_local, zone_of
from deskraft.api.core.problems import ApiError
from deskraft.statemachine.limits import MAX_SERIES_BOOKINGS
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space

MAX_INTERVAL = 52
MAX_RULE_CHARACTERS = 200
MAX_PASSED_OVER = 60  # days without that time; no zone has so many
_DAYS = ("MO", "TU", "WE", "TH", "FR", "SA", "SU")
_FREQUENCIES = {"DAILY": DAILY, "WEEKLY": WEEKLY, "MONTHLY": MONTHLY}
_PARTS = ("FREQ", "INTERVAL", "BYDAY", "BYMONTHDAY", "COUNT", "UNTIL", "WKST")


class Rule(NamedTuple):
    """A rule. Exactly one of `times` and the two ends is set. Without days of either kind they follow from the first one."""

    frequency: int  # of dateutil
    interval: int
    days: tuple[weekday, ...]
    month_days: tuple[int, ...]
    times: int | None
    until_day: date | None
    until_instant: datetime | None


class Occurrences(NamedTuple):
    """The expansion of a recurrence rule: start cells, and the days on which that time does not exist."""

    cells: tuple[int, ...]
    passed_over: tuple[date, ...]


def parse_rule(text: str) -> Rule:
    """A rule from its text. Raises `ApiError` that says which part is not understood."""
    parts: dict[str, str] = {}
    for chunk in text.upper().removeprefix("RRULE:").split(";"):
        name, _, value = chunk.partition("=")
        if not value or name in parts:
            raise _bad(f"{chunk[:40]!r} is not a valid rule part, or is listed twice")
        parts[name] = value
    unknown = [name for name in parts if name not in _PARTS]
    if unknown:
        raise _bad(f"{unknown[0][:40]} is not supported")
    frequency = parts.get("FREQ", "")
    if frequency not in _FREQUENCIES or parts.get("WKST", "MO") != "MO":
        raise _bad("must be FREQ=DAILY, WEEKLY or MONTHLY, with weeks that begin on Monday")
    if ("COUNT" in parts) == ("UNTIL" in parts):
        raise _bad("must have exactly one of COUNT and UNTIL")
    until_day, until_instant = _until(parts["UNTIL"]) if "UNTIL" in parts else (None, None)
    return Rule(
        _FREQUENCIES[frequency],
        _number(parts.get("INTERVAL", "1"), "INTERVAL", MAX_INTERVAL),
        _days(parts["BYDAY"], numbered=frequency == "MONTHLY") if "BYDAY" in parts else (),
        _month_days(parts) if "BYMONTHDAY" in parts else (),
        _number(parts["COUNT"], "COUNT", MAX_SERIES_BOOKINGS) if "COUNT" in parts else None,
        until_day,
        until_instant,
    )


def _days(text: str, *, numbered: bool) -> tuple[weekday, ...]:
    """Weekdays; of a month each has its number in it."""
    names = text.split(",")
    pattern = r"([+-]?[1-5])(\w\w)" if numbered else r"()(\w\w)"
    found = [re.fullmatch(pattern, name, re.ASCII) for name in names]
    days = [
        weekday(_DAYS.index(each[2]), int(each[1] or 0) or None)
        for each in found
        if each and each[2] in _DAYS
    ]
    if len(days) != len(names) or len(set(days)) != len(days):
        example = "numbered days such as 2TU or -1FR" if numbered else "days such as MO,WE"
        raise _bad(f"BYDAY must list {example}")
    return tuple(days)


def _month_days(parts: dict[str, str]) -> tuple[int, ...]:
    if parts["FREQ"] != "MONTHLY" or "BYDAY" in parts:
        raise _bad("BYMONTHDAY is for FREQ=MONTHLY, without BYDAY")
    names = parts["BYMONTHDAY"].split(",")
    days = {int(name) for name in names if re.fullmatch(r"-1|[1-9]|[12]\d|3[01]", name, re.ASCII)}
    if len(days) != len(names):
        raise _bad("BYMONTHDAY must list days from 1 to 31, or -1 for the last")
    return tuple(days)


def occurrences(rule: Rule, space: Space, first: date, at: time) -> Occurrences:
    """The cells at which the rule's bookings begin, from `first` on, which must be one of its days."""
    if not _fits(rule, first):
        raise _bad(f"the first day, {first}, is not one of BYDAY or BYMONTHDAY")
    cells: list[int] = []
    passed_over: list[date] = []
    begin = datetime.combine(first, time())
    days = rrule(
        rule.frequency,
        begin,
        rule.interval,
        wkst=MO,
        byweekday=rule.days or None,
        bymonthday=rule.month_days or None,
    )
    for midnight in days:
        day = midnight.date()
        if rule.until_day is not None and day > rule.until_day:
            break
        if day.year > LAST_YEAR:
            raise _bad(f"must not extend beyond the year {LAST_YEAR}")
        cell = cell_on(space, day, at)
        if cell is None:
            passed_over.append(day)
            if len(passed_over) > MAX_PASSED_OVER:
                raise _bad("includes too many days on which that time does not exist")
            continue
        if rule.until_instant is not None and cell * CELL_SECONDS > rule.until_instant.timestamp():
            break
        if len(cells) == MAX_SERIES_BOOKINGS:
            raise _bad(f"includes more than {MAX_SERIES_BOOKINGS} days")
        cells.append(cell)
        if len(cells) == rule.times:
            break
    return Occurrences(tuple(cells), tuple(passed_over))


def _fits(rule: Rule, day: date) -> bool:
    """Whether a day is one of the rule's. Not left to `dateutil`: when a rule has no day at all, it searches for seconds, up to the year 9999."""
    from_end = day.day - monthrange(day.year, day.month)[1] - 1  # -1: the last of the month
    if rule.month_days:
        return day.day in rule.month_days or from_end in rule.month_days
    numbers = (None, (day.day + 6) // 7, from_end // 7)
    return not rule.days or any(each.weekday == day.weekday() and each.n in numbers for each in rule.days)


def cell_on(space: Space, day: date, at: time) -> int | None:
    """The first cell that begins when the clocks show that day and time; None when they never do."""
    try:
        return cell_of_local(space, day, at)
    except ApiError as refusal:
        if refusal.code == "nonexistent-time":
            return None
        if refusal.code != "ambiguous-time":
            raise
    earlier = datetime.combine(day, at, zone_of(space.timezone))  # fold 0: the first of two
    return int(earlier.timestamp()) // CELL_SECONDS


def _until(text: str) -> tuple[date | None, datetime | None]:
    try:
        if re.fullmatch(r"\d{8}", text):
            return datetime.strptime(text, "%Y%m%d").replace(tzinfo=UTC).date(), None
        if re.fullmatch(r"\d{8}T\d{6}Z", text):
            return None, datetime.strptime(text, "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC)
    except ValueError:
        pass  # no such day: reported below like any other invalid date
    raise _bad("UNTIL must be a date such as 20261231, or an instant in UTC such as 20261231T080000Z")


def _number(text: str, name: str, most: int) -> int:
    if not (text.isascii() and text.isdigit() and len(text) <= 4 and 1 <= int(text) <= most):
        raise _bad(f"{name} must be a whole number from 1 to {most}")
    return int(text)


def _bad(detail: str) -> ApiError:
    return ApiError("invalid-body", errors=[("/rrule", detail)])
