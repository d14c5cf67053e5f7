"""The `deskraft register`, `deskraft registration` (policy) and `deskraft invitation …` commands."""

import click

from deskraft.client.cli import context, hints, render
from deskraft.client.cli.commands.accounts import personal_invitations
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import Invitation
lazy from deskraft.client.models import AuthOptions, Settings

_WHO = {
    "open": "Registration is open.",
    "invitation": "Only people with an invitation can register.",
    "domain": "Only people with a certain mail address can register.",
    "closed": "Registration is closed.",
}


@click.command()
@click.argument("who", type=click.Choice(list(_WHO)), required=False)
@click.option(
    "--domain",
    "domains",
    multiple=True,
    metavar="NAME",
    help="An email domain that may register, such as example.org.",
)
@click.option(
    "--confirm-by-mail/--no-confirm-by-mail",
    default=None,
    help="With open: people confirm their mail address first.",
)
@click.option(
    "--per-network", type=int, metavar="N", help="The most registrations a day from one network; 0: no limit."
)
@click.option(
    "--proof-bits", type=int, metavar="N", help="The difficulty of the proof of work, such as 18; 0: none."
)
@click.option(
    "--lapse-days", type=int, metavar="N", help="Delete accounts that are unused for this long; 0: never."
)
@click.option(
    "--default-shown-to",
    type=click.Choice(["nobody", "groups", "everybody"]),
    help="Who sees where new members sit, until they choose.",
)
@click.option("--kind", type=click.Choice(["office", "coworking"]), help="A coworking's members are no team.")
@context.writing
def registration(
    who: str | None,
    *,
    domains: tuple[str, ...],
    confirm_by_mail: bool | None,
    per_network: int | None,
    proof_bits: int | None,
    lapse_days: int | None,
    default_shown_to: str | None,
    kind: str | None,
) -> None:
    """Show or set who can register.

    Administrators set the policy: open (anyone), invitation (invited people), domain (people with an email address in a listed
    domain) or closed (no one).

    \b
    Examples:
      deskraft registration
      deskraft registration invitation
      deskraft registration domain --domain example.org
      deskraft registration open --confirm-by-mail
    """  # fmt: skip
    changes = {who, confirm_by_mail, per_network, proof_bits, lapse_days, default_shown_to, kind}
    if not domains and changes == {None}:
        options: AuthOptions = context.run(lambda client: client.auth_options())
        confirmed = " They confirm their mail address first." if options.invitation_by_mail else ""
        context.show(options, _WHO.get(options.registration, options.registration) + confirmed)
        return

    async def work(client: Client) -> Settings:
        return await client.set_registration(
            who,
            mail_domains=domains or None,
            confirm_by_mail=confirm_by_mail,
            registrations_per_network=per_network,
            proof_of_work_bits=proof_bits,
            lapse_days=lapse_days,
            default_shown_to=default_shown_to,
            organisation_kind=kind,
        )

    settings = context.run(work, explain=hints.advise)
    details = f" Domains: {', '.join(settings.mail_domains)}." if settings.registration == "domain" else ""
    numbers = {
        " {} accounts a day from one network.": settings.registrations_per_network,
        " Proof of work: {} bits.": settings.proof_of_work_bits,
        " Unused accounts are deleted after {} days.": settings.lapse_days,
    }
    details += "".join(text.format(value) for text, value in numbers.items() if value)
    if settings.default_shown_to != "nobody":
        details += f" Who sees where new members sit: {settings.default_shown_to}."
    if settings.organisation_kind == "coworking":
        details += " This is a coworking."
    context.show(settings, _WHO.get(settings.registration, settings.registration) + details)


@click.group()
@context.everywhere
def invitation() -> None:
    """Invite people to register.

    \b
    Examples:
      deskraft invitation add --days 7
      deskraft invitation add --mail ada@example.com --group founders
    """


invitation.add_command(personal_invitations.send)
invitation.add_command(personal_invitations.accept)


