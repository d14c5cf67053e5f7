"""Turns arguments as people type them into what the API takes, before a command runs.

`HQ` becomes `hq` and `a1` becomes `A1`; `tomorrow` becomes a date in the space's time zone; `9-17` becomes a start and a number of
slots; the end of a booking's id becomes the id. The cluster is asked only when an argument needs it. A name that matches nothing stays
as it is, for the cluster to refuse.
"""

from __future__ import annotations

import functools
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta
from typing import TYPE_CHECKING, Any

import click

from deskraft.client.cli import completion, context, render
from deskraft.client.errors import Refused
from deskraft.wire import typed
from deskraft.wire.names import SPACE_ID_PATTERN, NameIndex

if TYPE_CHECKING:
    from deskraft.client._async_client import Client
    from deskraft.client.models import Booking, Space

_ID_END = re.compile(r"[0-9a-fA-F-]{4,35}")
_WHOLE_ID = re.compile(r"[0-9a-fA-F-]{36}")
_LIVE = ("confirmed", "requested")
MAX_BOOKINGS_SEARCHED = 1_000  # of the caller's newest

Values = dict[str, Any]


def install(command: click.Command) -> None:
    """Make a command, or all those of a group, resolve their arguments before they run."""
    if isinstance(command, click.Group):
        for each in command.commands.values():
            install(each)
    callback = command.callback
    if callback is None:
        return

    @functools.wraps(callback)
    def resolved(**values: Any) -> Any:
        arguments = _Arguments(command, values)
        if arguments.need_cluster():
            context.run(arguments.resolve)
        return callback(**values)

    command.callback = resolved


class _Arguments:
    def __init__(self, command: click.Command, values: Values) -> None:
        self._command = command
        self._values = values

    def _of(self, *kinds: object) -> list[tuple[str, str]]:
        """The name and each text of the parameters of these types."""
        given = [
            (each.name or "", self._values.get(each.name or ""))
            for each in self._command.params
            if each.type in kinds
        ]
        return [
            (name, text)
            for name, value in given
            for text in (value if isinstance(value, tuple) else [value])
            if text
        ]

    def _rewrite(self, rewrite: Callable[[str], str], *kinds: object) -> None:
        for name in dict(self._of(*kinds)):
            value = self._values[name]
            self._values[name] = tuple(map(rewrite, value)) if isinstance(value, tuple) else rewrite(value)

    def need_cluster(self) -> bool:
        return bool(
            self._of(completion.SEAT)
            or any(not re.fullmatch(SPACE_ID_PATTERN, text) for _, text in self._of(completion.SPACE))
            or any(typed.is_relative(text) for _, text in self._of(completion.DATE))
            or any("-" in text for _, text in self._of(completion.TIME_OR_RANGE))
            or any(_ID_END.fullmatch(text) for _, text in self._of(completion.BOOKING))
        )

    async def resolve(self, client: Client) -> None:
        for name, text in self._of(completion.BOOKING):
            self._values[name] = await booking_id_of(client, text)
        spaces: list[Space] = []
        with suppress(Refused):  # a token may lack the scope, and still have that of the command
            spaces = await client.spaces()
        names = NameIndex((each.id, each.name) for each in spaces)
        self._rewrite(lambda text: _only(names.matches(text), text, "spaces"), completion.SPACE)
        if named := [text for _, text in self._of(completion.SPACE)]:
            spaces = [each for each in spaces if each.id in named]
        elif len(spaces) > 1 and (bookings := self._of(completion.BOOKING)):
            with suppress(Refused):
                booking = await client.booking(bookings[0][1])
                spaces = [each for each in spaces if each.id == booking.space_id]
        self._rewrite(lambda text: seat_id_of(spaces, text), completion.SEAT)
        if seats := [text for _, text in self._of(completion.SEAT, completion.SEAT_AS_TYPED)]:
            spaces = spaces_having(spaces, seats[0]) or spaces
        self._rewrite(lambda text: day_of(spaces, text), completion.DATE)
        for name, text in self._of(completion.TIME_OR_RANGE):
            if "-" in text:
                if (
                    click.get_current_context().get_parameter_source("slots")
                    is not click.core.ParameterSource.DEFAULT
                ):
                    raise click.UsageError("give a time range or --slots, not both")
                self._values[name], self._values["slots"] = slots_of(spaces, self._values.get("date"), text)


def _only(matches: Sequence[str], text: str, what: str) -> str:
    if len(matches) > 1:
        raise click.UsageError(f"{text!r} matches several {what}: {', '.join(matches)}")
    return matches[0] if matches else text


def seat_id_of(spaces: Sequence[Space], text: str) -> str:
    """The id of the seat that a text names in these spaces; the text itself if there is none."""
    if text == completion.ANY_SEAT:
        return text
    index = NameIndex((seat.id, seat.label) for space in spaces for seat in space.seats)
    return _only(index.matches(text), text, "seats")


