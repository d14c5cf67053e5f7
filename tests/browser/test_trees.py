"""What a screen reader is given on the three journeys, kept as text in `trees/`: a name or a role that is lost shows as a changed line.

After a change that is meant: `DESKRAFT_PIN_TREES=1 .venv/bin/python -m pytest -m nightly tests/browser/test_trees.py`, and read the difference.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from tests.api.conftest import PASSWORD, Node
from tests.browser.booking import bar, cell
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, booked, own_screen, set_clock

TREES = Path(__file__).with_name("trees")
LOOKS, PAUSE_MS = 20, 100
IS_PINNING = os.environ.get("DESKRAFT_PIN_TREES") == "1"

pytestmark = pytest.mark.nightly  # each changed word of these screens changes them


async def tree(page: Page) -> str:
    """What is shown, as a screen reader is given it; ports and ids are others each time."""
    notice = re.sub(r"127\.0\.0\.1:\d+", "NODE", await page.locator("body").aria_snapshot())
    return re.sub(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "ID", notice) + "\n"


async def compare(page: Page, name: str) -> None:
    """The tree of all that is shown is the one that was kept."""
    await page.mouse.move(0, 0)  # a cell under the pointer shows its hour
    file = TREES / f"{name}.yml"
    if IS_PINNING:
        file.parent.mkdir(exist_ok=True)
        file.write_text(await tree(page), encoding="utf-8")
        return
    kept = file.read_text(encoding="utf-8")
    for _ in range(LOOKS):  # the last of it may still be on its way
        if await tree(page) == kept:
            return
        await page.wait_for_timeout(PAUSE_MS)
    assert await tree(page) == kept, name


async def test_book(node: Node, open_page: OpenPage) -> None:
    """Look, choose, log in on the way, have the seat."""
    await node.register("alice")
    await booked(node, await node.user("bob"), "A2", TUESDAY, 12)
    page = await open_page("about:blank")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url(f"/#/book?space=hq&date={TUESDAY}")))
    await expect(cell(page, "Desk A2, 12:00", "taken")).to_be_visible()
    await compare(page, "book-1-look")
    await cell(page, "Desk A1, 10:00").click()
    await expect(bar(page)).to_be_visible()
    await compare(page, "book-2-choose")
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    form = page.locator("dialog form")
    await expect(form).to_be_visible()
    await compare(page, "book-3-log-in")
    await form.locator("[name=username]").fill("alice")
    await form.locator("[name=password]").fill(PASSWORD)
    await form.locator("button[type=submit]").click()
    await expect(bar(page)).to_contain_text("Booked")
    await expect(page.locator("[data-view=history]")).to_be_visible()
    await compare(page, "book-4-booked")


async def test_cancel(node: Node, open_page: OpenPage) -> None:
    """Find the booking, and give it back."""
    await booked(node, await node.user("alice"), "A1", TUESDAY, 10)
    page = await own_screen(node, open_page, "mine")
    await compare(page, "cancel-1-find")
    await page.locator("[data-act=cancel]").click()
    await expect(page.locator("[data-booking]")).to_have_count(0)
    await compare(page, "cancel-2-cancelled")


async def test_history(node: Node, open_page: OpenPage) -> None:
    """All that one has had, and what became of one of them."""
    alice = await node.user("alice")
    booking = await booked(node, alice, "A1", TUESDAY, 10)
    await booked(node, alice, "A2", TUESDAY, 14)
    await node.post(f"/api/v1/bookings/{booking['id']}/cancel", None, alice)
    page = await own_screen(node, open_page, "history")
    await compare(page, "history-1-all")
    await page.locator(f"[data-booking='{booking['id']}'] summary").click()
    await expect(page.locator("details[open] .story")).not_to_be_empty()
    await compare(page, "history-2-story")
