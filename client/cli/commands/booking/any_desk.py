"""`deskraft book any`. The node chooses the desk, so the command only has to choose the space."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

import click

from deskraft.client.cli import completion, repeats
from deskraft.client.cli.commands.booking import own_seat
from deskraft.client.errors import DeskraftError, Refused
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.models import Booking


async def book(
    client: Client, date: str, time: str | None, space_id: str | None, request: Mapping[str, Any]
) -> Booking:
    """Book any desk in the space, or else where the best one is. `request` has `book_any`'s options."""
    if space_id is None:
        earlier = await repeats.earlier_write(client)
        if earlier is None:
            try:
                space_id = await _best_space(client, date, time, request)
            except Refused, click.ClickException:
                if booking := await _ask_own_space(client, date, time, request):
                    return booking
                raise
        elif earlier.booking is not None:
            space_id = earlier.booking.space_id
        else:
            return await _repeat_refused(client, date, time, request)
    return await client.book_any(date, time, space=space_id, **request)


async def _best_space(client: Client, date: str, time: str | None, request: Mapping[str, Any]) -> str:
    suggestions = await client.suggestions(
        date,
        time,
        part=request["part"],
        slots=None if request["part"] else request["slots"],
        attributes=request["attributes"],
        fields=request["fields"],
        near=request["near"],
        here=request["here"],
        user_id=request["user_id"],
        guest=request["guest"] is not None,
        explain=True,
    )
    if not suggestions:
        raise click.ClickException(
            "no such seat is free then; wait for one with: deskraft waitlist join any …"
        )
    return suggestions[0].space_id


async def _ask_own_space(
    client: Client, date: str, time: str | None, request: Mapping[str, Any]
) -> Booking | None:
    """Send the request to a space in which the person has a booking then, because suggestions never name one.

    Raise the refusal if it has `own_booking_id`. Return the booking if a desk has become free, or else None.
    """
    own: list[Booking] = []
    if request["guest"] is None:
        # The caller may not be allowed to read the bookings, and the time may be out of range.
        with suppress(DeskraftError, OverflowError):
            spaces = await client.spaces()
            wanted = own_seat.wanted_in(
                spaces, completion.ANY_SEAT, date, time, request["slots"], request["part"]
            )
            own = await own_seat.bookings_during(client, list(wanted), request["user_id"])
    if not own:
        return None
    try:
        return await client.book_any(date, time, space=own[0].space_id, **request)
    except Refused as refused:
        if refused.problem.own_booking_id:
            raise
        return None


async def _repeat_refused(client: Client, date: str, time: str | None, request: Mapping[str, Any]) -> Booking:
    """Get the key's stored refusal again. It does not name its space, but the key fits only that one."""
    key = client.make_key()
    *others, last = await client.spaces()
    for space in others:
        try:
            return await client.book_any(date, time, space=space.id, key=key, **request)
        except Refused as refused:
            if refused.code != "key-reused":
                raise
    return await client.book_any(date, time, space=last.id, key=key, **request)
