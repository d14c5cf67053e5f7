"""Browser tests of a weekly meeting: booking it, then moving, editing, declining and cancelling its dates."""

from tests.api.conftest import PASSWORD
from tests.api.support.accounts import id_of, show_to
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, called, own_screen, place, set_clock
from tests.browser.pages import accept_dates, goto_as, row_action, unfold_dates
from tests.browser.support.dialogs import expect_no_dialog, submit_dialog
from tests.browser.support.navigation import assert_usable
from tests.browser.support.rooms import book_weekly, invite


async def move(page, row, time, scope):
    await row_action(page.locator("[data-booking]").nth(row), "move")
    await expect(page.locator("dialog [name=move-seat]")).to_have_accessible_name("Room")
    await page.locator("dialog [name=scope]").select_option(scope)
    await page.locator(f"dialog .time-starts label:has([value*='T{time}'])").click()
    await page.locator("dialog footer .main").click()
    await accept_dates(page)
    await expect_no_dialog(page)
    await expect(page.locator("[data-booking] time").nth(row)).to_contain_text(f"{time}–")


async def edit(page, row, scope, title=None, members=()):
    await row_action(page.locator("[data-booking]").nth(row), "attendees")
    if title:
        await page.locator("dialog [name=subject]").fill(title)
    for name in members:
        await invite(page, name, "member")
    await page.locator("dialog [name=scope]").select_option(scope)
    await submit_dialog(page)
    await expect_no_dialog(page)


async def answer_for(page, row, action, dates, left):
    """Cancel or decline the booking in row `row` with the dialog button labelled `dates`, and expect `left` rows to remain."""
    await row_action(page.locator("[data-booking]").nth(row), action)
    await page.locator("dialog footer").get_by_role("button", name=dates).click()
    await expect(page.locator("[data-booking]")).to_have_count(left)


async def test_recurring_meeting_edit_applies_to_one_date_later_dates_or_all_dates(node, open_page):
    office = await RoomOffice().open(node)
    carol = await node.user("carol")
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="en")
    rows = page.locator("[data-booking]")

    async def meetings(token, field):
        items = (await office.get(f"{BOOKINGS}?status=confirmed", token))["items"]
        return [item[field] for item in sorted(items, key=lambda item: item["starts_at"])]

    await book_weekly(page, "B1", "10:00", "Budget", 4, ["bob"], ["Vera <vera@example.org>"])
    await move(page, 1, "11:00", "all")
    await move(page, 2, "14:00", "rest")
    assert [start[11:13] for start in await meetings(office.bob, "starts_at")] == ["11", "11", "14", "14"]
    await edit(page, 1, "one", members=["carol"])
    await edit(page, 3, "all", title="Plan")
    assert await meetings(office.bob, "subject") == ["Plan"] * 4
    assert await meetings(carol, "subject") == ["Plan"]
    await edit(page, 0, "all", members=["carol"])
    assert await meetings(carol, "subject") == ["Plan"] * 4

    other = await open_page("about:blank", language="en", device="phone")
    await set_clock(other, node)
    await goto_as(other, page.url, "bob", PASSWORD)
    await unfold_dates(other)
    await answer_for(other, 0, "decline", "Only this one", 3)
    await expect(rows.filter(has_text="Declined: bob")).to_have_count(1)
    await answer_for(other, 1, "decline", "All dates (3)", 0)
    await expect(rows.first).to_contain_text("Declined: bob")
    assert await meetings(office.bob, "id") == []
    await assert_usable(page)

    await answer_for(page, 1, "cancel", "Only this one", 3)
    await answer_for(page, 2, "cancel", "All dates (3)", 0)
    assert await meetings(carol, "id") == []


