"""Browser tests of the booking screen with 40 to 1000 desks: initial layout and the DOM cost of live updates."""

import pytest

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.booking import bar, stage, start_chip, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import SUNDAY, TUESDAY, called, own_screen
from tests.browser.pages import skip_random_delays
from tests.browser.support.navigation import open_book_as_visitor

WINDOWS = {"desktop": (1280, 800), "phone": (390, 844)}
# After a zoom, the plan pauses and then adds a few desks in each frame.
UNTIL_DRAWN = """async () => {
    let quietFrames = 0;
    const observer = new MutationObserver(() => { quietFrames = 0; });
    observer.observe(document.querySelector(".book-stage"), { subtree: true, childList: true, attributes: true });
    for (; quietFrames < 45; quietFrames += 1) await new Promise(requestAnimationFrame);
    observer.disconnect();
}"""
WATCH = """() => {
    globalThis.touched = new Set();
    globalThis.mutations = 0;
    new MutationObserver((records) => {
        mutations += records.length;
        for (const { target } of records) {
            const node = target.closest?.(".book-tile, .book-row, .book-overview, .book-desk, .book-count, .time-starts") ?? target;
            touched.add(node.getAttribute?.("class")?.split(" ")[0] ?? node.nodeName);
        }
    }).observe(document.querySelector("main"), { subtree: true, childList: true, attributes: true, characterData: true });
}"""
COUNT_REMOVED = """() => {
    globalThis.removed = 0;
    new MutationObserver((records) => {
        for (const { removedNodes } of records) removed += [...removedNodes].filter((node) => node.tagName).length;
    }).observe(document.querySelector(".book-desks"), { subtree: true, childList: true });
}"""
MAX_MUTATIONS = 15
MIN_DESKS_HEIGHT = 3 * 44  # Three rows of touch targets, in pixels.


