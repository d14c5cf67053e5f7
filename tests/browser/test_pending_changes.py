"""Browser tests of a booking whose change awaits approval, and of a waitlist entry that a booking pauses."""

import pytest

from tests.api.support.paths import BOOKINGS, HQ, WAITLIST
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen
from tests.browser.pages import row_action
from tests.browser.support.front_desk import booked_seats, open_desk


async def b1_needs_approval(node):
    admin = await node.admin()
    await expect_ok(await node.patch(f"{HQ}/seats/B1", {"zone": "quiet"}, admin))
    rules = [{"zone": "quiet", "groups": [], "approval_minutes": 6000}]
    await expect_ok(await node.patch(HQ, {"zone_rules": rules}, admin))


async def hold_a1_and_ask_for_b1(node, **change):
    await b1_needs_approval(node)
    alice = await node.user()
    path = f"{BOOKINGS}/{(await booked(node, alice, 'A1', MONDAY, 10, 2))['id']}"
    await called(node, alice, f"{path}/move", {"seat_id": "B1"} | change)
    return alice, path


@pytest.mark.parametrize("verdict", ["Approve", "Decline"])
async def test_answer_to_a_request_that_has_changed_shows_its_new_state(node, open_page, verdict):
    alice, path = await hold_a1_and_ask_for_b1(node)
    page = await open_desk(node, open_page, language="en")
    await page.locator(".desk-grid [data-desk-state=requested]").click()
    press = page.locator("dialog[open]").get_by_role("button", name=verdict, exact=True)
    await expect(press).to_be_visible()
    await called(node, alice, f"{path}/move", {"starts_at": f"{TUESDAY}T08:00:00+03:00", "slots": 12})
    await press.click()
    if verdict == "Decline":
        await page.locator("dialog[open] form .danger").click()
    await expect(page.locator("#toasts .toast.bad")).to_contain_text("08:00–20:00")
    await expect(page.locator("dialog")).to_have_count(0)
    assert await booked_seats(node, alice) == [("B1", "requested")]
    await page.locator("[data-request] .main").click()
    await expect(page.locator("[data-request]")).to_have_count(0)
    assert await booked_seats(node, alice) == [("B1", "confirmed")]


async def test_approval_of_an_overlapping_change_names_its_whole_time(node, open_page):
    await b1_needs_approval(node)
    alice = await node.user()
    path = f"{BOOKINGS}/{(await booked(node, alice, 'B1', MONDAY, 13, 2))['id']}"
    await called(node, await node.admin(), f"{path}/approve", {})
    await called(node, alice, f"{path}/move", {"starts_at": f"{MONDAY}T12:00:00+03:00"})
    page = await open_desk(node, open_page, language="en")
    await page.locator(".desk-grid [data-desk-state=requested]").click()
    await expect(page.locator("dialog[open]")).to_contain_text("B1 · 12:00–14:00")
    await page.locator("dialog[open]").get_by_role("button", name="Approve", exact=True).click()
    await expect(page.locator(".toast.ok")).to_contain_text("12:00–14:00")


@pytest.mark.parametrize(("hour", "actions"), [(10, ["Check in", "Note"]), (14, ["Note"])])
async def test_held_bar_names_the_change_and_cannot_answer_it(node, open_page, hour, actions):
    await hold_a1_and_ask_for_b1(node, starts_at=f"{MONDAY}T{hour}:00:00+03:00")
    node.replica.set_clock(f"{MONDAY}T09:50:00+03:00")
    page = await open_desk(node, open_page, language="en")
    await expect(page.locator("[data-request]")).to_contain_text("Change of Desk A1")
    await page.locator(".desk-grid [data-desk-state=confirmed]").click()
    await expect(page.locator("dialog[open]")).to_contain_text("Change waiting for approval: Desk B1")
    await expect(page.locator("dialog[open] footer button")).to_have_text(actions)


async def test_held_desks_page_lets_its_holder_check_in(node, open_page):
    await hold_a1_and_ask_for_b1(node)
    node.replica.set_clock(f"{MONDAY}T09:50:00+03:00")
    page = await own_screen(node, open_page, "door?space=hq&seat=A1", device="phone")
    await expect(page.locator(".door")).to_contain_text("Change waiting for approval")
    await page.locator("[data-act=checkin]").click()
    await expect(page.locator(".toast.ok")).to_be_visible()


async def test_switching_desks_and_the_bell_name_the_request_and_its_decline(node, open_page):
    await b1_needs_approval(node)
    alice, admin = await node.user(), await node.admin()
    booking = await booked(node, alice, "A1", MONDAY, 10, 2)
    for seat in "A2", "A3":
        await booked(node, admin, seat, MONDAY, 10, 2)
    outage = {"outages": [{"starts_at": booking["starts_at"], "ends_at": booking["ends_at"]}]}
    token = (await (await node.patch(f"{HQ}/seats/A1", outage, admin)).json())["affected"]["token"]
    await expect_ok(await node.patch(f"{HQ}/seats/A1", outage | {"affected_token": token}, admin))
    page = await own_screen(node, open_page, "mine")
    await row_action(page.locator("[data-booking]"), "anotherSeat")
    await expect(page.locator(".toast")).to_contain_text("Waiting for approval: Desk B1")
    await called(node, admin, f"{BOOKINGS}/{booking['id']}/decline", {"reason": "A workshop"})
    await page.locator("#bell").click()
    declined = page.locator("#bell-list li", has_text="Change declined")
    await expect(declined).to_contain_text("You keep Desk A1")
    await expect(declined).to_contain_text("A workshop")
    await expect(page.locator("#bell-list")).to_contain_text("Waiting for approval: Desk B1")
    await expect(page.locator("#bell-list")).not_to_contain_text("Moved")


@pytest.mark.parametrize(("answer", "seats"), [("leave the waitlist", []), ("keep waiting", ["A1"])])
async def test_cancelling_the_desk_that_pauses_an_entry_offers_to_leave(node, open_page, answer, seats):
    alice, bob = await node.user(), await node.user("bob")
    taken = await booked(node, bob, "A1", TUESDAY, 10)
    await called(node, alice, WAITLIST, {key: taken[key] for key in ("space_id", "seat_id", "starts_at")})
    other = await booked(node, alice, "A2", TUESDAY, 10)
    await called(node, bob, f"{BOOKINGS}/{taken['id']}/cancel", {})
    page = await own_screen(node, open_page, "mine", device="phone")
    await expect(page.get_by_role("region", name="Waitlist")).to_contain_text("the wait is paused")
    await row_action(page.locator(f"[data-booking='{other['id']}']"), "cancel")
    await page.get_by_role("button", name=f"Cancel and {answer}").click()
    await expect(page.locator(".toast")).to_contain_text("Cancelled")
    assert [seat for seat, status in await booked_seats(node, alice) if status == "confirmed"] == seats


async def test_joining_while_holding_a_desk_says_that_both_are_charged(node, open_page):
    alice, admin = await node.user(), await node.admin()
    await booked(node, alice, "A2", TUESDAY, 10)
    taken = await booked(node, admin, "A1", TUESDAY, 10)
    await called(node, alice, WAITLIST, {key: taken[key] for key in ("space_id", "seat_id", "starts_at")})
    page = await own_screen(node, open_page, "mine")
    await expect(page.get_by_role("region", name="Waitlist")).to_contain_text("both are kept and charged")
