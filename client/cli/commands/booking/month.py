"""The `deskraft month` command, which shows a month's hours, charges, no-shows and sales by person."""

from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
lazy from calendar import monthrange

import click
lazy from rich.console import RenderableType

from deskraft.client.cli import completion, context, render
from deskraft.client.cli.commands.booking.reports import SETTINGS_INCOMPLETE
from deskraft.client.cli.pass_amounts import amount_text
from deskraft.client.models import PeopleReport, PersonUsage, Usage
from deskraft.wire.people_report import SOLD_FIELDS, SaleView

INCOMPLETE = "Charges may be missing: the ledger no longer has the dates of some charges from that time."
SALES_INCOMPLETE = "Sales may be missing: the ledger is full, and no longer has the dates of some of them."
NO_SALES = "Passes are valid in every space. To see what was sold, leave out --space."


@click.command()
@click.argument("start", metavar="YYYY-MM", type=click.DateTime(["%Y-%m"]))
@click.option("--space", "space_id", type=completion.SPACE, help="Only this space. [default: all]")
@click.option(
    "--xlsx", "path", type=click.Path(path_type=Path), help="Write a workbook to this file instead."
)
@context.everywhere
def month(start: datetime, space_id: str | None, path: Path | None) -> None:
    """Report a month's hours, charges, no-shows and sales by person.

    For administrators.

    \b
    Examples:
      deskraft month "$(date +%Y-%m)"
      deskraft month "$(date +%Y-%m)" --space hq --xlsx month.xlsx
    """
    _, days = monthrange(start.year, start.month)
    first, last = start.date().isoformat(), start.date().replace(day=days).isoformat()
    if path is None:
        report = context.run(lambda client: client.people_report(space_id, first, last))
        context.show(report, _table(report), hint=_hint(report))
        return
    workbook = context.run(lambda client: client.people_report_xlsx(space_id, first, last))
    with context.saving(path):
        path.write_bytes(workbook)
    context.show({"path": str(path)}, f"Wrote {path}.")


def _hint(report: PeopleReport) -> str:
    hints = {
        INCOMPLETE: report.charges_incomplete,
        SALES_INCOMPLETE: report.sales_incomplete,
        SETTINGS_INCOMPLETE: report.settings_incomplete,
        NO_SALES: report.space_id and not report.has_sales,
    }
    return "\n".join(text for text, applies in hints.items() if applies)


def _table(report: PeopleReport) -> RenderableType:
    if not report.rows:
        return f"No bookings from {report.first_date} to {report.last_date}."
    table = render.table("Person", "Desk hours", "Room hours", "Charged", "No-shows", "Sold")
    for row in report.rows:
        table.add_row(_name(row), *_cells(row), "\n".join([*map(_sale_text, row.sales), *_fee_texts(row)]))
    sums = (
        _sold_text(kind, amount, unit)
        for name, (kind, unit) in SOLD_FIELDS.items()
        if (amount := getattr(report.total, name))
    )
    table.add_row("In all", *_cells(report.total), "\n".join(sums))
    return table


def _name(row: PersonUsage) -> str:
    if row.user:
        return render.person(row.user)
    return f"{row.name} ({row.kind})" if row.name else "Names deleted"


def _cells(usage: Usage) -> list[str]:
    amounts = {
        "desk_hour": usage.charged_desk_hours,
        "room_hour": usage.charged_room_hours,
        "day": usage.charged_days,
    }
    charged = [amount_text(round(amount, 2), unit) for unit, amount in amounts.items() if amount]
    hours = [str(round(amount, 2)) for amount in (usage.desk_hours, usage.room_hours)]
    return [*hours, ", ".join(charged) or "–", str(usage.no_shows)]


def _sale_text(sale: SaleView) -> str:
    remarks = [f"  {text}" for text in (sale.until and f"until {sale.until}", sale.reason) if text]
    return "\n".join([f"{sale.date} {_sold_text(sale.kind, sale.amount, sale.unit)}", *remarks])


def _fee_texts(row: PersonUsage) -> Iterator[str]:
    for rate in row.flat_rates:
        group = f" ({rate.group.name})" if rate.group else ""
        yield f"{rate.date} flat rate: {rate.space_id}{group}\n  until {rate.until}"
    for desk in row.fixed_desks:
        yield f"{desk.date} fixed desk: {desk.space_id}, {desk.label}\n  until {desk.until}"


def _sold_text(kind: str, amount: float, unit: str) -> str:
    return f"{kind.replace('_', ' ')}: {amount_text(round(amount, 2), unit)}"
