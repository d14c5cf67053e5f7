"""Browser tests of the front desk screen for staff: by mouse, touch and keyboard, in both languages."""

from typing import Any

import pytest

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import create_clerk
from tests.api.support.paths import BOOKINGS
from tests.api.support.spaces import require_approval
from tests.browser.assertions import expect
from tests.browser.booking import start_chip
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, booked, called, place, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, goto_as, press_enter, row_action
from tests.browser.support.front_desk import act_on_booking, booking_row, open_busy_desk

WORDS: dict[str, Any] = {
    "en": {
        "desk": "Front desk", "book": "New booking", "send": "Book", "begun": "in progress", "here": "checked in", "move": "Move",
        "back": "Undo", "absent": "no-show",
    },
    "ru": {
        "desk": "Ресепшен", "book": "Новая бронь", "send": "Забронировать", "begun": "идёт", "here": "на месте", "move": "Перенести",
        "back": "Вернуть", "absent": "неявка",
    },
}  # fmt: skip


ASKED = {
    "en": ("needs staff approval", "Waiting for approval", "declined"),
    "ru": ("должен подтвердить", "Ждёт подтверждения", "отклонена"),
}


@pytest.mark.parametrize(
    ("language", "device"), [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]
)
async def test_staff_checks_in_books_moves_cancels_and_prints(
    node: Node, open_page: OpenPage, language: str, device: str
) -> None:
    """Staff check a user in, book a walk-in guest, change a seat and a time, undo a cancellation, mark a no-show and print the list."""
    words = WORDS[language]
    page = await open_busy_desk(node, open_page, "history", language=language, device=device)
    await page.locator("#nav").get_by_role("link", name=words["desk"]).click()
    if device == "desktop":
        grid = page.locator(".desk-seats")
        await expect(grid.get_by_role("button", name="alice")).to_be_visible()
        await assert_accessible(page)
        await page.get_by_role("button", name="List", exact=True).click()
    await expect(booking_row(page, "alice")).to_contain_text(words["begun"])

    await act_on_booking(page, "alice", "here")
    await expect(booking_row(page, "alice")).to_have_attribute("data-state", "here")

    await page.get_by_role("button", name=words["book"]).click()
    form = page.locator("dialog form")
    await expect(start_chip(form, "10:00")).to_be_checked()
    await expect(form.locator("[name=seat]")).not_to_contain_text("A1")
    await form.locator("[name=who]").fill("Vera Orlova")
    await form.locator("input[value=guest]").check()
    await form.get_by_role("button", name=words["send"]).click()
    await expect(booking_row(page, "Vera Orlova")).to_contain_text(words["here"])

    await act_on_booking(page, "alice", "move")
    await page.locator("dialog select").select_option("B1")
    await page.locator("dialog").get_by_role("button", name=words["move"]).click()
    await expect(booking_row(page, "alice")).to_contain_text("B1")

    await act_on_booking(page, "carol", "move")
    await page.locator("dialog .picks label").filter(has_text="16:00").click()
    await page.locator("dialog footer .main").click()
    await expect(booking_row(page, "carol")).to_contain_text("16:00")
    await act_on_booking(page, "carol", "cancel")
    await page.locator("dialog .admin-send .danger").click()
    await expect(booking_row(page, "carol")).to_have_count(0)
    await expect(page.locator("dialog")).to_have_count(0)  # Until then, the last Undo is that of the move.
    await page.get_by_role("button", name=words["back"]).last.click()
    await expect(booking_row(page, "carol")).to_contain_text("16:00")

    await act_on_booking(page, "bob", "absent")
    await expect(booking_row(page, "bob")).to_contain_text(words["absent"])

    await act_on_booking(page, "Vera Orlova", "note")
    await page.locator("dialog [name=note]").fill("pays in cash")
    await page.keyboard.press("Enter")
    await expect(booking_row(page, "Vera Orlova")).to_contain_text("pays in cash")

    await page.locator("[type=search]").fill("orlova")
    await expect(page.locator("[data-booking]")).to_have_count(1)
    await page.locator("[type=search]").fill("")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await page.emulate_media(media="print")
    await expect(booking_row(page, "Vera Orlova")).to_be_visible()
    for gone in (".desk-seats", ".desk-heading", ".date-picker", "[data-act]", "[type=search]"):
        await expect(page.locator(gone).first).to_be_hidden()


