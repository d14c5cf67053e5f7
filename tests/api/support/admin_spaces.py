"""Shared helpers for the tests of admin spaces."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import Node

ALL = "/api/v1/admin/spaces"
HQ = ALL + "/hq"
DAY = "2026-11-23"  # This date is a Monday.
AT_TEN = {"space_id": "hq", "seat_id": "A1", "starts_at": f"{DAY}T10:00:00+03:00"}


async def slots(node: Node, day: str = DAY, space: str = "hq", more: str = "") -> dict[str, list[str]]:
    """Return the slot states of each seat on the given day, keyed by seat id."""
    answer = await node.get(f"/api/v1/spaces/{space}/availability?date={day}{more}")
    assert answer.status == 200, await answer.text()
    return {seat["id"]: seat["slots"] for seat in (await answer.json())["seats"]}


async def book(node: Node, token: str, **change: Any) -> Any:
    return await node.post("/api/v1/bookings", {**AT_TEN, **change}, token)


async def good(answer: Any, status: int = 200) -> dict[str, Any]:
    assert answer.status == status, await answer.text()
    body: dict[str, Any] = await answer.json()
    return body


async def space(node: Node, space_id: str = "hq") -> dict[str, Any]:
    return await good(await node.get(f"/api/v1/spaces/{space_id}"))
