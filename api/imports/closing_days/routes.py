"""Adds exceptions to a space's opening hours in bulk, from a table or a country's public holidays. They are validated and
applied as one ordinary space change, which lists the affected bookings (`api/spaces/spaces/admin.py`).
"""

from typing import Any

from aiohttp import web
from msgspec.structs import replace

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import FIRST_YEAR, LAST_YEAR, local_date
from deskraft.api.core.problems import ApiError, body_error, parameter_error
from deskraft.api.core.routing.endpoint import Parameter, choice, string_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.imports.closing_days.public_holidays import (
    countries,
    holidays_of,
    rules_with_holidays,
)
from deskraft.api.imports.closures import plan_closures
from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.sandbox import MAX_WORKBOOK_SECONDS
from deskraft.api.imports.routes import TableRefusedError, read_table
from deskraft.api.imports.schemas import MAX_IMPORT_BYTES, ClosuresBody
from deskraft.api.spaces.spaces.admin import CHANGE_PROBLEMS, DRY_RUN, shape
from deskraft.api.spaces.spaces.special_days import days_change
from deskraft.statemachine.imports.rules import summary
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Space, SpaceRules
from deskraft.statemachine.versions import SINCE
from deskraft.wire.spaces import DaysChangeView, SpaceChangeView
from deskraft.wire.tables import HolidaysView, HolidayView

_UNKNOWN = "has no known holidays, or its region has none"
_COUNTRY_CHARACTERS = 2
_REGION_CHARACTERS = 50

ROUTES = Routes()


def _parse_country(text: str) -> str:
    if len(text) != _COUNTRY_CHARACTERS or not text.isascii() or not text.isupper():
        raise parameter_error("country", "must be a code of two letters such as RU")
    return text


def _parse_year(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) == 4 and FIRST_YEAR <= int(text) <= LAST_YEAR):
        raise parameter_error("year", f"must be from {FIRST_YEAR} to {LAST_YEAR}")
    return int(text)


@ROUTES.post(
    "/api/v1/admin/spaces/{space_id}/closures",
    "Import closed days or public holidays",
    {200: SpaceChangeView},
    body=ClosuresBody,
    max_body_bytes=MAX_IMPORT_BYTES,
    outside_seconds=MAX_WORKBOOK_SECONDS,
    query=(DRY_RUN,),
    problems=("import-refused", *CHANGE_PROBLEMS),
    matched=True,
    example={"country": "RU", "year": 2027, "language": "ru"},
)
async def close_days(context: RequestContext, body: ClosuresBody) -> web.Response:
    """Accepts either a table with the columns `first,last,opens,closes,reason`, in which a day without hours is closed, or a
    country and year, to close the space on that year's remaining public holidays.

    Each row acts like a request to `days`; `holiday` in the column `kind` marks a holiday.
    A holiday closes its day, unless that single day has its own hours. The space is opened on weekend days
    that are worked in exchange for a holiday.
    """
    await require_admin(context)
    if (body.csv is None and body.file is None) == (body.country is None):
        raise body_error("/csv", "give exactly one of `csv`, `file` and `country`")
    if body.country is None:
        return await _close_by_table(context, body)
    if body.year is None:
        raise body_error("/year", "is missing")
    days = await holidays_of(body.country, body.region, body.year, body.language)
    if days is None:
        raise body_error("/country", _UNKNOWN)
    now_cell = context.services.replica.now_ms() // CELL_MS
    can_store_year = context.services.replica.state.version >= SINCE["SpaceRules.holiday_year"]
    year = body.year if can_store_year else 0
    changed_days: DaysChangeView | None = None

    def change(space: Space, rules: SpaceRules) -> tuple[dict[str, Any], SpaceRules]:
        nonlocal changed_days
        today = local_date(space, now_cell)
        try:
            after = rules_with_holidays(days, rules, today)
        except ApiError as error:
            raise ApiError(error.code, errors=[("/year", detail) for _, detail in error.errors]) from None
        off, worked = (
            [on.toordinal() for on, _ in dates if on >= today] for dates in (days.days, days.working_days)
        )
        changed_days = days_change(space, rules, after, worked, off)
        return {}, replace(after, holiday_year=max(rules.holiday_year, year))

    return await shape(
        context, body, change, lambda view: replace(view, warning=days.warning, days=changed_days)
    )


async def _close_by_table(context: RequestContext, body: ClosuresBody) -> web.Response:
    table, rows = await read_table(context, body, "closures")
    ledger = Ledger()
    days: DaysChangeView | None = None

    def change(space: Space, rules: SpaceRules) -> tuple[dict[str, Any], SpaceRules]:
        nonlocal ledger, days
        state = context.services.replica.state
        after, ledger, days = plan_closures(state, rows, space, rules, open_closed=body.open_closed)
        if ledger.errors:
            raise TableRefusedError(ledger.errors, table.reading())
        return {}, after

    def amend(view: SpaceChangeView) -> SpaceChangeView:
        actions = [row.action for row in ledger.sent]
        result = summary(actions)
        report = ledger.preview(table, result, actions) if view.dry_run else ledger.report(table, result)
        return replace(view, table=report, days=days)

    return await shape(context, body, change, amend)


@ROUTES.get(
    "/api/v1/admin/holidays",
    "List public holidays, regions or countries",
    {200: HolidaysView},
    query=(
        Parameter(
            "country",
            "ISO 3166-1, such as `RU`. Omit it to list the countries. Without a year, the response lists this country's regions.",
            {"type": "string", "pattern": "^[A-Z]{2}$", "examples": ["RU"]},
            _parse_country,
        ),
        string_parameter(
            "region",
            "One of the regions of the country.",
            _REGION_CHARACTERS,
            "is not a region of that country",
            min_length=0,
        ),
        Parameter(
            "year",
            "The year of the holidays.",
            {"type": "integer", "minimum": FIRST_YEAR, "maximum": LAST_YEAR},
            _parse_year,
        ),
        choice(
            "language", ("en", "ru"), "The language of the holiday names, where available. Defaults to `en`."
        ),
    ),
    problems=("forbidden",),
)
async def holidays(context: RequestContext, _: None) -> web.Response:
    """With `country` and `year`, lists the holidays. With only `country`, lists its regions. With neither, lists all countries.
    Governments may move holidays at short notice.
    """
    await require_admin(context)
    query = context.query
    country, year = query.get("country"), query.get("year")
    if year is None:
        country_views = await countries(country)
        if not country_views:
            raise parameter_error("country", _UNKNOWN)
        return json_response(HolidaysView(country_views, []), context.index)
    if country is None:
        raise parameter_error("country", "is missing")
    days = await holidays_of(country, query.get("region", ""), year, query.get("language", "en"))
    if days is None:
        raise parameter_error("country", _UNKNOWN)
    off = [HolidayView(on.isoformat(), name) for on, name in days.days]
    worked = [HolidayView(on.isoformat(), name) for on, name in days.working_days]
    view = HolidaysView([], off, worked, days.warning, days.regions, days.moved_days_unknown)
    return json_response(view, context.index)
