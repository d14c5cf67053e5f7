"""Looks up public holidays by country in the `holidays` package. Lookups run in a thread, because the package loads its data on first use.

A holiday is stored as a row of the space's special days, so cluster members do not need the same holiday
data. A date with hours of its own is left unchanged because an administrator set them, and so is a past date
because reports depend on it.
"""

import asyncio
from collections import Counter
from dataclasses import dataclass
from datetime import date
from functools import lru_cache

from msgspec.structs import astuple
lazy import holidays
lazy from holidays.registry import COUNTRIES

from deskraft.api.spaces.spaces.special_days import changed, has_own_hours, row_on
from deskraft.statemachine.spaces.spaces.model import CLOSED, SpaceRules, SpecialDays
from deskraft.wire.tables import CountryView, RegionView

Holiday = tuple[date, str]

_LANGUAGES = {"en": "en_US", "ru": "ru"}
_WORKING_DAY = {"en": "Working day", "ru": "Рабочий день"}
_FRIDAY = 4
# A year with this many closures counts as having its holidays, which may have come from a table or an earlier release.
_CLOSURES_OF_HOLIDAY_YEAR = 5


@dataclass(frozen=True)
class HolidayYear:
    """A year's days off and the weekend days worked in exchange, each in date order. `warning` describes data that may be missing."""

    days: list[Holiday]
    working_days: list[Holiday]
    warning: str
    regions: list[RegionView]  # Empty unless some region's holidays differ from the nationwide ones.
    moved_days_unknown: bool


async def holidays_of(country: str, region: str, year: int, language: str) -> HolidayYear | None:
    """Return the public holidays of a year, or None if the country or region is not supported."""
    return await asyncio.to_thread(_found, country, region, year, language)


async def countries(only: str | None = None) -> list[CountryView]:
    """Return all supported countries without their regions. If `only` is given, return just that country, with its regions."""
    return await asyncio.to_thread(_countries, only)


def rules_with_holidays(year: HolidayYear, rules: SpaceRules, today: date) -> SpaceRules:
    """Return the rules with these holidays closed. Consecutive holidays with the same name become one row.
    Raises `ApiError`.

    A working weekend day on which the space is usually closed gets the hours of the space's last open weekday.
    """
    changes: dict[int, SpecialDays] = {}
    holidays = {on.toordinal(): name for on, name in year.days if on >= today}
    for day, name in holidays.items():
        row = row_on(rules, day)
        if row is not None and row.hours.closed:
            if row.is_holiday and all(each in holidays for each in range(row.first_day, row.last_day + 1)):
                continue  # The row is this holiday already, under the name that it was given.
        elif has_own_hours(rules, day):
            continue
        changes[day] = SpecialDays(0, 0, CLOSED, name, "holiday")
    weekday_hours = [hours for hours in rules.week[: _FRIDAY + 1] if not hours.closed]
    for on, name in year.working_days:
        day = on.toordinal()
        if weekday_hours and rules.week[on.weekday()].closed and on >= today and row_on(rules, day) is None:
            changes[day] = SpecialDays(day, day, weekday_hours[-1], name)
    return changed(rules, changes)


def last_holiday_year(rules: SpaceRules) -> int | None:
    """Return the last year in which the space closes on public holidays, or None if it never has."""
    closures = Counter(
        date.fromordinal(days.first_day).year for days in rules.special_days if days.hours.closed
    )
    years = [year for year, count in closures.items() if count >= _CLOSURES_OF_HOLIDAY_YEAR]
    if rules.holiday_year in closures:
        years.append(rules.holiday_year)
    return max(years, default=None)


@lru_cache(maxsize=64)
def _found(country: str, region: str, year: int, language: str) -> HolidayYear | None:
    try:
        # Some countries have Russian only as a local variant, such as ru_KZ.
        supported, local = holidays.country_holidays(country).supported_languages, f"{language}_{country}"
        locale = local if language != "en" and local in supported else _LANGUAGES[language]
        calendar = holidays.country_holidays(country, subdiv=region or None, years=year, language=locale)
    except NotImplementedError:
        return None
    days = sorted((on, name[:200]) for on, name in calendar.items() if on.year == year)
    worked = sorted(on for on in calendar.weekend_workdays if on.year == year and on not in calendar)
    last_known_year = max(getattr(calendar, "special_public_holidays", ()), default=year)
    moved_days_unknown = bool(calendar.has_substituted_holidays) and year > last_known_year
    regions = _regions_to_choose(country, year)
    warnings = []
    if regions and not region:
        choices = ", ".join(
            code if name == code else f"{code} ({name})" for code, name in map(astuple, regions)
        )
        warnings.append(
            f"These are only the nationwide holidays of {country}, and those of its regions differ. "
            f"Name a region: {choices}."
        )
    if moved_days_unknown:
        warnings.append(
            f"No moved days off or working weekend days are known for {country} in {year}. "
            "Check the official calendar once it is published."
        )
    working_days = [(on, _WORKING_DAY[language]) for on in worked]
    return HolidayYear(days, working_days, " ".join(warnings), regions, moved_days_unknown)


@lru_cache(maxsize=64)
def _regions_to_choose(country: str, year: int) -> list[RegionView]:
    """Return all regions of a country if the dates of any differ from the nationwide ones, and else none."""
    nationwide = holidays.country_holidays(country, years=year)
    aliases = nationwide.get_subdivision_aliases()
    if all(holidays.country_holidays(country, code, year).keys() == nationwide.keys() for code in aliases):
        return []
    # An alias in capitals is another code. A region without an alias has its name as its code.
    return [
        RegionView(code, next((name for name in names if not name.isupper()), code))
        for code, names in aliases.items()
    ]


def _countries(only: str | None) -> list[CountryView]:
    codes = {names[1] for names in COUNTRIES.values()}
    # Omit the regions, because loading them for all countries would exceed the request timeout.
    if only is None:
        return [CountryView(code, []) for code in sorted(codes)]
    return [CountryView(only, list(getattr(holidays, only).subdivisions))] if only in codes else []
