"""Shared helpers for the tests of desk hours."""

from __future__ import annotations

from tests.api.support.admin_spaces import HQ, good
from tests.api.support.front_desk import id_of
from tests.browser.owners import called


async def sell_hours(node, plan=0):
    """Charge desks by the hour, give Alice a plan of that many hours, and return her token."""
    admin, alice = await node.admin(), await node.user()
    await good(await node.patch(HQ, {"policy": {"passes_required": True, "desks_by_hour": True}}, admin))
    if plan:
        grant = {
            "user_id": await id_of(node, alice),
            "unit": "desk_hour",
            "amount": plan,
            "repeat": "monthly",
        }
        await called(node, admin, "/api/v1/admin/passes", grant)
    return alice
