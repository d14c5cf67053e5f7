"""Browser tests of meeting rooms: searching, inviting, declining, and configuring a room."""

from datetime import date, timedelta

import pytest

from tests.api.conftest import PASSWORD
from tests.api.support.delivery import open_mail_sink
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.booking import bar, close_ticket, set_hours, show_timeline, start_chip, tile
from tests.browser.owners import MONDAY, own_screen, set_clock
from tests.browser.pages import (
    accept_dates,
    goto_as,
    row_action,
)
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.navigation import assert_usable
from tests.browser.support.rooms import invite, room_cell, set_repeat


async def draw_plan(node, office):
    """Put the seats on a floor plan, which is the only place where Book shows rooms."""
    for x, seat in enumerate(("A1", "A2", "A3", "B1")):
        await expect_ok(await node.patch(f"{HQ}/seats/{seat}", {"x": x, "y": 0}, office.admin))


def on_plan(page, seat):
    return page.locator(".book-desk", has_text=seat)


@pytest.mark.parametrize(
    ("language", "device"), [("ru", "phone"), pytest.param("en", "desktop", marks=pytest.mark.nightly)]
)
async def test_meeting_is_booked_from_search_and_declined_by_attendee(node, open_page, language, device):
    office = await RoomOffice().open(node)
    page = await own_screen(node, open_page, "rooms", language=language, device=device)
    await expect(page.locator("[data-room]")).to_have_count(2)
    await page.locator(".date-picker [type=date]").fill(MONDAY)
    await start_chip(page, "14:00").check()
    await page.locator("[name=people]").fill("6")
    await page.locator("[name=people]").blur()
    await expect(page.locator("[data-room]")).to_have_count(1)
    await assert_usable(page)
    await page.locator("[data-room=B1] button").click()
    await page.locator("dialog [name=subject]").fill("Budget")
    await invite(page, "bob", "member")
    await page.locator("dialog [name=attendee]").fill("Vera")
    # A hint explains why no colleague is suggested.
    await expect(page.locator(".rooms-offers small")).to_be_visible()
    await submit_dialog(page)
    # The form rejects a name that was typed but not added.
    await expect(page.locator("dialog [role=alert]")).to_contain_text("Vera")
    await invite(page, "Vera <vera@example.org>", "guest")
    await assert_usable(page)
    await submit_dialog(page)
    await expect(page.locator("td[data-state=mine]")).to_have_text("Budget")
    await page.evaluate("location.hash = '#/mine'")
    await expect(page.locator("[data-booking]")).to_contain_text("bob, Vera")
    await assert_usable(page)
    (made,) = (await office.get(BOOKINGS))["items"]
    assert (made["starts_at"][:16], made["attendees"][1]["email"]) == (f"{MONDAY}T14:00", "vera@example.org")

    other = await open_page("about:blank", language=language, device=device)
    await set_clock(other, node)
    await goto_as(other, page.url, "bob", PASSWORD)
    await expect(other.locator("[data-booking]")).to_contain_text("Budget")
    await expect(other.locator("[data-act=cancel]")).to_have_count(0)
    await assert_usable(other)
    await other.locator("[data-act=decline]").click()
    await other.locator("dialog footer .danger").click()
    await expect(other.locator("[data-booking]")).to_have_count(0)
    await expect(page.locator("[data-booking]")).not_to_contain_text("bob, Vera")
    await row_action(page.locator("[data-booking]"), "attendees")
    await expect(page.locator("dialog [data-attendee=declined]")).to_contain_text("bob")


async def test_weekly_meeting_reports_skipped_taken_date(node, open_page):
    office = await RoomOffice().open(node)
    second = date.fromisoformat(MONDAY) + timedelta(7)
    await office.book("A1", token=office.admin, starts_at=f"{second}T14:00:00+03:00")
    page = await own_screen(node, open_page, "rooms", language="en", device="phone")
    await page.locator(".date-picker [type=date]").fill(MONDAY)
    await start_chip(page, "14:00").check()
    await expect(page.locator("[data-room=A1]")).to_contain_text("14:00")
    await page.locator("[data-room=A1] button").click()
    await invite(page, "bob", "member")
    await set_repeat(page, 4)
    await submit_dialog(page)
    await accept_dates(page)
    await expect(page.locator(".toast")).to_contain_text("3 of 4")
    assert len((await office.get(BOOKINGS, office.bob))["items"]) == 3


async def test_weekly_meeting_reports_dates_beyond_booking_horizon(node, open_page):
    office = await RoomOffice().open(node)
    await expect_ok(await node.patch(HQ, {"room_policy": {"horizon_days": 60}}, office.admin))
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="en")
    await start_chip(page, "14:00").check()
    await expect(page.locator("[data-room=A1]")).to_contain_text("14:00")
    await page.locator("[data-room=A1] button").click()
    await set_repeat(page, 12)
    await submit_dialog(page)
    await expect(page.locator(".series-dates")).to_contain_text("that far ahead")


