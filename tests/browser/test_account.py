"""Browser tests of the account screen: password, sessions, data export, appearance and account deletion."""

import asyncio
import json

import pytest
import pytest_asyncio

from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll

ME = "/api/v1/me"


@pytest_asyncio.fixture(loop_scope="session")
async def alice(node: Node) -> str:
    """Register Alice and return the token of a session that represents her other device."""
    return await node.user("alice")


@pytest.mark.parametrize(
    ("language", "device"), [pytest.param("ru", "phone", marks=pytest.mark.nightly), ("en", "desktop")]
)
async def test_password_change_ends_other_sessions(
    node: Node, open_page: OpenPage, alice: str, language: str, device: str
) -> None:
    """Pasting a password works, a weak password shows an error message, and the current session stays valid."""
    names = {
        "en": ("Current password", "New password", "Change password", "easy to guess", "Incorrect password"),
        "ru": ("Текущий пароль", "Новый пароль", "Сменить пароль", "легко угадать", "Неверный пароль"),
    }  # fmt: skip
    old_name, new_name, change, common, wrong = names[language]
    page = await own_screen(node, open_page, "account?part=security", language=language, device=device)
    await expect(page.locator("[data-session]")).to_have_count(2)
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    old, new = page.get_by_label(old_name), page.get_by_label(new_name)
    await expect(old).to_have_attribute("autocomplete", "current-password")
    await expect(new).to_have_attribute("autocomplete", "new-password")
    await old.fill(PASSWORD)
    warns = "!dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    assert not await page.evaluate(warns), "a password manager fills in the current password unasked"
    await new.fill("password123")
    assert await page.evaluate(warns)
    await page.get_by_role("button", name=change).click()
    await expect(page.locator(".card.password").get_by_role("alert")).to_contain_text(common)
    await new.fill("a longer pass phrase")
    await old.fill("not this one")
    await page.get_by_role("button", name=change).click()
    await expect(page.locator(".card.password").get_by_role("alert")).to_contain_text(wrong)
    await page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    await page.evaluate(f"navigator.clipboard.writeText('{PASSWORD}')")
    await old.fill("")
    await page.keyboard.press("Control+v")
    await expect(old).to_have_value(PASSWORD)
    await page.get_by_role("button", name=change).click()
    await expect(page.locator("[data-session]")).to_have_count(1)
    await expect(old).to_have_value("")
    assert not await page.evaluate(warns)
    await expect_problem(await node.get(ME, alice), 401, "unauthenticated")
    await node.tokens("alice", "a longer pass phrase")


async def test_user_ends_one_session_then_logs_out_everywhere(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    page = await own_screen(node, open_page, "account?part=security")
    elsewhere = page.locator("[data-session]", has_text="Another device")
    await expect(page.locator("[data-session]", has_text="current")).to_have_count(1)
    await elsewhere.get_by_role("button", name="End").click()
    await expect(elsewhere).to_have_count(0)
    await expect_problem(await node.get(ME, alice), 401, "unauthenticated")
    other = str((await node.tokens("alice"))["access_token"])
    await page.get_by_role("button", name="Log out everywhere").click()
    await page.get_by_role("dialog").get_by_role("button", name="Log out everywhere").click()
    await expect(page.locator("#login")).to_be_visible()
    await expect(page.get_by_role("alert")).to_have_count(0)  # A deliberate logout shows no alert.
    await expect_problem(await node.get(ME, other), 401, "unauthenticated")


async def test_data_export_contains_profile_and_bookings(node: Node, open_page: OpenPage, alice: str) -> None:
    booking = await booked(node, alice, "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "account?part=security")
    async with page.expect_download() as coming:
        await page.get_by_role("button", name="Download my data").click()
    path = await (await coming.value).path()
    whole = json.loads(await asyncio.to_thread(path.read_bytes))
    assert (whole["profile"]["login"], whole["next"]) == ("alice", None)
    assert [each["id"] for each in whole["bookings"]] == [booking["id"]]


async def test_account_deletion_requires_login_and_password(
    node: Node, open_page: OpenPage, alice: str
) -> None:
    """After the deletion, the user is logged out, cannot log in again, and their booking is released."""
    await booked(node, alice, "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "account?part=security", language="ru")
    await page.get_by_role("button", name="Удалить…").click()
    dialog = page.get_by_role("dialog")
    erase = dialog.get_by_role("button", name="Удалить навсегда")
    await dialog.get_by_label("Чтобы подтвердить").fill("bob")
    await dialog.get_by_label("Пароль").fill("not this one")
    await expect(erase).to_be_disabled()
    await dialog.get_by_label("Чтобы подтвердить").fill("alice")
    await assert_accessible(page)
    await erase.click()
    await expect(dialog.get_by_role("alert")).to_contain_text("Неверный пароль")
    await dialog.get_by_label("Пароль").fill(PASSWORD)
    await erase.click()
    await expect(page.locator("#login")).to_be_visible()
    await expect(page.get_by_role("alert")).to_have_count(0)  # A deliberate account deletion shows no alert.
    await expect_problem(
        await node.post("/api/v1/auth/login", {"login": "alice", "password": PASSWORD}),
        401,
        "wrong-credentials",
    )
    day = await (await node.get(f"/api/v1/spaces/hq/availability?date={MONDAY}")).json()
    assert set(day["seats"][0]["slots"]) == {"free"}


async def test_language_and_theme_persist_across_reload(node: Node, open_page: OpenPage, alice: str) -> None:
    page = await own_screen(node, open_page, "account")
    await page.get_by_role("combobox", name="Theme").select_option("dark")
    await page.locator(".look").get_by_role("combobox", name="Language").select_option("ru")
    await page.reload()
    await expect(page.get_by_role("heading", level=1)).to_have_text("Аккаунт")
    await expect(page.locator("html")).to_have_attribute("data-theme", "dark")
    await assert_accessible(page)
    await page.get_by_role("combobox", name="Тема").select_option("auto")
    await page.reload()
    await expect(page.get_by_role("combobox", name="Тема")).to_have_value("auto")
    assert await page.locator("html").get_attribute("data-theme") is None
