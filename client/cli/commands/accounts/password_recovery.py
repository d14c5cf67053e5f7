"""The `deskraft forgot` command, which resets a password by email."""

import click

from deskraft.client.cli import context
from deskraft.client.cli.commands.accounts.users import new_password


@click.command()
@click.argument("login", required=False)
@click.option("--code", metavar="CODE", help="The code from the email, to choose a new password.")
@context.writing
def forgot(login: str | None, code: str | None) -> None:
    """Choose a new password when you have forgotten yours.

    First give your LOGIN: if the account has a confirmed email address, a reset link is sent to it. Then pass the link's code
    with --code. Asks for the new password, or takes it from DESKRAFT_NEW_PASSWORD.

    An administrator without email gets a code from `deskraft cluster recovery-code --password`.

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
    new = new_password()
    context.run(lambda client: client.reset_password(code or "", new))
    context.show({"changed": True}, "Password changed. You are logged out everywhere.")
