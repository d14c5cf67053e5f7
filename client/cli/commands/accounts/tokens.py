"""The `deskraft token …` commands, which manage access tokens for scripts and integrations."""

import click

from deskraft.client.cli import context, hints, render
from deskraft.client.cli.commands.accounts.service_accounts import find_service
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import AccessToken, NewAccessToken

SCOPES = (
    "bookings:read",
    "bookings:write",
    "admin:spaces",
    "admin:people",
    "admin:staff-list",
    "admin:passes",
    "admin:reports",
    "admin:events",
    "admin:cluster",
    "admin:backup",
)
_of_service = click.option(
    "--service", metavar="LOGIN", help="Act on this service account's tokens. For administrators."
)


@click.group()
@context.everywhere
def token() -> None:
    """Manage access tokens for scripts and integrations.

    A token is limited by its scopes and by your own permissions. Commands read it from DESKRAFT_TOKEN.

    \b
    Examples:
      deskraft token create Lights --scope bookings:read
      DESKRAFT_TOKEN=dk_… deskraft history
    """


@token.command()
@click.argument("name")
@click.option(
    "--scope",
    "scopes",
    multiple=True,
    required=True,
    type=click.Choice(SCOPES),
    help="A scope that the token gets.",
)
@click.option(
    "--days",
    type=click.IntRange(1, 366),
    default=90,
    show_default=True,
    help="How many days the token is valid.",
)
@click.option("--space", "spaces", multiple=True, metavar="ID", help="Only for this space; may be repeated.")
@_of_service
@context.writing
def create(
    name: str, scopes: tuple[str, ...], days: int, spaces: tuple[str, ...], service: str | None
) -> None:
    """Create an access token, shown only once.

    \b
    Example:
      deskraft token create Lights --scope bookings:read --days 30
    """

    async def work(client: Client) -> NewAccessToken:
        if service is None:
            return await client.people.make_token(name, scopes, expires_in_days=days, space_ids=spaces)
        account = await find_service(client, service)
        return await client.make_service_token(
            account.id, name, scopes, expires_in_days=days, space_ids=spaces
        )

    created = context.run(work, explain=hints.advise)
    context.show(
        created,
        created.token,
        hint=f"It is not shown again. It works until {render.utc(created.expires_at)} UTC.",
    )


@token.command("list")
@_of_service
@context.everywhere
def list_tokens(service: str | None) -> None:
    """Show your access tokens.

    \b
    Example:
      deskraft token list
    """

    async def work(client: Client) -> list[AccessToken]:
        return (
            await client.people.tokens() if service is None else (await find_service(client, service)).tokens
        )

    tokens = context.run(work)
    table = render.table("Id", "Name", "Scopes", "Until (UTC)", "Last used", whole="Id")
    for item in tokens:
        last_used = render.utc(item.used_at)[:10] if item.used_at else "never"
        space_suffix = f" in {', '.join(item.space_ids)}" if item.space_ids else ""
        table.add_row(
            item.id, item.name, ", ".join(item.scopes) + space_suffix, render.utc(item.expires_at), last_used
        )
    context.show({"items": tokens}, table if tokens else "No access tokens.")


@token.command()
@click.argument("token_id", metavar="ID")
@_of_service
@context.writing
def revoke(token_id: str, service: str | None) -> None:
    """Revoke an access token. It stops working on every node at once.

    \b
    Example:
      deskraft token revoke 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """

    async def work(client: Client) -> None:
        if service is None:
            await client.people.revoke_token(token_id)
        else:
            await client.revoke_service_token((await find_service(client, service)).id, token_id)

    context.run(work, explain=hints.advise)
    context.show({"revoked": token_id}, f"Revoked: {token_id}")
