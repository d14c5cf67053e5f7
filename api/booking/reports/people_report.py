"""The report by person (JSON, CSV or a workbook). `people_tally` counts; this module puts names to the counts."""

from __future__ import annotations

from collections import defaultdict
from operator import itemgetter

from aiohttp import web
from msgspec.structs import asdict

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.reports.booking_report import PERIOD, chosen_spaces
from deskraft.api.booking.reports.people_tally import PeopleTally, Usage
from deskraft.api.booking.reports.utilisation import span_of
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.spreadsheet import DELIMITER, FORMAT, TABLE_TYPES, table_response, wants_table
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.people import person_view, search_key
from deskraft.node.archive.columns import person_key
from deskraft.statemachine.accounts.users.rules import is_erased
from deskraft.statemachine.booking.passes.units import in_units
from deskraft.statemachine.state import State
from deskraft.wire.bookings import PersonView
from deskraft.wire.people_report import PeopleReportView, PersonUsageView, UsageView

ROW_KINDS = ("member", "guest", "anonymous")  # In the order of the rows.

_Person = tuple[str, str, PersonView | None]  # A row's kind, name and user.
_ANONYMOUS: _Person = ("anonymous", "", None)

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/reports/people",
    "Report booked hours, charges and no-shows by person",
    {200: PeopleReportView},
    query=(*PERIOD, FORMAT, DELIMITER),
    problems=("forbidden", "unknown-space"),
    other_media_types=TABLE_TYPES,
)
async def people_report(context: RequestContext, _: None) -> web.Response:
    """Hours and charges count on the local date that was booked, whenever the booking was made. A no-show has no hours, but
    keeps its charge. Fixed desks are not counted.

    Guests with the same name share a row. Guests whose names are deleted, erased accounts and bookings beyond the retention
    period share the row of the kind `anonymous`.
    """
    state, _user = await require_admin(context)
    first, last = context.query["from"], context.query["to"]
    tally = PeopleTally(state, [span_of(space, first, last) for space in chosen_spaces(context, state)])
    with context.services.concurrency.report():
        await tally.count(context.services.replica.archive, first, last)
        total, rows = await _total_and_rows(state, tally)
    view = PeopleReportView(
        context.query.get("space_id"),
        first.isoformat(),
        last.isoformat(),
        total,
        rows,
        tally.charges_incomplete,
    )
    if wants_table(context):
        return await _table(context, view)
    return json_response(view, context.index)


async def _total_and_rows(state: State, tally: PeopleTally) -> tuple[UsageView, list[PersonUsageView]]:
    people = await _named_people(state, tally)
    total = Usage()
    merged: dict[_Person, Usage] = defaultdict(Usage)
    async for key, usage in paced(tally.by_person.items()):
        if not usage.is_empty():
            merged[people.get(key, _ANONYMOUS)].add(usage)
            total.add(usage)
    rows = []
    async for (kind, name, user), usage in paced(merged.items()):
        order = ROW_KINDS.index(kind), search_key(name), user.login if user else name
        rows.append((order, PersonUsageView(**asdict(_view(usage)), kind=kind, name=name, user=user)))
    return _view(total), [row for _, row in sorted(rows, key=itemgetter(0))]


async def _named_people(state: State, tally: PeopleTally) -> dict[int, _Person]:
    """Return the tally's people who still have a name. A guest's booking is not archived while it has her name."""
    people: dict[int, _Person] = {}
    async for user in paced(list(state.accounts.users.values())):
        key = person_key(user.id)
        if key in tally.by_person and not is_erased(user):
            people[key] = ("member", user.display_name or user.login, person_view(user))
    async for details in paced(list(state.bookings.details.values())):
        if details.guest:
            people[person_key(details.booking_id)] = ("guest", details.guest, None)
    return people


def _view(usage: Usage) -> UsageView:
    return UsageView(
        desk_hours=in_units("desk_hour", usage.desk_minutes),
        room_hours=in_units("room_hour", usage.room_minutes),
        charged_desk_hours=in_units("desk_hour", usage.charged["desk_hour"]),
        charged_room_hours=in_units("room_hour", usage.charged["room_hour"]),
        charged_days=usage.charged["day"],
        no_shows=usage.no_shows,
    )


async def _table(context: RequestContext, view: PeopleReportView) -> web.Response:
    figures = UsageView.__struct_fields__
    remark = "charges may be incomplete" if view.charges_incomplete else ""
    cells = (
        [row.name, row.user and row.user.login, row.kind, *(getattr(row, name) for name in figures), remark]
        for row in view.rows
    )
    columns = ("name", "login", "kind", *figures, "remark")
    return await table_response(context, f"people-{view.first_date}-{view.last_date}", columns, cells)
