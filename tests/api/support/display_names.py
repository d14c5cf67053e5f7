"""Shared helpers for the tests of display names."""

from __future__ import annotations

from tests.api.conftest import PASSWORD, Node


async def register(node: Node, login: str, **more):
    answer = await node.post("/api/v1/auth/register", {"login": login, "password": PASSWORD, **more})
    assert answer.status == 201, await answer.text()
    return (await node.tokens(login))["access_token"]
