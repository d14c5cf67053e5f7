"""`deskraft login`, `whoami`, `logout` and `sessions`."""

lazy import threading
lazy import webbrowser

import click

from deskraft.client.cli import completion, context, hints, render, terminal
from deskraft.client.models import Me
lazy from deskraft.client._async_client import Client


@click.command()
@click.argument("login", required=False)
@click.option("--sso", is_flag=True, help="Log in by single sign-on, in a browser on this machine.")
@click.option(
    "--provider", metavar="ID", default="", help="With --sso: the identity provider, if there are several."
)
@context.everywhere
def login(login: str | None, sso: bool, provider: str) -> None:
    """Log in as LOGIN.

    Asks for the password, or takes it from DESKRAFT_PASSWORD. The session is stored in your configuration folder, where only
    you can read it, and works on every node. If you have a second factor, the command also asks for a code, or takes it from
    DESKRAFT_CODE.

    The cluster's nodes are stored too. If the servers in DESKRAFT_SERVER fail, later commands use those nodes, and say so.
    With --server they do not.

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
        cluster = await client.cluster()
        if login is None:
            session = await client.login_sso(open_browser, provider)
        else:
            session = await client.login(login.strip(), secret)
        context.keep_nodes_of_log_in(client, cluster)
        return session.login

    name = context.run(work)
    message = f"Logged in as {name}. See the free seats with: deskraft seats{context.server_option()}"
    context.show({"login": name}, message)


def open_browser(url: str) -> None:
    """Open a URL in the browser, and also print it in case no browser opens."""
    terminal.echo(f"Log in in your browser. If none opens, go to:\n{url}", err=True)
    # Use a thread, because opening some browsers blocks.
    threading.Thread(target=webbrowser.open, args=(url,), daemon=True).start()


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
    leaves = f", last day {user.last_day}" if user.last_day else ""
    context.show(user, f"{render.person(user)}, {role}{desks}{leaves}  {user.id}")


@click.command()
@context.writing
def logout() -> None:
    """End the session, here and on every node.

    A device token stays in your configuration folder. It gives no access; it only prevents other people's wrong password
    guesses from delaying your next log-in.

    \b
    Example:
      deskraft logout
    """

    async def work(client: Client) -> bool:
        had_session = client.session is not None
        await client.logout()
        return had_session

    had_session = context.run(work)
    message = "Logged out." if had_session else "You were not logged in."
    context.show({"logged_out": had_session}, message)


@click.command()
@click.option(
    "--end", "session_id", metavar="ID", type=completion.SESSION, help="End the session with this id."
)
@click.option("--end-all", is_flag=True, help="End all your sessions, including the current one.")
@context.writing
def sessions(session_id: str | None, end_all: bool) -> None:
    """Show where you are logged in, or end sessions.

    \b
    Examples:
      deskraft sessions
      deskraft sessions --end 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
      deskraft sessions --end-all
    """
    if session_id and end_all:
        raise click.UsageError("--end cannot be combined with --end-all")
    if end_all:
        context.run(lambda client: client.people.log_out_everywhere())
        context.show({"ended": "all"}, "Logged out everywhere.")
        return
    if session_id:
        context.run(lambda client: client.people.end_session(session_id), explain=hints.advise)
        context.show({"ended": session_id}, f"Ended {session_id}.")
        return
    user_sessions = context.run(lambda client: client.people.sessions())
    table = render.table("Session", "Since (UTC)", "Last used", "From", "", whole="Session")
    for session in user_sessions:
        since, last_used = render.utc(session.created_at), render.utc(session.refreshed_at)
        table.add_row(
            session.id,
            since,
            last_used,
            f"{session.address} {session.device}",
            "this one" if session.current else "",
        )
    context.show({"items": user_sessions}, table)
