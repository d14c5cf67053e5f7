"""Browser tests that type dates and numbers key by key, because `fill` sets a whole value at once and hides faults."""

import pytest
from playwright.async_api import Locator, Page

from tests.api.conftest import Node
from tests.api.support.accounts import id_of
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.booking import bar, open_day, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, called, own_screen
from tests.browser.pages import NEXT_PAINT, row_action
from tests.browser.support.dialogs import dialog, expect_no_dialog, submit_dialog
from tests.browser.support.navigation import open_view

UNREADABLE = "Введите число без разделителя тысяч. После запятой может быть одна или две цифры."


async def type_keys(field: Locator, keys: str) -> None:
    """Type from the start of a field, and let the page draw after each key."""
    await field.blur()
    await field.focus()
    for key in keys:
        await field.page.keyboard.press(key)
        await field.page.evaluate(NEXT_PAINT)


async def type_date(field: Locator, date: str) -> None:
    """Type an ISO date in the order of the browser's own language, which a bare input reveals."""
    probe = await field.evaluate_handle(
        "(field) => field.parentNode.appendChild(Object.assign(document.createElement('input'), {type: 'date'}))"
    )
    await probe.evaluate(
        "(probe) => { probe.onchange = probe.oninput = (e) => e.stopPropagation(); probe.focus(); }"
    )
    await field.page.keyboard.type("01022003")
    is_month_first = await probe.evaluate("(probe) => (probe.remove(), probe.value === '2003-01-02')")
    year, month, day = date.split("-")
    await type_keys(field, (month + day if is_month_first else day + month) + year)


async def type_number(field: Locator, text: str) -> str:
    """Replace a field's text, and return the reason for which the field refuses it, if any."""
    await field.clear()
    await field.press_sequentially(text)
    reason: str = await field.evaluate("(field) => field.validationMessage")
    return reason


async def expect_picked(scope: Locator, date: str) -> None:
    await expect(scope.locator(".date-other input")).to_have_value(date)
    await expect(scope.locator(".date-strip :checked")).to_have_value(date)


async def promoted_screen(node: Node, open_page: OpenPage, route: str, **options: str) -> Page:
    """Open a route as Alice, who is an administrator in an office with rooms."""
    office = await RoomOffice().open(node)
    await called(node, office.admin, f"/api/v1/admin/users/{office.alice_id}/promote")
    await booked(node, office.alice, "A1", MONDAY, 10)
    return await own_screen(node, open_page, route, **options)


async def test_typed_date_is_shown_in_book_rooms_front_desk_and_move(node: Node, open_page: OpenPage) -> None:
    page = await promoted_screen(node, open_page, "history")
    for route in ("book", "rooms", "desk"):
        await open_view(page, f"{route}?space=hq&date={MONDAY}")
        await expect_picked(page.locator("main"), MONDAY)
        await type_date(page.locator(".date-other input"), "2027-02-15")
        await expect_picked(page.locator("main"), "2027-02-15")
    await open_view(page, "mine")
    await row_action(page.locator("[data-booking]"), "move")
    await type_date(dialog(page).locator(".date-other input"), "2027-02-15")
    await expect_picked(dialog(page), "2027-02-15")


async def test_typed_date_counts_within_the_horizon_and_is_refused_beyond_it(
    node: Node, open_page: OpenPage
) -> None:
    await node.user()
    await expect_ok(await node.patch(HQ, {"policy": {"horizon_days": 30}}, await node.admin()))
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}")
    main, field = page.locator("main"), page.locator(".date-other input")
    await expect_picked(main, MONDAY)
    await type_date(field, "2026-12-15")
    await expect_picked(main, "2026-12-15")
    await type_date(field, "2026-12-28")  # Its first digits form 2 December, which is within the range.
    await page.keyboard.press("Enter")
    await expect(page.locator(".toast.bad")).to_contain_text("Enter a date from 22 Nov 2026 to 22 Dec 2026.")
    await expect_picked(main, "2026-12-15")


async def press_once(button: Locator) -> None:
    """Click with the mouse, without the wait for an enabled button that `Locator.click` adds."""
    box = await button.bounding_box()
    assert box is not None
    await button.page.mouse.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)


