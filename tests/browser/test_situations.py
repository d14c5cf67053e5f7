"""Browser tests that a screen shows the person's own situation, and follows the clock and other people."""

import pytest

from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS, PASSES
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar
from tests.browser.owners import MONDAY, TUESDAY, called, place, set_clock
from tests.browser.pages import assert_accessible, hold_requests
from tests.browser.support.coworking import BOARD, OUTAGE
from tests.browser.support.dialogs import dialog, submit_dialog
from tests.browser.support.front_desk import act_on_booking

DESK = f"desk?space=hq&date={MONDAY}&as=list"
ASSIGNMENTS = "/api/v1/spaces/hq/assignments"


async def pass_time(coworking, page, time):
    await coworking.at(time)
    await set_clock(page, coworking.node)


async def give_away(coworking, first, last):
    token = await coworking.token("frida")
    (desk,) = (await expect_ok(await coworking.node.get("/api/v1/assignments", token)))["items"]
    await called(coworking.node, token, f"{ASSIGNMENTS}/{desk['id']}/release", {"first": first, "last": last})


async def new_booking(coworking):
    page = await coworking.screen("clerk", DESK)
    await page.locator(".view-head .main").click()
    await expect(dialog(page).locator("[name=seat]")).to_be_visible()
    return page


@pytest.mark.parametrize(
    ("opened_at", "before", "after"),
    [("18:57", "18:00–20:00", "19:00–20:00"), ("18:05", "18:00–19:00", "19:00–20:00")],
)
async def test_new_booking_drops_a_slot_that_ends_while_it_is_open(coworking, opened_at, before, after):
    await coworking.at(opened_at)
    page = await new_booking(coworking)
    await dialog(page).locator("input").first.fill("carl")
    await expect(dialog(page)).to_contain_text(before)
    await pass_time(coworking, page, "19:00")
    await expect(dialog(page)).to_contain_text(after)
    await submit_dialog(page)
    await expect(page.locator("[data-booking]", has_text="carl")).to_contain_text(after)


async def test_set_clock_is_exact_after_a_response_has_corrected_the_page_clock(coworking):
    await coworking.at("16:05")
    page = await new_booking(coworking)
    await coworking.at("17:00")
    await dialog(page).locator("input").first.fill("carl")
    await expect(dialog(page)).to_contain_text("17:00–18:00")
    await hold_requests(page, "/api/")  # A response would correct the page's clock.
    await pass_time(coworking, page, "18:00")
    await expect(dialog(page)).to_contain_text("18:00–19:00")


async def test_new_booking_marks_the_desks_that_the_person_could_not_book(coworking):
    await coworking.node.register("eva")
    await coworking.set(zone_rules=[BOARD, {"zone": "Lounge", "groups": [], "approval_minutes": 60}])
    for login, seat in zip(
        ("andy", "carl", "dina", "clerk", "eva"), ("A0", "A1", "A2", "A3", "B1"), strict=True
    ):
        await coworking.book(login, seat, 8, 4)
    page = await new_booking(coworking)
    seats = dialog(page).locator("[name=seat]")
    await expect(seats.locator("[value=E1]")).to_have_text("Desk E1 · group only")
    await expect(seats.locator(":checked")).to_have_text("Desk L1 · needs approval")
    await dialog(page).locator("input").first.fill("bella")
    await expect(seats.locator(":checked")).to_have_text("Desk E1")


