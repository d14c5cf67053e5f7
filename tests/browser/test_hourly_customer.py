"""Browser tests of a coworking's customer, who books by the hour on a phone: where, when, and on what terms."""

from tests.api.conftest import PASSWORD
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.booking import bar, expect_hours, set_hours, stage, start_chip, tile
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen
from tests.browser.pages import log_in
from tests.browser.support.navigation import open_book_as_visitor
from tests.browser.support.offices import add_annex

DESKS = ("A1", "A2", "A3", "B1")


async def stored(node, token):
    """Return the seat, the start and the end time of each of a user's bookings."""
    items = (await expect_ok(await node.get(BOOKINGS, token)))["items"]
    return sorted((item["seat_id"], item["starts_at"][:16], item["ends_at"][11:16]) for item in items)


async def tap_in_view(control):
    await expect(control).to_be_in_viewport(ratio=1)
    await control.tap()


async def test_two_hours_tomorrow_take_four_taps_without_scrolling(node, open_page):
    alice = await node.user()
    page = await own_screen(node, open_page, "book", device="phone", language="ru")
    await tap_in_view(page.get_by_role("radio", name="23 ноября"))
    await expect(stage(page)).to_have_attribute("data-day", f"hq {MONDAY}")
    await tap_in_view(page.get_by_role("radio", name="2 ч"))
    await tap_in_view(page.get_by_role("radio", name="14:00 4 места"))
    await expect(bar(page)).to_contain_text("понедельник, 23 ноября · 2 ч · Коворкинг")
    shown = await bar(page).get_by_role("heading").text_content()
    await tap_in_view(bar(page).get_by_role("button", name="Забронировать"))
    await expect(bar(page)).to_have_attribute("data-mode", "done")
    ((seat, starts, ends),) = await stored(node, alice)
    assert (shown, starts, ends) == (f"Desk {seat} · 14:00–16:00", f"{MONDAY}T14:00", "16:00")


async def test_day_opens_on_free_hours_and_counts_the_desks_of_each_start(node, open_page):
    bob = await node.user("bob")
    for slots, seat in enumerate(DESKS, 1):
        await booked(node, bob, seat, MONDAY, 9, slots)
    page = await open_book_as_visitor(node, open_page, "hq", MONDAY, device="phone")
    await expect(bar(page)).to_contain_text("Desk A1 · 10:00–11:00")
    counts = page.locator(".time-starts label:nth-child(-n + 5) small")
    await expect(counts).to_have_text(["4 desks", "taken", "1 desk", "2 desks", "3 desks"])
    await set_hours(page, "11:00", "13:00")
    await expect(counts).to_have_text(["taken", "taken", "1 desk", "2 desks", "3 desks"])
    await booked(node, bob, "A1", MONDAY, 12)
    await expect(bar(page)).to_contain_text("Desk A2 · 11:00–13:00")
    await expect(counts.nth(3)).to_have_text("1 desk")


async def test_every_screen_names_her_usual_space_until_she_picks_another(node, open_page):
    office = await RoomOffice().open(node)
    await called(
        node,
        office.alice,
        BOOKINGS,
        {"space_id": "berlin", "seat_id": "D1", "starts_at": f"{MONDAY}T10:00:00+01:00"},
    )
    page = await own_screen(node, open_page, "history", device="phone")
    name = page.locator("#space span")
    await expect(name).to_have_text("Berlin")
    await page.locator("[data-view=rooms]").tap()
    await expect(page.locator("main")).to_contain_text("This space has no meeting rooms")
    await page.locator("[data-view=book]").tap()
    await page.get_by_role("radio", name="24 November").tap()
    await expect(stage(page)).to_have_attribute("data-day", f"berlin {TUESDAY}")
    await expect_hours(page, "09:00", "10:00")  # The space is always open.
    await page.get_by_label("Space", exact=True).select_option("hq")
    await expect(stage(page)).to_have_attribute("data-day", f"hq {TUESDAY}")
    await page.locator("[data-view=rooms]").tap()
    await page.reload()
    await expect(page.locator("[data-room]")).to_have_count(2)
    await expect(name).to_have_text("Коворкинг")


async def test_address_opening_hours_and_reason_of_a_closure_are_shown(node, open_page):
    admin = await node.admin()
    await expect_ok(await node.patch(HQ, {"address": "13 Mill Lane"}, admin))
    await called(node, admin, f"{HQ}/days", {"first": MONDAY, "reason": "Cleaning"})
    page = await open_book_as_visitor(node, open_page, "hq", MONDAY, device="phone")
    await expect(page.locator("main .empty")).to_contain_text("Closed on this day: Cleaning")
    await page.get_by_role("button", name="Go to the next open day").tap()
    await expect(page.locator(".book-about")).to_have_text("13 Mill Lane · Open 08:00–22:00")
    await expect(bar(page)).to_contain_text("Tuesday 24 November")


