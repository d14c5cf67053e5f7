"""Authentication commands: `register`, `login`, `whoami`, `logout`."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from deskraft.client.cli import context, hints, terminal
from deskraft.client.models import Me

if TYPE_CHECKING:
    from deskraft.client._async_client import Client


@click.command()
@click.argument("login")
@click.option(
    "--invitation", metavar="CODE", default="", help="The code of your invitation, where one is needed."
)
@context.writing
def register(login: str, invitation: str) -> None:
    """Create an account with this LOGIN.

    Asks for a password, or takes it from DESKRAFT_PASSWORD.

    \b
    Example:
      deskraft register ada
      deskraft register ada --invitation NgOBUy2AbRAPos
      deskraft login ada
    """
    secret = context.password(confirm=True)
    user = context.run(
        lambda client: client.register(login, secret, invitation=invitation),
        explain=lambda refused: hints.advise(refused, login=login),
    )
    context.show(
        user, f"Registered {user.login}. Log in with: deskraft login {user.login}{context.server_option()}"
    )


@click.command()
@click.argument("login", required=False)
@click.option("--sso", is_flag=True, help="By single sign-on, in a browser on this machine.")
@click.option("--provider", metavar="ID", default="", help="With --sso, where there are several.")
@context.everywhere
def login(login: str | None, sso: bool, provider: str) -> None:
    """Log in as LOGIN.

    Asks for the password, or takes it from DESKRAFT_PASSWORD. The session is kept in your configuration
    folder, where only you can read it, and works on every node. With a second factor it asks for a code too,
    or takes it from DESKRAFT_CODE.

    \b
    Examples:
      deskraft login ada
      deskraft login --sso
      DESKRAFT_PASSWORD=… deskraft login ada --server http://desk.example:8001
    """
    if sso == (login is not None) or (provider and not sso):
        raise click.UsageError("give a LOGIN, or --sso")
    secret = "" if sso else context.password(confirm=False)

    async def work(client: Client) -> str:
        await client.cluster()  # so that the session is kept for every node and not only for the one asked
        if login is None:
            return (await client.login_sso(_open_browser, provider)).login
        return (await client.login(login, secret)).login

    name = context.run(work)
    message = f"Logged in as {name}. See the free seats with: deskraft seats{context.server_option()}"
    context.show({"login": name}, message)


def _open_browser(url: str) -> None:
    import threading
    import webbrowser

    terminal.echo(f"Log in in your browser. If none opens, go to:\n{url}", err=True)
    threading.Thread(target=webbrowser.open, args=(url,), daemon=True).start()  # some browsers block


@click.command()
@context.everywhere
def whoami() -> None:
    """Show who is logged in.

    \b
    Example:
      deskraft whoami
    """
    user: Me = context.run(lambda client: client.me())
    role = "an administrator" if user.role == "admin" else "a user"
    desks = f", staff of {', '.join(user.staff_of)}" if user.staff_of else ""
    context.show(user, f"{user.login}, {role}{desks}  {user.id}")


@click.command()
@context.everywhere
def logout() -> None:
    """End the session, here and on every node.

    A device token stays in your configuration folder. It gives no access; it only makes sure that strangers who
    guess at your password cannot delay your next log-in.

    \b
    Example:
      deskraft logout
    """

    async def work(client: Client) -> bool:
        there_was_one = client.session is not None
        await client.logout()
        return there_was_one

    there_was_one = context.run(work)
    message = "Logged out." if there_was_one else "Nobody was logged in."
    context.show({"logged_out": there_was_one}, message)


COMMANDS: dict[str, click.Command] = {
    "login": login,
    "register": register,
    "whoami": whoami,
    "logout": logout,
}
