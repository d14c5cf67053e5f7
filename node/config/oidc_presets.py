"""Preset settings for well-known identity providers, taken from their documentation."""

from typing import NamedTuple

DEFAULT_SCOPES = ("openid", "profile", "email")
GOOGLE_ISSUER = "https://accounts.google.com"
HOSTED_DOMAIN = "hd"  # Google's claim for the domain of a Workspace account.


class Preset(NamedTuple):
    """An identity provider's default settings. `issuer` is a template whose capitalised parts are placeholders for the
    organisation's values.
    """

    name: str
    issuer: str
    scopes: tuple[str, ...] = DEFAULT_SCOPES
    login_claim: str = "preferred_username"
    mail_claim: str = "email"
    verified_claim: str = ""
    groups_claim: str = "groups"


GENERIC = Preset(name="", issuer="")
PRESETS = {
    # Entra ID sends no `email_verified`; its optional `xms_edov` claim says that the tenant owns the address's domain.
    "entra": Preset(
        "Microsoft Entra ID", "https://login.microsoftonline.com/TENANT-ID/v2.0", verified_claim="xms_edov"
    ),
    # Google sends no groups claim, so the Workspace domain is used as the group.
    "google": Preset("Google", GOOGLE_ISSUER, verified_claim=HOSTED_DOMAIN, groups_claim=HOSTED_DOMAIN),
    # Okta's org authorization server sends groups only if the `groups` scope is requested.
    "okta": Preset("Okta", "https://ORG.okta.com", (*DEFAULT_SCOPES, "groups")),
    "keycloak": Preset("Keycloak", "https://HOST/realms/REALM"),
    "authentik": Preset("authentik", "https://HOST/application/o/SLUG/"),
}
