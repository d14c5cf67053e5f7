"""Shared helpers for the tests of factors."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import pyotp
from aiohttp import ClientResponse

from tests.api.conftest import PASSWORD, Node, expect_problem

AUTH, ME, USERS, POLICY = "/api/v1/auth", "/api/v1/me", "/api/v1/admin/users", "/api/v1/admin/factor-policy"


async def read_response(answer: ClientResponse) -> Any:
    assert answer.ok, await answer.text()
    return await answer.json()


def next_code(node: Node, secret: str) -> str:
    node.replica.advance(30)
    return pyotp.HOTP(secret).at(node.replica.now_ms() // 30_000)


@dataclass
class Enrolled:
    token: str
    secret: str
    recovery: list[str]


async def enrol(node: Node, token: str, password: str = PASSWORD) -> Enrolled:
    setup = await read_response(
        await node.post(f"{ME}/factor-setup", {"kind": "totp", "password": password}, token)
    )
    body = {"ticket": setup["ticket"], "name": "Phone", "code": next_code(node, setup["secret"])}
    first, again = [
        await read_response(
            await node.post(f"{ME}/factors", body, token, Idempotency_Key=setup["secret"][:8])
        )
        for _ in range(2)
    ]
    assert first == again
    return Enrolled(token, setup["secret"], first["recovery_codes"])


async def administrator(node: Node) -> str:
    assert (await node.post(f"{USERS}/{await node.register('alice')}/promote", {}, await node.admin())).ok
    return str((await node.tokens("alice"))["access_token"])


async def ticket_of(node: Node, password: str = PASSWORD) -> str:
    answer = await node.post(f"{AUTH}/login", {"login": "alice", "password": password})
    return str((await expect_problem(answer, 403, "factor-needed"))["ticket"])


async def log_in(node: Node, code: str) -> ClientResponse:
    return await node.post(f"{AUTH}/factor", {"ticket": await ticket_of(node), "code": code})


async def access_token(node: Node, token: str, *scopes: str) -> str:
    return str(
        (await read_response(await node.post(f"{ME}/tokens", {"name": "job", "scopes": scopes}, token)))[
            "token"
        ]
    )
