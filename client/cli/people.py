"""Picks people by login, email address or full name, and warns if an address names several accounts."""

from collections.abc import Sequence
from contextlib import suppress

import click

from deskraft.client.cli import repeats, terminal
from deskraft.client.cli.typed_arguments import WHOLE_ID
from deskraft.client.errors import Refused
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import name_words
lazy from deskraft.wire.accounts import ProfileView
lazy from deskraft.wire.bookings import PersonView


async def find_user_id(client: Client, who: str) -> str:
    """Resolve `who` for an administrator, as `People.find` does."""
    user_id = await client.people.find(who)
    if user_id == who and not WHOLE_ID.fullmatch(who):
        repeats.note_unknown_name()
    if "@" in who:
        _warn_of_rivals(who, user_id, [profile async for profile in client.people.users(search=who)])
    return user_id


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
    if matches and "@" in text:
        # The search returns only people whom the caller may see. A token without its scope gets no warning.
        with suppress(Refused):
            _warn_of_rivals(text, matches[0].id, [*matches, *await client.rooms.find_people(text)])
    return matches[0] if matches else None


def _warn_of_rivals(text: str, chosen_id: str, results: Sequence[PersonView | ProfileView]) -> None:
    """Warn on standard error if the search results show that an address names several accounts."""
    address = text.strip().casefold()
    accounts = {
        person.id: f"{person.login} ({person.id})" for person in results if _is_named_by(person, address)
    }
    chosen = accounts.pop(chosen_id, None)
    if chosen and accounts:
        terminal.echo(
            f"Warning: {text} is one account's login and another's email address. "
            f"This command uses {chosen}, not {' or '.join(accounts.values())}.",
            err=True,
        )


def _is_named_by(person: PersonView | ProfileView, address: str) -> bool:
    """Return whether a result of a search for the address has it as its login or as its email address.

    The server reveals only imported addresses. Any other owner is a result that no part of a login or name
    explains.
    """
    login, name = person.login.casefold(), (person.display_name or "").casefold()
    imported = (getattr(person, "email", None) or "").casefold()
    return address in (login, name, imported) or address not in f"{login} {name}"
