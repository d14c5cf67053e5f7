"""Single sign-on by OpenID Connect: its records, and the commands 140 to 149 of the log.

The rules: `accounts/sso_settings.py` and `accounts/sso.py`.
"""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.records import FactorProof, Record

# What a first log-in does. "by-registration": an account for those who could register; the others wait for approval.
FirstLogIn = Literal["by-registration", "create", "approve"]


class Sealed(Record, frozen=True):
    """A secret, encrypted for each line of the secret file (`boxes`, by key id) and for the recovery keys: `node.config.sealing`."""

    boxes: tuple[tuple[str, bytes], ...]
    recipients: tuple[str, ...]
    recovery: bytes


class Provider(Record, frozen=True):
    """An identity provider. Without `secret` the cluster is a public client there.

    `admin_group` and `required_group` are values of the groups claim, or empty. `groups` pairs the id of a group here with such a value.
    """

    id: str
    name: str
    issuer: str
    client_id: str
    secret: Sealed | None
    scopes: tuple[str, ...]
    login_claim: str
    mail_claim: str
    groups_claim: str
    admin_group: str
    required_group: str
    groups: tuple[tuple[str, str], ...]
    first_login: FirstLogIn
    session_hours: int


class SsoSettings(Record, frozen=True):
    """There from the first provider on. With `break_glass`, ids of administrators, nobody else logs in by password."""

    break_glass: tuple[str, ...] = ()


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


class PutProvider(Record, frozen=True, tag=140):
    """Add a provider, or replace its settings."""

    provider: Provider


class RemoveProvider(Record, frozen=True, tag=141):
    """Remove a provider with its links and sessions."""

    provider_id: str


class SeedProviders(Record, frozen=True, tag=142):
    """The providers of cluster.yml. Does nothing once the cluster has had one."""

    providers: tuple[Provider, ...]


class ResealSecret(Record, frozen=True, tag=143):
    """The same client secret for other keys. Does nothing unless it is still `before`."""

    provider_id: str
    before: Sealed
    after: Sealed


class SetBreakGlass(Record, frozen=True, tag=144):
    """Switch passwords off for all but these administrators; none: on again."""

    user_ids: tuple[str, ...]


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


SsoCommand = (
    PutProvider
    | RemoveProvider
    | SeedProviders
    | ResealSecret
    | SetBreakGlass
    | ProviderLogIn
    | ProviderLogOut
    | LinkIdentity
    | UnlinkIdentity
    | AnswerApplicant
)