async def test_moving_all_dates_of_recurring_meeting_shows_cost_per_date(node, open_page):
    office = await RoomOffice().open(node)
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="en")
    await book_weekly(page, "B1", "10:00", "Budget", 2)
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": True}}, office.admin))
    grant = {"user_id": await id_of(node, office.alice), "unit": "room_hour", "amount": 5}
    await expect_ok(await node.post("/api/v1/admin/passes", grant, office.admin), 201)
    await page.reload()
    await row_action(page.locator("[data-booking]").first, "move")
    await page.locator("dialog [name=scope]").select_option("all")
    await page.locator("dialog .time-starts label:has([value*='T14:00'])").click()
    await expect(page.locator("dialog [data-cost]")).to_contain_text("each time")


async def test_attendees_stores_what_was_asked_and_says_which_dates_changed(coworking):
    node, carl = coworking.node, await coworking.token("carl")
    body = place("R2", MONDAY, 10) | {
        "rrule": "FREQ=WEEKLY;COUNT=3",
        "attendees": [{"user_id": coworking.bella_id}],
    }
    paths = [
        f"{BOOKINGS}/{item['booking']['id']}"
        for item in (await called(node, carl, "/api/v1/series", body))["items"]
    ]
    await called(node, await coworking.token("bella"), f"{paths[0]}/attendees/decline")
    nina = {"name": "Nina", "email": "nina@example.org"}
    await expect_ok(await node.patch(f"{paths[0]}/attendees", {"add_attendees": [nina]}, carl))
    await show_to(node, await coworking.token("bella"), "everybody")
    page = await coworking.screen("carl", "mine", device="phone")

    async def save(scope, text=None, kind="guest"):
        await row_action(page.locator("[data-booking]").first, "attendees")
        await expect(page.locator("dialog .admin-send [name=scope]")).to_have_value("one")
        if text:
            await invite(page, text, kind)
        await page.locator("dialog [name=scope]").select_option(scope)
        await submit_dialog(page)
        await expect_no_dialog(page)

    async def invited():
        meetings = [await expect_ok(await node.get(path, carl)) for path in paths]
        return [
            [each["name"] for each in meeting["attendees"] if each["status"] == "invited"]
            for meeting in meetings
        ]

    await save("all")
    await expect(page.locator(".toast.warn")).to_have_text("Nothing has changed.")
    await save("one", "bella", "member")
    await expect(page.locator(".toast.ok")).to_have_text("Meeting saved. Changed: Mon 23 Nov")
    await save("all", "Nina <nina@example.org>")
    await expect(page.locator(".toast.ok")).to_have_text("Meeting saved. Changed: Mon 30 Nov; Mon 7 Dec")
    assert list(map(sorted, await invited())) == [["Nina", "bella"]] * 3


async def test_pasted_rows_become_one_guest_each(coworking):
    await coworking.book("carl", "R2", 10)
    page = await coworking.screen("carl", "mine")
    await row_action(page.locator("[data-booking]"), "attendees")
    await page.evaluate("navigator.clipboard.writeText('anna@example.org Anna\\nVera\\ntom@example.org\\n')")
    await page.locator("dialog [name=attendee]").press("ControlOrMeta+v")
    await expect(page.locator("dialog [data-offer=guest]")).to_contain_text("Anna, Vera, tom@example.org")


async def test_attendee_declines_as_many_dates_as_the_button_says(node, open_page):
    office = await RoomOffice().open(node)
    meeting = {
        "subject": "Standup",
        "attendees": [{"user_id": office.alice_id}],
        "rrule": "FREQ=WEEKLY;COUNT=3",
    }
    first = await called(node, office.bob, "/api/v1/series", place("A1", MONDAY, 10) | meeting)
    await called(node, office.bob, "/api/v1/series", place("A1", "2026-11-25", 10) | meeting)
    renamed = f"{BOOKINGS}/{first['items'][-1]['booking']['id']}"
    await expect_ok(await node.patch(f"{renamed}/attendees", {"subject": "Review"}, office.bob))
    assert (await office.get(renamed))["series_id"] == first["id"]
    page = await own_screen(node, open_page, "mine", language="en")
    await answer_for(page, 0, "decline", "All dates (3)", left=1)
    assert len((await office.get(f"{BOOKINGS}?when=upcoming"))["items"]) == 3
