"""Browser test of the "This was not me" link, by which the recipient of an unrequested confirmation email opts out."""

import pytest

from deskraft.node.delivery.mail.address_confirmation import RefusalLinks
from tests.api.conftest import SECRET, Node
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll

VICTIM = "victim@example.com"


@pytest.mark.parametrize(
    ("language", "device", "button", "done", "save", "refusal"),
    [
        ("ru", "phone", "Это не я", "Готово", "Сохранить", "отказался от наших писем до 2"),
        pytest.param(
            "en",
            "desktop",
            "This was not me",
            "Done",
            "Save",
            "has opted out of our emails until",
            marks=pytest.mark.nightly,
        ),
    ],
)
async def test_opt_out_link_in_unrequested_email_blocks_reuse_of_that_address(
    node: Node,
    open_page: OpenPage,
    language: str,
    device: str,
    button: str,
    done: str,
    save: str,
    refusal: str,
) -> None:
    token = await node.user("alice")
    user_id = (await (await node.get("/api/v1/me", token)).json())["id"]
    for address in (VICTIM, "alice@example.com"):
        body = {"address": address, "language": language}
        assert (await node.put("/api/v1/me/notifications", body, token)).status == 200
    link = node.client.make_url(f"/not-me/{RefusalLinks(SECRET).of(user_id, VICTIM)}")
    page = await open_page(str(link), language=language, device=device)
    await expect(page.get_by_role("button", name=button)).to_be_visible()
    await assert_no_sideways_scroll(page)
    await assert_accessible(page)
    await page.get_by_role("button", name=button).click()
    await expect(page.locator("main p")).to_contain_text(done)

    page = await own_screen(node, open_page, "account?part=notifications", language=language, device=device)
    card = page.locator(".card.messages")
    await card.locator("[name=address]").fill(VICTIM)
    await card.get_by_role("button", name=save).click()
    await expect(page.locator("#toasts")).to_contain_text(refusal)
