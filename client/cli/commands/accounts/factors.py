"""The `deskraft factor …` commands, which manage second factors and the policy that requires them."""

import sys

import click
lazy import segno

from deskraft.client.cli import context, hints, render, terminal
from deskraft.client.cli.people import find_user_id
from deskraft.client.errors import Refused
lazy from deskraft.client._async_client import Client

TRIES = 3  # Attempts allowed for the first code, so that a typo does not force a new secret.
_REVIEW = "Confirm yours with `deskraft factor keep ID`, and remove the others."
_KEEP = (
    "Keep these recovery codes in a safe place. Each works once, instead of a code. They are not shown again."
)


@click.group()
@context.everywhere
def factor() -> None:
    """Protect your account with a second factor.

    Commands ask for a code when they need one, or take it from DESKRAFT_CODE. Passkeys can be added and used only in the web app.

    \b
    Examples:
      deskraft factor add Phone
      deskraft factor policy admins
    """


@factor.command("list")
@context.everywhere
def list_factors() -> None:
    """Show your second factors.

    \b
    Example:
      deskraft factor list
    """
    factors = context.run(lambda client: client.factors())
    table = render.table("Id", "Name", "Kind", "Last used (UTC)", whole="Id")
    for item in factors.items:
        table.add_row(item.id, item.name, item.kind, render.utc(item.used_at) if item.used_at else "never")
    if factors.items:
        unreviewed = ", ".join(item.name for item in factors.items if item.needs_review)
        review = [f"To review: {unreviewed}. {_REVIEW}"] if unreviewed else []
        context.show(factors, table, f"Recovery codes left: {factors.recovery_codes_left}", *review)
    else:
        context.show(
            factors, f"No second factors. Add one with: deskraft factor add Phone{context.server_option()}"
        )


@factor.command()
@click.argument("name")
@context.writing
def add(name: str) -> None:
    """Add an authenticator app.

    Adding your first factor ends your other sessions and revokes your access tokens.

    \b
    Example:
      deskraft factor add Phone
    """
    password_needed = context.run(lambda client: client.factors(), explain=hints.advise).password_needed
    password = context.password(confirm=False) if password_needed else ""

    async def work(client: Client) -> list[str]:
        setup = await client.begin_totp(password)
        if setup.qr is not None and sys.stderr.isatty():
            segno.make_qr(setup.qr.link).terminal(sys.stderr, compact=True)
        terminal.echo(f"Key for your authenticator app: {setup.secret}", err=True)
        tries = TRIES if sys.stdin.isatty() else 1
        while True:
            try:
                return await client.add_totp(setup.ticket, name, context.typed("Code from the new app"))
            except Refused as refused:
                tries -= 1
                if refused.code != "wrong-factor" or not tries:
                    raise
                terminal.echo(str(refused), err=True)

    codes = context.run(work)
    context.show({"recovery_codes": codes}, f"Added: {name}", *codes, hint=_KEEP if codes else "")


@factor.command()
@click.argument("factor_id", metavar="ID")
@context.writing
def remove(factor_id: str) -> None:
    """Remove an authenticator app or a passkey.

    \b
    Example:
      deskraft factor remove 6f1c0e9a7b3d2c4e6f8012345a6b7c8d
    """
    context.run(lambda client: client.remove_factor(factor_id), explain=hints.advise)
    context.show({"removed": factor_id}, f"Removed: {factor_id}")


@factor.command()
@click.argument("factor_id", metavar="ID")
@context.writing
def keep(factor_id: str) -> None:
    """Confirm after a password reset that a factor is yours.

    \b
    Example:
      deskraft factor keep 6f1c0e9a7b3d2c4e6f8012345a6b7c8d
    """
    context.run(lambda client: client.keep_factor(factor_id), explain=hints.advise)
    context.show({"kept": factor_id}, f"Kept: {factor_id}")


@factor.command("codes")
@context.writing
def renew_codes() -> None:
    """Replace your recovery codes.

    \b
    Example:
      deskraft factor codes
    """
    codes = context.run(lambda client: client.renew_recovery_codes())
    context.show({"recovery_codes": codes}, *codes, hint=_KEEP)


@factor.command()
@click.argument("who", type=click.Choice(["nobody", "admins", "staff", "everybody"]), required=False)
@context.writing
def policy(who: str | None) -> None:
    """Show or set who needs a second factor.

    For administrators. "staff" includes administrators. An affected user without a factor can log in, but must add one before
    doing anything else.

    \b
    Example:
      deskraft factor policy admins
    """

    async def work(client: Client) -> str:
        if who is not None:
            await client.require_factors(who)
        return await client.factor_policy()

    required_of = context.run(work, explain=hints.advise)
    context.show({"required_of": required_of}, f"A second factor is required of: {required_of}")


@factor.command()
@click.argument("login")
@context.writing
def reset(login: str) -> None:
    """Remove all factors of another user.

    For administrators. Verify the user's identity first: afterwards the password alone gives access to the account.

    \b
    Example:
      deskraft factor reset ada
    """

    async def work(client: Client) -> None:
        await client.reset_factors(await find_user_id(client, login))

    context.run(work, explain=hints.advise)
    context.show({"reset": login}, f"{login} has no second factors now.")
