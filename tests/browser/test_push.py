"""Browser tests of enabling and disabling Web Push. `PushManager` is stubbed, because it would contact the browser vendor's push service."""

from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
import pytest_asyncio

from tests.api.conftest import CONFIG, PASSWORD, Node, bootstrap_cluster
from tests.api.examples import example_of
from tests.api.fake_replica import FakeReplica
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage, serving
from tests.browser.owners import own_screen
from tests.browser.pages import assert_accessible, goto_as, log_out

BODY = example_of("POST", "/api/v1/me/devices")
CARDBOARD = f"""
    let made = null;
    const subscription = {{
        endpoint: "{BODY["endpoint"]}",
        toJSON: () => ({{ endpoint: "{BODY["endpoint"]}", keys: {{ p256dh: "{BODY["p256dh"]}", auth: "{BODY["auth"]}" }} }}),
        unsubscribe: async () => {{ made = null; }},
    }};
    PushManager.prototype.getSubscription = async () => made;
    PushManager.prototype.subscribe = async () => (made = subscription);
"""
SUBSCRIBED = """
    if (window.PushManager)
        PushManager.prototype.getSubscription = async () => ({
            unsubscribe: async () => document.documentElement.toggleAttribute("data-unsubscribed", true),
        });
"""


@pytest_asyncio.fixture(loop_scope="session")
async def public(replica: FakeReplica, node_port: int) -> AsyncIterator[Node]:
    """Yield an in-memory node with an HTTPS `public_url`, which push notifications require."""
    await bootstrap_cluster(replica)
    config = replace(CONFIG, web=replace(CONFIG.web, public_url="https://desks.example"))
    async with serving(replica, config, node_port) as node:
        yield node


async def test_push_notifications_are_turned_on_and_off(public: Node, open_page: OpenPage) -> None:
    await public.register("alice")
    page = await own_screen(public, open_page, "mine", service_workers="allow")
    await page.evaluate("navigator.serviceWorker.ready.then(() => null)")
    await page.evaluate(CARDBOARD)
    await page.evaluate("location.hash = '#/account?part=notifications'")
    card = page.locator("section.push")
    await card.get_by_role("button", name="Turn on").click()
    await expect(card.get_by_role("button", name="Turn off")).to_be_visible()
    await assert_accessible(page)
    (chosen,) = public.replica.state.accounts.choices.values()
    assert [each.endpoint for each in chosen.devices] == [BODY["endpoint"]]
    await card.get_by_role("button", name="Turn off").click()
    await expect(card.get_by_role("button", name="Turn on")).to_be_visible()
    assert not public.replica.state.accounts.choices


@pytest.mark.parametrize("departure", ["log-out", "another user's cookie"])
async def test_subscription_ends_when_its_user_leaves(
    node: Node, open_page: OpenPage, departure: str
) -> None:
    """The second way is that of single sign-on, after which the page loads with the next user's session."""
    for login in ("alice", "bob"):
        await node.register(login)
    page = await own_screen(node, open_page, "mine", service_workers="allow")
    await page.evaluate("navigator.serviceWorker.ready.then(() => null)")
    await page.add_init_script(SUBSCRIBED)
    url = page.url
    await page.goto("about:blank")
    await goto_as(page, url, "alice", PASSWORD)
    assert await page.locator("html[data-unsubscribed]").count() == 0
    if departure == "log-out":
        await log_out(page)
    else:
        await page.goto("about:blank")
        await goto_as(page, url, "bob", PASSWORD)
    await expect(page.locator("html[data-unsubscribed]")).to_be_attached()


async def test_page_explains_that_push_needs_https_public_url(node: Node, open_page: OpenPage) -> None:
    await node.register("alice")
    page = await own_screen(node, open_page, "account?part=notifications", service_workers="allow")
    await expect(page.locator("section.push")).to_contain_text("sets the site’s HTTPS address")
