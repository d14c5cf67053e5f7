"""Shared helpers for the tests of tokens."""

from __future__ import annotations

from typing import Any

from tests.api.conftest import Node

TOKENS, ME = "/api/v1/me/tokens", "/api/v1/me"
AT_TEN = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00"}


async def make(node: Node, token: str, *scopes: str, **more: Any) -> dict[str, Any]:
    answer = await node.post(TOKENS, {"name": "Lights", "scopes": list(scopes), **more}, token)
    assert answer.status == 201, await answer.text()
    made: dict[str, Any] = await answer.json()
    return made
