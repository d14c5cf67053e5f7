"""Browser tests of the rooms timeline: booking by mouse, keyboard and touch, live updates, "Now", and nearest free times."""

from tests.api.support.paths import BOOKINGS
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.booking import start_chip
from tests.browser.owners import MONDAY, SUNDAY, own_screen, place
from tests.browser.pages import row_action
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.navigation import assert_usable
from tests.browser.support.rooms import room_cell


async def own_meetings(office):
    items = (await office.get(BOOKINGS))["items"]
    return sorted((item["seat_id"], item["starts_at"][:16], item["ends_at"][11:16]) for item in items)


async def test_room_is_booked_by_drag_and_by_keyboard(node, open_page):
    office = await RoomOffice().open(node)
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="en")
    await expect(room_cell(page, "B1", "13:00")).to_have_attribute("data-state", "free")
    await office.book(token=office.bob, **place("B1", MONDAY, 13))
    await expect(room_cell(page, "B1", "13:00")).to_have_attribute("data-state", "taken")
    await expect(page.locator(".rooms-now")).to_be_hidden()

    # The selection stops at Bob's 13:00 meeting.
    await room_cell(page, "B1", "10:00").drag_to(room_cell(page, "B1", "15:00"))
    await expect(page.locator("td[aria-selected]")).to_have_count(3)
    await page.locator("dialog [name=subject]").fill("<b>Budget</b>")
    await submit_dialog(page)
    await expect(room_cell(page, "B1", "10:00")).to_have_text("<b>Budget</b>")
    await expect(page.locator("td[aria-selected]")).to_have_count(0)
    await assert_usable(page)

    await expect(room_cell(page, "B1", "10:00")).to_be_focused()
    for key in ("ArrowRight", "ArrowUp", "Shift+ArrowRight", "Enter"):
        await page.keyboard.press(key)
    await submit_dialog(page)
    await expect(room_cell(page, "A1", "13:00")).to_have_attribute("data-state", "mine")
    assert await own_meetings(office) == [
        ("A1", f"{MONDAY}T13:00", "15:00"),
        ("B1", f"{MONDAY}T10:00", "13:00"),
    ]

    await room_cell(page, "B1", "10:00").click()
    await expect(page.locator("dialog [data-booking]")).to_contain_text("Budget")
    await row_action(page.locator("dialog [data-booking]"), "cancel")
    await page.locator("dialog footer").get_by_role("button", name="Cancel meeting").click()
    await expect(room_cell(page, "B1", "11:00")).to_have_attribute("data-state", "free")


async def test_room_is_booked_on_phone_for_now_or_nearest_time(node, open_page):
    office = await RoomOffice().open(node)
    await office.book(token=office.bob, **place("B1", SUNDAY, 16, 2))
    node.replica.advance(5 * 60)
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="ru", device="phone")
    await page.locator(".date-day").first.tap()
    await page.get_by_role("radio", name="Сейчас").tap()
    await expect(page.locator("[data-room=A1]")).to_contain_text("15:00–16:00")
    await expect(page.locator(".rooms-now")).to_be_visible()
    await page.locator("[data-room=A1] button").tap()
    await submit_dialog(page)
    await expect(room_cell(page, "A1", "15:00")).to_have_attribute("data-state", "mine")

    await start_chip(page, "17:00").check()
    await page.locator("[name=people]").fill("6")
    await page.locator("[name=people]").blur()
    await expect(page.locator("[data-room=B1]")).to_contain_text(
        ["18:00–19:00", "19:00–20:00", "20:00–21:00"]
    )
    await assert_usable(page)
    await page.locator("[name=slots]").select_option("2")
    await room_cell(page, "B1", "18:00").tap()
    await submit_dialog(page)
    await expect(room_cell(page, "B1", "18:00")).to_have_attribute("data-state", "mine")
    assert await own_meetings(office) == [
        ("A1", f"{SUNDAY}T15:00", "16:00"),
        ("B1", f"{SUNDAY}T18:00", "20:00"),
    ]


async def test_own_meeting_in_selected_hours_has_light_text(node, open_page):
    office = await RoomOffice().open(node)
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="en")
    await room_cell(page, "B1", "10:00").click()
    await expect(page.locator("dialog [name=subject]")).to_be_visible()
    await office.book(**place("B1", MONDAY, 10))
    await expect(page.locator("td[aria-selected][data-state=mine]")).to_have_css(
        "color", "rgb(255, 255, 255)"
    )
