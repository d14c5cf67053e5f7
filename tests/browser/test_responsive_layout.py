"""Browser tests of responsive and accessible layout: phones, large spaces, forced colours and 400 % zoom."""

from tests.api.conftest import PASSWORD, Node
from tests.browser.assertions import expect
from tests.browser.booking import bar, cell, start_chip, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, log_in, row_action
from tests.browser.support.navigation import open_book_as_visitor

SEATS = 300
SHOWN_AT_FIRST = 40
MAX_HEIGHT = 2_500
MAX_ELEMENTS = 700
MAX_TAP_MS = 50  # Milliseconds of CPU time.
LARGE = {
    "id": "hall",
    "name": "Exhibition hall",
    "timezone": "Europe/Moscow",
    "opens": "00:00",
    "closes": "24:00",
    "slot_minutes": 60,
    "seats": [{"id": f"S{number:03}"} for number in range(1, SEATS + 1)],
}


async def test_large_space_on_phone_lists_free_seats_first(node: Node, open_page: OpenPage) -> None:
    """Only the first 40 seats are listed. The others are reached through search or "Show more desks"."""
    await called(node, await node.admin(), "/api/v1/admin/spaces", LARGE)
    alice = await node.user("alice")
    body = {"space_id": "hall", "seat_id": "S001", "starts_at": f"{TUESDAY}T09:00:00+03:00"}
    await called(node, alice, "/api/v1/bookings", body)
    page = await open_book_as_visitor(node, open_page, "hall", TUESDAY, device="phone")
    rows = page.locator(".book-tile")
    await expect(rows.first).to_contain_text("S002")
    assert await page.evaluate("document.scrollingElement.scrollHeight") <= MAX_HEIGHT
    await assert_no_sideways_scroll(page)
    await start_chip(page, "10:00").check()
    await expect(rows.first).to_contain_text("S001")
    await page.get_by_role("button", name="Filters").tap()
    await page.get_by_label("Desk name").fill("s29")
    await expect(rows).to_have_count(10)
    await assert_accessible(page)
    await page.get_by_label("Desk name").fill("")
    await expect(rows).to_have_count(SHOWN_AT_FIRST)
    height = await page.evaluate("document.scrollingElement.scrollHeight")
    await rows.last.scroll_into_view_if_needed()
    assert await page.evaluate("document.scrollingElement.scrollHeight") == height, (
        "what one scrolls to moves away"
    )
    await page.get_by_role("button", name=f"Show more desks ({SEATS - SHOWN_AT_FIRST})").click()
    await expect(rows).to_have_count(2 * SHOWN_AT_FIRST)
    await expect(rows.nth(SHOWN_AT_FIRST)).to_be_focused()


async def test_tap_in_large_space_stays_within_cpu_budget(node: Node, open_page: OpenPage, speed) -> None:
    """Script, style and layout work is measured in thread CPU time, so other processes do not affect it. The best of three taps counts."""
    await called(node, await node.admin(), "/api/v1/admin/spaces", LARGE)
    page = await open_book_as_visitor(node, open_page, "hall", TUESDAY, device="phone", cold=True)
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
        await expect(bar(page)).to_contain_text(f"{seat} · 09:00")
        taps.append(await spent_ms() - before)
    print("taps:", taps)
    assert min(taps) <= speed.limit(MAX_TAP_MS)


async def test_cell_states_are_distinguishable_in_forced_colors_mode(node: Node, open_page: OpenPage) -> None:
    """Forced colours remove backgrounds and shadows, so free cells need a border and the selection needs a distinct colour."""
    page = await open_book_as_visitor(node, open_page, "hq", TUESDAY, forced_colors="active")
    free = cell(page, "Desk A1, 10:00")
    await expect(free).to_have_css("border-top-style", "solid")
    ground = "(cell) => getComputedStyle(cell).backgroundColor"
    before = await free.evaluate(ground)
    await free.click()
    await expect(free).to_have_attribute("aria-selected", "true")
    assert await free.evaluate(ground) != before


