"""Shared helpers for the tests of approval."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import Node

SPACE = "/api/v1/admin/spaces/hq"
REQUESTS = "/api/v1/spaces/hq/requests"


async def require_approval(node: Node, **rules: Any) -> None:
    """Apply `rules` to the space; by default, require staff approval of bookings within one day."""
    answer = await node.patch(SPACE, rules or {"policy": {"approval_minutes": 1440}}, await node.admin())
    assert answer.status == 200, await answer.text()