async def test_front_desk_names_outages_and_owners_and_counts_a_moved_stay_once(coworking):
    await change_space(coworking, "/seats/X1", {"outages": [OUTAGE | {"reason": "Broken leg"}]})
    seated = await coworking.book("carl", "A1", 10, 4)
    await coworking.book("dina", "B1", 16)
    await coworking.arrive(seated)
    await coworking.at("11:20")
    await called(coworking.node, coworking.admin, f"{BOOKINGS}/{seated['id']}/move", {"seat_id": "A2"})
    page = await coworking.screen("clerk", DESK)
    await expect(page.locator(".desk-sum")).to_contain_text("Bookings: 3 ")  # With Frida's fixed desk.
    await expect(page.locator(".desk-outages")).to_contain_text("Broken leg")
    await expect(page.locator(".desk-outages")).to_contain_text("22:00")
    await act_on_booking(page, "dina", "move")
    await expect(dialog(page)).to_contain_text("dina")

    await dialog(page).locator("[type=date]").fill("2026-12-16")
    for date in (MONDAY, "2026-12-15", "2026-12-17"):
        await expect(dialog(page).locator(f".date-day [value='{date}']")).to_be_attached()
    await expect(dialog(page).locator(".date-gap")).to_have_count(1)


async def test_early_scan_names_the_members_booking_and_leads_to_its_check_in(coworking):
    booking = await coworking.book("carl", "A1", 16, 2)
    await coworking.at("15:40")
    page = await coworking.screen("carl", "door?space=hq&seat=A1", device="phone")
    await expect(page.locator(".door-coming")).to_contain_text("Your booking: 16:00–18:00")
    await expect(page.locator(".door-coming")).to_contain_text("Check in between 15:45 and 16:15")
    await expect(page.locator(".door button.main")).to_have_count(0)
    await assert_accessible(page)
    await page.get_by_role("button", name="Also book from now until 16:00").tap()
    await expect(page.locator(".door-now")).to_contain_text("15:00–16:00")
    await expect(page.locator(".door-coming")).to_contain_text("16:00–18:00")
    await pass_time(coworking, page, "15:52")
    await page.reload()
    await page.locator("[data-act=checkin]").tap()
    await expect(page.locator(".door")).to_contain_text("checked in")
    await coworking.at("16:20")
    assert coworking.node.replica.state.bookings.by_id[booking["id"]].status == "confirmed"


async def test_scan_after_the_cancellation_deadline_offers_to_leave_early(coworking):
    await coworking.set(policy={"cancel_cutoff_minutes": 60})
    await coworking.arrive(await coworking.book("carl", "A1", 10, 4))
    page = await coworking.screen("carl", "door?space=hq&seat=A1")
    await page.get_by_role("button", name="Leave early").click()
    await dialog(page).get_by_role("button", name="Leave early").click()
    await expect(page.locator(".door-now")).to_contain_text("10:00–11:00")


@pytest.mark.parametrize("route", ["door?space=hq&seat=F1", "book?space=hq"])
async def test_day_that_was_given_away_is_taken_back_instead_of_booked(coworking, route):
    await give_away(coworking, MONDAY, MONDAY)
    await coworking.at("09:20")
    page = await coworking.screen("frida", route, device="phone")
    await page.locator("[data-act=reclaim]").tap()
    await expect(page.locator(".toast")).to_contain_text("Taken back")
    await expect(page.locator("[data-act=reclaim]")).to_have_count(0)
    assert not coworking.bookings()


async def test_my_bookings_lists_only_the_desks_weekdays_and_follows_their_bookings(coworking):
    node, token = coworking.node, await coworking.token("bella")
    terms = {"seat_id": "B1", "user_id": coworking.bella_id, "from": MONDAY, "weekdays": ["tue"]}
    desk = await called(node, coworking.admin, ASSIGNMENTS, terms)
    await called(node, token, f"{ASSIGNMENTS}/{desk['id']}/release", {"first": MONDAY, "last": "2026-12-03"})
    await called(
        node, token, f"{ASSIGNMENTS}/{desk['id']}/reclaim", {"first": "2026-12-01", "last": "2026-12-01"}
    )
    page = await coworking.screen("bella", "mine")
    rows = page.locator("[data-released]")
    await expect(rows).to_have_count(1)
    await expect(rows).to_have_attribute("data-released", TUESDAY)
    await coworking.book("carl", "B1", 10, day=TUESDAY)
    await expect(rows).to_contain_text("booked")


