"""Browser test of the demo's guided tour and its sample member."""

from tests.api.conftest import Node
from tests.api.fake_replica import FakeReplica
from tests.api.support.accounts import add_sample_customer, add_sample_member
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import set_clock
from tests.browser.pages import VIEWPORTS, assert_accessible, log_out

HINTS = 5


async def test_demo_tour_opens_from_its_tab_and_can_be_reopened(
    node: Node, replica: FakeReplica, open_page: OpenPage
) -> None:
    replica.cluster = "demo"
    page = await open_page(str(node.client.make_url("/")))
    await page.get_by_role("link", name="Demo tour").click()
    for number in range(1, HINTS + 1):
        hint = page.get_by_role("region", name=f"Tip {number} of {HINTS}")
        await expect(hint).to_be_visible()
        await expect(page.locator(".tour-at")).to_be_in_viewport()
        if number == 3:  # This hint is about the selection.
            own, selection = await hint.bounding_box(), await page.locator(".book-bar").bounding_box()
            assert own and selection and own["y"] + own["height"] <= selection["y"]
        await assert_accessible(page, within="#tour, .tour-at" if number > 1 else "")
        await hint.get_by_role("button", name="Next" if number < HINTS else "Done").click()
    await expect(page.locator("#tour, .tour-at")).to_have_count(0)
    await page.get_by_role("link", name="Demo tour").click()
    await expect(page.locator("#tour")).to_be_visible()
    await page.keyboard.press("Escape")
    await expect(page.locator("#tour")).to_have_count(0)


async def test_visitor_tries_demo_as_member_from_tour_header_and_dialog(
    node: Node, replica: FakeReplica, open_page: OpenPage
) -> None:
    replica.cluster = "demo"
    await RoomOffice().open(node)
    await add_sample_member(node)
    await add_sample_customer(node)
    page = await open_page("about:blank")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url("/")))
    await page.get_by_role("link", name="Demo tour").click()
    for _ in range(HINTS):
        await page.locator("#tour .main").click()
    await page.get_by_role("button", name="See rooms as a member").click()
    await expect(page.locator("[data-room]")).to_have_count(2)
    await expect(page.locator("#tour, #nav [data-view=tour]")).to_have_count(0)
    await log_out(page)
    await page.locator("#try").click()
    await expect(page.locator("#who")).to_have_text("sample-marta")
    await log_out(page)
    await page.locator("#login").click()
    await page.locator("dialog").get_by_role("button", name="Try as a member").click()
    await expect(page.locator("#who")).to_have_text("sample-marta")
    await page.locator("#language").select_option("ru")  # Its tabs are the widest.
    await expect(page.locator("#nav [data-view=cluster]")).to_have_text("Кластер")
    for device in ("desktop", "phone"):
        await page.set_viewport_size(VIEWPORTS[device])
        await expect(page.locator("#nav [data-view=cluster]")).to_be_in_viewport(ratio=0.9)
