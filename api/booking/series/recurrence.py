"""Parses the subset of RFC 5545 recurrence rules that bookings need, and expands rules into dates.

Supported are `FREQ=DAILY` and `WEEKLY` with `BYDAY`, and `MONTHLY` with `BYMONTHDAY` or with numbered weekdays in `BYDAY`
(`2TU` is the second Tuesday, `-1FR` the last Friday). Each accepts `INTERVAL` and must end with `COUNT` or `UNTIL`. Any other
part is rejected with an error that names it.

Dates and times are local to the space, so a series at 09:00 stays at 09:00 across clock changes. As the RFC requires (3.3.5,
3.3.10): weeks begin on Monday, a month without the given day is skipped, an ambiguous time means its first occurrence, and a
day on which the time does not exist is skipped and not counted.
"""

import re
from calendar import monthrange
from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, date, datetime, time
from itertools import count, takewhile
from typing import NamedTuple

from dateutil.rrule import DAILY, MONTHLY, WEEKLY, weekday

from deskraft.api.core.local_time import FIRST_YEAR, LAST_YEAR, cell_of_local, zone_of
from deskraft.api.core.problems import ApiError, body_error
from deskraft.statemachine.limits import MAX_SERIES_BOOKINGS
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space

MAX_INTERVAL = 52
MAX_RULE_CHARACTERS = 200
# Limit on days skipped because the local time does not exist. No real time zone reaches it.
MAX_PASSED_OVER = 60
_DAYS = ("MO", "TU", "WE", "TH", "FR", "SA", "SU")
_FREQUENCIES = {"DAILY": DAILY, "WEEKLY": WEEKLY, "MONTHLY": MONTHLY}
_PARTS = ("FREQ", "INTERVAL", "BYDAY", "BYMONTHDAY", "COUNT", "UNTIL", "WKST")


class Rule(NamedTuple):
    """A parsed recurrence rule. Exactly one of `times`, `until_day` and `until_instant` is set. If `days` and `month_days` are
    both empty, the first date determines the pattern.
    """

    frequency: int  # A `dateutil` frequency constant.
    interval: int
    days: tuple[weekday, ...]
    month_days: tuple[int, ...]
    times: int | None
    until_day: date | None
    until_instant: datetime | None


class Occurrences(NamedTuple):
    """The expansion of a recurrence rule: the start cells, and the days skipped because the local time does not exist."""

    cells: tuple[int, ...]
    passed_over: tuple[date, ...]