async def test_waitlist_row_follows_the_line_and_the_passes(coworking):
    node = coworking.node
    held = await called(node, coworking.admin, BOOKINGS, place("L1", MONDAY, 10) | {"guest": {"name": "Gus"}})
    await called(
        node, coworking.admin, PASSES, {"user_id": await node.register("eva"), "unit": "day", "amount": 1}
    )
    for login in ("eva", "bella"):
        await called(node, await coworking.token(login), "/api/v1/waitlist", place("L1", MONDAY, 10))
    page = await coworking.screen("bella", "mine")
    row = page.locator("[aria-labelledby=waitlist] .item")
    await expect(row).to_contain_text("1 ahead of you")
    await called(node, coworking.admin, f"{BOOKINGS}/{held['id']}/cancel")
    await expect(row).to_contain_text("you’re next")
    for day in range(24, 30):
        await coworking.book("bella", "L1", 10, day=f"2026-11-{day}")
    await expect(row).to_contain_text("not enough passes")


async def test_assistants_list_is_the_members_until_she_withdraws(coworking):
    await coworking.book("bella", "L1", 10)
    page = await coworking.screen("andy", "mine")
    await page.get_by_label("Whose bookings").select_option(coworking.bella_id)
    await page.locator("#nav [data-view=book]").click()
    await expect(page.locator(".book-acting").first).to_contain_text("Booking for bella")
    await page.locator("#nav [data-view=mine]").click()
    await expect(page.locator(".mine [data-booking]")).to_contain_text("Desk L1")
    await expect(page.locator(".passes-left")).to_have_text("This person has 5 desk days left.")
    await coworking.node.put("/api/v1/me/deputies", {"logins": []}, await coworking.token("bella"))
    await expect(page.locator(".toast")).to_contain_text("You can no longer book for that person")
    await expect(page.locator(".mine")).to_contain_text("No upcoming bookings")
    await expect(page.get_by_label("Whose bookings")).to_have_count(0)


async def test_ticket_names_the_floor_of_a_desk_without_features(coworking):
    await change_space(coworking, "/seats/A1", {"floor": "Attic"})
    page = await coworking.screen("carl", f"book?space=hq&date={MONDAY}&hours=10:00-11:00&desk=hq/A1")
    await bar(page).locator("button.main").click()
    await expect(page.locator(".ticket-fact", has_text="Attic")).to_be_visible()


async def test_has_left_reads_as_an_early_end_with_its_charge(coworking):
    booking = await coworking.book("bella", "L1", 10, 4)
    await coworking.arrive(booking)
    await coworking.at("11:20")
    await called(coworking.node, coworking.admin, f"{BOOKINGS}/{booking['id']}/free")
    page = await coworking.screen("bella", "history")
    row = page.locator("[data-booking]")
    for text in ("ended early", "10:00–11:20", "Paid: 1 desk day"):
        await expect(row.locator("summary")).to_contain_text(text)
    await row.locator("summary").click()
    await expect(row.locator(".steps li").last).to_contain_text("Ended early")
    await expect(page.locator("#bell-list li").first).to_contain_text("Ended early: Desk L1")


async def test_entrance_screen_of_a_broken_desk_promises_nothing_and_returns_with_the_cluster(
    coworking, open_page
):
    node = coworking.node
    await coworking.book("carl", "A1", 14)
    await coworking.break_desk("A1")
    await coworking.at("10:20")
    kiosk = await called(node, coworking.admin, "/api/v1/spaces/hq/kiosks", {"name": "Door", "seat_id": "A1"})
    page = await open_page("about:blank")
    await set_clock(page, node)
    await page.goto(kiosk["link"]["link"])
    await expect(page.locator(".kiosk footer")).to_have_text("Scan to find another time or desk")
    await expect(page.locator(".kiosk-next")).to_have_count(0)

    await page.context.set_offline(True)
    await page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
    await expect(page.locator(".kiosk .warn")).to_contain_text("Offline")
    await page.context.set_offline(False)
    await expect(page.locator(".kiosk .warn")).to_have_count(0)  # The frozen clock brings no next minute.
