"""Registration: the setting, the invitations, and the commands."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.accounts.users.model import Role
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.record import Record

Registration = Literal["open", "invitation", "domain", "closed"]


class RegistrationRule(Record, frozen=True):
    """Who may register: anybody, invited people, owners of an address at one of the `domains`, or nobody.

    `by_mail`: open registration also requires a confirmed email address. Each off at 0: `per_network` accounts a day from one network,
    a proof of work of `proof_bits`, erasure after `lapse_days` without use. `lists_everyone`: every member can find every other by name.
    """

    registration: Registration = "open"
    domains: tuple[str, ...] = ()
    by_mail: bool = False
    per_network: int = 0
    proof_bits: int = 0
    lapse_days: int = 0
    lists_everyone: bool = False


class Invitation(Record, frozen=True, tag="invitation"):
    """A holder of the secret may make an account with this role in these groups, `uses_left` times.

    `by_user_id` is the administrator who invites; "": self-requested, and mailed to `address`. An account that is made with an
    invitation which was mailed has that address. The state holds a SHA-256 of the secret. With a `user_id` it makes no account, but
    opens that one (`personal_invitations/rules.py`).
    """

    id: str
    secret_hash: bytes
    by_user_id: str
    role: Role
    groups: tuple[str, ...]
    uses_left: int
    address: str
    language: Language
    created_at_ms: int
    expires_at_ms: int
    revision: str
    display_name: str = ""  # of the account, unless the person gives another
    staff_of: tuple[str, ...] = ()
    user_id: str = ""


class SetRegistration(Record, frozen=True, tag=100):
    """Let these make accounts from now on, and nobody else."""

    rule: RegistrationRule


class SeedRegistration(Record, frozen=True, tag=215):
    """The rule of cluster.yml, proposed by the leader. It applies once, and only in place of the default rule."""

    rule: RegistrationRule


class Invite(Record, frozen=True, tag=101):
    """An administrator creates an invitation; with an address it is mailed there."""

    invitation_id: str
    secret_hash: bytes
    role: Role
    groups: tuple[str, ...]
    uses: int
    lifetime_ms: int
    address: str
    language: Language
    display_name: str = ""
    staff_of: tuple[str, ...] = ()


class WithdrawInvitation(Record, frozen=True, tag=102):
    """Invalidate an invitation."""

    invitation_id: str


class AskToRegister(Record, frozen=True, tag=103):
    """Request a registration link for an email address. `network` is as in `SetNotifications`."""

    invitation_id: str
    secret_hash: bytes
    address: str
    language: Language
    network: str


class RegisterUser(Record, frozen=True, tag=2):
    """Refused with `login-taken` when `login_key` is in use. `invitation` is the hash of its secret; empty: no invitation."""

    user_id: str
    login: str
    login_key: str
    password_hash: str
    role: Role = "user"
    invitation: bytes = b""
    network: str = ""  # a keyed hash, where registrations are counted
    display_name: str = ""


class UserRegistered(Record, frozen=True, tag="user-registered"):
    """An account was created.

    The password hash is only in the user's record, because events are copied to other systems.
    """

    user_id: str
    login: str
    role: Role
    at_ms: int


class Invited(Record, frozen=True, tag="invited"):
    """An administrator created an invitation. Without `by_user_id`, somebody requested one, which may not have been sent."""

    invitation_id: str
    by_user_id: str
    at_ms: int


RegistrationCommand = (
    SetRegistration | SeedRegistration | Invite | WithdrawInvitation | AskToRegister | RegisterUser
)
RegistrationEvent = UserRegistered | Invited
