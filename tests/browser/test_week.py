"""Browser tests of the member's week, on which Book opens. They count the taps of an ordinary day on a phone.

The node's clock stands at 15:00 on Sunday, 22 November. Alice's usual desk is A2, from 09:00 to 18:00.
"""

from typing import Any

import pytest
import pytest_asyncio
from playwright.async_api import Locator, Page

from tests.api.conftest import Node
from tests.api.support.accounts import show_to
from tests.api.support.passes import PassOffice, change_seats
from tests.api.support.paths import SETTINGS, VISIBILITY
from tests.browser.assertions import expect
from tests.browser.booking import bar, close_ticket, stage, start_chip
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, booked, own_screen
from tests.browser.pages import (
    assert_accessible,
    assert_no_sideways_scroll,
    hold_requests,
    press_enter,
    row_action,
    skip_random_delays,
)

WEDNESDAY, THURSDAY = "2026-11-25", "2026-11-26"
PHONE = {"width": 390, "height": 780}
# Whether the element's centre is on the screen, with nothing on top of it.
IS_REACHABLE = """(node) => {
    const { left, top, width, height } = node.getBoundingClientRect();
    return node.contains(document.elementFromPoint(left + width / 2, top + height / 2));
}"""


class Phone:
    """Alice's phone. It counts her taps, and fails on a target that she would have to scroll to."""

    def __init__(self, page: Page) -> None:
        self.page, self.taps = page, 0

    async def tap(self, target: Locator) -> None:
        await expect(target).to_be_visible()
        assert await target.evaluate(IS_REACHABLE), f"{target} is covered or off the screen"
        await expect(target).to_be_enabled()
        box = await target.bounding_box()
        await self.page.touchscreen.tap(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
        self.taps += 1

    def day(self, date: str) -> Locator:
        return self.page.locator(f".week-day[data-date='{date}']")

    def button(self, name: str) -> Locator:
        return self.page.get_by_role("button", name=name)


@pytest_asyncio.fixture(loop_scope="session")
async def office(node: Node) -> PassOffice:
    office = PassOffice(node)
    await office.open()
    await office.set(policy={"passes_required": False})
    await show_to(node, office.alice, "groups")
    await show_to(node, office.bob, "groups")
    await office.book(1, 9, "A2", slots=9)
    return office


async def phone_of(office: PassOffice, open_page: OpenPage, **options: Any) -> Phone:
    page = await own_screen(office.node, open_page, "book", device="phone", **options)
    await page.set_viewport_size(PHONE)
    return Phone(page)


async def desks(office: PassOffice, token: str = "") -> list[tuple[str, str]]:
    items = (await office.get("/api/v1/bookings?when=upcoming&limit=200", token))["items"]
    return sorted(
        (item["starts_at"][:16], item["seat_id"]) for item in items if item["status"] != "cancelled"
    )


async def test_check_in_takes_one_tap(office: PassOffice, open_page: OpenPage) -> None:
    await office.post("/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 15})
    path = await office.book(2, 9, "A2", slots=9)
    await office.go_to(2, 9, 10)
    phone = await phone_of(office, open_page)
    card = phone.page.locator(".week-card")
    await expect(card).to_contain_text("Check in by 09:15")
    await assert_accessible(phone.page)
    await phone.tap(phone.button("Check in"))
    await expect(card).not_to_contain_text("Check in")
    assert (phone.taps, (await office.get(path))["check_in_by"]) == (1, None)


async def test_usual_desk_on_three_days_takes_three_taps_and_every_week_one_more(
    office: PassOffice, open_page: OpenPage
) -> None:
    await office.book(3, 12, "A2", token=office.bob)
    await office.go_to(1, 19)
    phone = await phone_of(office, open_page)
    await expect(phone.day(WEDNESDAY)).to_contain_text("Desk A2 isn’t free")
    for date, name in (
        (TUESDAY, "A2, Tuesday 24"),
        (WEDNESDAY, "A1, Wednesday 25"),
        (THURSDAY, "A2, Thursday 26"),
    ):
        await phone.tap(phone.button(f"Book Desk {name} November"))
        await expect(phone.day(date).get_by_role("button", name="Undo")).to_be_visible()
    expected = [(f"{TUESDAY}T09:00", "A2"), (f"{WEDNESDAY}T09:00", "A1"), (f"{THURSDAY}T09:00", "A2")]
    assert (phone.taps, await desks(office)) == (3, expected)
    await assert_accessible(phone.page)
    await assert_no_sideways_scroll(phone.page)
    await phone.tap(phone.button("Make it every week"))
    await expect(phone.page.locator(".toast")).to_contain_text("Dates booked: 36 of 36.")
    await expect(phone.button("Make it every week")).to_have_count(0)
    later = (await desks(office))[3:7]
    assert (phone.taps, later) == (4, [(f"2026-12-0{day}T09:00", "A2") for day in (1, 2, 3, 8)])
    await phone.page.locator(".toast").get_by_role("button", name="Undo").tap()
    await expect(phone.button("Make it every week")).to_be_visible()
    await phone.day(TUESDAY).get_by_role("button", name="Undo").tap()
    await expect(phone.button("Book Desk A2, Tuesday")).to_be_focused()
    assert await desks(office) == expected[1:]


async def test_team_is_on_the_first_screen_live_and_sitting_near_takes_three_taps(
    office: PassOffice, open_page: OpenPage
) -> None:
    """The plan is 30 desks wide, and opens on Alice's end of it."""
    await change_seats(
        office,
        add=[{"id": f"S{number}", "x": number % 30, "y": 1 + number // 30} for number in range(90)],
        change=[{"id": "A2", "x": 29, "y": 0}, {"id": "A3", "x": 26, "y": 0}],
    )
    phone = await phone_of(office, open_page)
    page = phone.page
    await expect(phone.day(TUESDAY)).to_be_visible()
    await skip_random_delays(page)
    await office.book(2, 11, "A3", token=office.bob)
    await expect(phone.day(TUESDAY).locator(".face")).to_have_text("BO")
    await expect(phone.day(TUESDAY)).to_be_in_viewport(ratio=1)
    await phone.tap(page.get_by_role("link", name="Tuesday 24 November. Who’s in: bob"))
    await expect(page.locator(".desk-face")).to_have_text("BO")
    usual = page.locator(".book-desk", has_text="Desk A2").locator("rect").first
    await expect(usual).to_be_in_viewport(ratio=1)
    size = await usual.bounding_box()
    assert min(size["width"], size["height"]) >= 24
    await assert_accessible(page)
    await phone.tap(phone.button("Sit near: bob"))
    await expect(bar(page)).to_contain_text("S26")
    await phone.tap(bar(page).get_by_role("button", name="Book", exact=True))
    await expect(bar(page)).to_contain_text("Booked: Desk S26 · 09:00–18:00")
    assert (phone.taps, await page.evaluate("scrollY")) == (3, 0)
    await close_ticket(page)
    await page.get_by_role("link", name="Your week").tap()
    await expect(phone.day(TUESDAY)).to_contain_text("✓ S26")


async def test_earlier_desk_cannot_be_booked_during_search_for_one_near_a_colleague(office, open_page):
    await change_seats(office, add=[{"id": "S1", "x": 9, "y": 1}], change=[{"id": "A3", "x": 9, "y": 0}])
    await office.book(2, 11, "A3", token=office.bob)
    phone = await phone_of(office, open_page)
    page = phone.page
    may_answer = await hold_requests(page, "near=bob")
    await page.get_by_role("link", name="Tuesday 24 November. Who’s in: bob").tap()
    await expect(bar(page)).to_contain_text("Desk A2")
    book = bar(page).get_by_role("button", name="Book", exact=True)
    await book.tap(trial=True)
    async with page.expect_request(lambda request: "near=bob" in request.url):
        await phone.button("Sit near: bob").tap()
    await book.tap(force=True)
    may_answer.set()
    await expect(bar(page)).to_contain_text("Desk S1")
    await book.tap()
    await expect(bar(page)).to_contain_text("Booked: Desk S1")
    assert await desks(office) == [(f"{MONDAY}T09:00", "A2"), (f"{TUESDAY}T09:00", "S1")]


async def test_offer_follows_other_bookings_and_a_full_office_offers_the_waitlist(
    office: PassOffice, open_page: OpenPage
) -> None:
    phone = await phone_of(office, open_page)
    for taken, next_offer in (
        ("A2", "Book Desk A1"),
        ("A1", "Book Desk A3"),
        ("A3", "Book Desk B1"),
        ("B1", "Join waitlist"),
    ):
        await office.book(2, 9, taken, token=office.admin)
        await expect(phone.day(TUESDAY).get_by_role("button")).to_have_text(next_offer)
    await phone.tap(phone.button("Join waitlist"))
    await expect(phone.day(TUESDAY)).to_contain_text("on the waitlist")


async def test_waitlist_of_a_full_office_states_its_cost(office: PassOffice, open_page: OpenPage) -> None:
    for seat in ("A1", "A2", "A3", "B1"):
        await office.book(2, 9, seat, token=office.admin)
    await office.set(policy={"passes_required": True})
    await office.grant(1)
    phone = await phone_of(office, open_page)
    await expect(phone.day(TUESDAY).get_by_role("button")).to_have_text("Join waitlist")
    await expect(phone.day(TUESDAY)).to_contain_text("Your pass is charged if you get a place.")


async def test_offer_past_the_deadline_can_be_cancelled_until_its_approval(
    office: PassOffice, open_page: OpenPage
) -> None:
    await office.set(policy={"approval_minutes": 600, "cancel_cutoff_minutes": 48 * 60})
    phone = await phone_of(office, open_page)
    await expect(phone.day(TUESDAY)).to_contain_text("Can be cancelled until it is approved")
    await phone.tap(phone.button("Book Desk A2, Tuesday"))
    await expect(
        phone.page.get_by_role("dialog", name="Can be cancelled until it is approved")
    ).to_be_visible()


async def test_button_shows_cost_and_approval_and_a_day_without_a_pass_has_none(
    office: PassOffice, open_page: OpenPage
) -> None:
    await office.set(policy={"passes_required": True, "approval_minutes": 600})
    await office.grant(1)
    phone = await phone_of(office, open_page)
    await expect(phone.day(TUESDAY)).to_contain_text("needs approval")
    await phone.tap(phone.button("Book Desk A2, 1 desk day, Tuesday"))
    await expect(phone.day(TUESDAY)).to_contain_text("waiting for approval")
    await expect(phone.page.locator(".week-days > li", has_text="pass")).to_have_count(1)
    await expect(phone.day(WEDNESDAY).get_by_role("button")).to_have_count(0)
    await assert_accessible(phone.page)


async def test_fixed_desk_and_second_space(office: PassOffice, open_page: OpenPage) -> None:
    body = {"seat_id": "B1", "user_id": office.alice_id, "from": office.day(0), "weekdays": ["sun", "tue"]}
    await office.post("/api/v1/spaces/hq/assignments", body, status=201)
    phone = await phone_of(office, open_page)
    await expect(phone.page.locator(".week-card")).to_contain_text("Desk B1")
    await expect(phone.day(TUESDAY)).to_contain_text("Your fixed desk")
    await phone.page.get_by_label("Space").select_option("berlin")
    await phone.button("Book Desk D1, Wednesday").tap()
    await expect(phone.day(WEDNESDAY)).to_contain_text("✓ Desk D1")
    await phone.page.get_by_label("Space").select_option("hq")
    await expect(phone.day(WEDNESDAY)).to_contain_text("Berlin")


async def test_deputy_books_from_the_week_and_the_plan_of_the_person_she_represents(
    office: PassOffice, open_page: OpenPage
) -> None:
    await office.node.put("/api/v1/me/deputies", {"logins": ["alice"]}, office.bob)
    await office.book(1, 10, "B1", token=office.bob, slots=4)
    phone = await phone_of(office, open_page)
    await phone.page.get_by_label("Whose week").select_option("For bob")
    await phone.tap(phone.button("Book Desk B1, Tuesday"))
    await expect(phone.day(TUESDAY)).to_contain_text("✓ Desk B1")
    await phone.day(WEDNESDAY).get_by_role("link").tap()
    await phone.page.locator(".book-tile[data-seat=A3]").tap()
    await bar(phone.page).get_by_role("button", name="Book", exact=True).tap()
    await expect(phone.page.locator(".ticket-fact").first).to_contain_text("For bob")
    assert (await desks(office, office.bob))[1:] == [(f"{TUESDAY}T10:00", "B1"), (f"{WEDNESDAY}T10:00", "A3")]


async def test_desktop_has_week_and_plan_and_works_by_keyboard(
    office: PassOffice, open_page: OpenPage
) -> None:
    page = await own_screen(office.node, open_page, "book")
    await page.get_by_role("link", name="Tuesday 24 November").press("Enter")
    await expect(stage(page)).to_have_attribute("data-day", f"hq {TUESDAY}")
    await expect(page.locator(".week-day[aria-current]")).to_contain_text("09:00–18:00")
    await page.keyboard.press("Tab")
    await press_enter(page.locator(":focus"))
    await expect(page.get_by_role("gridcell", name="Desk A2, 12:00, yours")).to_be_visible()
    await expect(page.get_by_role("button", name="Undo: Desk A2")).to_be_focused()
    # The day is dimmed while it is read again after the booking.
    await page.wait_for_timeout(1000)
    await expect(stage(page)).to_have_css("opacity", "1")
    await assert_accessible(page)
    await page.locator(f".week-day[data-date='{MONDAY}'] [data-act=menu]").click()
    await page.locator(":popover-open [data-act=cancel]").click()
    await expect(page.get_by_role("button", name="Book Desk A2, Monday")).to_be_visible()


@pytest.mark.parametrize(
    ("default", "text", "answer", "stored"),
    [
        ("nobody", "Now only staff can", "Yes, show me", "everybody"),
        ("nobody", "Now only staff can", "No, thanks", "nobody"),
        ("groups", "People in your groups can see", "Hide me", "nobody"),
    ],
)
async def test_newcomer_starts_on_the_plan_and_is_told_or_asked_once(
    node: Node, open_page: OpenPage, default: str, text: str, answer: str, stored: str
) -> None:
    assert (await node.patch(SETTINGS, {"default_shown_to": default}, await node.admin())).ok
    alice = await node.user()
    if default == "nobody":
        assert (await node.patch(SETTINGS, {"registration": "invitation"}, await node.admin())).ok
    page = await own_screen(node, open_page, "book", device="phone")
    await expect(stage(page)).to_be_visible()
    question = page.get_by_role("group", name="Who sees where you sit")
    await expect(question).to_contain_text(text)
    await question.get_by_role("button", name=answer).tap()
    await expect(question).to_have_count(0)
    assert await (await node.get(VISIBILITY, alice)).json() == {"shown_to": stored}
    await page.reload()
    await expect(stage(page)).to_be_visible()
    await expect(question).to_have_count(0)


async def test_customer_gets_no_team_or_question_and_no_week_until_she_has_a_habit(
    node: Node, open_page: OpenPage
) -> None:
    alice = await node.user()
    await show_to(node, await node.user("bob"), "everybody")
    await booked(node, alice, "A1", MONDAY, 14, 2)
    page = await own_screen(node, open_page, "book", device="phone")
    await expect(stage(page)).to_be_visible()
    await expect(page.locator(".week")).to_be_hidden()
    for day in (TUESDAY, THURSDAY):
        await booked(node, alice, "A1", day, 14, 2)
    await page.goto("about:blank")
    await page.goto(str(node.client.make_url("/")))
    await expect(Phone(page).day(WEDNESDAY)).to_contain_text("14:00–16:00")
    await expect(page.locator(".week-ask")).to_be_empty()


async def test_customer_checks_in_without_a_week_and_can_still_cancel_before_the_start(
    office: PassOffice, open_page: OpenPage
) -> None:
    await show_to(office.node, office.bob, "nobody")
    await office.post("/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 15})
    await office.book(2, 11)
    await office.go_to(2, 10, 55)
    phone = await phone_of(office, open_page)
    await expect(stage(phone.page)).to_be_visible()
    await phone.tap(phone.button("Check in"))
    await expect(phone.page.locator(".week-card").get_by_role("button")).to_have_text(["Cancel", "⋯"])


async def test_every_week_keeps_each_days_hours_and_skips_no_week(
    office: PassOffice, open_page: OpenPage
) -> None:
    """With the weekend closed, the week reaches into the next one, where Alice has booked Tuesday."""
    await office.set(hours={"sat": None, "sun": None})
    await office.book(3, 9, "A2", slots=9)
    await office.book(5, 9, "A2", slots=4)
    await office.book(9, 9, "A2", slots=9)
    phone = await phone_of(office, open_page)
    every = phone.button("Make it every week")
    await expect(every).to_contain_text("Mon, Wed · 09:00–18:00")
    await expect(every).to_contain_text("Fri · 09:00–13:00")
    await phone.tap(every)
    await expect(every).to_have_count(0)
    items = (await office.get(f"/api/v1/bookings?from={office.day(8)}&to={office.day(19)}"))["items"]
    full_days = [f"{office.day(ahead)}T18" for ahead in (8, 9, 10, 15, 16, 17)]
    half_days = [f"{office.day(ahead)}T13" for ahead in (12, 19)]
    assert sorted(item["ends_at"][:13] for item in items) == sorted(full_days + half_days)
    await phone.page.locator(".toast").get_by_role("button", name="Undo").tap()
    await expect(phone.page.locator("#toasts")).to_contain_text("cancelled")
    assert len(await desks(office)) == 4


async def test_every_week_asks_before_it_spends_passes_and_shares_them_between_the_days(
    office: PassOffice, open_page: OpenPage
) -> None:
    await office.set(policy={"passes_required": True})
    await office.grant(5)
    await office.book(2, 9, "A2", slots=4)
    phone = await phone_of(office, open_page)
    await phone.button("Make it every week").tap()
    await phone.page.get_by_role("dialog").get_by_role("button", name="Book").tap()
    await expect(phone.page.locator(".toast")).to_contain_text("Dates booked: 4 of 4.")
    assert [start[:10] for start, _ in await desks(office)] == [
        office.day(ahead) for ahead in (1, 2, 8, 9, 15, 16)
    ]


async def test_every_week_explains_a_refusal_of_all_dates(office: PassOffice, open_page: OpenPage) -> None:
    closure = {"first": office.day(8), "last": office.day(100)}
    await office.post("/api/v1/admin/spaces/hq/days", closure, status=200)
    phone = await phone_of(office, open_page)
    await phone.button("Make it every week").tap()
    await expect(phone.page.locator(".toast")).to_contain_text("The space is closed at this time.")


async def test_booking_past_its_deadline_is_confirmed_first_and_offers_no_cancel(
    office: PassOffice, open_page: OpenPage
) -> None:
    await office.set(policy={"passes_required": True, "cancel_cutoff_minutes": 48 * 60})
    await office.grant(5)
    phone = await phone_of(office, open_page)
    await expect(phone.day(WEDNESDAY)).to_contain_text("Cancel by 09:00 on Mon 23 Nov")
    await phone.tap(phone.button("Book Desk A2, 1 desk day, Tuesday"))
    question = phone.page.get_by_role("dialog", name="This booking cannot be cancelled")
    await expect(question).to_contain_text("Desk A2, 24 Nov 2026, 09:00–18:00")
    assert len(await desks(office)) == 1
    await question.get_by_role("button", name="Book").tap()
    terms = ["Paid: 1 desk day", "Cannot be cancelled"]
    await expect(phone.day(TUESDAY)).to_contain_text(" · ".join(terms))
    await expect(phone.day(TUESDAY).locator(".week-undo, [data-act=cancel]")).to_have_count(0)
    await phone.page.get_by_role("link", name="My bookings").tap()
    await expect(phone.page.locator(".item").last.locator(".what .quiet")).to_have_text(terms)
    await expect(phone.page.locator("[data-act=cancel]")).to_have_count(0)
    await row_action(phone.page.locator(".item").last, "move")
    await expect(start_chip(phone.page, "09:00")).to_be_enabled()
    await expect(start_chip(phone.page, "10:00")).to_be_disabled()


async def test_week_explains_a_closed_day_and_the_deadline_of_a_request(
    office: PassOffice, open_page: OpenPage
) -> None:
    closure = {"first": THURSDAY, "reason": "Repairs"}
    assert (await office.node.post("/api/v1/admin/spaces/hq/days", closure, office.admin)).ok
    await office.set(policy={"approval_minutes": 600, "cancel_cutoff_minutes": 48 * 60})
    await office.book(2, 9)
    await office.book(3, 9)
    phone = await phone_of(office, open_page)
    await expect(phone.page.locator(".week-closed")).to_contain_text("Repairs")
    await expect(phone.day(TUESDAY)).to_contain_text("Can be cancelled until it is approved")
    await expect(phone.day(WEDNESDAY)).to_contain_text("Cancel by 09:00 on Mon 23 Nov")


async def test_week_lists_only_booked_days_beyond_the_horizon(
    office: PassOffice, open_page: OpenPage
) -> None:
    await office.book(4, 9, "A2", slots=9)
    await office.set(policy={"horizon_days": 2})
    phone = await phone_of(office, open_page)
    await expect(phone.page.locator(".week-date b")).to_have_text(["22", "23", "24", "26"])
    await expect(phone.page.locator(".week-later")).to_have_count(0)


async def test_broken_fixed_desk_is_replaced_in_one_tap(office: PassOffice, open_page: OpenPage) -> None:
    body = {"seat_id": "B1", "user_id": office.alice_id, "from": TUESDAY}
    await office.post("/api/v1/spaces/hq/assignments", body, status=201)
    outage = {"starts_at": f"{TUESDAY}T08:00:00+03:00", "ends_at": f"{TUESDAY}T22:00:00+03:00"}
    assert (
        await office.node.patch("/api/v1/admin/spaces/hq/seats/B1", {"outages": [outage]}, office.admin)
    ).ok
    phone = await phone_of(office, open_page)
    await expect(phone.day(TUESDAY)).to_contain_text("Your fixed desk Desk B1 is unavailable")
    await phone.tap(phone.day(TUESDAY).get_by_role("button", name="Book"))
    await expect(phone.day(TUESDAY)).to_contain_text("✓ Desk A")


async def test_old_link_to_a_desks_week_opens_that_day(office: PassOffice, open_page: OpenPage) -> None:
    page = await own_screen(office.node, open_page, f"week?space=hq&seat=A2&date={TUESDAY}", device="phone")
    await expect(stage(page)).to_have_attribute("data-day", f"hq {TUESDAY}")


@pytest.mark.parametrize(
    ("opens", "closes", "offered"), [("10:00", "24:00", "10:00–19:00"), ("09:00", "17:00", "09:00–17:00")]
)
async def test_second_office_names_the_hours_that_it_replaces(office, open_page, opens, closes, offered):
    annex = {"id": "annex", "name": "Annex", "timezone": "Europe/Moscow", "seats": [{"id": "N1"}]}
    hours = {"opens": opens, "closes": closes, "slot_minutes": 60}
    await office.post("/api/v1/admin/spaces", annex | hours, status=201)
    page = await own_screen(office.node, open_page, f"book?space=annex&date={TUESDAY}")
    for part in (Phone(page).day(TUESDAY), bar(page)):
        await expect(part).to_contain_text(offered)
        await expect(part).to_contain_text("Instead of your usual 09:00–18:00")
    await page.evaluate("location.hash += '&hours=09:00-18:00'")
    await expect(bar(page)).to_contain_text("The hours have changed: 09:00–18:00")
    await expect(bar(page)).to_contain_text(offered)
