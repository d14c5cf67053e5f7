"""Identity providers: `deskraft sso show | set | remove | passwords`."""

import os
from typing import Any

import click
import msgspec

from deskraft.client.cli import context, render, terminal
from deskraft.client.cli.commands.accounts.sessions import open_browser
lazy from deskraft.client._async_client import Client
lazy from deskraft.wire.sso import SavedProviderView

_NO_SETTINGS = ("id", "secret", "redirect_uri", "backchannel_logout_uri", "frontchannel_logout_uri")
# The cluster keeps these settings unchanged if a request omits them.
_KEPT = ("verified_claim", "trusted_domains")
_OUTCOMES = {
    "logs-in": "This person would log in to their account.",
    "gets-account": "This person would get a new account.",
    "waits": "This person would wait for an administrator's approval.",
    "waits-login-taken": "This person would wait for approval, because their login is taken.",
    "lacks-group": "This person would be refused: the required group is missing.",
    "deactivated": "This person would be refused: another provider has deactivated the account.",
    "blocked": "This person would be refused: the account is blocked.",
    "too-many-users": "This person would be refused: the account limit has been reached.",
    "fails": "The log-in would fail.",
}
_NOTES = {
    "no-verified-address": "No verified address arrived. See --verified-claim and --trusted-domain.",
    "domain-not-trusted": "Imported people of this domain would wait for approval. Add it with --trusted-domain.",
    "address-not-marked": "The provider did not mark the address as verified, so imported people would wait for approval.",
    "no-groups-claim": "The groups claim did not arrive, which counts as being in no group.",
    "no-auth-time": "auth_time did not arrive, so a fresh log-in cannot be checked.",
    "userinfo-failed": "The request for userinfo failed, so only the ID token counts.",
}


@click.command()
@context.everywhere
def show() -> None:
    """Show the providers and pending applicants.

    \b
    Example:
      deskraft sso show
    """
    settings = context.run(lambda client: client.sso_settings())
    providers = render.table("Id", "Name", "Issuer", "Secret", "First log-in", whole="Id")
    for provider in settings.providers:
        providers.add_row(provider.id, provider.name, provider.issuer, provider.secret, provider.first_login)
    applicants = render.table(
        "Applicant", "Provider", "Subject", "Login", "Address", "Account with it", whole="Applicant"
    )
    for applicant in settings.applicants:
        unverified = [f"{address} (unverified)" for address in applicant.unverified_addresses]
        addresses = ", ".join(filter(None, (applicant.address, *unverified)))
        account = applicant.account
        proof = ", proved" if applicant.preselected == "link" else ""
        holder = f"{account.login} ({account.status}{proof})" if account else ""
        applicants.add_row(
            applicant.id, applicant.provider, applicant.subject, applicant.login, addresses, holder
        )
    context.show(
        settings,
        providers if settings.providers else "No identity providers.",
        f"Passwords work for: {', '.join(settings.break_glass) or 'everybody'}",
        applicants if settings.applicants else "No applicants are waiting for approval.",
    )