async def test_deadline_is_shown_and_a_booking_past_it_asks_first(node, open_page):
    alice = await node.user()
    await expect_ok(await node.patch(HQ, {"policy": {"cancel_cutoff_minutes": 24 * 60}}, await node.admin()))
    page = await own_screen(node, open_page, f"book?date={MONDAY}", device="phone")
    await start_chip(page, "18:00").check()
    await tile(page, "A2").tap()
    await expect(bar(page)).to_contain_text("Cancel by 18:00 on Sun 22 Nov")
    await start_chip(page, "10:00").check()
    await expect(bar(page)).to_contain_text("You won’t be able to cancel")
    await bar(page).locator(".main").tap()
    await page.get_by_role("dialog").get_by_role("button", name="Back").tap()
    await expect(page.locator("dialog")).to_have_count(0)
    assert await stored(node, alice) == []
    await bar(page).locator(".main").tap()
    await page.locator("dialog .main").tap()
    await expect(bar(page)).to_have_attribute("data-mode", "done")
    await expect(bar(page).get_by_role("button", name="Cancel booking")).to_have_count(0)
    assert await stored(node, alice) == [("A2", f"{MONDAY}T10:00", "11:00")]


async def test_personal_limits_decide_the_deadline_that_is_shown(node, open_page):
    me = await expect_ok(await node.get("/api/v1/me", await node.user()))
    limits = {"policies": [{"space_id": "hq", "policy": {"cancel_cutoff_minutes": 120}}]}
    assert (await node.post(f"/api/v1/admin/users/{me['id']}/limits", limits, await node.admin())).ok
    page = await own_screen(node, open_page, f"book?date={MONDAY}", device="phone")
    await start_chip(page, "18:00").check()
    await tile(page, "A2").tap()
    await expect(bar(page)).to_contain_text("Cancel by 16:00")


async def test_seat_page_books_a_later_time_and_offers_no_taken_start(node, open_page):
    alice = await node.user()
    await booked(node, await node.user("bob"), "A1", "2026-11-22", 17)
    page = await own_screen(node, open_page, "door?space=hq&seat=A1", device="phone")
    await set_hours(page, "18:00", "20:00")
    await expect(start_chip(page, "16:00")).to_be_disabled()
    await page.locator("[data-act=take]").tap()
    await expect(page.locator("[data-act=take]")).to_be_disabled()
    assert await stored(node, alice) == [("A1", "2026-11-22T18:00", "20:00")]


async def test_seat_page_warns_of_a_second_desk_beside_her_running_one(node, open_page):
    await booked(node, await node.user(), "A2", "2026-11-22", 16, 2)
    node.replica.advance(70 * 60)
    page = await own_screen(node, open_page, "door?space=hq&seat=A1", device="phone")
    warning = page.get_by_text("You already have Desk A2 · 16:00–18:00. This would be a second desk.")
    await expect(warning).to_be_visible()
    await start_chip(page, "18:00").check()
    await expect(warning).to_be_hidden()


async def test_visitors_hours_survive_her_login(node, open_page):
    await node.register("alice")
    page = await open_book_as_visitor(node, open_page, "hq", MONDAY, device="phone")
    await set_hours(page, "14:00", "16:00")
    await log_in(page, "alice", PASSWORD)
    await expect(page.get_by_text("More options")).to_be_visible()
    await expect_hours(page, "14:00", "16:00")


async def test_hours_survive_a_reload_a_new_space_and_a_change_of_space(node, open_page):
    await node.register("alice")
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}&hours=25:00-x", device="phone")
    await expect_hours(page, "09:00", "10:00")
    await set_hours(page, "19:00", "21:00")
    await add_annex(node)
    await expect(page.locator("#space option[value=annex]")).to_have_count(1)
    await expect_hours(page, "19:00", "21:00")
    await page.reload()
    await expect_hours(page, "19:00", "21:00")
    await page.get_by_label("Space", exact=True).select_option("annex")
    await expect(bar(page)).to_contain_text("N1 · 19:00–20:00")
    await expect(bar(page)).to_contain_text("The hours have changed: 19:00–21:00 isn’t available.")
    await page.get_by_label("Space", exact=True).select_option("hq")
    await expect(bar(page)).to_contain_text("Desk A1 · 19:00–21:00")
    await expect(bar(page)).not_to_contain_text("changed")


async def test_hours_of_a_room_search_survive_a_reload(node, open_page):
    await RoomOffice().open(node)
    page = await own_screen(node, open_page, f"rooms?space=hq&date={MONDAY}", device="phone")
    await set_hours(page, "19:00", "21:00")
    await page.reload()
    await expect_hours(page, "19:00", "21:00")


