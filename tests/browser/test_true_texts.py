"""Texts and figures of the page, compared with what has happened."""

import csv
from pathlib import Path

from tests.api.support.paths import BOOKINGS, HQ
from tests.browser.assertions import expect
from tests.browser.booking import bar, repeat_until, tile
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen
from tests.browser.pages import accept_dates, assert_no_sideways_scroll, row_action
from tests.browser.support.dialogs import dialog, submit_dialog
from tests.browser.support.navigation import open_admin_view


async def downloaded_rows(page):
    async with page.expect_download() as download:
        await page.get_by_role("button", name="Download CSV").click()
    path = Path(await (await download.value).path())
    return list(csv.reader(path.read_text(encoding="utf-8-sig").splitlines()))  # noqa: ASYNC240 - A small file.


async def test_downloads_give_the_real_end_of_a_visit_that_ended_early(coworking):
    booking = await coworking.book("carl", "A1", 10, slots=4)
    await coworking.arrive(booking)
    await coworking.at("11:30")
    await called(coworking.node, coworking.admin, f"{BOOKINGS}/{booking['id']}/free", {})
    for login, route in (("clerk", f"desk?date={MONDAY}"), ("carl", "history")):
        page = await coworking.screen(login, route)
        if login == "clerk":
            await page.locator("#desk-more").click()
        rows = await downloaded_rows(page)
        (row,) = (row for row in rows if booking["id"] in row)
        assert row[row.index(booking["starts_at"]) + 1] == f"{MONDAY}T11:30:00+03:00"


async def test_result_of_a_series_tells_a_closed_day_from_a_taken_desk(node, open_page):
    admin = await node.admin()
    await node.register("alice")
    await called(node, admin, f"{HQ}/days", {"first": "2026-12-01", "last": "2026-12-01"})
    await called(
        node,
        admin,
        BOOKINGS,
        {"space_id": "hq", "seat_id": "A2", "starts_at": "2026-12-08T08:00:00+03:00", "slots": 14},
    )
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}", device="phone")
    await tile(page, "A2").tap()
    await repeat_until(page, "2026-12-08")
    await bar(page).get_by_role("button", name="Book", exact=True).tap()
    await accept_dates(page)
    await expect(bar(page).get_by_role("listitem")).to_contain_text(["✓", "closed", "taken"])


async def test_days_off_name_the_bookings_that_stay(coworking):
    running = await coworking.book("carl", "A1", 10, slots=2)
    await coworking.book("carl", "R1", 13)
    for day in (TUESDAY, "2026-11-25"):
        await coworking.book("carl", "A2", 10, day=day)
    await coworking.set(room_policy={"cancel_cutoff_minutes": 240})
    await coworking.arrive(running)
    await coworking.at("10:30")
    page = await coworking.screen("carl", "mine")
    await page.get_by_role("button", name="Days off").click()
    await dialog(page).locator("[name=first]").fill(MONDAY)
    await dialog(page).locator("[name=last]").fill(TUESDAY)
    await expect(dialog(page).locator("p.warn")).to_contain_text("These bookings stay")
    await expect(dialog(page).get_by_role("listitem")).to_contain_text(["Desk A1", "Oak"])
    await submit_dialog(page)
    await expect(page.locator(".toast")).to_have_text(
        "1 booking cancelled. It’s too late to cancel 2 bookings."
    )


async def test_history_does_not_credit_a_former_deputys_act_to_staff_alone(coworking, node):
    booking = await coworking.book("bella", "A1", 10)
    await called(node, await coworking.token("andy"), f"{BOOKINGS}/{booking['id']}/cancel", {})
    assert (await node.put("/api/v1/me/deputies", {"logins": []}, await coworking.token("bella"))).ok
    page = await coworking.screen("bella", "history")
    await page.locator("[data-booking] > summary").click()
    await expect(page.locator(".steps li").last).to_contain_text("· staff or a former deputy")


async def test_closure_names_every_affected_member(node, page):
    logins = [f"member{hour}" for hour in range(8, 22)]
    for hour, login in enumerate(logins, 8):
        await booked(node, await node.user(login), "A1", TUESDAY, hour)
    await open_admin_view(page, "space?id=hq&tab=days")
    await page.locator("main .row .main").click()
    await dialog(page).locator("[name=first]").fill(TUESDAY)
    await submit_dialog(page)
    await expect(dialog(page).locator("[data-booking] .note")).to_have_text(logins)


async def test_outage_that_ends_before_its_start_is_refused_without_a_raw_time(node, page):
    await open_admin_view(page, "space?id=hq&tab=seats")
    await row_action(page.locator("tr[data-seat=A1]"), "outages")
    await dialog(page).locator("[name=first]").fill(TUESDAY)
    await dialog(page).locator("[name=last]").fill(MONDAY)
    await submit_dialog(page)
    await expect(dialog(page).get_by_role("alert")).to_have_text(
        "Check the form: the end must come after the start."
    )


async def test_long_name_in_a_deputys_selector_fits_a_phone(coworking, node):
    name = {"display_name": "Wilhelmina" * 10}
    assert (await node.put("/api/v1/me/display-name", name, await coworking.token("bella"))).ok
    page = await coworking.screen("andy", "mine", device="phone")
    await page.locator(".view-head select").select_option(coworking.bella_id)
    await assert_no_sideways_scroll(page)
    await page.evaluate(f"location.hash = '#/book?space=hq&date={TUESDAY}'")
    await expect(page.locator(".book-acting")).to_contain_text("Wilhelmina")
    await tile(page, "A2").tap()
    await expect(bar(page)).to_contain_text("Desk A2")
    await assert_no_sideways_scroll(page)
