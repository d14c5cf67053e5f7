"""The "This was not me" opt-out page for unwanted verification emails, and the errors returned when a verification code is not sent."""

import re

import pytest

from deskraft.node.delivery.mail.address_confirmation import RefusalLinks
from deskraft.statemachine.limits import MAX_CODES_PER_ADDRESS
from tests.api.conftest import SECRET, Node, expect_problem

ME = "/api/v1/me/notifications"
VICTIM = "victim@example.com"
BODY = {"address": VICTIM, "language": "en"}


async def person(node: Node, login: str) -> tuple[str, str]:
    """Register a user and return the user's id and access token."""
    user_id = await node.register(login)
    return user_id, str((await node.tokens(login))["access_token"])


async def test_verification_emails_per_address_are_limited_per_day(node: Node) -> None:
    """The limit applies across accounts, and the refusal states when the next code can be requested."""
    for number in range(MAX_CODES_PER_ADDRESS):
        _, token = await person(node, f"fresh{number}")
        assert (await node.put(ME, BODY, token)).status == 200
    _, token = await person(node, "one.more")
    answer = await node.put(ME, BODY, token)
    problem = await expect_problem(answer, 429, "too-many-codes")
    assert 86_000 < int(answer.headers["Retry-After"]) <= 86_400
    assert problem["until"] in problem["detail"]


async def test_this_was_not_me_link_stops_verification_emails_on_post_but_not_on_get(node: Node) -> None:
    """Link scanners follow links in emails, so only a POST (the page's button or a one-click unsubscribe) takes effect."""
    user_id, token = await person(node, "eve")
    assert (await node.put(ME, BODY, token)).status == 200
    path = f"/not-me/{RefusalLinks(SECRET).of(user_id, VICTIM)}"
    assert VICTIM not in path
    page = await node.client.get(path, headers={"Accept-Language": "ru-RU, en;q=0.5"})
    text = await page.text()
    assert page.status == 200 and page.content_type == "text/html"
    assert '<html lang="ru">' in text and '<form method="post"><button>Это не я</button>' in text
    assert "form-action 'self'" in page.headers["Content-Security-Policy"]
    assert (await (await node.get(ME, token)).json())["address"] == VICTIM, "looking changes nothing"
    index = node.replica.applied_index
    for _ in range(2):
        done = await node.client.post(
            path, data={"List-Unsubscribe": "One-Click"}, headers={"Origin": "null"}
        )
        assert done.status == 200 and "Done." in await done.text()
    assert node.replica.applied_index == index + 1, "the second time there is nothing to write"
    assert (await (await node.get(ME, token)).json())["address"] is None
    _, other = await person(node, "eve2")
    for each in (token, other):
        problem = await expect_problem(await node.put(ME, BODY, each), 409, "address-declined")
        assert re.fullmatch(r"\d{4}-\d\d-\d\dT.*", problem["until"])


@pytest.mark.parametrize("method", ["GET", "POST"])
async def test_forged_opt_out_link_for_verification_emails_returns_404(node: Node, method: str) -> None:
    user_id, token = await person(node, "eve")
    assert (await node.put(ME, BODY, token)).status == 200
    whole = RefusalLinks(SECRET).of(user_id, VICTIM)
    for link in (whole[:-1], whole[:-1] + ("0" if whole[-1] != "0" else "1"), "x", "%00"):
        await expect_problem(await node.client.request(method, f"/not-me/{link}"), 404, "not-found")
    assert not node.replica.state.notifications.declined
