"""Browser tests of moves and series in a space with passes, approval, a notice period or a cancellation deadline."""

import pytest

from tests.api.support.accounts import id_of
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar, repeat_until, set_hours, tile
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen, place
from tests.browser.pages import accept_dates, assert_accessible, row_action
from tests.browser.support.navigation import expect_move_without_undo
from tests.browser.support.offices import require_passes, set_policy

DAY_MINUTES = 24 * 60


async def move_to(page, date):
    await row_action(page.locator("[data-booking]"), "move")
    await page.get_by_label("Another date").fill(date)
    await page.get_by_role("dialog").get_by_role("button", name="Move", exact=True).tap()


async def test_move_past_the_deadline_asks_first_and_offers_no_undo(node, open_page):
    await booked(node, await node.user(), "A1", TUESDAY, 10)
    await set_policy(node, cancel_cutoff_minutes=DAY_MINUTES)
    page = await own_screen(node, open_page, "mine", device="phone")
    await move_to(page, MONDAY)
    question = page.get_by_role("dialog", name="This booking cannot be cancelled")
    await question.get_by_role("button", name="Move").tap()
    await expect_move_without_undo(page)


@pytest.mark.parametrize(
    ("date", "terms"),
    [(MONDAY, "Can be cancelled until it is approved"), ("2026-11-27", "23 Nov")],
)
async def test_requested_move_states_the_earlier_of_its_two_deadlines(node, open_page, date, terms):
    alice = await node.user()
    booking = await booked(node, alice, "A1", TUESDAY, 10)
    await set_policy(node, cancel_cutoff_minutes=DAY_MINUTES, approval_minutes=60)
    await called(
        node, alice, f"/api/v1/bookings/{booking['id']}/move", {"starts_at": f"{date}T10:00:00+03:00"}
    )
    page = await own_screen(node, open_page, "mine", device="phone")
    await expect(page.locator("[data-booking]")).to_contain_text(terms)


async def test_move_out_of_the_notice_period_offers_no_undo(node, open_page):
    await booked(node, await node.user(), "A1", MONDAY, 10)
    await set_policy(node, notice_minutes=DAY_MINUTES)
    page = await own_screen(node, open_page, "mine", device="phone")
    await move_to(page, TUESDAY)
    await expect_move_without_undo(page)


async def test_past_the_deadline_move_here_is_offered_only_for_all_booked_hours(node, open_page):
    await booked(node, await node.user(), "A1", MONDAY, 10, 2)
    await set_policy(node, cancel_cutoff_minutes=DAY_MINUTES)
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone")
    move_here = bar(page).get_by_role("button", name="Move here")
    await set_hours(page, "11:00", "13:00")
    await tile(page, "A2").tap()
    await expect(bar(page)).to_contain_text("You already have Desk A1")
    await expect(move_here).to_have_count(0)
    await set_hours(page, "10:00", "12:00")
    await move_here.tap()
    await page.get_by_role("dialog").get_by_role("button", name="Move").tap()
    await bar(page).get_by_role("button", name="Undo").tap()
    await expect(page.locator(".toast.ok")).to_contain_text("Desk A1")


@pytest.mark.parametrize("is_one_desk", [True, False])
async def test_move_offered_by_book_states_its_own_cost_and_its_terms(node, open_page, is_one_desk):
    admin, alice = await node.admin(), await node.user()
    await set_policy(
        node, passes_required=True, desks_by_hour=True, approval_minutes=60, one_seat_at_a_time=is_one_desk
    )
    grant = {"user_id": await id_of(node, alice), "unit": "desk_hour", "amount": 2}
    await called(node, admin, "/api/v1/admin/passes", grant)
    await booked(node, alice, "A1", TUESDAY, 10)
    page = await own_screen(
        node, open_page, f"book?space=hq&date={TUESDAY}&hours=10:00-13:00", device="phone"
    )
    offer = bar(page).locator(".book-move")
    await expect(offer).to_contain_text("Not enough passes: this costs 2 h of desk time")
    await expect(offer.get_by_role("button")).to_be_disabled()
    await expect(bar(page).get_by_text("needs staff approval")).to_have_count(1)
    await called(node, admin, "/api/v1/admin/passes", grant)
    await expect(offer).to_contain_text("The move · Costs 2 h of desk time. Balance: 3 h of desk time.")
    await expect(offer.get_by_role("button")).to_be_enabled()
    await expect(bar(page)).not_to_contain_text("Not enough passes")


