"""Access tokens are byte for byte those of release 0.10.3, so that each release accepts the other's."""

from types import SimpleNamespace

import pytest

from deskraft.api.auth.signing_keys import open_key
from deskraft.api.auth.tokens import AccessTokens
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.accounts.sessions.model import Session

NOW_MS = 1_800_000_000_000
SECRET = Keyring(["a line of the secret that is long enough"])
SESSION = Session("0a", "0b", 3, NOW_MS, NOW_MS, NOW_MS + 1000, "1.0")
# Release 0.10.3 gave these signatures, which cover the header and the claims. None is the secret file's key.
SIGNATURES = {
    None: "hasGa_TDIIVmD8g-VCKPDjTTbyMrg4BdcIq6V4QfFjE",
    "HS256": "P31yV5-IIrR4d_vryKJgZG3yBft2vQ_LEV0Yl4z5krE",
    "EdDSA": "GoQtJpPm-LmBv2_uWOLexP6JTOreZABF1iMlpjZ0Sahg9n3ExkYEc0DlyQhn_-dXkJmd7GuRIHafRyZCie5FCA",
}


def ring_with(algorithm):
    key = open_key("a" * 32, algorithm, bytes(range(32)))
    return SimpleNamespace(signing=lambda *_: key, verifying=lambda *_: key, may_be_new=lambda _: False)


@pytest.mark.parametrize(("algorithm", "signature"), SIGNATURES.items())
def test_token_equals_the_released_one_and_is_accepted(algorithm, signature):
    tokens = AccessTokens(SECRET, "demo", algorithm and ring_with(algorithm))
    token = tokens.issue(SESSION)
    assert token.rpartition(".")[2] == signature
    assert tokens.verify(token, NOW_MS)[:2] == ("0b", "0a")
