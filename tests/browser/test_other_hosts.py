"""Browser test of failover between nodes on different hosts, which do not share the session cookie."""

import asyncio
import re
from datetime import UTC, datetime, timedelta

import pytest
from playwright.async_api import Page, Route

from scripts.tools.cluster.cluster import ProcessCluster
from tests.browser.assertions import expect
from tests.browser.booking import bar, cell, close_ticket, date_of, day_after
from tests.browser.conftest import OpenPage
from tests.browser.pages import goto_as, log_in, report_time
from tests.browser.people import PASSWORD, Person

CLUSTER = {"hosts": ["127.0.0.1", "127.0.0.2", "127.0.0.3"]}
EXTRACTABLE = """async () => {
    if (!(await indexedDB.databases()).length) return null;
    const result = (request) => new Promise((done) => { request.onsuccess = () => done(request.result); });
    const database = await result(indexedDB.open("hand-over"));
    const [kept] = await result(database.transaction("hand-over").objectStore("hand-over").getAll());
    return kept?.privateKey.extractable ?? null;
}"""
# A browser offers no hand-over key to a page that another machine serves over plain HTTP.
PLAIN_HTTP = "Object.defineProperty(window, 'isSecureContext', { value: false })"
# A request that keeps failing runs out of time ten times sooner.
FAST_CLOCK = "{ const now = performance.now.bind(performance); performance.now = () => 10 * now(); }"


async def stay_at_noon(page: Page) -> None:
    """Tell the page that it is noon. Near midnight, advancing its clock would reopen the screen."""
    await report_time(page, int((day_after(0) + timedelta(hours=12)).timestamp() * 1000))


async def cut_off_own_node(
    cluster: ProcessCluster, open_page: OpenPage, login: str
) -> tuple[Page, asyncio.Event]:
    """Log in on a node, which then answers as one without peers does. Return the event that repairs it."""
    own = next(iter(cluster))
    await Person.registered(cluster, login)
    page = await open_page("about:blank")
    await page.add_init_script(PLAIN_HTTP)
    await goto_as(page, f"{own.url}/#/mine", login, PASSWORD)
    is_repaired = asyncio.Event()

    async def answer(route: Route) -> None:
        if is_repaired.is_set():
            await route.fallback()
        else:
            await route.fulfill(status=503, json={"type": "urn:deskraft:problem:unavailable"})

    await page.route(re.compile(f"{re.escape(own.url)}/(api/v1/|history|readyz)"), answer)
    return page, is_repaired


@pytest.mark.parametrize("sequel", ["log-in", "repair"])
async def test_reload_on_a_cut_off_node_offers_the_log_in(
    cluster: ProcessCluster, open_page: OpenPage, sequel: str
) -> None:
    page, is_repaired = await cut_off_own_node(cluster, open_page, sequel)
    await page.add_init_script(FAST_CLOCK)
    await page.reload()
    await expect(page.locator("#login")).to_be_visible()
    if sequel == "repair":
        is_repaired.set()
    else:
        await log_in(page, sequel, PASSWORD)
    await expect(page.locator("#who")).to_have_text(sequel)
    await expect(page.locator(".view-mine .empty")).to_be_visible()


async def test_token_that_expires_on_a_cut_off_node_leads_to_the_log_in(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    page, _ = await cut_off_own_node(cluster, open_page, "stayer")
    await page.evaluate(FAST_CLOCK)
    await page.locator("#nav [data-view=history]").click()
    await expect(page.locator(".view-history .empty")).to_be_visible()
    await page.evaluate("() => { const now = Date.now; Date.now = () => now() + 20 * 60_000; }")
    await page.locator("#nav [data-view=mine]").click()
    await expect(page.locator("#login")).to_be_visible()


async def test_expired_session_and_live_events_leave_hung_host(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The renewal of the token is the first request that meets the hung host. Timeouts are switched off."""
    leader = await cluster.wait_for_leader()
    serving = next(node for node in cluster if node is not leader)
    await Person.registered(cluster, "patient", leader)
    other = await Person.registered(cluster, "neighbour", leader)
    date = date_of(day_after(4))
    page = await open_page(f"{serving.url}/#/book?space=hq&date={date}")
    await stay_at_noon(page)
    await log_in(page, "patient", PASSWORD)
    while await page.evaluate(EXTRACTABLE) is None:
        await page.wait_for_timeout(50)
    await cell(page, "A2, 10:00").click()
    await page.evaluate("() => { AbortSignal.timeout = () => new AbortController().signal; }")
    serving.pause()
    try:
        await page.clock.set_fixed_time(datetime.now(UTC) + timedelta(minutes=20))
        await bar(page).get_by_role("button", name="Book", exact=True).click()
        await close_ticket(page)
        await expect(cell(page, "A2, 10:00", "yours")).to_be_visible()
        await other.call("POST", "/book", {"space": "hq", "seat": "A3", "date": date, "time": "10:00"})
        await expect(cell(page, "A3, 10:00", "taken")).to_be_visible()
    finally:
        serving.resume()
    await cluster.wait_until_ready()


async def test_session_survives_host_failure_and_token_expiry(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    first, second, _ = cluster
    await Person.registered(cluster, "nomad", second)
    page = await open_page(f"{first.url}/#/book?space=hq&date={date_of(day_after(3))}")
    await stay_at_noon(page)
    await log_in(page, "nomad", PASSWORD)
    while (extractable := await page.evaluate(EXTRACTABLE)) is None:
        await page.wait_for_timeout(50)
    assert extractable is False
    first.kill()
    await cluster.wait_for_leader(not_=first)

    async def book(name: str) -> None:
        await cell(page, name).click()
        await bar(page).get_by_role("button", name="Book", exact=True).click()
        await expect(bar(page)).to_contain_text("Booked")
        await close_ticket(page)
        await expect(cell(page, name, "yours")).to_be_visible()

    await book("A1, 10:00")
    async with page.expect_response(
        lambda answer: answer.url.endswith("/hand-over") and answer.status == 200
    ):
        # Move the browser's clock past the access token's expiry.
        await page.clock.set_fixed_time(datetime.now(UTC) + timedelta(minutes=20))
        await book("A1, 12:00")
