"""Browser tests of display names in staff invitations and the front desk's search, and of logging in on a shared computer."""

import pytest

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import register_and_log_in
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import own_screen, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll
from tests.browser.support.front_desk import act_on_booking, booking_row, open_busy_desk

VARIANTS = [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]


async def check_layout(page) -> None:
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)


@pytest.mark.parametrize(("language", "device"), VARIANTS)
async def test_invitation_sets_display_name_and_staff_role(
    node: Node, open_page: OpenPage, language, device
) -> None:
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
    page = await own_screen(node, open_page, "admin/people", language=language, device=device)
    await page.locator(".view-head button").click()
    form = page.locator("dialog form")
    await form.locator("[name=display_name]").fill("Семён Орлов")
    await form.locator("[name=role]").select_option("staff")
    await form.locator("[name=staff_of][value=hq]").check()
    await check_layout(page)
    await form.locator("button.main").click()
    link = await page.locator("input.secret").input_value()
    await page.locator("dialog[open] button.main").click()
    await expect(page.locator("[data-invitation]")).to_contain_text("Семён Орлов")

    invited = await open_page("about:blank", language=language, device=device)
    await set_clock(invited, node)
    await invited.goto(link)
    await invited.locator("[name=username]").fill("semen")
    await invited.locator("[name=new]").fill(PASSWORD)
    await check_layout(invited)
    await invited.keyboard.press("Enter")
    await expect(invited.locator("#who")).to_have_text("Семён Орлов")
    await expect(invited.locator("[data-view=desk]").first).to_be_attached()

    await invited.evaluate("location.hash = '#/account'")
    await invited.locator("[name=display_name]").fill("Сеня <b>")
    await invited.keyboard.press("Enter")
    await expect(invited.locator("#who")).to_have_text("Сеня <b>")
    await check_layout(invited)
    await page.locator(".filters select").first.select_option("staff")
    await expect(page.locator(".data-table tbody th a")).to_have_text(["Сеня <b>"])
    await check_layout(page)
    await page.get_by_role("link", name="Сеня <b>").click()
    await expect(page.locator("h1")).to_contain_text("Сеня <b>")
    await check_layout(page)


@pytest.mark.parametrize(("language", "device"), VARIANTS)
async def test_staff_books_extends_and_ends_booking_for_member(
    node: Node, open_page: OpenPage, language, device
) -> None:
    await register_and_log_in(node, "jlee", display_name="Jennifer Lee")
    page = await open_busy_desk(node, open_page, "desk?as=seats", language=language, device=device)
    hours = page.locator(".desk-heading span")
    await expect(hours.first).to_have_text("10:00")
    await check_layout(page)
    if device == "desktop":
        controls = await page.locator(".desk-controls:has(.desk-past)").bounding_box()
        assert controls["height"] < 60, "the search, the view and the earlier hours must share one line"
    await page.locator(".desk-past").click()
    await expect(hours.first).to_have_text("08:00")
    await page.locator(".segmented [value=list]").click()

    await page.locator(".view-head button.main").click()
    await page.locator("[name=who]").fill("jlee")
    options = page.locator("[data-person]")
    await expect(options).to_have_count(2)
    await expect(options.first).to_contain_text("Jennifer Lee")
    await expect(options.last).to_have_attribute("data-person", "guest")
    await check_layout(page)
    await page.keyboard.press("Enter")
    await expect(booking_row(page, "Jennifer Lee")).to_contain_text("10:00–12:00")
    token = (await node.tokens("jlee"))["access_token"]
    assert len((await (await node.get("/history", token)).json())["items"]) == 1

    await act_on_booking(page, "Jennifer Lee", "extend")
    await expect(page.locator("dialog")).to_contain_text("10:00–13:00")
    await page.locator("dialog button.main").click()
    await expect(booking_row(page, "Jennifer Lee")).to_contain_text("10:00–13:00")
    await check_layout(page)
    await act_on_booking(page, "Jennifer Lee", "left")
    await expect(booking_row(page, "Jennifer Lee")).to_have_attribute("data-state", "cancelled")


@pytest.mark.parametrize("keep", [True, False])
async def test_login_survives_browser_restart_only_if_keep_logged_in_is_ticked(
    node: Node, open_page: OpenPage, keep
) -> None:
    await node.register("alice")
    page = await open_page("about:blank")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url("/#/mine").with_host("127.0.0.1")))
    await page.locator("#login").click()
    await page.get_by_label("Keep me logged in").set_checked(keep)
    await assert_no_sideways_scroll(page)
    await page.locator("[name=username]").fill("alice")
    await page.locator("[name=password]").fill(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(page.locator("#who")).to_have_text("alice")
    await page.reload()
    await expect(page.locator("#who")).to_have_text("alice")
    await expect(page.locator(".skeleton")).to_have_count(0)
    assert ("alice" in await page.evaluate("JSON.stringify(localStorage)")) == keep

    # Closing a browser drops the cookies that have no expiry.
    lasting = [each for each in await page.context.cookies() if each["expires"] > 0]
    await page.context.clear_cookies()
    await page.context.add_cookies(lasting)
    await page.reload()
    if keep:
        await expect(page.locator("#who")).to_have_text("alice")
    else:
        await page.locator("#login").click()
        await expect(page.get_by_label("Keep me logged in")).not_to_be_checked()
