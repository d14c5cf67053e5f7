"""Commands for baskets, moves, series and the history of a booking."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import click

from deskraft.client.cli import completion, context, hints, render, terminal
from deskraft.client.errors import Refused
from deskraft.client.models import (
    Alternative,
    Booking,
    Moved,
    Occurrence,
    Placed,
    Planned,
    Series,
    SeriesRecord,
    Space,
    Step,
    Wish,
)

if TYPE_CHECKING:
    from deskraft.client._async_client import Client

_PLACE = re.compile(
    r"(?P<seat>\S+) (?P<date>\d{4}-\d\d-\d\d) (?P<time>([01]\d|2[0-3]):[0-5]\d)(?: x(?P<slots>\d{1,3}))?"
)


def _places(
    _context: click.Context, _parameter: click.Parameter, values: tuple[str, ...]
) -> list[re.Match[str]]:
    found = []
    for value in values:
        match = _PLACE.fullmatch(value)
        if match is None:
            raise click.BadParameter(
                f"{value!r} is not a seat and a time such as 'A1 2026-12-01 10:00' or 'A1 2026-12-01 10:00 x2'"
            )
        found.append(match)
    return found


def wish_of(
    spaces: dict[str, Space], space_id: str | None, seat: str, date: str, time: str, slots: int
) -> Wish:
    """A booking request in the named space, or in the only one that has the seat."""
    having = [space.id for space in spaces.values() if any(each.id == seat for each in space.seats)]
    chosen = space_id or (having[0] if len(having) == 1 else None)
    if chosen is None:
        message = (
            f"several spaces have the seat {seat}: choose one with --space"
            if having
            else f"no space has a seat {seat}"
        )
        raise click.UsageError(message)
    return Wish(chosen, seat, date=date, time=time, slots=slots)


@click.command()
@click.argument("places", nargs=-1, required=True, callback=_places, metavar="'SEAT DATE TIME [xSLOTS]'…")
@click.option(
    "--space",
    "space_id",
    metavar="ID",
    type=completion.SPACE,
    help="Needed if several spaces have such seats.",
)
@context.writing
def basket(places: list[re.Match[str]], space_id: str | None) -> None:
    """Book several seats, all or none.

    Dates and times are local to the space.

    \b
    Example:
      deskraft basket "A1 2026-12-01 10:00 x2" "A2 2026-12-01 10:00 x2"
    """
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> list[Booking]:
        spaces.update({space.id: space for space in await client.spaces()})
        wishes = [
            wish_of(spaces, space_id, each["seat"], each["date"], each["time"], int(each["slots"] or 1))
            for each in places
        ]
        return await client.basket(wishes)

    bookings = context.run(
        work, explain=lambda refused: _offer_basket(refused, [each[0] for each in places], spaces, space_id)
    )
    context.show({"items": bookings}, *(_describe(render.booked(each), each, spaces) for each in bookings))


def _print_each(refused: Refused, asked: list[str], spaces: dict[str, Space]) -> None:
    """The result that each item would have had, with free alternatives."""
    for name, item in zip(asked, refused.problem.items, strict=False):
        terminal.echo(f"  {name}: {'free' if item.code == 'ok' else _why(item)}", err=True)
        for place in item.alternatives:
            space = spaces.get(place.space_id)
            when = render.span(place.starts_at, place.ends_at, space.timezone if space else None)
            terminal.echo(f"    free instead: {place.seat_id}  {when}", err=True)


def _why(item: Placed | Occurrence | Moved) -> str:
    said = [
        f"{name} {value}" for name, value in (("limit", item.limit), ("left", item.left)) if value is not None
    ]
    for name, at in (("try again from", item.until), ("allowed for starts from", item.next_start)):
        if at is not None:
            said.append(f"{name} {at:%Y-%m-%d %H:%M %Z}")
    return f"{item.code} ({', '.join(said)})" if said else item.code


def _offer_basket(refused: Refused, asked: list[str], spaces: dict[str, Space], space_id: str | None) -> None:
    """The result that each item would have had, and the basket with the first free alternative for each conflict."""
    _print_each(refused, asked, spaces)
    items = refused.problem.items
    if not items:
        hints.advise(refused)
    if len(items) != len(asked) or not all(item.code == "ok" or item.alternatives for item in items):
        return
    instead = []
    for text, item in zip(asked, items, strict=True):
        if item.code == "ok":
            instead.append(text)
            continue
        place = item.alternatives[0]
        instead.append(" ".join([place.seat_id, f"{place.starts_at:%Y-%m-%d %H:%M}", *text.split()[3:]]))
    if len(set(instead)) < len(instead):
        return  # two items were offered one place
    option = f" --space {space_id}" if space_id else ""
    line = " ".join(f'"{each}"' for each in instead)
    terminal.echo(f"Book this instead:\n  deskraft basket {line}{option}{context.server_option()}", err=True)


def _describe(what: str, booking: Booking, spaces: dict[str, Space]) -> str:
    space = spaces.get(booking.space_id)
    when = render.span(booking.starts_at, booking.ends_at, space.timezone if space else None)
    return f"{what} {booking.seat_id} in {space.name if space else booking.space_id}: {when}  {booking.id}"


@click.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@click.option("--seat", type=completion.SEAT, help="Another seat in the same space.")
@click.option(
    "--date",
    metavar="YYYY-MM-DD",
    type=completion.DATE,
    help="With --time: the new start, local to the space.",
)
@click.option("--time", metavar="HH:MM", type=completion.TIME, help="With --date.")
@click.option("--slots", type=click.IntRange(min=1), help="How many slots in a row.")
@context.writing
def move(booking_id: str, seat: str | None, date: str | None, time: str | None, slots: int | None) -> None:
    """Move BOOKING to another seat or time. If that fails, you keep what you have.

    \b
    Examples:
      deskraft move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --seat A2
      deskraft move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --date 2026-12-01 --time 12:00
    """
    if (date is None) != (time is None):
        raise click.UsageError("--date and --time go together")
    if seat is None and date is None and slots is None:
        raise click.UsageError("nothing to change: give --seat, --date and --time, or --slots")
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> Booking:
        spaces.update({space.id: space for space in await client.spaces()})
        return await client.move(booking_id, seat_id=seat, date=date, clock=time, slots=slots)

    def command(place: Alternative) -> str:
        begin = place.starts_at
        line = (
            f"deskraft move {booking_id} --seat {place.seat_id} --date {begin:%Y-%m-%d} --time {begin:%H:%M}"
        )
        return line + (hints.slots_option(slots) if slots else "")

    def explain(refused: Refused) -> None:
        if refused.alternatives:
            terminal.echo("You keep what you have. Free instead:", err=True)
            hints.offer(refused.alternatives, spaces, command)
        else:
            hints.advise(refused, booking=booking_id, **({"date": date} if date else {}))

    booking = context.run(work, explain=explain)
    waits = ["It waits for approval there."] if booking.status == "requested" else []
    context.show(booking, _describe("Moved to", booking, spaces), *waits)


@click.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@context.everywhere
def steps(booking_id: str) -> None:
    """Show what happened to BOOKING, when and why.

    \b
    Example:
      deskraft steps 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """

    async def work(client: Client) -> tuple[list[Step], dict[str, Space]]:
        items = await client.steps(booking_id)
        return items, {} if context.wants_json() else {space.id: space for space in await client.spaces()}

    items, spaces = context.run(work, explain=hints.advise)
    table = render.table("At", "What", "Seat", "When", "Why")
    for step in items:
        space = spaces.get(step.space_id)
        when = render.span(step.starts_at, step.ends_at, space.timezone if space else None)
        at = f"{step.at:%Y-%m-%d %H:%M}"
        table.add_row(at, step.kind, step.seat_id, when, step.reason or "")
    context.show({"items": items}, table)


@click.group()
@context.everywhere
def series() -> None:
    """Book the same seat again and again.

    \b
    Examples:
      deskraft series book A1 2026-12-01 10:00 --rule "FREQ=WEEKLY;COUNT=8"
      deskraft series book A1 2026-12-01 10:00 --rule "FREQ=MONTHLY;BYDAY=1TU;COUNT=6"
      deskraft series move SERIES --seat A2
      deskraft series list
      deskraft series show SERIES
      deskraft series cancel SERIES --from BOOKING
    """


@series.command("book")
@click.argument("seat", type=completion.SEAT)
@click.argument("date", metavar="FIRST-DATE", type=completion.DATE)
@click.argument("time", type=completion.TIME, metavar="TIME")
@click.option(
    "--rule",
    required=True,
    help="RFC 5545: daily, weekly or monthly, as FREQ=WEEKLY;BYDAY=TU,TH;COUNT=10 or …;UNTIL=20261231",
)
@click.option("--free", is_flag=True, help="Skip the days that are taken. [default: all or none]")
@click.option(
    "--space",
    "space_id",
    metavar="ID",
    type=completion.SPACE,
    help="Needed if several spaces have that seat.",
)
@click.option(
    "--slots", type=click.IntRange(min=1), default=1, show_default=True, help="How many slots in a row."
)
@context.writing
def series_book(
    seat: str, date: str, time: str, rule: str, free: bool, space_id: str | None, slots: int
) -> None:
    """Book SEAT on each day of a rule, from FIRST-DATE on.

    Dates and TIME are local to the space.

    \b
    Example:
      deskraft series book A1 2026-12-01 10:00 --rule "FREQ=WEEKLY;COUNT=8" --free
    """
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> Planned:
        spaces.update({space.id: space for space in await client.spaces()})
        return await client.plan(wish_of(spaces, space_id, seat, date, time, slots), rule, whole=not free)

    def explain(refused: Refused) -> None:
        _print_each(refused, [f"day {number}" for number in range(1, len(refused.problem.items) + 1)], spaces)
        if not refused.problem.items:
            hints.advise(refused, date=date)
        elif not free:
            terminal.echo("Nothing was booked. To book the days that are free, add --free.", err=True)

    planned = context.run(work, explain=explain)
    lines = [
        f"Not {item.starts_at:%Y-%m-%d %H:%M}: {_why(item)}"
        if item.booking is None
        else _describe(render.booked(item.booking), item.booking, spaces)
        for item in planned.items
    ]
    lines += [f"Not {day}: the clocks skip that time" for day in planned.passed_over]
    rest = f"Cancel the rest with: deskraft series cancel {planned.id}{context.server_option()}"
    context.show(planned, *lines, rest)


@series.command("list")
@click.option("--all", "past_too", is_flag=True, help="Also those that are over.")
@context.everywhere
def series_list(past_too: bool) -> None:
    """List your series, newest first.

    \b
    Example:
      deskraft series list
    """

    async def work(client: Client) -> list[SeriesRecord]:
        items: list[SeriesRecord] = []
        cursor: str | None = None
        while True:
            page = await client.series_page(when=None if past_too else "upcoming", cursor=cursor)
            items += page.items
            cursor = page.next
            if cursor is None:
                return items

    items = context.run(work)
    lines = [f"{each.id}  {each.rrule}  {len(each.booking_ids)} bookings" for each in items]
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

    found, spaces = context.run(work)
    context.show(found, found.rrule, render.bookings_table(found.items, spaces))


@series.command("cancel")
@click.argument("series_id", metavar="SERIES")
@click.option(
    "--from",
    "from_booking_id",
    metavar="BOOKING",
    type=completion.BOOKING,
    help="Only this booking and the later ones.",
)
@click.option("--reason", default="", help="Shown in the history.")
@context.writing
def series_cancel(series_id: str, from_booking_id: str | None, reason: str) -> None:
    """Cancel what is left of SERIES.

    \b
    Examples:
      deskraft series cancel 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
      deskraft series cancel 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --from BOOKING --reason "a new job"
    """
    done = context.run(
        lambda client: client.cancel_series(series_id, from_booking_id=from_booking_id, reason=reason)
    )
    kept = f", {len(done.kept)} kept: too late to cancel" if done.kept else ""
    context.show(done, f"Cancelled {len(done.cancelled)} bookings{kept}.")


@series.command("move")
@click.argument("series_id", metavar="SERIES")
@click.option("--seat", type=completion.SEAT, help="Another seat in the same space.")
@click.option("--time", metavar="HH:MM", type=completion.TIME, help="Another time on the same days.")
@click.option("--slots", type=click.IntRange(min=1), help="How many slots in a row.")
@click.option(
    "--from",
    "from_booking_id",
    metavar="BOOKING",
    type=completion.BOOKING,
    help="Only this booking and the later ones.",
)
@context.writing
def series_move(
    series_id: str, seat: str | None, time: str | None, slots: int | None, from_booking_id: str | None
) -> None:
    """Give what is left of SERIES another seat or time. What cannot move stays.

    \b
    Examples:
      deskraft series move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --seat A2
      deskraft series move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --time 11:00 --from BOOKING
    """
    if seat is None and time is None and slots is None:
        raise click.UsageError("nothing to change: give --seat, --time or --slots")
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> list[Moved]:
        spaces.update({space.id: space for space in await client.spaces()})
        return await client.move_series(
            series_id, from_booking_id=from_booking_id, seat_id=seat, clock=time, slots=slots
        )

    def explain(refused: Refused) -> None:
        terminal.echo("You keep what you have.", err=True)
        _print_each(refused, [f"day {number}" for number in range(1, len(refused.problem.items) + 1)], spaces)

    items = context.run(work, explain=explain)
    lines = [
        _describe(
            "Moved to" if each.code == "ok" else f"Stays ({_why(each)}):",
            each.booking,
            spaces,
        )
        for each in items
    ]
    context.show({"items": items}, *lines)


COMMANDS: dict[str, click.Command] = {
    "basket": basket,
    "move": move,
    "steps": steps,
    "series": series,
}
