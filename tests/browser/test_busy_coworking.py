"""Extending, moving, meetings, the front desk and the entrance, in a space in which the features meet."""

from tests.api.support.paths import BOOKINGS
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, TUESDAY, called, place, set_clock
from tests.browser.pages import assert_accessible, row_action, unfold_dates
from tests.browser.support.coworking import Coworking
from tests.browser.support.dialogs import dialog, expect_no_dialog, press_in_dialog, submit_dialog
from tests.browser.support.front_desk import act_on_booking
from tests.browser.support.rooms import invite, room_cell

DESK = f"desk?space=hq&date={MONDAY}"
ROOMS = f"rooms?space=hq&date={TUESDAY}"
RITA = {"name": "Rita", "email": "rita@example.org"}
VICTOR = {"name": "Victor", "email": "victor@example.org"}


async def options_of(select):
    return await select.locator("option").evaluate_all("options => options.map(({ value }) => value)")


async def weekly(coworking, seat, count, **more):
    body = place(seat, TUESDAY, 10) | {"rrule": f"FREQ=WEEKLY;COUNT={count}"} | more
    series = await called(coworking.node, await coworking.token("carl"), "/api/v1/series", body)
    return [item["booking"]["id"] for item in series["items"]]


async def guests_of(coworking, booking_id):
    booking = await expect_ok(await coworking.node.get(f"{BOOKINGS}/{booking_id}", coworking.admin))
    return [attendee["name"] for attendee in booking["attendees"]]


async def test_extend_reads_its_own_desk_beside_a_booth(coworking):
    await coworking.book("bella", "A1", 12, 2)
    await coworking.arrive(
        await coworking.book("carl", "A2", 10, 2), await coworking.book("andy", "A1", 10, 2)
    )
    await coworking.at("11:20")
    taken = await coworking.screen("andy", "mine")
    await expect(taken.locator("[data-act=extend]")).to_be_disabled()
    page = await coworking.screen("carl", "mine")
    await row_action(page.locator("[data-booking]"), "extend")
    await submit_dialog(page)
    await expect(page.locator("[data-booking]")).to_contain_text("13:00")


async def test_booking_moved_to_a_later_time_offers_check_in_again(coworking):
    booking = await coworking.book("carl", "A2", 10)
    await coworking.at("09:50")
    page = await coworking.screen("carl", "mine")
    row = page.locator("[data-booking]")
    await row.get_by_role("button", name="Check in").click()
    await expect(row).to_contain_text("checked in")
    later = {"starts_at": f"{MONDAY}T11:00:00+03:00"}
    await called(coworking.node, await coworking.token("carl"), f"{BOOKINGS}/{booking['id']}/move", later)
    await expect(row).to_contain_text("11:00–12:00")
    await expect(row).not_to_contain_text("checked in")


async def test_move_of_a_desk_series_says_that_earlier_dates_stay(coworking):
    ids = await weekly(coworking, "A2", 6)
    page = await coworking.screen("carl", "mine")
    await unfold_dates(page)
    await row_action(page.locator(f"[data-booking='{ids[2]}']"), "move")
    await expect(dialog(page).locator("[name=scope] option").last).to_have_text("This and later ones (4)")


async def test_addition_to_all_dates_keeps_each_dates_guests(coworking):
    ids = await weekly(coworking, "R2", 3, attendees=[RITA])
    for booking_id, people in ((ids[1], []), (ids[2], [RITA, VICTOR])):
        path = f"{BOOKINGS}/{booking_id}/attendees"
        await expect_ok(await coworking.node.put(path, {"attendees": people}, coworking.admin))
    page = await coworking.screen("carl", "mine")
    row = page.locator(f"[data-booking='{ids[0]}']")
    await row_action(row, "attendees")
    await invite(page, "Anna Li <anna@example.org>; Boris Wu <boris@example.org>", "guest")
    await dialog(page).locator("[name=scope]").select_option("all")
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert [await guests_of(coworking, booking_id) for booking_id in ids] == [
        ["Rita", "Anna Li", "Boris Wu"],
        ["Anna Li", "Boris Wu"],
        ["Rita", "Victor", "Anna Li", "Boris Wu"],
    ]
    await row_action(row, "extendSeries")
    await submit_dialog(page)
    await expect(page.locator("[data-invited]")).to_have_text("The new dates invite: Rita, Anna Li, Boris Wu")


async def test_change_of_the_only_coming_date_can_continue_in_an_extension(coworking):
    (booking_id,) = await weekly(coworking, "R2", 1, attendees=[RITA])
    page = await coworking.screen("carl", "mine")
    row = page.locator(f"[data-booking='{booking_id}']")
    await row_action(row, "attendees")
    await dialog(page).get_by_label("Title").fill("Plans")
    await dialog(page).locator("[name=scope]").select_option(label="This one and new dates")
    await submit_dialog(page)
    await expect_no_dialog(page)
    await row_action(row, "extendSeries")
    await submit_dialog(page)
    await expect(page.locator("[data-subject]")).to_have_text("Title of the new dates: Plans")