async def test_front_desk_updates_live_and_closes_when_role_is_revoked(
    node: Node, open_page: OpenPage
) -> None:
    page = await open_busy_desk(node, open_page, "desk?as=list")
    await expect(booking_row(page, "alice")).to_be_visible()
    bob = (await node.tokens("bob"))["access_token"]
    await called(node, bob, BOOKINGS, place("A2", MONDAY, 12))
    await expect(booking_row(page, "bob")).to_have_count(2)
    clerk = node.replica.state.user_by_login_key("clerk")
    assert clerk is not None
    await called(node, await node.admin(), f"/api/v1/admin/users/{clerk.id}/staff", {"staff_of": []})
    await expect(page.locator("#nav [data-view=desk]")).to_have_count(0)
    await expect(page.locator("[data-booking]")).to_have_count(0)


async def test_front_desk_books_with_keyboard_only(node: Node, open_page: OpenPage) -> None:
    """Arrow keys move through the grid. Enter books a free hour for a registered user, and Enter on "Undo" cancels it."""
    page = await open_busy_desk(node, open_page, f"desk?date={TUESDAY}")
    cells = page.locator(".desk-seats button")
    await cells.first.focus()
    for key in ("ArrowRight", "ArrowRight", "ArrowDown"):
        await page.keyboard.press(key)
    await expect(page.locator(":focus")).to_have_attribute("data-name", "A2 10:00")
    await page.keyboard.press("Enter")
    form = page.locator("dialog form")
    await form.locator("[name=who]").focus()
    await page.keyboard.type("bo")
    await page.keyboard.press("Enter")
    await expect(form.get_by_role("alert")).to_have_text("Choose a person from the list.")
    await form.locator("[name=who]").fill("Bob")
    await page.keyboard.press("Enter")
    cell = page.locator(".desk-seats").get_by_role("button", name="bob, expected, 10:00–11:00")
    await expect(cell).to_be_visible()
    await press_enter(page.get_by_role("button", name="Undo"))
    await expect(cell).to_have_count(0)


@pytest.mark.parametrize(
    ("language", "device"), [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]
)
async def test_staff_approves_and_declines_booking_requests(
    node: Node, open_page: OpenPage, language: str, device: str
) -> None:
    """The user sees that approval is required. Staff see the request whichever day they view, and both pages update live."""
    clerk = await open_busy_desk(node, open_page, "history", language=language, device=device)
    await require_approval(node)
    person = await open_page("about:blank", language=language, device=device)
    await set_clock(person, node)
    door = node.client.make_url(f"/#/door?space=hq&seat=A1&date={TUESDAY}&time=10:00")
    await goto_as(person, str(door), "bob", PASSWORD)
    bar = person.locator(".book-bar")
    await expect(bar).to_contain_text(ASKED[language][0])
    await assert_accessible(person)
    await bar.locator(".main").click()
    await expect(bar).to_contain_text(ASKED[language][1])
    await person.evaluate("location.hash = '#/mine'")
    mine = person.locator("[data-booking]").filter(has_text="10:00").last
    await expect(mine).to_contain_text(ASKED[language][1].lower())

    await clerk.evaluate("location.hash = '#/desk'")
    waits = clerk.locator("[data-request]")
    await expect(waits).to_contain_text("bob")
    await assert_accessible(clerk)
    await assert_no_sideways_scroll(clerk)
    await waits.locator("[data-act=approve]").click()
    await expect(waits).to_have_count(0)
    await expect(mine).not_to_contain_text(ASKED[language][1].lower())

    await booked(node, (await node.tokens("bob"))["access_token"], "A2", TUESDAY, 12, 1)
    await row_action(waits, "decline")
    await clerk.locator("dialog [name=reason]").fill("a workshop")
    await clerk.keyboard.press("Enter")
    await expect(waits).to_have_count(0)
    await person.evaluate("location.hash = '#/history'")
    await expect(person.locator(".history-list")).to_contain_text(ASKED[language][2])


async def test_form_clears_chosen_desk_if_it_is_not_free_for_new_duration(
    node: Node, open_page: OpenPage
) -> None:
    page = await open_busy_desk(node, open_page)
    await page.locator("[data-name='A3 13:00']").click()
    form = page.locator("dialog form")
    await form.locator("[name=slots]").select_option("2")  # Carol has A3 from 14:00.
    await expect(form.locator("[name=seat]")).to_have_value("")
    await expect(form.locator("p.warn")).to_contain_text("A3 isn’t free")
    await form.locator("[name=slots]").select_option("1")
    await expect(form.locator("[name=seat]")).to_have_value("A3")
    await expect(form.locator("p.warn")).to_have_count(0)


