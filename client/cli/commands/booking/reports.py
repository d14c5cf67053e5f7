"""The `deskraft report` command, which shows seat usage as a table, a weekly heat map, JSON or CSV."""

from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import click
lazy from rich.console import RenderableType

from deskraft.client.cli import completion, context, render, terminal
from deskraft.client.models import BookingReport, Occupancy
lazy from deskraft.client._async_client import Client

DEFAULT_DAYS = 30
SETTINGS_INCOMPLETE = (
    "Figures may be wrong: a seat, person or space has changed so often "
    "that its settings of that time are no longer stored."
)
INCOMPLETE = "+: incomplete. Anonymised bookings count as bookings and time, but not as people."
WEEKDAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
SHADES = " ░▒▓█"
BY = ("day", "hour", "seat", "zone", "group", "space", "weekday-hour")
BOOKINGS_BY = ("day", "seat", "zone", "group", "space", "lead")
LEADS = {
    "fixed": "fixed desks",
    "hour": "less than an hour", "day": "less than a day", "three-days": "less than 3 days", "week": "less than a week",
    "month": "less than 30 days", "later": "more",
}  # fmt: skip


@click.command()
@click.argument("space_id", metavar="[SPACE]", required=False, type=completion.SPACE)
@completion.date_option("--from", "first", help="First day. [default: 29 days before the last]")
@completion.date_option("--to", "last", help="Last day, included. [default: yesterday]")
@click.option(
    "--bookings", is_flag=True, help="Count bookings, people, no-shows and how far ahead they booked."
)
@click.option(
    "--by",
    type=click.Choice(tuple(dict.fromkeys(BY + BOOKINGS_BY))),
    help="What to group the rows by. [default: day; without SPACE: space]",
)
@click.option("--rooms", is_flag=True, help="Report on rooms instead of desks.")
@click.option("--csv", "path", type=click.Path(path_type=Path), help="Write the rows to this file instead.")
@context.everywhere
def report(
    space_id: str | None,
    first: str | None,
    last: str | None,
    bookings: bool,
    by: str | None,
    rooms: bool,
    path: Path | None,
) -> None:
    """Show occupancy or booking statistics.

    For administrators. In the weekly heat map, darker cells mean higher occupancy. `deskraft month` reports by person.

    \b
    Examples:
      deskraft report
      deskraft report hq --by weekday-hour
      deskraft report hq --bookings --by group
      deskraft report hq --from "$(date -I -d '1 week ago')" --to today --by seat --csv week.csv
    """
    until = last or (datetime.now(UTC).date() - timedelta(days=1)).isoformat()
    since = first or (date.fromisoformat(until) - timedelta(days=DEFAULT_DAYS - 1)).isoformat()
    kind = by or ("day" if space_id else "space")
    if kind not in (BOOKINGS_BY if bookings else BY):
        raise click.UsageError(f"--by {kind} must be used {'without' if bookings else 'with'} --bookings")

    async def work(client: Client) -> Occupancy | BookingReport | bytes:
        if bookings:
            fetch_report = client.booking_report if path is None else client.booking_report_csv
            return await fetch_report(space_id, since, until, kind, rooms=rooms)
        if path is not None:
            return await client.occupancy_csv(space_id, since, until, kind, rooms=rooms)
        return await client.occupancy(space_id, since, until, kind, rooms=rooms)

    result = context.run(work)
    if isinstance(result, bytes):
        assert path is not None
        with context.saving(path):
            path.write_bytes(result)
        terminal.echo(f"Wrote {path}.")
        return
    hint = SETTINGS_INCOMPLETE if result.settings_incomplete else ""
    if isinstance(result, BookingReport):
        context.show(result, *_bookings(result), hint=hint)
    else:
        context.show(result, *(_heat(result) if kind == "weekday-hour" else _rows(result)), hint=hint)


def _rows(answer: Occupancy) -> list[RenderableType]:
    table = render.table(answer.by.capitalize(), "Taken", "Open", "Share", "")
    for row in answer.rows:
        if answer.by == "hour" and not row.open_minutes and not row.taken_minutes:
            continue
        bar = "█" * round(20 * min(1.0, row.share or 0.0))
        table.add_row(
            row.label or "–", _hours(row.taken_minutes), _hours(row.open_minutes), _percent(row.share), bar
        )
    share = answer.taken_minutes / answer.open_minutes if answer.open_minutes else None
    total = f"{_percent(share)} of {_hours(answer.open_minutes)} taken"
    return [table, f"{answer.first_date} to {answer.last_date}: {total}"]


def _bookings(answer: BookingReport) -> list[RenderableType]:
    table = render.table(
        answer.by.capitalize(), "Bookings", "People", "Time", "No-shows", "Cancelled", "Ahead"
    )
    for row in [*answer.rows, answer.total]:
        name = "In all" if row is answer.total else LEADS.get(row.label, row.label) or "–"
        people = f"{row.people}+" if row.people_incomplete else row.people
        numbers = (row.bookings, people, _hours(row.minutes), row.no_shows, row.cancelled)
        table.add_row(name, *map(str, numbers), "–" if row.lead_hours is None else f"{row.lead_hours} h")
    return [
        table,
        f"{answer.first_date} to {answer.last_date}. Ahead: half of them booked earlier than that.",
        *(
            [f"People and time include {days} days of fixed desks."]
            if (days := answer.total.fixed_days)
            else []
        ),
        *([INCOMPLETE] if answer.total.people_incomplete else []),
    ]


def _heat(answer: Occupancy) -> list[str]:
    share = {(row.weekday, row.hour): row.share for row in answer.rows}
    lines = ["     " + "".join(f"{hour:<3}" for hour in range(24))]
    for weekday, name in enumerate(WEEKDAYS, 1):
        shades = [_shade(share.get((weekday, hour))) for hour in range(24)]
        lines.append(f"{name}  " + "".join(shade * 2 + " " for shade in shades))
    legend = f"· closed, {SHADES[1:]} up to 25, 50, 75, 100 %"
    return [*lines, f"{answer.first_date} to {answer.last_date}, {answer.timezone}; {legend}"]


def _shade(share: float | None) -> str:
    if share is None:
        return "·"
    return SHADES[min(4, -int(-share * 4 // 1))]


def _hours(minutes: int) -> str:
    return f"{minutes / 60:.1f} h"


def _percent(share: float | None) -> str:
    return "–" if share is None else f"{share:.1%}"
