"""Validation errors in `bootstrap.oidc` name the invalid key."""

import pytest

from deskraft.node.config.keyring import Keyring
from deskraft.node.config.oidc import take_providers, with_secrets
from deskraft.node.config.yaml_source import ConfigValueError


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("issuer", "http://id.example.org"),
        ("issuer", "http://localhost@evil.example"),
        ("issuer", "http://localhost/metrics?"),
        ("id", "a/b"),
        ("first_login", "always"),
        ("client_secret", "in the file"),
        ("client_secret_env", "NOBODY_HAS_SET_THIS"),
    ],
)
def test_invalid_oidc_setting_error_names_the_key(key: str, value: str) -> None:
    provider = {"id": "corp", "issuer": "https://id.example.org", "client_id": "desks", key: value}
    with pytest.raises(ConfigValueError) as raised:
        with_secrets(take_providers("bootstrap.oidc", [provider]), Keyring(["x" * 32]))
    assert raised.value.key == f"bootstrap.oidc[0].{key}"
