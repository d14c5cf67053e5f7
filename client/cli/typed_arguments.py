"""Converts arguments from the form that users type into the form that the API takes, before a command runs.

`HQ` becomes `hq` and `a1` becomes `A1`; `tomorrow` becomes a date in the space's time zone; `9-17` becomes a start and a number
of slots; a suffix of a booking's id becomes the full id. The cluster is queried only when an argument needs it. A name that
matches nothing is passed on unchanged, so that the cluster reports the error.
"""

import functools
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from typing import Any

import click

from deskraft.client.cli import completion, context, repeats
from deskraft.client.cli.relative_dates import day_in, day_of, spaces_meant
from deskraft.client.errors import Refused
from deskraft.wire import typed
from deskraft.wire.names import SPACE_ID_PATTERN, NameIndex
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.cli.space_zones import zone_of
lazy from deskraft.client.models import Booking, Space

_ID_END = re.compile(r"[0-9a-fA-F-]{4,35}")
WHOLE_ID = re.compile(r"[0-9a-fA-F-]{36}")
_LIVE = ("confirmed", "requested")
# How many of the caller's newest bookings are searched for an id suffix or a seat.
MAX_BOOKINGS_SEARCHED = 1_000

Values = dict[str, Any]


def install(command: click.Command) -> None:
    """Wrap a command, and all subcommands of a group, so that its arguments are resolved before it runs."""
    if isinstance(command, click.Group):
        for subcommand in command.commands.values():
            install(subcommand)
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
        """Return (parameter name, value) for each non-empty value of the parameters that have one of these types."""
        named_values = [
            (parameter.name or "", self._values.get(parameter.name or ""))
            for parameter in self._command.params
            if parameter.type in kinds
        ]
        return [
            (name, text)
            for name, value in named_values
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
        with suppress(Refused):  # A token may have the command's scope but not the scope for listing spaces.
            spaces = await client.spaces()
        names = NameIndex((space.id, space.name) for space in spaces)
        self._rewrite(lambda text: _only(names.matches(text), text, "spaces"), completion.SPACE)
        if space_ids := [text for _, text in self._of(completion.SPACE)]:
            spaces = [space for space in spaces if space.id in space_ids]
        elif len(spaces) > 1 and (bookings := self._of(completion.BOOKING)):
            with suppress(Refused):
                booking = await client.booking(bookings[0][1])
                spaces = [space for space in spaces if space.id == booking.space_id]
        self._rewrite(lambda text: seat_id_of(spaces, text), completion.SEAT)
        if seats := [text for _, text in self._of(completion.SEAT, completion.SEAT_AS_TYPED)]:
            spaces = spaces_having(spaces, seats[0]) or spaces
        # The date beside the seat of a booking is left to `booking_at`, which resolves it in each booking's time zone.
        is_relative = any(typed.is_relative(text) for _, text in self._of(completion.DATE))
        if is_relative and not self._of(completion.BOOKING_OR_SEAT):
            meant = await spaces_meant(client, spaces, self._values)
            self._rewrite(lambda text: day_of(meant, text), completion.DATE)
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
    if not matches:
        repeats.note_unknown_name()
    return matches[0] if matches else text


def seat_id_of(spaces: Sequence[Space], text: str) -> str:
    """Resolve a seat's id or name to its id within these spaces. Return `text` unchanged if no seat matches."""
    if text == completion.ANY_SEAT:
        return text
    index = NameIndex((seat.id, seat.label) for space in spaces for seat in space.seats)
    return _only(index.matches(text), text, "seats")


def spaces_having(spaces: Sequence[Space], seat: str) -> list[Space]:
    """Return the spaces that have a seat with this id or name."""
    return [
        space
        for space in spaces
        if NameIndex((candidate.id, candidate.label) for candidate in space.seats).matches(seat)
    ]


def slots_of(spaces: Sequence[Space], day: str | None, text: str) -> tuple[str, int]:
    """Convert a time range into its start time and number of slots. An end before the start means the next day."""
    clocks = typed.parse_clock_range(text)
    assert clocks is not None  # The parameter's click type has already validated the range.
    lengths = {(_elapsed_minutes(space, day, *clocks), space.slot_minutes) for space in spaces}
    if len(lengths) != 1:
        raise click.UsageError(
            f"how many slots {text} has depends on the space: give --space, or a start and --slots"
        )
    minutes, slot_minutes = lengths.pop()
    if minutes <= 0 or minutes % slot_minutes:
        raise click.UsageError(f"{text} is not a whole number of slots of {slot_minutes} minutes")
    return typed.format_clock(clocks[0]), minutes // slot_minutes


def _elapsed_minutes(space: Space, day: str | None, first: int, last: int) -> int:
    """Return the real minutes between two local times of day, allowing for a daylight saving change between them."""
    last += typed.DAY_MINUTES if last < first else 0
    if day is None:
        return last - first
    zone = zone_of(space)
    midnight = datetime.combine(date.fromisoformat(day), time(), zone)
    start, end = ((midnight + timedelta(minutes=minutes)).timestamp() for minutes in (first, last))
    return int(end - start) // 60


async def booking_id_of(client: Client, text: str) -> str:
    """Resolve an id suffix to the id of the caller's only matching booking. Return `text` unchanged if no booking matches."""
    if not _ID_END.fullmatch(text):
        return text
    matches = [booking.id for booking in await _newest(client, None) if booking.id.endswith(text.lower())]
    return _only(matches, text, "bookings")


async def booking_id_or_seat(client: Client, text: str) -> str:
    """Resolve an id suffix, or the seat of an upcoming booking, to the id of the caller's only matching booking.

    Raises `click.ClickException` if several bookings match. If none does, `text` is returned unchanged so that the cluster
    reports the error.
    """
    if WHOLE_ID.fullmatch(text):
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
    if matches:
        return matches[0].id
    earlier = await repeats.earlier_booking(client) if booking_id == text else None
    return earlier.id if earlier else booking_id


async def booking_at(client: Client, seat: str, day: str, clock: str | None) -> Booking:
    """Return the caller's only upcoming booking of a seat on a day, starting at `clock` if that is given.

    A day such as "tomorrow" is that of the booking's space. Raises `click.ClickException` if no booking or several bookings match.
    """
    live = [booking for booking in await _newest(client, "upcoming") if booking.status in _LIVE]
    on_day = [booking for booking in live if booking.starts_at.date() == day_in(booking.timezone, day)]
    seat_ids = NameIndex((booking.seat_id, booking.seat_label) for booking in on_day).matches(seat)
    matches = [
        booking
        for booking in on_day
        if booking.seat_id in seat_ids and clock in (None, f"{booking.starts_at:%H:%M}")
    ]
    if not matches:
        when = f"{_on(day)} at {clock}" if clock else _on(day)
        repeats.note_unknown_name()
        raise click.ClickException(f"you have no booking of {seat} {when}. Your bookings: deskraft history")
    if len(matches) > 1:
        lines = (f"\n  {booking.starts_at:%H:%M}  {booking.space_id}  {booking.id}" for booking in matches)
        raise click.UsageError(
            f"you have several bookings of {seat} {_on(day)}; add the time, or give an id:{''.join(lines)}"
        )
    return matches[0]


def _on(day: str) -> str:
    return f"for {day}" if typed.is_relative(day) else f"on {day}"


async def _newest(client: Client, when: str | None) -> list[Booking]:
    return await context.first_items(client.bookings(when=when, limit=200), MAX_BOOKINGS_SEARCHED)