@pytest.mark.parametrize(
    ("role", "rule", "days"),
    [("deputy", "FREQ=WEEKLY;INTERVAL=2", {14}), ("admin", "FREQ=MONTHLY", {30, 31})],
)
async def test_titled_series_is_booked_for_another_person(node, open_page, role, rule, days):
    office = await RoomOffice().open(node)
    if role == "deputy":
        assert (await node.put("/api/v1/me/deputies", {"logins": ["alice"]}, office.bob)).ok
    else:
        alice_id = (await office.get("/api/v1/me"))["id"]
        await node.post(f"/api/v1/admin/users/{alice_id}/promote", None, office.admin)
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="en", device="phone")
    await start_chip(page, "14:00").check()
    await expect(page.locator("[data-room=A1]")).to_contain_text("14:00")
    await page.locator("[data-room=A1] button").click()
    await page.locator("dialog [name=owner]").select_option(index=1)
    if role == "admin":
        await page.locator("dialog [name=who]").fill("bob")
        await expect(page.locator("dialog [name=person]")).to_be_checked()
    await page.locator("dialog [name=subject]").fill("Board")
    await set_repeat(page, 2, rule)
    await assert_usable(page)
    await submit_dialog(page)
    await accept_dates(page)
    await expect(page.locator(".toast")).to_contain_text("2 of 2")
    items = (await office.get(f"{BOOKINGS}?role=owner", office.bob))["items"]
    first, second = sorted(date.fromisoformat(item["starts_at"][:10]) for item in items)
    assert {item["subject"] for item in items} == {"Board"} and (second - first).days in days


async def test_booking_screen_lists_only_desks_and_books_rooms_from_the_plan(node, open_page):
    office = await RoomOffice().open(node)
    await office.set(policy={"one_seat_at_a_time": True})
    await draw_plan(node, office)
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone")
    await set_hours(page, "10:00", "11:00")
    await show_timeline(page)
    await expect(page.locator(".book-tile b")).to_have_text(["Desk A2", "Desk A3"])
    await tile(page, "A2").click()
    await bar(page).locator("button.main").click()
    await close_ticket(page)
    await expect(tile(page, "A3")).to_have_attribute("data-state", "blocked")
    await page.locator(".book-tabs [data-layout=plan]").click()
    await on_plan(page, "A1").click()
    await expect(page.locator("dialog")).to_contain_text("10:00–11:00")
    await expect(page.locator("dialog .time-choice")).to_have_count(0)
    await assert_usable(page)
    await invite(page, "bob", "member")
    await submit_dialog(page)
    await expect(page.locator("dialog[open]")).to_have_count(0)
    assert [each["seat_id"] for each in (await office.get(BOOKINGS, office.bob))["items"]] == ["A1"]


async def test_admin_converts_seat_to_room_and_sets_room_rules(node, open_page):
    admin, alice = await node.admin(), await node.user()
    alice_id = (await expect_ok(await node.get("/api/v1/me", alice)))["id"]
    await node.post(f"/api/v1/admin/users/{alice_id}/promote", None, admin)
    page = await own_screen(node, open_page, "admin/space?id=hq")
    tab = page.get_by_role("link", name="Room rules")
    await page.locator("[data-seat=B1] button").first.click()
    await expect(tab).to_be_hidden()
    await page.locator("dialog [name=kind]").select_option("room")
    await page.locator("dialog [name=capacity]").fill("10")
    await assert_usable(page)
    await submit_dialog(page)
    await expect(page.locator("[data-seat=B1]")).to_contain_text("10")
    await tab.click()
    for rule in ("room_gap_minutes", "longest_minutes"):
        await page.locator(f"[data-rule={rule}] [role=switch]").check()
    await assert_usable(page)
    async with page.expect_response(
        lambda answer: answer.request.method == "PATCH" and "dry_run" not in answer.url
    ):
        await page.locator("main form button.main").click()
    space = await expect_ok(await node.get("/api/v1/spaces/hq"))
    assert (space["room_gap_minutes"], space["room_policy"]["longest_minutes"]) == (15, 480)
    assert space["policy"]["longest_minutes"] is None