async def test_request_past_the_deadline_is_final_only_once_approved(node, open_page):
    await node.register("alice")
    policy = {"cancel_cutoff_minutes": 24 * 60, "approval_minutes": 60}
    await expect_ok(await node.patch(HQ, {"policy": policy}, await node.admin()))
    page = await own_screen(node, open_page, f"book?date={MONDAY}", device="phone")
    await expect(bar(page)).to_contain_text("Once it is approved, you can’t cancel it.")
    await bar(page).locator(".main").tap()
    await page.get_by_role("dialog", name="Can be cancelled until it is approved").locator(".main").tap()
    await bar(page).get_by_role("button", name="Cancel booking").tap()
    await expect(page.locator(".toast.ok")).to_contain_text("Desk A1")


async def test_undo_restores_a_booking_that_was_cancelled_on_its_ticket(node, open_page):
    alice = await node.user()
    page = await own_screen(node, open_page, f"book?date={MONDAY}", device="phone")
    await bar(page).locator(".main").tap()
    await bar(page).get_by_role("button", name="Cancel booking").tap()
    async with page.expect_response("**/restore"):
        await page.locator(".toast").get_by_role("button", name="Undo").tap()
    (booking,) = (await expect_ok(await node.get(BOOKINGS, alice)))["items"]
    assert booking["status"] == "confirmed"


async def test_visitor_is_told_that_her_desk_was_taken_while_she_logged_in(node, open_page):
    alice = await node.user()
    page = await open_book_as_visitor(node, open_page, "hq", MONDAY, device="phone")
    await bar(page).locator(".main").tap()
    await page.locator("dialog [name=username]").fill("alice")
    await page.locator("dialog [name=password]").fill(PASSWORD)
    await booked(node, await node.user("bob"), "A1", MONDAY, 9)
    await expect(bar(page)).to_contain_text("Desk A1 was just taken")
    visitors_bar = await bar(page).element_handle()
    await page.locator("dialog button[type=submit]").tap()
    await visitors_bar.wait_for_element_state("hidden")
    await expect(bar(page)).to_contain_text("Desk A1 was just taken")
    assert await stored(node, alice) == []
    await bar(page).get_by_role("button", name="Book").tap()
    await expect(bar(page)).to_contain_text("Booked: Desk A2 · 09:00–10:00")


async def test_tap_meant_for_a_replaced_suggestion_books_nothing(node, open_page):
    alice = await node.user()
    page = await own_screen(node, open_page, f"book?date={MONDAY}", device="phone")
    await expect(bar(page)).to_contain_text("Desk A1 · 09:00–10:00")
    # The observer hits the button at the moment of the change, however slow the machine is.
    await bar(page).evaluate("""bar => new MutationObserver((_, observer) => {
        if (!bar.textContent.includes("Desk A2")) return;
        observer.disconnect();
        const { x, y, width, height } = bar.querySelector(".main").getBoundingClientRect();
        document.elementFromPoint(x + width / 2, y + height / 2).click();
    }).observe(bar, { childList: true })""")
    await booked(node, await node.user("bob"), "A1", MONDAY, 9)
    await expect(bar(page)).to_contain_text("Desk A1 was just taken")
    assert await stored(node, alice) == []
    await bar(page).get_by_role("button", name="Book").tap()
    await expect(bar(page)).to_contain_text("Booked: Desk A2 · 09:00–10:00")


async def test_half_hour_fits_its_chip_on_a_small_phone(node, open_page):
    await add_annex(node, slot_minutes=30)
    page = await open_book_as_visitor(node, open_page, "annex", MONDAY, device="phone", language="ru")
    await page.set_viewport_size({"width": 360, "height": 740})
    chip = page.locator(".time-lengths span").first
    await expect(chip).to_have_text("30 мин")
    assert await chip.evaluate("chip => chip.scrollWidth <= chip.clientWidth")


async def test_ten_minutes_before_closing_only_the_rest_of_the_day_is_offered(node, open_page):
    node.replica.set_clock("2026-11-22T18:50:00+00:00")
    await node.register("alice")
    page = await own_screen(node, open_page, "book", device="phone")
    await expect(page.locator(".time-lengths label:visible")).to_have_text(["Rest of the day"])
    await expect(bar(page)).to_contain_text("Starts right away and checks you in. We close at 22:00.")
    await bar(page).get_by_role("button", name="Sit here now").tap()
    await expect(bar(page)).to_contain_text("Booked: Desk A1 · 21:00–22:00")


async def test_only_slot_of_a_day_is_not_called_the_whole_day_once_it_runs(node, open_page):
    node.replica.set_clock(f"{MONDAY}T19:50:00+03:00")
    await add_annex(node, slot_minutes=720)
    page = await open_book_as_visitor(node, open_page, "annex", MONDAY, device="phone")
    durations = page.locator(".time-lengths label:visible")
    await expect(durations).to_have_text(["Rest of the day"])
    await page.get_by_role("radio", name="24 November").check()
    await expect(durations).to_have_text(["Whole day"])
