"""Browser tests of the service worker: the cached page opens offline or with its node down, and does not block updates or API requests."""

import asyncio

import pytest
import pytest_asyncio
from aiohttp import web
from aiohttp.test_utils import TestServer
from playwright.async_api import Page

from scripts.tools.cluster.cluster import ProcessCluster
from tests.api.conftest import PASSWORD as CLERKS_PASSWORD
from tests.api.conftest import Node
from tests.api.fake_replica import FakeReplica
from tests.api.support.accounts import create_clerk
from tests.browser.assertions import expect
from tests.browser.booking import bar, cell, close_ticket, date_of, day_after
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, own_screen, set_clock
from tests.browser.pages import assert_accessible, goto_as, log_in, log_out
from tests.browser.people import PASSWORD, Person

FREE = "[data-state=free]"


async def installed(page: Page) -> None:
    """Wait until the service worker has cached the page. The worker handles requests from the next load on."""
    await page.evaluate("navigator.serviceWorker.ready.then(() => null)")


async def test_own_bookings_are_visible_offline(node: Node, open_page: OpenPage) -> None:
    """The page is loaded while offline. Logging out removes the cached user data."""
    booking = await booked(node, await node.user("alice"), "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "mine", service_workers="allow")
    row = page.locator(f"[data-booking='{booking['id']}']")
    await expect(row).to_be_visible()
    await installed(page)
    await page.context.set_offline(True)
    await page.goto(str(node.client.make_url("/")))
    await expect(page.get_by_role("heading", level=1)).to_have_text("My bookings")
    await expect(row).to_contain_text("10:00–11:00")
    await expect(page.locator("main")).to_contain_text("Last updated ")
    await assert_accessible(page)
    await page.context.set_offline(False)
    await expect(page.locator("#connection")).to_have_attribute("data-state", "live")
    await expect(page.get_by_text("Last updated")).to_be_hidden()
    await log_out(page)
    assert await page.evaluate("[localStorage.getItem('who'), localStorage.getItem('mine')]") == [None, None]


async def test_reload_fetches_new_release_despite_service_worker(
    node: Node, replica: FakeReplica, open_page: OpenPage
) -> None:
    replica.programs = dict.fromkeys(("n1", "n2", "n3"), "first")
    await node.register("alice")
    page = await own_screen(node, open_page, "mine", service_workers="allow")
    await installed(page)
    replica.programs = dict.fromkeys(("n1", "n2", "n3"), "next")
    await page.reload()
    await expect(page.locator("html")).to_have_attribute("data-program", "next")
    assert await page.evaluate("navigator.serviceWorker.controller !== null")
    assert await page.locator("html[data-kept]").count() == 0


async def test_cached_page_opens_and_booking_fails_over_when_node_dies(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The service worker does not interfere with the failover of an in-flight booking. After a reload, the cached page uses the
    other nodes, also for a visitor who has only browsed.
    """
    leader = await cluster.wait_for_leader()
    serving, witness = [node for node in cluster if node is not leader]
    person = await Person.registered(cluster, "keeps-the-page", witness)
    date = date_of(day_after(3))
    page = await open_page(f"{serving.url}/#/book?space=hq&date={date}", service_workers="allow")
    await log_in(page, person.login, PASSWORD)
    await installed(page)
    await page.reload()
    assert await page.evaluate("navigator.serviceWorker.controller !== null")
    visitor = await open_page(page.url, service_workers="allow")
    await installed(visitor)
    await cell(page, "A8, 10:00").click()
    serving.pause()
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    serving.kill()
    try:
        await close_ticket(page)
        await expect(cell(page, "A8, 10:00", "yours")).to_be_visible()
        assert len((await person.call("GET", "/api/v1/bookings?status=confirmed"))["items"]) == 1
        await page.reload()
        await expect(page.locator("html")).to_have_attribute("data-kept", "")
        await expect(page.locator(FREE).first).to_be_visible()
        await expect(page.locator("#account")).to_be_visible()
        await visitor.reload()
        await expect(visitor.locator(FREE).first).to_be_visible()
        await expect(visitor.locator("#login")).to_be_visible()
    finally:
        serving.start()
        await cluster.wait_until_ready()


class SlowLine:
    """A proxy that can hold back the second half of the page until `resumed` is set, or cut it off."""

    def __init__(self, node):
        self.node = node
        self.fault = None
        self.resumed = asyncio.Event()

    async def forward(self, request):
        headers = {name: value for name, value in request.headers.items() if name != "If-None-Match"}
        answer = await self.node.client.request(
            request.method, request.path_qs, headers=headers, data=await request.read()
        )
        response = web.StreamResponse(status=answer.status, headers=answer.headers)
        for name in ("Content-Encoding", "Content-Length", "Transfer-Encoding"):
            response.headers.popall(name, None)
        await response.prepare(request)
        if request.path == "/" and self.fault:
            await response.write(await answer.content.readexactly(200))
            if self.fault == "cut":
                request.transport.abort()
                return response
            await self.resumed.wait()
        async for chunk in answer.content.iter_any():
            await response.write(chunk)
        return response


@pytest_asyncio.fixture(loop_scope="session")
async def line(node):
    line = SlowLine(node)
    app = web.Application()
    app.router.add_route("*", "/{path:.*}", line.forward)
    async with TestServer(app) as line.server:
        yield line
        line.resumed.set()


@pytest.mark.parametrize("fault", ["stall", "cut"])
async def test_front_desk_opens_when_the_rest_of_the_page_does_not_arrive(node, line, open_page, fault):
    await create_clerk(node)
    page = await open_page("about:blank", service_workers="allow")
    await set_clock(page, node)
    await goto_as(page, str(line.server.make_url("/#/desk")), "clerk", CLERKS_PASSWORD)
    await installed(page)
    line.fault = fault
    await page.reload()
    await expect(page.locator("html")).to_have_attribute("data-kept", "")
    await expect(page.locator(".desk-sum")).to_be_visible()
    await page.close()


async def test_front_desk_that_was_reloaded_offline_returns_with_the_network(node, open_page):
    await create_clerk(node)
    page = await open_page("about:blank", service_workers="allow")
    await goto_as(page, str(node.client.make_url("/#/desk")), "clerk", CLERKS_PASSWORD)
    await installed(page)
    await page.route("**/staff.js", lambda route: route.abort())
    await page.context.set_offline(True)
    await page.reload()
    await expect(page.locator(".toast.bad").first).to_be_visible()
    await page.unroute("**/staff.js")
    await page.context.set_offline(False)
    await expect(page.locator(".desk-sum")).to_be_visible()


async def entrance_screen(node, open_page, root):
    """Open an entrance screen at the address `root`, and wait until the service worker has cached it."""
    made = await node.post("/api/v1/spaces/hq/kiosks", {"name": "Lobby"}, await node.admin())
    route = (await made.json())["link"]["link"].partition("#")[2]
    page = await open_page(f"{root}#{route}", service_workers="allow")
    await expect(page.locator(".kiosk-now")).to_be_visible()
    await installed(page)
    return page


@pytest.mark.parametrize("fault", ["stall", "cut"])
async def test_entrance_screen_opens_when_the_rest_of_the_page_does_not_arrive(node, line, open_page, fault):
    page = await entrance_screen(node, open_page, line.server.make_url("/"))
    line.fault = fault
    await page.reload()
    await expect(page.locator("html")).to_have_attribute("data-kept", "")
    await expect(page.locator(".kiosk-now")).to_be_visible()
    await page.close()


async def test_entrance_screen_that_was_reloaded_offline_returns_with_the_network(node, open_page):
    page = await entrance_screen(node, open_page, node.client.make_url("/"))
    await page.context.set_offline(True)
    await page.reload()
    await expect(page.locator(".kiosk [role=alert]")).to_be_visible()
    await page.context.set_offline(False)
    await expect(page.locator(".kiosk-now")).to_be_visible()
