"""Submits forms in Russian with values that only the API refuses. The page must name the value and the reason
itself.
"""

from tests.api.support.paths import USERS
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, called
from tests.browser.pages import row_action
from tests.browser.support.dialogs import dialog, submit_dialog
from tests.browser.support.rooms import invite


async def open_as_administrator(coworking, route):
    await called(coworking.node, coworking.admin, f"{USERS}/{coworking.bella_id}/promote")
    return await coworking.screen("bella", route, language="ru", device="phone")


async def expect_refusal(page, text, field=None):
    await submit_dialog(page)
    await expect(dialog(page).get_by_role("alert")).to_contain_text(text)
    if field:
        await expect(dialog(page).locator(f"[name={field}]")).to_have_attribute("aria-invalid", "true")


async def test_guest_with_a_bad_address_is_named(coworking):
    await coworking.book("carl", "R1", 10)
    page = await coworking.screen("carl", "mine", language="ru", device="phone")
    await row_action(page.locator("[data-booking]"), "attendees")
    await invite(page, "Олег <oleg@example..org>", "guest")
    await expect_refusal(page, "Олег, oleg@example..org: это не адрес электронной почты")


async def test_days_off_for_over_a_year_name_the_limit_and_mark_the_field_until_it_is_edited(coworking):
    page = await coworking.screen("frida", "mine", language="ru", device="phone")
    await page.get_by_role("button", name="Меня не будет").click()
    await dialog(page).locator("[name=first]").fill(MONDAY)
    await dialog(page).locator("[name=last]").fill("2028-01-01")
    await expect_refusal(page, "Предел в днях — 365", "last")
    await dialog(page).locator("[name=last]").fill(MONDAY)
    await expect(page.locator("[aria-invalid]")).to_have_count(0)
    await submit_dialog(page)
    await expect(page.locator(".toast")).to_contain_text("Отдано: Desk F1, 23 нояб.")


async def test_hand_over_to_the_same_person_is_refused_in_plain_words(coworking):
    page = await open_as_administrator(coworking, f"admin/people?id={coworking.frida_id}")
    await page.get_by_role("button", name="Передать…").click()
    await dialog(page).locator("[name=to]").fill("frida")
    await expect_refusal(page, "выберите другой аккаунт", "to")


async def test_reason_without_a_text_of_its_own_still_names_the_field(coworking):
    page = await open_as_administrator(coworking, "admin/webhooks")
    await page.locator(".view-head .main").click()
    await dialog(page).locator("[name=url]").fill("http://127.0.0.1/hook#part")
    await expect_refusal(page, "это значение не подходит", "url")