@pytest.mark.parametrize(
    ("policy", "first_line"),
    [
        ({}, "✓ Tuesday 24 November: Desk A2 · 09:00–10:00"),
        ({"approval_minutes": 60}, "✓ Tuesday 24 November: Desk A2 · 09:00–10:00 · waiting for approval"),
    ],
)
async def test_long_series_states_what_was_booked_and_keeps_its_buttons_in_view(
    node, open_page, policy, first_line
):
    await node.register("alice")
    await set_policy(node, **policy)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}", device="phone")
    await tile(page, "A2").tap()
    await repeat_until(page, "2027-02-09", "Thu")
    await bar(page).get_by_role("button", name="Book", exact=True).tap()
    await accept_dates(page)
    await expect(bar(page).get_by_role("listitem").first).to_have_text(first_line)
    await expect(bar(page)).to_contain_text("Коворкинг")
    await expect(bar(page).get_by_role("button", name="Cancel all")).to_be_in_viewport(ratio=1)
    await assert_accessible(page, ".book-bar")


async def test_extending_a_series_states_its_cost_and_its_need_of_approval(node, open_page):
    alice = await require_passes(node, 5)
    await called(node, alice, "/api/v1/series", place("A1", TUESDAY, 10) | {"rrule": "FREQ=WEEKLY;COUNT=2"})
    await set_policy(node, passes_required=True, approval_minutes=60)
    page = await own_screen(node, open_page, "mine", device="phone")
    await row_action(page.locator("[data-booking]").first, "extendSeries")
    dialog = page.get_by_role("dialog")
    await expect(dialog).to_contain_text("Costs one desk day for each date. Balance: 3 desk days.")
    await dialog.locator("[name=until]").fill("2026-12-15")
    await dialog.locator(".main").tap()
    await accept_dates(page)
    await expect(page.locator(".toast")).to_contain_text("2 of 2. This booking needs staff approval.")


@pytest.mark.parametrize("needs_pass", [True, False])
async def test_waitlist_states_its_cost(node, open_page, needs_pass):
    await require_passes(node, 5)
    await set_policy(node, passes_required=needs_pass)
    for seat in ("A1", "A2", "A3", "B1"):
        await booked(node, await node.admin(), seat, TUESDAY, 8, 14)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}", device="phone")
    await expect(bar(page).get_by_role("button", name="Wait for any desk")).to_be_visible()
    await expect(bar(page).get_by_text("Your pass is charged")).to_have_count(int(needs_pass))


async def open_taken_room(node, open_page):
    """Open Rooms at a time when the space's only room is taken."""
    admin = await node.admin()
    await expect_ok(await node.patch(f"{HQ}/seats/B1", {"kind": "room", "capacity": 4}, admin))
    await booked(node, admin, "B1", TUESDAY, 10)
    page = await own_screen(node, open_page, f"rooms?date={TUESDAY}&hours=10:00-11:00", device="phone")
    await expect(page.get_by_role("button", name="Wait for this room")).to_be_visible()
    return page


@pytest.mark.parametrize("needs_pass", [True, False])
async def test_waitlist_for_a_room_states_its_cost(node, open_page, needs_pass):
    await node.register("alice")
    await set_policy(node, passes_required=needs_pass)
    page = await open_taken_room(node, open_page)
    await expect(page.get_by_text("Your pass is charged")).to_have_count(int(needs_pass))


async def test_room_search_without_room_hours_names_the_missing_pass(node, open_page):
    await require_passes(node, 5)
    page = await open_taken_room(node, open_page)
    await expect(page.locator(".rooms-results")).to_contain_text("Not enough passes")


async def test_rooms_are_offered_as_soon_as_room_hours_are_granted(node, open_page):
    alice = await require_passes(node, 5)
    page = await open_taken_room(node, open_page)
    await set_hours(page, "14:00", "15:00")
    await expect(page.locator("[data-taken-room]")).to_have_count(0)
    grant = {"user_id": await id_of(node, alice), "unit": "room_hour", "amount": 2}
    await called(node, await node.admin(), "/api/v1/admin/passes", grant)
    await expect(page.locator(".rooms-results [data-room=B1]")).to_be_visible()