def parse_rule(text: str) -> Rule:
    """Parse an RRULE string. Raises an `ApiError` that names the invalid or unsupported part."""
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
    """Parse a BYDAY value. If `numbered` is true (monthly rules), each weekday needs an ordinal, as in 2TU."""
    names = text.split(",")
    pattern = r"([+-]?[1-5])(\w\w)" if numbered else r"()(\w\w)"
    matches = [re.fullmatch(pattern, name, re.ASCII) for name in names]
    days = [
        weekday(_DAYS.index(match[2]), int(match[1] or 0) or None)
        for match in matches
        if match and match[2] in _DAYS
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
    """Expand the rule into the start cells of its bookings, beginning on `first`. The date `first` must match the rule."""
    if not _fits(rule, first):
        raise _bad(f"the first day, {first}, is not one of BYDAY or BYMONTHDAY")
    found = _expand(rule, space, _walk(rule, first, 1), at, "/rrule")
    end = rule.until_day or rule.until_instant
    if len(found.cells) < (rule.times or 0) or (end is not None and end.year > LAST_YEAR):
        raise _bad(f"must not extend beyond the year {LAST_YEAR}")
    return found


def continuation(rule: Rule, space: Space, last: date, at: time, until: date, now_cell: int) -> Occurrences:
    """Expand the rule into the starts after its date `last` and after `now_cell`, up to the date `until`."""
    today = datetime.fromtimestamp(now_cell * CELL_SECONDS, zone_of(space.timezone))
    later = takewhile(lambda day: day <= until, _walk(rule, last, 1))
    days = (day for day in later if day > last and (day, at) > (today.date(), today.time()))
    return _expand(rule._replace(times=None, until_day=until, until_instant=None), space, days, at, "/until")


def _walk(rule: Rule, anchor: date, step: int) -> Iterator[date]:
    """Yield the rule's dates from `anchor` on, backwards if `step` is -1. The walk ends in the first period outside the supported years."""
    if rule.frequency == WEEKLY and not rule.days:
        rule = rule._replace(days=(weekday(anchor.weekday()),))
    if rule.frequency == MONTHLY and not (rule.days or rule.month_days):
        rule = rule._replace(month_days=(anchor.day,))
    for periods in count(0, step * rule.interval):
        if rule.frequency == MONTHLY:
            year, month = divmod(anchor.year * 12 + anchor.month - 1 + periods, 12)
            first, length = date(year, month + 1, 1).toordinal(), monthrange(year, month + 1)[1]
        else:
            length = 7 if rule.frequency == WEEKLY else 1
            first = anchor.toordinal() - anchor.weekday() % length + periods * length
        days = [date.fromordinal(day) for day in range(first, first + length)[::step]]
        yield from (day for day in days if (day - anchor).days * step >= 0 and _fits(rule, day))
        if not FIRST_YEAR <= days[0].year <= LAST_YEAR:
            return


def shifted(rule: Rule, old: date, new: date, days: Sequence[int]) -> tuple[Rule, tuple[int, ...]]:
    """Move a rule so that its date `old` falls on `new`. Return the new rule, and where each of the ordinal `days` falls; 0 stays 0.

    All days of the rule move alike, so Tuesday and Thursday become Wednesday and Friday. A rule for every working day keeps its days.
    """
    turn = new.weekday() - old.weekday()
    if rule.frequency == MONTHLY and not _fits(rule, new):
        moved = _shifted_in_month(rule, old, new)
    elif rule.frequency == MONTHLY or (len(rule.days) >= 5 and _fits(rule, new)):
        moved = rule
    else:
        moved = rule._replace(days=tuple(weekday((day.weekday + turn) % 7) for day in rule.days))
    known, new_days = [day for day in days if day], {}
    for step, end in ((1, max(known)), (-1, min(known))):
        for before, after in zip(_walk(rule, old, step), _walk(moved, new, step), strict=False):
            if (before.toordinal() - end) * step > 0:
                break
            new_days[before.toordinal()] = after.toordinal()
    result = tuple(day and new_days.get(day, day + (new - old).days) for day in days)
    if date.fromordinal(max(result)).year > LAST_YEAR:
        raise _bad(f"must not move the series beyond the year {LAST_YEAR}", "/date")
    return moved, result


def _shifted_in_month(rule: Rule, old: date, new: date) -> Rule:
    """Return a monthly rule with its days moved as `old` moves to `new`. A day counted from the month's end stays so if it can."""
    days_left = monthrange(new.year, new.month)[1] - new.day
    if len(rule.days) == 1:
        is_last = days_left < 7 and ((rule.days[0].n or 0) < 0 or new.day > 28)
        return rule._replace(days=(weekday(new.weekday(), -1 if is_last else (new.day + 6) // 7),))
    if len(rule.month_days) == 1:
        return rule._replace(month_days=(-1 if new.day == 31 else new.day,))
    turn, later = new.weekday() - old.weekday(), new.day - old.day
    days = tuple(weekday((day.weekday + turn) % 7, day.n) for day in rule.days)
    moved = rule._replace(days=days, month_days=tuple(day + later for day in rule.month_days))
    if not _fits(moved, new) or not all(day == -1 or 0 < day <= 31 for day in moved.month_days):
        raise _bad("does not fit a rule with several days in a month; move the dates singly", "/date")
    return moved


def text_of(rule: Rule, until: date) -> str:
    """Return the rule as an RRULE string that ends on the date `until`."""
    parts = {
        "FREQ": next(name for name, frequency in _FREQUENCIES.items() if frequency == rule.frequency),
        "INTERVAL": rule.interval if rule.interval > 1 else "",
        "BYDAY": ",".join(f"{day.n or ''}{_DAYS[day.weekday]}" for day in rule.days),
        "BYMONTHDAY": ",".join(map(str, sorted(rule.month_days))),
        "UNTIL": f"{until:%Y%m%d}",
    }
    return ";".join(f"{name}={value}" for name, value in parts.items() if value)


def _expand(rule: Rule, space: Space, days: Iterable[date], at: time, pointer: str) -> Occurrences:
    cells: list[int] = []
    passed_over: list[date] = []
    for day in days:
        if rule.until_day is not None and day > rule.until_day:
            break
        if day.year > LAST_YEAR:
            break
        cell = cell_on(space, day, at)
        if cell is None:
            passed_over.append(day)
            if len(passed_over) > MAX_PASSED_OVER:
                raise _bad("includes too many days on which that time does not exist", pointer)
            continue
        if rule.until_instant is not None and cell * CELL_SECONDS > rule.until_instant.timestamp():
            break
        if len(cells) == MAX_SERIES_BOOKINGS:
            raise _bad(f"includes more than {MAX_SERIES_BOOKINGS} days", pointer)
        cells.append(cell)
        if len(cells) == rule.times:
            break
    return Occurrences(tuple(cells), tuple(passed_over))


def _fits(rule: Rule, day: date) -> bool:
    """Return whether the date matches the rule's BYDAY or BYMONTHDAY."""
    # The day counted from the end of the month; -1 is the last day.
    from_end = day.day - monthrange(day.year, day.month)[1] - 1
    if rule.month_days:
        return day.day in rule.month_days or from_end in rule.month_days
    numbers = (None, (day.day + 6) // 7, from_end // 7)
    return not rule.days or any(
        rule_day.weekday == day.weekday() and rule_day.n in numbers for rule_day in rule.days
    )


def cell_on(space: Space, day: date, at: time) -> int | None:
    """Return the cell that starts at this local date and time: the earlier cell if the time is ambiguous, or None if a clock
    change skips it.
    """
    try:
        return cell_of_local(space, day, at)
    except ApiError as refusal:
        if refusal.code == "nonexistent-time":
            return None
        if refusal.code != "ambiguous-time":
            raise
    # The default fold=0 selects the first occurrence of an ambiguous time.
    earlier = datetime.combine(day, at, zone_of(space.timezone))
    return int(earlier.timestamp()) // CELL_SECONDS


def _until(text: str) -> tuple[date | None, datetime | None]:
    try:
        if re.fullmatch(r"\d{8}", text):
            return datetime.strptime(text, "%Y%m%d").replace(tzinfo=UTC).date(), None
        if re.fullmatch(r"\d{8}T\d{6}Z", text):
            return None, datetime.strptime(text, "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC)
    except ValueError:
        pass  # The date does not exist. Fall through to the general error below.
    raise _bad("UNTIL must be a date such as 20261231, or an instant in UTC such as 20261231T080000Z")


def _number(text: str, name: str, most: int) -> int:
    if not (text.isascii() and text.isdigit() and len(text) <= 4 and 1 <= int(text) <= most):
        raise _bad(f"{name} must be a whole number from 1 to {most}")
    return int(text)


def _bad(detail: str, pointer: str = "/rrule") -> ApiError:
    return body_error(pointer, detail)
