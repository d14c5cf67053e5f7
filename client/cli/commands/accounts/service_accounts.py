"""`deskraft service …`: service accounts."""

import click

from deskraft.client.cli import context, hints, render, repeats
lazy from deskraft.client._async_client import Client
lazy from deskraft.wire.accounts import ServiceAccountView


async def find_service(client: Client, who: str) -> ServiceAccountView:
    """Return the service account whose login or id is `who`, or raise a usage error."""
    for account in await client.service_accounts():
        if who.casefold() in (account.id, account.login.casefold()):
            return account
    repeats.note_unknown_name()
    raise click.UsageError(f"there is no service account {who}: see deskraft service list")


@click.group()
@context.everywhere
def service() -> None:
    """Manage accounts for scripts and integrations.

    A service account cannot log in, and its tokens stay valid when the person who created them leaves,
    except those with the scope admin:people.

    \b
    Examples:
      deskraft service add lobby
      deskraft token create Display --service lobby --scope bookings:read
    """


@service.command()
@click.argument("login")
@click.option("--description", default="", help="What the service account is for.")
@click.option(
    "--admin",
    is_flag=True,
    help="Make the account an administrator, which tokens with admin: scopes require.",
)
@click.option(
    "--as-deputy",
    is_flag=True,
    help="For a bot: as staff of a space, it acts for every member there, under the member's own rules.",
)
@context.writing
def add(login: str, description: str, admin: bool, as_deputy: bool) -> None:
    """Add a service account.

    \b
    Examples:
      deskraft service add lobby --description "The display in the hall"
      deskraft service add chatbot --as-deputy
    """
    if admin and as_deputy:
        raise click.UsageError("--as-deputy cannot be combined with --admin")
    role = "admin" if admin else "user"
    account = context.run(
        lambda client: client.add_service_account(
            login, description=description, role=role, as_deputy=as_deputy
        ),
        explain=hints.advise,
    )
    steps = f"deskraft token create NAME --service {account.login} --scope bookings:read"
    if as_deputy:
        steps = f"deskraft user staff {account.login} SPACE, then {steps} --scope bookings:write"
    context.show(account, f"Added: {account.login}", hint=f"Next: {steps}")


@service.command("list")
@context.everywhere
def list_services() -> None:
    """Show the service accounts.

    \b
    Example:
      deskraft service list
    """
    accounts = context.run(lambda client: client.service_accounts(), explain=hints.advise)
    table = render.table("Login", "Role", "Tokens", "Last used", "Description", whole="Login")
    for account in accounts:
        last_used = max(
            (render.utc(token.used_at)[:10] for token in account.tokens if token.used_at), default="-"
        )
        role = "deputy" if account.as_deputy else account.role
        table.add_row(
            account.login,
            "blocked" if account.blocked else role,
            str(len(account.tokens)),
            last_used,
            account.description,
        )
    context.show({"items": accounts}, table if accounts else "No service accounts.")


@service.command()
@click.argument("login")
@context.removing
def remove(login: str) -> None:
    """Remove a service account. Its tokens end, and its own bookings are cancelled.

    \b
    Example:
      deskraft service remove lobby
    """

    async def work(client: Client) -> None:
        await client.remove_service_account((await find_service(client, login)).id)

    context.run(work, explain=hints.advise)
    context.show({"removed": login}, f"Removed: {login}")
