"""Browser test of "who is in": users who opted in are shown by name on the floor plan and in the lists."""

import re

import pytest

from tests.api.conftest import Node
from tests.api.support.accounts import id_of, show_to
from tests.api.support.paths import VISIBILITY
from tests.browser.assertions import expect
from tests.browser.booking import set_hours, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, skip_random_delays

SEATS = "/api/v1/admin/spaces/hq/seats"


@pytest.mark.parametrize(
    ("language", "device"), [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]
)
async def test_only_opted_in_users_are_shown_by_name(
    node: Node, open_page: OpenPage, language: str, device: str
) -> None:
    """Alice sees Bob but not Carol. She follows Bob and then changes her own visibility."""
    alice, bob, carol = [await node.user(each) for each in ("alice", "bob", "carol")]
    assert (await node.patch(f"{SEATS}/A2", {"x": 0, "y": 0}, await node.admin())).status == 200
    await show_to(node, bob, "everybody")
    await booked(node, bob, "A2", TUESDAY, 8, 2)
    await booked(node, carol, "A3", TUESDAY, 8, 2)
    page = await own_screen(
        node, open_page, f"book?space=hq&date={TUESDAY}", language=language, device=device
    )
    company = page.locator(".book-company li")
    await expect(company).to_have_count(1)
    await expect(company).to_contain_text("bob")
    await set_hours(page, "08:00", "10:00")
    if device == "desktop":
        await expect(tile(page, "A2")).to_contain_text("bob")
    await expect(page.locator(".book-desk.named .desk-face")).to_have_text("BO")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)

    near, follow = (
        ("Sit near: bob", "Follow: bob") if language == "en" else ("Сесть рядом: bob", "Подписаться: bob")
    )
    await expect(page.get_by_role("button", name=near)).to_have_count(0)  # Bob is a stranger so far.
    await company.get_by_role("button", name=follow).click()
    await expect(page.locator(".toast")).to_be_visible()
    followed = await (await node.get("/api/v1/me/colleagues", alice)).json()
    assert [each["login"] for each in followed["colleagues"]] == ["bob"]
    await expect(page.locator(".book-near").get_by_role("button", name=near)).to_be_visible()

    await page.evaluate("location.hash = '#/account'")
    await expect(page.locator("section.colleagues .item")).to_contain_text("bob")
    choice = page.locator("[name=visibility]")
    await expect(choice).to_have_value("nobody")
    await choice.select_option("groups")
    await expect(page.locator(".toast")).to_be_visible()
    assert await (await node.get(VISIBILITY, alice)).json() == {"shown_to": "groups"}
    await assert_accessible(page)


async def test_colleagues_stand_above_the_plan_and_the_desk_list_below_it(
    node: Node, open_page: OpenPage
) -> None:
    """Alice has no week, because nobody else is in her group. So the day has the whole width of the window."""
    admin = await node.admin()
    await called(node, admin, "/api/v1/admin/groups", {"id": "team", "name": "Team"})
    await called(
        node, admin, "/api/v1/admin/groups/team/members", {"add": [await id_of(node, await node.user())]}
    )
    bob = await node.user("bob")
    assert (await node.patch(f"{SEATS}/A2", {"x": 0, "y": 0}, await node.admin())).status == 200
    await show_to(node, bob, "everybody")
    await booked(node, bob, "A2", TUESDAY, 8, 2)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}")
    await expect(page.locator(".book-near")).to_be_visible()
    await expect(tile(page, "A1")).to_be_visible()
    plan = await page.locator(".book-map").bounding_box()
    desks = await page.locator(".book-desks").bounding_box()
    assert plan is not None and desks is not None
    colleagues = await page.locator(".book-near").bounding_box()
    assert colleagues["y"] + colleagues["height"] <= plan["y"]
    assert plan["y"] + plan["height"] <= desks["y"]


async def test_page_reads_only_its_own_seats_and_only_for_changes_of_its_day(
    node: Node, open_page: OpenPage
) -> None:
    _, bob = await node.user("alice"), await node.user("bob")
    await show_to(node, bob, "everybody")
    await booked(node, bob, "A1", TUESDAY, 8)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}")
    company = page.locator(".book-company li")
    await expect(company).to_have_count(1)
    # The bell reads the inbox a moment after the page has loaded.
    await page.wait_for_function(
        "() => performance.getEntriesByType('resource').some(({ name }) => name.includes('/me/inbox'))"
    )
    urls = [request.url for request in await page.requests()]
    lists = {url.partition("/api/v1/")[2] for url in urls if re.search(r"/spaces(\?|$)", url)}
    assert lists == {"spaces?seats_of=hq"}

    await skip_random_delays(page)
    reads: list[str] = []
    page.on("request", lambda request: reads.append(request.url))
    await booked(node, bob, "A2", "2026-12-08", 8)
    await page.wait_for_timeout(300)
    assert not reads
    await booked(node, bob, "A2", TUESDAY, 10)
    await expect(company).to_have_count(2)
    assert [url.partition("/api/v1/")[2] for url in reads] == [f"spaces/hq/people?date={TUESDAY}"]
