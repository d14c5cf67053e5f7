"""Deleting an account: `deskraft erase` and `deskraft user delete`."""

import click

from deskraft.client.cli import completion, context, hints
from deskraft.client.cli.commands.accounts.made_secrets import secret_lines
from deskraft.client.cli.people import find_user_id
lazy from deskraft.client._async_client import Client


@click.command()
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.option("--sso", is_flag=True, help="Do not ask for a password; run deskraft login --sso just before.")
@context.writing
def erase(yes: bool, sso: bool) -> None:
    """Delete your account. This cannot be undone.

    Your current bookings are cancelled, and all data that identifies you is deleted. Asks for your password, or takes it from
    DESKRAFT_PASSWORD.

    \b
    Example:
      deskraft erase
    """
    if not yes:
        click.confirm("Delete your account permanently?", abort=True, err=True)
    secret = "" if sso else context.password(confirm=False)

    async def work(client: Client) -> str:
        login = client.session.login if client.session is not None else ""
        await client.people.erase(secret)
        return login

    context.delete_device(context.run(work))
    context.show({"erased": True}, "Your account is deleted.")


@click.command()
@click.argument("who", type=completion.USER)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.removing
def delete(who: str, yes: bool) -> None:
    """Delete the account of WHO permanently.

    \b
    Example:
      deskraft user delete annie
    """
    user_id = context.run(lambda client: find_user_id(client, who), explain=hints.advise)
    secrets = context.run(lambda client: secret_lines(client, user_id), explain=hints.advise)
    if not yes:
        click.confirm("\n".join([*secrets, f"Delete {who} and cancel their bookings?"]), abort=True, err=True)
    context.run(lambda client: client.people.delete(user_id), explain=hints.advise)
    context.show({"user": who, "done": "delete"}, f"{who} is deleted.", *secrets)
