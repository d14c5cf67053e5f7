"""Fixtures that drive Debian's Chromium with Playwright against a three-process cluster.

All modules share one browser. Each module that uses `cluster` gets its own cluster; `CLUSTER = {…}` in the module supplies
arguments for `running_cluster`. Tests that control the clock use `node`, an in-memory node with a frozen clock. `open_page`
opens each page in an empty browser context, which earlier tests may have used (see `profiles.py`).

An uncaught exception, a console error or a content security policy violation fails the test at teardown, and
so does a fault that `watch.js` sees. Failed API requests do not, because tests provoke them with taken seats
and killed nodes. If no Chromium starts, every test here is skipped with the reason.
"""

import socket
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
from aiohttp.test_utils import TestClient
from playwright.async_api import Browser, ConsoleMessage, Page, async_playwright

from deskraft.api.app import build_app
from deskraft.node.config.cluster_file import Config
from scripts.tools.cluster.cluster import ProcessCluster, running_cluster
from scripts.tools.servers.installed import unavailable
from tests.api.conftest import CHEAP, CONFIG, PASSWORD, SECRET, Node, _Server, bootstrap_cluster
from tests.api.fake_replica import FakeReplica
from tests.browser.assertions import WAIT_MS
from tests.browser.chromium import NoChromiumError, launch_first_usable, quickest_first
from tests.browser.pages import LOCALES, VIEWPORTS, Scheme, goto_as
from tests.browser.profiles import Profiles
from tests.browser.support.coworking import Coworking, furnish

# Prefix of Chromium's console message for a request that got an error status or no response.
REFUSED = "Failed to load resource:"
ON_DEMAND = ("/member.js", "/staff.js", "/icon.svg")
# This host name resolves to 127.0.0.1, but the browser does not treat plain HTTP from it as a secure context.
ANOTHER_MACHINE = "desk.test"
RESOLVER_RULES = (
    f"MAP {ANOTHER_MACHINE} 127.0.0.1",
    "MAP desks.example.org 127.0.0.1",  # The host in the configurations of `deploy/proxy`.
    # An in-memory node lists members on the demo's ports. The page must not reach a demo that happens to run there.
    "MAP 127.0.0.1:800? ~NOTFOUND",
    # The first matching rule applies, so the browser reaches nothing but loopback.
    *(f"MAP {host} {host}" for host in ("127.0.0.1", "127.0.0.2", "127.0.0.3")),
    "MAP localhost 127.0.0.1",
    "MAP * ~NOTFOUND",
)
OPTIONS = (
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-dev-shm-usage",
    f"--host-resolver-rules={', '.join(RESOLVER_RULES)}",
    # A proxy from `http_proxy` would bypass those rules. The headless shell ignores --no-proxy-server.
    "--proxy-server=direct://",
    # All tabs of a context share one renderer process, which `Profiles` keeps alive.
    "--renderer-process-limit=1",
    "--disable-site-isolation-trials",
    # Messages between processes cost more than drawing these pages and loading them from loopback.
    "--disable-gpu",
    "--in-process-gpu",
    # This replaces Playwright's list, from which the second name comes. It keeps the full browser from calling Google.
    "--enable-features=NetworkServiceInProcess2,SkipListAccountsWithoutGaiaCookies",
    # A test ends before optimized code has paid for its compilation.
    "--js-flags=--max-opt=1 --min-semi-space-size=16 --no-flush-bytecode",
)

# Devices pick differently among equally good desks. With this seed, a page picks the first.
FIRST_DESK = "if (location.protocol.startsWith('http')) localStorage['book.seed'] ??= 0"
WATCH = Path(__file__).with_name("watch.js").read_text(encoding="utf-8")

