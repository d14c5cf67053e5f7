"""Recurring bookings: `deskraft series …`, and days off: `deskraft away`."""

from typing import Any
lazy from collections.abc import Sequence

import click

from deskraft.client.cli import completion, context, hints, render, terminal
from deskraft.client.cli.answers import Answers, answer_option
from deskraft.client.cli.commands.booking import lost_refunds
from deskraft.client.cli.commands.booking.bookings import (
    check_in_hint,
    describe_booking,
    for_person,
    format_refusal,
    print_each,
    user_id_of,
    wish_of,
)
from deskraft.client.cli.commands.spaces.outages import confirm_approval
from deskraft.client.errors import Refused
from deskraft.client.models import (
    Attendee,
    Booking,
    GivenUp,
    Moved,
    Planned,
    Series,
    SeriesPreview,
    SeriesRecord,
    Space,
)
lazy from deskraft.client._async_client import Client


@click.command()
@click.argument("first", metavar="DATE", type=completion.DATE)
@click.argument("last", metavar="[LAST]", required=False, type=completion.DATE)
@click.option("--reason", default="", help="The reason, shown in the bookings' history.")
@context.writing
def away(first: str, last: str | None, reason: str) -> None:
    """Cancel your bookings on the days from DATE to LAST.

    You also leave the waitlists for those days.

    \b
    Examples:
      deskraft away tomorrow
      deskraft away monday "$(date -I -d '2 weeks')" --reason holiday
    """

    async def work(client: Client) -> GivenUp:
        await lost_refunds.confirm_days(client, first, last or first)
        return await client.cancel_days(first, last, reason=reason)

    result = context.run(work)
    kept_suffix = f", {len(result.kept)} kept: too late to cancel" if result.kept else ""
    context.show(result, f"Cancelled {len(result.cancelled)} bookings{kept_suffix}.")


@click.group()
@context.everywhere
def series() -> None:
    """Book a recurring seat.

    \b
    Examples:
      deskraft series book A1 tomorrow 10:00 --rule "FREQ=WEEKLY;COUNT=8"
      deskraft series book A1 tomorrow 10:00 --rule "FREQ=MONTHLY;COUNT=6"
      deskraft series move SERIES --seat A2
      deskraft series extend SERIES "$(date -I -d '6 months')"
      deskraft series list
      deskraft series show SERIES
      deskraft series cancel SERIES --from BOOKING
    """


_from_option = click.option(
    "--from",
    "from_booking_id",
    metavar="BOOKING",
    type=completion.BOOKING,
    help="Only this booking and the later ones.",
)
dry_run_option = click.option("--dry-run", is_flag=True, help="Only show the dates and their clashes.")


def _show_preview(preview: SeriesPreview) -> None:
    lines = []
    for item in preview.items:
        result = "free" if item.code == "ok" else format_refusal(item)
        lines.append(f"{item.starts_at:%a %Y-%m-%d %H:%M}  {item.seat_id}  {result}")
        lines += [
            f"  free instead: {other.seat_id} {other.starts_at:%Y-%m-%d %H:%M}" for other in item.alternatives
        ]
    lines += [f"Not {day}: the clocks skip that time" for day in preview.passed_over]
    if preview.subject:
        lines.append(f"Title: {preview.subject}")
    context.show(preview, *lines, *_invited_lines(preview.attendees), "Nothing was changed.")


def _invited_lines(attendees: Sequence[Attendee]) -> list[str]:
    return [f"Invited: {', '.join(attendee.name for attendee in attendees)}"] if attendees else []


def _planned_lines(planned: Planned, spaces: dict[str, Space]) -> list[str]:
    lines = [
        f"Not {item.starts_at:%Y-%m-%d %H:%M}: {format_refusal(item)}"
        if item.booking is None
        else describe_booking(render.booked(item.booking), item.booking, spaces)
        for item in planned.items
    ]
    lines += [f"Not {day}: the clocks skip that time" for day in planned.passed_over]
    lines += next((check_in_hint(item.booking) for item in planned.items if item.booking), [])
    return lines


