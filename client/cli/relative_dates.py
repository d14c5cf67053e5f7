"""Finds the space whose "tomorrow" a command means, if the command names no space and the spaces are on different dates."""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, date, datetime
from typing import Any

import click

from deskraft.client.cli import render, terminal
from deskraft.client.errors import Refused
from deskraft.wire import typed
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.models import Space

Values = Mapping[str, Any]


def day_in(zone_name: str, text: str) -> date:
    """Resolve a valid date, such as "tomorrow", by the calendar of a time zone."""
    return _day(render.local(datetime.now(UTC), zone_name).date(), text)


def _day(today: date, text: str) -> date:
    day = typed.parse_day(text, today)
    assert day is not None  # The parameter's click type has already validated the date.
    return day


def day_of(spaces: Sequence[Space], text: str) -> str:
    """Resolve a date to YYYY-MM-DD as these spaces do. If they differ, use this machine's calendar and say so."""
    days = {day_in(space.timezone, text) for space in spaces}
    if len(days) == 1:
        return days.pop().isoformat()
    day = _day(datetime.now().astimezone().date(), text)
    if days:
        terminal.echo(
            f"The spaces are on different dates. By this machine's clock, {text} is {day}.", err=True
        )
    return day.isoformat()


async def spaces_meant(client: Client, spaces: Sequence[Space], values: Values) -> Sequence[Space]:
    """Return those of the spaces to which the running command applies, as far as that matters for its dates."""
    current = click.get_current_context()
    find = _SPACE_IDS.get(current.command_path.removeprefix(f"{current.find_root().command_path} "))
    if find is None or len({day_in(space.timezone, "today") for space in spaces}) < 2:
        return spaces
    with suppress(Refused):  # The command itself reports a refusal.
        ids = await find(client, values)
        return [space for space in spaces if space.id in ids] or spaces
    return spaces


async def _of_series(client: Client, values: Values) -> set[str]:
    return {booking.space_id for booking in (await client.series(values["series_id"])).items}


async def _of_fixed_desks(client: Client, values: Values) -> set[str]:
    desks = await client.assignments.mine()
    return {desk.space_id for desk in desks if values["assignment_id"] in (None, desk.id)}


async def _of_bookings(client: Client, _: Values) -> set[str]:
    bookings = client.bookings(when="upcoming", limit=200)
    return {booking.space_id async for booking in bookings if booking.status in ("confirmed", "requested")}


async def _of_week(client: Client, _: Values) -> set[str]:
    return {(await client.week()).space_id}


async def _with_rooms(client: Client, _: Values) -> set[str]:
    return {space.id for space in await client.spaces() if any(seat.kind == "room" for seat in space.seats)}


_SPACE_IDS: dict[str, Callable[[Client, Values], Awaitable[Collection[str]]]] = {
    "assignment reclaim": _of_fixed_desks,
    "assignment release": _of_fixed_desks,
    "away": _of_bookings,
    "room book": _with_rooms,
    "room find": _with_rooms,
    "series extend": _of_series,
    "series move": _of_series,
    "week": _of_week,
}
