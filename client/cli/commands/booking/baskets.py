"""The `deskraft basket` command, which books several seats atomically."""

import re

import click

from deskraft.client.cli import completion, context, hints, relative_dates, render, terminal, typed_arguments
from deskraft.client.cli.commands.booking.bookings import (
    check_in_hint,
    describe_booking,
    print_each,
    wish_of,
)
from deskraft.client.errors import Refused
from deskraft.client.models import Alternative, Booking, Space, Wish
from deskraft.wire import typed
lazy from deskraft.client._async_client import Client

_PLACE = re.compile(r"(?P<seat>.+?) +(?P<date>\S+) +(?P<time>[0-9]\S*)(?: +x(?P<slots>\d{1,3}))?")


def _places(ctx: click.Context, parameter: click.Parameter, values: tuple[str, ...]) -> list[re.Match[str]]:
    matches = []
    for value in values:
        match = _PLACE.fullmatch(value.strip())
        if match is None or (match["slots"] and typed.parse_clock(match["time"]) is None):
            raise click.BadParameter(
                f"{value!r} is not a seat and a time such as 'A1 2026-12-01 10:00' or 'A1 2026-12-01 10:00 x2'"
            )
        completion.DATE.convert(match["date"], parameter, ctx)
        completion.TIME_OR_RANGE.convert(match["time"], parameter, ctx)
        matches.append(match)
    return matches


def _wish(spaces: dict[str, Space], space_id: str | None, place: re.Match[str]) -> Wish:
    candidates = [space for space in spaces.values() if space_id in (None, space.id)]
    seat = typed_arguments.seat_id_of(candidates, place["seat"])
    candidates = typed_arguments.spaces_having(candidates, seat) or candidates
    day = relative_dates.day_of(candidates, place["date"])
    time, slots = completion.TIME_OR_RANGE.convert(place["time"], None, None), int(place["slots"] or 1)
    if "-" in time:
        time, slots = typed_arguments.slots_of(candidates, day, time)
    return wish_of(spaces, space_id, seat, day, time, slots)


@click.command()
@click.argument("places", nargs=-1, required=True, callback=_places, metavar="'SEAT DATE TIME [xSLOTS]'…")
@completion.space_option(help="The space, if several spaces have these seats.")
@context.writing
def basket(places: list[re.Match[str]], space_id: str | None) -> None:
    """Book several seats, all or none.

    Dates and times are local to the space.

    \b
    Example:
      deskraft basket "A1 tomorrow 10:00 x2" "A2 tomorrow 10:00 x2"
    """
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> list[Booking]:
        spaces.update({space.id: space for space in await client.spaces()})
        return await client.basket([_wish(spaces, space_id, place) for place in places])

    bookings = context.run(
        work, explain=lambda refused: _offer_basket(refused, [place[0] for place in places], spaces, space_id)
    )
    lines = [
        line
        for booking in bookings
        for line in (
            describe_booking(render.booked(booking), booking, spaces),
            *check_in_hint(booking),
        )
    ]
    context.show({"items": bookings}, *lines)


def _as_typed(place: Alternative, spaces: dict[str, Space]) -> str:
    space = spaces.get(place.space_id)
    minutes = int(place.ends_at.timestamp() - place.starts_at.timestamp()) // 60
    slots = minutes // space.slot_minutes if space else 1
    return f"{place.seat_id} {place.starts_at:%Y-%m-%d %H:%M}{f' x{slots}' if slots > 1 else ''}"


def _offer_basket(refused: Refused, asked: list[str], spaces: dict[str, Space], space_id: str | None) -> None:
    """Print the result for each item of a refused basket, and suggest a command that uses the first free alternative for each conflict."""
    print_each(refused, asked, spaces)
    items = refused.problem.items
    if not items:
        hints.advise(refused)
    if len(items) != len(asked) or not all(item.code == "ok" or item.alternatives for item in items):
        return
    replacements = [
        text if item.code == "ok" else _as_typed(item.alternatives[0], spaces)
        for text, item in zip(asked, items, strict=True)
    ]
    if len(set(replacements)) < len(replacements):
        return  # Two items got the same alternative, so the suggested basket would fail.
    option = f" --space {space_id}" if space_id else ""
    line = " ".join(f'"{replacement}"' for replacement in replacements)
    terminal.echo(f"Book this instead:\n  deskraft basket {line}{option}{context.server_option()}", err=True)
