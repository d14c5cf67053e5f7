"""Settings that suit well-known identity providers, according to their documents."""

from __future__ import annotations

from typing import NamedTuple

DEFAULT_SCOPES = ("openid", "profile", "email")
GOOGLE_ISSUER = "https://accounts.google.com"
HOSTED_DOMAIN = "hd"  # Google's claim for the domain of a Workspace account


class Preset(NamedTuple):
    """`issuer` shows the form of the address; parts in capitals stand for the organisation's own."""

    name: str
    issuer: str
    scopes: tuple[str, ...] = DEFAULT_SCOPES
    login_claim: str = "preferred_username"
    mail_claim: str = "email"
    verified_claim: str = ""
    groups_claim: str = "groups"


GENERIC = Preset("", "")
PRESETS = {
    # It has no `email_verified`; the optional `xms_edov` says that the tenant owns the address's domain.
    "entra": Preset(
        "Microsoft Entra ID", "https://login.microsoftonline.com/TENANT-ID/v2.0", verified_claim="xms_edov"
    ),
    # It sends no groups, so the Workspace domain serves as one.
    "google": Preset("Google", GOOGLE_ISSUER, verified_claim=HOSTED_DOMAIN, groups_claim=HOSTED_DOMAIN),
    # The org authorization server sends groups only for this scope.
    "okta": Preset("Okta", "https://ORG.okta.com", (*DEFAULT_SCOPES, "groups")),
    "keycloak": Preset("Keycloak", "https://HOST/realms/REALM"),
    "authentik": Preset("authentik", "https://HOST/application/o/SLUG/"),
}
