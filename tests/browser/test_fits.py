"""The page fits who uses it: a phone and a large space, colours of one's own, text at 400 %."""

from __future__ import annotations

from typing import Any

import pytest
from playwright.async_api import Page, expect

from tests.api.conftest import PASSWORD, Node
from tests.browser.booking import bar, cell, stage, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, booked, called, own_screen, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, log_in

SEATS = 300
SHOWN_AT_FIRST = 40
MAX_HEIGHT = 2_500
MAX_ELEMENTS = 700
MAX_TAP_MS = 50  # of processor time
LARGE = {
    "id": "hall",
    "name": "Exhibition hall",
    "timezone": "Europe/Moscow",
    "opens": "00:00",
    "closes": "24:00",
    "slot_minutes": 60,
    "seats": [{"id": f"S{number:03}"} for number in range(1, SEATS + 1)],
}


async def at_home(node: Node, open_page: OpenPage, space: str, day: str, **visitor: Any) -> Page:
    """The booking screen of a stranger on a day."""
    page = await open_page("about:blank", **visitor)
    await set_clock(page, node)
    await page.goto(str(node.client.make_url(f"/#/book?space={space}&date={day}")))
    await expect(stage(page)).to_have_attribute("data-day", f"{space} {day}")
    return page


async def test_a_large_space_begins_with_what_is_free(node: Node, open_page: OpenPage) -> None:
    """On a phone: the seats that are free at the chosen hours, not too many, and the others by a press or by name."""
    await called(node, await node.admin(), "/api/v1/admin/spaces", LARGE)
    alice = await node.user("alice")
    body = {"space_id": "hall", "seat_id": "S001", "starts_at": f"{TUESDAY}T00:00:00+03:00"}
    await called(node, alice, "/api/v1/bookings", body)
    page = await at_home(node, open_page, "hall", TUESDAY, device="phone")
    rows = page.locator(".book-tile")
    await expect(rows.first).to_contain_text("S002")
    assert await page.evaluate("document.scrollingElement.scrollHeight") <= MAX_HEIGHT
    await assert_no_sideways_scroll(page)
    await page.get_by_label("From").select_option(label="01:00")
    await expect(rows.first).to_contain_text("S001")
    await page.get_by_label("Desk, day or time").fill("s29")
    await expect(rows).to_have_count(10)
    await assert_accessible(page)
    await page.get_by_label("Desk, day or time").fill("")
    await expect(rows).to_have_count(SHOWN_AT_FIRST)
    height = await page.evaluate("document.scrollingElement.scrollHeight")
    await rows.last.scroll_into_view_if_needed()
    assert await page.evaluate("document.scrollingElement.scrollHeight") == height, (
        "what one scrolls to moves away"
    )
    await page.get_by_role("button", name=f"Show more desks ({SEATS - SHOWN_AT_FIRST})").click()
    await expect(rows).to_have_count(2 * SHOWN_AT_FIRST)
    await expect(rows.nth(SHOWN_AT_FIRST)).to_be_focused()


async def test_a_tap_in_a_large_space_is_cheap(node: Node, open_page: OpenPage) -> None:
    """Scripts, styles and layout by the thread's own clock, which stands still while other programs run; the best of three."""
    await called(node, await node.admin(), "/api/v1/admin/spaces", LARGE)
    page = await at_home(node, open_page, "hall", TUESDAY, device="phone")
    assert await page.locator("*").count() <= MAX_ELEMENTS
    devtools = await page.context.new_cdp_session(page)
    await devtools.send("Performance.enable", {"timeDomain": "threadTicks"})

    async def spent_ms() -> float:
        await page.evaluate("document.body.offsetHeight")
        metrics = (await devtools.send("Performance.getMetrics"))["metrics"]
        work = ("ScriptDuration", "RecalcStyleDuration", "LayoutDuration")
        return sum(1000 * float(each["value"]) for each in metrics if each["name"] in work)

    taps = []
    for seat in ("S001", "S002", "S003"):
        before = await spent_ms()
        await tile(page, seat).tap()
        await expect(bar(page)).to_contain_text(f"{seat} · 00:00")
        taps.append(await spent_ms() - before)
    print("taps:", taps)
    assert min(taps) <= MAX_TAP_MS


