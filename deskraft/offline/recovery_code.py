"""`deskraft cluster recovery-code`: a one-time code for an administrator who lost the password or all second factors."""

import time
from pathlib import Path

import click

from deskraft.client.cli import context
lazy from deskraft.api.accounts.factors import operator_codes
lazy from deskraft.api.auth.login_names import canonical_login
lazy from deskraft.api.core.problems import ApiError
lazy from deskraft.node.config.keyring import Keyring, SecretError


@click.command("recovery-code")
@click.argument("login")
@click.option(
    "--secret-file", required=True, type=click.Path(path_type=Path), help="The cluster's secret file."
)
@click.option("--password", is_flag=True, help="Create a code for choosing a new password instead.")
@context.everywhere
def recovery_code(login: str, secret_file: Path, password: bool) -> None:
    """Create a code for an administrator who cannot log in.

    If all second factors are lost, enter the code after the password, in place of a recovery code. If the password is
    forgotten, add --password, and pass the code to `deskraft forgot --code`. The command works offline, so it does not
    check that LOGIN exists.

    \b
    Examples:
      deskraft cluster recovery-code admin --secret-file /etc/deskraft/secret
      deskraft cluster recovery-code admin --secret-file /etc/deskraft/secret --password
    """
    context.require_unix()
    purpose = operator_codes.FOR_PASSWORD if password else operator_codes.FOR_FACTOR
    try:
        code = operator_codes.make(
            Keyring.load(secret_file), canonical_login(login)[1], int(time.time() * 1000), purpose
        )
    except SecretError as error:
        context.fail(str(error))
    except ApiError:
        context.fail(f"{login!r} is not a valid login")
    if password:
        next_step = f"Choose the new password with: deskraft forgot --code {code}"
    else:
        next_step = "Log in with it, then immediately run: deskraft factor codes"
    context.show(
        {"code": code},
        code,
        hint=f"It works once, for {operator_codes.VALID_MS // 60_000} minutes, if {login} is an administrator. {next_step}",
    )
