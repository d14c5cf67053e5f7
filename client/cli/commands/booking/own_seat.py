"""Explains a refused booking by a booking or fixed desk that the same person already has."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from msgspec.structs import asdict, replace

from deskraft.client.cli import completion, context, render, terminal
from deskraft.client.errors import DeskraftError, Refused
from deskraft.client.models import Alternative, Booking, Problem, Slot, Space
from deskraft.wire.names import NameIndex
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.cli.space_zones import zone_of

PAGE_ITEMS = 200
BOOKINGS_SEARCHED = 2_000
FIXED_DESK_REFUSALS = ("seat-taken", "seated-elsewhere", "seated-in-another-space")


class Wanted(NamedTuple):
    """A seat and a time. `seat_id` is empty for any desk, and `date` is the local date of the start."""

    space_id: str
    seat_id: str
    date: str
    starts_at: datetime
    ends_at: datetime

    def overlap(self, span: Booking | Slot) -> timedelta:
        """Return how much of the wanted time the span covers."""
        return max(min(span.ends_at, self.ends_at) - max(span.starts_at, self.starts_at), timedelta())


class AlreadyBooked(Refused):
    """A refusal that the person's own bookings or fixed desk explain. `lines` add the next step."""

    def __init__(self, title: str, lines: list[str], alternatives: Iterable[Alternative] = ()) -> None:
        super().__init__(Problem(type="seat-taken", title=title, alternatives=list(alternatives)))
        self.lines = lines


def advise(refused: Refused) -> bool:
    """Print the lines of an `AlreadyBooked`. Return whether the refusal is one."""
    if not isinstance(refused, AlreadyBooked):
        return False
    for line in refused.lines:
        terminal.echo(line, err=True)
    return True


def may_explain(refused: Refused) -> bool:
    """Return whether an own seat may explain the refusal. If so, the request had a valid time."""
    return bool(refused.problem.own_booking_id) or refused.code in FIXED_DESK_REFUSALS


def wanted_in(
    spaces: Iterable[Space], seat: str, date: str, time: str | None, slots: int, part: str | None
) -> Iterator[Wanted]:
    """Yield what `deskraft book` asked for, in each of the spaces that has the seat."""
    for space in spaces:
        seat_ids = NameIndex((candidate.id, candidate.label) for candidate in space.seats).matches(seat)
        if seat == completion.ANY_SEAT:
            seat_ids = [""]
        if not seat_ids:
            continue
        if time is not None:
            start = _instant(space, date, time)
            end = start + timedelta(minutes=slots * space.slot_minutes)
        else:
            hours = {each.name.casefold(): (each.starts, each.ends) for each in space.day_parts}
            starts, ends = hours.get((part or "").casefold(), (space.opens, space.closes))
            start, end = _instant(space, date, starts), _instant(space, date, ends)
        yield Wanted(space.id, seat_ids[0], date, start, end)


def _instant(space: Space, date: str, clock: str) -> datetime:
    hours, minutes = map(int, clock.split(":")[:2])  # A day may end at 24:00.
    midnight = datetime.fromisoformat(date).replace(tzinfo=zone_of(space))
    return (midnight + timedelta(hours=hours, minutes=minutes)).astimezone(UTC)


async def explained(
    client: Client,
    refused: Refused,
    wanted: Sequence[Wanted],
    user_id: str | None = None,
    login: str | None = None,
) -> Refused:
    """Return `AlreadyBooked` if the person's bookings or fixed desk explain the refusal, or else `refused`.

    `wanted` has an item for each space that the request may have meant.
    """
    own_id = refused.problem.own_booking_id
    if not wanted or context.wants_json() or not may_explain(refused):
        return refused
    # The caller may be allowed to book, but not to read these bookings.
    with suppress(DeskraftError):
        if not own_id:
            return await _by_fixed_desk(client, refused, wanted[0], user_id, login) or refused
        bookings = await bookings_during(client, wanted, user_id)
        if own := next((booking for booking in bookings if booking.id == own_id), None):
            seat = own.space_id, own.seat_id
            same_seat = [booking for booking in bookings if (booking.space_id, booking.seat_id) == seat]
            there = next(each for each in wanted if each.space_id == own.space_id)
            return _by_bookings(refused, there, same_seat, login)
    return refused


