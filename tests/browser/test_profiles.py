"""Tests that a reused browser context keeps nothing of the previous test."""

from aiohttp import web
from aiohttp.test_utils import TestServer

from tests.browser.profiles import Profiles

OPTIONS = {"permissions": ["clipboard-write"]}
LEAVE_TRACES = """async () => {
    localStorage.trace = sessionStorage.trace = document.cookie = "trace";
    await new Promise((done) => { indexedDB.open("trace").onsuccess = done; });
    await caches.open("trace");
}"""
FIND_TRACES = """async () => ({
    stored: [localStorage.length, sessionStorage.length, document.cookie, await indexedDB.databases(), await caches.keys()],
    permission: (await navigator.permissions.query({ name: "geolocation" })).state === "granted",
    visit: document.body.textContent,
})"""


async def test_context_is_reused_empty_unless_its_clock_was_replaced(browser):
    visits = []

    async def cacheable(request):
        visits.append(request)
        return web.Response(text=str(len(visits)), headers={"Cache-Control": "max-age=1000"})

    app, profiles = web.Application(), Profiles(browser)
    app.router.add_get("/", cacheable)
    async with TestServer(app) as server:
        async with profiles.borrow(OPTIONS) as first:
            page = await first.new_page()
            await page.goto(str(server.make_url("/")))
            await page.evaluate(LEAVE_TRACES)
            await first.grant_permissions(["geolocation"])
            await first.set_offline(True)
        async with profiles.borrow(OPTIONS) as second:
            assert second is first and page.is_closed()
            page = await second.new_page()
            await page.goto(str(server.make_url("/")))
            traces = await page.evaluate(FIND_TRACES)
            assert traces == {"stored": [0, 0, "", [], []], "permission": False, "visit": "2"}
            await page.clock.install()
    assert first not in browser.contexts