async def test_missing_check_in_is_amber_only_where_check_in_is_required(
    node: Node, open_page: OpenPage
) -> None:
    page = await open_busy_desk(node, open_page, "desk?as=list")
    await expect(booking_row(page, "alice").locator("[data-act=absent]")).to_be_attached()
    await expect(page.locator(".desk .warn")).to_have_count(0)
    await expect(page.locator(".view-desk")).not_to_contain_text("not checked in")
    await called(node, await node.admin(), "/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 60})
    await expect(booking_row(page, "alice").locator(".warn")).to_contain_text("not checked in")
    await expect(page.locator(".desk-sum")).to_contain_text("not checked in: 2")


async def test_undo_of_no_show_restores_started_booking(node: Node, open_page: OpenPage) -> None:
    await booked(node, await node.user("dave"), "B1", MONDAY, 9, 4)
    page = await open_busy_desk(node, open_page, device="phone")
    await expect(booking_row(page, "dave")).to_be_in_viewport(ratio=1)
    await act_on_booking(page, "dave", "absent")
    await page.get_by_role("button", name="Undo").click()
    await expect(page.locator("#toasts")).to_contain_text("Restored")
    await expect(booking_row(page, "dave").filter(has_text="09:00–13:00")).to_have_attribute(
        "data-state", "late"
    )


async def test_front_desk_on_phone_fits_five_rows_and_switches_days(node: Node, open_page: OpenPage) -> None:
    """Each row has one main action, and its menu stays open when the list re-renders."""
    dave = await node.user("dave")
    for hour in (9, 10):
        await booked(node, dave, "B1", MONDAY, hour)
    page = await open_busy_desk(node, open_page, is_tidy=True, device="phone", language="ru")
    rows = page.locator("[data-booking]")
    await expect(rows).to_have_count(5)
    fifth, tabs = await rows.last.bounding_box(), await page.locator("#nav").bounding_box()
    assert fifth and tabs and fifth["y"] + fifth["height"] <= tabs["y"]
    await expect(booking_row(page, "alice").get_by_role("button")).to_have_text(["Отметить приход", "⋯"])
    await act_on_booking(page, "carol", "menu")
    await booked(node, (await node.tokens("dave"))["access_token"], "B1", MONDAY, 18)
    await expect(rows).to_have_count(6)
    await expect(booking_row(page, "carol").locator("[data-act=cancel]")).to_be_in_viewport(ratio=1)
    await assert_accessible(page)
    await page.keyboard.press("Escape")
    await page.get_by_role("button", name="Следующий день").click()
    await expect(page.locator(".desk > .empty").get_by_role("button")).to_be_visible()
    await expect(page.locator(".date-strip :checked")).to_have_value(TUESDAY)
    await page.get_by_role("button", name="Предыдущий день").click()
    await expect(rows).to_have_count(6)


@pytest.mark.parametrize(
    ("time", "longest_minutes", "hours"),
    [("16:05", None, "16:00–17:00"), ("16:45", None, "16:00–18:00"), ("16:45", 60, "17:00–18:00")],
)
async def test_default_hours_for_walk_in_guest_depend_on_time_left_in_current_slot(
    node: Node, open_page: OpenPage, time: str, longest_minutes: int | None, hours: str
) -> None:
    await create_clerk(node)
    if longest_minutes:
        rules = {"policy": {"longest_minutes": longest_minutes}}
        assert (await node.patch("/api/v1/admin/spaces/hq", rules, await node.admin())).ok
    node.replica.set_clock(f"{MONDAY}T{time}:00+03:00")
    page = await open_page("about:blank")
    await set_clock(page, node)
    await goto_as(page, str(node.client.make_url("/#/desk?as=list")), "clerk", PASSWORD)
    await page.get_by_role("button", name="Book for someone").click()
    await page.locator("dialog [name=who]").fill("Vera Orlova")
    await page.locator("dialog").get_by_role("button", name="Book").click()
    await expect(booking_row(page, "Vera Orlova")).to_contain_text(hours)


async def test_extend_is_offered_only_where_the_next_slot_is_free(node: Node, open_page: OpenPage) -> None:
    await booked(node, await node.user("dave"), "A2", MONDAY, 11)
    page = await open_busy_desk(node, open_page)
    await expect(booking_row(page, "alice").locator("[data-act=extend]")).to_have_count(1)
    await expect(booking_row(page, "bob").locator("[data-act=move]")).to_have_count(1)
    await expect(booking_row(page, "bob").locator("[data-act=extend]")).to_have_count(0)
