"""Chromium stands in for older and unusual browsers, with the functions removed that they lack."""

import pytest

from tests.api import conftest as api
from tests.browser.assertions import expect
from tests.browser.booking import date_of, day_after, open_day, tile
from tests.browser.owners import MONDAY, booked, set_clock
from tests.browser.pages import goto_as, log_in
from tests.browser.people import PASSWORD, Person

SAFARI_17_0 = """
delete AbortSignal.any; delete Map.groupBy; delete Object.groupBy; delete Promise.withResolvers;
delete Element.prototype.checkVisibility; delete window.scheduler; delete window.requestIdleCallback;
"""
SAFARI_16 = SAFARI_17_0 + "delete HTMLElement.prototype.showPopover;"
UNKNOWN_ZONE = """{
    const { resolvedOptions } = Intl.DateTimeFormat.prototype;
    Intl.DateTimeFormat.prototype.resolvedOptions = function () {
        return { ...resolvedOptions.call(this), timeZone: "Etc/Unknown" };
    };
}"""
BLOCKED_STORAGE = """for (const name of ["localStorage", "sessionStorage"])
    Object.defineProperty(window, name, { get() { throw new DOMException("Access is denied", "SecurityError"); } });
"""
DAY = date_of(day_after(3))


async def test_oldest_safari_shows_desks_and_bookings(cluster, open_page):
    member = await Person.registered(cluster, "ada")
    await member.call("POST", "/book", {"space": "hq", "seat": "A3", "date": DAY, "time": "10:00"})
    page = await open_page("about:blank", device="phone")
    await page.add_init_script(SAFARI_17_0)
    await page.goto(cluster.urls[0])
    await log_in(page, "ada", PASSWORD)
    await open_day(page, "hq", DAY)
    await expect(tile(page, "A3")).to_be_visible()
    for view in ("mine", "history"):
        await page.locator(f"#nav [data-view={view}]").tap()
        await expect(page.locator(f".view-{view} [data-booking]")).to_contain_text("A3")


@pytest.mark.parametrize(("language", "advice"), [("en", "too old: update it"), ("ru", "обновите его")])
async def test_older_browser_gets_only_the_advice_to_update(cluster, open_page, language, advice):
    page = await open_page("about:blank", device="phone", language=language)
    await page.add_init_script(SAFARI_16)
    await page.goto(cluster.urls[0])
    await expect(page.get_by_role("alert")).to_contain_text(advice)
    await expect(page.locator("body *")).to_have_count(1)


@pytest.mark.parametrize(("language", "advice"), [("en", "allow cookies and site data"), ("ru", "разрешите")])
async def test_blocked_site_data_gets_only_the_advice_to_allow_it(node, open_page, language, advice):
    page = await open_page("about:blank", language=language, cold=True, errors_allowed=("Access is denied",))
    await page.add_init_script(BLOCKED_STORAGE)
    await page.goto(str(node.client.make_url("/")))
    await expect(page.get_by_role("alert")).to_contain_text(advice)
    await expect(page.locator("body *")).to_have_count(1)


async def test_unknown_time_zone_is_replaced_by_utc_and_named(node, open_page):
    await booked(node, await node.user(), "A1", MONDAY, 10)
    page = await open_page("about:blank")
    await page.add_init_script(UNKNOWN_ZONE)
    await set_clock(page, node)
    await goto_as(page, str(node.client.make_url("/#/account?part=security")), "alice", api.PASSWORD)
    await expect(page.locator("main")).to_contain_text("12:00 (UTC)")
    await expect(page.locator("#bell-list small")).to_have_text("22 Nov 2026, 12:00 (UTC)")
    await page.locator("#nav [data-view=mine]").click()
    await expect(page.locator("[data-booking]")).to_contain_text("10:00–11:00")
    await page.context.set_offline(True)
    await expect(page.locator("#connection")).to_have_text("Reconnecting")
    await expect(page.locator("#waiting")).to_contain_text("12:00 (UTC)")
    await page.context.set_offline(False)
