"""A real browser for tests: Debian's Chromium, driven by Playwright; the page is served by a cluster of three real processes.

All modules share one browser. A module that asks for `cluster` has its own; `CLUSTER = {…}` in the module gives arguments of `running_cluster`.
Days that need a clock of their own ask for `node` instead: a node in memory, whose clock stands still. `open_page` gives pages of visitors
who share nothing. Whatever a page throws, logs as an error or forbids by its content security policy fails the test at the end; refused
calls do not, for a taken seat and a dead node are what tests are about. Without Chromium every test here is skipped, and says so.
"""

from __future__ import annotations

import os
import shutil
import socket
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import AsyncExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
from aiohttp.test_utils import TestClient
from playwright.async_api import Browser, BrowserType, ConsoleMessage, Page, async_playwright, expect

from deskraft.api.app import build_app
from scripts.tools.cluster.cluster import ProcessCluster, running_cluster
from tests.api.conftest import CHEAP, CONFIG, SECRET, Node, _Server, bootstrap_cluster
from tests.api.fake_replica import FakeReplica
from tests.browser.pages import CHROMIUM, LOCALES, NEEDED, VIEWPORTS, Scheme

WAIT_MS = 20_000
REFUSED = "Failed to load resource:"  # how Chromium logs a call that was answered by a problem, or by nobody
ON_DEMAND = ("/controls.js", "/timeline.js", "/others.js", "/admin.js", "/icon.svg")
# Is this machine too, but a browser trusts plain HTTP from it no more than from any other.
ANOTHER_MACHINE = "desk.test"
OPTIONS = (
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-dev-shm-usage",
    f"--host-resolver-rules=MAP {ANOTHER_MACHINE} 127.0.0.1",
)

expect.set_options(timeout=WAIT_MS)
OpenPage = Callable[..., Awaitable[Page]]


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """The browser outlives the modules, so it and the tests run on the session's loop."""
    for item in items:
        if Path(__file__).parent in item.path.parents:
            item.add_marker(pytest.mark.asyncio(loop_scope="session"), append=False)
            item.add_marker(pytest.mark.skipif(CHROMIUM is None, reason=NEEDED))
            item.add_marker(pytest.mark.timeout(90))


async def launch(chromium: BrowserType, executable: str | None) -> Browser:
    """Start a browser; its sandbox does not work for root."""
    return await chromium.launch(executable_path=executable, chromium_sandbox=os.getuid() != 0, args=OPTIONS)


@pytest_asyncio.fixture(scope="package", loop_scope="session")
async def shared_browser() -> AsyncIterator[Browser]:
    """Chromium's headless shell: the same engine without windows and toolbars, which opens a page for a fifth of the CPU."""
    async with (
        async_playwright() as playwright,
        await launch(playwright.chromium, shutil.which("chromium-headless-shell") or CHROMIUM) as launched,
    ):
        yield launched


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def browser(request: pytest.FixtureRequest, shared_browser: Browser) -> AsyncIterator[Browser]:
    """Each page gets a profile of its own in it. A module that needs notifications or installing says `FULL_BROWSER = True`."""
    if getattr(request.module, "FULL_BROWSER", False):
        async with await launch(shared_browser.browser_type, CHROMIUM) as launched:
            yield launched
    else:
        yield shared_browser


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def cluster(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[ProcessCluster]:
    """Three real members, shared by the tests of a module: each brings people of its own, and leaves all members alive."""
    folder = tmp_path_factory.mktemp("cluster")
    async with running_cluster(folder, **getattr(request.module, "CLUSTER", {})) as running:
        await running.wait_for_leader()
        yield running
        running.assert_no_traceback()


@pytest.fixture
def closed_port() -> Iterator[int]:
    """A port of 127.0.0.1 and 127.0.0.2 that the test holds without listening, so a connection to it is refused."""
    with socket.socket() as first, socket.socket() as second:
        first.bind(("127.0.0.1", 0))
        port = first.getsockname()[1]
        second.bind(("127.0.0.2", port))
        yield port


@pytest.fixture
def replica() -> FakeReplica:
    """The state behind `node`; its clock is the test's."""
    return FakeReplica()


@pytest_asyncio.fixture(loop_scope="session")
async def node(request: pytest.FixtureRequest, replica: FakeReplica) -> AsyncIterator[Node]:
    """A node in memory: not a cluster, but any day one likes. `NODE_CONFIG` in the module replaces its configuration."""
    await bootstrap_cluster(replica)
    config = getattr(request.module, "NODE_CONFIG", CONFIG)
    app = build_app(replica, SECRET, config, "n1", password_cost=CHEAP)
    async with TestClient(_Server(app, replica)) as client:
        yield Node(client, replica)


@pytest_asyncio.fixture(loop_scope="session")
async def unbundled(replica: FakeReplica) -> AsyncIterator[Node]:
    """Like `node`, but it serves the modules of the page one by one."""
    await bootstrap_cluster(replica)
    config = replace(CONFIG, web=replace(CONFIG.web, bundled=False))
    app = build_app(replica, SECRET, config, "n1", password_cost=CHEAP)
    async with TestClient(_Server(app, replica)) as client:
        yield Node(client, replica)


@pytest_asyncio.fixture(loop_scope="session")
async def open_page(browser: Browser) -> AsyncIterator[OpenPage]:
    """`await open_page(url, language="en", device="desktop", scheme="light", timezone="Europe/Moscow")`: the page of a new visitor.

    `errors_allowed`: chunks of console errors that this visitor is to see; more keywords go to Playwright's `new_context`.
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
            **options: Any,
        ) -> Page:
            phone = device == "phone"
            context = await browser.new_context(
                locale=LOCALES[language],
                viewport=VIEWPORTS[device],
                has_touch=phone,
                is_mobile=phone,
                device_scale_factor=2 if phone else 1,
                color_scheme=scheme,
                timezone_id=timezone,
                reduced_motion="reduce",  # nothing is seen half-way
                **{
                    "permissions": ["clipboard-write"],  # the headless shell does not give it by itself
                    "service_workers": "block",
                    **options,
                },  # what goes through one is not seen by `page.route`
            )
            await stack.enter_async_context(context)
            context.set_default_timeout(WAIT_MS)
            page = await context.new_page()

            def note(text: str) -> None:
                if not any(each in text for each in errors_allowed):
                    errors.append(text)

            def logged(message: ConsoleMessage) -> None:
                url = message.location["url"]
                # The page asks one member after the other for its other screens, as for anything else; and
                # the browser asks for the icon when it likes, perhaps after the node's death.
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
