"""The rules of personal invitations: a link lets the owner of an imported account set its first password.

An account has at most one invitation, so inviting again invalidates the earlier link. The link is revoked by the same events as
a password reset link (`revocation/model.py`), and also together with the inviter's other invitations. It never opens an account
whose owner can already log in, and it works under any registration rule.

An emailed link proves access to the mailbox, so using it confirms the address, even a paused one. A link that
an administrator hands over directly does not.
"""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import address_changes, addresses
from deskraft.statemachine.accounts.addresses import has_joined
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    invitation_id,
)
from deskraft.statemachine.accounts.registration import rules as registration
from deskraft.statemachine.accounts.registration.model import Invitation, Invited
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import PasswordChanged
from deskraft.statemachine.delivery.address_consent import rules as address_consent
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.limits import (
    MAX_CODES_PER_ADDRESS,
    MAX_IMPORTED,
    MAX_INVITATION_MS,
    MAX_INVITATIONS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.validation import is_text

LINK_WORK = 15  # Work units for checking one link and replacing the earlier invitation.


def can_be_invited(tables: Tables, user_id: str, *, members_only: bool = False) -> bool:
    """Return whether the account exists, is not blocked, and has no way to log in yet. `members_only` excludes administrators.

    While the account's address is in doubt, it gets no invitation, and an earlier one does not work.
    """
    return (
        user_id in tables.accounts.users
        and not has_joined(tables, user_id)
        and not users.is_blocked(tables, user_id)
        and addresses.gets_invitation(tables, user_id, is_named=True)
        and not (members_only and user_id in tables.accounts.administrators)
    )


def open_invitation(tables: Tables, user_id: str) -> Invitation | None:
    """Return the account's personal invitation if it is still usable, otherwise None."""
    store = tables.registration
    invitation = store.invitations.get(store.by_account.get(user_id, ""))
    is_usable = invitation and registration.is_good(tables, invitation) and can_be_invited(tables, user_id)
    return invitation if is_usable else None


def find(tables: Tables, secret_hash: bytes) -> Invitation | None:
    """Return the usable personal invitation with this secret hash, or None."""
    invitation = tables.registration.find(secret_hash)
    return None if invitation is None else open_invitation(tables, invitation.user_id)


def _may_invite_administrators(_tables: Tables, _user_id: str, command: InvitePeople) -> bool:
    """Return whether a link could open an administrator's account. That needs a step-up, as a password reset does."""
    return not command.members_only


@rule(
    InvitePeople,
    admin=True,
    by_token=True,
    step_up=_may_invite_administrators,
    bulk=True,
    waits_for_upgrade=True,
)
def invite_people(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: InvitePeople
) -> Outcome:
    """Create a new invitation for each listed user who can be invited. The outcome's result is the first invitation, if any."""
    store, actor_id = tables.registration, tables.accounts.sessions[envelope.session_id].user_id
    if len(command.links) > MAX_IMPORTED or not 0 < command.lifetime_ms <= MAX_INVITATION_MS:
        return context.refuse("malformed")
    context.work += LINK_WORK * len(command.links)
    links = {invitation_id(command.batch_id, number): link for number, link in enumerate(command.links)}
    if (
        not all(registration.is_new(tables, link_id, link.secret_hash) for link_id, link in links.items())
        or len({link.secret_hash for link in command.links}) < len(links)
        or len({link.user_id for link in command.links}) < len(links)
    ):
        return context.refuse("malformed")
    if tables.sso.break_glass:
        return context.refuse("passwords-off")
    links = {
        link_id: link
        for link_id, link in links.items()
        if can_be_invited(tables, link.user_id, members_only=command.members_only)
        and addresses.gets_invitation(tables, link.user_id, is_named=command.is_named)
    }
    added = sum(link.user_id not in store.by_account for link in links.values())
    if len(store.invitations) + added > MAX_INVITATIONS:
        return context.refuse("too-many-invitations")
    position = len(context.events)
    if not links:
        return Outcome("ok", context.index, position)
    now_ms = context.now_ms
    for link_id, link in links.items():
        address = _claim_mail(tables, link.user_id, now_ms) if command.by_mail else ""
        store.drop_of_account(link.user_id)
        store.put(
            Invitation(
                link_id, link.secret_hash, actor_id, "user", (), 1, address, command.language,
                now_ms, now_ms + command.lifetime_ms, context.revision, user_id=link.user_id,
            )
        )  # fmt: skip
        if tables.version >= gates.INVITATION_SETS_LANGUAGE:
            _set_language(tables, link.user_id, command.language)
        context.record(Invited(link_id, actor_id, now_ms))
    first = store.invitations[next(iter(links))]
    subject = first.user_id if len(links) == 1 else ""
    audit.record(tables, context.index, position, actor_id, "people-invited", subject, f"×{len(links)}")
    return Outcome("ok", context.index, position, first)


def _set_language(tables: Tables, user_id: str, language: Language) -> None:
    """Set the language of the emails that an imported person gets before joining."""
    settings = tables.notifications.settings.get(user_id)
    if settings is not None and not settings.confirmed and settings.language != language:
        tables.notifications.put_settings(replace(settings, language=language))


def _claim_mail(tables: Tables, user_id: str, now_ms: int) -> str:
    """Count one invitation email against the account's daily limit, and return the imported address to send it to.

    Return "" if there is no such address, its owner opted out, or the daily limit is reached.
    """
    address, counter = addresses.invitation_address(tables, user_id), f"invite {user_id}"
    if not address or address_consent.spent_until_ms(tables, counter, MAX_CODES_PER_ADDRESS, now_ms):
        return ""
    address_consent.count_key(tables, counter, now_ms)
    return address


@rule(AcceptInvitation, session=False, grows=False, waits_for_upgrade=True)
def accept_invitation(
    tables: Tables, context: ApplyContext, _envelope: Envelope, command: AcceptInvitation
) -> Outcome:
    """Set the account's first password and consume the invitation. The outcome's result is the user."""
    if not is_text(command.password_hash):
        return context.refuse("malformed")
    invitation = find(tables, command.secret_hash)
    if invitation is None:
        return context.refuse("invitation-ended")
    if tables.sso.break_glass:
        return context.refuse("passwords-off")
    user_id = invitation.user_id
    users.recover(tables, context, user_id, command.password_hash)
    # Emit this event before the address is confirmed, so that no "password changed" warning is emailed.
    position = context.record(PasswordChanged(user_id, context.now_ms))
    if invitation.address and invitation.address == tables.notifications.imported_address(user_id):
        address_changes.confirm_imported(tables, context, user_id, invitation.language)
    if tables.version >= gates.INVITATION_ENDS_SPARES:
        address_changes.end_other_ways_in(tables, context, invitation.address)
    audit.record(
        tables, context.index, position, invitation.by_user_id, "invitation-used", user_id, invitation.id
    )
    return Outcome("ok", context.index, position, tables.accounts.users[user_id])
