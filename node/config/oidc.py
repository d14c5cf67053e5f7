"""The `bootstrap.oidc` section of cluster.yml: the identity providers of a new cluster."""

import os
import re
from typing import NamedTuple, cast, get_args

from msgspec.structs import replace

from deskraft.node.config.keyring import Keyring
from deskraft.node.config.oidc_presets import GENERIC, PRESETS
from deskraft.node.config.registration import take_domains
from deskraft.node.config.sealing import seal
from deskraft.node.config.yaml_source import ConfigValueError, Section, take_items, take_text, take_whole
from deskraft.statemachine.accounts.sso_settings.model import FirstLogIn, Provider
from deskraft.statemachine.limits import MAX_PROVIDERS, SESSION_MS

PROVIDER_ID = re.compile(r"[a-z][a-z0-9_-]{0,31}")
PROVIDER_ID_RULE = "a lower-case Latin letter, then letters, digits, '-' or '_', 32 at most"
_LOOPBACK = r"http://(?:localhost|127\.0\.0\.1|\[::1\])"
_PLACE = (
    rf"(?:https://(?:[A-Za-z0-9._-]+|\[[0-9a-fA-F:]+\])|{_LOOPBACK})(?::[0-9]{{1,5}})?(?:/[\w.~%:@+=,/-]*)?"
)
ISSUER = re.compile(_PLACE, re.ASCII)
ENDPOINT = re.compile(_PLACE + r"(?:\?[\w.~%:@+=,/&-]*)?", re.ASCII)
ISSUER_RULE = "an https:// address without query; http:// only for localhost"
DEFAULT_SESSION_HOURS = 24
MAX_SESSION_HOURS = SESSION_MS // 3_600_000
MAX_SCOPES = 20
MAX_CLIENT_SECRET_CHARACTERS = 1024

_ENV_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_FIRST_LOGIN = re.compile("|".join(get_args(FirstLogIn)))
_PRESET = re.compile("|".join(PRESETS))


class ProviderSeed(NamedTuple):
    """A provider without its client secret, and the name of the environment variable that holds the secret (empty for a public client)."""

    provider: Provider
    secret_env: str


def take_providers(key: str, value: object) -> tuple[ProviderSeed, ...]:
    """Parse the `bootstrap.oidc` list. Raise `ConfigValueError` if it is invalid."""
    seeds = tuple(_seed(f"{key}[{i}]", entry) for i, entry in enumerate(take_items(key, value)))
    if len(seeds) > MAX_PROVIDERS or len({seed.provider.id for seed in seeds}) < len(seeds):
        raise ConfigValueError(key, f"at most {MAX_PROVIDERS} providers expected, with unique ids")
    return seeds


def with_secrets(seeds: tuple[ProviderSeed, ...], keyring: Keyring) -> tuple[Provider, ...]:
    """Return the providers with their client secrets, read from the environment and encrypted. Raise `ConfigValueError` if a
    secret is missing.
    """
    providers = []
    for number, (provider, name) in enumerate(seeds):
        secret = os.environb.get(name.encode(), b"")
        if name and not 0 < len(secret) <= MAX_CLIENT_SECRET_CHARACTERS:
            raise ConfigValueError(
                f"bootstrap.oidc[{number}].client_secret_env", f"set {name} to the client secret"
            )
        providers.append(replace(provider, secret=seal(keyring, secret, provider.issuer) if name else None))
    return tuple(providers)


def _seed(key: str, value: object) -> ProviderSeed:
    section = Section(key, value)
    provider_id = take_text(*section.take("id"), PROVIDER_ID, PROVIDER_ID_RULE)
    first_login = section.optional(
        "first_login",
        "by-registration",
        take_text,
        _FIRST_LOGIN,
        "by-registration, create or approve expected",
    )
    preset_name = section.optional("preset", "", take_text, _PRESET, f"one of {', '.join(PRESETS)} expected")
    preset = PRESETS.get(preset_name, GENERIC)
    provider = Provider(
        id=provider_id,
        name=section.optional("name", preset.name or provider_id, take_text),
        issuer=take_text(*section.take("issuer"), ISSUER, ISSUER_RULE),
        client_id=take_text(*section.take("client_id")),
        secret=None,
        scopes=section.optional("scopes", preset.scopes, _scopes),
        login_claim=section.optional("login_claim", preset.login_claim, take_text),
        mail_claim=section.optional("mail_claim", preset.mail_claim, take_text),
        groups_claim=section.optional("groups_claim", preset.groups_claim, take_text),
        admin_group=section.optional("admin_group", "", take_text),
        required_group=section.optional("required_group", "", take_text),
        groups=(),
        first_login=cast("FirstLogIn", first_login),
        session_hours=section.optional(
            "session_hours", DEFAULT_SESSION_HOURS, take_whole, 1, MAX_SESSION_HOURS
        ),
        verified_claim=section.optional("verified_claim", preset.verified_claim, take_text),
        trusted_domains=section.optional("trusted_domains", (), take_domains),
    )
    name = section.optional(
        "client_secret_env", "", take_text, _ENV_NAME, "the name of an environment variable expected"
    )
    section.close()
    return ProviderSeed(provider, name)


def _scopes(key: str, value: object) -> tuple[str, ...]:
    scopes = tuple(
        take_text(key, scope)
        for scope in (value.split() if isinstance(value, str) else take_items(key, value))
    )
    if len(scopes) > MAX_SCOPES:
        raise ConfigValueError(key, f"at most {MAX_SCOPES} scopes expected")
    return scopes
