"""Single sign-on: identity providers, linked accounts, and users who await approval."""

from typing import Annotated, Any

from msgspec import Struct

from deskraft.wire.fields import Instant, known


class ProviderNameView(Struct, frozen=True):
    """An identity provider's id and name, which are visible without logging in."""

    id: str
    name: str


class ProviderView(ProviderNameView, frozen=True):
    """An identity provider's settings. `secret` is `lost` if this node's secret file cannot decrypt the client secret.

    Register the three URIs with the provider.
    """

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
    """An identity provider's settings after saving. `warning` says why the issuer could not be checked, or what is wrong with
    an existing provider's issuer.
    """

    warning: str | None = None


class PresetView(ProviderNameView, frozen=True):
    """Suggested settings for a well-known provider. Capitalised parts of `issuer` are placeholders for the organisation's own values."""

    issuer: str
    scopes: list[str]
    login_claim: str
    mail_claim: str
    verified_claim: str
    groups_claim: str


class SsoAccountView(Struct, frozen=True):
    """The account as it would be after a successful log-in. `address` is the email address verified by the provider; only a new
    account adopts it.
    """

    login: str
    display_name: str
    address: str | None
    role: Annotated[str, known("user", "admin")]
    groups: list[str]


class SsoTestView(Struct, frozen=True):
    """The result of a test log-in: the received claims, and what a real log-in would do. `error` says why the log-in or the
    userinfo request failed.
    """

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
        Annotated[
            str,
            known(
                "no-verified-address",
                "domain-not-trusted",
                "address-not-marked",
                "no-groups-claim",
                "no-auth-time",
                "userinfo-failed",
            ),
        ]
    ] = []
    id_token: dict[str, Any] = {}
    userinfo: dict[str, Any] = {}


class ClaimedAccountView(Struct, frozen=True):
    """The existing account that has an applicant's email address or, with the status `same-login`, only the
    login.

    `unused` means imported and never used. `left` means blocked or deactivated.
    """

    login: str
    display_name: str
    status: Annotated[str, known("unused", "in-use", "left", "same-login")]


class ApplicantView(Struct, frozen=True):
    """A person whose first log-in awaits approval. `login` comes from an unverified claim; `address` is
    verified by the provider.

    `preselected` is `link` if the `account` is proved to be this person's, and approving without a `login`
    then opens it. It is `create` if no account was found. Otherwise the administrator must choose.
    """

    id: str
    provider: str
    subject: str
    login: str
    address: str | None
    created_at: Instant
    display_name: str = ""
    unverified_addresses: list[str] = []
    account: ClaimedAccountView | None = None
    preselected: Annotated[str, known("link", "create")] | None = None


class SsoView(Struct, frozen=True):
    """The settings of single sign-on. `break_glass` lists the only logins that may use a password; if it is empty, all users may."""

    providers: list[ProviderView]
    break_glass: list[str]
    applicants: list[ApplicantView]
    presets: list[PresetView] = []


class IdentityView(Struct, frozen=True):
    """A user's identity at a provider. `by_user`: the user linked it and can unlink it. `deactivated`: the user lacks the required group."""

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
    """The path that the browser must open next, to start the log-in at the identity provider."""

    path: str
