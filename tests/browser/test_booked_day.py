"""Browser tests of same-day actions (book now, extend, leave early) and of slots blocked by a user's booking limits.

The node's clock is frozen at 15:00 on Sunday, Moscow time, until a test advances it.
"""

from typing import Any

import pytest
import pytest_asyncio

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.booking import bar, cell, expect_hours, set_hours, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, SUNDAY, TUESDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, row_action

HQ = "/api/v1/admin/spaces/hq"


@pytest_asyncio.fixture(loop_scope="session")
async def alice(node: Node) -> str:
    return await node.user("alice")


async def set_policy(node: Node, **policy: Any) -> None:
    assert (await node.patch(HQ, {"policy": policy}, await node.admin())).status == 200


@pytest.mark.usefixtures("furnished")
async def test_user_books_desk_starting_now_extends_booking_and_ends_it_early(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    await called(node, await node.admin(), f"{HQ}/checkin", {"grace_minutes": 15})
    bob = await node.user("bob")
    next_booking = await booked(node, bob, "A1", SUNDAY, 19)
    await called(node, bob, "/api/v1/bookings", {
        "space_id": "hq", "seat_id": "A2", "starts_at": f"{SUNDAY}T15:00:00+03:00", "here": True,
    })  # fmt: skip
    node.replica.advance(12 * 60)
    page = await own_screen(node, open_page, "book")
    heads = ["Desk", "Now", *(f"{hour}:00" for hour in range(16, 22))]
    await expect(page.get_by_role("columnheader")).to_have_text(heads)
    await expect(cell(page, "Desk A2, Now", "taken")).to_be_visible()
    await cell(page, "Desk A1, Now").click()
    await bar(page).get_by_role("button", name="Sit here now").click()
    await expect(bar(page)).to_contain_text("Booked: Desk A1 · 15:00–16:00")
    await expect(bar(page)).to_contain_text("You’re checked in")

    await page.locator("#nav [data-view=mine]").click()
    row = page.locator("[data-booking]")
    await expect(row).to_contain_text("checked in")
    # Leaving early would not free any slot.
    await expect(row.locator("[data-act=leaveEarly]")).to_have_count(0)
    await row_action(row, "extend")
    dialog = page.get_by_role("dialog")
    # Bob's booking starts at 19:00.
    await expect(dialog.locator("[name=slots] option")).to_have_text(["1 h", "2 h", "3 h"])
    await dialog.get_by_role("radio", name="3 h").check()
    await expect(dialog).to_contain_text("Desk A1 · 15:00–19:00")
    await assert_accessible(page)
    await dialog.get_by_role("button", name="Extend").click()
    await expect(row).to_contain_text("15:00–19:00")
    await expect(row).to_contain_text("checked in")
    await row.locator("[data-act=menu]").click()
    await expect(row.get_by_role("button", name="Taken from 19:00")).to_be_disabled()
    await expect(row.get_by_role("button", name="Extend")).to_have_count(0)
    await page.keyboard.press("Escape")
    await called(node, bob, f"/api/v1/bookings/{next_booking['id']}/cancel", {})
    await row.locator("[data-act=menu]").click()
    await expect(row.get_by_role("button", name="Extend")).to_be_enabled()
    await page.keyboard.press("Escape")
    await row.locator("[data-act=leaveEarly]").click()
    await expect(dialog).to_contain_text("will end at 16:00")
    await dialog.get_by_role("button", name="Leave early").click()
    await expect(row).to_contain_text("15:00–16:00")
    (booking,) = (await (await node.get("/api/v1/bookings", alice)).json())["items"]
    assert (booking["status"], booking["ends_at"][11:16]) == ("confirmed", "16:00")


async def test_leave_early_names_the_end_of_the_slot_after_a_move_during_it(coworking) -> None:
    node = coworking.node
    booking = await coworking.book("bella", "A1", 12, slots=4)
    day = booking["starts_at"][:10]
    outage = {"starts_at": f"{day}T13:00:00+03:00", "ends_at": f"{day}T13:30:00+03:00"}
    assert (await node.patch(f"{HQ}/seats/A2", {"outages": [outage]}, await node.admin())).status == 200
    await coworking.arrive(booking)
    await coworking.at("13:40")
    await called(node, await node.admin(), f"/api/v1/bookings/{booking['id']}/move", {"seat_id": "A2"})
    page = await coworking.screen("bella", "mine")
    await page.locator("[data-act=leaveEarly]").click()
    await expect(page.get_by_role("dialog")).to_contain_text("will end at 14:00")


@pytest.mark.parametrize(("closes", "ends", "offers"), [(22, 21, 1), (22, 22, 0), (24, 24, 0)])
@pytest.mark.usefixtures("furnished")
async def test_extend_is_not_offered_at_closing_time(
    node: Node, open_page: OpenPage, alice: str, closes: int, ends: int, offers: int
) -> None:
    hours = {"first": SUNDAY, "opens": "08:00", "closes": f"{closes}:00"}
    await called(node, await node.admin(), f"{HQ}/days", hours)
    await booked(node, alice, "A1", SUNDAY, 16, ends - 16)
    node.replica.advance(70 * 60)
    page = await own_screen(node, open_page, "mine")
    await expect(page.locator("[data-act=leaveEarly]")).to_be_visible()
    await expect(page.locator("[data-act=extend]")).to_have_count(offers)


@pytest.mark.usefixtures("furnished")
async def test_begun_booking_is_in_progress_everywhere_and_asks_before_it_is_cancelled(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    await booked(node, alice, "A1", SUNDAY, 16, 2)
    node.replica.advance(70 * 60)
    page = await own_screen(node, open_page, "history")
    await expect(page.locator("[data-booking]")).to_contain_text("in progress")
    await page.locator("#nav [data-view=mine]").click()
    row = page.locator(".mine [data-booking]")
    dialog = page.get_by_role("dialog")
    await row_action(row, "cancel")
    await expect(dialog).to_contain_text("You may not be able to get it back.")
    await dialog.get_by_role("button", name="Keep the booking").click()
    await page.reload()
    await expect(row).to_contain_text("in progress")
    await row_action(row, "cancel")
    await dialog.get_by_role("button", name="Cancel booking").click()
    await expect(page.locator(".toast p")).to_have_text("Cancelled: Desk A1, 22 Nov, 16:00–18:00.")
    await expect(row).to_have_count(0)


async def test_booking_limits_are_shown_before_submitting(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    """The page applies the minimum notice, daily quota and one-desk rule. It offers the remaining time and shows the check-in deadline."""
    await called(node, await node.admin(), f"{HQ}/checkin", {"grace_minutes": 15})
    await set_policy(node, notice_minutes=90, daily_minutes=240, one_seat_at_a_time=True)
    await booked(node, alice, "A1", SUNDAY, 20)
    page = await own_screen(node, open_page, "book")
    await expect_hours(page, "17:00", "18:00")
    book = bar(page).get_by_role("button", name="Book", exact=True)
    await cell(page, "Desk A2, 16:00", "not available to you").click()
    await expect(bar(page)).to_contain_text("before the start")
    await expect(book).to_be_disabled()
    await assert_accessible(page)
    await cell(page, "Desk A3, 20:00", "not available to you").click()
    await expect(book).to_be_disabled()
    await bar(page).get_by_role("button", name="Move here").click()
    await expect(bar(page)).to_contain_text("Moved: Desk A3 · 20:00–21:00")

    await booked(node, alice, "A1", MONDAY, 8, 3)
    await page.evaluate(f"location.hash = '#/book?date={MONDAY}&hours=12:00-14:00'")
    await expect(page.locator("[name=slots] option")).to_have_text(["1 h"])
    await expect(bar(page)).to_contain_text("up to 1\u00a0h")
    await expect(book).to_be_disabled()
    await set_hours(page, "12:00", "13:00")
    await book.click()
    await expect(bar(page)).to_contain_text("Check in by 12:15")
    # The daily quota is used up.
    await expect(page.locator("[role=gridcell][data-state=free]")).to_have_count(0)


async def test_preselected_hours_are_the_users_usual_hours_or_else_one_hour(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    await booked(node, await node.user("bob"), "A1", TUESDAY, 8, 4)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}", device="phone")
    await expect_hours(page, "09:00", "10:00")
    await booked(node, alice, "A2", MONDAY, 10, 7)
    await booked(node, alice, "B1", "2026-11-25", 10, 7)
    await booked(node, alice, "B1", "2026-11-26", 10, 7)
    await page.reload()
    await expect_hours(page, "10:00", "17:00")
    await expect(tile(page, "A1")).to_contain_text("free 12:00–17:00")
    await tile(page, "A1").tap()
    await expect(bar(page)).to_contain_text("Desk B1 · 10:00–17:00")
    await set_hours(page, "12:00", "17:00")
    await bar(page).locator(".main").tap()
    await expect(bar(page)).to_contain_text("Booked: Desk A1 · 12:00–17:00")
