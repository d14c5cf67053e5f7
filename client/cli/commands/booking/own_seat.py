"""Finds out whether a seat that was refused as taken is taken by the very person for whom it was wanted."""

from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from deskraft.client.cli import context, render, terminal
from deskraft.client.errors import DeskraftError, Refused
from deskraft.client.models import Alternative, Booking, Problem, Slot, Space
from deskraft.wire.names import NameIndex
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.cli.space_zones import zone_of

BOOKINGS_SEARCHED = 200


class Wanted(NamedTuple):
    """A seat and a time. `date` is the local date of the start."""

    space_id: str
    seat_id: str
    date: str
    starts_at: datetime
    ends_at: datetime

    def overlap(self, span: Booking | Slot) -> timedelta:
        """Return how much of the wanted time the span covers."""
        return max(min(span.ends_at, self.ends_at) - max(span.starts_at, self.starts_at), timedelta())


class AlreadyBooked(Refused):
    """The refusal `seat-taken`, where the same person has the seat: by `bookings`, or else as a fixed desk."""

    def __init__(self, title: str, bookings: list[Booking], alternatives: list[Alternative]) -> None:
        super().__init__(Problem(type="seat-taken", title=title, alternatives=alternatives))
        self.bookings = bookings


def advise(refused: Refused) -> bool:
    """Print the bookings of an `AlreadyBooked`, and how to change them. Return whether the refusal is one."""
    if not isinstance(refused, AlreadyBooked):
        return False
    for booking in refused.bookings:
        when = render.span(booking.starts_at, booking.ends_at, booking.timezone)
        terminal.echo(f"  {when}  {booking.id}", err=True)
    if refused.bookings:
        command = f"deskraft move {refused.bookings[0].id} --slots N{context.server_option()}"
        terminal.echo(f"To change its length: {command}", err=True)
    return True


def wanted_in(
    spaces: Iterable[Space], seat: str, date: str, time: str | None, slots: int, part: str | None
) -> Wanted | None:
    """Return what `deskraft book` asked for, or None if none of the spaces has the seat."""
    for space in spaces:
        seat_ids = NameIndex((candidate.id, candidate.label) for candidate in space.seats).matches(seat)
        if not seat_ids:
            continue
        if time is not None:
            start = _instant(space, date, time)
            return Wanted(
                space.id, seat_ids[0], date, start, start + timedelta(minutes=slots * space.slot_minutes)
            )
        hours = {day_part.name.casefold(): (day_part.starts, day_part.ends) for day_part in space.day_parts}
        starts, ends = hours.get((part or "").casefold(), (space.opens, space.closes))
        return Wanted(space.id, seat_ids[0], date, _instant(space, date, starts), _instant(space, date, ends))
    return None


def _instant(space: Space, date: str, clock: str) -> datetime:
    hours, minutes = map(int, clock.split(":")[:2])  # A day may end at 24:00.
    midnight = datetime.fromisoformat(date).replace(tzinfo=zone_of(space))
    return (midnight + timedelta(hours=hours, minutes=minutes)).astimezone(UTC)


async def explained(
    client: Client,
    refused: Refused,
    wanted: Wanted | None,
    user_id: str | None = None,
    login: str | None = None,
) -> Refused:
    """Return `AlreadyBooked` if the person's own bookings or fixed desk explain the refusal, and otherwise the refusal itself."""
    if refused.code != "seat-taken" or wanted is None or context.wants_json():
        return refused
    try:
        bookings = await _bookings(client, wanted, user_id)
        is_fixed = not bookings and user_id is None and await _is_fixed_desk(client, wanted)
    except DeskraftError:  # The caller may be allowed to book, but not to list these bookings.
        return refused
    if is_fixed:
        return AlreadyBooked(
            f"{wanted.seat_id} is your fixed desk on that day, so you need no booking", [], []
        )
    if not bookings:
        return refused
    has = f"{'You already have' if login is None else f'{login} already has'} {bookings[0].seat_label}"
    if sum(map(wanted.overlap, bookings), timedelta()) < wanted.ends_at - wanted.starts_at:
        return AlreadyBooked(f"{has} for a part of that time", bookings, refused.alternatives)
    return AlreadyBooked(f"{has} at that time", bookings, [])


async def _bookings(client: Client, wanted: Wanted, user_id: str | None) -> list[Booking]:
    """Return the person's live bookings of the seat that overlap the wanted time, earliest first."""
    page = await client.bookings_page(
        when="upcoming", space_id=wanted.space_id, last=wanted.date, user_id=user_id, limit=BOOKINGS_SEARCHED
    )
    live = [booking for booking in page.items if booking.status in ("confirmed", "requested")]
    own = [booking for booking in live if booking.seat_id == wanted.seat_id and wanted.overlap(booking)]
    return sorted(own, key=lambda booking: booking.starts_at)


async def _is_fixed_desk(client: Client, wanted: Wanted) -> bool:
    """Return whether the caller has the seat at the wanted time without a booking of it."""
    day = await client.availability(wanted.space_id, wanted.date)
    states = next((seat.slots for seat in day.seats if seat.id == wanted.seat_id), [])
    return any(
        state == "mine" and wanted.overlap(slot) for slot, state in zip(day.slots, states, strict=False)
    )
