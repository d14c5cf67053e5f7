"""The commands about people: one's own account, `deskraft user …` for administrators, and `deskraft audit`."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from datetime import datetime
from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

from deskraft.client.accounts import Barred, OwnLimits, OwnPolicy, Profile
from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.commands.audit import audit
from deskraft.client.cli.commands.policy_options import NO_LIMITS, format_policy, limit_options

if TYPE_CHECKING:
    from deskraft.client._async_client import Client
    from deskraft.client.models import Booking, Space

NEW_PASSWORD_ENV = "DESKRAFT_NEW_PASSWORD"  # noqa: S105 - the name of a variable
MAX_USERS_SHOWN = 1_000
MAX_BOOKINGS_SHOWN = 1_000


def _new_password() -> str:
    if given := os.environ.get(NEW_PASSWORD_ENV):
        return given
    if sys.stdin.isatty():
        typed: str = click.prompt("New password", hide_input=True, confirmation_prompt=True, err=True)
        return typed
    line = sys.stdin.readline().rstrip("\r\n")
    if not line:
        raise click.UsageError(f"no new password: type it, pipe it in, or set {NEW_PASSWORD_ENV}")
    return line


@click.command()
@context.writing
def password() -> None:
    """Change your password; you are logged out everywhere else.

    Asks for the old and the new one, or takes them from DESKRAFT_PASSWORD and DESKRAFT_NEW_PASSWORD.

    \b
    Example:
      deskraft password
    """
    old, new = context.password(confirm=False), _new_password()
    context.run(lambda client: client.people.change_password(old, new))
    context.show(
        {"changed": True},
        "Password changed. You are logged out on your other devices. Your access tokens are revoked.",
    )


@click.command()
@click.argument("login", required=False)
@click.option("--code", metavar="CODE", help="From the mail: choose a new password.")
@context.writing
def forgot(login: str | None, code: str | None) -> None:
    """Choose a new password when you have forgotten yours.

    First give your LOGIN: if it has a confirmed mail address, a link goes there. Then give the code of that link. Asks for the new password, or takes
    it from DESKRAFT_NEW_PASSWORD.

    \b
    Examples:
      deskraft forgot ada
      deskraft forgot --code NgOBUy2AbRAPos
    """
    if (login is None) == (code is None):
        raise click.UsageError("give a LOGIN, or --code")
    if login is not None:
        context.run(lambda client: client.forgot_password(login))
        context.show(
            {"asked": login},
            f"If {login} has a confirmed mail address, a link is on its way. It works for half an hour.",
        )
        return
    new = _new_password()
    context.run(lambda client: client.reset_password(code or "", new))
    context.show({"changed": True}, "Password changed. You are logged out everywhere.")


@click.command()
@click.option("--end", "session_id", metavar="ID", type=completion.SESSION, help="End this one.")
@click.option("--end-all", is_flag=True, help="End all of them, this one too.")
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
        raise click.UsageError("--end and --end-all do not go together")
    if end_all:
        context.run(lambda client: client.people.log_out_everywhere())
        context.show({"ended": "all"}, "Logged out everywhere.")
        return
    if session_id:
        context.run(lambda client: client.people.end_session(session_id), explain=hints.advise)
        context.show({"ended": session_id}, f"Ended {session_id}.")
        return
    found = context.run(lambda client: client.people.sessions())
    table = render.table("Session", "Since (UTC)", "Last used", "From", "", whole="Session")
    for each in found:
        since, used = render.utc(each.created_at), render.utc(each.refreshed_at)
        table.add_row(
            each.id, since, used, f"{each.address} {each.device}", "this one" if each.current else ""
        )
    context.show({"items": found}, table)


@click.command()
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.option("--sso", is_flag=True, help="No password: you have just run deskraft login --sso.")
@context.writing
def erase(yes: bool, sso: bool) -> None:
    """Delete your account. This cannot be undone.

    Your current bookings are cancelled, and everything that says who you are is deleted. Asks for your password,
    or takes it from DESKRAFT_PASSWORD.

    \b
    Example:
      deskraft erase
    """
    if not yes:
        click.confirm("Delete your account for good?", abort=True, err=True)
    secret = "" if sso else context.password(confirm=False)

    async def work(client: Client) -> str:
        login = client.session.login if client.session is not None else ""
        await client.people.erase(secret)
        return login

    context.forget_device(context.run(work))
    context.show({"erased": True}, "Your account is deleted.")


@click.group()
@context.everywhere
def user() -> None:
    """Manage users. WHO is a login or an ID.

    For administrators: deskraft login admin.

    \b
    Examples:
      deskraft user list ann
      deskraft user reset annie
    """


@user.command("list")
@click.argument("search", required=False, default="")
@click.option("--role", type=click.Choice(["user", "admin"]), help="Only these.")
@click.option("--blocked/--not-blocked", default=None, help="Only these.")
@context.everywhere
def list_users(search: str, role: str | None, blocked: bool | None) -> None:
    """List users whose login contains SEARCH, or all of them.

    In the order in which they registered.

    \b
    Examples:
      deskraft user list
      deskraft user list ann --role admin
    """
    wanted = "" if blocked is None else "yes" if blocked else "no"

    async def work(client: Client) -> tuple[list[Profile], bool]:
        found: list[Profile] = []
        async for each in client.people.users(search=search, role=role or "", blocked=wanted):
            if len(found) == MAX_USERS_SHOWN:
                return found, True
            found.append(each)
        return found, False

    found, more = context.run(work, explain=hints.advise)
    table = render.table("Login", "Role", "State", "Registered (UTC)", "Id", whole="Id")
    for each in found:
        table.add_row(each.login, each.role, _state(each), render.utc(each.created_at), each.id)
    hint = f"There are more than {MAX_USERS_SHOWN}: search for a part of the login." if more else ""
    context.show({"items": found, "more": more}, table, hint=hint)


def _state(profile: Profile) -> str:
    states = ["blocked"] if profile.blocked_at else []
    states += ["has to change the password"] if profile.password_change_needed else []
    states += [f"staff of {', '.join(profile.staff_of)}"] if profile.staff_of else []
    states += [f"in {', '.join(each.name for each in profile.groups)}"] if profile.groups else []
    states += [f"{format_policy(each.policy)} in {each.space_id}" for each in profile.limits.policies]
    if profile.limits.barred:
        states.append(f"no seat until {profile.limits.barred.ends_at:%Y-%m-%d %H:%M} UTC")
    return ", ".join(states)


@user.command("show")
@click.argument("who", type=completion.USER)
@context.everywhere
def show_user(who: str) -> None:
    """Show WHO: role, state, sessions.

    \b
    Example:
      deskraft user show annie
    """

    async def work(client: Client) -> Profile:
        return await client.people.user(await client.people.find(who))

    found: Profile = context.run(work, explain=hints.advise)
    state = f", {_state(found)}" if _state(found) else ""
    sessions = f"{found.sessions} session{'' if found.sessions == 1 else 's'}"
    context.show(
        found,
        f"{found.login}  {found.role}{state}  {found.id}",
        f"registered {render.utc(found.created_at)} UTC, {sessions}",
    )


@user.command("bookings")
@click.argument("who", type=completion.USER)
@click.option("--when", type=click.Choice(["upcoming", "past"]), default="upcoming", show_default=True)
@context.everywhere
def list_bookings(who: str, when: str) -> None:
    """Show the bookings of WHO.

    \b
    Example:
      deskraft user bookings annie --when past
    """

    async def work(client: Client) -> tuple[list[Booking], dict[str, Space]]:
        user_id = await client.people.find(who)
        found: list[Booking] = []
        async for each in client.people.bookings(user_id, when=when):
            if len(found) == MAX_BOOKINGS_SHOWN:
                break
            found.append(each)
        return found, {space.id: space for space in await client.spaces()}

    found, spaces = context.run(work, explain=hints.advise)
    context.show({"items": found}, render.bookings_table(found, spaces))


def _act(name: str, message: str, explanation: str) -> None:
    async def work(client: Client, who: str) -> None:
        await getattr(client.people, name.replace("-", "_"))(await client.people.find(who))

    @click.argument("who", type=completion.USER)
    @context.writing
    def act(who: str) -> None:
        context.run(lambda client: work(client, who), explain=hints.advise)
        context.show({"user": who, "done": name}, message.format(who))

    act.__doc__ = f"{explanation}\n\n\b\nExample:\n  deskraft user {name} annie"
    user.command(name)(act)


_act("block", "{} is blocked; all sessions have ended.", "Log WHO out everywhere and keep them out.")
_act("unblock", "{} can log in again.", "Unblock WHO.")
_act("end-sessions", "{} is logged out everywhere.", "Log WHO out everywhere; they can log in again.")
_act("promote", "{} is an administrator.", "Make WHO an administrator.")
_act(
    "demote",
    "{} is no longer an administrator.",
    "Remove WHO as administrator; the last one stays.",
)


@user.command()
@click.argument("who", type=completion.USER)
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.option("--as-others", is_flag=True, help="WHO has no limits of their own there any more.")
@limit_options
@context.writing
def limit(who: str, space_id: str, as_others: bool, **limits: int | bool | None) -> None:
    """Give WHO limits of their own in SPACE.

    They count instead of those that others have there.

    \b
    Examples:
      deskraft user limit annie hq --weekly-minutes 2400
      deskraft user limit annie hq --as-others
    """
    given = {name: value for name, value in limits.items() if value is not None}
    if bool(given) == as_others:
        raise click.UsageError("name a limit, such as --weekly-minutes 2400, or --as-others")

    def change(before: OwnLimits) -> OwnLimits:
        known = next((each.policy for each in before.policies if each.space_id == space_id), NO_LIMITS)
        others = [each for each in before.policies if each.space_id != space_id]
        fresh = [] if as_others else [OwnPolicy(space_id, replace(known, **given))]
        return replace(before, policies=[*others, *fresh])

    message = "the limits of others" if as_others else "limits of their own"
    _limit(who, change, f"{who} has {message} in {space_id}.")


@user.command()
@click.argument("who", type=completion.USER)
@click.option("--from", "begins", metavar="TIME", help="Such as 2026-12-01T09:00+03:00.")
@click.option("--until", "ends", metavar="TIME", help="The same.")
@click.option("--lift", is_flag=True, help="WHO can have a seat at any time again.")
@context.writing
def bar(who: str, begins: str | None, ends: str | None, lift: bool) -> None:
    """Bar WHO from having a seat for a time.

    It counts in all spaces. Bookings that they have stay.

    \b
    Examples:
      deskraft user bar annie --from 2026-12-01T00:00+03:00 --until 2026-12-15T00:00+03:00
      deskraft user bar annie --lift
    """
    if lift == bool(begins and ends) or (lift and (begins or ends)):
        raise click.UsageError("give --from and --until, or --lift")
    barred = None if lift else Barred(_instant(begins), _instant(ends))
    message = "can have a seat at any time" if lift else f"has no seat from {begins} until {ends}"
    _limit(who, lambda before: replace(before, barred=barred), f"{who} {message}.")


def _limit(who: str, change: Callable[[OwnLimits], OwnLimits], message: str) -> None:
    async def work(client: Client) -> OwnLimits:
        user_id = await client.people.find(who)
        limits = change((await client.people.user(user_id)).limits)
        await client.people.set_limits(user_id, limits)
        return limits

    context.show(context.run(work, explain=hints.advise), message)


def _instant(text: str | None) -> datetime:
    try:
        instant = datetime.fromisoformat(text or "")
    except ValueError:
        instant = datetime.min
    if instant.tzinfo is None:
        raise click.UsageError(f"{text} is no time with an offset, such as 2026-12-01T09:00+03:00")
    return instant


@user.command()
@click.argument("who", type=completion.USER)
@click.argument("space_ids", nargs=-1, metavar="[SPACE]…", type=completion.SPACE)
@context.writing
def staff(who: str, space_ids: tuple[str, ...]) -> None:
    """Set the front desks that WHO works at.

    Staff see who sits where, and can book, move, cancel and check in for others. Without SPACE, WHO is no longer
    staff.

    \b
    Examples:
      deskraft user staff annie hq
      deskraft user staff annie
    """

    async def work(client: Client) -> None:
        await client.people.set_staff(await client.people.find(who), space_ids)

    context.run(work, explain=hints.advise)
    desks = f"works at the front desk of {', '.join(space_ids)}" if space_ids else "is no longer staff"
    context.show({"user": who, "staff_of": space_ids}, f"{who} {desks}.")


@user.command()
@click.argument("who", type=completion.USER)
@context.writing
def reset(who: str) -> None:
    """Give WHO a one-time password.

    It is printed, and WHO is logged out everywhere.

    \b
    Example:
      deskraft user reset annie
    """

    async def work(client: Client) -> str:
        return await client.people.reset_password(await client.people.find(who))

    secret = context.run(work, explain=hints.advise)
    context.show({"user": who, "one_time_password": secret}, f"One-time password of {who}: {secret}")


@user.command()
@click.argument("who", type=completion.USER)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.writing
def delete(who: str, yes: bool) -> None:
    """Delete the account of WHO for good.

    \b
    Example:
      deskraft user delete annie
    """
    if not yes:
        click.confirm(f"Delete {who} and cancel their bookings?", abort=True, err=True)

    async def work(client: Client) -> None:
        await client.people.delete(await client.people.find(who))

    context.run(work, explain=hints.advise)
    context.show({"user": who, "done": "delete"}, f"{who} is deleted.")


@user.command("logout-all")
@click.option("--tokens", is_flag=True, help="Revoke all access tokens too.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.writing
def logout_all(tokens: bool, yes: bool) -> None:
    """End everybody's sessions, except this one.

    \b
    Example:
      deskraft user logout-all --tokens
    """
    what = "all other sessions" + (" and all access tokens" if tokens else "")
    if not yes:
        click.confirm(f"End {what}?", abort=True, err=True)
    context.run(lambda client: client.people.end_all_sessions(tokens=tokens), explain=hints.advise)
    context.show({"ended": "all", "tokens": tokens}, f"Ended {what}.")


COMMANDS: dict[str, click.Command] = {
    "password": password,
    "forgot": forgot,
    "sessions": sessions,
    "erase": erase,
    "user": user,
    "audit": audit,
}
