"""Single sign-on by OpenID Connect: its records and commands."""

from __future__ import annotations

from deskraft.statemachine.accounts.sessions.model import FactorProof
from deskraft.statemachine.record import Record


class LinkedIdentity(Record, frozen=True):
    """The account of a provider's subject. `by_user`: its user linked it. `deactivated`: the required group was missing at the last log-in."""

    provider_id: str
    subject: str
    user_id: str
    linked_at_ms: int
    by_user: bool = False
    deactivated: bool = False


class Claims(Record, frozen=True):
    """Claims verified by a node. `address` is a verified one, or empty; `groups` are only those that the settings name."""

    provider_id: str
    issuer: str
    subject: str
    sid: str
    login: str
    login_key: str
    address: str
    groups: tuple[str, ...]
    authenticated_at_ms: int = 0  # the claim `auth_time`; 0 without it
    display_name: str = ""  # the claim `name`; it is used for an account that has none


class Applicant(Record, frozen=True):
    """Somebody whose first log-in waits for an administrator."""

    id: str
    claims: Claims
    at_ms: int


class ProviderSession(Record, frozen=True):
    """Where a session came from. `sid` is the provider's name for its own, or empty. No refresh prolongs it beyond `ends_at_ms`."""

    session_id: str
    provider_id: str
    sid: str
    ends_at_ms: int
    authenticated_at_ms: int = 0  # as in `Claims`


class UsedFlow(Record, frozen=True):
    """A log-in flow or a log-out token that cannot be used again."""

    id: str
    at_ms: int


class ProviderLogIn(Record, frozen=True, tag=145):
    """Log in by a provider. `new_id` is for the account or the applicant that may come of it."""

    flow_id: str
    claims: Claims
    new_id: str
    session_id: str
    lifetime_ms: int
    proof: FactorProof | None = None


class ProviderLogOut(Record, frozen=True, tag=146):
    """End the sessions with the provider's `sid`; without one, all of a subject. `token_id` is empty for the front channel."""

    provider_id: str
    subject: str
    sid: str
    token_id: str


class LinkIdentity(Record, frozen=True, tag=147):
    """Let a provider's subject log in as the session's user."""

    flow_id: str
    claims: Claims


class UnlinkIdentity(Record, frozen=True, tag=148):
    """Undo a link: one's own, or as an administrator anybody's."""

    user_id: str
    provider_id: str


class AnswerApplicant(Record, frozen=True, tag=149):
    """Let an applicant in, or forget them. With `existing` the login is that of an account; without, of a new one."""

    applicant_id: str
    approved: bool
    login: str
    login_key: str
    existing: bool


SsoCommand = ProviderLogIn | ProviderLogOut | LinkIdentity | UnlinkIdentity | AnswerApplicant
