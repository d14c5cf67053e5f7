"""The page's API client leaves a hung or overloaded node, and stays with a node that is only slow.

Three small servers stand in for the nodes. Timeouts are switched off, so only a detected hang moves a request.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass, field

import pytest
import pytest_asyncio
from aiohttp import web
from aiohttp.test_utils import TestServer
from playwright.async_api import Page

from scripts.tools.cluster.cluster import ROOT
from tests.browser.conftest import OpenPage

CORS = {
    "Access-Control-Allow-Origin": "*",
    "Access-Control-Allow-Headers": "*",
    "Access-Control-Expose-Headers": "*",
}
LOAD = """async () => {
    delete AbortSignal.any;
    AbortSignal.timeout = () => new AbortController().signal;
    window.api = await import("/web/lib/api.js");
}"""
WRITE = """(count) => Promise.all(
    Array.from({ length: count }, () => api.apiRequest("POST", "/write").then(({ status }) => status)),
)"""
# Runs the detector on a virtual clock against five nodes, of which n1 hangs, and n2 is the first witness. A task of
# `stallMs` begins while that witness is probed.
LEAVE = """async ({ roundTripMs = 2, stallMs = 0, second = "" }) => {
    const { onHang, watched } = await import("/web/lib/hang_detection.js");
    const realTimeout = setTimeout.bind(window);
    const timers = new Set();
    let now = 0;
    let probes = 0;
    let left = null;
    performance.now = () => now;
    Math.random = () => 0;
    window.setTimeout = (run, ms, everyMs) => {
        const timer = { run, at: now + Math.max(0, ms), everyMs };
        timers.add(timer);
        return timer;
    };
    window.setInterval = (run, ms) => setTimeout(run, ms, ms);
    window.clearTimeout = window.clearInterval = (timer) => timers.delete(timer);
    window.fetch = (url) => new Promise((resolve, reject) => {
        probes += 1;
        if (probes === 2) setTimeout(() => { now += stallMs; }, 1);
        const fault = { "/n1/livez": "hung", "/n2/livez": second }[url];
        if (fault === "killed") reject(new TypeError());
        if (!fault) setTimeout(() => resolve({ ok: true }), roundTripMs);
    });
    onHang(() => { left = { ms: now, probes }; });
    watched("/n1", () => ["/n1", "/n2", "/n3", "/n4", "/n5"], new Promise(() => {}));
    while (!left && now < 10_000) {
        const [timer] = [...timers].sort((a, b) => a.at - b.at);
        now = Math.max(now, timer.at);
        if (timer.everyMs) timer.at = now + timer.everyMs;
        else timers.delete(timer);
        timer.run();
        await new Promise((done) => realTimeout(done));
    }
    return left;
}"""


@dataclass
class Server:
    """`delay_seconds` delays every response, and `work_seconds` only that to a write. `keys` has each write's key.

    The next writes get 429 with the codes in `refusals`. `probe_status` is the response to `/readyz`.
    """

    url: str = ""
    delay_seconds: float = 0.0
    work_seconds: float = 0.0
    keys: list[str] = field(default_factory=list)
    probes: int = 0
    refusals: list[str] = field(default_factory=list)
    probe_status: int = 200

    async def handle(self, request: web.Request) -> web.Response:
        if request.path == "/livez":
            self.probes += 1
        if request.method == "POST":
            self.keys.append(request.headers["Idempotency-Key"])
            await asyncio.sleep(self.work_seconds)
        await asyncio.sleep(self.delay_seconds)
        if request.method == "POST" and self.refusals:
            problem = {"type": f"urn:deskraft:problem:{self.refusals.pop()}"}
            return web.json_response(problem, status=429, headers=CORS | {"Retry-After": "0.01"})
        status = self.probe_status if request.path == "/readyz" else 200
        return web.json_response({}, status=status, headers=CORS)


@pytest_asyncio.fixture(loop_scope="session")
async def servers() -> AsyncIterator[list[Server]]:
    started = [Server() for _ in range(3)]

    async def index(_: web.Request) -> web.Response:
        members = " ".join(server.url for server in started)
        return web.Response(text=f'<html data-members="{members}">', content_type="text/html")

    async with AsyncExitStack() as stack:
        for server in started:
            application = web.Application()
            application.router.add_get("/", index)
            application.router.add_static("/web", ROOT / "api/web")
            application.router.add_route("*", "/{name:.+}", server.handle)
            listening = await stack.enter_async_context(TestServer(application))
            server.url = f"http://127.0.0.1:{listening.port}"
        yield started


@pytest_asyncio.fixture(loop_scope="session")
async def page(servers: list[Server], open_page: OpenPage) -> Page:
    opened = await open_page(f"{servers[0].url}/")
    await opened.evaluate(LOAD)
    return opened


async def test_writes_leave_hung_node_with_their_keys(servers: list[Server], page: Page) -> None:
    hung, second, third = servers
    hung.delay_seconds = 600
    assert await page.evaluate(WRITE, 3) == [200] * 3
    assert sorted(hung.keys) == sorted(second.keys + third.keys)
    await page.evaluate(WRITE, 1)
    assert len(hung.keys) == 3


@pytest.mark.parametrize(
    ("situation", "ms", "probes"),
    [
        pytest.param({}, 702, 3, id="idle"),
        pytest.param({"stallMs": 350}, 702, 3, id="busy page"),
        pytest.param({"second": "killed"}, 702, 6, id="second node killed"),
        pytest.param({"second": "hung"}, 702, 6, id="second node hung"),
        pytest.param({"roundTripMs": 200}, 200 + 5 * 200, 9, id="slow line"),
    ],
)
async def test_time_and_probes_to_leave_a_hung_node_of_five(
    page: Page, situation: dict[str, object], ms: int, probes: int
) -> None:
    assert await page.evaluate(LEAVE, situation) == {"ms": ms, "probes": probes}


@pytest.mark.parametrize(
    "delays_seconds",
    [(1.8, 0.6, 0.6), (0.9, 0.3, 0.5), (1, 600, 600)],
    ids=["new connection on a slow network", "overload", "no other node"],
)
async def test_slow_write_is_sent_once(
    servers: list[Server], page: Page, delays_seconds: tuple[float, ...]
) -> None:
    for server, seconds in zip(servers, delays_seconds, strict=True):
        server.delay_seconds = seconds
    await page.evaluate(WRITE, 1)
    assert [len(server.keys) for server in servers] == [1, 0, 0]


async def test_steady_slow_line_is_probed_only_during_the_first_call(
    servers: list[Server], page: Page
) -> None:
    for server in servers:
        server.delay_seconds = 0.6
    for _ in range(4):
        await page.evaluate(WRITE, 1)
    assert all(server.probes <= 1 for server in servers)
    servers[0].delay_seconds = 600
    assert await page.evaluate(WRITE, 1) == [200]


async def test_slow_writes_on_a_fast_line_do_not_postpone_probes(servers: list[Server], page: Page) -> None:
    servers[0].work_seconds = 0.8
    await page.evaluate(WRITE, 1)
    servers[0].probes = 0
    await page.evaluate(WRITE, 1)
    assert servers[0].probes


@pytest.mark.parametrize("after_failover", [False, True])
async def test_slow_writes_that_hold_all_connections_are_sent_once(
    servers: list[Server], page: Page, after_failover: bool
) -> None:
    if after_failover:
        servers[0].delay_seconds = 600
        await page.evaluate(WRITE, 1)
    for server in servers:
        server.keys.clear()
        server.work_seconds = 1.5
    await page.evaluate(WRITE, 6)
    assert sorted(len(server.keys) for server in servers) == [0, 0, 6]


async def test_write_moves_from_overloaded_nodes_with_its_key_and_the_page_follows(
    servers: list[Server], page: Page
) -> None:
    for server in servers[:2]:
        server.refusals = ["overloaded"] * 50
    assert await page.evaluate(WRITE, 1) == [200]
    assert len({key for server in servers for key in server.keys}) == 1
    assert len(servers[2].keys) == 1
    assert await page.evaluate("api.origin()") == servers[2].url


@pytest.mark.parametrize("fault", ["dead", "cut off"])
@pytest.mark.parametrize("faulty_count", [1, 2])
async def test_write_moves_from_an_overloaded_node_only_to_a_ready_one(
    servers: list[Server], page: Page, fault: str, faulty_count: int
) -> None:
    """An attempt on a dead node would leave the write in doubt, and its later refusal would be hidden."""
    attempts = []
    page.on("request", lambda request: request.method == "POST" and attempts.append(request.url))
    for server in servers[1 : 1 + faulty_count]:
        server.probe_status = 503
        if fault == "dead":
            await page.route(f"{server.url}/**", lambda route: route.abort())
    servers[0].refusals = ["too-many-attempts", "overloaded", "overloaded"]
    servers[2].refusals = ["too-many-attempts"]
    code = await page.evaluate('api.apiRequest("POST", "/write").catch((error) => error.code)')
    assert code == "too-many-attempts"
    expected = [0, 2] if faulty_count == 1 else [0, 0, 0]
    assert attempts == [f"{servers[number].url}/write" for number in expected]


@pytest.mark.parametrize(
    ("code", "arguments"),
    [
        ("overloaded", '"/api/v1/auth/browser"'),
        ("overloaded", '"/write", { members: () => api.origins() }'),
        ("too-many-keys", '"/write"'),
    ],
    ids=["log-in", "own list of nodes", "limit of the account"],
)
async def test_other_refusals_are_waited_out_on_the_same_node(
    servers: list[Server], page: Page, code: str, arguments: str
) -> None:
    servers[0].refusals = [code] * 2
    assert await page.evaluate(f'api.apiRequest("POST", {arguments}).then(({{ status }}) => status)') == 200
    assert [len(server.keys) for server in servers] == [3, 0, 0]


@pytest.mark.parametrize(
    "mistake",
    ["delete Response.prototype.json", "delete AbortSignal.timeout", "options.headers = { 'bad name': '1' }"],
)
async def test_script_error_is_not_reported_as_network_failure(page: Page, mistake: str) -> None:
    read = f"""() => {{
        const options = {{}};
        {mistake};
        return api.apiRequest("GET", "/read", options).catch((error) => error.name);
    }}"""
    assert await page.evaluate(read) == "TypeError"


async def test_read_is_repeated_after_timeout_of_proxy(page: Page) -> None:
    await page.route("**/read", lambda route: route.fulfill(status=504, body="<html>"), times=1)
    assert await page.evaluate('api.apiRequest("GET", "/read").then(({ status }) => status)') == 200


async def test_request_succeeds_on_a_line_that_is_slower_than_the_first_timeout(page: Page) -> None:
    """Each response takes four seconds of a virtual clock, which also runs the timeouts."""
    read = """() => {
        let now = 0;
        performance.now = () => now;
        AbortSignal.timeout = (ms) => {
            now += Math.min(ms, 4_000);
            return ms < 4_000 ? AbortSignal.abort() : new AbortController().signal;
        };
        return api.apiRequest("GET", "/read").then(({ status }) => status, ({ code }) => code);
    }"""
    assert await page.evaluate(read) == 200
