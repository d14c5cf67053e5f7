"""Browser tests of the "My bookings" screen: cancel, move, undo, series, waitlist, check-in and live updates."""

from typing import Any

import pytest
import pytest_asyncio
from playwright.async_api import Locator, Page

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.conftest import ANOTHER_MACHINE, OpenPage
from tests.browser.finger import Finger, at_rest
from tests.browser.owners import MONDAY, SUNDAY, TUESDAY, booked, called, own_screen, place, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, row_action, unfold_dates

NAMES = {
    "en": {"cancel": "Cancel", "move": "Move", "back": "Undo"},
    "ru": {"cancel": "Отменить", "move": "Перенести", "back": "Вернуть"},
}


@pytest_asyncio.fixture(loop_scope="session")
async def alice(node: Node) -> str:
    """Register Alice, the user who views the page, and return her token."""
    return await node.user("alice")


@pytest_asyncio.fixture(loop_scope="session")
async def bob(node: Node) -> str:
    """Register Bob, a second user, and return his token."""
    return await node.user("bob")


def row(page: Page, booking: dict[str, Any]) -> Locator:
    """Locate the row of a booking or waitlist entry."""
    return page.locator(f'[data-booking="{booking["id"]}"]')


@pytest.mark.parametrize(
    ("language", "device"), [("ru", "phone"), pytest.param("en", "desktop", marks=pytest.mark.nightly)]
)
async def test_booking_is_cancelled_and_restored_by_undo(
    node: Node, open_page: OpenPage, alice: str, bob: str, language: str, device: str
) -> None:
    """Cancelling frees the seat immediately. "Undo" books it again, or shows an error if another user has taken it."""
    booking = await booked(node, alice, "A1", MONDAY, 10, 2)
    names = NAMES[language]
    page = await own_screen(node, open_page, "mine", language=language, device=device)
    await expect(row(page, booking)).to_contain_text("10:00–12:00")
    # The space is in the browser's time zone, so no offset is shown.
    await expect(row(page, booking)).not_to_contain_text("UTC")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await row(page, booking).get_by_role("button", name=names["cancel"]).click()
    await expect(row(page, booking)).to_have_count(0)
    day = await (await node.get(f"/api/v1/spaces/hq/availability?date={MONDAY}")).json()
    assert set(day["seats"][0]["slots"]) == {"free"}

    await page.get_by_role("button", name=names["back"]).click()
    rows = page.locator("[data-booking]")
    await expect(rows).to_have_count(1)
    await expect(rows).to_contain_text("10:00–12:00")

    await rows.get_by_role("button", name=names["cancel"]).click()
    await expect(rows).to_have_count(0)
    notice = page.locator(".toast", has_text={"ru": "Бронь отменена", "en": "Cancelled"}[language])
    await expect(notice).to_be_visible()
    assert await page.locator(".toast").count() == 1, "it has made room for what was done next"
    await booked(node, bob, "A1", MONDAY, 11)
    await page.get_by_role("button", name=names["back"]).click()
    await expect(page.get_by_role("alert")).to_contain_text(
        {"ru": "место уже заняли", "en": "someone else has booked"}[language]
    )
    await expect(
        page.get_by_role("link", name={"ru": "Забронировать место", "en": "Book a desk"}[language])
    ).to_be_visible()


