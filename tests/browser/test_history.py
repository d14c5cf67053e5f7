"""Browser tests of the booking history: filters, pagination, change details, receipts, CSV export and calendar links."""

import asyncio
import csv
import io
from urllib.parse import urlsplit

import pytest
import pytest_asyncio
from playwright.async_api import Page

from deskraft.statemachine.booking.policies import DAY_MS
from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, SUNDAY, TUESDAY, booked, called, own_screen, place
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll


@pytest_asyncio.fixture(loop_scope="session")
async def alice(node: Node) -> str:
    """Register Alice, the user who views the page, and return her token."""
    return await node.user("alice")


async def downloaded(page: Page, name: str) -> str:
    """Click the named button and return the text of the downloaded file."""
    async with page.expect_download() as coming:
        await page.get_by_role("button", name=name).click()
    path = await (await coming.value).path()
    return (await asyncio.to_thread(path.read_bytes)).decode()


async def test_history_row_shows_actor_action_and_reason(node: Node, open_page: OpenPage, alice: str) -> None:
    """Alice moves a booking and an administrator cancels it with a reason. In the demo, the receipt's digest matches the API's."""
    admin = await node.admin()
    booking = await booked(node, alice, "A1", MONDAY, 10)
    await called(node, alice, f"/api/v1/bookings/{booking['id']}/move", {"seat_id": "A2"})
    gone = await called(node, admin, f"/api/v1/bookings/{booking['id']}/cancel", {"reason": "a burst pipe"})
    page = await own_screen(node, open_page, "history")
    shown = page.locator(f'[data-booking="{booking["id"]}"]')
    await expect(shown).to_contain_text("cancelled")
    await shown.locator("summary").focus()
    await page.keyboard.press("Enter")
    steps = shown.locator(".steps li")
    await expect(steps).to_contain_text(["Booked", "Moved", "Cancelled"])
    await expect(steps.nth(1)).to_contain_text("you")
    await expect(steps.nth(1)).to_contain_text("Desk A1, 23 Nov 2026, 10:00–11:00 → Desk A2")
    await expect(steps.nth(2)).to_contain_text("staff")
    await expect(steps.nth(2)).to_contain_text("Reason: a burst pipe")
    # Receipts are shown only to administrators and in the demo.
    await expect(shown.locator(".receipt")).to_have_count(0)
    node.replica.cluster = "demo"
    await page.reload()
    await shown.locator("summary").click()
    await expect(shown.locator(".receipt")).to_have_text("Log entry", use_inner_text=True)
    await shown.locator(".receipt summary").click()
    await expect(shown.locator(".receipt")).to_contain_text(gone["revision"], use_inner_text=True)
    await shown.get_by_role("button", name="Compare nodes").click()
    index = gone["revision"].partition(".")[0]
    receipt = await (await node.get(f"/api/v1/cluster/receipts/{index}")).json()
    await expect(shown.locator(".receipt")).to_contain_text("Digests match: 1 of 1")
    await expect(shown.locator(".digests")).to_contain_text(receipt["digest"])
    await assert_accessible(page)


