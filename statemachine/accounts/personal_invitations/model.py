"""Personal invitations: the commands. Their record is an `Invitation` with a `user_id`."""

from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.record import Record


class PersonalLink(Record, frozen=True):
    """One user to invite, and the SHA-256 of the secret in that user's link."""

    user_id: str
    secret_hash: bytes


class InvitePeople(Record, frozen=True, tag=104):
    """Invite the owners of accounts that have no password yet. Accounts that cannot be invited are skipped.

    The function `invitation_id` derives each invitation's id from `batch_id`. With `by_mail`, an invitation is emailed if the
    account has an address that may be mailed. With `members_only`, administrators are skipped, and the command needs no step-up.
    `is_named` means that an administrator named these people. Otherwise those whose address is paused are
    skipped.
    """

    batch_id: str
    links: tuple[PersonalLink, ...]
    lifetime_ms: int
    by_mail: bool
    language: Language
    members_only: bool = False
    is_named: bool = False


class AcceptInvitation(Record, frozen=True, tag=105):
    """Set an account's first password, authorised by the secret of its invitation."""

    secret_hash: bytes
    password_hash: str


def invitation_id(batch_id: str, number: int) -> str:
    """Return the invitation id for link `number` (counted from 0) of an `InvitePeople` command."""
    return f"{batch_id}-{number}"


PersonalInvitationCommand = InvitePeople | AcceptInvitation