async def test_day_headings_name_the_year_only_when_far_away(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    for day in (MONDAY, "2027-01-01", "2027-10-01"):
        await booked(node, alice, "A1", day, 10)
    page = await own_screen(node, open_page, "mine", language="ru")
    headings = ["Понедельник, 23 ноября завтра", "Пятница, 1 января", "Пятница, 1 октября 2027 г."]
    await expect(page.locator(".mine h2")).to_have_text(headings)


@pytest.mark.usefixtures("furnished")
async def test_booking_is_moved_and_move_is_undone(
    node: Node, open_page: OpenPage, alice: str, bob: str
) -> None:
    """The dialog offers only free seats and works by keyboard. If the chosen seat is taken meanwhile, it offers another."""
    booking = await booked(node, alice, "A1", MONDAY, 10, 2)
    await booked(node, bob, "A2", TUESDAY, 12)
    page = await own_screen(node, open_page, "mine")
    await row_action(row(page, booking), "move")
    dialog = page.get_by_role("dialog")
    await expect(dialog.get_by_role("radio", name="10:00")).to_be_checked()
    # "Move" is disabled until the selection differs from the current booking.
    await expect(dialog.get_by_role("button", name="Move", exact=True)).to_be_disabled()
    await dialog.get_by_label("Another date").fill(TUESDAY)
    await dialog.get_by_role("radio", name="3 h").check()
    await dialog.get_by_role("radio", name="11:00").focus()
    await page.keyboard.press("Space")
    await expect(dialog.get_by_role("option", name="Desk A2")).to_have_count(0)  # Bob has A2 at 12:00.
    await dialog.locator("[name=move-seat]").press("ArrowDown")
    await expect(dialog).to_contain_text("Desk A3 · 11:00–14:00")
    await assert_accessible(page)
    await page.keyboard.press("Escape")
    await page.get_by_role("button", name="Keep editing").click()
    await expect(dialog).to_have_count(1)

    await booked(node, bob, "A3", TUESDAY, 13)
    await dialog.get_by_role("button", name="Move", exact=True).click()
    await expect(dialog).to_contain_text("Someone else has just booked it")
    await expect(dialog.locator(".book-summary")).to_contain_text("Desk A1 · 11:00–14:00")
    await dialog.get_by_role("button", name="Move", exact=True).click()
    await expect(dialog).to_have_count(0)
    await expect(row(page, booking)).to_contain_text("11:00–14:00")
    await page.get_by_role("button", name="Undo").click()
    await expect(row(page, booking)).to_contain_text("10:00–12:00")
    await expect(row(page, booking)).to_contain_text("Desk A1")


@pytest.mark.usefixtures("furnished")
async def test_move_is_rejected_if_booking_changed_elsewhere(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    """The request carries the revision from when the dialog opened, so the server detects the concurrent change."""
    booking = await booked(node, alice, "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "mine")
    await row_action(row(page, booking), "move")
    await page.get_by_role("dialog").locator("[name=move-seat]").select_option("A2")
    await called(node, alice, f"/api/v1/bookings/{booking['id']}/move", {"seat_id": "B1"})
    await page.get_by_role("dialog").get_by_role("button", name="Move", exact=True).click()
    await expect(page.get_by_role("alert")).to_contain_text("has just been changed")
    await expect(row(page, booking)).to_contain_text("Desk B1")


async def test_cancel_single_or_remaining_bookings_of_series(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    weekly = place("A1", MONDAY, 9) | {"rrule": "FREQ=WEEKLY;COUNT=4"}
    made = await called(node, alice, "/api/v1/series", weekly)
    first, second, third, fourth = (each["booking"] for each in made["items"])
    page = await own_screen(node, open_page, "mine")
    await expect(page.locator("[data-booking]")).to_have_count(1)
    await expect(page.locator(".later")).to_contain_text("Every Monday, 09:00–10:00")
    await expect(page.locator(".later summary")).to_contain_text("3 more dates")
    await unfold_dates(page)
    await row(page, first).get_by_role("button", name="Cancel").click()
    await page.get_by_role("dialog").get_by_role("button", name="Keep all").click()
    await expect(page.locator("[data-booking]")).to_have_count(4)
    await row(page, second).get_by_role("button", name="Cancel").click()
    await page.get_by_role("dialog").get_by_role("button", name="Only this one").click()
    await expect(row(page, second)).to_have_count(0)
    await row(page, third).get_by_role("button", name="Cancel").click()
    await page.get_by_role("dialog").get_by_role("button", name="This and later ones (2)").click()
    await expect(page.locator("#toasts")).to_contain_text("2 bookings cancelled")
    await expect(page.locator("[data-booking]")).to_have_count(1)
    await expect(row(page, fourth)).to_have_count(0)


async def test_booking_list_updates_live_and_keeps_focus(
    node: Node, open_page: OpenPage, alice: str, bob: str
) -> None:
    """Another device books and cancels, and a waitlist entry becomes a booking."""
    booking = await booked(node, alice, "A1", TUESDAY, 10)
    taken = await booked(node, bob, "A2", TUESDAY, 15)
    waiting = await called(node, alice, "/api/v1/waitlist", place("A2", TUESDAY, 15))
    page = await own_screen(node, open_page, "mine")
    await expect(row(page, waiting)).to_contain_text("you’re next")
    await row(page, booking).get_by_role("button", name="Cancel").focus()
    earlier = await booked(node, alice, "A3", MONDAY, 10)
    await expect(row(page, earlier)).to_be_visible()
    await expect(row(page, booking).get_by_role("button", name="Cancel")).to_be_focused()
    await called(node, bob, f"/api/v1/bookings/{taken['id']}/cancel")
    await expect(row(page, waiting)).to_have_count(0)
    await expect(page.locator("[data-booking]").last).to_contain_text("15:00–16:00")
    await called(node, alice, f"/api/v1/bookings/{booking['id']}/cancel")
    await expect(row(page, booking)).to_have_count(0)


async def test_leaving_waitlist_asks_for_confirmation(
    node: Node, open_page: OpenPage, alice: str, bob: str
) -> None:
    await booked(node, bob, "A2", TUESDAY, 15)
    waiting = await called(node, alice, "/api/v1/waitlist", place("A2", TUESDAY, 15))
    page = await own_screen(node, open_page, "mine", language="ru")
    await row(page, waiting).get_by_role("button", name="Выйти из листа ожидания").click()
    await page.get_by_role("dialog").get_by_role("button", name="Нет").click()
    await expect(row(page, waiting)).to_be_visible()
    await row(page, waiting).get_by_role("button", name="Выйти из листа ожидания").click()
    await page.get_by_role("dialog").get_by_role("button", name="Выйти из листа ожидания").click()
    await expect(row(page, waiting)).to_have_count(0)


async def test_check_in_button_appears_when_check_in_window_opens(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    """The window runs from 15 minutes before the start to the end of the grace period. After check-in, the row shows "checked in"."""
    admin = await node.admin()
    await called(node, admin, "/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 15})
    booking = await booked(node, alice, "A1", SUNDAY, 16)
    page = await own_screen(node, open_page, "mine")
    await expect(row(page, booking)).to_contain_text("Check in between 15:45 and 16:15")
    await expect(row(page, booking).get_by_role("button", name="Check in")).to_have_count(0)
    node.replica.advance(50 * 60)
    await set_clock(page, node)
    await page.reload()
    await row(page, booking).get_by_role("button", name="Check in").click()
    await expect(row(page, booking)).to_contain_text("checked in")
    await expect(row(page, booking).get_by_role("button", name="Check in")).to_have_count(0)
    await page.reload()
    await expect(row(page, booking)).to_contain_text("checked in")


async def test_page_works_over_plain_http_from_remote_host(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    """The page must not depend on browser APIs that exist only in secure contexts (HTTPS or loopback)."""
    booking = await booked(node, alice, "A1", MONDAY, 10)
    page = await own_screen(
        node, open_page, "mine", host=ANOTHER_MACHINE, errors_allowed=("Cross-Origin-Opener-Policy",)
    )
    assert not await page.evaluate("isSecureContext")
    await row(page, booking).get_by_role("button", name="Cancel").click()
    await expect(row(page, booking)).to_have_count(0)


async def test_double_click_on_cancel_keeps_the_next_booking(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    first, second, third = [await booked(node, alice, "A1", MONDAY, hour) for hour in (10, 12, 14)]
    page = await own_screen(node, open_page, "mine")
    finger = await Finger.on(page)
    await page.reload()
    await finger.choose(row(page, first).locator("[data-act=cancel]"))
    await finger.press()
    await finger.wait_for_change()
    await finger.press()
    await at_rest(page)
    await expect(row(page, first)).to_have_count(0)
    await row_action(row(page, third), "cancel")
    await expect(row(page, third)).to_have_count(0)
    assert await row(page, second).count() == 1
