"""Browser tests of a paused address: the request for a new code, the bell, and invitations that skip people."""

from tests.api.conftest import PASSWORD
from tests.api.support.accounts import create_admin_alice
from tests.api.support.delivery import open_mail_sink
from tests.api.support.staff_lists import (
    IDA,
    MAX,
    accept_invitation,
    administer,
    id_by_login,
    present_code,
    staff_row,
    sync_list,
)
from tests.browser.assertions import expect
from tests.browser.owners import own_screen, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, log_in, until_released
from tests.browser.support.coworking import LONG_ADDRESS


async def press(page, name):
    button = page.get_by_role("button", name=name, exact=True).last
    await until_released(button)
    await button.click()


async def open_as_ida(node, open_page):
    page = await open_page("about:blank", language="en")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url("/")))
    await log_in(page, "ida", PASSWORD)
    return page


async def block_and_unblock_ida(node):
    for action in ("block", "unblock"):
        await administer(node, "ida", action)


async def test_page_asks_a_returner_for_a_code_whenever_it_opens(node, open_page):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    await block_and_unblock_ida(node)
    page = await open_as_ida(node, open_page)
    notice = page.locator("#paused-emails")
    await expect(notice).to_contain_text("Your account was blocked for a time.")
    await press(page, "Later")
    await expect(notice).to_have_count(0)
    await page.reload()
    await expect(notice).to_contain_text(IDA)
    await expect(page.locator("#bell-list")).to_contain_text("blocked for a time. Your emails are paused")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)

    await press(page, "Send me a code")
    await expect(page.locator("#toasts")).to_contain_text(f"We’ve sent a code to {IDA}")
    await notice.get_by_label("Confirmation code").fill(present_code(node, "ida", IDA))
    await press(page, "Confirm")
    await expect(notice).to_have_count(0)


async def test_open_page_asks_for_the_new_address_when_a_list_replaces_the_old_one(node, open_page):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    page = await open_as_ida(node, open_page)
    await expect(page.locator("#connection")).to_have_attribute("data-state", "live")
    await sync_list(node, staff_row(address="ida@example.net"))
    await expect(page.locator("#paused-emails")).to_contain_text("confirm ida@example.net with a new code")


async def test_invite_all_names_the_skipped_people_and_invites_them_on_one_press(node, open_page):
    await open_mail_sink(node)
    await sync_list(node, staff_row())
    await block_and_unblock_ida(node)
    await create_admin_alice(node)
    page = await own_screen(node, open_page, "admin/people", language="en")
    await press(page, "Invite all")
    await expect(page.locator("dialog[open]")).to_contain_text(f"Ida Falk, {IDA}")
    invited_ids = node.replica.state.registration.by_account
    assert id_by_login(node, "ida") not in invited_ids
    await press(page, "Yes, invite them")
    await expect(page.locator("[data-newcomers]")).to_contain_text("Their invitations are still valid.")
    assert id_by_login(node, "ida") in invited_ids


async def test_saving_an_address_on_a_phone_shows_the_code_field_and_the_confirmed_address_fits(coworking):
    page = await coworking.screen("carl", "account?part=notifications", language="ru", device="phone")
    address = LONG_ADDRESS.replace("dina", "carl")
    await page.locator("[name=address]").fill(address)
    await press(page, "Сохранить")
    await expect(page.locator("[name=code]")).to_be_focused()
    await expect(page.locator("[name=code]")).to_be_in_viewport()
    await page.locator("[name=code]").fill(present_code(coworking.node, "carl", address))
    await press(page, "Подтвердить")
    await expect(page.locator(".messages .chip.good")).to_contain_text(address)
    await assert_no_sideways_scroll(page)


async def test_paused_member_is_led_to_the_address_field_and_after_saving_to_the_code_field(node, open_page):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    await block_and_unblock_ida(node)
    page = await open_as_ida(node, open_page)
    for _ in ("from another screen", "from the same screen"):
        await page.get_by_role("link", name="Use another address").click()
        await expect(page.locator("[name=address]")).to_be_focused()
    await press(page, "Later")
    await press(page, "Save")
    await expect(page.locator("[name=code]")).to_be_focused()
    await page.locator("[name=code]").fill(present_code(node, "ida", IDA))
    await press(page, "Confirm")
    await expect(page.locator("#paused-emails")).to_have_count(0)


async def enter_address(page, node, address):
    await page.goto(str(node.client.make_url("/#/account?part=notifications")))
    await page.locator(".card.messages [name=address]").fill(address)
    await page.locator(".card.messages").get_by_role("button", name="Save").click()


async def test_page_asks_before_a_code_takes_the_address_from_another_account(node, open_page):
    await sync_list(node, staff_row(), staff_row(2, "Max Berg", MAX))
    await accept_invitation(node, "ida")
    page = await open_as_ida(node, open_page)
    await enter_address(page, node, MAX)
    field = page.get_by_label("Confirmation code")
    await expect(field).to_be_visible()
    await field.fill(present_code(node, "ida", MAX))
    await press(page, "Confirm")
    await expect(page.locator("dialog")).to_contain_text("Another account has this address")
    await expect(page.locator("dialog")).not_to_contain_text("Max")
    await press(page, "Leave it")
    assert node.replica.state.user_by_address(MAX).login == "max"
    await press(page, "Confirm")
    await press(page, "Take the address")
    await expect(page.locator(".card.messages")).to_contain_text(f"Emails go to {MAX}")


async def test_page_asks_before_it_uses_an_address_without_a_dot_in_its_domain(node, open_page):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    page = await open_as_ida(node, open_page)
    await enter_address(page, node, "ida@example")
    await press(page, "Correct it")
    await expect(page.locator(".card.messages [name=address]")).to_be_focused()
    assert node.replica.state.notifications.settings[id_by_login(node, "ida")].entered == IDA
    await press(page, "Save")
    await press(page, "Use as typed")
    await expect(page.locator(".card.messages")).to_contain_text("ida@example isn’t confirmed yet")


async def test_inviter_is_told_whose_a_listed_address_is_and_can_insist(node, open_page):
    await create_admin_alice(node)
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    await sync_list(node, staff_row(address="ida@example.net"))
    page = await own_screen(node, open_page, "admin/people", language="en")
    await page.locator("main").get_by_role("button", name="Invite", exact=True).click()
    await page.locator("dialog [name=address]").fill("ida@example.net")
    await press(page, "Invite")
    await expect(page.locator("dialog").last).to_contain_text("has yet to confirm it: Ida Falk")
    await press(page, "Send anyway")
    await expect(page.get_by_text("Invitation sent to ida@example.net")).to_be_visible()
