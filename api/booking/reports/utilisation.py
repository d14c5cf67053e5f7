"""The occupancy report for administrators: the share of open seat time that is booked, as JSON or CSV.

`api.booking.reports.utilisation_tally` computes the counts. This module has the endpoint and its limits, and groups the rows by
hour, day, seat, zone, group or space, or by weekday and hour for a heat map.
"""

from datetime import date, timedelta

from aiohttp import web

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.reports.lost_settings import lacks_places
from deskraft.api.booking.reports.utilisation_tally import HOURS, Count, Tally, tally_of
from deskraft.api.core.local_time import first_instant, zone_of
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.endpoint import Parameter, choice, day_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.spreadsheet import DELIMITER, FORMAT, TABLE_TYPES, table_response, wants_table
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.delivery.icalendar import label_of
from deskraft.node.reports.booking_statistics import Span, minutes_by_group
from deskraft.node.reports.space_past import space_on
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.spaces import OccupancyRowView, OccupancyView

MAX_REPORT_DAYS = 366  # A longer date range is rejected with 422 invalid-parameter.
# Limit on seats multiplied by days. Counting this many takes a few tenths of a second.
MAX_REPORT_SEAT_DAYS = 1_000_000

KIND = choice("kind", ("desk", "room"), "Whether to report on desks or on rooms. Defaults to `desk`.")

ROUTES = Routes()


def _parse_space(text: str) -> str:
    if not text:
        raise parameter_error("space_id", "must not be empty")
    return text


@ROUTES.get(
    "/api/v1/admin/reports/occupancy",
    "Report the occupancy of seats",
    {200: OccupancyView},
    query=(
        Parameter(
            "space_id", "One space; may be left out when `by` is `space`.", {"type": "string"}, _parse_space
        ),
        day_parameter("from", "The first day, local to the space.", required=True),
        day_parameter("to", "The last day, included.", required=True),
        choice(
            "by",
            ("hour", "day", "seat", "zone", "group", "space", "weekday-hour"),
            "What to group the rows by. Defaults to `day`.",
        ),
        KIND,
        FORMAT,
        DELIMITER,
    ),
    problems=("forbidden", "unknown-space", "report-too-large", "workbook-failed"),
    other_media_types=TABLE_TYPES,
)
async def occupancy(context: RequestContext, _: None) -> web.Response:
    """`share` is booked time divided by open time. Each moment counts with the opening hours and seats that
    applied then. A booking that was kept in closed time, or on a seat that was retired or out of service,
    does not count for that time. Hours are local wall-clock hours.

    With `by=group`, a user in two groups counts in both, and the empty key stands for users without a group. Seats are read one
    after another, so the report is not a point-in-time snapshot.
    """
    query = context.query
    first, last = query["from"], query["to"]
    by, rooms = query.get("by", "day"), query.get("kind") == "room"
    days = (last - first).days + 1
    if days < 1:
        raise parameter_error("to", "must not be before `from`")
    if days > MAX_REPORT_DAYS:
        raise parameter_error("to", f"must be at most {MAX_REPORT_DAYS - 1} days after `from`")
    await require_admin(context)
    state, archive = context.services.replica.state, context.services.replica.archive
    context.index = context.services.replica.applied_index
    spaces = [space_on(state, space, last) for space in _chosen(state, query.get("space_id"), by)]
    seat_days = days * sum(len(list(state.occupancy.seat_ids(space.id))) for space in spaces)
    if seat_days > MAX_REPORT_SEAT_DAYS:
        detail = f"The report covers {seat_days} seat-days; the limit is {MAX_REPORT_SEAT_DAYS}. Request fewer days or one space."
        raise ApiError("report-too-large", detail, extra_fields={"limit": MAX_REPORT_SEAT_DAYS})
    with context.services.concurrency.report():
        hourly = by in ("hour", "weekday-hour")
        tallies = [
            (space, await tally_of(state, archive, space, first, days, hourly=hourly, rooms=rooms))
            async for space in paced(spaces, 1)
        ]
        if "space_id" not in query:
            tallies = [(space, tally) for space, tally in tallies if _existed(state, space, last, tally)]
        total = _sum([tally.all for _, tally in tallies])
        if by == "group":
            span = span_of(spaces[0], first, last, rooms=rooms)
            rows = await _group_rows(state, archive, span, total.open_minutes)
        else:
            rows = _rows(state, tallies, first, by)
    selected_space = spaces[0] if query.get("space_id") else None
    view = OccupancyView(
        selected_space.id if selected_space else None,
        selected_space.timezone if selected_space else None,
        first.isoformat(),
        last.isoformat(),
        by,
        total.taken_minutes,
        total.open_minutes,
        rows,
        await lacks_places(state, [span_of(space, first, last) for space in spaces]),
    )
    if wants_table(context):
        names = OccupancyRowView.__struct_fields__
        cells = ([getattr(row, name) for name in names] for row in view.rows)
        return await table_response(
            context, f"occupancy-{by}-{view.first_date}-{view.last_date}", names, cells
        )
    return json_response(view, context.index)


