"""Browser tests of booking shortcuts: day parts, favourite seats, series moves, days off, seat switching and deputies."""

from typing import Any

import pytest
import pytest_asyncio
from playwright.async_api import Page

from tests.api.conftest import Node
from tests.api.support.accounts import id_of
from tests.browser.assertions import expect
from tests.browser.booking import bar, cell, close_ticket, repeat_until, set_hours, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen, place
from tests.browser.pages import (
    accept_dates,
    assert_accessible,
    assert_no_sideways_scroll,
    row_action,
    unfold_dates,
)
from tests.browser.support.offices import add_annex

HQ = "/api/v1/admin/spaces/hq"
WORDS = {
    "en": {
        "part": "Morning",
        "book": "Book",
        "star": "Favourite desk",
        "free": "free",
        "yours": "yours",
    },
    "ru": {
        "part": "Утро",
        "book": "Забронировать",
        "star": "Любимое место",
        "free": "свободно",
        "yours": "ваше",
    },
}


@pytest_asyncio.fixture(loop_scope="session")
async def alice(node: Node) -> str:
    """Register Alice, the user who views the page, and return her token."""
    return await node.user("alice")


def row(page: Page, booking: dict[str, Any]) -> Any:
    return page.locator(f'[data-booking="{booking["id"]}"]')


@pytest.mark.parametrize(
    ("language", "device"), [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]
)
async def test_desk_suggestion_for_part_of_day_prefers_favourite_seat(
    node: Node, open_page: OpenPage, alice: str, language: str, device: str
) -> None:
    words = WORDS[language]
    parts = [{"name": words["part"], "starts": "08:00", "ends": "12:00"}]
    assert (await node.patch(HQ, {"day_parts": parts}, await node.admin())).status == 200
    page = await own_screen(
        node, open_page, f"book?space=hq&date={TUESDAY}", language=language, device=device
    )
    await page.get_by_role("radio", name=words["part"]).click()
    await expect(bar(page)).to_contain_text("Desk A1 · 08:00–12:00")
    desk = tile(page, "B1") if device == "phone" else cell(page, "Desk B1, 08:00", words["free"])
    await desk.click()
    await page.locator(".book-extras summary").click()
    star = page.get_by_role("button", name=words["star"])
    await expect(star).to_have_attribute("aria-pressed", "false")
    await star.click()
    await expect(star).to_have_attribute("aria-pressed", "true")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await bar(page).locator(".main").press("Escape")
    await page.reload()
    await page.get_by_role("radio", name=words["part"]).click()
    await expect(bar(page)).to_contain_text("Desk B1 · 08:00–12:00")
    await bar(page).get_by_role("button", name=words["book"], exact=True).click()
    await close_ticket(page)
    mine = tile(page, "B1") if device == "phone" else cell(page, "Desk B1, 11:00", words["yours"])
    await expect(mine).to_have_attribute("data-state", "mine")


@pytest.mark.usefixtures("furnished")
async def test_series_has_the_chosen_weekdays(node: Node, open_page: OpenPage, alice: str) -> None:
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}", device="phone")
    await tile(page, "B1").tap()
    await repeat_until(page, "2026-12-01", "Thu")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await bar(page).get_by_role("button", name="Book", exact=True).tap()
    await accept_dates(page)
    days = ["Tuesday 24 November", "Thursday 26 November", "Tuesday 1 December"]
    await expect(bar(page).get_by_role("listitem")).to_contain_text(days)


async def test_full_space_offers_desks_in_other_spaces(node: Node, open_page: OpenPage, alice: str) -> None:
    await add_annex(node, slot_minutes=30)
    bob = await node.user("carol")
    for seat in ("A1", "A2", "A3", "B1"):
        await booked(node, bob, seat, TUESDAY, 8, 14)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}")
    await set_hours(page, "08:00", "09:00")
    await expect(bar(page)).to_contain_text("No desks are free at this time")
    await bar(page).get_by_role("button", name="Annex · 08:00–09:00").click()
    await bar(page).locator(".main").click()
    await expect(bar(page)).to_contain_text("Booked: Desk N1 · 08:00–09:00")