async def test_selected_desk_stays_visible_at_400_percent_zoom(node: Node, open_page: OpenPage) -> None:
    """At 400 % zoom, a 1280 × 1024 window is 320 × 256 CSS pixels. The header, tabs and booking bar must cover at most half of it."""
    page = await open_book_as_visitor(node, open_page, "hq", TUESDAY)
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


async def test_book_has_its_button_and_separate_start_times_at_200_percent_text(
    node: Node, open_page: OpenPage
) -> None:
    page = await open_book_as_visitor(
        node, open_page, "hq", TUESDAY, device="phone", language="ru", cold=True
    )
    devtools = await page.context.new_cdp_session(page)
    await devtools.send("Page.setFontSizes", {"fontSizes": {"standard": 32}})
    await page.reload()
    await expect(page.locator("html")).to_have_css("font-size", "32px")
    await expect(bar(page).locator(".main")).to_be_in_viewport(ratio=0.99)
    fits = "chips => chips.map(chip => chip.scrollWidth <= chip.clientWidth)"
    assert await page.locator(".time-starts span").evaluate_all(fits) == [True] * 14
    await assert_no_sideways_scroll(page)


async def test_long_dialog_keeps_main_button_in_viewport_on_phone(node: Node, open_page: OpenPage) -> None:
    booking = await booked(node, await node.user("alice"), "A1", TUESDAY, 10)
    page = await own_screen(node, open_page, "mine", device="phone")
    await row_action(page.locator(f"[data-booking='{booking['id']}']"), "move")
    dialog = page.get_by_role("dialog")
    await expect(dialog.get_by_role("radio", name="10:00")).to_be_checked()
    await expect(dialog.get_by_role("button", name="Move", exact=True)).to_be_in_viewport(ratio=1)


async def test_phone_tabs_fit_in_bottom_bar(node: Node, open_page: OpenPage) -> None:
    """All tabs are visible at once and have icons. Anonymous visitors see no tabs, and members see Cluster only in the demo."""
    await node.register("alice")
    room = {"kind": "room", "capacity": 4}
    assert (await node.patch("/api/v1/admin/spaces/hq/seats/B1", room, await node.admin())).ok
    page = await open_book_as_visitor(node, open_page, "hq", TUESDAY, device="phone")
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
    await expect(tabs).to_have_text(["Book", "Rooms", "My bookings", "History", "Cluster"])
    manifest = await (await node.get("/manifest.json")).json()
    assert manifest["start_url"] == "/#/book"
    await expect(page.locator("link[rel=manifest]")).to_have_count(1)


async def test_long_seat_name_is_not_clipped(node: Node, open_page: OpenPage) -> None:
    seat = {"id": "S1", "label": "Standing desk by the north window"}
    await called(node, await node.admin(), "/api/v1/admin/spaces", {**LARGE, "seats": [seat]})
    page = await open_book_as_visitor(node, open_page, "hall", TUESDAY)
    name = page.get_by_role("rowheader").get_by_text(seat["label"])
    await expect(name).to_be_visible()
    assert await name.evaluate("name => name.scrollWidth <= name.parentNode.clientWidth")


async def test_filters_start_collapsed_and_show_active_count(node: Node, open_page: OpenPage) -> None:
    admin = await node.admin()
    for seat, attribute in (("A1", "window"), ("A2", "monitor")):
        assert (
            await node.patch(f"/api/v1/admin/spaces/hq/seats/{seat}", {"attributes": [attribute]}, admin)
        ).ok
    page = await open_book_as_visitor(node, open_page, "hq", TUESDAY, device="phone")
    fold, boxes = page.get_by_role("button", name="Filters"), page.get_by_role("checkbox")
    await expect(fold).to_have_attribute("aria-expanded", "false")
    await expect(boxes).to_have_count(0)
    await fold.click()
    for box in await boxes.all():
        await box.check()
    await fold.click()
    await expect(fold).to_have_text("Filters 2")
    await page.get_by_role("button", name="Show all").click()
    await expect(tile(page, "A1")).to_be_visible()
    await expect(fold).to_have_text("Filters")
