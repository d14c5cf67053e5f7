"""Maps an identity provider's claims to the fields of a command."""

from __future__ import annotations

import contextlib
import hashlib

from deskraft.api.accounts.sso.relying_party import Json, SsoError
from deskraft.api.auth.login_names import canonical_login
from deskraft.api.core.problems import ApiError
from deskraft.api.core.views.people import tidy_name
from deskraft.node.config.oidc_presets import GOOGLE_ISSUER, HOSTED_DOMAIN
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.statemachine.accounts.sso.model import Claims
from deskraft.statemachine.accounts.sso_settings.model import Provider
from deskraft.statemachine.limits import MAX_DISPLAY_NAME_CHARS, MAX_TEXT_CHARS

_TRUE = (True, "true", "1")  # Entra ID has sent each of these for `xms_edov`


class GroupOverageError(SsoError):
    """The provider says that it has left the groups out, so their absence means nothing."""


def identifier(token: Json, name: str) -> str:
    """`sub`, `sid` or `jti`; empty when it is missing. Raises SsoError."""
    value = token.get(name, "")
    if not isinstance(value, str) or len(value) > MAX_TEXT_CHARS or not value.isprintable():
        raise SsoError(f"invalid token claim: {name}")
    return value


def lacks_essentials(provider: Provider, token: Json, *, is_known: bool) -> bool:
    """Whether the ID token lacks a claim without which this log-in could be checked wrongly."""
    wanted = [] if is_known else [provider.login_claim, provider.mail_claim]
    wanted += [provider.groups_claim] if _named_groups(provider) else []
    return any(_claim(token, name) is None for name in wanted)


def lacks_profile(provider: Provider, token: Json) -> bool:
    """Whether userinfo might give a new account its name or a verified address. Okta has `email_verified` only there."""
    return not _display_name(token) or not _verified_address(provider, token)


def given_groups(provider: Provider, source: Json) -> list[object] | None:
    """The values of the groups claim; None without the claim."""
    given = _claim(source, provider.groups_claim)
    return given if given is None or isinstance(given, list) else [given]


def claims_of(provider: Provider, token: Json, userinfo: Json, *, with_name: bool = True) -> Claims:
    """The ID token counts where both have a claim. `with_name`: the cluster's version stores names. Raises SsoError."""
    subject, both = identifier(token, "sub"), userinfo | token
    address = _verified_address(provider, token) or _verified_address(provider, userinfo)
    given, named = given_groups(provider, both), _named_groups(provider)
    if given is None and named and _is_overage(provider, both):
        raise GroupOverageError(
            f"the provider omitted the claim {provider.groups_claim} because the user is in too many "
            "groups: configure it to send only the groups assigned to the application, or app roles"
        )
    groups = tuple(name for name in named if name in (given or ()))
    login, login_key = _login(subject, _claim(both, provider.login_claim), address)
    return Claims(
        provider.id,
        provider.issuer,
        subject,
        identifier(token, "sid"),
        login,
        login_key,
        address,
        groups,
        int(token.get("auth_time", 0) * 1000),
        _display_name(both) if with_name else "",
    )


def _display_name(source: Json) -> str:
    name = source.get("name")
    return (
        tidy_name(name[: 2 * MAX_DISPLAY_NAME_CHARS])[:MAX_DISPLAY_NAME_CHARS]
        if isinstance(name, str)
        else ""
    )


def _named_groups(provider: Provider) -> list[str]:
    return sorted(
        {provider.admin_group, provider.required_group, *(name for _, name in provider.groups)} - {""}
    )


def _claim(source: Json, name: str) -> object:
    """By its name, or by a path such as `realm_access.roles`."""
    if name in source:
        return source[name]
    first, _, rest = name.partition(".")
    return _claim(source[first], rest) if isinstance(source.get(first), dict) else None


def _is_overage(provider: Provider, source: Json) -> bool:
    """Entra ID's two marks in place of more than 200 groups. The first is a distributed claim (OpenID Connect Core 1.0, 5.6.2)."""
    elsewhere = source.get("_claim_names")
    return (isinstance(elsewhere, dict) and provider.groups_claim in elsewhere) or (
        provider.groups_claim == "groups" and source.get("hasgroups") in _TRUE
    )


def _verified_address(provider: Provider, source: Json) -> str:
    """All claims come from one source: one address being verified does not vouch for another."""
    address = _claim(source, provider.mail_claim)
    if not isinstance(address, str) or not is_address(address):
        return ""
    domain = address.rpartition("@")[2].lower()
    if provider.issuer == GOOGLE_ISSUER or provider.verified_claim == HOSTED_DOMAIN:
        # Anybody can keep a personal Google account under an address that they once had. Google vouches only for those that it hosts.
        is_hosted = domain == "gmail.com" or bool(source.get(HOSTED_DOMAIN))
        return address if is_hosted and source.get("email_verified") in _TRUE else ""
    verified = _claim(source, provider.verified_claim or f"{provider.mail_claim}_verified")
    return address if verified in _TRUE or domain in provider.trusted_domains else ""


def _login(subject: str, *preferred: object) -> tuple[str, str]:
    """The first that can be a login."""
    for each in (*preferred, subject):
        if isinstance(each, str):
            with contextlib.suppress(ApiError):
                return canonical_login(each)
    return canonical_login("user-" + hashlib.sha256(subject.encode()).hexdigest()[:12])
