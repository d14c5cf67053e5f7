"""Browser tests of booking by mouse, keyboard and touch, including races with other users, a node crash and a reload."""

import asyncio
from datetime import datetime, timedelta
from typing import Any

from playwright.async_api import Page, Route

from scripts.tools.cluster.cluster import SPACES, NodeProcess, ProcessCluster
from tests.browser.assertions import expect
from tests.browser.booking import (
    MOSCOW,
    bar,
    cell,
    close_ticket,
    date_of,
    day_after,
    drag,
    open_day,
    repeat_until,
    set_hours,
    show_timeline,
    stage,
    start_chip,
    tile,
)
from tests.browser.conftest import OpenPage
from tests.browser.pages import (
    accept_dates,
    assert_accessible,
    assert_no_sideways_scroll,
    goto_as,
    press_enter,
    row_action,
    until_released,
)
from tests.browser.people import PASSWORD, Person

DAY = day_after(3)
MAX_TABS = 60  # Maximum Tab presses from the top of the page to the grid.


async def visit(
    open_page: OpenPage,
    node: NodeProcess,
    login: str = "",
    space: str = "hq",
    day: datetime = DAY,
    **visitor: Any,
) -> Page:
    """Open the booking screen for a day, logged in as `login` if given and anonymously otherwise."""
    url = f"{node.url}/#/book?space={space}&date={date_of(day)}"
    page = await open_page("about:blank", **visitor)
    await (goto_as(page, url, login, PASSWORD) if login else page.goto(url))
    await expect(stage(page)).to_have_attribute("data-day", f"{space} {date_of(day)}")
    return page


def at(hour: int, day: datetime = DAY) -> datetime:
    """Return the instant of the given Moscow hour on `day`."""
    return day + timedelta(hours=hour)


def in_words(day: datetime) -> str:
    """Format the day in British style, such as "Monday 23 November"."""
    local = day + MOSCOW
    return f"{local:%A} {local.day} {local:%B}"


async def bookings_of(person: Person) -> list[dict[str, Any]]:
    """Fetch the person's confirmed bookings from the API."""
    items: list[dict[str, Any]] = (await person.call("GET", "/api/v1/bookings?status=confirmed"))["items"]
    return items


async def press(page: Page, name: str) -> None:
    """Click the named button in the booking bar."""
    await bar(page).get_by_role("button", name=name, exact=True).click()


