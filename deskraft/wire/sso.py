"""Single sign-on: identity providers, linked accounts, and who waits for approval."""

from __future__ import annotations

from typing import Annotated, Any

from msgspec import Struct

from deskraft.wire.fields import Instant, known


class ProviderNameView(Struct, frozen=True):
    """An identity provider, as shown without a log-in."""

    id: str
    name: str


class ProviderView(ProviderNameView, frozen=True):
    """Its settings. `secret` is `lost` when this node's secret file does not open it. The three addresses are to be entered at the provider."""

    issuer: str
    client_id: str
    secret: Annotated[str, known("set", "none", "lost")]
    scopes: list[str]
    login_claim: str
    mail_claim: str
    groups_claim: str
    admin_group: str
    required_group: str
    groups: dict[str, str]
    first_login: Annotated[str, known("by-registration", "create", "approve")]
    session_hours: int
    redirect_uri: str
    backchannel_logout_uri: str
    frontchannel_logout_uri: str
    verified_claim: str = ""
    trusted_domains: list[str] = []


class SavedProviderView(ProviderView, frozen=True):
    """`warning` says why the issuer could not be checked, or what is wrong with that of an existing provider."""

    warning: str | None = None


class PresetView(ProviderNameView, frozen=True):
    """The settings that suit a well-known provider. Parts of `issuer` in capitals stand for the organisation's own."""

    issuer: str
    scopes: list[str]
    login_claim: str
    mail_claim: str
    verified_claim: str
    groups_claim: str


class SsoAccountView(Struct, frozen=True):
    """The account as a successful log-in would leave it. `address` is the one that the provider verifies; only a new account takes it."""

    login: str
    display_name: str
    address: str | None
    role: Annotated[str, known("user", "admin")]
    groups: list[str]


class SsoTestView(Struct, frozen=True):
    """The result of a test log-in: the claims that arrived, and what a real log-in would do. `error` is why it, or userinfo, has failed."""

    provider: str
    outcome: Annotated[
        str,
        known(
            "logs-in",
            "gets-account",
            "waits",
            "waits-login-taken",
            "lacks-group",
            "deactivated",
            "blocked",
            "too-many-users",
            "fails",
        ),
    ]
    error: str | None = None
    account: SsoAccountView | None = None
    notes: list[
        Annotated[str, known("no-verified-address", "no-groups-claim", "no-auth-time", "userinfo-failed")]
    ] = []
    id_token: dict[str, Any] = {}
    userinfo: dict[str, Any] = {}


class ApplicantView(Struct, frozen=True):
    """A person whose first log-in waits for approval. `login` is their own claim; `address` is verified by the provider."""

    id: str
    provider: str
    subject: str
    login: str
    address: str | None
    created_at: Instant


class SsoView(Struct, frozen=True):
    """The settings of single sign-on. `break_glass` lists the only logins that may use a password; if it is empty, all users may."""

    providers: list[ProviderView]
    break_glass: list[str]
    applicants: list[ApplicantView]
    presets: list[PresetView] = []


class IdentityView(Struct, frozen=True):
    """A user's identity at a provider. `by_user`: they linked it, and can unlink it. `deactivated`: they lack the required group."""

    provider: str
    subject: str
    linked_at: Instant
    by_user: bool
    deactivated: bool


class IdentitiesView(Struct, frozen=True):
    """The caller's linked identities, oldest first, and all identity providers."""

    items: list[IdentityView]
    providers: list[ProviderNameView]
    has_password: bool


class LinkView(Struct, frozen=True):
    """Where the browser must go next."""

    path: str
