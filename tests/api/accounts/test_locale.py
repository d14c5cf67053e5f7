"""Tests of a user's language and time format, and of finding names from a plain keyboard."""

from deskraft.statemachine.accounts.choices.model import SetLocale
from deskraft.statemachine.versions import needed
from tests.api.conftest import expect_problem
from tests.api.support.accounts import id_of
from tests.api.support.responses import expect_ok

LOCALE, NOTIFICATIONS = "/api/v1/me/locale", "/api/v1/me/notifications"


async def test_chosen_time_format_overrides_that_of_browser(node):
    alice = await node.user()
    alice_id = await id_of(node, alice)
    unset = {"language": None, "time_format": "auto", "browser_time_format": "24", "joining": False}
    assert await expect_ok(await node.get(LOCALE, alice)) == unset
    for change, twelve_hours in (
        ({"browser_time_format": "12"}, True),
        ({"time_format": "24"}, False),
        ({"browser_time_format": "12"}, False),
        ({"time_format": "auto"}, True),
    ):
        assert (await node.patch(LOCALE, change, alice)).status == 204
        assert node.replica.state.accounts.choices[alice_id].twelve_hours is twelve_hours
    assert (await expect_ok(await node.get("/api/v1/me/export", alice)))["locale"][
        "browser_time_format"
    ] == "12"
    await expect_problem(await node.patch(LOCALE, {"time_format": "13"}, alice), 422, "invalid-body")


async def test_language_replaces_only_language_of_emails(node):
    alice = await node.user()
    before = await expect_ok(
        await node.put(NOTIFICATIONS, {"address": "a@example.com", "language": "en"}, alice)
    )
    await node.patch(LOCALE, {"time_format": "12"}, alice)
    assert await expect_ok(await node.get(NOTIFICATIONS, alice)) == before
    await node.patch(LOCALE, {"language": "ru"}, alice)
    assert await expect_ok(await node.get(NOTIFICATIONS, alice)) == before | {"language": "ru"}


def test_locale_needs_rules_version_6():
    assert needed(SetLocale("ru", None, None), 5) == 6


async def test_names_are_found_from_plain_keyboard(node):
    admin, alice = await node.admin(), await node.user()
    for name, typed in (
        ("Łukasz Đorđević", "lukasz dordevic"),
        ("Søren Weiß", "soren weiss"),
        ("Işıl O’Brien", "isil o'brien"),
        ("Әлия Семёнова", "алия семенова"),
    ):
        assert (await node.put("/api/v1/me/display-name", {"display_name": name}, alice)).ok
        people = await expect_ok(await node.get(f"/api/v1/people?search={typed}", admin))
        assert [person["login"] for person in people["items"]] == ["alice"], typed


async def test_page_links_png_icon_for_iphones(node):
    page = await (await node.get("/")).text()
    icon = await node.get(page.partition('rel="apple-touch-icon" href="')[2].partition('"')[0])
    assert icon.content_type == "image/png"
    assert (await icon.read()).startswith(b"\x89PNG")
