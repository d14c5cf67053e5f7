"""Shared helpers for the tests of people."""

from __future__ import annotations

from aiohttp import ClientResponse

from tests.api.conftest import PASSWORD, Node

ME, SESSIONS, EXPORT = "/api/v1/me", "/api/v1/me/sessions", "/api/v1/me/export"


async def erase(node: Node, token: str, password: str = PASSWORD, **headers: str) -> ClientResponse:
    named = {"Authorization": f"Bearer {token}", **{name.replace("_", "-"): v for name, v in headers.items()}}
    return await node.client.delete(ME, json={"password": password}, headers=named)