OpenPage = Callable[..., Awaitable[Page]]


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the browser tests: session event loop (the browser is shared across modules) and a 90 s timeout."""
    for item in items:
        if Path(__file__).parent in item.path.parents:
            item.add_marker(pytest.mark.asyncio(loop_scope="session"), append=False)
            item.add_marker(pytest.mark.timeout(90))


@pytest_asyncio.fixture(scope="package", loop_scope="session")
async def browser() -> AsyncIterator[Browser]:
    async with async_playwright() as playwright:
        try:
            launched = await launch_first_usable(playwright, quickest_first(), OPTIONS)
        except NoChromiumError as error:
            unavailable(str(error))
        async with launched:
            yield launched


@pytest.fixture(scope="package")
def profiles(browser: Browser) -> Profiles:
    """Return the browser's reusable contexts."""
    return Profiles(browser)


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def cluster(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[ProcessCluster]:
    """Yield a three-process cluster shared by a module's tests. Each test must create its own users and leave all nodes running."""
    folder = tmp_path_factory.mktemp("cluster")
    async with running_cluster(folder, **getattr(request.module, "CLUSTER", {})) as running:
        await running.wait_for_leader()
        yield running
        running.assert_no_traceback()


@pytest.fixture
def closed_port() -> Iterator[int]:
    """Yield a port on 127.0.0.1 and 127.0.0.2 that is bound but not listening, so connections to it are refused."""
    with socket.socket() as first, socket.socket() as second:
        first.bind(("127.0.0.1", 0))
        port = first.getsockname()[1]
        second.bind(("127.0.0.2", port))
        yield port


@pytest.fixture
def replica() -> FakeReplica:
    """Return the fake replica behind the `node` fixture. The test controls its clock."""
    return FakeReplica()


@pytest.fixture(scope="package")
def node_port() -> Iterator[int]:
    """Reserve one port for all in-memory nodes, because V8 reuses a compiled script only if its URL is the same."""
    with socket.socket() as reservation:
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        yield reservation.getsockname()[1]


@asynccontextmanager
async def serving(replica: FakeReplica, config: Config, port: int) -> AsyncIterator[Node]:
    """Serve the API and the page of a bootstrapped replica."""
    server = _Server(build_app(replica, SECRET, config, "n1", password_cost=CHEAP), replica)
    server.port = port
    try:
        async with TestClient(server) as client:
            yield Node(client, replica)
    finally:
        replica.close_archive()


@pytest_asyncio.fixture(loop_scope="session")
async def node(request: pytest.FixtureRequest, replica: FakeReplica, node_port: int) -> AsyncIterator[Node]:
    """Yield a single in-memory node whose clock the test can set. `NODE_CONFIG` in the module replaces its configuration."""
    await bootstrap_cluster(replica)
    async with serving(replica, getattr(request.module, "NODE_CONFIG", CONFIG), node_port) as served:
        yield served


@pytest_asyncio.fixture(loop_scope="session")
async def unbundled(replica: FakeReplica, node_port: int) -> AsyncIterator[Node]:
    """Yield an in-memory node that serves the page's JavaScript modules separately instead of as bundles."""
    await bootstrap_cluster(replica)
    async with serving(replica, replace(CONFIG, web=replace(CONFIG.web, bundled=False)), node_port) as served:
        yield served


@pytest_asyncio.fixture(loop_scope="session")
async def open_page(browser: Browser, profiles: Profiles) -> AsyncIterator[OpenPage]:
    """Yield a function that opens a URL in an empty browser context; fail the test at teardown if a page logged errors.

    Usage: `await open_page(url, language="en", device="desktop", scheme="light", timezone="Europe/Moscow")`. `errors_allowed`
    lists substrings of expected console errors. `cold=True` starts a new renderer process, for tests that measure a first
    visit. Other keywords go to Playwright's `new_context`, and imply `cold`.
    """
    errors: list[str] = []
    async with AsyncExitStack() as stack:

        async def opened(
            url: str,
            *,
            language: str = "en",
            device: str = "desktop",
            scheme: Scheme = "light",
            timezone: str = "Europe/Moscow",
            errors_allowed: tuple[str, ...] = (),
            cold: bool = False,
            **options: Any,
        ) -> Page:
            phone = device == "phone"
            settings = {
                "locale": LOCALES[language],
                "viewport": VIEWPORTS[device],
                "has_touch": phone,
                "is_mobile": phone,
                "device_scale_factor": 2 if phone else 1,
                "timezone_id": timezone,
                "color_scheme": scheme,
                # Disable animations, so that tests never see a half-finished transition.
                "reduced_motion": "reduce",
                # The headless shell does not grant this permission by default.
                "permissions": ["clipboard-write"],
                # `page.route` cannot intercept the requests of a service worker.
                "service_workers": "block",
                **options,
            }
            context = await stack.enter_async_context(
                await browser.new_context(**settings) if cold or options else profiles.borrow(settings)
            )
            context.set_default_timeout(WAIT_MS)
            page = await context.new_page()
            await page.add_init_script(f"{FIRST_DESK};\n{WATCH}")

            def note(text: str) -> None:
                if not any(each in text for each in errors_allowed):
                    errors.append(text)

            def logged(message: ConsoleMessage) -> None:
                url = message.location["url"]
                # Lazily loaded bundles may fail to load: the page retries them on each node in turn, like API requests.
                # The browser may also fetch the icon at any time, even after the node was killed.
                asked = "/web/" not in url or url.endswith(ON_DEMAND)
                refused = message.text.startswith(REFUSED) and asked
                if message.type == "error" and not refused:
                    note(f"{message.text} ({message.location['url']}:{message.location['lineNumber']})")

            page.on("console", logged)
            page.on("pageerror", lambda error: note(f"{error.message}\n{error.stack}"))
            if url != page.url:
                await page.goto(url)
            return page

        yield opened
    assert not errors, "\n".join(errors)


@pytest_asyncio.fixture(loop_scope="session")
async def page(node: Node, open_page: OpenPage) -> Page:
    """Return a page logged in as `root`, a newly promoted administrator with a password, on an empty screen."""
    user_id = await node.register("root")
    answer = await node.post(f"/api/v1/admin/users/{user_id}/promote", None, await node.admin())
    assert answer.status == 204
    opened = await open_page("about:blank")
    await goto_as(opened, str(node.client.make_url("/#/history")), "root", PASSWORD)
    return opened


@pytest_asyncio.fixture(loop_scope="session")
async def coworking(node: Node, open_page: OpenPage) -> AsyncIterator[Coworking]:
    """Yield the realistic space of `support/coworking.py`, with its clerk and members."""
    space = await Coworking(node, open_page).open()
    yield space
    space.assert_no_ended_slot_was_booked()


@pytest_asyncio.fixture(loop_scope="session")
async def furnished(node: Node) -> None:
    """Make `hq` the realistic space of `support/coworking.py`, for tests that bring their own people."""
    await furnish(node)
