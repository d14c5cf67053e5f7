"""The `deskraft seats` command, which shows a day's free slots as a table, or the floor plan at a given time."""

from datetime import UTC, datetime

import click

from deskraft.client.cli import completion, context, hints, render, render_floor_plan, terminal
from deskraft.client.models import Availability, Space
lazy from deskraft.client._async_client import Client


@click.command()
@completion.space_option(help="Only this space. [default: all of them]")
@completion.date_option("--date", help="The space's local day. [default: today there]")
@click.option("--map", "as_map", is_flag=True, help="Draw the plan of the space at one time.")
@click.option(
    "--time",
    "clock",
    type=completion.TIME,
    metavar="HH:MM",
    help="With --map: the time to show. [default: now, or the first slot of the day]",
)
@completion.having_option(help="Only seats that have this, such as monitor or 'screen>=27'.")
@context.everywhere
def seats(
    space_id: str | None, date: str | None, as_map: bool, clock: str | None, having: tuple[str, ...]
) -> None:
    """Show the seats and their free slots. No log-in needed; with one, your own bookings show as ★.

    \b
    Examples:
      deskraft seats
      deskraft seats --space hq --date tomorrow
      deskraft seats --space hq --with monitor --with 'screen>=27'
      deskraft seats --map --space hq --date tomorrow --time 10:00
    """
    if clock is not None and not as_map:
        raise click.UsageError("--time requires --map")

    attributes, fields = completion.parted(having)

    async def work(client: Client) -> list[tuple[Space, Availability]]:
        spaces = await client.spaces() if space_id is None else [await client.space(space_id)]
        availabilities = []
        for space in spaces:
            today = render.local(datetime.now(UTC), space.timezone).date().isoformat()
            day = await client.availability(space.id, date or today, attributes=attributes, fields=fields)
            availabilities.append((space, day))
        return availabilities

    availabilities = context.run(work, explain=hints.advise)
    empty_message = "There are no spaces yet. An administrator creates one with: deskraft space create --help"
    context.show(
        [day for _, day in availabilities],
        (lambda: _draw(availabilities, as_map, clock)) if availabilities else empty_message,
    )


def _draw(shown: list[tuple[Space, Availability]], as_map: bool, clock: str | None) -> None:
    out = terminal.console()
    for number, (space, day) in enumerate(shown):
        if number:
            out.print()
        slot = render_floor_plan.slot_at(day, clock, datetime.now(UTC)) if as_map else None
        if slot is not None:
            render_floor_plan.draw_plan(out, space, day, slot)
        elif as_map and day.slots:
            out.print(f"{space.name} ({space.id}): no slot at {clock} on {day.date}, {day.timezone}")
        else:
            render.draw_seats(out, space, day)
