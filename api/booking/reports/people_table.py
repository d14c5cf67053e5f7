"""The report by person as a file: with the API's names for scripts, or with the page's texts for a reader."""

import json
from collections.abc import Iterable
from functools import cache
from importlib.resources import files

from aiohttp import web

from deskraft.api.auth.invoice_contacts import contact_of
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.endpoint import choice
from deskraft.api.core.spreadsheet import table_response
from deskraft.api.core.views.serializers import group_names
from deskraft.wire.people_report import SOLD_FIELDS, PeopleReportView, PersonUsageView, SaleView

_LOCALES = files("deskraft.api") / "web" / "locales"
LANGUAGE = choice(
    "headings",
    tuple(
        sorted(file.name.removesuffix(".json") for file in _LOCALES.iterdir() if file.name.endswith(".json"))
    ),
    "The language of a file's headings and words. Without it, they are the API's names.",
)
_CELL_CHARS = 32_000  # A cell of Excel holds 32,767.

# The page's texts that make up the heading of each column.
_HEADINGS = {
    "name": ("admin.month.person",),
    "login": ("admin.column.login",),
    "kind": ("admin.column.kind",),
    "desk_hours": ("admin.month.deskHours",),
    "room_hours": ("admin.month.roomHours",),
    "charged_desk_hours": ("admin.month.charged", "passes.unit.desk_hour"),
    "charged_room_hours": ("admin.month.charged", "passes.unit.room_hour"),
    "charged_days": ("admin.month.charged", "passes.unit.day"),
    "no_shows": ("admin.noShows",),
    "remark": ("desk.note",),
    "group": ("admin.column.group",),
    "sales": ("admin.month.sold",),
    **{
        name: (f"admin.month.sale.{kind}", f"passes.unit.{unit}")
        for name, (kind, unit) in SOLD_FIELDS.items()
    },
    "flat_rates": ("admin.month.flatRate",),
    "fixed_desks": ("admin.month.fixedDesk",),
    "employee_id": ("admin.column.employee_id",),
    "email": ("admin.column.email",),
    "groups": ("admin.column.groups",),
}

Texts = dict[str, str]


@cache
def _texts(language: str) -> Texts:
    texts: Texts = json.loads((_LOCALES / f"{language}.json").read_bytes())
    return texts if language == "en" else _texts("en") | texts


async def people_table(context: RequestContext, view: PeopleReportView) -> web.Response:
    """Return the report as CSV or as a workbook."""
    language = context.query.get(LANGUAGE.name)
    texts = _texts(language) if language else {}
    headings = [": ".join(texts[key] for key in keys) if texts else name for name, keys in _HEADINGS.items()]
    remarks = []
    if view.charges_incomplete:
        remarks.append(texts.get("admin.month.incomplete", "charges may be incomplete"))
    if view.sales_incomplete:
        remarks.append(texts.get("admin.month.salesIncomplete", "sales may be incomplete"))
    if view.settings_incomplete:
        remarks.append(texts.get("admin.settingsIncomplete", "settings may be incomplete"))
    cells = (_cells(context, row, "; ".join(remarks), texts, has_sales=view.has_sales) for row in view.rows)
    return await table_response(context, f"people-{view.first_date}-{view.last_date}", headings, cells)


def _cells(
    context: RequestContext, row: PersonUsageView, remark: str, texts: Texts, *, has_sales: bool
) -> list[object]:
    state, user_id = context.services.replica.state, row.user.id if row.user else ""
    employee_id, address = contact_of(state, context.identity(), user_id)
    words = {
        "employee_id": employee_id,
        "email": address,
        "groups": _cell(group.name for group in group_names(state, state.accounts.groups_of(user_id))),
        "login": row.user and row.user.login,
        "kind": texts.get(f"admin.month.kind.{row.kind}", row.kind),
        "remark": remark,
        "group": row.group and row.group.id,
        "sales": _cell(_sale_text(sale, texts) for sale in row.sales),
        "flat_rates": _cell(
            f"{rate.date} – {rate.until} {rate.space_id}" + (f" ({rate.group.name})" if rate.group else "")
            for rate in row.flat_rates
        ),
        "fixed_desks": _cell(
            f"{desk.date} – {desk.until} {desk.space_id}, {desk.label}" for desk in row.fixed_desks
        ),
    }
    if not has_sales:  # A zero would say that nothing was sold.
        words |= dict.fromkeys(SOLD_FIELDS)
        words["sales"] = texts.get("admin.month.noSales", "only the report on all spaces has sales")
    return [words[name] if name in words else getattr(row, name) for name in _HEADINGS]


def _cell(items: Iterable[str]) -> str:
    text = "; ".join(items)
    return text if len(text) <= _CELL_CHARS else f"{text[:_CELL_CHARS]}…"


def _sale_text(sale: SaleView, texts: Texts) -> str:
    dates = f"{sale.date} – {sale.until}" if sale.until else sale.date
    kind = texts.get(f"admin.month.sale.{sale.kind}", sale.kind)
    unit = texts.get(f"passes.unit.{sale.unit}", sale.unit)
    reason = f" ({sale.reason})" if sale.reason else ""
    return f"{dates} {kind}, {unit}: {sale.amount}{reason}"
