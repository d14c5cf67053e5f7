"""Shared helpers for the tests of sample member."""

from __future__ import annotations

from deskraft.api.sample_texts import SAMPLE_CUSTOMER, SAMPLE_GROUP, SAMPLE_LOGIN
from tests.api.conftest import Node


async def add_sample_member(node: Node) -> str:
    """Create the sample member and the sample group, and return the member's id."""
    admin, user_id = await node.admin(), await node.register(SAMPLE_LOGIN)
    assert (await node.post("/api/v1/admin/groups", {"id": SAMPLE_GROUP, "name": "Sample people"}, admin)).ok
    assert (await node.post(f"/api/v1/admin/groups/{SAMPLE_GROUP}/members", {"add": [user_id]}, admin)).ok
    return user_id


async def add_sample_customer(node: Node) -> None:
    """Import the sample customer, who has no password."""
    table = {"what": "people", "csv": f"login\n{SAMPLE_CUSTOMER}"}
    assert (await node.post("/api/v1/admin/import", table, await node.admin())).ok
