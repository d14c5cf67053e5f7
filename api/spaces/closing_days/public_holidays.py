"""Public holidays by country, from the package `holidays`. Called in a thread, because it loads its data on first use.

A holiday becomes an exception of a space like any other (`space_patch.rules_with_days`), so members need not have the same data. Days that have
hours of their own already keep them, and so do days that are over: an administrator has thought about the first, and reports count the second.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from datetime import date
from functools import lru_cache

from deskraft.statemachine.spaces.spaces.model import CLOSED, SpaceRules, SpecialDays
from deskraft.wire.tables import CountryView

Holiday = tuple[date, str]

_LANGUAGES = {"en": "en_US", "ru": "ru"}
_WORKING_DAY = {"en": "Working day", "ru": "Рабочий день"}
_FRIDAY = 4


@dataclass(frozen=True)
class HolidayYear:
    """A year's days off, and the weekend days that are worked in exchange, each in order. `warning` says what may be missing."""

    days: list[Holiday]
    working_days: list[Holiday]
    warning: str


async def holidays_of(country: str, region: str, year: int, language: str) -> HolidayYear | None:
    """The holidays of a year; None when none are known for that country or region."""
    return await asyncio.to_thread(_found, country, region, year, language)


async def countries(only: str | None = None) -> list[CountryView]:
    """The countries whose holidays are known, without their regions; or one of them with these."""
    return await asyncio.to_thread(_countries, only)


def rules_with_holidays(year: HolidayYear, rules: SpaceRules, today: date) -> list[SpecialDays]:
    """The exceptions that these holidays bring, as ranges: those that follow each other under one name are one.

    A working weekend day on which the space is usually closed gets the hours of its last open weekday.
    """
    known = {day for each in rules.special_days for day in range(each.first_day, each.last_day + 1)}
    fresh: list[SpecialDays] = []
    for on, name in year.days:
        day = on.toordinal()
        if on < today or day in known:
            continue
        if fresh and (fresh[-1].last_day, fresh[-1].reason) == (day - 1, name):
            fresh[-1] = SpecialDays(fresh[-1].first_day, day, CLOSED, name)
        else:
            fresh.append(SpecialDays(day, day, CLOSED, name))
    weekday_hours = [hours for hours in rules.week[: _FRIDAY + 1] if not hours.closed]
    for on, name in year.working_days:
        day = on.toordinal()
        if weekday_hours and rules.week[on.weekday()].closed and on >= today and day not in known:
            fresh.append(SpecialDays(day, day, weekday_hours[-1], name))
    return fresh


@lru_cache(maxsize=64)
def _found(country: str, region: str, year: int, language: str) -> HolidayYear | None:
    import holidays  # lazy: the import takes a tenth of a second

    try:
        found = holidays.country_holidays(
            country, subdiv=region or None, years=year, language=_LANGUAGES[language]
        )
    except NotImplementedError:
        return None
    days = sorted((on, name[:200]) for on, name in found.items() if on.year == year)
    worked = sorted(on for on in found.weekend_workdays if on.year == year and on not in found)
    warning = ""
    if found.has_substituted_holidays and year > max(
        getattr(found, "special_public_holidays", ()), default=year
    ):
        warning = (
            f"No moved days off or working weekend days are known for {country} in {year}. "
            "Check the official calendar once it is published."
        )
    return HolidayYear(days, [(on, _WORKING_DAY[language]) for on in worked], warning)


def _countries(only: str | None) -> list[CountryView]:
    import holidays
    from holidays.registry import COUNTRIES

    codes = {names[1] for names in COUNTRIES.values()}
    if only is None:  # to load the regions of all takes longer than a request may
        return [CountryView(code, []) for code in sorted(codes)]
    return [CountryView(only, list(getattr(holidays, only).subdivisions))] if only in codes else []
