"""Tests that a node that does not know the cluster's time logs nobody out."""

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.support.browser_sessions import cookies_of, renew_token, sign_in

YEAR_MS = 365 * 86_400_000
ME = "/api/v1/me?consistency=stale"


def set_clock(node: Node, ahead_ms: int, *, is_known: bool) -> None:
    node.replica.now_ms = lambda: node.replica.clock_ms + ahead_ms
    node.replica.knows_time = lambda: is_known


@pytest.mark.parametrize("ahead_ms", [YEAR_MS, -YEAR_MS])
async def test_session_token_gets_503_instead_of_401(node: Node, ahead_ms: int) -> None:
    token = await node.user()
    set_clock(node, ahead_ms, is_known=False)
    await expect_problem(await node.get(ME, token), 503, "unavailable")
    await expect_problem(await node.post("/book", {}, token), 503, "unavailable")
    set_clock(node, ahead_ms, is_known=True)
    await expect_problem(await node.get(ME, token), 401, "unauthenticated")


async def test_programs_token_gets_503_instead_of_401(node: Node) -> None:
    body = {"name": "Script", "scopes": ["bookings:read"]}
    response = await node.post("/api/v1/me/tokens", body, await node.user())
    token = (await response.json())["token"]
    set_clock(node, YEAR_MS, is_known=False)
    await expect_problem(await node.get("/api/v1/bookings", token), 503, "unavailable")


async def test_browser_keeps_its_cookie(node: Node) -> None:
    await node.register("alice")
    cookie, _ = await sign_in(node)
    set_clock(node, YEAR_MS, is_known=False)
    response = await renew_token(node, cookie)
    await expect_problem(response, 503, "unavailable")
    assert not cookies_of(response)


async def test_answers_that_need_no_time_are_unchanged(node: Node) -> None:
    token = await node.user()
    set_clock(node, 0, is_known=False)
    assert (await node.get(ME, token)).status == 200
    for wrong in (None, "nonsense", token[:-8] + "A" * 8):
        await expect_problem(await node.get(ME, wrong), 401, "unauthenticated")
