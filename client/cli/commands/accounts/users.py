"""`deskraft password`, and `deskraft user …` for administrators."""

import uuid
from contextlib import suppress

import click

from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.commands.accounts import deletion, transfers, user_limits
from deskraft.client.cli.commands.accounts.made_secrets import secret_lines
from deskraft.client.cli.commands.spaces.policy_options import format_override
from deskraft.client.cli.people import find_user_id
from deskraft.client.errors import Refused
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import Profile
lazy from deskraft.client.models import Booking, Space

NEW_PASSWORD_ENV = "DESKRAFT_NEW_PASSWORD"  # noqa: S105 - This is an environment variable's name, not a password.
MAX_USERS_SHOWN = 1_000
MAX_BOOKINGS_SHOWN = 1_000


def new_password() -> str:
    return context.password(confirm=True, name="new password", variable=NEW_PASSWORD_ENV)


@click.command()
@context.writing
def password() -> None:
    """Change your password; you are logged out everywhere else.

    Asks for the old and the new one, or takes them from DESKRAFT_PASSWORD and DESKRAFT_NEW_PASSWORD.

    \b
    Example:
      deskraft password
    """
    old, new = context.password(confirm=False), new_password()
    context.run(lambda client: client.people.change_password(old, new))
    context.show(
        {"changed": True},
        "Password changed. You are logged out on your other devices. Your access tokens are revoked.",
    )


@click.group()
@context.everywhere
def user() -> None:
    """Manage users. WHO is a login, an email address, a full name or an id.

    For administrators: deskraft login admin.

    \b
    Examples:
      deskraft user list ann
      deskraft user reset annie
    """


@user.command("list")
@click.argument("search", required=False, default="")
@click.option("--role", type=click.Choice(["user", "admin"]), help="Only users with this role.")
@click.option("--blocked/--not-blocked", default=None, help="Only blocked users, or only the others.")
@click.option("--duplicates", is_flag=True, help="Only accounts that share an email address.")
@click.option("--holds-desks", is_flag=True, help="Only blocked users who still hold desks.")
@context.everywhere
def list_users(
    search: str, role: str | None, blocked: bool | None, duplicates: bool, holds_desks: bool
) -> None:
    """List all users, or those that match SEARCH.

    Users are listed in order of registration.

    \b
    Examples:
      deskraft user list
      deskraft user list ann --role admin
    """
    blocked_filter = "" if blocked is None else "yes" if blocked else "no"

    async def work(client: Client) -> tuple[list[Profile], bool]:
        users = client.people.users(
            search=search,
            role=role or "",
            blocked=blocked_filter,
            duplicates="yes" if duplicates else "",
            holds_desks=holds_desks,
        )
        profiles = await context.first_items(users, MAX_USERS_SHOWN + 1)
        return profiles[:MAX_USERS_SHOWN], len(profiles) > MAX_USERS_SHOWN

    profiles, more = context.run(work, explain=hints.advise)
    table = render.table("Login", "Role", "State", "Registered (UTC)", "Id", whole="Id")
    for profile in profiles:
        table.add_row(
            render.person(profile), profile.role, _state(profile), render.utc(profile.created_at), profile.id
        )
    hint = f"There are more than {MAX_USERS_SHOWN}: search for a part of the login." if more else ""
    context.show({"items": profiles, "more": more}, table, hint=hint)


def _state(profile: Profile) -> str:
    states = ["blocked"] if profile.blocked_at else []
    states += [f"last day {profile.last_day}"] if profile.last_day else []
    if profile.holds_desks:
        until = f" until {render.utc(profile.desks_end_at)} UTC" if profile.desks_end_at else ""
        states.append(f"holds desks{until}")
    states += [] if profile.joined else ["invited" if profile.invitation else "not invited"]
    states += ["the email failed"] if profile.invitation and profile.invitation.mail_error else []
    states += [f"same address as {', '.join(profile.duplicates)}"] if profile.duplicates else []
    states += ["has to change the password"] if profile.password_change_needed else []
    states += [f"staff of {', '.join(profile.staff_of)}"] if profile.staff_of else []
    states += [f"in {', '.join(group.name for group in profile.groups)}"] if profile.groups else []
    states += [
        f"{format_override(own_policy.policy)} in {own_policy.space_id}"
        for own_policy in profile.limits.policies
    ]
    if profile.limits.barred:
        states.append(f"no seat until {profile.limits.barred.ends_at:%Y-%m-%d %H:%M} UTC")
    return ", ".join(states)


