"""Browser test of `/docs`: its first calls work as they are shown, and its index leads to all others."""

import asyncio
import json

from deskraft.api.app import API_ROUTES
from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.pages import assert_accessible


async def test_docs_begin_with_commands_that_book_and_cancel(node: Node, open_page: OpenPage) -> None:
    await node.register("ada", "the README's reader chose this")
    page = await open_page("about:blank", device="phone")
    await page.goto(str(node.client.make_url("/docs")))
    await expect(page.locator("summary")).to_have_count(len(API_ROUTES))
    await expect(page.locator("summary").first).to_contain_text("POST /api/v1/auth/register")

    script = "\n".join(await page.locator("li > pre").all_text_contents())
    shell = await asyncio.create_subprocess_exec("sh", "-ec", script, stdout=asyncio.subprocess.PIPE)
    output, _ = await shell.communicate()
    user, _, day, booked, cancelled, history = map(json.loads, output.splitlines())
    assert (booked["user_id"], booked["status"]) == (user["id"], "confirmed")
    assert booked["starts_at"].startswith(day["date"])
    assert (cancelled["id"], cancelled["status"]) == (booked["id"], "cancelled")
    assert [booking["id"] for booking in history["items"]] == [booked["id"]]

    await page.get_by_text("POST /book", exact=True).click()
    for text in ("seat-taken", "the node books the first free desk", "scope bookings:write"):
        await expect(page.locator("details[open]")).to_contain_text(text)
    assert not any("`" in text for text in await page.locator("p, summary, h3, dd").all_text_contents())
    await assert_accessible(page, within="ol, nav")
    await page.get_by_role("link", name="admin/users").click()
    await expect(page.get_by_role("heading", name="admin/users")).to_be_in_viewport()
