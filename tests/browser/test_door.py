"""Browser tests of the page behind a seat's QR code, the wall-mounted kiosk screen, and how staff set up both."""

from typing import Any

import pytest
from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import create_clerk
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.booking import bar, close_ticket
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, called, own_screen, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, goto_as, log_in, row_action

NOW = f"{MONDAY}T10:20:00+03:00"
WORDS: dict[str, Any] = {
    "en": {"free": "Free", "taken": "Taken until 12:00", "off": "disconnected"},
    "ru": {"free": "Свободно", "taken": "Занято до 12:00", "off": "отключён"},
}


async def scanned(node: Node, open_page: OpenPage, seat: str, **options: Any) -> Page:
    """Open the link in the seat's QR code, on a phone by default."""
    code = await (await node.get(f"/api/v1/spaces/hq/qr?seat_id={seat}")).json()
    page = await open_page("about:blank", **{"device": "phone", **options})
    await set_clock(page, node)
    await page.goto(code["link"])
    await expect(page.get_by_role("heading", level=1)).to_have_text(f"Desk {seat}")
    return page


@pytest.mark.parametrize("language", ["en", pytest.param("ru", marks=pytest.mark.nightly)])
async def test_qr_code_books_free_seat_with_one_tap(coworking, open_page: OpenPage, language: str) -> None:
    """After login, the user books the slot in progress and needs no separate check-in. Cancelling frees the seat again."""
    node = coworking.node
    alice = await node.register("alice")
    node.replica.set_clock(NOW)
    page = await scanned(node, open_page, "A1", language=language)
    take = page.locator("[data-act=take]")
    await expect(take).to_have_count(0)
    await assert_accessible(page)
    await log_in(page, "alice", PASSWORD)
    await expect(take).to_contain_text("11:00")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await take.tap()
    await expect(page.locator(".door-now")).to_contain_text("10:00–11:00")
    await expect(page.locator("[data-act=checkin]")).to_have_count(0)
    (booking,) = node.replica.state.user_bookings(alice)
    await page.locator("[data-act=cancel]").tap()
    await page.locator("dialog .danger").tap()
    await expect(page.locator(".door-now")).to_contain_text(WORDS[language]["free"])
    assert node.replica.state.bookings.by_id[booking].status == "cancelled"


async def test_booking_owner_checks_in_by_qr_code(coworking, open_page: OpenPage) -> None:
    node = coworking.node
    booking = await booked(node, await node.user(), "A2", MONDAY, 10)
    node.replica.set_clock(f"{MONDAY}T09:50:00+03:00")
    page = await scanned(node, open_page, "A2")
    await log_in(page, "alice", PASSWORD)
    await page.locator("[data-act=checkin]").tap()
    await expect(page.locator(".chip.good")).to_be_visible()
    alice = (await node.tokens("alice"))["access_token"]
    steps = await (await node.get(f"/api/v1/bookings/{booking['id']}/history", alice)).json()
    assert [each["kind"] for each in steps["items"]] == ["confirmed", "checked-in"]


async def test_cancelling_a_meeting_at_its_door_asks_first(node: Node, open_page: OpenPage) -> None:
    booking = await booked(node, (await RoomOffice().open(node)).alice, "A1", MONDAY, 10)
    node.replica.set_clock(f"{MONDAY}T09:50:00+03:00")
    link = (await (await node.get("/api/v1/spaces/hq/qr?seat_id=A1")).json())["link"]
    page = await own_screen(node, open_page, link.partition("#/")[2], language="en")
    await page.get_by_role("button", name="Cancel meeting").click()
    confirm = page.locator("dialog").get_by_role("button", name="Cancel meeting")
    await expect(confirm).to_be_visible()
    await expect(page.get_by_role("button", name="Keep as is")).to_be_visible()
    assert node.replica.state.bookings.by_id[booking["id"]].status == "confirmed"
    await confirm.click()
    await expect(page.locator("[data-act=cancel]")).to_have_count(0)


async def test_seat_qr_link_with_time_parameter_preselects_slots(node: Node, open_page: OpenPage) -> None:
    await booked(node, await node.user("bob"), "A2", MONDAY, 14)
    await node.register("alice")
    page = await own_screen(node, open_page, f"door?space=hq&seat=A1&date={MONDAY}&time=14:00&slots=2")
    await expect(bar(page)).to_contain_text("14:00–16:00")
    await bar(page).locator("button.main").click()
    await close_ticket(page)
    await expect(page.locator("[data-state=mine]").first).to_be_visible()
    await page.evaluate(f"location.hash = '#/door?space=hq&seat=A2&date={MONDAY}&time=14:00'")
    await expect(bar(page)).to_contain_text("Desk A2 is taken at this time")
    await expect(bar(page).locator("h2")).to_contain_text("14:00–15:00")
    await expect(page.get_by_role("grid")).to_have_attribute("data-day", f"hq {MONDAY}")
    await page.evaluate("location.hash = '#/door?space=hq&seat=none'")
    await expect(page.locator("#main")).to_contain_text("no longer exists")


