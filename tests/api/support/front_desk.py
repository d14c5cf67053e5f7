"""Shared helpers for the tests of front desk."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import Node

DAY = "/api/v1/spaces/hq/day?date=2026-12-01"
BOOKINGS = "/api/v1/bookings"
PLACE = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00"}


async def id_of(node: Node, token: str) -> str:
    return str((await (await node.get("/api/v1/me", token)).json())["id"])


async def a_clerk(node: Node, *spaces: str, login: str = "clerk") -> str:
    """Create a staff user for the given spaces ("hq" by default) and return the user's access token."""
    token = await node.user(login)
    path = f"/api/v1/admin/users/{await id_of(node, token)}/staff"
    answer = await node.post(path, {"staff_of": list(spaces or ("hq",))}, await node.admin())
    assert answer.status == 204, await answer.text()
    return token


async def booked(node: Node, token: str, **more: Any) -> dict[str, Any]:
    answer = await node.post(BOOKINGS, PLACE | more, token)
    assert answer.status == 201, await answer.text()
    booking: dict[str, Any] = await answer.json()
    return booking