@series.command("book")
@click.argument("seat", type=completion.SEAT)
@click.argument("date", metavar="FIRST-DATE", type=completion.DATE)
@click.argument("time", type=completion.TIME_OR_RANGE, metavar="TIME")
@click.option(
    "--rule",
    required=True,
    help="RFC 5545: daily, weekly or monthly, as FREQ=WEEKLY;BYDAY=TU,TH;COUNT=10 or …;UNTIL=YYYYMMDD",
)
@click.option("--free", is_flag=True, help="Skip the days that are taken. [default: all or none]")
@completion.space_option(help="The space, if several spaces have that seat.")
@context.slots_option
@dry_run_option
@for_person
@answer_option
@context.writing
def series_book(
    seat: str,
    date: str,
    time: str,
    rule: str,
    free: bool,
    space_id: str | None,
    slots: int,
    dry_run: bool,
    login: str | None,
    answers: Answers,
) -> None:
    """Book SEAT on each day of a rule, from FIRST-DATE on.

    Dates and TIME are local to the space.

    \b
    Example:
      deskraft series book A1 tomorrow 10:00 --rule "FREQ=WEEKLY;COUNT=8" --free
    """
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> Planned | SeriesPreview:
        spaces.update({space.id: space for space in await client.spaces()})
        user_id = None if login is None else await user_id_of(client, login)
        wish = wish_of(spaces, space_id, seat, date, time, slots)
        if dry_run:
            return await client.preview_series(wish, rule, user_id=user_id, answers=answers)
        return await client.plan(wish, rule, whole=not free, user_id=user_id, answers=answers)

    def explain(refused: Refused) -> None:
        print_each(refused, [f"day {number}" for number in range(1, len(refused.problem.items) + 1)], spaces)
        if not refused.problem.items:
            hints.advise(refused, date=date)
        elif not free:
            terminal.echo("Nothing was booked. To book the days that are free, add --free.", err=True)

    planned = context.run(work, explain=explain)
    if isinstance(planned, SeriesPreview):
        _show_preview(planned)
        return
    rest = f"Cancel the rest with: deskraft series cancel {planned.id}{context.server_option()}"
    context.show(planned, *_planned_lines(planned, spaces), rest)


@series.command("extend")
@click.argument("series_id", metavar="SERIES")
@click.argument("until", type=completion.DATE)
@dry_run_option
@context.writing
def series_extend(series_id: str, until: str, dry_run: bool) -> None:
    """Add the free dates up to UNTIL to SERIES.

    The new dates have the series' title and attendees, which --dry-run shows. A change of a single date is
    not repeated.

    \b
    Example:
      deskraft series extend 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d "$(date -I -d '6 months')"
    """
    if dry_run:
        _show_preview(context.run(lambda client: client.preview_series_extension(series_id, until)))
        return

    async def work(client: Client) -> tuple[dict[str, Space], Planned]:
        return {space.id: space for space in await client.spaces()}, await client.extend_series(
            series_id, until
        )

    spaces, planned = context.run(work)
    attendees = next((item.booking.attendees for item in planned.items if item.booking), [])
    context.show(planned, *_planned_lines(planned, spaces), *_invited_lines(attendees))


@series.command("restore")
@click.argument("series_id", metavar="SERIES")
@click.argument("booking_id", metavar="BOOKING")
@context.writing
def series_restore(series_id: str, booking_id: str) -> None:
    """Book a cancelled date of SERIES again, as a new booking.

    `deskraft undo` brings back BOOKING itself.

    \b
    Example:
      deskraft series restore 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d BOOKING
    """
    booking = context.run(lambda client: client.restore_series_date(series_id, booking_id))
    context.show(
        booking, f"{booking.starts_at:%Y-%m-%d %H:%M} is back in the series, as booking {booking.id}."
    )


@series.command("list")
@click.option("--all", "past_too", is_flag=True, help="Include series that have ended.")
@for_person
@context.everywhere
def series_list(past_too: bool, login: str | None) -> None:
    """List your series, or another person's, newest first.

    \b
    Example:
      deskraft series list
    """

    async def work(client: Client) -> list[SeriesRecord]:
        items: list[SeriesRecord] = []
        cursor: str | None = None
        user_id = None if login is None else await user_id_of(client, login)
        while True:
            page = await client.series_page(
                when=None if past_too else "upcoming", cursor=cursor, user_id=user_id
            )
            items += page.items
            cursor = page.next
            if cursor is None:
                return items

    items = context.run(work)
    lines = [f"{record.id}  {record.rrule}  {len(record.booking_ids)} bookings" for record in items]
    context.show({"items": items}, *(lines or ["No series."]))


@series.command("show")
@click.argument("series_id", metavar="SERIES")
@context.everywhere
def series_show(series_id: str) -> None:
    """Show the bookings of SERIES.

    \b
    Example:
      deskraft series show 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """

    async def work(client: Client) -> tuple[Series, dict[str, Space]]:
        return await client.series(series_id), {space.id: space for space in await client.spaces()}

    record, spaces = context.run(work)
    context.show(record, record.rrule, render.bookings_table(record.items, spaces))