@click.command("set")
@click.argument("provider")
@click.option(
    "--preset", metavar="NAME", help="The scopes and claims for entra, google, okta, keycloak or authentik."
)
@click.option("--name", help="The label of the provider's sign-in button.")
@click.option("--issuer", metavar="URL", help="The issuer, exactly as in the provider's discovery document.")
@click.option("--client-id", help="The client id from the provider.")
@click.option("--secret-env", metavar="VARIABLE", help="The environment variable with the client secret.")
@click.option(
    "--scope", "scopes", multiple=True, help="A scope to request. [default: openid, profile and email]"
)
@click.option("--login-claim", help="The claim with the login. [default: preferred_username]")
@click.option("--mail-claim", help="The claim with the email address. [default: email]")
@click.option(
    "--verified-claim", help="The claim that marks the address as verified, instead of email_verified."
)
@click.option(
    "--trusted-domain",
    "trusted_domains",
    multiple=True,
    metavar="DOMAIN",
    help='Your email domain, so that people reach their imported accounts; "" for none.',
)
@click.option("--groups-claim", help="The claim with the groups. [default: groups]")
@click.option(
    "--admin-group", help="The provider's group whose members are administrators; other users are not."
)
@click.option("--required-group", help="Users who are not in this group of the provider are deactivated.")
@click.option(
    "--group",
    "groups",
    multiple=True,
    metavar="ID=NAME",
    help="Map a group here to one at the provider; ID= removes the mapping.",
)
@click.option(
    "--first-login",
    type=click.Choice(["by-registration", "create", "approve"]),
    help="Who gets an account without approval: users who could register, all, or none.",
)
@click.option(
    "--session-hours", type=click.IntRange(1, 720), help="Session length; then people log in again."
)
@context.writing
def set_provider(
    provider: str, preset: str | None, secret_env: str | None, groups: tuple[str, ...], **options: Any
) -> None:
    """Add a PROVIDER, or change some of its settings.

    \b
    Example:
      deskraft sso set corp --issuer https://id.example.org --client-id desks --secret-env SECRET
    """
    changes = {name: value for name, value in options.items() if value not in (None, ())}
    if "trusted_domains" in changes:
        changes["trusted_domains"] = list(filter(None, changes["trusted_domains"]))
    if secret_env is not None:
        if secret_env not in os.environ:
            raise click.UsageError("--secret-env names a variable that is not set")
        changes["client_secret"] = os.environ[secret_env]
    if not all("=" in mapping for mapping in groups):
        raise click.UsageError("--group takes ID=NAME")

    async def work(client: Client) -> SavedProviderView:
        providers_by_id = {
            item.id: msgspec.structs.asdict(item) for item in (await client.sso_settings()).providers
        }
        current = providers_by_id.get(provider, {"name": provider, "groups": {}})
        settings = {name: value for name, value in current.items() if name not in _NO_SETTINGS + _KEPT}
        settings |= (await client.sso_preset(preset) if preset else {}) | changes
        if not {"issuer", "client_id"} <= settings.keys():
            raise click.UsageError("a new provider needs --issuer and --client-id")
        mapped = settings["groups"] | dict(mapping.split("=", 1) for mapping in groups)
        settings["groups"] = {group_id: name for group_id, name in mapped.items() if name}
        return await client.put_provider(provider, **settings)

    saved = context.run(work)
    if saved.warning:
        terminal.echo(saved.warning, err=True)
    context.show(
        saved,
        f"Saved {saved.id}. Enter at the provider:",
        f"  redirect URI           {saved.redirect_uri}",
        f"  back-channel log-out   {saved.backchannel_logout_uri}",
        f"  front-channel log-out  {saved.frontchannel_logout_uri}",
    )


@click.command("test")
@click.argument("provider")
@context.everywhere
def test_provider(provider: str) -> None:
    """Test a log-in through PROVIDER, changing nothing.

    Opens a browser on this machine, then shows the claims that were received and what a real log-in would do.

    \b
    Example:
      deskraft sso test corp
    """
    report = context.run(lambda client: client.test_provider(provider, open_browser))
    lines = [_OUTCOMES.get(report.outcome, report.outcome), report.error or ""]
    if account := report.account:
        lines += [
            f"  login             {account.login}",
            f"  name              {account.display_name or '-'}",
            f"  verified address  {account.address or '-'}",
            f"  role              {account.role}",
            f"  groups            {', '.join(account.groups) or '-'}",
        ]
    lines += [_NOTES.get(note, note) for note in report.notes]
    claims = render.table("Source", "Claim", "Value")
    for source, values in (("ID token", report.id_token), ("userinfo", report.userinfo)):
        for name, value in values.items():
            claims.add_row(source, name, msgspec.json.encode(value).decode())
    context.show(report, *filter(None, lines), *([claims] if report.id_token else []))
    if report.outcome == "fails":
        raise click.exceptions.Exit(1)


@click.command()
@click.argument("provider")
@click.confirmation_option(prompt="Remove it, and unlink all accounts from it?")
@context.writing
def remove(provider: str) -> None:
    """Remove a PROVIDER with its links and sessions.

    Accounts are unlinked from the identity provider, and sessions that were started through it end.

    \b
    Example:
      deskraft sso remove corp
    """
    context.run(lambda client: client.remove_provider(provider))
    context.show({"removed": provider}, f"Removed: {provider}")


@click.command()
@click.argument("switch", type=click.Choice(["on", "off"]))
@click.option(
    "--except",
    "logins",
    multiple=True,
    metavar="LOGIN",
    help="An administrator who can still log in with a password.",
)
@context.writing
def passwords(switch: str, logins: tuple[str, ...]) -> None:
    """Switch log-in by password on or off.

    \b
    Example:
      deskraft sso passwords off --except admin
    """
    if (switch == "off") != bool(logins):
        raise click.UsageError(
            "give on, or off with --except LOGIN: an administrator must be able to log in when the provider is down"
        )
    context.run(lambda client: client.set_break_glass(logins))
    context.show({"break_glass": logins}, f"Passwords work for: {', '.join(logins) or 'everybody'}")
