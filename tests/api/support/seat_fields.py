"""Shared helpers for the tests of seat fields."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import Node
from tests.api.support.admin_spaces import HQ, good

FIELDS: list[dict[str, Any]] = [
    {"id": "standing", "name": "Standing desk", "kind": "flag"},
    {"id": "screen", "name": "Screen", "kind": "number", "unit": "inches"},
    {"id": "side", "name": "Side", "kind": "choice", "options": ["north", "south"]},
]


async def described(node: Node) -> str:
    """Define the custom seat fields, set values on seats A1 and A2, and return the admin's token."""
    admin = await node.admin()
    await good(await node.patch(HQ, {"seat_fields": FIELDS}, admin))
    await good(await node.patch(HQ + "/seats/A1", {"fields": {"standing": True, "screen": 24}}, admin))
    await good(await node.patch(HQ + "/seats/A2", {"fields": {"screen": 27, "side": "north"}}, admin))
    return admin