@user.command("show")
@click.argument("who", type=completion.USER)
@context.everywhere
def show_user(who: str) -> None:
    """Show a user's role, state and sessions.

    \b
    Example:
      deskraft user show annie
    """

    async def work(client: Client) -> Profile:
        return await client.people.user(await find_user_id(client, who))

    profile: Profile = context.run(work, explain=hints.advise)
    state = f", {_state(profile)}" if _state(profile) else ""
    sessions = f"{profile.sessions} session{'' if profile.sessions == 1 else 's'}"
    context.show(
        profile,
        f"{render.person(profile)}  {profile.role}{state}  {profile.id}",
        f"registered {render.utc(profile.created_at)} UTC, {sessions}",
    )


@user.command("bookings")
@click.argument("who", type=completion.USER)
@click.option(
    "--when",
    type=click.Choice(["upcoming", "past"]),
    default="upcoming",
    show_default=True,
    help="Which bookings to show.",
)
@context.everywhere
def list_bookings(who: str, when: str) -> None:
    """Show the bookings of WHO.

    \b
    Example:
      deskraft user bookings annie --when past
    """

    async def work(client: Client) -> tuple[list[Booking], dict[str, Space]]:
        user_id = await find_user_id(client, who)
        bookings = await context.first_items(client.people.bookings(user_id, when=when), MAX_BOOKINGS_SHOWN)
        return bookings, {space.id: space for space in await client.spaces()}

    bookings, spaces = context.run(work, explain=hints.advise)
    context.show({"items": bookings}, render.bookings_table(bookings, spaces))


def _act(name: str, message: str, explanation: str) -> None:
    async def work(client: Client, who: str) -> list[str]:
        user_id = await find_user_id(client, who)
        secrets = await secret_lines(client, user_id) if name == "demote" else []
        await getattr(client.people, name.replace("-", "_"))(user_id)
        return secrets

    @click.argument("who", type=completion.USER)
    @context.writing
    def act(who: str) -> None:
        secrets = context.run(lambda client: work(client, who), explain=hints.advise)
        context.show({"user": who, "done": name}, message.format(who), *secrets)

    act.__doc__ = f"{explanation}\n\n\b\nExample:\n  deskraft user {name} annie"
    user.command(name)(act)


@user.command()
@click.argument("who", type=completion.USER)
@click.option(
    "--cancel-bookings", is_flag=True, help="Also cancel their future bookings and end their fixed desks."
)
@context.writing
def block(who: str, cancel_bookings: bool) -> None:
    """Block WHO: end their sessions and refuse log-ins.

    \b
    Examples:
      deskraft user block annie
      deskraft user block annie --cancel-bookings
    """

    secrets: list[str] = []

    async def work(client: Client) -> tuple[int, int]:
        user_id = await find_user_id(client, who)
        secrets.extend(await secret_lines(client, user_id))
        await client.people.block(user_id)
        if not cancel_bookings:
            return 0, 0
        upcoming = client.people.bookings(user_id, when="upcoming")
        live = [booking.id async for booking in upcoming if booking.status in ("confirmed", "requested")]
        for booking_id in live:
            # Each cancellation needs its own idempotency key, because --key covers only one write.
            await client.cancel(booking_id, key=f"block-{uuid.uuid4()}")
        desks = await client.assignments.mine(user_id=user_id)
        for desk in desks:
            await client.assignments.end(desk.space_id, desk.id, key=f"block-{uuid.uuid4()}")
        return len(live), len(desks)

    count, ended = context.run(work, explain=hints.advise)
    result, message = {"user": who, "done": "block"}, f"{who} is blocked; all sessions have ended."
    if cancel_bookings:
        counts = f"Bookings cancelled: {count}. Fixed desks ended: {ended}."
        context.show({**result, "cancelled": count, "fixed_desks_ended": ended}, message, counts, *secrets)
    else:
        context.show(result, message, *secrets)