async def test_history_is_paginated_and_filters_survive_reload(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    """The status, space and date filters are stored in the URL. "Show more" works by keyboard, and new bookings appear live."""
    for hour in range(8, 22):
        for day in (MONDAY, TUESDAY):
            await booked(node, alice, "A1", day, hour)
    berlin = {"space_id": "berlin", "seat_id": "D1", "starts_at": f"{MONDAY}T10:00:00+01:00"}
    there = await called(node, alice, "/api/v1/bookings", berlin)
    await called(node, alice, f"/api/v1/bookings/{there['id']}/cancel")
    page = await own_screen(node, open_page, "history", language="ru", device="phone")
    rows = page.locator("details[data-booking]")
    await expect(rows).to_have_count(25)
    await assert_no_sideways_scroll(page)
    await page.get_by_role("button", name="Показать ещё").focus()
    await page.keyboard.press("Enter")
    await expect(rows).to_have_count(29)
    await expect(rows.nth(25).locator("summary")).to_be_focused()
    await page.get_by_text("Фильтры").click()
    await page.get_by_label("Статус").select_option("cancelled")
    await expect(rows).to_have_count(1)
    await expect(rows).to_contain_text("Берлин, UTC+1")
    await page.get_by_label("Статус").select_option("")
    await page.get_by_label("С", exact=True).fill(TUESDAY)
    await page.locator('select[name="space_id"]').select_option("hq")
    await expect(page.get_by_role("main")).to_contain_text("Показано 14 броней")
    await page.reload()
    await expect(page.get_by_role("main")).to_contain_text("Показано 14 броней")
    await expect(page.get_by_label("С", exact=True)).to_have_value(TUESDAY)
    await booked(node, alice, "A2", TUESDAY, 12)
    await expect(page.get_by_role("main")).to_contain_text("Показано 15 броней")
    await page.get_by_label("По", exact=True).fill(SUNDAY)
    await expect(page.get_by_role("main")).to_contain_text("ничего не найдено")


async def test_history_csv_export_applies_filters(node: Node, open_page: OpenPage, alice: str) -> None:
    """The delimiter is a comma (RFC 4180), or a semicolon for Russian spreadsheets. A name that looks like a formula is escaped."""
    admin = await node.admin()
    answer = await node.patch("/api/v1/admin/spaces/hq", {"name": '=cmd("x"); and, more'}, admin)
    assert answer.ok, await answer.text()
    first = await booked(node, alice, "A1", MONDAY, 10, 2)
    await booked(node, alice, "A2", TUESDAY, 10)
    page = await own_screen(node, open_page, "history")
    await page.get_by_text("Filters").click()
    await page.get_by_label("To", exact=True).fill(MONDAY)
    await expect(page.locator("details[data-booking]")).to_have_count(1)
    text = await downloaded(page, "Download CSV")
    assert text.startswith("\ufeffSpace,Seat,")
    (line,) = csv.DictReader(io.StringIO(text.removeprefix("\ufeff")))
    assert line["Space"] == "'" + '=cmd("x"); and, more'
    assert (line["Booking ID"], line["Start"], line["Status"]) == (
        first["id"],
        first["starts_at"],
        "confirmed",
    )
    await page.locator("#language").select_option("ru")
    text = await downloaded(page, "Скачать CSV")
    rows = list(csv.DictReader(io.StringIO(text.removeprefix("\ufeff")), delimiter=";"))
    assert [each["Статус"] for each in rows] == ["подтверждена"]


async def test_calendar_link_works_until_revoked(node: Node, open_page: OpenPage, alice: str) -> None:
    """A new link for the user's bookings replaces the old link. Deleting it leaves a seat's calendar link valid."""
    booking = await booked(node, alice, "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "history")
    await page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    await page.locator("summary", has_text="Calendar subscription").click()
    make = page.get_by_role("button", name="Create link")
    await make.click()
    field = page.get_by_label("My bookings", exact=True)
    first = await field.input_value()
    await page.get_by_role("button", name="Copy: My bookings").click()
    await expect(page.locator("#toasts")).to_contain_text("Copied")
    assert await page.evaluate("navigator.clipboard.readText()") == first
    assert booking["id"] in await (await node.get(urlsplit(first).path)).text()
    await make.click()
    await page.get_by_role("dialog").get_by_role("button", name="Create link").click()
    await expect(field).not_to_have_value(first)
    second = await field.input_value()
    assert [(await node.get(urlsplit(each).path)).status for each in (first, second)] == [404, 200]

    await page.locator("#calendar, .card").get_by_label("Bookings to show").select_option("hq")
    await expect(page.get_by_label("With names")).to_be_hidden()
    await page.locator("[name=seat]").select_option("A1")
    await make.click()
    of_seat = await page.get_by_label("Desk A1, Коворкинг", exact=True).input_value()
    text = await (await node.get(urlsplit(of_seat).path)).text()
    assert "Desk A1" in text and booking["id"] not in text
    await assert_accessible(page)
    await page.get_by_role("button", name="Delete link: My bookings").click()
    await page.get_by_role("dialog").get_by_role("button", name="Delete link").click()
    await expect(page.locator("[data-calendar]")).to_have_count(1)
    assert [(await node.get(urlsplit(each).path)).status for each in (second, of_seat)] == [404, 200]


async def test_history_request_is_retried_after_503_from_node_still_building_its_index(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    """The first attempt gets a 503, and the page retries the same URL, as it must behind a load balancer."""
    booking = await booked(node, alice, "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "history")
    shown = page.locator(f'[data-booking="{booking["id"]}"]')
    await expect(shown).to_be_visible()
    problem = {"type": "urn:deskraft:problem:unavailable", "title": "Unavailable", "status": 503}
    refused = asyncio.Event()
    await page.route(
        lambda url: "/history?" in url,
        lambda route: route.continue_() if refused.is_set() else route.fulfill(status=503, json=problem),
    )
    async with page.expect_response(lambda answer: answer.status == 503):
        await page.reload(wait_until="commit")
    refused.set()
    await expect(shown).to_be_visible()
    await page.unroute_all(behavior="ignoreErrors")


async def test_rows_are_sorted_by_date_across_pages(node: Node, open_page: OpenPage, alice: str) -> None:
    """The booking created first has the latest date and is on the API's second page."""
    latest = await booked(node, alice, "A1", TUESDAY, 10)
    hours = (12, 9, 15)
    made = {hour: await booked(node, alice, "A1", MONDAY, hour) for hour in hours}
    node.replica.clock_ms += 3 * DAY_MS
    page = await own_screen(node, open_page, "mine")
    await page.route(
        "**/history?*", lambda route: route.continue_(url=route.request.url.replace("limit=200", "limit=2"))
    )
    await page.evaluate("location.hash = '#/history'")
    rows = page.locator("details[data-booking]")
    await expect(rows).to_have_count(4)
    shown = await rows.evaluate_all("rows => rows.map((row) => row.dataset.booking)")
    assert shown == [latest["id"], made[15]["id"], made[12]["id"], made[9]["id"]]


async def test_history_opens_on_the_nearest_future_bookings_and_the_past(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    await booked(node, alice, "A1", SUNDAY, 18)
    await called(node, alice, "/api/v1/series", place("A2", MONDAY, 18) | {"rrule": "FREQ=DAILY;COUNT=36"})
    cancelled = await booked(node, alice, "A1", TUESDAY, 9)
    await called(node, alice, f"/api/v1/bookings/{cancelled['id']}/cancel")
    node.replica.clock_ms += DAY_MS
    page = await own_screen(node, open_page, "history", device="phone")
    rows = page.locator("[data-booking]:visible")
    await expect(rows).to_have_count(5)
    await expect(rows).to_contain_text(["cancelled", "24 Nov", "25 Nov", "23 Nov", "22 Nov"])
    await expect(rows.nth(3)).to_be_in_viewport()
    await expect(page.get_by_label("Status")).to_be_hidden()
    await page.get_by_role("button", name="Show more").tap()
    await expect(rows.nth(3)).to_contain_text("26 Nov")


async def test_each_show_more_extends_its_own_list(node: Node, open_page: OpenPage, alice: str) -> None:
    await called(node, alice, "/api/v1/series", place("A2", MONDAY, 18) | {"rrule": "FREQ=DAILY;COUNT=35"})
    node.replica.clock_ms += 30 * DAY_MS
    page = await own_screen(node, open_page, "history", device="phone")
    rows = page.locator("[data-booking]")
    more = page.get_by_role("button", name="Show more")
    await expect(rows).to_have_count(3 + 25)
    await more.first.tap()
    await expect(rows).to_have_count(5 + 25)
    await more.tap()
    await expect(rows).to_have_count(5 + 30)


@pytest.mark.parametrize(("left_at", "status"), [("10:00:10", "cancelled"), ("10:04:00", "ended early")])
async def test_history_tells_a_visit_from_a_cancellation(node, open_page, alice, left_at, status):
    booking = await booked(node, alice, "A1", MONDAY, 10, 4)
    node.replica.set_clock(f"{MONDAY}T{left_at}+03:00")
    await called(node, await node.admin(), f"/api/v1/bookings/{booking['id']}/free")
    page = await own_screen(node, open_page, "history", device="phone")
    await expect(page.locator(f'[data-booking="{booking["id"]}"] .chip')).to_contain_text(status)