def spaces_having(spaces: Sequence[Space], seat: str) -> list[Space]:
    """Those with a seat of this id or name."""
    return [each for each in spaces if NameIndex((it.id, it.label) for it in each.seats).matches(seat)]


def day_of(spaces: Sequence[Space], text: str) -> str:
    """The date that a text names. "Today" is that of the spaces, or this machine's where they differ."""
    now = datetime.now(UTC)
    todays = {render.local(now, each.timezone).date() for each in spaces}
    day = typed.parse_day(text, todays.pop() if len(todays) == 1 else now.astimezone().date())
    assert day is not None  # the parameter's type has checked it
    return day.isoformat()


def slots_of(spaces: Sequence[Space], day: str | None, text: str) -> tuple[str, int]:
    """The start and the number of slots of a time range. An end before the start is on the next day."""
    clocks = typed.parse_clock_range(text)
    assert clocks is not None  # the parameter's type has checked it
    lengths = {(_elapsed_minutes(each, day, *clocks), each.slot_minutes) for each in spaces}
    if len(lengths) != 1:
        raise click.UsageError(
            f"how many slots {text} has depends on the space: give --space, or a start and --slots"
        )
    minutes, slot_minutes = lengths.pop()
    if minutes <= 0 or minutes % slot_minutes:
        raise click.UsageError(f"{text} is not a whole number of slots of {slot_minutes} minutes")
    return typed.format_clock(clocks[0]), minutes // slot_minutes


def _elapsed_minutes(space: Space, day: str | None, first: int, last: int) -> int:
    """The clocks may change in between."""
    last += typed.DAY_MINUTES if last < first else 0
    if day is None:
        return last - first
    zone = render.local(datetime.now(UTC), space.timezone).tzinfo
    midnight = datetime.combine(date.fromisoformat(day), time(), zone)
    start, end = ((midnight + timedelta(minutes=each)).timestamp() for each in (first, last))
    return int(end - start) // 60


async def booking_id_of(client: Client, text: str) -> str:
    """The id of the caller's only booking whose id ends so; the text itself if it is no such end."""
    if not _ID_END.fullmatch(text):
        return text
    found = [each.id for each in await _newest(client, None) if each.id.endswith(text.lower())]
    return _only(found, text, "bookings")


async def booking_id_or_seat(client: Client, text: str) -> str:
    """The id of the caller's only booking that a text names: by the end of its id, or by its seat if it is live.

    Raises `click.ClickException` if it names several. A text that names none is returned for the cluster to refuse.
    """
    if _WHOLE_ID.fullmatch(text):
        return text
    booking_id = await booking_id_of(client, text)
    live = [booking for booking in await _newest(client, "upcoming") if booking.status in _LIVE]
    seat_ids = NameIndex((booking.seat_id, booking.seat_label) for booking in live).matches(text)
    matches = [booking for booking in live if booking.seat_id in seat_ids or booking.id == booking_id]
    if len(matches) > 1:
        lines = (
            f"\n  {booking.seat_label}  {booking.starts_at:%Y-%m-%d %H:%M}  {booking.space_id}  {booking.id}"
            for booking in sorted(matches, key=lambda booking: booking.starts_at)
        )
        raise click.UsageError(
            f"{text} matches several bookings; add the date, or give an id:{''.join(lines)}"
        )
    return matches[0].id if matches else booking_id


async def booking_at(client: Client, seat: str, day: str, clock: str | None) -> Booking:
    """The caller's only live booking of a seat on a day, at `clock` if that is given. Raises `click.ClickException`."""
    live = [each for each in await _newest(client, "upcoming") if each.status in _LIVE]
    on_day = [each for each in live if each.starts_at.date().isoformat() == day]
    seat_ids = NameIndex((each.seat_id, each.seat_label) for each in on_day).matches(seat)
    found = [
        each for each in on_day if each.seat_id in seat_ids and clock in (None, f"{each.starts_at:%H:%M}")
    ]
    if not found:
        when = f"{day} at {clock}" if clock else day
        raise click.ClickException(
            f"you have no booking of {seat} on {when}. Your bookings: deskraft history"
        )
    if len(found) > 1:
        lines = (f"\n  {each.starts_at:%H:%M}  {each.space_id}  {each.id}" for each in found)
        raise click.UsageError(
            f"you have several bookings of {seat} on {day}; add the time, or give an id:{''.join(lines)}"
        )
    return found[0]


async def _newest(client: Client, when: str | None) -> list[Booking]:
    found: list[Booking] = []
    async for each in client.bookings(when=when, limit=200):
        found.append(each)
        if len(found) == MAX_BOOKINGS_SEARCHED:
            break
    return found