async def test_a_week_is_shared_by_its_link(node: Node, open_page: OpenPage) -> None:
    page = await at_home(node, open_page, "hq", TUESDAY, permissions=["clipboard-read", "clipboard-write"])
    await page.evaluate(f"navigator.share = null; location.hash = '#/week?space=hq&seat=A2&date={TUESDAY}'")
    await page.get_by_role("button", name="Share").click()
    await expect(page.locator(".toast.ok", has_text="Link copied.")).to_be_visible()
    other = await open_page(await page.evaluate("navigator.clipboard.readText()"))
    await expect(other.get_by_role("heading", level=1)).to_contain_text("Desk A2")


async def test_colours_of_ones_own(node: Node, open_page: OpenPage) -> None:
    """Neither grounds nor shadows are drawn then: free cells have an outline, and what is chosen differs from them."""
    page = await at_home(node, open_page, "hq", TUESDAY, forced_colors="active")
    free = cell(page, "Desk A1, 10:00")
    await expect(free).to_have_css("border-top-style", "solid")
    ground = "(cell) => getComputedStyle(cell).backgroundColor"
    before = await free.evaluate(ground)
    await free.click()
    await expect(free).to_have_attribute("aria-selected", "true")
    assert await free.evaluate(ground) != before


async def test_text_at_400_percent(node: Node, open_page: OpenPage) -> None:
    """A window of 1280 × 1024 has 320 × 256 then: header, tabs and bar leave room for the cell that one is at."""
    page = await at_home(node, open_page, "hq", TUESDAY)
    await page.set_viewport_size({"width": 320, "height": 256})
    await assert_no_sideways_scroll(page)
    chosen = tile(page, "B1")
    await chosen.click()
    await expect(bar(page)).to_be_visible()
    seen = await chosen.evaluate(
        """(cell) => {
            const { left, top, width, height } = cell.getBoundingClientRect();
            return cell.contains(document.elementFromPoint(left + width / 2, top + height / 2));
        }"""
    )
    assert seen, "something lies over it"
    covered = await page.evaluate(
        "[...document.querySelectorAll('.top, #nav, .book-bar')].filter((each) => ['fixed', 'sticky']"
        ".includes(getComputedStyle(each).position)).reduce((sum, each) => sum + each.offsetHeight, 0)"
    )
    assert covered <= 256 / 2


@pytest.mark.parametrize("device", [pytest.param("desktop", marks=pytest.mark.nightly), "phone"])
async def test_a_week_of_a_seat(node: Node, open_page: OpenPage, device: str) -> None:
    """When it is free on seven days, as it is now; a free hour leads to its day with the choice made."""
    bob = await node.user("bob")
    await booked(node, bob, "A2", TUESDAY, 10)
    page = await at_home(node, open_page, "hq", TUESDAY, device=device)
    await (tile(page, "A2") if device == "phone" else cell(page, "Desk A2, 10:00", "taken")).click()
    await bar(page).get_by_role("link", name="Weekly availability").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text("Desk A2: Tue 24 Nov – Mon 30 Nov")
    await expect(page.get_by_role("img", name="Tue 24 Nov, 10:00, taken")).to_be_visible()
    await expect(page.get_by_role("row")).to_have_count(15)
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await booked(node, bob, "A2", "2026-11-26", 12)
    await expect(page.get_by_role("img", name="Thu 26 Nov, 12:00, taken")).to_be_visible()
    await page.get_by_role("link", name="Thu 26 Nov, 13:00, free").click()
    await expect(bar(page)).to_contain_text("Desk A2 · 13:00–14:00")
    await expect(stage(page)).to_have_attribute("data-day", "hq 2026-11-26")