@pytest.mark.parametrize("date", ["27-02-15", "2027-06-15", "2027-02-31", "-12-15"])
async def test_book_after_a_refused_date_books_nothing(node: Node, open_page: OpenPage, date: str) -> None:
    await node.user()
    await expect_ok(await node.patch(HQ, {"policy": {"horizon_days": 150}}, await node.admin()))
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}")
    field, book = page.locator(".date-other input"), bar(page).locator("button.main")
    await expect(book).to_be_enabled()
    sent: list[str] = []
    page.on("request", lambda request: sent.append(f"{request.method} {request.url}"))
    await type_date(field, date)
    if date.startswith("-"):
        await page.keyboard.press("Backspace")  # The year is missing.
    await expect(bar(page)).to_contain_text("23 Nov")
    await expect(book).to_be_enabled()
    await press_once(book)
    await expect(page.locator(".toast.bad")).to_contain_text("Enter a date from 22 Nov 2026")
    await expect_picked(page.locator("main"), MONDAY)
    await expect(book).to_be_enabled()
    assert [line for line in sent if line.startswith("POST") and line.endswith("/bookings")] == []


async def open_date_field(node: Node, open_page: OpenPage) -> tuple[Locator, Locator]:
    """Open Monday's booking screen, and return its date field and its Book button."""
    await node.user()
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}")
    book = bar(page).locator("button.main")
    await expect(book).to_be_enabled()
    return page.locator(".date-other input"), book


async def test_long_press_after_a_refused_date_books_nothing(node: Node, open_page: OpenPage) -> None:
    field, book = await open_date_field(node, open_page)
    page = field.page
    await type_date(field, "27-02-15")
    await expect(book).to_be_enabled()
    await book.evaluate("(book) => book.parentNode.addEventListener('click', () => (window.hit = true))")
    await book.hover()
    await page.mouse.down()
    await expect(page.locator(".toast.bad")).to_contain_text("Enter a date from")
    await expect(book).to_be_enabled()
    await page.mouse.up()
    assert await page.evaluate("window.hit") is None
    await press_once(book)
    await expect(bar(page)).to_have_attribute("data-mode", "done")


async def test_book_works_at_once_after_the_date_is_cleared(node: Node, open_page: OpenPage) -> None:
    field, book = await open_date_field(node, open_page)
    await field.fill("")
    await press_once(book)
    await expect(bar(field.page)).to_have_attribute("data-mode", "done")


async def test_typed_date_counts_without_a_change_event(node: Node, open_page: OpenPage) -> None:
    """WebKit fires only "input" while a date is typed."""
    field, _ = await open_date_field(node, open_page)
    await field.page.evaluate("addEventListener('change', (event) => event.stopPropagation(), true)")
    await type_date(field, "2026-12-15")
    await field.press("Enter")
    await expect_picked(field.page.locator("main"), "2026-12-15")


async def test_impossible_date_is_refused_by_filter_and_export(node: Node, open_page: OpenPage) -> None:
    page = await promoted_screen(node, open_page, "history")
    await page.locator(".history-filters summary").click()
    await type_date(page.locator("[name=from]"), "2026-04-31")
    await page.keyboard.press("Enter")
    await expect(page.locator(".toast.bad")).to_contain_text("Enter a date from")
    await open_view(page, "admin/tables")
    first = page.locator("main [type=date]").first
    await type_date(first, "2026-04-31")
    await page.locator("main .table-report button.main").click()
    await expect(first).to_be_focused()


async def test_refused_end_of_a_repeat_outlasts_a_redraw(node: Node, open_page: OpenPage) -> None:
    await node.user()
    page = await own_screen(node, open_page, "mine", device="phone")
    await open_day(page, "hq", MONDAY)
    await tile(page, "A1").click()
    await page.get_by_text("More options").click()
    await page.get_by_role("button", name="Repeat").click()
    until = bar(page).get_by_label("Every week until")
    await type_date(until, "2027-02-31")
    await tile(page, "A2").click()
    await expect(bar(page)).to_contain_text("A2")
    await expect(until).to_have_value("")


