"""Enrols authenticator apps and passkeys, and logs in with them. The passkeys live in a software authenticator."""

import json
from dataclasses import dataclass
from hashlib import sha256
from typing import Any

import pyotp
from aiohttp import ClientResponse
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from webauthn.helpers import bytes_to_base64url as text
from webauthn.helpers import encode_cbor

from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.support.paths import AUTH, ME
from tests.api.support.responses import expect_success

PRESENT = 1
VERIFIED = 4
WITH_KEY = 64


def next_code(node: Node, secret: str) -> str:
    node.replica.advance(30)
    return pyotp.HOTP(secret).at(node.replica.now_ms() // 30_000)


@dataclass
class Enrolled:
    token: str
    secret: str
    recovery: list[str]


async def enrol_app(node: Node, token: str, password: str = PASSWORD) -> Enrolled:
    setup = await expect_success(
        await node.post(f"{ME}/factor-setup", {"kind": "totp", "password": password}, token)
    )
    body = {"ticket": setup["ticket"], "name": "Phone", "code": next_code(node, setup["secret"])}
    first, again = [
        await expect_success(
            await node.post(f"{ME}/factors", body, token, Idempotency_Key=setup["secret"][:8])
        )
        for _ in range(2)
    ]
    assert first == again
    return Enrolled(token, setup["secret"], first["recovery_codes"])


async def login_ticket(node: Node, password: str = PASSWORD) -> str:
    answer = await node.post(f"{AUTH}/login", {"login": "alice", "password": password})
    return str((await expect_problem(answer, 403, "factor-needed"))["ticket"])


async def log_in_with_code(node: Node, code: str) -> ClientResponse:
    return await node.post(f"{AUTH}/factor", {"ticket": await login_ticket(node), "code": code})


class Authenticator:
    """A software WebAuthn authenticator. Its signature counter is 0 by default, as with synchronised passkeys."""

    def __init__(self, origin: str = "http://localhost:8002") -> None:
        self.key, self.origin, self.user = Ed25519PrivateKey.generate(), origin, ""
        self.id = self.key.public_key().public_bytes_raw()

    def create(self, options: Any, flags: int) -> Any:
        self.user = options["user"]["id"]
        data = sha256(options["rp"]["id"].encode()).digest() + bytes([flags | WITH_KEY]) + bytes(20)
        data += b"\0\x20" + self.id + encode_cbor({1: 1, 3: -8, -1: 6, -2: self.id})
        made = encode_cbor({"fmt": "none", "attStmt": {}, "authData": data})
        return self._credential(self._client_data("create", options), attestationObject=text(made))

    def get(self, options: Any, flags: int = PRESENT | VERIFIED, count: int = 0) -> Any:
        client_data = self._client_data("get", options)
        data = sha256(options["rpId"].encode()).digest() + bytes([flags]) + count.to_bytes(4)
        signature = self.key.sign(data + sha256(client_data).digest())
        return self._credential(
            client_data, authenticatorData=text(data), signature=text(signature), userHandle=self.user
        )

    def _client_data(self, kind: str, options: Any) -> bytes:
        return json.dumps(
            {
                "type": f"webauthn.{kind}",
                "challenge": options["challenge"],
                "origin": options.get("origin", self.origin),
            }
        ).encode()

    def _credential(self, client_data: bytes, **response: str) -> Any:
        return {
            "id": text(self.id),
            "rawId": text(self.id),
            "type": "public-key",
            "response": {"clientDataJSON": text(client_data), **response},
        }


async def enrol_passkey(
    node: Node,
    token: str,
    password: str = PASSWORD,
    origin: str = "http://localhost:8002",
    flags: int = PRESENT | VERIFIED,
) -> Authenticator:
    device = Authenticator(origin)
    setup = await expect_success(
        await node.post(f"{ME}/factor-setup", {"kind": "passkey", "password": password}, token)
    )
    for lie, status in (
        ({"origin": "https://evil.example"}, 422),
        ({"challenge": "AAAA"}, 422),
        ({}, 200),
        ({}, 422),
    ):
        body = {
            "ticket": setup["ticket"],
            "name": "Key",
            "passkey": device.create(setup["passkey"] | lie, flags),
        }
        assert (await node.post(f"{ME}/factors", body, token)).status == status
    return device


async def passkey_challenge(node: Node, **body: str) -> Any:
    return (await expect_success(await node.post(f"{AUTH}/factor/options", body)))["passkey"]


async def log_in_with_passkey(node: Node, passkey: Any, **body: str) -> int:
    return (await node.post(f"{AUTH}/factor", {"passkey": passkey, **body})).status
