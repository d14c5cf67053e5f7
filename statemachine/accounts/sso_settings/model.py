"""The settings of identity providers: records and commands."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.record import Record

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
    verified_claim: str = ""  # says that the address is verified; empty: `mail_claim` with "_verified"
    trusted_domains: tuple[str, ...] = ()  # addresses there count as verified without that claim


class SsoSettings(Record, frozen=True):
    """There from the first provider on. With `break_glass`, ids of administrators, nobody else logs in by password."""

    break_glass: tuple[str, ...] = ()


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


SsoSettingsCommand = PutProvider | RemoveProvider | SeedProviders | ResealSecret | SetBreakGlass
