"""`deskraft basket`: several seats, all or none."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import click

from deskraft.client.cli import completion, context, hints, render, terminal
from deskraft.client.cli.commands.booking.bookings import check_in_hint, describe_booking, print_each, wish_of
from deskraft.client.errors import Refused
from deskraft.client.models import Booking, Space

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
    lines = [
        line
        for each in bookings
        for line in (describe_booking(render.booked(each), each, spaces), *check_in_hint(each))
    ]
    context.show({"items": bookings}, *lines)


def _offer_basket(refused: Refused, asked: list[str], spaces: dict[str, Space], space_id: str | None) -> None:
    """The result that each item would have had, and the basket with the first free alternative for each conflict."""
    print_each(refused, asked, spaces)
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
