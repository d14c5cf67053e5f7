"""The `deskraft sso …` commands for users who await approval, and for links between accounts and identity providers."""

import click

from deskraft.client.cli import context, render
from deskraft.client.cli.commands.accounts import sso_settings
from deskraft.client.cli.people import find_user_id
lazy from deskraft.client._async_client import Client


@click.group()
@context.everywhere
def sso() -> None:
    """Set up single sign-on by OpenID Connect.

    \b
    Examples:
      deskraft sso show
      deskraft login --sso
    """


@sso.command()
@click.argument("applicant")
@click.argument("login", required=False)
@click.option(
    "--existing/--new", default=None, help="Link the existing account with this login, or create one."
)
@context.writing
def approve(applicant: str, login: str | None, existing: bool | None) -> None:
    """Approve an APPLICANT, whose account will be LOGIN.

    An applicant is a person whose first single sign-on is waiting for approval. If `deskraft sso show` names
    an account for them, choose with --existing or --new. Without LOGIN, they get that account if it is proved
    to be theirs.

    \b
    Example:
      deskraft sso approve 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d ada
    """
    if existing is False and login is None:
        raise click.UsageError("--new needs LOGIN")
    context.run(lambda client: client.approve_applicant(applicant, login, existing=existing))
    account = f"as {login}" if login else "to their existing account"
    context.show({"approved": applicant}, f"They can log in {account} now.")


@sso.command()
@click.argument("applicant")
@context.writing
def decline(applicant: str) -> None:
    """Decline an APPLICANT who awaits approval.

    \b
    Example:
      deskraft sso decline 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    context.run(lambda client: client.decline_applicant(applicant))
    context.show({"declined": applicant}, f"Declined: {applicant}")


@sso.command()
@context.everywhere
def links() -> None:
    """Show the providers that your account is linked to.

    \b
    Example:
      deskraft sso links
    """
    identities = context.run(lambda client: client.identities())
    table = render.table("Provider", "Subject", "Since (UTC)")
    for identity in identities.items:
        table.add_row(identity.provider, identity.subject, render.utc(identity.linked_at))
    context.show(identities, table if identities.items else "No links. Make one on the page, under Account.")


@sso.command()
@click.argument("provider")
@click.option("--user", "who", metavar="WHO", help="Unlink another user's account. For administrators.")
@context.writing
def unlink(provider: str, who: str | None) -> None:
    """Unlink an account from a PROVIDER.

    \b
    Example:
      deskraft sso unlink corp
    """

    async def work(client: Client) -> None:
        await client.unlink(provider, await find_user_id(client, who) if who else "")

    context.run(work)
    context.show({"unlinked": provider}, f"No longer linked to {provider}.")


for _command in (
    sso_settings.show,
    sso_settings.set_provider,
    sso_settings.test_provider,
    sso_settings.remove,
    sso_settings.passwords,
):
    sso.add_command(_command)
