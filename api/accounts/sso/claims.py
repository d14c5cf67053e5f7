"""Mapping of an identity provider's claims to the fields of a log-in command."""

import contextlib
import hashlib

from deskraft.api.accounts.sso.relying_party import Json, SsoError
from deskraft.api.auth.login_names import canonical_login
from deskraft.api.core.problems import ApiError
from deskraft.api.core.views.people import tidy_name
from deskraft.node.config.oidc_presets import GOOGLE_ISSUER, HOSTED_DOMAIN
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.sso.model import Claims
from deskraft.statemachine.accounts.sso_settings.model import Provider
from deskraft.statemachine.limits import MAX_DISPLAY_NAME_CHARS, MAX_TEXT_CHARS
from deskraft.statemachine.versions import SINCE, VERSION

_TRUE = (True, "true", "1")  # Entra ID has been seen to send each of these values as true in `xms_edov`.


class GroupOverageError(SsoError):
    """The provider omitted the groups claim because the user has too many groups, so the user's groups are unknown."""


def identifier(token: Json, name: str) -> str:
    """Return the claim `sub`, `sid` or `jti`, or an empty string if it is missing. Raises SsoError for an invalid value."""
    value = token.get(name, "")
    if not isinstance(value, str) or len(value) > MAX_TEXT_CHARS or not value.isprintable():
        raise SsoError(f"invalid token claim: {name}")
    return value


def lacks_essentials(provider: Provider, token: Json, *, is_known: bool) -> bool:
    """Return whether the ID token lacks a claim that is needed to authorise this log-in correctly."""
    required_claims = [] if is_known else [provider.login_claim, provider.mail_claim]
    required_claims += [provider.groups_claim] if _named_groups(provider) else []
    return any(_claim(token, name) is None for name in required_claims)


def lacks_profile(provider: Provider, token: Json, *, is_known: bool) -> bool:
    """Return whether the ID token lacks an address that is marked as verified, or a newcomer's name.

    Authelia sends the address only in userinfo, and Okta its mark. Without them, a replaced address would go
    unnoticed.
    """
    return not _verified_address(provider, token, by_domain=False) or not (is_known or _display_name(token))


def given_groups(provider: Provider, source: Json) -> list[object] | None:
    """Return the values of the groups claim, or None if the claim is missing."""
    claim = _claim(source, provider.groups_claim)
    return claim if claim is None or isinstance(claim, list) else [claim]


def claims_of(
    provider: Provider,
    token: Json,
    userinfo: Json,
    version: int = VERSION,
    *,
    has_userinfo_failed: bool = False,
) -> Claims:
    """Merge the ID token and userinfo into the `Claims` that this rules version can store. The ID token takes precedence.

    Raises SsoError.
    """
    subject = identifier(token, "sub")
    merged = userinfo | token
    address = _verified_address(provider, token) or _verified_address(provider, userinfo)
    provider_groups = given_groups(provider, merged)
    configured_groups = _named_groups(provider)
    if provider_groups is None and configured_groups and _is_overage(provider, merged):
        raise GroupOverageError(
            f"the provider omitted the claim {provider.groups_claim} because the user is in too many "
            "groups: configure it to send only the groups assigned to the application, or app roles"
        )
    groups = tuple(name for name in configured_groups if name in (provider_groups or ()))
    login, login_key = _login(subject, _claim(merged, provider.login_claim), address)
    marked = [_verified_address(provider, source, by_domain=False).lower() for source in (token, userinfo)]
    mails = _addresses_in(provider.mail_claim, token, userinfo)
    logins = _addresses_in(provider.login_claim, token, userinfo)
    others = [text for text in dict.fromkeys(mails + logins) if text != address]
    # A login stands for the mailbox only if the provider is known to send no mail claim.
    has_aliases = (mails or has_userinfo_failed) and version >= SINCE["Claims.aliases"]
    aliases = [text for text in others if text not in mails] if has_aliases else []
    if version < SINCE["Claims.unverified_addresses"]:
        others = []
    is_marked = bool(address) and address.lower() in marked
    return Claims(
        provider_id=provider.id,
        issuer=provider.issuer,
        subject=subject,
        sid=identifier(token, "sid"),
        login=login,
        login_key=login_key,
        address=address,
        groups=groups,
        authenticated_at_ms=int(token.get("auth_time", 0) * 1000),
        display_name=_display_name(merged) if version >= gates.DISPLAY_NAMES else "",
        marked_verified=is_marked and version >= SINCE["Claims.marked_verified"],
        unverified_addresses=tuple(others),
        aliases=tuple(aliases),
    )


def _addresses_in(claim_name: str, *sources: Json) -> list[str]:
    values = (_claim(source, claim_name) for source in sources)
    return [value for value in values if isinstance(value, str) and is_address(value)]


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
    """Look up a claim by name, or by a dotted path such as `realm_access.roles`."""
    if name in source:
        return source[name]
    first, _, rest = name.partition(".")
    return _claim(source[first], rest) if isinstance(source.get(first), dict) else None


def _is_overage(provider: Provider, source: Json) -> bool:
    """Return whether the claims have one of the two markers that Entra ID sends instead of a list of more than 200 groups.

    `_claim_names` marks a distributed claim (OpenID Connect Core 1.0, 5.6.2).
    """
    distributed_claims = source.get("_claim_names")
    return (isinstance(distributed_claims, dict) and provider.groups_claim in distributed_claims) or (
        provider.groups_claim == "groups" and source.get("hasgroups") in _TRUE
    )


def _verified_address(provider: Provider, source: Json, *, by_domain: bool = True) -> str:
    """Return the email address in `source` if it is verified, otherwise an empty string. `by_domain` lets a trusted domain suffice.

    The address and its verification flag must come from the same source, because a flag in another source may refer to another address.
    """
    address = _claim(source, provider.mail_claim)
    if not isinstance(address, str) or not is_address(address):
        return ""
    domain = address.rpartition("@")[2].lower()
    if provider.issuer == GOOGLE_ISSUER or provider.verified_claim == HOSTED_DOMAIN:
        # A personal Google account can keep an address that its owner no longer controls. So trust only addresses that Google hosts.
        is_hosted = domain == "gmail.com" or bool(source.get(HOSTED_DOMAIN))
        return address if is_hosted and source.get("email_verified") in _TRUE else ""
    verified = _claim(source, provider.verified_claim or f"{provider.mail_claim}_verified")
    return address if verified in _TRUE or (by_domain and domain in provider.trusted_domains) else ""


def _login(subject: str, *preferred: object) -> tuple[str, str]:
    """Return the first valid login among `preferred` and `subject`, with its key. Fall back to a hash of `subject`."""
    for candidate in (*preferred, subject):
        if isinstance(candidate, str):
            with contextlib.suppress(ApiError):
                return canonical_login(candidate)
    return canonical_login("user-" + hashlib.sha256(subject.encode()).hexdigest()[:12])
