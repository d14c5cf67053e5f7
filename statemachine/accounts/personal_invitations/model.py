"""Personal invitations: the commands. Their record is an `Invitation` with a `user_id`."""

from __future__ import annotations

from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.record import Record


class PersonalLink(Record, frozen=True):
    """Whom to invite, and the SHA-256 of their secret."""

    user_id: str
    secret_hash: bytes


class InvitePeople(Record, frozen=True, tag=104):
    """Invite the owners of accounts that have no password yet. Those who cannot be invited are left out.

    `invitation_id` gives each invitation its id. With `by_mail`, those whose address can be mailed get theirs there.
    """

    batch_id: str
    links: tuple[PersonalLink, ...]
    lifetime_ms: int
    by_mail: bool
    language: Language


class AcceptInvitation(Record, frozen=True, tag=105):
    """Choose the first password of an account, by the secret of its invitation."""

    secret_hash: bytes
    password_hash: str


def invitation_id(batch_id: str, number: int) -> str:
    """The id of the invitation that a link of `InvitePeople` makes, counted from 0."""
    return f"{batch_id}-{number}"


PersonalInvitationCommand = InvitePeople | AcceptInvitation
