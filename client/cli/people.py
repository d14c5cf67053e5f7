"""Picks people by login, email address or full name from a list that the server returned."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

from deskraft.client.accounts import name_words

if TYPE_CHECKING:
    from deskraft.client._async_client import Client
    from deskraft.wire.bookings import PersonView


async def named(client: Client, people: Sequence[PersonView], text: str) -> PersonView | None:
    """Return the person with this login, or else with this full name or address. Raises `ClickException` if several match."""
    words = name_words(text)
    matches = [person for person in people if person.login.casefold() == text.strip().casefold()] or [
        person for person in people if words and name_words(person.display_name or "") == words
    ]
    if not matches and "@" in text:  # The server matches an address only as a whole, and does not return it.
        offered = await client.rooms.find_people(text)
        owner_ids = {person.id for person in offered if text.casefold() not in person.login.casefold()}
        matches = [person for person in people if person.id in owner_ids]
    if len(matches) > 1:
        logins = ", ".join(person.login for person in matches)
        raise click.ClickException(f"several people match {text}: {logins}")
    return matches[0] if matches else None