async def test_anonymous_visitor_selects_slots_registers_books_and_undoes_booking(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """An anonymous visitor selects slots and is asked to register only on "Book". The ticket cancels the booking."""
    (node, *_) = cluster
    page = await visit(open_page, node)
    await drag(page, "A3, 10:00", "A3, 11:00")
    await expect(bar(page)).to_contain_text("A3 · 10:00–12:00")
    await assert_accessible(page)
    await press(page, "Book")
    form = page.locator("dialog form")
    await form.locator("[name=username]").fill("mouse")
    await form.locator("[name=password]").fill(PASSWORD)
    await form.locator("button[type=submit]").click()
    await expect(bar(page).get_by_role("heading")).to_have_text("Booked: Desk A3 · 10:00–12:00")
    await expect(bar(page).locator(".main")).to_have_text("Done")
    await expect(bar(page)).to_contain_text(f"{in_words(DAY)} · 2\u00a0h")
    await expect(bar(page).get_by_text(SPACES[0]["name"])).to_be_visible()
    # The user's own booking is listed, but is not counted as unread or announced to screen readers.
    await expect(page.locator("#bell-list li")).to_have_count(1)
    await expect(page.locator("#bell-count, #bell-said")).to_have_text(["", ""])
    await expect(page.locator(".toast", has_text="Booked")).to_have_count(0)
    await assert_accessible(page)
    async with page.expect_download() as coming:
        await row_action(bar(page), "calendar")
    assert (await coming.value).suggested_filename == f"deskraft-A3-{date_of(DAY)}.ics"
    await press(page, "Cancel booking")
    await expect(cell(page, "A3, 10:00")).to_be_visible()
    await expect(page.locator(".toast", has_text="Cancelled: Desk A3")).to_be_visible()


async def test_book_and_move_with_keyboard_only(cluster: ProcessCluster, open_page: OpenPage) -> None:
    """Tab reaches the grid; arrows, Home, End and Page Down move the focus; Shift+arrows extend the selection; Enter books."""
    (node, *_) = cluster
    keys = await Person.registered(cluster, "keys")
    page = await visit(open_page, node, "keys", language="ru")
    for _ in range(MAX_TABS):
        if await page.evaluate("document.activeElement.getAttribute('role') === 'gridcell'"):
            break
        await page.keyboard.press("Tab")
    await expect(cell(page, "A1, 08:00", "свободно")).to_be_focused()
    for key, name in (
        ("End", "A1, 21:00"),
        ("PageDown", "A11, 21:00"),
        ("Control+Home", "A1, 08:00"),
        ("ArrowDown", "A2, 08:00"),
        ("ArrowRight", "A2, 09:00"),
    ):
        await page.keyboard.press(key)
        await expect(cell(page, name, "свободно")).to_be_focused()
    await page.keyboard.press("Shift+ArrowRight")
    await page.keyboard.press("Shift+ArrowRight")
    await page.keyboard.press("Shift+ArrowLeft")
    await expect(bar(page)).to_contain_text("A2 · 09:00–11:00")
    await expect(cell(page, "A2, 10:00", "свободно")).to_have_attribute("aria-selected", "true")
    await until_released(bar(page).locator(".main"))
    await page.keyboard.press("Enter")
    await expect(bar(page).get_by_role("heading", name="Забронировано: Место A2")).to_be_focused()
    assert [each["seat_id"] for each in await bookings_of(keys)] == ["A2"]
    await page.keyboard.press("Escape")
    await expect(cell(page, "A2, 10:00", "ваше")).to_be_focused()
    # Enter on the user's own booking opens its actions in the booking bar.
    await page.keyboard.press("Enter")
    await expect(bar(page)).to_contain_text("Ваша бронь")
    await page.keyboard.press("Escape")
    await page.keyboard.press("ArrowDown")
    await page.keyboard.press("Enter")
    await press_enter(bar(page).get_by_role("button", name="Перенести сюда"))
    await close_ticket(page)
    await expect(cell(page, "A3, 10:00", "ваше")).to_be_visible()
    await expect(cell(page, "A2, 10:00", "свободно")).to_be_visible()


async def test_book_by_touch_on_phone(cluster: ProcessCluster, open_page: OpenPage) -> None:
    """The user picks a time and a desk, or keeps the suggested desk, then confirms. The page never scrolls horizontally."""
    (node, *_) = cluster
    thumb = await Person.registered(cluster, "thumb")
    page = await visit(open_page, node, "thumb", device="phone", scheme="dark")
    await assert_no_sideways_scroll(page)
    await set_hours(page, "12:00", "15:00")
    await tile(page, "A4").tap()
    await expect(bar(page)).to_contain_text("A4 · 12:00–15:00")
    await assert_no_sideways_scroll(page)
    await assert_accessible(page)
    await bar(page).get_by_role("button", name="Book", exact=True).tap()
    await close_ticket(page)
    await expect(tile(page, "A4")).to_have_attribute("data-state", "mine")
    await start_chip(page, "16:00").check()
    await bar(page).get_by_role("button", name="Book", exact=True).tap()
    await expect(bar(page)).to_contain_text("Booked: Desk A4 · 16:00–19:00")
    assert len(await bookings_of(thumb)) == 2


async def test_when_two_users_book_one_seat_loser_is_offered_another_desk_at_her_hours(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """Two users click "Book" at once. The loser sees that the seat is taken and books another desk with one click."""
    names = ("left", "right")
    people = [await Person.registered(cluster, name) for name in names]
    pages = [await visit(open_page, node, name) for node, name in zip(list(cluster)[:2], names, strict=True)]
    for page in pages:
        await cell(page, "A5, 10:00").click()
        await until_released(bar(page).locator(".main"))
    # The loser's button may already name another desk, because a live update reports the taken seat before the click.
    now = (
        "document.querySelector('.book-bar[data-mode=choice]:not(:has(.warn:not([hidden]))) .main')?.click()"
    )
    await asyncio.gather(*(page.evaluate(now) for page in pages))
    for page in pages:
        await expect(
            bar(page).locator(".book-mark").or_(bar(page).get_by_text("A5 was just taken"))
        ).to_be_visible()
    has = [len(await bookings_of(person)) for person in people]
    assert sorted(has) == [0, 1]
    loser = pages[has.index(0)]
    await expect(bar(loser).get_by_role("button")).to_have_text("Book")
    await assert_accessible(loser)
    await press(loser, "Book")
    await expect(bar(loser)).to_contain_text("Booked: Desk A1 · 10:00–11:00")


async def test_bookings_by_others_update_grid_without_full_rerender(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """Bob books through another node. If he takes the selected slot, the booking bar reports that it is taken."""
    (node, other, _) = cluster
    bob = await Person.registered(cluster, "bob", other)
    page = await visit(open_page, node)
    await page.evaluate("document.querySelector('.book-row').dataset.kept = ''")
    await cell(page, "A6, 10:00").click()
    booking = await bob.book("A6", at(10))
    await expect(cell(page, "A6, 10:00", "taken")).to_be_visible()
    await expect(bar(page)).to_contain_text("A6 was just taken")
    await bob.call("POST", f"/api/v1/bookings/{booking['id']}/move", {"seat_id": "A7"})
    await expect(cell(page, "A7, 10:00", "taken")).to_be_visible()
    await expect(cell(page, "A6, 10:00")).to_be_visible()
    assert await page.locator(".book-row[data-kept]").count() == 1, "nothing was drawn anew"


async def test_node_crash_during_booking_books_once_on_other_node(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The node is paused with the request in flight and then killed. The page retries on another node."""
    leader = await cluster.wait_for_leader()
    serving, witness = [node for node in cluster if node is not leader]
    person = await Person.registered(cluster, "survivor", witness)
    page = await visit(open_page, serving, "survivor")
    await cell(page, "A8, 10:00").click()
    serving.pause()
    await press(page, "Book")
    await expect(cell(page, "A8, 10:00", "booking")).to_be_visible()
    serving.kill()
    await close_ticket(page)
    await expect(cell(page, "A8, 10:00", "yours")).to_be_visible()
    assert len(await bookings_of(person)) == 1
    serving.start()
    await cluster.wait_until_ready()


async def test_reload_during_booking_books_once(cluster: ProcessCluster, open_page: OpenPage) -> None:
    """The response is lost in the reload, and the reloaded page retries with the same idempotency key."""
    (node, *_) = cluster
    person = await Person.registered(cluster, "hasty")
    page = await visit(open_page, node, "hasty")
    arrived: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    async def swallow(route: Route) -> None:
        await route.fetch()
        arrived.set_result(None)

    await page.route("**/api/v1/bookings", swallow, times=1)
    await cell(page, "A9, 10:00").click()
    await bar(page).get_by_role("button", name="Book", exact=True).dblclick()
    await arrived
    await page.reload()
    await expect(bar(page)).to_contain_text("Booked: Desk A9 · 10:00–11:00")
    await close_ticket(page)
    await expect(cell(page, "A9, 10:00", "yours")).to_be_visible()
    assert len(await bookings_of(person)) == 1
    assert await page.evaluate("sessionStorage.getItem('unanswered')") == "[]"


async def test_waitlisted_user_gets_seat_after_cancellation(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """A taken desk offers the waitlist only once no other desk is free."""
    (node, other, _) = cluster
    bob = await Person.registered(cluster, "holder", other)
    await Person.registered(cluster, "waiter")
    booking = await bob.book("W1", at(16), space_id="neva")
    page = await visit(open_page, node, "waiter", space="neva")
    await cell(page, "W1, 16:00", "taken").click()
    await expect(bar(page)).to_contain_text("W1 is taken at this time. Desk W2 is free instead.")
    await expect(bar(page).get_by_role("button")).to_have_text("Book")
    for number in range(2, 9):
        await bob.book(f"W{number}", at(16), space_id="neva")
    await expect(bar(page).get_by_role("button", name="17:00–18:00")).to_be_visible()
    await press(page, "Wait for this desk")
    await expect(
        page.locator(".toast", has_text="You’re on the waitlist: Desk W1 · 16:00–17:00")
    ).to_be_visible()
    await expect(cell(page, "W1, 16:00", "taken, you’re on the waitlist")).to_be_visible()
    await bob.call("POST", f"/api/v1/bookings/{booking['id']}/cancel")
    await expect(cell(page, "W1, 16:00", "yours")).to_be_visible()
    await expect(page.locator(".toast", has_text="it’s yours: Desk W1 · 16:00–17:00")).to_be_visible()


async def test_full_space_offers_waitlist_for_any_desk(cluster: ProcessCluster, open_page: OpenPage) -> None:
    """The page reports that no desk is free and offers the waitlist. An anonymous visitor must log in to join."""
    (node, *_) = cluster
    holder = await Person.registered(cluster, "all-eight")
    await Person.registered(cluster, "patient")
    places = [
        {"space_id": "neva", "seat_id": f"W{number}", "starts_at": at(18).isoformat()}
        for number in range(1, 9)
    ]
    await holder.call("POST", "/api/v1/bookings/basket", {"items": places})
    page = await visit(open_page, node, space="neva")
    await set_hours(page, "18:00", "19:00")
    await expect(bar(page).get_by_role("heading")).to_have_text("No desks are free at this time")
    await press(page, "Wait for any desk")
    form = page.locator("dialog form")
    await form.locator("[name=username]").fill("patient")
    await form.locator("[name=password]").fill(PASSWORD)
    await form.locator("button[type=submit]").click()
    await expect(page.locator(".toast", has_text="You’re on the waitlist: Any desk · ")).to_be_visible()


async def test_grid_supports_moving_undoing_cancelling_and_weekly_booking(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """A weekly series with one conflicting date reports the result for each date."""
    (node, other, _) = cluster
    bob = await Person.registered(cluster, "bystander", other)
    await bob.book("A11", at(10, DAY + timedelta(weeks=1)))
    person = await Person.registered(cluster, "owner")
    await person.book("A12", at(10), slots=2)
    page = await visit(open_page, node, "owner")
    await drag(page, "A11, 11:00", "A11, 13:00")
    await press(page, "Move here")
    await expect(bar(page)).to_contain_text("Moved: Desk A11 · 11:00–14:00")
    await press(page, "Undo")
    await expect(cell(page, "A12, 10:00", "yours")).to_be_visible()
    await expect(cell(page, "A11, 13:00")).to_be_visible()
    await cell(page, "A12, 10:00", "yours").click()
    await row_action(bar(page), "cancel")
    await expect(cell(page, "A12, 10:00")).to_be_visible()
    await cell(page, "A11, 10:00").click()
    await repeat_until(page, date_of(DAY + timedelta(weeks=2)))
    await press(page, "Book")
    await expect(page.locator(".series-dates [data-state=taken]")).to_have_count(1)
    await accept_dates(page)
    await expect(bar(page).get_by_role("heading")).to_have_text("2 of 3 days booked")
    await expect(bar(page).get_by_role("listitem")).to_have_count(3)
    await press(page, "Cancel all")
    await expect(cell(page, "A11, 10:00")).to_be_visible()
    assert await bookings_of(person) == []


async def test_offline_booking_shows_notice_and_is_sent_on_reconnect(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The page reports the missing network immediately, and creates exactly one booking after reconnecting."""
    (node, *_) = cluster
    person = await Person.registered(cluster, "tunnel")
    page = await visit(open_page, node, "tunnel")
    await cell(page, "A15, 10:00").click()
    await page.context.set_offline(True)
    await press(page, "Book")
    await expect(bar(page)).to_contain_text("No network. We’ll book it as soon as you’re back online.")
    await page.context.set_offline(False)
    await expect(bar(page)).to_contain_text("Booked: Desk A15 · 10:00–11:00")
    assert len(await bookings_of(person)) == 1


async def test_floor_plan_shows_seat_states_and_filters_narrow_timeline(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """Seats with coordinates appear on the plan with their state for the selected hours. Attribute filters hide other seats."""
    (node, *_) = cluster
    admin = await Person.administrator(cluster)
    for number, attributes in ((1, ["monitor"]), (2, ["monitor", "quiet"]), (3, [])):
        await admin.call(
            "PATCH",
            f"/api/v1/admin/spaces/neva/seats/W{number}",
            {"x": number, "y": 0, "attributes": attributes},
        )
    await admin.book("W1", at(12), space_id="neva")
    page = await visit(open_page, node, space="neva")
    await set_hours(page, "12:00", "13:00")
    desks = page.locator(".book-desk")
    await expect(desks).to_have_count(3)
    await expect(desks.first).to_have_attribute("data-state", "taken")
    await desks.nth(1).click()
    await expect(bar(page)).to_contain_text("W2 · 12:00–13:00")
    await expect(tile(page, "W2")).to_have_attribute("aria-pressed", "true")
    await show_timeline(page)
    await page.get_by_role("button", name="Filters").click()
    await page.get_by_role("checkbox", name="quiet").check()
    await expect(page.get_by_role("rowheader")).to_have_count(1)
    await page.get_by_role("checkbox", name="quiet").uncheck()
    await admin.call("PATCH", "/api/v1/admin/spaces/neva/seats/W3", {"label": "By the stairs"})
    await expect(page.get_by_role("rowheader", name="By the stairs")).to_be_visible()
    # The selection survives the grid's re-render.
    await expect(bar(page)).to_contain_text("W2 · 12:00–13:00")
    await expect(cell(page, "W2, 12:00")).to_have_attribute("aria-selected", "true")
    await open_day(page, "neva", date_of(day_after(4)))
    await expect(cell(page, "W1, 12:00")).to_be_visible()
