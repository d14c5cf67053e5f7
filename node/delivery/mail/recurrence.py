"""Describes the days of a series by one of the recurrence templates that Outlook imports (MS-OXCICAL, 2.1.3.2.2).

Outlook has no extra dates: each date must stand for one day of the rule, and must not pass its neighbours. So the days are
assigned anew for each message. A date on a day of the rule stands for that day, and any other date for a free day of the rule
next to it. If there is no such day, a weekly rule on all the weekdays in use replaces the series' own rule.

Every unused day of the rule takes a line of the message. So a date that is more than `MAX_DISTANCE` days of the rule from the middle
date stands for the next day after its neighbour, and the message's size does not depend on how far away that date is.
"""

import re
from bisect import bisect_left
from collections.abc import Iterable, Sequence
from datetime import date, datetime, time
from typing import NamedTuple

from dateutil.relativedelta import relativedelta
from dateutil.rrule import rrulestr, weekday

# In a series' email, a date this many days of the rule from the middle date can still stand for its own day.
MAX_DISTANCE = 200
_PERIOD_DAYS = {"DAILY": 1, "WEEKLY": 7, "MONTHLY": 31}
_SHORTEST_MONTH = 28


class Recurrence(NamedTuple):
    """A rule without an end, the day of the rule that each date stands for, and the days between them that must be excluded."""

    rule: str
    days: list[date]
    excluded: list[date]


def recurrence_of(rule: str, anchor: date, days: Sequence[date]) -> Recurrence:
    """Describe `days`, which are sorted and distinct. `rule` is the series' own rule, and `anchor` one of that rule's days."""
    own = _template(rule, anchor)
    recurrence = (own and _assigned(own, anchor, days)) or _assigned(_weekly(_names(days), 1), anchor, days)
    assert recurrence, "the weekly rule includes every day"
    return recurrence


def is_on_rule(rule: str, anchor: date, day: date, others: Iterable[date]) -> bool:
    """Return whether a date on this day stands for the same day in every message, whichever of the `others` the message has."""
    own = _template(rule, anchor)
    is_near = all(abs(other - day).days <= MAX_DISTANCE for other in others)
    return bool(own) and is_near and day in days_around(own, anchor, day, day)


def parts_of(rule: str) -> dict[str, str]:
    """Return the values of an RRULE by the names of its parts."""
    return dict(re.findall(r"(\w+)=([^;]+)", rule.upper()))


def completed(rule: str, anchor: date) -> str:
    """Return the rule without its end, and with the parts spelled out that follow from its day `anchor`."""
    parts = {"INTERVAL": "1", "FREQ": "DAILY"} | parts_of(rule)
    if parts["FREQ"] == "WEEKLY":
        parts.setdefault("BYDAY", _names([anchor]))
    elif parts["FREQ"] == "MONTHLY" and "BYDAY" not in parts:
        parts.setdefault("BYMONTHDAY", str(anchor.day))
    return ";".join(f"{name}={value}" for name, value in parts.items() if name not in ("COUNT", "UNTIL"))


def near_days(rule: str, days: Sequence[date]) -> list[date]:
    """Return those of the sorted `days` that are within about `MAX_DISTANCE` days of the `completed` rule from the middle one."""
    parts = parts_of(rule)
    middle = days[len(days) // 2]
    per_period = parts.get("BYDAY", parts.get("BYMONTHDAY", "")).count(",") + 1
    reach = MAX_DISTANCE * int(parts["INTERVAL"]) * max(1, _PERIOD_DAYS[parts["FREQ"]] / per_period)
    return [day for day in days if abs(day - middle).days <= reach]


def _template(rule: str, anchor: date) -> str:
    """Rewrite the rule as a template that has all its days, or return "" if no template of its frequency has them."""
    parts = parts_of(completed(rule, anchor))
    interval = int(parts["INTERVAL"])
    weekdays = parts.get("BYDAY", "")
    is_daily_on_weekdays = parts["FREQ"] == "DAILY" and bool(weekdays) and interval == 1
    if parts["FREQ"] == "WEEKLY" or is_daily_on_weekdays:
        return _weekly(weekdays, interval)
    if parts["FREQ"] == "DAILY":
        return f"FREQ=DAILY;INTERVAL={interval}"
    if nth := re.fullmatch(r"\+?(-1|[1-5])(\w\w)", weekdays):  # A fifth weekday is always the last one.
        return f"FREQ=MONTHLY;BYDAY={nth[2]};BYSETPOS={nth[1].replace('5', '-1')};INTERVAL={interval}"
    day = parts.get("BYMONTHDAY", "")
    return "" if weekdays or "," in day else f"FREQ=MONTHLY;BYMONTHDAY={day};INTERVAL={interval}"


def _weekly(weekdays: str, interval: int) -> str:
    return f"FREQ=WEEKLY;BYDAY={weekdays};INTERVAL={interval};WKST=MO"


def _names(days: Iterable[date]) -> str:
    return ",".join(str(weekday(number)) for number in sorted({day.weekday() for day in days}))


def _assigned(template: str, anchor: date, days: Sequence[date]) -> Recurrence | None:
    """Give each of `days` its own day of the template, in the same order. Return None if one of them finds no free day."""
    near = near_days(template, days)
    earlier = days.index(near[0])
    later = len(days) - 1 - days.index(near[-1])
    # A month may lack the rule's day, so a far date gets two periods.
    span = anchor, near[0], near[-1], 1 + 2 * max(earlier, later)
    slots = days_around(template, *span)
    taken = set(near)
    assigned = [date.min]
    for day in near:
        at = bisect_left(slots, day)
        if day in slots[at : at + 1]:
            assigned.append(day)
            continue
        free = [slot for slot in slots[max(0, at - 1) : at + 1] if slot not in taken and slot > assigned[-1]]
        if not free:
            return None
        assigned.append(min(free, key=lambda slot: abs(slot - day)))
    first = slots.index(assigned[1])
    last = slots.index(assigned[-1])
    assigned = [*slots[max(0, first - earlier) : first], *assigned[1:], *slots[last + 1 : last + 1 + later]]
    if len(assigned) < len(days):
        return None
    if (late := re.search(r"BYMONTHDAY=(\d+)", template)) and int(late[1]) > _SHORTEST_MONTH:
        # In a month without that day, RFC 5545 has no date, but Outlook has one on the last day.
        ends = days_around(template.replace(late[0], "BYMONTHDAY=-1"), *span)
        slots += [end for end in ends if end.day < int(late[1])]
    unused = set(slots).difference(assigned)
    return Recurrence(template, assigned, sorted(day for day in unused if assigned[0] < day < assigned[-1]))


def days_around(template: str, anchor: date, first: date, last: date, margin: int = 1) -> list[date]:
    """Return the days of a `completed` rule from at least `margin` periods before `first` to `margin` periods after `last`."""
    parts = parts_of(template)
    interval = int(parts["INTERVAL"])
    if parts["FREQ"] == "MONTHLY":
        period = relativedelta(months=interval)
        periods = ((first.year - anchor.year) * 12 + first.month - anchor.month) // interval
    else:
        period = relativedelta(days=interval * (7 if parts["FREQ"] == "WEEKLY" else 1))
        periods = (first - anchor).days // period.days
    start = datetime.combine(anchor + period * (periods - 1 - margin), time())
    end = datetime.combine(last + period * margin, time())
    return [moment.date() for moment in rrulestr(f"{template};UNTIL={end:%Y%m%dT%H%M%S}", dtstart=start)]
