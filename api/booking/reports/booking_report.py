"""The bookings report endpoint (JSON or CSV).

`node.reports.booking_statistics` computes the figures; this module builds the rows.
"""

from datetime import date, timedelta

from aiohttp import web
from msgspec.structs import replace

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.reports.lost_settings import lacks_places
from deskraft.api.booking.reports.utilisation import KIND, MAX_REPORT_DAYS, span_of
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.endpoint import SPACE, choice, day_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.spreadsheet import DELIMITER, FORMAT, TABLE_TYPES, table_response, wants_table
from deskraft.api.core.transport.responses import json_response
from deskraft.node.reports.booking_statistics import LATER, LEADS, Figures, figures_of
from deskraft.node.reports.space_past import space_on
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.spaces import BookingFiguresView, BookingReportView

BY = ("day", "seat", "zone", "group", "space", "lead")
PERIOD = (
    SPACE,
    day_parameter("from", "The first day, local to the space.", required=True),
    day_parameter("to", "The last day, included.", required=True),
)


ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/reports/bookings",
    "Report bookings, people, no-shows and lead times",
    {200: BookingReportView},
    query=(
        *PERIOD,
        choice("by", BY, "What to group the rows by. Defaults to `day`."),
        KIND,
        FORMAT,
        DELIMITER,
    ),
    problems=("forbidden", "unknown-space", "workbook-failed"),
    other_media_types=TABLE_TYPES,
)
async def booking_report(context: RequestContext, _: None) -> web.Response:
    """`bookings` excludes `cancelled` and `no_shows`. A booking that was cancelled after it started does count in `bookings`,
    with the time that it ran.

    A booking is counted on the day it starts; its `minutes` and `people` are counted on every day it overlaps. `people` counts
    each user once, and each guest once per booking. `lead_hours` is the median. Zones and groups reflect the current
    configuration. Anonymised bookings keep their counts and minutes, and set `people_incomplete`.
    """
    state, _user = await require_admin(context)
    query = context.query
    first, last, by = query["from"], query["to"], query.get("by", "day")
    spaces = chosen_spaces(context, state)
    space_id = query.get("space_id")
    if space_id is None and by in ("seat", "zone"):
        raise parameter_error(
            "space_id", "is required for seats and zones, because their names are unique only within a space"
        )
    rooms = query.get("kind") == "room"
    spans = [span_of(space, first, last, rooms=rooms) for space in spaces]
    with context.services.concurrency.report():
        total, figures_by_key = await figures_of(state, context.services.replica.archive, spans, by)
        is_incomplete = await lacks_places(state, spans)
    names = _names(state, spaces, first, last, by)
    if by == "seat":
        names = {key: name for key, name in names.items() if state.spaces.is_room(spaces[0].id, key) == rooms}
    rows = [_row(key, label, figures_by_key.get(key, Figures())) for key, label in names.items()]
    rows += [_row(key, key, figures_by_key[key]) for key in sorted(figures_by_key.keys() - names.keys())]
    if by == "group" and total.people_incomplete:  # An anonymised booking could have belonged to any group.
        rows = [replace(row, people_incomplete=True) for row in rows]
    view = BookingReportView(
        space_id, first.isoformat(), last.isoformat(), by, _row("", "", total), rows, is_incomplete
    )
    if wants_table(context):
        # Omit `fixed_days` when there are no fixed desks, so that existing consumers of the file see the same columns.
        columns = tuple(
            name
            for name in BookingFiguresView.__struct_fields__
            if name != "fixed_days" or state.assignments.by_id
        )
        cells = ([getattr(row, name) for name in columns] for row in rows)
        return await table_response(context, f"bookings-{by}-{first}-{last}", columns, cells)
    return json_response(view, context.index)


def chosen_spaces(context: RequestContext, state: State) -> list[Space]:
    """Check the parameters of `PERIOD`, and return the spaces that they select. Raises `ApiError`."""
    query = context.query
    if not 0 <= (query["to"] - query["from"]).days < MAX_REPORT_DAYS:
        raise parameter_error("to", f"must be `from` or up to {MAX_REPORT_DAYS - 1} days later")
    space_id = query.get("space_id")
    if space_id is not None and space_id not in state.spaces.by_id:
        raise ApiError("unknown-space")
    spaces = (space for space in state.spaces.by_id.values() if space_id in (None, space.id))
    return [space_on(state, space, query["to"]) for space in spaces]


def _names(state: State, spaces: list[Space], first: date, last: date, by: str) -> dict[str, str]:
    """Return the ordered keys and labels of the rows that appear in the report even if they have no bookings."""
    match by:
        case "day":
            days = [(first + timedelta(days=number)).isoformat() for number in range((last - first).days + 1)]
            return dict(zip(days, days, strict=True))
        case "seat":
            return {seat.id: seat.label for seat in spaces[0].seats}
        case "group":
            return {group.id: group.name for group in state.accounts.groups.values()}
        case "space":
            return {space.id: space.name for space in spaces}
        case "lead":
            return {name: name for name in (*(name for _, name in LEADS), LATER)}
    return {}


def _row(key: str, label: str, figures: Figures) -> BookingFiguresView:
    return BookingFiguresView(
        key,
        label,
        figures.bookings,
        figures.people,
        figures.minutes,
        figures.cancelled,
        figures.no_shows,
        figures.median_lead_hours,
        figures.people_incomplete,
        figures.fixed_days,
    )
