"""`deskraft notifications`: email notification settings."""

import click

from deskraft.client.accounts import MAIL_KINDS, MORE_KINDS, Notifications
from deskraft.client.cli import context as invocation
lazy from deskraft.client._async_client import Client


@click.group(invoke_without_command=True)
@click.pass_context
@invocation.everywhere
def notifications(context: click.Context) -> None:
    """Set up email notifications. Without a command, shows your settings.

    \b
    Examples:
      deskraft notifications set --address ann@example.com --language en --remind 60
      deskraft notifications confirm 7K2M9-QX4TD
      deskraft notifications set --only cancelled,promoted
      deskraft notifications off
    """
    if context.invoked_subcommand is None:
        _show(invocation.run(lambda client: client.people.notifications()))


@notifications.command("set")
@click.option("--address", help="Your email address. A code is sent there first.")
@click.option("--language", type=click.Choice(["ru", "en"]), help="Language of the emails.")
@click.option(
    "--only",
    metavar="KIND[,KIND…]",
    help=f"The topics: {', '.join(MAIL_KINDS)}; or all, or none. Also {' and '.join(MORE_KINDS)}.",
)
@click.option(
    "--remind",
    "remind_minutes",
    type=click.IntRange(min=0),
    metavar="MINUTES",
    help="Remind you this long before the start; 0 for no reminder.",
)
@click.option(
    "--report/--no-report", default=None, help="For staff: get a monthly report on the use of your spaces."
)
@invocation.writing
def set_notifications(
    address: str | None,
    language: str | None,
    only: str | None,
    remind_minutes: int | None,
    report: bool | None,
) -> None:
    """Change your settings; omitted options are unchanged.

    \b
    Examples:
      deskraft notifications set --address ann@example.com --language en --remind 60
      deskraft notifications set --only cancelled,promoted
    """
    kinds = None if only is None else _kinds(only)

    async def work(client: Client) -> Notifications:
        current = await client.people.notifications()
        return await client.people.set_notifications(
            current.address if address is None else address,
            current.language if language is None else language,
            current.kinds if kinds is None else kinds,
            current.remind_minutes if remind_minutes is None else remind_minutes,
            monthly_report=current.monthly_report if report is None else report,
        )

    settings = invocation.run(work)
    _show(settings, is_code_sent=settings.address is not None)


@notifications.command("code")
@invocation.writing
def request_code() -> None:
    """Get a new code for an address that is unconfirmed or paused.

    \b
    Example:
      deskraft notifications code
    """
    _show(invocation.run(lambda client: client.people.request_code()), is_code_sent=True)


@notifications.command()
@click.argument("code")
@invocation.writing
def confirm(code: str) -> None:
    """Confirm your address with the CODE from the email.

    \b
    Example:
      deskraft notifications confirm 7K2M9-QX4TD
    """
    _show(invocation.run(lambda client: client.people.confirm_address(code)))


@notifications.command()
@click.option("--delete-address", is_flag=True, help="Also delete your address.")
@invocation.writing
def off(delete_address: bool) -> None:
    """Turn emails off. Your address still serves for logging in and password resets.

    \b
    Example:
      deskraft notifications off
    """

    async def work(client: Client) -> Notifications:
        current = await client.people.notifications()
        return await client.people.set_notifications(
            None,
            current.language,
            current.kinds,
            current.remind_minutes,
            monthly_report=current.monthly_report,
            delete_address=delete_address,
        )

    _show(invocation.run(work))


_PAUSE_CAUSES = {
    "block": "your account was blocked for a time",
    "list": "the staff list has changed your address or given it to somebody else",
    "provider": "your sign-on provider has changed your address or given it to somebody else",
    "other-account": "another account has your address now",
    "doubt": "the staff list leaves open whose address this is",
}


def _kinds(text: str) -> list[str]:
    if text in ("all", "none"):
        return list(MAIL_KINDS) if text == "all" else []
    kinds = list(dict.fromkeys(part.strip() for part in text.split(",")))
    for kind in kinds:
        if kind not in (*MAIL_KINDS, *MORE_KINDS):
            valid_kinds = ", ".join((*MAIL_KINDS, *MORE_KINDS))
            raise click.BadParameter(f"{kind} is not one of {valid_kinds}", param_hint="--only")
    return kinds


def _show(settings: Notifications, *, is_code_sent: bool = False) -> None:
    messages = ["Email notifications are off. Turn them on with: deskraft notifications set --address …"]
    hints = []
    if settings.address is not None:
        state = "confirmed" if settings.confirmed else "not confirmed yet, so nothing is sent there"
        remind = f"{settings.remind_minutes} minutes before the start" if settings.remind_minutes else "none"
        messages = [
            f"Address: {settings.address} ({state})",
            f"Language: {settings.language}",
            f"About: {', '.join(settings.kinds) or 'none'}",
            f"Reminder: {remind}",
        ]
        if settings.monthly_report:
            messages.append("Monthly report: yes")
    if settings.paused:
        messages.append(f"Your emails are paused: {_PAUSE_CAUSES.get(settings.paused, settings.paused)}.")
    if settings.paused and not (settings.address or settings.kept_address):
        hints.append("Enter your address: deskraft notifications set --address …")
    elif settings.paused and not is_code_sent:
        hints.append("To get a code, run: deskraft notifications code")
    elif settings.paused or (settings.address and not settings.confirmed):
        hints.append("A code was sent there. Run: deskraft notifications confirm CODE")
    if settings.kept_address and settings.paused:
        messages.append(f"You still log in with {settings.kept_address}.")
    elif settings.kept_address:
        messages.append(f"You still log in and reset your password with {settings.kept_address}.")
    if not settings.available:
        hints.append("This cluster cannot send emails: no mail server is configured.")
    invocation.show(settings, *messages, hint="\n".join(hints))