@pytest.mark.parametrize("language", [pytest.param("en", marks=pytest.mark.nightly), "ru"])
async def test_kiosk_shows_availability_until_it_is_removed(
    node: Node, open_page: OpenPage, language: str
) -> None:
    """The kiosk needs no login and shows no user names."""
    words = WORDS[language]
    clerk, alice = await create_clerk(node), await node.user()
    kiosks = "/api/v1/spaces/hq/kiosks"
    made = await (await node.post(kiosks, {"name": "Lobby"}, clerk)).json()
    node.replica.set_clock(f"{MONDAY}T09:50:00+03:00")
    alice = (await node.tokens("alice"))["access_token"]
    clerk = (await node.tokens("clerk"))["access_token"]
    page = await open_page("about:blank", language=language)
    await set_clock(page, node)
    await page.goto(made["link"]["link"])
    seat = page.locator("[data-seat=A1]")
    await expect(seat).to_have_attribute("data-state", "free")
    await expect(page.locator(".top")).to_be_hidden()
    await assert_accessible(page)
    await booked(node, alice, "A1", MONDAY, 10, 2)
    await expect(seat).to_contain_text("10:00–12:00")
    node.replica.set_clock(NOW)
    await set_clock(page, node)
    alice = (await node.tokens("alice"))["access_token"]
    await booked(node, alice, "A2", MONDAY, 16)
    await expect(seat).to_contain_text(words["taken"])
    await expect(page.locator("#main")).not_to_contain_text("alice")
    clerk = (await node.tokens("clerk"))["access_token"]
    assert (await node.delete(f"{kiosks}/{made['id']}", clerk)).status == 204
    await expect(page.locator(".kiosk")).to_contain_text(words["off"])


async def test_kiosk_fits_a_small_wall_tablet_without_scrolling(node: Node, open_page: OpenPage) -> None:
    body = {"name": "Door", "seat_id": "A1"}
    made = await called(node, await node.admin(), "/api/v1/spaces/hq/kiosks", body)
    page = await open_page(made["link"]["link"])
    await page.set_viewport_size({"width": 800, "height": 480})
    await expect(page.locator(".kiosk-now")).to_be_visible()
    assert await page.evaluate("document.documentElement.scrollHeight") == 480


async def test_staff_sets_up_kiosk_and_prints_qr_codes(node: Node, open_page: OpenPage) -> None:
    await create_clerk(node)
    page = await open_page("about:blank")
    await goto_as(page, str(node.client.make_url("/")), "clerk", PASSWORD)
    await page.locator("#nav").get_by_role("link", name="Front desk").click()
    await page.locator("#desk-more").click()
    await page.get_by_role("button", name="Screens and QR codes").click()
    await page.get_by_role("button", name="New screen").click()
    form = page.locator("dialog form")
    await expect(form.get_by_label("initials")).to_have_count(0)
    await form.locator("input").first.fill("Phone booth")
    await form.locator("select").select_option("B1")
    await form.get_by_role("button", name="Add").click()
    link = await page.locator("dialog input.secret").input_value()
    await assert_accessible(page)
    await page.keyboard.press("Escape")
    row = page.locator("[data-kiosk]")
    await expect(row).to_contain_text("Desk B1")
    listed = await row.bounding_box()
    adding = await page.get_by_role("button", name="New screen").bounding_box()
    assert listed and adding
    assert adding["y"] - (listed["y"] + listed["height"]) >= 8
    screen = await open_page(link)
    await expect(screen.get_by_role("heading", level=1)).to_have_text("Desk B1")

    await page.evaluate("window.print = () => { document.body.dataset.printed = 'yes'; }")
    await page.get_by_role("button", name="Print codes").click()
    await expect(page.locator("body")).to_have_attribute("data-printed", "yes")
    await expect(page.locator(".codes figure")).to_have_count(4)
    await assert_accessible(page)
    await page.emulate_media(media="print")
    await expect(page.locator(".codes figure").first).to_be_visible()
    await expect(row).to_be_hidden()
    await page.emulate_media(media="screen")

    await row.get_by_role("button", name="Remove: Phone booth").click()
    await page.get_by_role("dialog").get_by_role("button", name="Remove").click()
    await expect(row).to_have_count(0)
    await expect(screen.locator(".kiosk")).to_contain_text("disconnected")


async def test_booking_is_downloaded_as_ics_file(node: Node, open_page: OpenPage) -> None:
    await booked(node, await node.user(), "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "mine")
    async with page.expect_download() as saving:
        await row_action(page.locator("[data-booking]"), "calendar")
    download = await saving.value
    assert download.suggested_filename == f"deskraft-A1-{MONDAY}.ics"
    assert "DTSTART:20261123T070000Z" in (await download.path()).read_text(encoding="utf-8")