async def test_what_a_dialog_is_for_is_in_sight(node: Node, open_page: OpenPage) -> None:
    """However long it is: another place for a booking, on a phone."""
    booking = await booked(node, await node.user("alice"), "A1", TUESDAY, 10)
    page = await own_screen(node, open_page, "mine", device="phone")
    await page.locator(f"[data-booking='{booking['id']}'] [data-act=move]").click()
    dialog = page.get_by_role("dialog")
    await expect(dialog.get_by_role("radio", name="10:00")).to_be_checked()
    await expect(dialog.get_by_role("button", name="Move", exact=True)).to_be_in_viewport(ratio=1)


async def test_tabs_of_a_phone(node: Node, open_page: OpenPage) -> None:
    """All of them are seen at once under the thumb, with icons. A visitor has none, and a member no Cluster."""
    await node.register("alice")
    room = {"kind": "room", "capacity": 4}
    assert (await node.patch("/api/v1/admin/spaces/hq/seats/B1", room, await node.admin())).ok
    page = await at_home(node, open_page, "hq", TUESDAY, device="phone")
    await expect(page.locator("#nav")).to_be_hidden()
    await log_in(page, "alice", PASSWORD)
    tabs = page.locator("#nav a:visible")
    await expect(tabs).to_have_text(["Book", "Rooms", "My bookings", "History"])
    for tab in await tabs.all():
        box = await tab.bounding_box()
        assert box is not None
        assert 0 <= box["x"] <= box["x"] + box["width"] <= 360
        assert box["y"] > 740 - 60
        await expect(tab.locator("svg")).to_be_visible()
    await page.locator("#account").click()
    await expect(page.locator("#logout")).to_be_visible()
    await expect(page.get_by_role("link", name="Cluster", include_hidden=True)).to_have_count(0)
    node.replica.cluster = "demo"
    await page.reload()
    await expect(tabs).to_have_count(4)
    await page.set_viewport_size({"width": 1280, "height": 800})
    await page.locator("#account").click()
    await expect(page.locator("#tools").get_by_role("link", name="Cluster")).to_be_visible()
    await expect(page.locator("#nav [data-view=cluster]")).to_have_count(0)
    manifest = await (await node.get("/manifest.json")).json()
    assert manifest["start_url"] == "/#/book"
    await expect(page.locator("link[rel=manifest]")).to_have_count(1)


async def test_a_long_name_is_whole_and_paper_has_the_date(node: Node, open_page: OpenPage) -> None:
    """The date as a British browser writes it."""
    seat = {"id": "S1", "label": "Standing desk by the north window"}
    await called(node, await node.admin(), "/api/v1/admin/spaces", {**LARGE, "seats": [seat]})
    page = await at_home(node, open_page, "hall", TUESDAY)
    name = page.get_by_role("rowheader").get_by_text(seat["label"])
    await expect(name).to_be_visible()
    assert await name.evaluate("name => name.scrollWidth <= name.parentNode.clientWidth")
    await page.emulate_media(media="print")
    await expect(page.get_by_text("24 November 2026")).to_be_visible()


async def test_filters_are_folded_away_and_counted(node: Node, open_page: OpenPage) -> None:
    admin = await node.admin()
    for seat, attribute in (("A1", "window"), ("A2", "monitor")):
        assert (
            await node.patch(f"/api/v1/admin/spaces/hq/seats/{seat}", {"attributes": [attribute]}, admin)
        ).ok
    page = await at_home(node, open_page, "hq", TUESDAY, device="phone")
    fold, boxes = page.get_by_role("button", name="Filters"), page.get_by_role("checkbox")
    await expect(fold).to_have_attribute("aria-expanded", "false")
    await expect(boxes).to_have_count(0)
    await fold.click()
    for box in await boxes.all():
        await box.check()
    await fold.click()
    await expect(fold).to_have_text("Filters · 2")
    await page.get_by_role("button", name="Show all").click()
    await expect(tile(page, "A1")).to_be_visible()
    await expect(fold).to_have_text("Filters")