@pytest.mark.usefixtures("furnished")
async def test_later_series_dates_are_moved_together_and_cancelled_by_date_range(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    weekly = place("A1", MONDAY, 9) | {"rrule": "FREQ=DAILY;COUNT=3"}
    made = await called(node, alice, "/api/v1/series", weekly)
    first, second, third = (each["booking"] for each in made["items"])
    page = await own_screen(node, open_page, "mine")
    await row_action(row(page, first), "move")
    dialog = page.get_by_role("dialog")
    await dialog.locator("[name=move-seat]").select_option("A2")
    await dialog.get_by_role("button", name="Move", exact=True).click()
    await page.get_by_role("button", name="Later ones too (2)").click()
    await accept_dates(page)
    await unfold_dates(page)
    for each in (first, second, third):
        await expect(row(page, each)).to_contain_text("Desk A2")
    await page.get_by_role("button", name="Days off").click()
    await dialog.get_by_label("First day").fill(MONDAY)
    await dialog.get_by_label("Last day").fill(TUESDAY)
    await assert_accessible(page)
    await dialog.get_by_role("button", name="Cancel bookings").click()
    await expect(page.locator("[data-booking]")).to_have_count(1)
    await expect(row(page, third)).to_be_visible()


@pytest.mark.usefixtures("furnished")
async def test_booking_on_out_of_service_seat_moves_to_another_seat_with_one_click(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    admin, booking = await node.admin(), await booked(node, alice, "A1", MONDAY, 10)
    outage = {"starts_at": f"{MONDAY}T00:00:00+03:00", "ends_at": f"{TUESDAY}T00:00:00+03:00"}
    answer = await node.patch(HQ + "/seats/A1", {"outages": [outage]}, admin)
    token = (await answer.json(content_type=None))["affected"]["token"]
    change = {"outages": [outage], "affected_token": token, "if_affected": "keep"}
    assert (await node.patch(HQ + "/seats/A1", change, admin)).status == 200
    page = await own_screen(node, open_page, "mine")
    await expect(row(page, booking)).to_contain_text("This desk is out of service")
    await assert_accessible(page)
    await row(page, booking).get_by_role("button", name="Switch desk").click()
    await expect(row(page, booking)).to_contain_text("Desk A2")
    await expect(row(page, booking)).not_to_contain_text("out of service")


@pytest.mark.usefixtures("furnished")
async def test_user_with_delegated_access_books_and_cancels_for_colleague(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    """Alice and Bob make each other deputies, and Alice then acts for Bob on the page."""
    bob = await node.user("bob")
    assert (await node.put("/api/v1/me/deputies", {"logins": ["alice"]}, bob)).status == 204
    page = await own_screen(node, open_page, "account")
    card = page.locator("section.deputies")
    await expect(card).to_contain_text("You can book for: bob")
    await card.get_by_label("Username").fill("bob")
    await card.get_by_role("button", name="Add").click()
    await expect(card.get_by_role("button", name="Remove: bob")).to_be_visible()
    await assert_accessible(page)
    await page.goto(str(node.client.make_url(f"/#/book?space=hq&date={TUESDAY}")))
    await cell(page, "Desk A3, 10:00").click()
    await bar(page).get_by_label("Who it’s for").select_option("For bob")
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    await expect(page.locator(".ticket-fact").first).to_contain_text("For bob")
    await close_ticket(page)
    await expect(cell(page, "Desk A3, 10:00", "this person’s")).to_be_visible()
    bob_id = await id_of(node, bob)
    await page.goto(str(node.client.make_url("/#/mine")))
    await page.get_by_label("Whose bookings").select_option("bob")
    await expect(page.locator("[data-booking]")).to_contain_text("Desk A3")
    await page.locator("[data-booking]").get_by_role("button", name="Cancel").click()
    await expect(page.locator("[data-booking]")).to_have_count(0)
    states = [
        node.replica.state.bookings.by_id[each].status for each in node.replica.state.user_bookings(bob_id)
    ]
    assert states == ["cancelled"]


@pytest.mark.usefixtures("furnished")
async def test_deputy_books_a_series_for_the_colleague_and_not_for_herself(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    bob = await node.user("bob")
    assert (await node.put("/api/v1/me/deputies", {"logins": ["alice"]}, bob)).status == 204
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}")
    await cell(page, "Desk A3, 10:00").click()
    await bar(page).get_by_label("Who it’s for").select_option("For bob")
    await repeat_until(page, "2026-12-08")
    async with page.expect_response("**/api/v1/series"):
        await bar(page).get_by_role("button", name="Book", exact=True).click()
        await accept_dates(page)
    owners = [booking.user_id for booking in node.replica.state.bookings.by_id.values()]
    assert owners == [await id_of(node, bob)] * 3


async def test_recurring_booking_result_names_limit_that_prevented_a_date(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    assert (await node.patch(HQ, {"policy": {"weekly_minutes": 90}}, await node.admin())).status == 200
    # This booking uses most of the quota in the series' second week.
    await booked(node, alice, "A1", "2026-11-30", 10)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}")
    await cell(page, "Desk B1, 08:00").click()
    await repeat_until(page, "2026-12-08")
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    await expect(page.locator(".series-dates")).to_contain_text("You have 30\u00a0min left for that week.")
    await accept_dates(page)
    await expect(bar(page)).to_contain_text("You have 30\u00a0min left for that week. Next available start")
