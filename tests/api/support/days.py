"""Shared helpers for the tests of days."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import Node

BOOKINGS = "/api/v1/bookings"
SPACES = "/api/v1/admin/spaces"


async def good(answer: Any, status: int = 200) -> dict[str, Any]:
    assert answer.status == status, await answer.text()
    body: dict[str, Any] = await answer.json()
    return body


async def make_space(
    node: Node, zone: str, slot: int = 60, opens: str = "00:00", closes: str = "24:00", seats: int = 1
) -> None:
    """Create a space with the id "s" and seats S1, S2 and so on."""
    body = {
        "id": "s", "name": "S", "timezone": zone, "opens": opens, "closes": closes, "slot_minutes": slot,
        "seats": [{"id": f"S{number + 1}"} for number in range(seats)],
    }  # fmt: skip
    await good(await node.post(SPACES, body, await node.admin()), 201)


async def day_of(node: Node, day: str, token: str | None = None, space: str = "s") -> dict[str, Any]:
    return await good(await node.get(f"/api/v1/spaces/{space}/availability?date={day}", token))


async def states(node: Node, day: str, token: str | None = None, space: str = "s") -> list[str]:
    """Return the slot states of the first seat on the given day."""
    found: list[str] = (await day_of(node, day, token, space))["seats"][0]["slots"]
    return found
