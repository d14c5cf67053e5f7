"""Snapshot tests of the accessibility tree when booking, cancelling and viewing history. A lost name or role shows as a diff
against `trees/`.

After an intended change, regenerate the snapshots and review the diff:
`DESKRAFT_PIN_TREES=1 .venv/bin/python -m pytest -m nightly tests/browser/test_trees.py`
"""

import os
import re
from pathlib import Path

import pytest
from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.browser.assertions import expect
from tests.browser.booking import bar, cell
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, booked, own_screen, set_clock

TREES = Path(__file__).with_name("trees")
LOOKS, PAUSE_MS = 20, 100
IS_PINNING = os.environ.get("DESKRAFT_PIN_TREES") == "1"

# Nightly only, because any wording change on these screens changes the snapshots.
pytestmark = pytest.mark.nightly


async def tree(page: Page) -> str:
    """Return the page's ARIA snapshot, with node addresses and UUIDs replaced by placeholders."""
    notice = re.sub(r"127\.0\.0\.1:\d+", "NODE", await page.locator("body").aria_snapshot())
    return re.sub(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "ID", notice) + "\n"


async def compare(page: Page, name: str) -> None:
    """Assert that the page's ARIA snapshot equals `trees/<name>.yml`, or rewrite that file if DESKRAFT_PIN_TREES=1."""
    await page.mouse.move(0, 0)  # Move the pointer off the grid, because a hovered cell shows its hour.
    file = TREES / f"{name}.yml"
    if IS_PINNING:
        file.parent.mkdir(exist_ok=True)
        file.write_text(await tree(page), encoding="utf-8")
        return
    kept = file.read_text(encoding="utf-8")
    for _ in range(LOOKS):  # Retry, because the page may still be rendering.
        if await tree(page) == kept:
            return
        await page.wait_for_timeout(PAUSE_MS)
    assert await tree(page) == kept, name


async def test_booking_flow_matches_aria_snapshots(node: Node, open_page: OpenPage) -> None:
    """Snapshots cover the grid, the selection, the login dialog and the confirmation."""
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


async def test_cancel_flow_matches_aria_snapshots(node: Node, open_page: OpenPage) -> None:
    await booked(node, await node.user("alice"), "A1", TUESDAY, 10)
    page = await own_screen(node, open_page, "mine")
    await compare(page, "cancel-1-find")
    await page.locator("[data-act=cancel]").click()
    await expect(page.locator("[data-booking]")).to_have_count(0)
    await compare(page, "cancel-2-cancelled")


async def test_history_matches_aria_snapshots(node: Node, open_page: OpenPage) -> None:
    """Snapshots cover the history list and one expanded booking."""
    alice = await node.user("alice")
    booking = await booked(node, alice, "A1", TUESDAY, 10)
    await booked(node, alice, "A2", TUESDAY, 14)
    await node.post(f"/api/v1/bookings/{booking['id']}/cancel", None, alice)
    page = await own_screen(node, open_page, "history")
    await compare(page, "history-1-all")
    await page.locator(f"[data-booking='{booking['id']}'] summary").click()
    await expect(page.locator("details[open] > .story")).not_to_be_empty()
    await compare(page, "history-2-story")
