"""Shared helpers for the tests of who is in."""

from __future__ import annotations

from tests.api.conftest import Node

PEOPLE = "/api/v1/spaces/hq/people?date=2026-12-01"
VISIBILITY = "/api/v1/me/visibility"


async def seen(node: Node, token: str) -> list[tuple[str, str]]:
    items = (await (await node.get(PEOPLE, token)).json())["items"]
    return [(each["login"], each["seat_id"]) for each in items]


async def show_to(node: Node, token: str, whom: str) -> None:
    answer = await node.put(VISIBILITY, {"shown_to": whom}, token)
    assert answer.status == 204, await answer.text()
    assert await (await node.get(VISIBILITY, token)).json() == {"shown_to": whom}