async def test_buffer_between_meetings_blocks_adjacent_slots_except_when_moving_that_meeting(node, open_page):
    office = await RoomOffice().open(node)
    await office.set(room_gap_minutes=15)
    await draw_plan(node, office)
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone")
    await set_hours(page, "11:00", "12:00")
    await expect(on_plan(page, "B1")).to_have_attribute("data-state", "free")
    guests = [{"name": name} for name in ("Vera", "Oleg", "Ada")]
    await office.book("B1", starts_at=f"{MONDAY}T10:00:00+03:00", attendees=guests)
    await expect(on_plan(page, "B1")).to_have_attribute("data-state", "taken")
    invited = [{"user_id": office.alice_id}]
    await office.book("B1", token=office.bob, starts_at=f"{MONDAY}T13:00:00+03:00", attendees=invited)

    await page.goto(f"{page.url.partition('#')[0]}#/mine")
    await expect(page.locator("[data-booking]").last).to_contain_text("13:00")
    await row_action(page.locator("[data-booking]").first, "move")
    for time, is_offered in (("09", True), ("11", True), ("12", False), ("14", False), ("15", True)):
        chip = start_chip(page, time)
        await expect(chip).to_be_enabled(enabled=is_offered)
    # Room A1 is too small for the attendees.
    await expect(page.locator("dialog [name=move-seat] option")).to_have_count(1)


async def test_taken_room_on_the_plan_leads_to_the_rooms_at_her_hours(node, open_page):
    office = await RoomOffice().open(node)
    taken = {"space_id": "hq", "seat_id": "A1", "starts_at": f"{MONDAY}T10:00:00+03:00"}
    await expect_ok(await node.post(BOOKINGS, taken, office.bob), 201)
    await draw_plan(node, office)
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone", language="en")
    await set_hours(page, "10:00", "11:00")
    await on_plan(page, "A1").click()
    await expect(page.get_by_role("button", name="Wait for")).to_have_text("Wait for this room")
    await page.locator("[data-room=B1] button").click()
    await page.locator("dialog [name=subject]").fill("Budget")
    await submit_dialog(page)
    await expect(page.locator("dialog[open]")).to_have_count(0)
    (booking,) = (await office.get(BOOKINGS, office.alice))["items"]
    assert (booking["subject"], booking["seat_id"], booking["starts_at"][11:16]) == ("Budget", "B1", "10:00")


async def test_room_chosen_while_the_whole_day_is_selected_leads_to_the_rooms_for_one_hour(node, open_page):
    office = await RoomOffice().open(node)
    await draw_plan(node, office)
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone", language="en")
    await page.get_by_role("radio", name="Whole day").check()
    await on_plan(page, "A1").click()
    await page.locator("[data-room=A1] button").click()
    await page.locator("dialog [name=subject]").fill("Budget")
    await submit_dialog(page)
    await expect(page.locator("dialog[open]")).to_have_count(0)
    (booking,) = (await office.get(BOOKINGS, office.alice))["items"]
    assert (booking["subject"], booking["starts_at"][11:16], booking["ends_at"][11:16]) == (
        "Budget",
        "09:00",
        "10:00",
    )


async def test_member_waits_for_a_taken_room(node, open_page):
    office = await RoomOffice().open(node)
    await office.book("A1", token=office.bob, starts_at=f"{MONDAY}T10:00:00+03:00")
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", device="phone")
    await page.get_by_role("radio", name="10:00 1 free").check()
    await page.get_by_role("button", name="Wait for this room").click()
    await expect(page.locator(".toast")).to_contain_text("You’re on the waitlist")
    (entry,) = (await office.get("/api/v1/waitlist"))["items"]
    assert (entry["seat_id"], entry["starts_at"][:16]) == ("A1", f"{MONDAY}T10:00")


async def test_list_of_rooms_names_a_zone_only_if_the_rooms_differ_in_it(node, open_page):
    office = await RoomOffice().open(node)
    for seat_id in ("A1", "B1"):
        await expect_ok(await node.patch(f"{HQ}/seats/{seat_id}", {"zone": "Meeting rooms"}, office.admin))
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}")
    row = page.locator("[data-room=A1]")
    await expect(row).to_contain_text("Up to 3")
    assert "room" not in (await row.inner_text()).lower()
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"zone": "Attic"}, office.admin))
    await page.reload()
    await expect(row).to_contain_text("Up to 3 · Attic")


@pytest.mark.parametrize("has_mail", [False, True])
async def test_organiser_is_told_whether_guests_are_emailed(node, open_page, has_mail):
    await RoomOffice().open(node)
    if has_mail:
        await open_mail_sink(node)
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="en")
    await room_cell(page, "B1", "14:00").click()
    await invite(page, "Vera <vera@example.org>", "guest")
    async with page.expect_response("**/me/notifications"):
        await submit_dialog(page)
    await expect(page.locator("td[data-state=mine]")).to_be_visible()
    await expect(page.locator(".toast.bad", has_text="can’t send email")).to_have_count(0 if has_mail else 1)
    await page.evaluate("location.hash = '#/mine'")
    await row_action(page.locator("[data-booking]"), "cancel")
    question = "Everyone invited will be told" if has_mail else "and guests not at all"
    await expect(page.locator("dialog")).to_contain_text(question)
