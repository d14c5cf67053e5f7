"""A member's screens say what the cluster has stored, also after something has happened behind their back."""

from tests.api.support.accounts import id_of
from tests.api.support.rooms import VERA, RoomOffice
from tests.browser.assertions import expect
from tests.browser.booking import bar
from tests.browser.owners import MONDAY, SUNDAY, TUESDAY, booked, called, own_screen, place
from tests.browser.pages import row_action
from tests.browser.support.dialogs import dialog, expect_no_dialog, submit_dialog
from tests.browser.support.offices import create_plan_space, sell_hours

FULL_HOURS = f"book?space=plan&date={MONDAY}&hours=10:00-11:00"


async def wait_for_any_desk(node, open_page, **options):
    """Let Bob take the only desk, and Alice wait for it. Return her page, and the path that cancels his booking."""
    await create_plan_space(node, ["D1"])
    await node.register("alice")
    booking = await called(
        node, await node.user("bob"), "/api/v1/bookings", place("D1", MONDAY, 10) | {"space_id": "plan"}
    )
    page = await own_screen(node, open_page, FULL_HOURS, **options)
    await bar(page).get_by_role("button", name="Wait for any desk").click()
    await expect(page.locator(".toast")).to_contain_text("on the waitlist")
    return page, f"/api/v1/bookings/{booking['id']}/cancel"


async def test_reloaded_book_and_the_bell_name_the_wait(node, open_page):
    page, _ = await wait_for_any_desk(node, open_page, device="phone")
    await page.reload()
    await expect(bar(page)).to_contain_text("You’re on the waitlist: Any desk · 10:00–11:00")
    await expect(bar(page).get_by_role("button", name="Wait for")).to_have_count(0)
    await expect(page.locator("#bell-list")).to_contain_text("on the waitlist: any desk, ")


async def test_undoing_a_wait_that_has_become_a_booking_says_so(node, open_page):
    page, cancel = await wait_for_any_desk(node, open_page)
    undo = page.locator(".toast", has_text="on the waitlist").get_by_role("button", name="Undo").first
    await undo.hover()  # The toast stays.
    await called(node, await node.admin(), cancel)
    await undo.click()
    await expect(page.locator("#toasts")).to_contain_text("It’s already booked: Desk D1")


async def test_days_off_name_the_meetings_that_they_cancel(node, open_page):
    office = await RoomOffice().open(node)
    await called(
        node,
        office.alice,
        "/api/v1/bookings",
        place("B1", MONDAY, 10) | {"subject": "Pitch", "attendees": [VERA]},
    )
    for day in (TUESDAY, "2026-11-25"):
        await booked(node, office.alice, "A2", day, 10)
    page = await own_screen(node, open_page, "mine", device="phone")
    await page.get_by_role("button", name="Days off").click()
    await dialog(page).locator("[name=first]").fill(TUESDAY)
    await expect(dialog(page)).not_to_contain_text("meetings")
    await dialog(page).locator("[name=first]").fill(MONDAY)
    await expect(dialog(page)).to_contain_text("These meetings of yours will be cancelled")
    await expect(dialog(page).get_by_role("listitem")).to_contain_text("Pitch")


async def assign_desk(node):
    alice, path = await node.user(), "/api/v1/spaces/hq/assignments"
    terms = {"seat_id": "A1", "user_id": await id_of(node, alice), "from": SUNDAY}
    return alice, f"{path}/{(await called(node, await node.admin(), path, terms))['id']}"


async def test_some_of_the_days_that_were_given_away_are_taken_back(node, open_page):
    alice, path = await assign_desk(node)
    await called(node, alice, f"{path}/release", {"first": "2026-12-01", "last": "2026-12-12"})
    page = await own_screen(node, open_page, "mine", device="phone")
    await page.locator("[data-act=reclaim]").click()
    await dialog(page).locator("[name=first]").fill("2026-12-08")
    await submit_dialog(page)
    await expect_no_dialog(page)
    [desk] = (await (await node.get("/api/v1/assignments", alice)).json())["items"]
    assert [(days["first"], days["last"]) for days in desk["released"]] == [("2026-12-01", "2026-12-07")]


async def test_qr_page_knows_the_members_fixed_desk_unless_the_day_is_given_away(node, open_page):
    _, path = await assign_desk(node)
    node.replica.set_clock(f"{MONDAY}T21:30:00+03:00")  # No later slot shows whose desk it is.
    page = await own_screen(node, open_page, "door?space=hq&seat=A1", device="phone")
    await expect(page.locator(".door-now")).to_contain_text("Your fixed desk")
    await called(
        node,
        (await node.tokens("alice"))["access_token"],
        f"{path}/release",
        {"first": MONDAY, "last": MONDAY},
    )
    await expect(page.locator(".door-now")).to_contain_text("Free")


async def test_move_into_the_plans_next_month_shows_the_balances_after_it(node, open_page):
    alice = await sell_hours(node)
    grant = {"user_id": await id_of(node, alice), "unit": "desk_hour", "amount": 10}
    plan = {"repeat": "monthly", "pays_for": "own-month", "renews_on": "2026-12-01"}
    await called(node, await node.admin(), "/api/v1/admin/passes", grant | plan)
    await booked(node, alice, "A1", MONDAY, 10, slots=5)
    booking = await booked(node, alice, "A1", TUESDAY, 10, slots=2)
    page = await own_screen(node, open_page, "mine", device="phone")
    await row_action(page.locator(f"[data-booking='{booking['id']}']"), "move")
    await dialog(page).locator("input[type=date]").fill("2026-12-02")
    await expect(dialog(page).locator("[data-cost]")).to_have_text(
        "Nothing more to pay. Balance after the move: 5 h of desk time. For 2 December: 8 h of desk time."
    )
    await called(
        node, alice, f"/api/v1/bookings/{booking['id']}/move", {"starts_at": "2026-12-02T10:00:00+03:00"}
    )
    [stored] = (await (await node.get("/api/v1/me/passes?date=2026-12-02", alice)).json())["balances"]
    assert (stored["balance"], stored["left"]) == (5, 8)
