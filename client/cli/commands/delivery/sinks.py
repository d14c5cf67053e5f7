"""`deskraft sink …`: event sinks, their progress and their dead letters, for administrators."""

import re
from collections.abc import Awaitable, Callable

import click

from deskraft.client.cli import completion, context, hints, render
from deskraft.wire.sinks import MAX_LETTERS_NAMED
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.admin.sinks import DeadLetter, Sink

MAX_LETTERS_SHOWN = 1_000  # Equals the most dead letters that a sink stores.

_EVENT = re.compile(r"[0-9]{1,15}\.[0-9]{1,9}")


@click.group()
@context.everywhere
def sink() -> None:
    """Manage where events go: email, message broker, webhooks.

    For administrators. An event that fails every attempt is a dead letter until you replay or drop it.

    \b
    Examples:
      deskraft sink list
      deskraft sink letters mail
      deskraft sink replay mail --all
    """


_SINK = click.argument("sink_id", metavar="SINK", type=completion.SINK)


@sink.command("list")
@context.everywhere
def list_sinks() -> None:
    """List the event sinks and their problems.

    \b
    Example:
      deskraft sink list
    """
    sinks = context.run(lambda client: client.sinks.all(), hints.advise)
    table = render.table("Sink", "Kind", "State", "Behind", "Held", "Dead", whole="Sink")
    for item in sinks:
        counts = (str(number) for number in (item.behind, item.held, item.dead_letters))
        table.add_row(item.id, item.kind, item.state, *counts)
    # Problems go below the table, because another column would not fit in 80 characters.
    problems = [f"{item.id}: {status_text}" for item in sinks if (status_text := _describe_status(item))]
    empty_message = "No sinks. Configure a mail server or a broker in cluster.yml, or add a webhook: deskraft webhook add URL"
    context.show({"items": sinks}, table if sinks else empty_message, *problems)


def _describe_status(sink: Sink) -> str:
    """Return a description of the sink's problems, or "" if it has none."""
    parts = [
        f"{label} {count}" for label, count in (("missed", sink.missed), ("dropped", sink.dropped)) if count
    ]
    if sink.troubled_since is not None:
        parts.append(f"failing since {render.utc(sink.troubled_since)} UTC")
    if sink.why:
        parts.append(sink.why)
    return "; ".join(parts)


@sink.command()
@_SINK
@context.everywhere
def show(sink_id: str) -> None:
    """Show one sink.

    \b
    Example:
      deskraft sink show mail
    """
    _shown(context.run(lambda client: client.sinks.get(sink_id), hints.advise))


def _shown(found: Sink) -> None:
    kind = f"  ({found.kind})" if found.kind != found.id else ""
    lines = [f"{found.id}{kind}  {found.state}  since {render.utc(found.created_at)} UTC"]
    if found.url is not None:
        lines.append(f"  to {found.url}")
    lines.append(f"  processed through {found.cursor}, {found.behind} behind; delivered {found.delivered}")
    if found.pending:
        lines.append(f"  pending {found.pending}")
    if found.held:
        due = f", next attempt {render.utc(found.next_attempt_at)} UTC" if found.next_attempt_at else ""
        lines.append(f"  held back {found.held}{due}")
    if status_text := _describe_status(found):
        lines.append(f"  {status_text}")
    if found.dead_letters:
        line = f"deskraft sink letters {found.id}{context.server_option()}"
        lines.append(f"  dead letters {found.dead_letters}: {line}")
    context.show(found, *lines)


def _act(name: str, act: Callable[[Client, str], Awaitable[Sink]], explanation: str) -> None:
    @_SINK
    @context.writing
    def command(sink_id: str) -> None:
        _shown(context.run(lambda client: act(client, sink_id), hints.advise))

    command.__doc__ = f"{explanation}\n\n\b\nExample:\n  deskraft sink {name} mail"
    sink.command(name)(command)


_act(
    "pause",
    lambda client, sink_id: client.sinks.pause(sink_id),
    "Pause SINK: nothing is delivered until you resume it.\n\nEvents wait for as long as the feed keeps them.",
)
_act(
    "resume",
    lambda client, sink_id: client.sinks.resume(sink_id),
    "Resume SINK where it stopped.\n\nThis also enables it after a 410 response.",
)


