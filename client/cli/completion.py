"""Shell completion of ids from the cluster, free times and upcoming dates, and the `deskraft completion` command.

Completion must never block the user: it times out after COMPLETE_SECONDS, and on any failure (no node, no log-in, no
permission) it silently offers nothing. An argument gets completion from its type, as in `type=completion.SPACE`.
"""

from collections.abc import AsyncIterator, Callable, Sequence
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any
lazy import asyncio

import click
from click.shell_completion import CompletionItem, get_completion_class

from deskraft.client.cli import context, render, terminal
from deskraft.client.errors import DeskraftError
from deskraft.wire import typed
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.cli.credentials import LoginsError
lazy from deskraft.client.models import Space

COMPLETE_SECONDS = 1.0
MAX_OFFERED = 100
DAYS_OFFERED = 14

# Pairs of a completion value and the description that the shell shows beside it.
Offers = AsyncIterator[tuple[str, str]]
Find = Callable[["Client", click.Context, str], Offers]


class Known(click.ParamType[str]):
    """A string parameter that accepts any value, and is completed with values fetched from the cluster."""

    name = "text"

    def __init__(self, find: Find) -> None:
        self._find = find

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem]:
        """Return the completions from the cluster, or none on an error or after COMPLETE_SECONDS."""
        import deskraft.client._async_client  # noqa: F401 - Import the client first, so that its load time does not count against the timeout.

        try:
            completions = asyncio.run(asyncio.wait_for(self._found(ctx, incomplete), COMPLETE_SECONDS))
        except DeskraftError, LoginsError, TimeoutError, OSError, click.ClickException:
            return []  # Stay silent: an error message would appear in the middle of the user's command line.
        return [CompletionItem(value, help=message) for value, message in completions]

    async def _found(self, ctx: click.Context, incomplete: str) -> list[tuple[str, str]]:
        completions: list[tuple[str, str]] = []
        async with context.new_client(context.servers(ctx), COMPLETE_SECONDS) as client:
            async for value, message in self._find(client, ctx, incomplete):
                if value.startswith(incomplete) and all(value != offered for offered, _ in completions):
                    completions.append((value, message))
                if len(completions) == MAX_OFFERED:
                    break
        return completions


