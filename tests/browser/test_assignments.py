"""Browser tests of fixed desks: staff create and end an assignment, and its holder releases single days."""

import pytest

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import id_of
from tests.browser.assertions import expect
from tests.browser.booking import bar, open_day
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, goto_as, row_action
from tests.browser.support.front_desk import open_busy_desk


@pytest.mark.parametrize(
    ("language", "device"), [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]
)
async def test_fixed_desk_is_assigned_then_freed_for_a_day_taken_back_and_unassigned(
    node: Node, open_page: OpenPage, language: str, device: str
) -> None:
    async def inspect(shown):
        await assert_accessible(shown)
        await assert_no_sideways_scroll(shown)

    url = str(node.client.make_url("/").with_host("127.0.0.1"))
    page = await open_busy_desk(
        node, open_page, "desk?space=hq&as=list", language=language, device=device, is_tidy=True
    )
    await expect(page.locator("[data-booking]")).to_have_count(3)
    if device == "phone":
        await page.locator("#desk-more").click()
    await page.get_by_role("button", name="Fixed desks" if language == "en" else "Закреплённые места").click()
    await page.locator("[data-act=assign]").click()
    form = page.locator("dialog[open]").last
    await form.locator("[name=who]").fill("bob")
    await form.locator("[name=seat]").select_option("A3")
    await form.locator("[name=day][value=sun]").uncheck()
    await inspect(page)
    await form.locator("button.main").click()
    await expect(form.locator("[data-booking]")).to_contain_text("carol")
    await form.locator("[value=cancel]").check()
    await inspect(page)
    await form.locator("button.main").click()
    await expect(page.locator("[data-assignment]")).to_contain_text("bob")
    await inspect(page)
    await page.keyboard.press("Escape")
    holder_row = page.locator("[data-state=fixed]")
    await expect(holder_row).to_contain_text("bob")
    await inspect(page)

    own = await open_page("about:blank", language=language, device=device)
    await set_clock(own, node)
    await goto_as(own, url + "#/mine", "bob", PASSWORD)
    await own.locator("[data-act=release]").click()
    await own.locator("dialog [name=first]").fill(TUESDAY)
    await own.locator("dialog button.main").click()
    await expect(own.locator(f"[data-released='{TUESDAY}']")).to_be_visible()
    await inspect(own)
    await own.locator("[data-act=reclaim]").click()
    await expect(own.locator("[data-released]")).to_have_count(0)
    await own.get_by_role("button", name="Days off" if language == "en" else "Меня не будет").click()
    await own.locator("dialog input").first.fill("2026-11-25")
    await own.locator("dialog .admin-send .danger").click()
    await expect(own.locator("[data-released='2026-11-25']")).to_be_visible()
    await own.goto(url + f"#/book?space=hq&date={TUESDAY}")
    mine = own.locator(".book-stage [data-state=mine]:visible")
    await mine.first.click()
    await expect(own.locator(".book-bar a.main")).to_have_attribute("href", "#/mine")

    await row_action(holder_row, "end")
    await form.locator("button.danger").click()
    await expect(mine).to_have_count(0)


async def test_user_sees_days_of_own_fixed_desk_except_days_given_up_or_booked(
    node: Node, open_page: OpenPage
) -> None:
    admin, bob, path = await node.admin(), await node.user("bob"), "/api/v1/spaces/hq/assignments"
    kept = await booked(node, bob, "A1", MONDAY, 8, 14)
    body = {
        "seat_id": "A1",
        "user_id": await id_of(node, await node.user()),
        "from": MONDAY,
        "weekdays": ["mon", "tue", "wed"],
    }
    token = (await (await node.post(path, body, admin)).json())["affected"]["token"]
    await called(node, admin, path, body | {"affected_token": token, "if_affected": "keep"})
    page = await own_screen(node, open_page, "mine/week", language="en")
    await expect(
        page.locator(".view-book")
    ).to_be_visible()  # An old link to the week leads to the booking screen.
    await open_day(page, "hq", MONDAY)
    mine = page.locator(".book-stage [data-state=mine]:visible")
    await expect(mine).to_have_count(0)
    await called(node, bob, f"/api/v1/bookings/{kept['id']}/cancel")
    await expect(mine.first).to_be_visible()


async def test_book_suggests_the_holders_own_desk_on_a_day_that_was_given_away(node, open_page):
    alice, date = await node.user(), "2026-12-15"  # The date lies beyond the member's week.
    await booked(node, alice, "A2", "2026-11-22", 18)
    fixed = {"seat_id": "B1", "user_id": await id_of(node, alice), "from": TUESDAY}
    desk = await called(node, await node.admin(), "/api/v1/spaces/hq/assignments", fixed)
    await called(node, alice, f"/api/v1/spaces/hq/assignments/{desk['id']}/release", {"first": date})
    page = await own_screen(node, open_page, f"book?space=hq&date={date}&hours=10:00-12:00")
    await expect(bar(page)).to_contain_text("B1")
    await open_day(page, "hq", MONDAY)  # The desk is not Alice's yet.
    await expect(bar(page)).to_contain_text("A2")
