"""Maps an identity provider's claims to the fields of a command."""

from __future__ import annotations

import contextlib
import hashlib

from deskraft.api.accounts.sso.relying_party import Json, SsoError
from deskraft.api.auth.login_names import canonical_login
from deskraft.api.core.people import tidy_name
from deskraft.api.core.problems import Refusal
from deskraft.node.delivery.address_confirmation import is_address
from deskraft.statemachine.accounts.sso.model import Claims
from deskraft.statemachine.accounts.sso_settings.model import Provider
from deskraft.statemachine.limits import MAX_DISPLAY_NAME_CHARS, MAX_TEXT_CHARS


def identifier(token: Json, name: str) -> str:
    """`sub`, `sid` or `jti`; empty when it is missing. Raises SsoError."""
    value = token.get(name, "")
    if not isinstance(value, str) or len(value) > MAX_TEXT_CHARS or not value.isprintable():
        raise SsoError(f"wrong in the token: {name}")
    return value


def needs_userinfo(provider: Provider, token: Json, *, is_known: bool) -> bool:
    """Whether the ID token lacks a claim that matters now."""
    wanted = [] if is_known else [provider.login_claim, provider.mail_claim]
    wanted += [provider.groups_claim] if _named_groups(provider) else []
    return any(_claim(token, name) is None for name in wanted)


def claims_of(provider: Provider, token: Json, userinfo: Json, *, with_name: bool = True) -> Claims:
    """The ID token counts where both have a claim. `with_name`: the cluster's version stores names. Raises SsoError."""
    subject, both = identifier(token, "sub"), userinfo | token
    address = _verified_address(provider, token) or _verified_address(provider, userinfo)
    given = _claim(both, provider.groups_claim)
    groups = tuple(
        name for name in _named_groups(provider) if name in (given if isinstance(given, list) else [given])
    )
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


def _verified_address(provider: Provider, source: Json) -> str:
    """Both claims come from one source: one address being verified does not vouch for another."""
    address, verified = _claim(source, provider.mail_claim), _claim(source, f"{provider.mail_claim}_verified")
    return address if verified in (True, "true") and isinstance(address, str) and is_address(address) else ""


def _login(subject: str, *preferred: object) -> tuple[str, str]:
    """The first that can be a login."""
    for each in (*preferred, subject):
        if isinstance(each, str):
            with contextlib.suppress(Refusal):
                return canonical_login(each)
    return canonical_login("user-" + hashlib.sha256(subject.encode()).hexdigest()[:12])
