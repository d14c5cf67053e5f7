"""The report by person (JSON, CSV or a workbook). The three tallies count; this module puts names to the counts."""

from collections import defaultdict
from datetime import date
from operator import itemgetter
from typing import NamedTuple

from aiohttp import web
from msgspec.structs import asdict

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.reports.booking_report import PERIOD, chosen_spaces
from deskraft.api.booking.reports.fees_tally import FeesTally
from deskraft.api.booking.reports.lost_settings import lacks_flat_rates, lacks_places
from deskraft.api.booking.reports.people_table import LANGUAGE, people_table
from deskraft.api.booking.reports.people_tally import PeopleTally, Usage
from deskraft.api.booking.reports.sales_tally import Sale, SalesTally
from deskraft.api.booking.reports.utilisation import span_of
from deskraft.api.core.local_time import optional_date
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.spreadsheet import DELIMITER, FORMAT, TABLE_TYPES, wants_table
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.people import person_view, search_key
from deskraft.node.archive.columns import person_key
from deskraft.statemachine.accounts.users.model import ERASED, User
from deskraft.statemachine.accounts.users.rules import is_erased
from deskraft.statemachine.booking.passes.model import AccountKey
from deskraft.statemachine.booking.passes.units import in_units
from deskraft.statemachine.state import State
from deskraft.wire.bookings import PersonView
from deskraft.wire.groups import GroupNameView
from deskraft.wire.people_report import PeopleReportView, PersonUsageView, SaleView, UsageView

ROW_KINDS = ("member", "group", "guest", "anonymous")  # In the order of the rows.


class _Person(NamedTuple):
    """The subject of a row."""

    kind: str
    name: str
    user: PersonView | None = None
    group: GroupNameView | None = None


_ANONYMOUS = _Person("anonymous", "")

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/reports/people",
    "Report booked hours, charges, no-shows and sales by person",
    {200: PeopleReportView},
    query=(*PERIOD, FORMAT, DELIMITER, LANGUAGE),
    problems=("forbidden", "unknown-space", "workbook-failed"),
    other_media_types=TABLE_TYPES,
)
async def people_report(context: RequestContext, _: None) -> web.Response:
    """Hours and charges count on the local date that was booked, whenever the booking was made. A no-show has no hours, but
    keeps its charge. Fixed desks have no hours.

    A member with a fixed desk or a flat rate on these dates has a row. A flat rate pauses while its member is
    blocked.

    Sales count for their holder, on the `local_date` of the ledger's file. A group's row has only sales. A report on one of
    several spaces has none.

    Guests with the same name share a row. Guests whose names are deleted, erased accounts and bookings beyond the retention
    period share the row of the kind `anonymous`.
    """
    state, _user = await require_admin(context)
    first, last = context.query["from"], context.query["to"]
    spaces = chosen_spaces(context, state)
    spans = [span_of(space, first, last) for space in spaces]
    tally = PeopleTally(state, spans)
    fees = FeesTally(state, spans)
    sales = SalesTally(state)
    has_sales = len(spaces) == len(state.spaces.by_id)
    with context.services.concurrency.report():
        await tally.count(context.services.replica.archive, first, last)
        if has_sales:
            await sales.count(first, last)
        await fees.count()
        total, rows = await _total_and_rows(state, tally, sales, fees)
    view = PeopleReportView(
        context.query.get("space_id"),
        first.isoformat(),
        last.isoformat(),
        total,
        rows,
        tally.charges_incomplete,
        has_sales,
        sales.is_incomplete,
        await lacks_places(state, spans) or await lacks_flat_rates(state, spans),
    )
    if wants_table(context):
        return await people_table(context, view)
    return json_response(view, context.index)


async def _total_and_rows(
    state: State, tally: PeopleTally, sales: SalesTally, fees: FeesTally
) -> tuple[UsageView, list[PersonUsageView]]:
    people = await _named_people(state, tally)
    total = Usage()
    merged: dict[_Person, Usage] = defaultdict(Usage)
    async for key, usage in paced(tally.by_person.items()):
        if not usage.is_empty():
            merged[people.get(key, _ANONYMOUS)].add(usage)
    items: dict[_Person, list[Sale]] = defaultdict(list)
    async for (account_key, group_name), account_sales in paced(sales.by_buyer.items()):
        holder = _holder(state, account_key, group_name)
        items[holder] += account_sales
        for sale in account_sales:
            merged[holder].sold[sale.kind, sale.unit] += sale.amount
    async for user_id in paced(fees.payer_ids):
        merged.setdefault(_user(state, user_id), Usage())
    rows = []
    async for person, usage in paced(merged.items()):
        total.add(usage)
        order = (
            ROW_KINDS.index(person.kind),
            search_key(person.name),
            person.user.login if person.user else person.name,
        )
        sale_views = [_sale_view(sale) for sale in sorted(items[person], key=lambda sale: sale.day)]
        user_id = ERASED if person == _ANONYMOUS else person.user.id if person.user else ""
        row = PersonUsageView(
            **asdict(_view(usage)),
            **person._asdict(),
            sales=sale_views,
            flat_rates=fees.flat_rates.get(user_id, []),
            fixed_desks=fees.fixed_desks.get(user_id, []),
        )
        rows.append((order, row))
    return _view(total), [row for _, row in sorted(rows, key=itemgetter(0))]


async def _named_people(state: State, tally: PeopleTally) -> dict[int, _Person]:
    """Return the tally's people who still have a name. A booking is not archived while it has a guest's name."""
    people: dict[int, _Person] = {}
    async for user in paced(list(state.accounts.users.values())):
        key = person_key(user.id)
        if key in tally.by_person and not is_erased(user):
            people[key] = _member(user)
    async for details in paced(list(state.bookings.details.values())):
        if details.guest:
            people[person_key(details.booking_id)] = _Person("guest", details.guest)
    return people


def _member(user: User) -> _Person:
    return _Person("member", user.display_name or user.login, person_view(user))


def _holder(state: State, key: AccountKey, deleted_name: str) -> _Person:
    """Return the holder of an account. A group that was deleted before rules version 10 has no `deleted_name`, and is named by its id."""
    if key.group_id:
        group = None if key.user_id == ERASED else state.accounts.groups.get(key.group_id)
        name = group.name if group else deleted_name or key.group_id
        return _Person("group", name, group=GroupNameView(key.group_id, name))
    return _user(state, key.user_id)


def _user(state: State, user_id: str) -> _Person:
    user = state.accounts.users.get(user_id)
    return _ANONYMOUS if user is None or is_erased(user) else _member(user)


def _sale_view(sale: Sale) -> SaleView:
    day = date.fromordinal(sale.day).isoformat()
    amount = in_units(sale.unit, sale.amount)
    return SaleView(day, sale.kind, sale.unit, amount, optional_date(sale.until), sale.reason or None)


def _view(usage: Usage) -> UsageView:
    return UsageView(
        desk_hours=in_units("desk_hour", usage.desk_minutes),
        room_hours=in_units("room_hour", usage.room_minutes),
        charged_desk_hours=in_units("desk_hour", usage.charged["desk_hour"]),
        charged_room_hours=in_units("room_hour", usage.charged["room_hour"]),
        charged_days=usage.charged["day"],
        no_shows=usage.no_shows,
        **{f"{kind}_{unit}s": in_units(unit, amount) for (kind, unit), amount in usage.sold.items()},
    )
