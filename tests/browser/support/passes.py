"""Shared helpers for the tests of passes."""

from __future__ import annotations

from tests.api.conftest import Node
from tests.api.support.admin_spaces import HQ, good
from tests.api.support.front_desk import id_of
from tests.browser.owners import called


async def require_passes(node: Node, days: int) -> str:
    """Make the space `hq` require passes, grant Alice `days` desk days, and return her token."""
    admin, alice = await node.admin(), await node.user()
    await good(await node.patch(HQ, {"policy": {"passes_required": True}}, admin))
    grant = {"user_id": await id_of(node, alice), "unit": "day", "amount": days}
    await called(node, admin, "/api/v1/admin/passes", grant)
    return alice
