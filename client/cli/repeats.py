"""The idempotency keys of a command, and its repetition with `--key`.

A command that chooses something before it writes cannot simply run again, because its first attempt has
changed what there is to choose. So it asks the cluster what that attempt did.
"""

from collections.abc import Awaitable, Callable
lazy import secrets

import click

from deskraft.client.errors import Refused
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.models import EarlierWrite
lazy from deskraft.wire.bookings import WrittenBookingView

_UNKNOWN_NAME = "deskraft.unknown_name"
_REMOVES = "deskraft.removes"


class AlreadyDone(Exception):  # noqa: N818 - This reports a success.
    """The command has nothing left to act on, because its first attempt succeeded."""


class CommandKeys:
    """Derives a command's keys from its first, so that a repeat with `--key` applies no write twice."""

    def __init__(self, given: str | None) -> None:
        self.first = given or secrets.token_urlsafe(18)
        self.is_given = bool(given)
        self.made = 0

    def numbered(self, number: int) -> str:
        """Return the key of a write; the first has the number 1."""
        return self.first if number == 1 else f"{self.first}.{number}"

    def __call__(self) -> str:
        self.made += 1
        return self.numbered(self.made)


def note_removal() -> None:
    """Record that the command removes or cancels its object, which a repeat therefore cannot find."""
    click.get_current_context().meta[_REMOVES] = True


def note_unknown_name() -> None:
    """Record that a name matches nothing, perhaps because an earlier attempt has deleted its owner."""
    click.get_current_context().meta[_UNKNOWN_NAME] = True


async def earlier_write(client: Client, ahead: int = 1) -> EarlierWrite | None:
    """Return the outcome that an earlier attempt left under the command's next key or, with 0, its last."""
    keys = client.make_key
    if not isinstance(keys, CommandKeys) or not keys.is_given:
        return None
    try:
        return await client.outcome(keys.numbered(keys.made + ahead))
    except Refused:
        return None  # The write still carries its key, so it cannot take effect twice.


async def earlier_booking(client: Client) -> WrittenBookingView | None:
    """Return the booking that an earlier attempt made or changed, so that its request can be sent again."""
    write = await earlier_write(client)
    return None if write is None else write.booking


async def unless_done[T](client: Client, work: Callable[[Client], Awaitable[T]]) -> T:
    """Run `work`. Raise `AlreadyDone` if the command removes something, and an earlier attempt did so."""
    try:
        return await work(client)
    except (Refused, click.ClickException) as error:
        meta = click.get_current_context().meta
        is_sent = isinstance(error, Refused) and error.code == "key-reused"
        is_missing = meta.get(_UNKNOWN_NAME) or (isinstance(error, Refused) and error.problem.status == 404)
        if not (meta.get(_REMOVES) and is_missing):
            raise
        write = await earlier_write(client, ahead=0 if is_sent else 1)
        if write is not None and write.code == "ok":
            raise AlreadyDone from None
        raise
