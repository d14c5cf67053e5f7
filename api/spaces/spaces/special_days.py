"""Pure functions that change a space's special days: closures, holidays and periods of other hours.

Each date has at most one row. A change is cut around the days that must stay as they are, so a holiday
remains a row of its own inside a closure or a period, and is still there when that is lifted. A closed row
without a kind is from before rules version 11, and counts as a holiday.
"""

from bisect import bisect_right
from collections.abc import Iterable, Mapping
from operator import attrgetter

from msgspec.structs import replace

from deskraft.api.core.problems import body_error
from deskraft.api.core.views.serializers import special_days_view
from deskraft.api.spaces.spaces.patch import days_named, hours_named
from deskraft.api.spaces.spaces.schemas import DaysBody
from deskraft.statemachine.limits import MAX_SPECIAL_DAYS
from deskraft.statemachine.spaces.spaces.model import (
    DAYS_OF_WEEK,
    DaysKind,
    Hours,
    Space,
    SpaceRules,
    SpecialDays,
    hours_on,
)
from deskraft.statemachine.versions import SINCE
from deskraft.wire.spaces import DaysChangeView, SpecialDaysView

# New rows by date, whatever dates they have themselves. None restores the weekly hours.
Changes = Mapping[int, SpecialDays | None]

_first_day = attrgetter("first_day")


def rules_with_days(
    body: DaysBody, space: Space, rules: SpaceRules, version: int, *, is_imported: bool = False
) -> SpaceRules:
    """Return the rules with the body's dates closed, given its hours, or restored to their usual hours.

    A holiday skips a date with its own hours, unless a request names that date alone. An imported row does
    not count as such a request, because a table of holidays is written without regard to the space.
    """
    named, hours = days_named(body), hours_named(body)
    if hours is None:
        restored = named if body.open_closed else _restored_days(rules, named, version)
        return changed(rules, dict.fromkeys(restored))
    kind: DaysKind = "period" if len(named) > 1 else ""
    if hours.closed:
        kind = "holiday" if body.holiday else "closure"
    row = SpecialDays(named[0], named[-1], hours, body.reason, kind)
    stored = row_on(rules, named[0])
    if stored is not None and _covers_exactly(stored, named) and stored.hours == hours:
        # Repeating a row, or correcting its reason, does not change what its dates are.
        is_marked = body.holiday and not stored.is_holiday
        row = row if is_marked else replace(stored, reason=body.reason)
        return rules if row == stored else changed(rules, dict.fromkeys(named, row))
    if row.kind == "holiday":
        is_named_alone = len(named) == 1 and not is_imported
        days = [day for day in named if is_named_alone or not has_own_hours(rules, day)]
    elif hours.closed:
        days = [day for day in named if not _outlasts(row_on(rules, day), row)]
    else:
        days = [day for day in named if body.open_closed or not hours_of(space, rules, day).closed] or [
            *named
        ]
    return changed(rules, dict.fromkeys(days, row))


def has_own_hours(rules: SpaceRules, day: int) -> bool:
    """Return whether a single date was given hours of its own, which a holiday leaves as they are."""
    row = row_on(rules, day)
    return row is not None and not row.hours.closed and row.first_day == row.last_day and row.kind != "period"


def _restored_days(rules: SpaceRules, named: range, version: int) -> Iterable[int]:
    """Return the dates that get their usual hours. A holiday does so only if the request names it alone."""
    row = row_on(rules, named[0])
    is_one_holiday = row is not None and (
        _covers_exactly(row, named) or (row.kind == "holiday" and named[-1] <= row.last_day)
    )
    if is_one_holiday:
        return named
    if version < SINCE["SpecialDays.kind"] and (pieces := _closure_pieces(rules, named)):
        return [day for piece in pieces for day in _days_of(piece)]
    return [day for day in named if (row := row_on(rules, day)) is None or not row.is_holiday]


def _closure_pieces(rules: SpaceRules, named: range) -> list[SpecialDays]:
    """Return the rows of a closure of exactly these dates that was cut around holidays, for rows that have no
    kinds.

    Its pieces share a reason, include both ends of the range, and have only other closed rows between them.
    """
    rows = [row for row in rules.special_days if row.first_day in named and row.last_day in named]
    if sum(len(_days_of(row)) for row in rows if row.hours.closed) < len(named):
        return []
    pieces = rows[:1]
    for row in rows[1:]:
        if row.reason == pieces[-1].reason and row.first_day > pieces[-1].last_day + 1:
            pieces.append(row)
    return pieces if pieces[-1] is rows[-1] else []


def _outlasts(stored: SpecialDays | None, closure: SpecialDays) -> bool:
    """Return whether a row stays within a new closure: a holiday, or a shorter one for another reason."""
    if stored is None or not stored.hours.closed:
        return False
    is_inside = closure.first_day <= stored.first_day and stored.last_day <= closure.last_day
    return stored.is_holiday or (is_inside and stored.reason != closure.reason)


