"""Shared helpers for the tests of groups."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import Node
from tests.api.support.admin_spaces import HQ, good

GROUPS = "/api/v1/admin/groups"
INITIAL_MEMBERS = {"id": "founders", "name": "Founders"}


async def kept(node: Node, **more: Any) -> str:
    """Move seat A1 to the zone "attic", reserve that zone for the group "founders", and return the admin's token."""
    admin = await node.admin()
    await good(await node.post(GROUPS, INITIAL_MEMBERS, admin), 201)
    await good(await node.patch(HQ + "/seats/A1", {"zone": "attic"}, admin))
    rules = {"zone": "attic", "groups": ["founders"], **more}
    await good(await node.patch(HQ, {"zone_rules": [rules]}, admin))
    return admin