async def add_office(node: Node, desks: int, *, plan: bool) -> None:
    admin = await node.admin()
    ids = [f"D{number}" for number in range(1, desks + 1)]
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "22:00", "slot_minutes": 30}
    space = {"id": "hub", "name": "Hub", **hours, "seats": [{"id": each} for each in ids]}
    await called(node, admin, "/api/v1/admin/spaces", space)
    width = round((desks * 2.5) ** 0.5)
    changes = [
        {"id": each, "attributes": ["monitor"], **({"x": at % width, "y": at // width} if plan else {})}
        for at, each in enumerate(ids)
    ]
    await called(node, admin, "/api/v1/admin/spaces/hub/seat-changes", {"change": changes})


async def book(node: Node, token: str, seat_id: str, day: str) -> None:
    place = {"space_id": "hub", "seat_id": seat_id, "starts_at": f"{day}T10:00:00+03:00", "slots": 2}
    await called(node, token, "/api/v1/bookings", place)


@pytest.mark.parametrize(("device", "plan"), [("desktop", False), ("phone", True)])
async def test_desks_are_beside_the_book_button_after_at_most_one_tap(
    node: Node, open_page: OpenPage, device: str, plan: bool
) -> None:
    """All optional controls are shown: the usual desk, filters, search, and the notice for a time zone other than the browser's."""
    await add_office(node, 40, plan=plan)
    alice = await node.user("alice")
    for day in ("2026-11-25", "2026-11-26"):
        await book(node, alice, "D7", day)
    page = await own_screen(
        node, open_page, f"book?space=hub&date={TUESDAY}", device=device, language="ru", timezone="Asia/Omsk"
    )
    width, height = WINDOWS[device]
    await page.set_viewport_size({"width": width, "height": height})
    await expect(page.locator(".book-about")).to_contain_text("UTC+3")
    await expect(stage(page)).to_have_attribute("data-layout", "plan" if plan else "grid")
    await expect(page.locator(".book-fold" if device == "phone" else ".book-search")).to_be_visible()
    if device == "phone":
        await bar(page).get_by_role("button", name="План").tap()
    box = await stage(page).bounding_box()
    assert box is not None
    await expect(bar(page).locator(".main")).to_be_in_viewport(ratio=1)
    bar_box = await bar(page).bounding_box()
    assert bar_box is not None
    assert bar_box["y"] - box["y"] >= MIN_DESKS_HEIGHT
    if not plan:  # On a desktop, the timeline shows all 28 slots without scrolling.
        await expect(page.locator("[data-hour='21:30']").first).to_be_in_viewport(ratio=1)


@pytest.mark.parametrize(("device", "plan"), [("desktop", False), ("phone", True)])
async def test_live_update_mutates_only_affected_desk(
    node: Node, open_page: OpenPage, device: str, plan: bool
) -> None:
    await add_office(node, 1000, plan=plan)
    bob = await node.user("bob")
    page = await open_book_as_visitor(node, open_page, "hub", TUESDAY, device=device)
    await skip_random_delays(page)
    # The user picks a desk that Bob leaves free, because a suggestion would move on with each of his bookings.
    await page.evaluate("location.hash += '&desk=hub/D3'")
    await expect(bar(page).get_by_role("heading", name="Desk D3")).to_be_visible()
    await start_chip(page, "10:00").check()
    await book(node, bob, "D1", TUESDAY)
    # The updated count of free desks shows that the page's event stream is connected.
    await expect(page.locator(".book-count")).to_have_text("999 of 1000 desks free")
    await expect(page.locator(".lit")).to_have_count(0)
    await page.evaluate(UNTIL_DRAWN)
    await page.evaluate(WATCH)
    await book(node, bob, "D2", TUESDAY)
    await expect(page.locator(".book-count")).to_have_text("998 of 1000 desks free")
    touched, mutations = await page.evaluate("[[...touched], mutations]")
    assert set(touched) == {
        "book-count",
        "time-starts",
        *(("book-overview", "book-desk") if plan else ("book-row",)),
    }
    assert mutations <= MAX_MUTATIONS


async def test_showing_more_desks_reuses_existing_dom_elements(node: Node, open_page: OpenPage) -> None:
    await add_office(node, 1000, plan=True)
    page = await open_book_as_visitor(node, open_page, "hub", TUESDAY, device="phone")
    await page.get_by_role("button", name="List").tap()
    tiles = page.locator(".book-tile")
    await expect(tiles).to_have_count(40)
    await page.evaluate(COUNT_REMOVED)
    await page.locator(".book-more").tap()
    await expect(tiles).to_have_count(80)
    assert await tiles.locator("b").all_text_contents() == [f"D{number}" for number in range(1, 81)]
    assert await page.evaluate("removed") == 0


async def test_desk_list_beside_plan_works_by_keyboard(node: Node, open_page: OpenPage) -> None:
    await add_office(node, 40, plan=True)
    await node.register("alice")
    page = await own_screen(node, open_page, f"book?space=hub&date={SUNDAY}")
    await tile(page, "D1").focus()
    await page.keyboard.press("Tab")
    await page.keyboard.press("Enter")
    await expect(tile(page, "D2")).to_have_attribute("aria-pressed", "true")
    await expect(bar(page).locator(".main")).to_be_focused()
    await page.keyboard.press("Escape")
    await expect(tile(page, "D2")).to_be_focused()


async def test_large_plan_shows_desk_labels_only_when_zoomed_in(node: Node, open_page: OpenPage) -> None:
    await add_office(node, 1000, plan=True)
    page = await open_book_as_visitor(node, open_page, "hub", TUESDAY)
    desks = page.locator(".book-desk")
    await expect(page.locator(".book-overview .free")).to_be_visible()
    await expect(desks).to_have_count(0)
    await page.locator(".plan-view svg").click(position={"x": 10, "y": 10})
    await desks.filter(has=page.get_by_text("D2", exact=True)).click()
    await expect(bar(page)).to_contain_text("D2 · 09:00–10:00")
    assert await desks.count() < 300
    await page.locator(".book-search").fill("D1000")
    await tile(page, "D1000").click()  # Selecting a tile pans the plan to that desk.
    await expect(page.locator(".book-desk.chosen")).to_contain_text("D1000")
