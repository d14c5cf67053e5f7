"""Asserts that a request succeeded, and returns the response's JSON. For refusals, see `conftest.expect_problem`."""

from typing import Any

from aiohttp import ClientResponse

from tests.api.conftest import Node


async def expect_ok(answer: Any, status: int = 200) -> dict[str, Any]:
    assert answer.status == status, await answer.text()
    body: dict[str, Any] = await answer.json()
    return body


async def expect_success(answer: ClientResponse) -> Any:
    """Accept any status below 400, for a test that is not about the status."""
    assert answer.ok, await answer.text()
    return await answer.json()


async def post_ok(
    node: Node, path: str, body: dict[str, Any], token: str | None = None, **headers: str
) -> Any:
    response = await node.post(path, body, token, **headers)
    assert response.status == 200, await response.text()
    return await response.json()


async def get_items(node: Node, path: str, token: str) -> list[dict[str, Any]]:
    return (await expect_ok(await node.get(path, token)))["items"]
