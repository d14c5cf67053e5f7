"""Warnings about closed days that a change opens, and about public holidays that stay open."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import date

from deskraft.statemachine.spaces.spaces.model import Hours, Space, SpaceRules, hours_on
from deskraft.wire.spaces import PolicyWarningView

REOPENED = "days-reopened"


def is_closed(space: Space, rules: SpaceRules, day: int) -> bool:
    """Return whether the rules close the space on a local date, given as its ordinal."""
    return hours_on(rules, Hours(space.opens_minutes, space.closes_minutes), day).closed


def reopened_days(space: Space, before: SpaceRules, after: SpaceRules, days: Iterable[int]) -> list[int]:
    """Return those of `days` that are closed under `before` and open under `after`."""
    return [day for day in days if is_closed(space, before, day) and not is_closed(space, after, day)]


def reopening_warnings(
    space: Space, before: SpaceRules, after: SpaceRules, days: Iterable[int]
) -> list[PolicyWarningView]:
    """Return a warning that names those of `days` that the change opens, if there are any."""
    reopened = reopened_days(space, before, after, days)
    if not reopened:
        return []
    detail = f"This change opens days that were closed: {dates_text(reopened)}."
    return [PolicyWarningView(REOPENED, detail, space.id)]


def open_holiday_warnings(
    space: Space, after: SpaceRules, holidays: Iterable[int]
) -> list[PolicyWarningView]:
    """Return a warning that names the holidays on which the space stays open, if there are any."""
    skipped = [day for day in holidays if not is_closed(space, after, day)]
    if not skipped:
        return []
    detail = f"These holidays stay open, because they have special hours: {dates_text(skipped)}."
    return [PolicyWarningView("holidays-stay-open", detail, space.id)]


def dates_text(days: Sequence[int]) -> str:
    """Format ascending ordinals as ISO dates, with consecutive days as a range."""
    runs: list[list[int]] = []
    for day in days:
        if runs and runs[-1][-1] == day - 1:
            runs[-1][1:] = [day]
        else:
            runs.append([day])
    return ", ".join(" – ".join(date.fromordinal(day).isoformat() for day in run) for run in runs)
