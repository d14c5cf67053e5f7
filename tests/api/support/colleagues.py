"""Shared helpers for the tests of colleagues."""

from __future__ import annotations

from typing import Any

from deskraft.statemachine.limits import BURST_MS
from tests.api.conftest import Node


async def good(answer: Any) -> Any:
    assert answer.status == 200, await answer.text()
    return await answer.json()


async def heard(node: Node, token: str, kind: str) -> list[dict[str, Any]]:
    """Advance past the notification batching delay, append a log entry to fire the timer, and return the user's events of this kind."""
    node.replica.advance(BURST_MS / 1000 + 1)
    await node.register(f"someone-{node.replica.applied_index}")
    page = await good(await node.get(f"/api/v1/events?after=0&type=deskraft.user.{kind}", token))
    return [each["data"] for each in page["items"]]
