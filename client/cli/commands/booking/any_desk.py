"""`deskraft book any`. The node chooses the desk, so the command only has to choose the space."""

from collections.abc import Mapping
from typing import Any

import click

from deskraft.client.cli import repeats
from deskraft.client.errors import Refused
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.models import Booking


async def book(
    client: Client, date: str, time: str | None, space_id: str | None, request: Mapping[str, Any]
) -> Booking:
    """Book any desk in the space, or else where the best one is. `request` has `book_any`'s options."""
    if space_id is None:
        earlier = await repeats.earlier_write(client)
        if earlier is None:
            space_id = await _best_space(client, date, time, request)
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
