"""The `deskraft invitation send` and `accept` commands, with which imported users activate their accounts."""

import io
import re
import shlex
from pathlib import Path
lazy import csv

import click

from deskraft.client.cli import context, hints, render
from deskraft.client.cli.people import find_user_id
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import PersonalInvitation, SkippedPerson
lazy from deskraft.client.models import User
lazy from deskraft.client.private_files import write_private

# Matches where a spreadsheet formula could start, to prevent CSV injection (as in api/core/spreadsheet.py).
_FORMULA = re.compile(r"""(^|[,;\t\r\n])(?=[\s"']*+[=+\-@＝＋－＠])""")


# Adds the --language and --links options to a command, as the parameters `language` and `links_file`.
sending_options = context.stacked(
    context.language_option(help="Language of the invitation emails."),
    click.option(
        "--links",
        "links_file",
        type=click.Path(dir_okay=False, path_type=Path),
        help="Write the links that are not mailed to this CSV file, instead of printing them.",
    ),
)


@click.command()
@click.argument("people", nargs=-1, metavar="[LOGIN]...")
@click.option("--again", is_flag=True, help="Also invite people who have a valid invitation, and replace it.")
@click.option("--no-mail", is_flag=True, help="Return links even where emails could be sent.")
@click.option(
    "--days",
    type=click.IntRange(1, 90),
    default=14,
    show_default=True,
    help="How many days the links are valid.",
)
@sending_options
@context.writing
def send(
    *, people: tuple[str, ...], again: bool, no_mail: bool, days: int, language: str, links_file: Path | None
) -> None:
    """Invite imported people who have not joined yet.

    Each person gets a personal link for choosing a password. The link is mailed if possible; otherwise you pass it on. Without
    a LOGIN, everyone who has no valid invitation is invited, except those whose mailbox may have changed
    hands.

    \b
    Examples:
      deskraft invitation send
      deskraft invitation send --again --links links.csv
      deskraft invitation send ada.lovelace
    """

    skipped: list[SkippedPerson] = []

    async def work(client: Client) -> list[PersonalInvitation]:
        user_ids = [await find_user_id(client, who) for who in people] or None
        return await client.people.invite_people(
            user_ids,
            again=again,
            by_mail=not no_mail,
            language=language,
            expires_in_days=days,
            on_skipped=skipped.extend,
        )

    invitations = context.run(work, explain=hints.advise)
    context.show({"items": invitations, "skipped": skipped}, *report(invitations, skipped, links_file))


def report(
    invitations: list[PersonalInvitation], skipped: list[SkippedPerson], links_file: Path | None
) -> list[str]:
    """Return the output lines about new invitations and skipped people.

    Write the unmailed links to `links_file`, if given.
    """
    lines = _invited(invitations, links_file) if invitations else []
    if paused := [person for person in skipped if person.reason == "paused"]:
        lines += [
            f"{len(paused)} skipped, because their mailbox may have changed hands:",
            *(f"  {person.login}  {person.email or ''}" for person in paused),
            "If these addresses are still theirs, run: deskraft invitation send -- "
            + shlex.join(person.login for person in paused),
        ]
    if doubted := [person.login for person in skipped if person.reason != "paused"]:
        lines.append(f"Skipped until you settle the staff list's rows that wait: {', '.join(doubted)}.")
    return lines or ["No one was invited: they have joined or left, are blocked, or have a valid invitation."]


def _invited(invitations: list[PersonalInvitation], links_file: Path | None) -> list[str]:
    unmailed = [invitation for invitation in invitations if not invitation.mailed]
    lines = [f"{len(invitations) - len(unmailed)} invited by mail."] if unmailed != invitations else []
    if unmailed and links_file is not None:
        try:
            write_private(links_file, _sheet(unmailed))
        except OSError as error:
            context.fail(
                f"{links_file}: cannot be written: {error.strerror}. For new links: deskraft invitation send --again"
            )
        lines.append(f"{len(unmailed)} personal links are in {links_file}. Give each person theirs.")
    elif unmailed:
        lines += ["Give each person their link:", *(f"  {link.login}  {link.url}" for link in unmailed)]
    return [*lines, f"The links work until {render.utc(invitations[0].expires_at)} UTC."]


def _sheet(invitations: list[PersonalInvitation]) -> bytes:
    text = io.StringIO()
    writer = csv.writer(text)
    writer.writerow(("name", "email", "login", "link", "expires_at"))
    for link in invitations:
        cells = link.display_name, link.email, link.login, link.url, link.expires_at.isoformat()
        writer.writerow([_FORMULA.sub(r"\1'", cell or "") for cell in cells])
    return text.getvalue().encode("utf-8-sig")  # Excel needs the byte order mark to detect UTF-8.


@click.command(context_settings={"ignore_unknown_options": True})  # A code may start with a hyphen.
@click.argument("code")
@context.writing
def accept(code: str) -> None:
    """Choose the first password of your account.

    CODE is the code of your personal invitation, or its whole link. Asks for a password, or takes it from DESKRAFT_PASSWORD.

    \b
    Example:
      deskraft invitation accept NgOBUy2AbRAPos
    """
    code = code.rpartition("invitation=")[2]
    if context.run(lambda client: client.check_invitation(code), explain=hints.advise).login is None:
        context.fail(
            f"This invitation is for a new account. Run: deskraft register LOGIN --invitation={code}"
        )
    password = context.password(confirm=True)
    user: User = context.run(lambda client: client.accept_invitation(code, password), explain=hints.advise)
    context.show(user, f"Password set. Log in with: deskraft login {user.login}{context.server_option()}")
