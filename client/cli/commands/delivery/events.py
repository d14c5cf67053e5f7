"""The `deskraft events` command, which prints past and live events as text or as JSON lines."""

import re

import click
import msgspec

from deskraft.client.cli import context, terminal
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.events import FeedEvent, Reset

_PLACE = re.compile(r"0|[0-9]{1,16}\.[0-9]{1,10}")


def _place(_context: click.Context, _parameter: click.Parameter, value: str | None) -> str | None:
    if value is not None and not _PLACE.fullmatch(value):
        raise click.BadParameter(f"{value!r} is not the id of an event, such as 4711.0")
    return value


@click.command()
@click.option("--follow", is_flag=True, help="Keep showing new events until Ctrl-C.")
@click.option("--space", "spaces", multiple=True, metavar="ID", help="Only this space; can be repeated.")
@click.option(
    "--type",
    "types",
    multiple=True,
    metavar="TYPE",
    help="Only events whose type is or begins with this; can be repeated.",
)
@click.option(
    "--after",
    callback=_place,
    metavar="EVENT",
    help="Only events after this event id. [default: all retained events; with --follow: from now on]",
)
@context.everywhere
def events(follow: bool, spaces: tuple[str, ...], types: tuple[str, ...], after: str | None) -> None:
    """Show past events, or follow new ones.

    You see your own bookings, and which seats others book and release. Administrators see everything. With --json each event is
    printed on its own line. A "reset" line means that earlier events are no longer stored.

    \b
    Examples:
      deskraft events
      deskraft events --follow --space hq --json
      deskraft events --after 4711.0 --type deskraft.booking
    """

    async def work(client: Client) -> None:
        if follow:
            async for event in client.events(after=after, spaces=spaces, types=types):
                _show(event)
            return
        position = after
        while True:
            page = await client.events_page(position, spaces=spaces, types=types)
            if page.reset:
                _show_reset(page.position, "too-old")
            for item in page.items:
                _show(item)
            if page.next is None:
                return
            position = page.next

    try:
        context.run(work)
    except KeyboardInterrupt:
        terminal.echo("", err=True)  # Ctrl-C is the normal way to stop following, not an error.


def _show(event: FeedEvent | Reset) -> None:
    if isinstance(event, Reset):
        _show_reset(event.id, event.reason)
    else:
        data = " ".join(f"{name}={_short(value)}" for name, value in event.data.items())
        line = f"{event.id:>10}  {event.time[:19]}Z  {event.type.removeprefix('deskraft.'):<22} {data}"
        context.show(event, line)


def _show_reset(place: str, reason: str) -> None:
    line = f"{place:>10}  reset: events before this are missing ({reason})"
    context.show({"reset": reason, "id": place}, line)


def _short(value: object) -> str:
    """Format an event field for one-line output. A list of records is shown as its length; --json shows the records."""
    if isinstance(value, list) and any(isinstance(item, dict) for item in value):
        return str(len(value))
    return value if isinstance(value, str) else msgspec.json.encode(value).decode()