async def test_end_of_a_repeat_can_be_typed(node: Node, open_page: OpenPage) -> None:
    await node.user()
    page = await own_screen(node, open_page, "mine", device="phone")
    await open_day(page, "hq", MONDAY)
    await tile(page, "A1").click()
    await page.get_by_text("More options").click()
    await page.get_by_role("button", name="Repeat").click()
    until = bar(page).get_by_label("Every week until")
    await type_date(until, "2026-12-14")
    await expect(until).to_have_value("2026-12-14")
    async with page.expect_request(lambda request: "UNTIL=20261214" in (request.post_data or "")):
        await bar(page).locator("button.main").click()


async def test_correcting_the_first_day_of_an_absence_keeps_its_last_day(
    node: Node, open_page: OpenPage
) -> None:
    # The page offers days off to the holder of a fixed desk.
    fixed = {"seat_id": "A1", "user_id": await id_of(node, await node.user()), "from": MONDAY}
    await called(node, await node.admin(), "/api/v1/spaces/hq/assignments", fixed)
    page = await own_screen(node, open_page, "mine")
    await page.get_by_role("button", name="Days off").click()
    first, last = (dialog(page).locator(f"[name={name}]") for name in ("first", "last"))
    await type_date(first, "2026-12-28")
    await expect(last).to_have_value("2026-12-28")
    await type_date(last, "2027-01-05")
    await type_date(first, "2027-01-02")
    await type_date(first, "2026-12-29")  # On the way, the field holds 29 December 2027.
    await expect(first).to_have_value("2026-12-29")
    await expect(last).to_have_value("2027-01-05")


async def test_filters_wait_for_the_whole_year(node: Node, open_page: OpenPage) -> None:
    page = await promoted_screen(node, open_page, "history")
    urls: list[str] = []
    page.on("request", lambda request: urls.append(request.url))
    await page.locator(".history-filters summary").click()
    async with page.expect_request(lambda request: "from=2026-11-15" in request.url):
        await type_date(page.locator("[name=from]"), "2026-11-15")
    await open_view(page, "admin/reports")
    async with page.expect_request(lambda request: "from=2026-10-15" in request.url):
        await type_date(page.locator("main [type=date]").first, "2026-10-15")
    assert [url for url in urls if "from=0" in url] == []


async def test_comma_is_decimal_in_an_amount_and_thousands_are_refused(
    node: Node, open_page: OpenPage
) -> None:
    page = await promoted_screen(node, open_page, "desk/passes", language="ru")
    await page.get_by_role("button", name="Начислить").click()
    await dialog(page).locator("[name=who]").fill("bob")
    await dialog(page).locator("[name=unit]").select_option("desk_hour")
    amount = dialog(page).locator("[name=amount]")
    for text in ("1,000", "1.000", "12.500", "1,000.5", "1,5,5", "1 5", "5ч", "."):
        assert (await type_number(amount, text)).replace("\xa0", " ") == UNREADABLE, text
    assert "100000" in await type_number(amount, "100001")
    for text in ("1.5", "0.125", "1.25", "1,25", ",5", "1 000", "0,5"):
        assert await type_number(amount, text) == "", text
    await amount.press("ArrowUp")
    await expect(amount).to_have_value("1.5")
    await type_number(amount, "1,5")
    async with page.expect_response(lambda response: response.request.method == "POST") as sent:
        await submit_dialog(page)
    assert (await sent.value).request.post_data_json["amount"] == 1.5
    await expect_no_dialog(page)


async def test_comma_is_decimal_in_a_rule_and_refused_in_a_whole_number(
    node: Node, open_page: OpenPage
) -> None:
    page = await promoted_screen(node, open_page, "admin/space?id=hq&tab=rules")
    rule = page.locator("[data-rule=weekly_minutes]").first
    await rule.get_by_role("switch").check()
    await rule.locator("select").select_option("hours")
    hours = rule.locator("[name=weekly_minutes]")
    assert "thousands separator" in await type_number(hours, "1,000")
    assert await type_number(hours, "12,5") == ""
    async with page.expect_response(lambda response: response.request.method == "PATCH") as sent:
        await hours.press("Enter")
    assert (await sent.value).request.post_data_json["policy"]["weekly_minutes"] == 750
    await expect(page.locator(".admin-unsaved").first).to_be_empty()

    await open_view(page, "admin/registration")
    await page.locator("main .admin-more summary").click()
    assert await type_number(page.locator("[inputmode=numeric]").first, "1,5") == "Enter a whole number."
