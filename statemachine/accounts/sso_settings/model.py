"""The settings of identity providers: records and commands."""

from typing import Literal

from deskraft.statemachine.record import Record

# Handling of a first log-in. "by-registration" creates an account if the registration policy allows it, and otherwise requires approval.
FirstLogIn = Literal["by-registration", "create", "approve"]


class Sealed(Record, frozen=True):
    """A secret, encrypted for each key in the secret file (`boxes`, by key id) and for the recovery keys. See `node.config.sealing`."""

    boxes: tuple[tuple[str, bytes], ...]
    recipients: tuple[str, ...]
    recovery: bytes


class Provider(Record, frozen=True):
    """An OpenID Connect identity provider. Without a `secret`, the cluster acts as a public client.

    `admin_group` and `required_group` are values of the groups claim, or empty. `groups` pairs a local group id with a value of that claim.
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
    # The claim that marks the email address as verified. If empty, `mail_claim` + "_verified" is used.
    verified_claim: str = ""
    # Addresses in these domains count as verified even without `verified_claim`.
    trusted_domains: tuple[str, ...] = ()


class SsoSettings(Record, frozen=True):
    """Single sign-on settings, created with the first provider. If `break_glass` lists administrator ids, only they may use a password."""

    break_glass: tuple[str, ...] = ()


class PutProvider(Record, frozen=True, tag=140):
    """Add a provider, or replace its settings. With `is_new`, a taken id is refused."""

    provider: Provider
    is_new: bool = False


class RemoveProvider(Record, frozen=True, tag=141):
    """Remove a provider with its links and sessions."""

    provider_id: str


class SeedProviders(Record, frozen=True, tag=142):
    """Add the identity providers from cluster.yml. Does nothing if the cluster has ever had a provider."""

    providers: tuple[Provider, ...]


class ResealSecret(Record, frozen=True, tag=143):
    """Replace a provider's client secret by a copy encrypted for other keys. Does nothing unless the stored secret equals `before`."""

    provider_id: str
    before: Sealed
    after: Sealed


class SetBreakGlass(Record, frozen=True, tag=144):
    """Disable password log-in for all users except these administrators. An empty list enables it again."""

    user_ids: tuple[str, ...]


SsoSettingsCommand = PutProvider | RemoveProvider | SeedProviders | ResealSecret | SetBreakGlass