@sink.command()
@_SINK
@context.limit_option(type=click.IntRange(1, MAX_LETTERS_SHOWN))
@context.everywhere
def letters(sink_id: str, limit: int) -> None:
    """Show the dead letters of SINK, oldest first.

    \b
    Examples:
      deskraft sink letters mail
      deskraft sink letters mail --json
    """

    async def work(client: Client) -> tuple[list[DeadLetter], bool]:
        dead_letters = await context.first_items(client.sinks.letters(sink_id), limit + 1)
        return dead_letters[:limit], len(dead_letters) > limit

    dead_letters, more = context.run(work, hints.advise)
    if not dead_letters:
        context.show({"items": dead_letters}, f"No dead letters of {sink_id}.")
        return
    table = render.table("Event", "Given up (UTC)", "Attempts", "Type", "Subject", "Why")
    table.columns[0].no_wrap = True  # Never wrap the event id, because users copy it into `replay`.
    for letter in dead_letters:
        kind = str(letter.event.get("type", "")).removeprefix("deskraft.")
        subject = str(letter.event.get("subject", ""))
        table.add_row(letter.id, render.utc(letter.at), str(letter.attempts), kind, subject, letter.why)
    hint = "There are more: see them with --limit.\n" if more else ""
    replay_command = f"deskraft sink replay {sink_id} --all{context.server_option()}"
    context.show({"items": dead_letters}, table, hint=f"{hint}Try them again: {replay_command}")


def _chosen(events: tuple[str, ...], every: bool) -> list[str] | None:
    """Validate and return the selected event ids, or None for --all.

    --all must be explicit, so that omitting the ids cannot affect every dead letter by accident.
    """
    if bool(events) == every:
        raise click.UsageError("name the events, or use --all")
    for event_id in events:
        if not _EVENT.fullmatch(event_id):
            raise click.UsageError(f"{event_id!r} is not the id of an event, such as 4711.0")
    if len(events) > MAX_LETTERS_NAMED:
        raise click.UsageError(
            f"{len(events)} events are too many; give at most {MAX_LETTERS_NAMED} at a time"
        )
    return None if every else list(dict.fromkeys(events))


_EVENTS = click.argument("events", metavar="[EVENT]...", nargs=-1, type=completion.LETTER)


@sink.command()
@_SINK
@_EVENTS
@click.option(
    "--all", "every", is_flag=True, help="Retry all dead letters, as far as the retry queue has capacity."
)
@context.writing
def replay(sink_id: str, events: tuple[str, ...], every: bool) -> None:
    """Retry dead letters of SINK.

    Replayed events arrive after newer events of the same subject. Exits 1 if none of the named events is a dead letter, or the
    retry queue is full.

    \b
    Examples:
      deskraft sink replay mail 4711.0 4712.0
      deskraft sink replay mail --all
    """
    ids = _chosen(events, every)
    count = context.run(lambda client: client.sinks.replay(sink_id, ids), hints.advise)
    _counted(sink_id, "replayed", "Retried", count, ids)


@sink.command()
@_SINK
@_EVENTS
@click.option("--all", "every", is_flag=True, help="Delete all dead letters.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.writing
def drop(sink_id: str, events: tuple[str, ...], every: bool, yes: bool) -> None:
    """Delete dead letters of SINK; they will never be delivered.

    Exits 1 if none of the named events is a dead letter.

    \b
    Examples:
      deskraft sink drop mail 4711.0
      deskraft sink drop mail --all --yes
    """
    ids = _chosen(events, every)
    if not yes:
        selection = (
            "all dead letters" if ids is None else f"{len(ids)} dead letter{'' if len(ids) == 1 else 's'}"
        )
        click.confirm(f"Permanently delete {selection} of {sink_id}?", abort=True, err=True)
    count = context.run(lambda client: client.sinks.drop(sink_id, ids), hints.advise)
    _counted(sink_id, "dropped", "Deleted", count, ids)


def _counted(sink_id: str, done: str, message: str, count: int, ids: list[str] | None) -> None:
    hint = ""
    if ids is not None and count != len(ids):
        message = f"{message}: {count} of {len(ids)}."
        line = f"deskraft sink letters {sink_id}{context.server_option()}"
        hint = f"The others are not dead letters, or the retry queue is full. List them with: {line}"
    else:
        message = f"{message}: {count}."
    context.show({"sink": sink_id, done: count}, message, hint=hint)
    if ids and not count:
        click.get_current_context().exit(context.EXIT_REFUSED)


@sink.command()
@_SINK
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.writing
def remove(sink_id: str, yes: bool) -> None:
    """Remove SINK and delete its pending events.

    The leader creates `mail` and `broker` again if its cluster.yml names them.

    \b
    Example:
      deskraft sink remove broker
    """
    if not yes:
        click.confirm(f"Remove {sink_id} and delete its pending events?", abort=True, err=True)
    context.run(lambda client: client.sinks.remove(sink_id), hints.advise)
    context.show({"removed": sink_id}, f"Removed {sink_id}.")


@sink.command("test-mail")
@click.argument("address")
@click.option("--language", type=click.Choice(["en", "ru"]), default="en", help="Language of the email.")
@context.everywhere
def test_mail(address: str, language: str) -> None:
    """Send a test email, and show the server's answer.

    \b
    Example:
      deskraft sink test-mail ada@example.org
    """
    result = context.run(lambda client: client.send_test_mail(address, language))
    context.show(result, f"{'Accepted' if result.accepted else 'Not sent'}: {result.answer}")
    if not result.accepted:
        raise click.exceptions.Exit(1)