async def bookings_during(client: Client, wanted: Sequence[Wanted], user_id: str | None) -> list[Booking]:
    """Return the person's bookings that hold the wanted seat, or any seat, for some of the wanted time.

    A pending change also holds its approved place, and is returned at that place if only that one matches.
    """
    by_space = {each.space_id: each for each in wanted}
    only_space_id = wanted[0].space_id if len(wanted) == 1 else None
    agenda = client.agenda(user_id=user_id, space_id=only_space_id, limit=PAGE_ITEMS)
    bookings = []
    for booking in await context.first_items(agenda, BOOKINGS_SEARCHED):
        if (there := by_space.get(booking.space_id)) is None:
            continue
        places = [booking]
        if (approved := booking.approved_place) is not None:
            label = booking.seat_label if approved.seat_id == booking.seat_id else approved.seat_id
            places.append(replace(booking, **asdict(approved), seat_label=label, status="confirmed"))
        matches = [place for place in places if there.seat_id in ("", place.seat_id) and there.overlap(place)]
        bookings += matches[:1]
    return bookings


def _by_bookings(
    refused: Refused, wanted: Wanted, bookings: list[Booking], login: str | None
) -> AlreadyBooked:
    has = f"{'You already have' if login is None else f'{login} already has'} {bookings[0].seat_label}"
    lines = [
        f"  {render.span(booking.starts_at, booking.ends_at, booking.timezone)}  {booking.status}  {booking.id}"
        for booking in bookings
    ]
    lines.append(f"To change its length: deskraft move {bookings[0].id} --slots N{context.server_option()}")
    if sum(map(wanted.overlap, bookings), timedelta()) >= wanted.ends_at - wanted.starts_at:
        return AlreadyBooked(f"{has} at that time", lines)
    reason = "" if refused.code == "seat-taken" else f". {refused.problem.title}"
    return AlreadyBooked(f"{has} for a part of that time{reason}", lines, refused.alternatives)


async def _by_fixed_desk(
    client: Client, refused: Refused, wanted: Wanted, user_id: str | None, login: str | None
) -> AlreadyBooked | None:
    """Explain the refusal by a fixed desk that the person holds at the wanted time, or return None."""
    is_fixed = f"is {'your' if login is None else f"{login}'s"} fixed desk on that day"
    if wanted.seat_id and (label := await _fixed_desk_label(client, wanted, user_id)):
        return AlreadyBooked(
            f"{label} {is_fixed}, so {'you' if login is None else 'they'} need no booking", []
        )
    if refused.code == "seat-taken":
        return None
    for desk in await client.assignments.mine(user_id=user_id):
        place = wanted._replace(space_id=desk.space_id, seat_id=desk.seat_id)
        if label := await _fixed_desk_label(client, place, user_id):
            command = f"deskraft assignment release {wanted.date} --space {desk.space_id} --id {desk.id}"
            advice = f"To sit elsewhere, first release that day: {command}{context.server_option()}"
            return AlreadyBooked(f"{label} {is_fixed}, and only one seat at a time is allowed", [advice])
    return None


async def _fixed_desk_label(client: Client, wanted: Wanted, user_id: str | None) -> str:
    """Return the seat's label if the person has the seat at the wanted time without a booking, or else ""."""
    day = await client.availability(wanted.space_id, wanted.date, user_id=user_id)
    for seat in day.seats:
        if seat.id == wanted.seat_id and any(
            state == "mine" and wanted.overlap(slot)
            for slot, state in zip(day.slots, seat.slots, strict=False)
        ):
            return "" if await bookings_during(client, [wanted], user_id) else seat.label
    return ""