@invitation.command()
@click.option(
    "--days",
    type=click.IntRange(1, 90),
    default=7,
    show_default=True,
    help="How many days the invitation is valid.",
)
@click.option(
    "--uses",
    type=click.IntRange(1, 1000),
    default=1,
    show_default=True,
    help="How many people can register with the invitation.",
)
@click.option("--group", "groups", multiple=True, metavar="ID", help="A group that the invited people join.")
@click.option("--admin", is_flag=True, help="Invite an administrator.")
@click.option(
    "--mail", "address", metavar="ADDRESS", default="", help="Email the invitation to this address."
)
@context.language_option(help="Language of the email.")
@click.option("--name", default="", help="The invited person's name.")
@click.option(
    "--staff",
    "staff_of",
    multiple=True,
    metavar="SPACE",
    help="A space where the invited people become staff.",
)
@click.option(
    "--insist", is_flag=True, help="Mail it even if the staff list gives the address to an account."
)
@context.writing
def add(
    *,
    days: int,
    uses: int,
    groups: tuple[str, ...],
    admin: bool,
    address: str,
    language: str,
    name: str,
    staff_of: tuple[str, ...],
    insist: bool,
) -> None:
    """Invite a person. Pass the printed link on, or have it mailed.

    \b
    Examples:
      deskraft invitation add
      deskraft invitation add --uses 20 --days 30 --group founders
      deskraft invitation add --mail ada@example.com --language ru
    """
    created: Invitation = context.run(
        lambda client: client.people.invite(
            role="admin" if admin else "user",
            groups=groups,
            uses=uses,
            expires_in_days=days,
            address=address,
            language=language,
            display_name=name,
            staff_of=staff_of,
            insist=insist,
        ),
        explain=hints.advise,
    )
    message = (
        f"Invited {created.address} by mail." if created.address else f"Pass this link on: {created.url}"
    )
    context.show(created, message, f"It works until {render.utc(created.expires_at)} UTC.")


@invitation.command("list")
@context.everywhere
def list_invitations() -> None:
    """Show the valid invitations.

    If you have a second factor, links are shown only after you have used it recently. Links are never shown to an access token.

    \b
    Example:
      deskraft invitation list
    """
    invitations = context.run(lambda client: client.people.invitations(), explain=hints.advise)
    table = render.table("Id", "Until (UTC)", "Uses left", "For", "By", "Link or address", whole="Id")
    for item in invitations:
        staff_roles = (f"staff of {space_id}" for space_id in item.staff_of)
        invitee = ", ".join(
            filter(None, [item.display_name, item.role, *staff_roles, *(group.name for group in item.groups)])
        )
        destination = item.address or item.url or "not shown"
        if item.mail_error:
            destination += f" (not delivered: {item.mail_error})"
        table.add_row(
            item.id, render.utc(item.expires_at), str(item.uses_left), invitee, item.by, destination
        )
    context.show({"items": invitations}, table if invitations else "No invitations.")


@invitation.command()
@click.argument("invitation_id", metavar="ID")
@context.writing
def withdraw(invitation_id: str) -> None:
    """Withdraw an invitation.

    \b
    Example:
      deskraft invitation withdraw 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    context.run(lambda client: client.people.withdraw_invitation(invitation_id), explain=hints.advise)
    context.show({"withdrawn": invitation_id}, f"Withdrawn: {invitation_id}")


@invitation.command()
@click.argument("address")
@context.language_option(help="Language of the email.")
@context.writing
def ask(address: str, language: str) -> None:
    """Have an invitation mailed to your ADDRESS.

    For clusters that require a confirmed email address to register.

    \b
    Examples:
      deskraft invitation ask ada@example.com
      deskraft register ada --invitation CODE
    """
    context.run(lambda client: client.ask_for_invitation(address, language), explain=hints.advise)
    context.show(
        {"asked": address},
        f"If {address} can be invited, a mail is on its way. The link in it works for an hour.",
    )


@click.command()
@click.argument("login")
@click.option(
    "--invitation", metavar="CODE", default="", help="The code of your invitation, where one is needed."
)
@click.option("--name", default="", help="Your name, as others will see it.")
@context.writing
def register(login: str, invitation: str, name: str) -> None:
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
        lambda client: client.register(login, secret, invitation=invitation, display_name=name),
        explain=lambda refused: hints.advise(refused, login=login),
    )
    context.show(
        user, f"Registered {user.login}. Log in with: deskraft login {user.login}{context.server_option()}"
    )