def span_of(space: Space, first: date, last: date, *, rooms: bool = False) -> Span:
    """Return the span of cells that covers the space's local days from `first` to `last`, inclusive."""
    zone = zone_of(space.timezone)
    edges = [first_instant(zone, day, 0) // CELL_SECONDS for day in (first, last + timedelta(days=1))]
    return Span(space, edges[0], edges[1], rooms)


async def _group_rows(
    state: State, archive: ArchiveReader, span: Span, open_minutes: int
) -> list[OccupancyRowView]:
    """Return one row per group with its share of the open time; the empty key is for users without a group. The occupancy
    bitmaps do not record users, so this counts bookings.
    """
    minutes = await minutes_by_group(state, archive, span)
    names = {group.id: group.name for group in state.accounts.groups.values()} | {"": ""}
    return [_row(key, name, Count(minutes[key], open_minutes)) for key, name in names.items()]


def _chosen(state: State, space_id: str | None, by: str) -> list[Space]:
    if space_id is None:
        if by != "space":
            raise parameter_error(
                "space_id", "is required unless `by` is `space`, because time zones differ between spaces"
            )
        return list(state.spaces.by_id.values())
    space = state.spaces.by_id.get(space_id)
    if space is None:
        raise ApiError("unknown-space")
    return [space]


def _existed(state: State, space: Space, last: date, tally: Tally) -> bool:
    """Return whether a space was created by the end of a date, or has imported bookings by then."""
    created_cell = state.past.created.get(space.id, 0)
    return bool(tally.all.taken_minutes) or created_cell < span_of(space, last, last).end_cell


def _rows(state: State, tallies: list[tuple[Space, Tally]], first: date, by: str) -> list[OccupancyRowView]:
    if by == "space":
        return [_row(space.id, space.name, tally.all) for space, tally in tallies]
    ((space, tally),) = tallies
    match by:
        case "day":
            names = [(first + timedelta(days=number)).isoformat() for number in range(len(tally.days))]
            return [_row(name, name, count) for name, count in zip(names, tally.days, strict=True)]
        case "seat":
            return [
                _row(seat_id, _label(state, space, seat_id), count) for seat_id, count in tally.seats.items()
            ]
        case "zone":
            return [_row(zone, zone, tally.zones[zone]) for zone in sorted(tally.zones)]
        case "hour":
            hours = [_sum([weekday[hour] for weekday in tally.cells]) for hour in range(HOURS)]
            return [_row(f"{hour:02}", f"{hour:02}:00", hours[hour], hour=hour) for hour in range(HOURS)]
    return [
        _row(f"{day}-{hour:02}", f"{day} {hour:02}:00", count, weekday=day, hour=hour)
        for day, weekday in enumerate(tally.cells, 1)
        for hour, count in enumerate(weekday)
    ]


def _label(state: State, space: Space, seat_id: str) -> str:
    if state.occupancy.seat(space.id, seat_id) is None and (rows := state.past.seats.of((space.id, seat_id))):
        return rows[-1].label
    return label_of(state, space.id, seat_id)


def _row(
    key: str, label: str, count: Count, *, weekday: int | None = None, hour: int | None = None
) -> OccupancyRowView:
    taken, opened = count.taken_minutes, count.open_minutes
    return OccupancyRowView(
        key, label, weekday, hour, taken, opened, round(taken / opened, 4) if opened else None
    )


def _sum(counts: list[Count]) -> Count:
    total = Count()
    for count in counts:
        total.taken_minutes += count.taken_minutes
        total.open_minutes += count.open_minutes
    return total
