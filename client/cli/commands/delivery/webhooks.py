"""`deskraft webhook …`: webhook administration."""

import click

from deskraft.client.cli import completion, context, terminal
lazy from deskraft.client.admin.webhooks import Webhook, WebhookWithSecret


@click.group()
@context.everywhere
def webhook() -> None:
    """Send signed events to other services.

    For administrators.

    \b
    Examples:
      deskraft webhook add https://example.org/hook --type deskraft.booking
      deskraft webhook list
    """


_TYPES = click.option(
    "--type",
    "types",
    multiple=True,
    metavar="TYPE",
    help="Only this type, such as deskraft.booking; can be repeated.",
)
_SPACES = click.option(
    "--space", "space_ids", multiple=True, metavar="SPACE", help="Only in this space; can be repeated."
)
_DESCRIPTION = click.option("--description", help="What the webhook is for.")


@webhook.command("list")
@context.everywhere
def list_webhooks() -> None:
    """List the webhooks and their progress.

    \b
    Example:
      deskraft webhook list
    """
    webhooks = context.run(lambda client: client.webhooks.all())
    lines = [f"{item.id}  {item.state}  {item.url}  {_describe_status(item)}" for item in webhooks]
    context.show({"items": webhooks}, *(lines or ["No webhooks."]))


def _describe_status(webhook: Webhook) -> str:
    parts = [f"delivered {webhook.delivered}"]
    for count, label in (
        (webhook.waiting, "waiting"),
        (webhook.dead_letters, "dead letters"),
        (webhook.missed, "missed"),
        (webhook.dropped, "dropped"),
    ):
        parts += [f"{label} {count}"] if count else []
    if webhook.troubled_since is not None:
        parts.append(f"failing since {webhook.troubled_since:%Y-%m-%d %H:%M} UTC")
    return ", ".join(parts) + (f": {webhook.why}" if webhook.why else "")


@webhook.command()
@click.argument("webhook_id", metavar="ID", type=completion.WEBHOOK)
@context.everywhere
def show(webhook_id: str) -> None:
    """Show one webhook.

    \b
    Example:
      deskraft webhook show 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    _shown(context.run(lambda client: client.webhooks.get(webhook_id)))


def _shown(found: Webhook) -> None:
    lines = [
        f"{found.id}  {found.state}",
        f"  to {found.url}" + (f"  ({found.description})" if found.description else ""),
        f"  types: {', '.join(found.types) or 'all'}; spaces: {', '.join(found.space_ids) or 'all'}",
        f"  processed through {found.told_through}; {_describe_status(found)}",
    ]
    if found.old_secret_until is not None:
        lines.append(f"  the old secret works until {found.old_secret_until:%Y-%m-%d %H:%M} UTC")
    context.show(found, *lines)


def _with_secret(made: WebhookWithSecret, message: str) -> None:
    def print_secret() -> str:
        terminal.echo(message)
        terminal.echo("Its secret, which will not be shown again:", err=True)
        return made.secret

    context.show(made, print_secret)


@webhook.command()
@click.argument("url")
@_DESCRIPTION
@_TYPES
@_SPACES
@click.option(
    "--chat",
    type=click.Choice(["slack", "mattermost", "teams", "telegram"]),
    help="URL is an incoming webhook of this chat: send lines of text.",
)
@context.language_option(help="With --chat: the language of the messages.")
@context.writing
def add(
    url: str,
    description: str | None,
    types: tuple[str, ...],
    space_ids: tuple[str, ...],
    chat: str | None,
    language: str,
) -> None:
    """Send events to URL, and print the secret that signs them.

    \b
    Examples:
      deskraft webhook add https://example.org/hook
      deskraft webhook add https://example.org/hook --type deskraft.booking --space hq
      deskraft webhook add https://hooks.slack.com/services/… --chat slack
    """
    created = context.run(
        lambda client: client.webhooks.create(
            url, description=description or "", types=types, space_ids=space_ids, chat=chat, language=language
        )
    )
    _with_secret(created, f"Added {created.id}.")


@webhook.command()
@click.argument("webhook_id", metavar="ID", type=completion.WEBHOOK)
@click.option("--url", help="The new URL.")
@_DESCRIPTION
@_TYPES
@_SPACES
@click.option("--all-types", is_flag=True, help="Remove the filter by type.")
@click.option("--all-spaces", is_flag=True, help="Remove the filter by space.")
@context.writing
def change(
    webhook_id: str,
    url: str | None,
    description: str | None,
    types: tuple[str, ...],
    space_ids: tuple[str, ...],
    all_types: bool,
    all_spaces: bool,
) -> None:
    """Change a webhook; omitted options are unchanged.

    \b
    Example:
      deskraft webhook change 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --url https://example.org/new
    """
    if (types and all_types) or (space_ids and all_spaces):
        raise click.UsageError("--type cannot be combined with --all-types, nor --space with --all-spaces")
    changed = context.run(
        lambda client: client.webhooks.revise(
            webhook_id,
            url=url,
            description=description,
            types=types if types or all_types else None,
            space_ids=space_ids if space_ids or all_spaces else None,
        )
    )
    _shown(changed)


@webhook.command()
@click.argument("webhook_id", metavar="ID", type=completion.WEBHOOK)
@context.writing
def pause(webhook_id: str) -> None:
    """Pause a webhook: nothing is sent until you resume it.

    \b
    Example:
      deskraft webhook pause 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    _shown(context.run(lambda client: client.webhooks.pause(webhook_id)))


@webhook.command()
@click.argument("webhook_id", metavar="ID", type=completion.WEBHOOK)
@context.writing
def resume(webhook_id: str) -> None:
    """Resume a webhook where it stopped.

    This also re-enables a webhook that was disabled by a 410 response.

    \b
    Example:
      deskraft webhook resume 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    _shown(context.run(lambda client: client.webhooks.resume(webhook_id)))


@webhook.command()
@click.argument("webhook_id", metavar="ID", type=completion.WEBHOOK)
@click.option(
    "--overlap-hours",
    type=click.IntRange(0, 168),
    default=24,
    show_default=True,
    help="How long the old secret keeps working.",
)
@context.writing
def rotate(webhook_id: str, overlap_hours: int) -> None:
    """Create a new secret and print it.

    \b
    Example:
      deskraft webhook rotate 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    rotated = context.run(lambda client: client.webhooks.rotate(webhook_id, overlap_hours=overlap_hours))
    _with_secret(rotated, f"{webhook_id} has a new secret.")


@webhook.command()
@click.argument("webhook_id", metavar="ID", type=completion.WEBHOOK)
@context.writing
def test(webhook_id: str) -> None:
    """Send a test event now; exits 1 if it is not accepted.

    \b
    Example:
      deskraft webhook test 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    result = context.run(lambda client: client.webhooks.test(webhook_id))
    if result.delivered:
        context.show(result, f"Delivered: answered {result.status} in {result.duration_ms} ms.")
    else:
        context.show(result, hint=f"Not delivered: {result.why}")
        click.get_current_context().exit(1)


@webhook.command()
@click.argument("webhook_id", metavar="ID", type=completion.WEBHOOK)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.writing
def remove(webhook_id: str, yes: bool) -> None:
    """Remove a webhook and delete its pending events.

    \b
    Example:
      deskraft webhook remove 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    if not yes:
        click.confirm(f"Remove {webhook_id} and delete its pending events?", abort=True, err=True)
    context.run(lambda client: client.webhooks.remove(webhook_id))
    context.show({"removed": webhook_id}, f"Removed {webhook_id}.")