async def _spaces(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for space in await client.spaces():
        yield space.id, space.name


async def _having(client: Client, ctx: click.Context) -> list[Space]:
    """Return the space already named on the command line, or all spaces if none is named."""
    space_id: str | None = ctx.params.get("space_id")
    return [await client.space(space_id)] if space_id else await client.spaces()


async def _seats(client: Client, ctx: click.Context, _typed: str) -> Offers:
    for space in await _having(client, ctx):
        for seat in space.seats:
            yield seat.id, f"{space.id}: {seat.label}"


async def _times(client: Client, ctx: click.Context, _typed: str) -> Offers:
    """Yield the start times of the free slots for the seat and date already typed on the command line."""
    seat_id, date = ctx.params.get("seat"), ctx.params.get("date")
    for space in await _having(client, ctx):
        if date is None or not any(seat.id == seat_id for seat in space.seats):
            continue
        day = await client.availability(space.id, date)
        states = next((seat.slots for seat in day.seats if seat.id == seat_id), [])
        for slot, state in zip(day.slots, states, strict=True):
            if state == "free":
                yield f"{slot.starts_at:%H:%M}", f"free in {space.id}"


async def _bookings(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    zones = {space.id: space.timezone for space in await client.spaces()}
    async for booking in client.bookings(when="upcoming", status="confirmed", limit=MAX_OFFERED):
        when = render.span(booking.starts_at, booking.ends_at, zones.get(booking.space_id))
        yield booking.id, f"{booking.seat_id} in {booking.space_id}, {when}"


async def _waitings(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for entry in await client.waitings():
        when = render.span(entry.starts_at, entry.ends_at, None)
        yield entry.id, f"{entry.seat_id or 'any seat'} in {entry.space_id}, {when}"


async def _sessions(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for session in await client.people.sessions():
        yield (
            session.id,
            f"since {session.created_at:%Y-%m-%d %H:%M} UTC{', this one' if session.current else ''}",
        )


async def _users(client: Client, _ctx: click.Context, typed: str) -> Offers:
    async for user in client.people.users(search=typed):
        yield user.login, user.role


async def _groups(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for group in await client.groups.all():
        yield group.id, group.name


async def _webhooks(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for webhook in await client.webhooks.all():
        yield webhook.id, webhook.url


async def _sinks(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for sink in await client.sinks.all():
        yield sink.id, sink.url or sink.kind


async def _letters(client: Client, ctx: click.Context, _typed: str) -> Offers:
    """Yield the dead letters of the sink already named on the command line."""
    async for letter in client.sinks.letters(ctx.params["sink_id"]):
        yield letter.id, letter.why


async def _members(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for member in (await client.cluster()).members:
        yield member.id, member.api


class _Time(Known):
    """A parameter for a local time such as 9:00 or, with `ranges`, 9:00-17:00. Completion offers the free start times."""

    name = "time"

    def __init__(self, find: Find, *, ranges: bool = False) -> None:
        super().__init__(find)
        self._ranges = ranges

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Normalise a time to HH:MM, or a range to HH:MM-HH:MM. `typed_arguments` later converts a range into slots."""
        clocks = (self._ranges and typed.parse_clock_range(value)) or (typed.parse_clock(value),)
        if clocks[0] is None or clocks[0] == typed.DAY_MINUTES:
            self.fail(
                f"{value!r} is not a time such as 10:00{' or 10:00-12:00' if self._ranges else ''}",
                param,
                ctx,
            )
        return "-".join(typed.format_clock(minutes) for minutes in clocks if minutes is not None)


ANY_SEAT = "any"
# Only for commands that have --slots, because a range sets the number of slots.
TIME_OR_RANGE = _Time(_times, ranges=True)
# A seat argument that the client does not resolve: a new seat, or a name that the server looks up.
SEAT_AS_TYPED = Known(_seats)
SPACE, SEAT, TIME = Known(_spaces), Known(_seats), _Time(_times)
BOOKING_OR_SEAT = Known(_bookings)
BOOKING, WAITING, SESSION = Known(_bookings), Known(_waitings), Known(_sessions)
USER, MEMBER, WEBHOOK = Known(_users), Known(_members), Known(_webhooks)
SINK, LETTER, GROUP = Known(_sinks), Known(_letters), Known(_groups)


class _Date(click.ParamType[str]):
    """A parameter for a date such as 2026-12-01. Completion offers the upcoming days."""

    name = "date"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Normalise a date to YYYY-MM-DD. A relative date such as "tomorrow" depends on the space's time zone and is left to
        `typed_arguments`.
        """
        day = typed.parse_day(value, datetime.now(UTC).date())
        if day is None:
            self.fail(
                f"{value!r} is not a date such as 2026-12-01, 01.12.2026, tomorrow or friday", param, ctx
            )
        return str(value) if typed.is_relative(value) else day.isoformat()

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem]:
        """Offer DAYS_OFFERED dates, starting with today in this machine's time zone."""
        today = datetime.now().astimezone().date()
        days = [today + timedelta(days=number) for number in range(DAYS_OFFERED)]
        return [
            CompletionItem(day.isoformat(), help=f"{day:%A}")
            for day in days
            if day.isoformat().startswith(incomplete)
        ]


DATE = _Date()
ATTRIBUTES = ("monitor", "window", "quiet", "accessible")
ATTRIBUTE = click.Choice(ATTRIBUTES)


class _Having(click.ParamType[str]):
    """A seat requirement: an attribute, or a condition on a custom field, such as screen>=27."""

    name = "what"

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem]:
        return [CompletionItem(attribute) for attribute in ATTRIBUTES if attribute.startswith(incomplete)]


HAVING = _Having()

# Options with completion that several commands have. Each command adds its own help.
date_option = partial(click.option, type=DATE, metavar="YYYY-MM-DD")
having_option = partial(click.option, "--with", "having", multiple=True, type=HAVING, metavar="WHAT")
space_option = partial(click.option, "--space", "space_id", metavar="ID", type=SPACE)


def parted(having: Sequence[str]) -> tuple[list[str], list[str]]:
    """Split the values of a `HAVING` option into seat attributes and conditions on custom fields."""
    return [requirement for requirement in having if requirement in ATTRIBUTES], [
        requirement for requirement in having if requirement not in ATTRIBUTES
    ]


@click.command()
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def completion(shell: str) -> None:
    """Set up completion of commands, ids and free times.

    Prints a script for the shell. While you type, the script queries the cluster for at most a second, and offers nothing if
    there is no response.

    \b
    Examples:
      echo 'eval "$(deskraft completion bash)"' >> ~/.bashrc
      echo 'eval "$(deskraft completion zsh)"' >> ~/.zshrc
      deskraft completion fish > ~/.config/fish/completions/deskraft.fish
    """
    root = click.get_current_context().find_root().command
    completion_class = get_completion_class(shell)
    assert completion_class is not None  # Click supports every shell that the argument allows.
    terminal.echo(completion_class(root, {}, "deskraft", "_DESKRAFT_COMPLETE").source())
