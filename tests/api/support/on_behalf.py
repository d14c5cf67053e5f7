"""Shared helpers for the tests of on behalf."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import Node
from tests.api.support.admin_spaces import good
from tests.api.support.front_desk import a_clerk


async def a_helper(node: Node, kind: str, alice: str) -> str:
    if kind == "staff":
        return await a_clerk(node)
    bob = await node.user("bob")
    assert (await node.put("/api/v1/me/deputies", {"logins": ["bob"]}, alice)).status == 204
    return bob


async def items(node: Node, path: str, token: str) -> list[dict[str, Any]]:
    return (await good(await node.get(path, token)))["items"]