@user.command("last-day")
@click.argument("who", type=completion.USER)
@click.argument("day", required=False, metavar="[DATE]", type=completion.DATE)
@click.option("--clear", is_flag=True, help="Let the membership go on.")
@context.writing
def last_day(who: str, day: str | None, clear: bool) -> None:
    """End the membership of WHO after DATE.

    WHO is told. Nothing later can be booked, and no plan renews. When the day ends, the account is blocked.
    Seven days later, its later desk bookings are cancelled and refunded, and its fixed desks end. Meetings
    stay.

    \b
    Examples:
      deskraft user last-day annie "$(date -I -d '30 days')"
      deskraft user last-day annie --clear
    """
    if bool(day) == clear:
        raise click.UsageError("give either a DATE or --clear")

    async def work(client: Client) -> list[str]:
        user_id = await find_user_id(client, who)
        earlier_day = await _last_day_of(client, user_id) if day else None
        await client.people.set_last_day(user_id, day)
        if not day:
            return [f"{who} has no last day."]
        lines = [f"The last day of {who} is {day}."]
        if day == earlier_day:
            lines = [
                f"Nothing changed: the last day of {who} was already {day}.",
                "A staff list's date stays hidden from the member until you clear it and set it again.",
            ]
        return [*lines, *await _later_holdings(client, user_id, day), *await secret_lines(client, user_id)]

    context.show({"user": who, "last_day": day}, *context.run(work, explain=hints.advise))


async def _last_day_of(client: Client, user_id: str) -> str | None:
    try:
        return (await client.people.user(user_id)).last_day
    except Refused:
        return None  # The change itself reports the refusal.


async def _later_holdings(client: Client, user_id: str, day: str) -> list[str]:
    """Describe the user's fixed desks, bookings and meetings after the last day, as far as the caller may
    read them.
    """
    lines = []
    with suppress(Refused):
        for desk in await client.assignments.mine(user_id=user_id):
            if desk.holders_last_day:
                lines.append(f"  {desk.space_id}/{desk.seat_id}, a fixed desk")
        upcoming = client.people.bookings(user_id, when="upcoming")
        live = [booking async for booking in upcoming if booking.status in ("confirmed", "requested")]
        for booking in sorted(live, key=lambda booking: booking.starts_at):
            if booking.starts_at.date().isoformat() > day:
                lines.append(f"  {booking.space_id}/{booking.seat_id}, {booking.starts_at:%Y-%m-%d %H:%M}")
    return ["After that day, desks will be freed, and meetings stay:", *lines] if lines else []


_act(
    "unblock",
    "{} can log in again. Emails stay paused until they enter a code.",
    "Unblock WHO, and clear a last day that has come.",
)
_act("end-sessions", "{} is logged out everywhere.", "Log WHO out everywhere; they can log in again.")
_act("promote", "{} is an administrator.", "Make WHO an administrator.")
_act(
    "demote",
    "{} is no longer an administrator.",
    "Remove WHO as administrator; the last one stays.",
)


@user.command()
@click.argument("who", type=completion.USER)
@click.argument("space_ids", nargs=-1, metavar="[SPACE]…", type=completion.SPACE)
@context.writing
def staff(who: str, space_ids: tuple[str, ...]) -> None:
    """Set the spaces where WHO is staff.

    Staff see who sits where, and can book, move, cancel and check in for others. Without SPACE, WHO is no longer staff.

    \b
    Examples:
      deskraft user staff annie hq
      deskraft user staff annie
    """

    async def work(client: Client) -> None:
        await client.people.set_staff(await find_user_id(client, who), space_ids)

    context.run(work, explain=hints.advise)
    desks = f"works at the front desk of {', '.join(space_ids)}" if space_ids else "is no longer staff"
    context.show({"user": who, "staff_of": space_ids}, f"{who} {desks}.")


@user.command()
@click.argument("who", type=completion.USER)
@context.writing
def reset(who: str) -> None:
    """Give WHO a one-time password.

    The password is printed, and the user is logged out everywhere.

    \b
    Example:
      deskraft user reset annie
    """

    async def work(client: Client) -> str:
        return await client.people.reset_password(await find_user_id(client, who))

    secret = context.run(work, explain=hints.advise)
    context.show({"user": who, "one_time_password": secret}, f"One-time password of {who}: {secret}")


@user.command("logout-all")
@click.option("--tokens", is_flag=True, help="Revoke all access tokens too.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.writing
def logout_all(tokens: bool, yes: bool) -> None:
    """End all users' sessions, except this one.

    \b
    Example:
      deskraft user logout-all --tokens
    """
    scope = "all other sessions" + (" and all access tokens" if tokens else "")
    if not yes:
        click.confirm(f"End {scope}?", abort=True, err=True)
    context.run(lambda client: client.people.end_all_sessions(tokens=tokens), explain=hints.advise)
    context.show({"ended": "all", "tokens": tokens}, f"Ended {scope}.")


for _command in (user_limits.limit, user_limits.bar, deletion.delete, transfers.transfer):
    user.add_command(_command)
