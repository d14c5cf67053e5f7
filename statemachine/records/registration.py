"""Registration: the setting, the invitations, and the commands 100 to 103 and 202 of the log. The rules:
`accounts/registration.py`.
"""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.records import Record, Role
from deskraft.statemachine.records.notifications import Language

Registration = Literal["open", "invitation", "domain", "closed"]


class RegistrationRule(Record, frozen=True):
    """Who may register: anybody, invited people, owners of an address at one of the `domains`, or nobody.

    `by_mail`: open registration also requires a confirmed email address. Each off at 0: `per_network` accounts a day from one network,
    a proof of work of `proof_bits`, erasure after `lapse_days` without use.
    """

    registration: Registration = "open"
    domains: tuple[str, ...] = ()
    by_mail: bool = False
    per_network: int = 0
    proof_bits: int = 0
    lapse_days: int = 0


class UnusedAccount(Record, frozen=True):
    """Since when a sweep has found an account unused, and when its user was warned; 0: not yet."""

    user_id: str
    since_ms: int
    warned_at_ms: int


class LapseSweep(Record, frozen=True):
    """When the search for unused accounts resumes, and after how many users."""

    due_ms: int
    position: int


class AccountLapsing(Record, frozen=True, tag="account-lapsing"):
    """An unused account will be erased in 14 days, unless its user logs in."""

    user_id: str
    at_ms: int


class DeleteAccount(Record, frozen=True, tag=202):
    """An administrator erases another user's account."""

    user_id: str


class Invitation(Record, frozen=True, tag="invitation"):
    """A holder of the secret may make an account with this role in these groups, `uses_left` times.

    `by_user_id` is the administrator who invites; "": self-requested, and mailed to `address`. An account that is made with an
    invitation which was mailed has that address. The state holds a SHA-256 of the secret.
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


class SetRegistration(Record, frozen=True, tag=100):
    """Let these make accounts from now on, and nobody else."""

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
