"""Shared helpers for the tests of all day."""

from __future__ import annotations

from tests.api.support.rooms import Office
from tests.browser.owners import called


async def office_with_admin_alice(node):
    office = await Office().open(node)
    await called(node, office.admin, f"/api/v1/admin/users/{office.alice_id}/promote", {})
    return office
