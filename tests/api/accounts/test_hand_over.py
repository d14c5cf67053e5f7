"""Tests for handing a browser session over to another host.

The handover requires the browser's private key; no value that a script could steal is sufficient.
"""

from typing import Any

import pytest
from aiohttp import ClientResponse
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from deskraft.api.accounts.sessions.hand_over import BIND_MS, CHALLENGE_MS
from tests.api.conftest import Node, expect_problem
from tests.api.support.browser_sessions import (
    COOKIE_NAME,
    DAY_MS,
    cookies_of,
    page_headers,
    renew_token,
    sign_in,
)
from tests.api.support.paths import SIGN_IN

OWN, THIEF = (ec.derive_private_key(number, ec.SECP256R1()) for number in (11, 13))


def public(key: ec.EllipticCurvePrivateKey) -> str:
    return key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint).hex()


async def post(node: Node, path: str, body: Any, cookie: str | None = None) -> ClientResponse:
    return await node.client.post(f"{SIGN_IN}/{path}", json=body, headers=page_headers(node, cookie=cookie))


async def proof(
    node: Node, grant: str, key: ec.EllipticCurvePrivateKey = OWN, text: str = ""
) -> dict[str, str]:
    text = text or (await (await post(node, "challenge", {})).json())["challenge"]
    r, s = utils.decode_dss_signature(key.sign(text.encode(), ec.ECDSA(hashes.SHA256())))
    return {"grant": grant, "challenge": text, "signature": f"{r:064x}{s:064x}"}


@pytest.fixture
async def cookie(node: Node) -> str:
    await node.register("alice")
    return (await sign_in(node))[0]


@pytest.fixture
async def grant(node: Node, cookie: str) -> str:
    return str((await (await post(node, "key", {"public_key": public(OWN)}, cookie)).json())["grant"])


async def test_session_handed_over_to_another_host_yields_tokens_until_logout(node: Node, grant: str) -> None:
    for _ in range(2):  # Together the rounds outlast a session that is never renewed.
        node.replica.clock_ms += 10 * DAY_MS
        answer = await post(node, "hand-over", await proof(node, grant))
        assert (answer.status, cookies_of(answer)) == (200, [])
    token = (await answer.json())["access_token"]
    assert (await node.post("/api/v1/auth/logout", None, token)).status == 204
    assert (await post(node, "hand-over", await proof(node, grant))).status == 204


async def test_session_handover_to_another_host_rejects_stale_or_forged_proof_of_key(
    node: Node, cookie: str, grant: str
) -> None:
    assert (await post(node, "key", {"public_key": public(THIEF)})).status == 204, "no cookie"
    no_point = await (await post(node, "key", {"public_key": "04" + "5a" * 64}, cookie)).json()
    old = await proof(node, grant)
    node.replica.clock_ms += max(BIND_MS, CHALLENGE_MS) + 1
    assert (await post(node, "key", {"public_key": public(THIEF)}, cookie)).status == 204, "too late"
    for stolen in (
        old,
        await proof(node, grant, THIEF),
        await proof(node, grant.replace(public(OWN), public(THIEF)), THIEF),
        await proof(node, grant, text=f"{node.replica.now_ms()}.{old['challenge'].partition('.')[2]}"),
        await proof(node, grant, text=cookie.partition("=")[2]),
        await proof(node, no_point["grant"]),
        await proof(node, "ключ.ключ"),
    ):
        assert (await post(node, "hand-over", stolen)).status == 204, stolen
    assert (await renew_token(node, f"{COOKIE_NAME}={grant}")).status == 204
    foreign = page_headers(node, "https://evil.example")
    answer = await node.client.post(f"{SIGN_IN}/hand-over", json=await proof(node, grant), headers=foreign)
    await expect_problem(answer, 403, "foreign-page")
