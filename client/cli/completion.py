"""Shell completion of ids from the cluster, free times and upcoming dates; and `deskraft completion`.

Completion must never block the user: it has COMPLETE_SECONDS, and on any failure (no node, no log-in, no permission) it silently offers
nothing. Arguments get it from their type: `type=completion.SPACE`.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any

import click
from click.shell_completion import CompletionItem, get_completion_class

from deskraft.client.cli import context, render, terminal
from deskraft.client.cli.credentials import LoginsError
from deskraft.client.errors import DeskraftError
from deskraft.wire import typed

if TYPE_CHECKING:
    from deskraft.client._async_client import Client
    from deskraft.client.models import Space

    _Text = click.ParamType[str]  # generic since click 8.4
else:
    _Text = click.ParamType

COMPLETE_SECONDS = 1.0
MAX_OFFERED = 100
DAYS_OFFERED = 14

Offers = AsyncIterator[tuple[str, str]]  # what is typed, and what the shell shows beside it
Find = Callable[["Client", click.Context, str], Offers]


class Known(_Text):
    """A text that is taken as it is; what the cluster knows is offered for it."""

    name = "text"

    def __init__(self, find: Find) -> None:
        self._find = find

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem]:
        """Silent and soon, whatever happens."""
        import deskraft.client._async_client  # noqa: F401 - what it takes to load it is not counted as waiting for the cluster

        try:
            found = asyncio.run(asyncio.wait_for(self._found(ctx, incomplete), COMPLETE_SECONDS))
        except (DeskraftError, LoginsError, TimeoutError, OSError, click.ClickException):
            return []  # a message would land in the middle of the line that is being typed
        return [CompletionItem(value, help=message) for value, message in found]

    async def _found(self, ctx: click.Context, incomplete: str) -> list[tuple[str, str]]:
        found: list[tuple[str, str]] = []
        async with context.new_client(context.servers(ctx), COMPLETE_SECONDS) as client:
            async for value, message in self._find(client, ctx, incomplete):
                if value.startswith(incomplete) and all(value != known for known, _ in found):
                    found.append((value, message))
                if len(found) == MAX_OFFERED:
                    break
        return found


async def _spaces(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for space in await client.spaces():
        yield space.id, space.name


async def _having(client: Client, ctx: click.Context) -> list[Space]:
    """The space that is named on the line so far, or all of them."""
    chosen: str | None = ctx.params.get("space_id")
    return [await client.space(chosen)] if chosen else await client.spaces()


async def _seats(client: Client, ctx: click.Context, _typed: str) -> Offers:
    for space in await _having(client, ctx):
        for seat in space.seats:
            yield seat.id, f"{space.id}: {seat.label}"


async def _times(client: Client, ctx: click.Context, _typed: str) -> Offers:
    """The begins of the seat's free slots on the day that is named before."""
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
    async for each in client.bookings(when="upcoming", status="confirmed", limit=MAX_OFFERED):
        when = render.span(each.starts_at, each.ends_at, zones.get(each.space_id))
        yield each.id, f"{each.seat_id} in {each.space_id}, {when}"


async def _waitings(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for each in await client.waitings():
        when = render.span(each.starts_at, each.ends_at, None)
        yield each.id, f"{each.seat_id or 'any seat'} in {each.space_id}, {when}"


async def _sessions(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for each in await client.people.sessions():
        yield each.id, f"since {each.created_at:%Y-%m-%d %H:%M} UTC{', this one' if each.current else ''}"


async def _users(client: Client, _ctx: click.Context, typed: str) -> Offers:
    async for each in client.people.users(search=typed):
        yield each.login, each.role


async def _groups(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for each in await client.groups.all():
        yield each.id, each.name


async def _webhooks(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for each in await client.webhooks.all():
        yield each.id, each.url


async def _sinks(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for each in await client.sinks.all():
        yield each.id, each.url or each.kind


async def _letters(client: Client, ctx: click.Context, _typed: str) -> Offers:
    """The dead letters of the sink that is named before."""
    async for each in client.sinks.letters(ctx.params["sink_id"]):
        yield each.id, each.why


async def _members(client: Client, _ctx: click.Context, _typed: str) -> Offers:
    for each in (await client.cluster()).members:
        yield each.id, each.api


class _Time(Known):
    """A local time of day such as 9:00 or, with `ranges`, 9:00-17:00; the free ones are offered."""

    name = "time"

    def __init__(self, find: Find, *, ranges: bool = False) -> None:
        super().__init__(find)
        self._ranges = ranges

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """The time as the API writes it; `typed_arguments` turns a range into slots."""
        clocks = (self._ranges and typed.parse_clock_range(value)) or (typed.parse_clock(value),)
        if clocks[0] is None or clocks[0] == typed.DAY_MINUTES:
            self.fail(
                f"{value!r} is not a time such as 10:00{' or 10:00-12:00' if self._ranges else ''}",
                param,
                ctx,
            )
        return "-".join(typed.format_clock(each) for each in clocks if each is not None)


ANY_SEAT = "any"
TIME_OR_RANGE = _Time(_times, ranges=True)  # for commands with --slots
SEAT_AS_TYPED = Known(_seats)  # a new one, or one that the server finds by name
SPACE, SEAT, TIME = Known(_spaces), Known(_seats), _Time(_times)
BOOKING_OR_SEAT = Known(_bookings)
BOOKING, WAITING, SESSION = Known(_bookings), Known(_waitings), Known(_sessions)
USER, MEMBER, WEBHOOK = Known(_users), Known(_members), Known(_webhooks)
SINK, LETTER, GROUP = Known(_sinks), Known(_letters), Known(_groups)


class _Date(_Text):
    """A date such as 2026-12-01; the coming ones are offered."""

    name = "date"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """The date as the API writes it. `typed_arguments` resolves "tomorrow", which depends on the space."""
        day = typed.parse_day(value, datetime.now(UTC).date())
        if day is None:
            self.fail(
                f"{value!r} is not a date such as 2026-12-01, 01.12.2026, tomorrow or friday", param, ctx
            )
        return str(value) if typed.is_relative(value) else day.isoformat()

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem]:
        """Today, as this machine has it, and the days that follow."""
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


class _Having(_Text):
    """A seat requirement: an attribute, or a condition on a custom field, such as screen>=27."""

    name = "what"

    def shell_complete(
        self, ctx: click.Context, param: click.Parameter, incomplete: str
    ) -> list[CompletionItem]:
        return [CompletionItem(each) for each in ATTRIBUTES if each.startswith(incomplete)]


HAVING = _Having()


def parted(having: Sequence[str]) -> tuple[list[str], list[str]]:
    """Parse `HAVING` into the client's arguments: attributes, and conditions on own fields."""
    return [each for each in having if each in ATTRIBUTES], [
        each for each in having if each not in ATTRIBUTES
    ]


@click.command()
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def completion(shell: str) -> None:
    """Set up completion of commands, ids and free times.

    Prints a script for the shell. While you type, it asks the cluster for at most a second, and offers nothing
    if there is no response.

    \b
    Examples:
      echo 'eval "$(deskraft completion bash)"' >> ~/.bashrc
      echo 'eval "$(deskraft completion zsh)"' >> ~/.zshrc
      deskraft completion fish > ~/.config/fish/completions/deskraft.fish
    """
    root = click.get_current_context().find_root().command
    kind = get_completion_class(shell)
    assert kind is not None  # the choices are those that click has
    terminal.echo(kind(root, {}, "deskraft", "_DESKRAFT_COMPLETE").source())