def _covers_exactly(row: SpecialDays, named: range) -> bool:
    return (row.first_day, row.last_day) == (named[0], named[-1])


def with_weekdays_closed(before: SpaceRules, after: SpaceRules, today: int) -> SpaceRules:
    """Return `after`, with its newly closed weekdays taken out of the coming periods of special hours."""
    closing = {
        weekday
        for weekday, hours in enumerate(after.week)
        if hours.closed and not (before.week and before.week[weekday].closed)
    }
    periods = [row for row in after.special_days if row.kind == "period"] if closing else []
    days = (day for row in periods for day in range(max(row.first_day, today), row.last_day + 1))
    return changed(after, dict.fromkeys(day for day in days if (day - 1) % DAYS_OF_WEEK in closing))


def changed(rules: SpaceRules, changes: Changes) -> SpaceRules:
    """Return the rules with these dates changed. Raises `ApiError` if that needs too many rows."""
    if not changes:
        return rules
    low, high = min(changes), max(changes)
    rows: list[SpecialDays] = []
    by_day: dict[int, SpecialDays | None] = {}
    for row in rules.special_days:
        if row.last_day < low or high < row.first_day:
            rows.append(row)
        else:
            # A date that is left of a longer row of hours does not have hours of its own.
            is_period = not row.hours.closed and row.first_day < row.last_day
            is_cut = is_period and any(day in changes for day in _days_of(row))
            by_day |= dict.fromkeys(_days_of(row), replace(row, kind="period") if is_cut else row)
    special = sorted([*rows, *_joined({**by_day, **changes})], key=_first_day)
    if len(special) > MAX_SPECIAL_DAYS:
        detail = (
            f"at most {MAX_SPECIAL_DAYS} date ranges can have special hours: restore the usual hours of some"
        )
        raise body_error("/first", detail)
    return replace(rules, special_days=tuple(special))


def _joined(by_day: Changes) -> list[SpecialDays]:
    """Return one row for each run of consecutive dates that share a row."""
    runs: list[tuple[int, SpecialDays]] = []
    last_days: list[int] = []
    for day, row in sorted(by_day.items()):
        if row is None:
            continue
        if runs and last_days[-1] == day - 1 and runs[-1][1] == row:
            last_days[-1] = day
        else:
            runs.append((day, row))
            last_days.append(day)
    return [
        replace(row, first_day=first, last_day=last)
        for (first, row), last in zip(runs, last_days, strict=True)
    ]


def storable(rules: SpaceRules, version: int) -> SpaceRules:
    """Return the rules without the kinds of special days, if the cluster's version cannot store those."""
    if version >= SINCE["SpecialDays.kind"]:
        return rules
    return replace(rules, special_days=tuple(replace(row, kind="") for row in rules.special_days))


def row_on(rules: SpaceRules, day: int) -> SpecialDays | None:
    """Return the row that covers a date, or None."""
    at = bisect_right(rules.special_days, day, key=_first_day)
    return rules.special_days[at - 1] if at and rules.special_days[at - 1].last_day >= day else None


def hours_of(space: Space, rules: SpaceRules, day: int) -> Hours:
    """Return the opening hours of a date under these rules."""
    return hours_on(rules, Hours(space.opens_minutes, space.closes_minutes), day)


def _days_of(row: SpecialDays) -> range:
    return range(row.first_day, row.last_day + 1)


def days_change(
    space: Space, before: SpaceRules, after: SpaceRules, opening: Iterable[int], closing: Iterable[int] = ()
) -> DaysChangeView:
    """Describe what a change does besides the obvious.

    The request gives hours to `opening`, and closes `closing`.
    """
    lists: dict[str, dict[int, SpecialDays]] = {name: {} for name in DaysChangeView.__struct_fields__}

    def note(name: str, day: int, rules: SpaceRules) -> None:
        row = row_on(rules, day)
        lists[name][day] = SpecialDays(0, 0, hours_of(space, rules, day), row.reason if row else "")

    for day in opening:
        old, new = hours_of(space, before, day), hours_of(space, after, day)
        if old.closed:
            note("stay_closed" if new.closed else "opened", day, before)
        elif not new.closed and (
            new.opens_minutes < old.opens_minutes or new.closes_minutes > old.closes_minutes
        ):
            note("longer", day, before)
    for day in closing:
        if not hours_of(space, after, day).closed:
            note("stay_open", day, after)
    return DaysChangeView(**{name: _views(rows) for name, rows in lists.items()})


def _views(by_day: Changes) -> list[SpecialDaysView]:
    return [replace(special_days_view(row), holiday=False) for row in _joined(by_day)[:MAX_SPECIAL_DAYS]]


def shared_reason(before: SpaceRules, after: SpaceRules) -> str:
    """Return the reason of the rows that a change adds, if they all have the same."""
    kept = {(row.hours, row.reason) for row in before.special_days}
    reasons = {row.reason for row in after.special_days if (row.hours, row.reason) not in kept}
    return reasons.pop() if len(reasons) == 1 else ""
