"""Check every view for axe-core violations and horizontal overflow, and run the main user journeys end to end.

The list of views is read from the JavaScript sources, so new views are covered automatically.
"""

import pytest
import pytest_asyncio
from playwright.async_api import Page

from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster
from tests.browser.assertions import expect
from tests.browser.booking import date_of, set_hours, show_timeline, tile
from tests.browser.conftest import OpenPage
from tests.browser.pages import Scheme, assert_accessible, assert_no_sideways_scroll, goto_as
from tests.browser.people import PASSWORD
from tests.browser.support.navigation import all_routes, open_view

# Re-exported because the `cluster` fixture reads its arguments from the test module's `CLUSTER`.
from tests.browser.world import CLUSTER as CLUSTER
from tests.browser.world import World

MAX_TABS = 60
WORDS = {
    "ru": {"mine": "Мои брони", "history": "История", "cancelled": "отменена"},
    "en": {"mine": "My bookings", "history": "History", "cancelled": "cancelled"},
}


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def world(cluster: ProcessCluster) -> World:
    """Fill the cluster with sample data, so that the views have content."""
    return await World.made(cluster)


@pytest.mark.parametrize(
    ("language", "device", "scheme"),
    [("ru", "phone", "light"), pytest.param("en", "desktop", "dark", marks=pytest.mark.nightly)],
)
@pytest.mark.timeout(240)
async def test_every_view_is_accessible_and_fits_window(
    cluster: ProcessCluster, world: World, open_page: OpenPage, language: str, device: str, scheme: Scheme
) -> None:
    page = await open_page("about:blank", language=language, device=device, scheme=scheme)
    await goto_as(page, next(iter(cluster)).url, ADMIN_LOGIN, ADMIN_PASSWORD)
    found = []
    for route in [*all_routes(), f"book?space=loft&date={date_of(world.at(0, 12))}"]:
        await open_view(page, route)
        for check in (assert_accessible, assert_no_sideways_scroll):
            try:
                await check(page)
            except AssertionError as error:
                found.append(f"#/{route}: {error}")
    assert not found, "\n".join(found)


@pytest.mark.parametrize(
    ("language", "device", "seat"),
    [
        ("ru", "phone", "B3"),
        pytest.param("ru", "desktop", "A2", marks=pytest.mark.nightly),
        pytest.param("en", "phone", "B3", marks=pytest.mark.nightly),
    ],
)
async def test_visitor_books_cancels_and_finds_booking_in_history(
    cluster: ProcessCluster, world: World, open_page: OpenPage, language: str, device: str, seat: str
) -> None:
    """The visitor selects a desk anonymously and logs in when booking it."""
    day = {"desktop": 8, "phone": 9}[device]
    hour = {"ru": "10:00", "en": "15:00"}[language]
    nodes = list(cluster)
    page = await open_page(
        f"{nodes[day % len(nodes)].url}/#/book?space=loft&date={date_of(world.at(day, 12))}",
        language=language,
        device=device,
    )
    words = WORDS[language]
    await set_hours(page, hour, f"{int(hour[:2]) + 1}:00")
    if device == "phone":
        await show_timeline(page)
    cell = tile(page, seat)
    await (cell.tap() if device == "phone" else cell.click())
    await page.locator(".book-bar button.main").click()
    form = page.locator("dialog form")
    await form.locator("[name=username]").fill("masha")
    await form.locator("[name=password]").fill(PASSWORD)
    await form.locator("button[type=submit]").click()
    await expect(cell).to_have_attribute("data-state", "mine")

    booked = page.locator("[data-booking]").filter(has_text=f"{hour}–").filter(has_text=seat)
    await page.locator("#nav").get_by_role("link", name=words["mine"]).click()
    await booked.locator("[data-act=cancel]").click()
    await expect(booked).to_have_count(0)
    await page.locator("#nav").get_by_role("link", name=words["history"]).click()
    await expect(booked).to_contain_text(words["cancelled"])
    await open_view(page, f"book?space=loft&date={date_of(world.at(day, 12))}")
    await expect(cell).to_have_attribute("data-state", "free")


async def tab_to(page: Page, selector: str) -> None:
    """Press Tab until the focused element matches the selector; fail after `MAX_TABS` presses."""
    for _ in range(MAX_TABS):
        if await page.evaluate("(selector) => document.activeElement.matches(selector)", selector):
            return
        await page.keyboard.press("Tab")
    raise AssertionError(f"{MAX_TABS} presses of Tab do not lead to {selector}")


async def test_keyboard_only_navigation_and_print_layout(
    cluster: ProcessCluster, world: World, open_page: OpenPage
) -> None:
    """Without a mouse, log in, open "My bookings", check its print layout, and expand a booking in the history."""
    page = await open_page(f"{next(iter(cluster)).url}/#/cluster")
    await expect(page.locator("[data-health=well]")).to_be_visible()
    await tab_to(page, "#login")
    await page.keyboard.press("Enter")
    await tab_to(page, "dialog [name=username]")
    await page.keyboard.type("masha")
    await tab_to(page, "dialog [name=password]")
    await page.keyboard.type(PASSWORD)
    await page.keyboard.press("Enter")
    await expect(page.locator("#account")).to_be_visible()
    await tab_to(page, "#nav [data-view=mine]")
    await page.keyboard.press("Enter")
    await expect(page.locator("[data-booking]").first).to_be_visible()
    await page.emulate_media(media="print")
    await expect(page.locator("[data-booking]").first).to_be_visible()
    await expect(page.locator("body")).to_contain_text("Лофт на Мясницкой")
    for gone in ("header", "#nav", "[data-act=cancel]"):
        await expect(page.locator(gone).first).to_be_hidden()
    await page.emulate_media(media="screen")
    await tab_to(page, "#nav [data-view=history]")
    await page.keyboard.press("Enter")
    await expect(page.locator("details[data-booking]").first).to_be_visible()
    await tab_to(page, "details[data-booking] summary")
    await page.keyboard.press("Enter")
    await expect(page.locator("details[open] > .story")).not_to_be_empty()