@series.command("change")
@click.argument("series_id", metavar="SERIES")
@answer_option
@click.option("--from", "from_id", metavar="BOOKING", type=completion.BOOKING, help="From this date on.")
@context.writing
def series_change(series_id: str, answers: Answers, from_id: str | None) -> None:
    """Change answers on the remaining dates of SERIES.

    Each date keeps its other answers. An empty TEXT removes one.

    \b
    Example:
      deskraft series change 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --answer "Plate=B 123"
    """
    if answers is None:
        raise click.UsageError("give an --answer")
    changed = context.run(
        lambda client: client.rooms.change_series(series_id, answers=answers, from_booking_id=from_id),
        explain=hints.advise,
    )
    context.show(changed, "The answers of the remaining dates are changed.")


@series.command("cancel")
@click.argument("series_id", metavar="SERIES")
@_from_option
@click.option("--reason", default="", help="The reason, shown in the bookings' history.")
@context.removing
def series_cancel(series_id: str, from_booking_id: str | None, reason: str) -> None:
    """Cancel the remaining bookings of SERIES.

    \b
    Examples:
      deskraft series cancel 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
      deskraft series cancel 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --from BOOKING --reason "a new job"
    """

    async def work(client: Client) -> GivenUp:
        await lost_refunds.confirm_series(client, series_id, from_booking_id)
        return await client.cancel_series(series_id, from_booking_id=from_booking_id, reason=reason)

    result = context.run(work)
    kept_suffix = f", {len(result.kept)} kept: too late to cancel" if result.kept else ""
    context.show(result, f"Cancelled {len(result.cancelled)} bookings{kept_suffix}.")


@series.command("move")
@click.argument("series_id", metavar="SERIES")
@click.option("--seat", type=completion.SEAT, help="Another seat in the same space.")
@click.option("--time", metavar="HH:MM", type=completion.TIME_OR_RANGE, help="Another time of day.")
@click.option(
    "--date",
    type=completion.DATE,
    help="The new day of the first date that moves. The later dates follow it.",
)
@click.option("--slots", type=click.IntRange(min=1), help="How many slots in a row.")
@_from_option
@dry_run_option
@context.writing
def series_move(
    series_id: str,
    seat: str | None,
    time: str | None,
    date: str | None,
    slots: int | None,
    from_booking_id: str | None,
    dry_run: bool,
) -> None:
    """Move the rest of SERIES to another seat, time or day. Bookings that cannot be moved are unchanged.

    \b
    Examples:
      deskraft series move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --seat A2
      deskraft series move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --time 11:00 --from BOOKING
      deskraft series move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --date thursday --dry-run
    """
    if seat is None and time is None and date is None and slots is None:
        raise click.UsageError("nothing to change: give --seat, --time, --date or --slots")
    changes: dict[str, Any] = {
        "from_booking_id": from_booking_id,
        "seat_id": seat,
        "clock": time,
        "slots": slots,
        "date": date,
    }
    if dry_run:
        _show_preview(context.run(lambda client: client.preview_series_move(series_id, **changes)))
        return
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> list[Moved]:
        spaces.update({space.id: space for space in await client.spaces()})
        return await client.move_series(series_id, **changes)

    def explain(refused: Refused) -> None:
        terminal.echo("Your bookings are unchanged.", err=True)
        print_each(refused, [f"day {number}" for number in range(1, len(refused.problem.items) + 1)], spaces)

    items = context.run(work, explain=explain)
    lines = [
        describe_booking(
            "Moved to" if item.code == "ok" else f"Stays ({format_refusal(item)}):",
            item.booking,
            spaces,
        )
        for item in items
    ]
    context.show({"items": items}, *lines)


@series.command("approve")
@click.argument("series_id", metavar="SERIES")
@context.writing
def series_approve(series_id: str) -> None:
    """Approve all pending bookings of SERIES. For staff.

    \b
    Example:
      deskraft series approve 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """

    async def work(client: Client) -> list[Booking]:
        await confirm_approval(client, series_id=series_id)
        return await client.approve_series(series_id)

    items = context.run(work)
    context.show({"items": items}, f"Approved {len(items)} bookings.")


@series.command("decline")
@click.argument("series_id", metavar="SERIES")
@click.option("--reason", default="", help="The reason, shown to the owner of the series.")
@context.writing
def series_decline(series_id: str, reason: str) -> None:
    """Decline all bookings of SERIES that wait for approval. For staff.

    \b
    Example:
      deskraft series decline 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --reason "a workshop"
    """
    items = context.run(lambda client: client.decline_series(series_id, reason=reason))
    context.show({"items": items}, f"Declined {len(items)} bookings.")