async def test_room_taken_while_typing_is_replaced_and_both_results_are_shown(node, open_page):
    coworking = await Coworking(node, open_page).open(has_mail=False)
    page = await coworking.screen("carl", ROOMS)
    await room_cell(page, "R1", "14:00").click()
    await dialog(page).locator("[name=subject]").fill("Budget")
    await invite(page, "Rita <rita@example.org>", "guest")
    await coworking.book("andy", "R1", 14, day=TUESDAY)
    await submit_dialog(page)
    await expect(dialog(page)).to_contain_text("Oak is no longer free")
    await expect(dialog(page).get_by_role("heading")).to_have_text("Pine")
    await assert_accessible(page)
    await submit_dialog(page)
    await expect(room_cell(page, "R2", "14:00")).to_have_text("Budget")
    await expect(page.locator(".toast.bad")).to_contain_text("can’t send email")
    await expect(page.locator(".toast.ok")).to_contain_text("Pine")


async def test_seated_person_moves_to_a_desk_that_was_taken_earlier(coworking):
    booking = await coworking.book("carl", "A1", 12, 4)
    others = (("andy", "A2", 1), ("bella", "A3", 1), ("clerk", "A0", 4), ("dina", "B1", 4))
    await coworking.arrive(
        booking, *[await coworking.book(login, seat, 12, slots) for login, seat, slots in others]
    )
    await coworking.at("13:00")
    await coworking.break_desk("A1")
    page = await coworking.screen("clerk", f"{DESK}&as=list")
    await act_on_booking(page, "carl", "move")
    await expect(dialog(page).locator("select")).to_be_visible()
    assert await options_of(dialog(page).locator("select")) == ["A2", "A3", "E1", "L1"]
    await dialog(page).locator("select").select_option("A2")
    await submit_dialog(page)
    row = page.locator(f"[data-booking='{booking['id']}']")
    await expect(row).to_contain_text("13:00–16:00Desk A2")
    await expect(row).to_have_attribute("data-state", "here")


async def test_seated_person_without_a_free_desk_gets_no_dialog(coworking):
    await coworking.book("andy", "R2", 13)
    await coworking.arrive(await coworking.book("carl", "R1", 12, 2))
    await coworking.at("12:20")
    page = await coworking.screen("clerk", f"{DESK}&as=list")
    await act_on_booking(page, "carl", "move")
    await expect(page.locator(".toast.bad")).to_contain_text("No room of that size is free")


async def test_booking_kept_on_a_broken_desk_is_marked_and_the_desk_is_not_offered(coworking):
    await coworking.book("carl", "A1", 12, 2)
    await coworking.break_desk("A1")
    page = await coworking.screen("clerk", DESK)
    booking = page.locator(".desk-seats [data-state=taken]", has_text="carl")
    await expect(booking).to_contain_text("needs another desk")
    await booking.click()
    await press_in_dialog(page, "Move")
    seats = page.locator("[name=move-seat]")
    await expect(seats).to_be_visible()
    assert not {"A1", "X1", "F1"} & set(await options_of(seats))


async def test_walk_in_booked_for_the_next_slot_is_checked_in(coworking):
    await coworking.set(policy={"passes_required": True, "desks_by_hour": True})
    hours = {"user_id": coworking.bella_id, "unit": "desk_hour", "amount": 5}
    await called(coworking.node, coworking.admin, "/api/v1/admin/passes", hours)
    await coworking.at("10:50")
    page = await coworking.screen("clerk", f"{DESK}&as=list")
    await page.locator(".view-head .main").click()
    await dialog(page).locator("input").first.fill("bella")
    await submit_dialog(page)
    row = page.locator("[data-booking]", has_text="bella")
    await expect(row).to_contain_text("11:00–12:00")
    await expect(row).to_have_attribute("data-state", "here")


async def test_long_list_of_requests_is_folded(coworking):
    await coworking.set(policy={"approval_minutes": 600})
    for hour in range(9, 21):
        await coworking.book("carl", "A1", hour)
    page = await coworking.screen("clerk", DESK)
    await expect(page.locator("[data-request]")).to_have_count(2)
    await page.get_by_role("button", name="Show all (12)").click()
    await page.locator("[data-request] [data-act=approve]").first.click()
    await expect(page.locator("[data-request]")).to_have_count(11)


async def test_entrance_joins_consecutive_bookings_and_counts_only_desks(coworking, open_page):
    for login, hour, slots in (("andy", 14, 2), ("bella", 16, 2), ("carl", 19, 1)):
        await coworking.book(login, "A1", hour, slots)
    await coworking.arrive(await coworking.book("carl", "A1", 13))
    await coworking.at("13:20")
    kiosk = await called(coworking.node, coworking.admin, "/api/v1/spaces/hq/kiosks", {"name": "Lobby"})
    page = await open_page("about:blank")
    await set_clock(page, coworking.node)
    await page.goto(kiosk["link"]["link"])
    await expect(page.locator("[data-seat=A1]")).to_contain_text("Taken until 18:00")
    await expect(page.locator(".kiosk-now")).to_have_text("5 of 9 desks free")


async def test_page_of_a_broken_desk_gives_one_reason(coworking):
    await coworking.at("13:20")
    page = await coworking.screen("carl", "door?space=hq&seat=X1")
    await expect(page.locator(".door-now")).to_contain_text("Out of service until")
    await expect(page.locator(".door")).not_to_contain_text("taken")
