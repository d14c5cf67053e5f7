"""Browser tests of the demo's first screens, of first-load performance, and of pages that stay open during a cluster upgrade."""

import asyncio
import io
import json
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest
import pytest_asyncio
import yaml
from msgspec.structs import replace
from PIL import Image
from playwright.async_api import Browser, Page, Route

from deskraft import AsyncClient
from deskraft.api.app import SERVICES
from deskraft.api.delivery.events.hub import EventHub
from deskraft.api.sample_texts import SAMPLE_LOGIN
from deskraft.demo import SAMPLE
from deskraft.demo.world import furnish
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster
from tests.api.conftest import Node
from tests.api.fake_replica import FakeReplica
from tests.browser import layout
from tests.browser.assertions import expect
from tests.browser.booking import bar, date_of, day_after
from tests.browser.conftest import OpenPage
from tests.browser.owners import set_clock
from tests.browser.pages import goto_as, log_in, row_action
from tests.browser.people import PASSWORD, Person
from tests.browser.support.dialogs import dialog, submit_dialog

DEMO = yaml.safe_load(SAMPLE.read_text(encoding="utf-8"))
CLUSTER = {"spaces": DEMO["bootstrap"]["spaces"], "extra": {"cluster": DEMO["cluster"]}}
MAX_REQUESTS = 9  # Includes one request for the floor drawing.
# Bytes transferred, including headers. This budget only catches accidents; each release measures the loading time.
MAX_BYTES = 180_000
ICON_BYTES = 600
FREE = "[data-state=free]"
LONG_TASK_MS, MAX_BLOCKING_MS = 50, 100  # Both are milliseconds of CPU time.
MAX_SHIFT = 0.02
COUNT_SHIFTS = """
    globalThis.shifts = [];
    new PerformanceObserver((list) => {
        for (const { value, sources } of list.getEntries())
            shifts.push({ value, moved: sources.map(({ node }) => node?.className || node?.nodeName) });
    }).observe({ type: "layout-shift", buffered: true });
"""
# Records how many frames had shown the floor plan when each URL was first fetched, keyed by the URL's last path segment.
COUNT_FRAMES = """
    globalThis.framesBefore = {};
    let frames = 0;
    (function count() {
        if (document.querySelector(".plan-view")?.checkVisibility()) frames += 1;
        requestAnimationFrame(count);
    })();
    const send = fetch;
    globalThis.fetch = (url, options) => {
        framesBefore[new URL(url, location).pathname.split("/").pop()] ??= frames;
        return send(url, options);
    };
"""


class Wire:
    """Records a page's network requests and transferred bytes through the DevTools protocol."""

    def __init__(self) -> None:
        self.urls: dict[str, str] = {}
        self.received: dict[str, int] = {}
        self.ended: set[str] = set()

    @classmethod
    async def of(cls, page: Page) -> Wire:
        """Start recording the page's requests."""
        wire = cls()
        devtools = await page.context.new_cdp_session(page)
        await devtools.send("Network.enable")
        devtools.on(
            "Network.requestWillBeSent",
            lambda expected: wire.begin(expected["requestId"], expected["request"]["url"]),
        )
        devtools.on(
            "Network.responseReceived",
            lambda expected: wire.respond(expected["requestId"], expected["response"]),
        )
        devtools.on(
            "Network.loadingFinished",
            lambda expected: wire.end(expected["requestId"], expected["encodedDataLength"]),
        )
        # An event stream that the page replaces with a new stream ends as a failed load.
        devtools.on("Network.loadingFailed", lambda expected: wire.ended.add(expected["requestId"]))
        return wire

    def begin(self, request_id: str, url: str) -> None:
        """Record the start of a request."""
        # `data:` URLs are the browser's built-in images, not network requests.
        # Health probes are sent only if a response is late, so their number depends on the machine's load.
        if not url.startswith("data:") and not url.endswith("/livez"):
            self.urls[request_id] = url

    def respond(self, request_id: str, response: dict[str, Any]) -> None:
        """Record the size of the response headers. A response from the disk cache does not count as a request."""
        if response.get("fromDiskCache"):
            self.urls.pop(request_id, None)
        self.add(request_id, response["encodedDataLength"])

    def add(self, request_id: str, received: float) -> None:
        """Record the bytes received so far for a request, including headers."""
        if request_id in self.urls:
            self.received[request_id] = int(received)

    def end(self, request_id: str, received: float) -> None:
        """Record a finished request and its final size."""
        self.add(request_id, received)
        self.ended.add(request_id)

    def at_rest(self) -> bool:
        """Return whether the event stream is the only request still open."""
        open_ = [url for request_id, url in self.urls.items() if request_id not in self.ended]
        return len(open_) == 1 and "/api/v1/events" in open_[0]


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def demo(cluster: ProcessCluster) -> str:
    """Fill the cluster with the demo's sample office and return a node's URL."""
    await furnish(cluster.urls, ADMIN_LOGIN, ADMIN_PASSWORD, PASSWORD)
    return cluster.urls[0]


async def assert_small_visit(page: Page, url: str, last_file: str) -> None:
    """Load the page anonymously until the network is idle, and assert that requests and bytes stay within budget."""
    wire = await Wire.of(page)
    await page.goto(url)
    await expect(page.locator(FREE).first).to_be_visible()
    while not wire.at_rest():
        await page.wait_for_timeout(50)
    sizes = {wire.urls[request_id]: received for request_id, received in wire.received.items()}
    requests, total = len(wire.urls), sum(sizes.values())
    # The headless browser does not fetch the icon, so add its cost.
    if not any("icon.svg" in each for each in sizes):
        requests, total = requests + 1, total + ICON_BYTES
    print(requests, "requests,", total, "bytes:", sizes)
    assert any(last_file in each and size > 1_000 for each, size in sizes.items()), sizes
    assert requests <= MAX_REQUESTS, list(wire.urls.values())
    assert total <= MAX_BYTES, sizes


@pytest.mark.parametrize(("language", "device"), [("ru", "desktop"), ("en", "phone")])
async def test_first_visit_to_demo_stays_within_network_and_layout_shift_budgets(
    demo: str, open_page: OpenPage, language: str, device: str
) -> None:
    page = await open_page("about:blank", language=language, device=device, cold=True)
    await page.add_init_script(COUNT_SHIFTS)
    await assert_small_visit(page, demo, "/picture")
    await expect(page.locator(".plan-view image")).to_be_visible()
    shifts = await page.evaluate("shifts")
    assert sum(each["value"] for each in shifts) <= MAX_SHIFT, shifts


@pytest.mark.parametrize(
    ("login", "language", "height"),
    # A browser's own bars leave about 650 px of a screen that is 768 px high.
    [("", "ru", 650), (SAMPLE_LOGIN, "ru", 768), pytest.param("", "en", 768, marks=pytest.mark.nightly)],
)
async def test_whole_plan_and_book_button_fit_a_laptop(
    demo: str, open_page: OpenPage, login: str, language: str, height: int
) -> None:
    page = await open_page("about:blank", language=language)
    await page.set_viewport_size({"width": 1366, "height": height})
    url = f"{demo}/#/book?space=hq&date={date_of(day_after(1))}&hours=20:00-21:00"
    await (goto_as(page, url, login, PASSWORD) if login else page.goto(url))
    await expect(bar(page).locator(".main")).to_be_in_viewport(ratio=1)
    assert await page.evaluate(layout.SCRIPT, {}) == []
    drawing, card = await page.locator(".plan-sheet").bounding_box(), await bar(page).bounding_box()
    assert drawing["y"] + drawing["height"] <= height
    assert drawing["x"] + drawing["width"] <= card["x"]
    assert drawing["width"] > 500, "the desks' names stay readable"
    assert (await page.locator(".book-tools").bounding_box())["height"] < 50, "the tools take one line"


async def test_sample_question_is_answered_in_russian_and_stored_in_english(
    demo: str, open_page: OpenPage
) -> None:
    page = await open_page("about:blank", language="ru")
    await goto_as(page, f"{demo}/#/rooms?space=hq&date={date_of(day_after(9))}", SAMPLE_LOGIN, PASSWORD)
    await page.locator("[data-room] button.main").first.click()
    await dialog(page).get_by_label("Угощение").select_option(label="Чай и кофе")
    async with page.expect_response(lambda response: response.url.endswith("/api/v1/bookings")) as sent:
        await submit_dialog(page)
    booking = await (await sent.value).json()
    assert booking["answers"] == {"Catering": "Tea and coffee"}

    await page.evaluate("(id) => { location.hash = `#/booking?id=${id}`; }", booking["id"])
    row = page.locator(f"[data-booking='{booking['id']}'].item")
    await expect(row).to_contain_text("Угощение: Чай и кофе")
    await row_action(row, "answers")
    await dialog(page).get_by_label("Угощение").select_option(label="Сэндвичи")
    await submit_dialog(page)
    await expect(row).to_contain_text("Угощение: Сэндвичи")


async def test_dark_plan_has_a_legend_and_no_white_sheet(demo: str, open_page: OpenPage) -> None:
    page = await open_page("about:blank", scheme="dark")
    async with page.expect_response(lambda response: "/picture" in response.url):
        await page.goto(f"{demo}/#/book?date={date_of(day_after(1))}")
    await expect(page.locator(".book-plan .book-legend li")).to_have_text(
        ["free", "selected", "taken", "yours"]
    )
    await page.locator(".plan-view image").evaluate("(drawing) => drawing.decode()")
    picture = Image.open(io.BytesIO(await page.locator(".plan-sheet").screenshot())).convert("L")
    assert sum(picture.histogram()[200:]) < 0.02 * picture.width * picture.height


@pytest.mark.parametrize("device", ["desktop", "phone"])
async def test_no_toast_covers_the_suggested_desk_or_book(
    demo: str, open_page: OpenPage, device: str
) -> None:
    """The first screen has no toast. The toast of a cancellation stands above the plan, and so above the bar."""
    page = await open_page(f"{demo}/#/book?date={date_of(day_after(2))}", device=device)
    await expect(page.locator(".book-desk.chosen")).to_be_visible()
    assert await page.evaluate(layout.SCRIPT, {}) == []
    assert await page.locator(".toast").count() == 0
    await page.locator("#try").click()
    await expect(page.locator("#account")).to_be_visible()
    await bar(page).locator(".main").click()
    await page.locator(".ticketed footer .danger").click()
    await expect(page.locator(".book-map")).to_be_visible()
    toast, plan = await page.locator(".toast").bounding_box(), await page.locator(".book-map").bounding_box()
    assert toast["y"] + toast["height"] <= plan["y"]


async def test_checklist_says_that_it_counts_the_finished_tasks(demo: str, open_page: OpenPage) -> None:
    page = await open_page("about:blank", language="ru")
    await goto_as(page, f"{demo}/#/admin/spaces", ADMIN_LOGIN, ADMIN_PASSWORD)
    await expect(page.locator("[data-task]")).to_have_count(8)
    done = await page.locator("[data-task][data-done=true]").count()
    await expect(page.locator(".setup-checklist > summary")).to_contain_text(f"готово {done} из 8")


async def test_administrator_is_asked_to_invite_no_sample_person(
    demo: str, cluster: ProcessCluster, open_page: OpenPage
) -> None:
    page = await open_page("about:blank")
    await goto_as(page, f"{demo}/#/admin/people", ADMIN_LOGIN, ADMIN_PASSWORD)
    await expect(page.locator("[data-person=sample-alisa]")).to_be_visible()
    await expect(page.locator("main :is(.warn, [data-newcomers], [data-act=invite]):visible")).to_have_count(
        0
    )
    async with AsyncClient(cluster.urls) as client:
        await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await client.import_table("people", "login\nnewcomer")
    await page.reload()
    await expect(page.locator("[data-newcomers]")).to_contain_text("1 person")
    await expect(page.locator("[data-person=newcomer]")).to_contain_text("Not invited")
    await expect(page.locator("main .warn")).to_have_count(0)
    await page.locator("[data-newcomers] [data-act=invite]").click()
    await expect(page.get_by_role("dialog", name="newcomer")).to_be_visible()


async def test_first_visit_to_timeline_stays_within_network_budget(node: Node, open_page: OpenPage) -> None:
    page = await open_page("about:blank", language="ru", cold=True)
    await set_clock(page, node)
    await assert_small_visit(page, str(node.client.make_url("/")), "/app.js")
    await expect(page.get_by_role("grid")).to_be_visible()


@pytest.mark.parametrize("hours", [0, 6], ids=["afternoon", "the last slot begins"])
async def test_availability_is_preloaded_in_parallel_with_script(
    node: Node, open_page: OpenPage, hours: int
) -> None:
    """The spaces and the availability are fetched before app.js arrives, and the day renders without further API responses."""
    node.replica.advance(hours * 3600)
    page = await open_page("about:blank")
    await set_clock(page, node)
    script: asyncio.Future[Route] = asyncio.get_running_loop().create_future()
    await page.route("**/app.js", lambda route, _: script.set_result(route))
    async with page.expect_response("**/spaces?*"), page.expect_response("**/availability?*"):
        await page.goto(str(node.client.make_url("/")), wait_until="commit")
    await page.route("**/api/**", lambda route: route.abort())
    await (await script).continue_()
    await expect(page.locator(FREE).first).to_be_visible()


async def test_space_name_is_shown_before_script_loads(node: Node, open_page: OpenPage) -> None:
    page = await open_page("about:blank", device="phone")
    script: asyncio.Future[Route] = asyncio.get_running_loop().create_future()
    await page.route("**/app.js", lambda route, _: script.set_result(route))
    await page.goto(str(node.client.make_url("/")), wait_until="commit")
    name = page.locator(".top .brand")
    await expect(name).to_have_text("Коворкинг")
    await (await script).continue_()
    await expect(page.locator(FREE).first).to_be_visible()
    await expect(page.locator("#space span")).to_have_text("Коворкинг")


async def test_floor_plan_is_painted_before_token_and_event_requests(demo: str, open_page: OpenPage) -> None:
    """If the session check and the event stream started earlier, they would delay the largest contentful paint."""
    page = await open_page("about:blank", device="phone", cold=True)
    await page.add_init_script(COUNT_FRAMES)
    async with page.expect_response("**/events?*"):
        await page.goto(demo)
    frames = await page.evaluate("framesBefore")
    assert frames["token"] >= 2 and frames["events"] >= 2, frames


async def test_first_visit_total_blocking_time_is_within_budget(
    node: Node, browser: Browser, open_page: OpenPage, speed
) -> None:
    """Blocking time is measured in thread CPU time, so other processes do not affect it. The best of three runs counts."""
    for _ in range(3):
        page = await open_page("about:blank", device="phone", cold=True)
        await browser.start_tracing(
            page=page, categories=["devtools.timeline", "disabled-by-default-devtools.timeline"]
        )
        async with page.expect_response("**/events?*"):
            await page.goto(str(node.client.make_url("/")))
        await page.evaluate("new Promise((done) => requestAnimationFrame(() => setTimeout(done)))")
        events = json.loads(await browser.stop_tracing())["traceEvents"]
        own = {
            (each["pid"], each["tid"])
            for each in events
            if each["name"] == "ResourceSendRequest" and each["args"]["data"]["url"].startswith("http://127.")
        }
        tasks = [
            each.get("tdur", 0) / 1000
            for each in events
            if each["name"] == "RunTask" and (each["pid"], each["tid"]) in own
        ]
        print("the longest tasks:", sorted(tasks)[-5:])
        if any(tasks) and sum(max(0, each - LONG_TASK_MS) for each in tasks) <= speed.limit(MAX_BLOCKING_MS):
            return
    pytest.fail(f"blocked for more than {speed.limit(MAX_BLOCKING_MS)} ms")


async def test_lazy_screens_load_from_other_node_after_node_dies(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The screens for logged-in users are first needed after the node that served the page was killed."""
    first, second, _ = cluster
    await Person.registered(cluster, "ada-of-late", second)
    page = await open_page(first.url)
    await expect(page.locator(FREE).first).to_be_visible()
    first.kill()
    try:
        await log_in(page, "ada-of-late", PASSWORD)
        await page.locator("[data-view=history]").click()
        await expect(page.locator("main h1")).to_have_text("History")
        await page.evaluate("location.hash = '#/cluster'")
        await expect(page.locator(".members li")).to_have_count(3)
    finally:
        first.start()
        await cluster.wait_until_ready()


@asynccontextmanager
async def streams_cut(node: Node) -> AsyncIterator[None]:
    """Close the node's event streams every second, as a stopping node does. Repeating also catches streams that open late."""

    async def cut() -> None:
        assert node.client.app is not None
        while True:
            for stream in list(node.client.app[SERVICES].features[EventHub]._open):
                stream.end()
            await asyncio.sleep(1)

    cutting = asyncio.create_task(cut())
    try:
        yield
    finally:
        cutting.cancel()


async def test_cluster_upgrade_reloads_idle_page_but_asks_before_reloading_page_in_use(
    node: Node, replica: FakeReplica, open_page: OpenPage
) -> None:
    replica.programs = dict.fromkeys(("n1", "n2", "n3"), "first")
    url = str(node.client.make_url("/"))
    used, unused = await open_page(url), await open_page("about:blank")
    await unused.clock.install()
    await unused.goto(url)
    for page in (used, unused):
        await expect(page.locator(FREE).first).to_be_visible()
        await expect(page.locator("html")).to_have_attribute("data-program", "first")
    await used.locator("#language").select_option("ru")
    await unused.clock.fast_forward("02:00")
    await expect(unused.locator("#connection")).to_have_attribute("data-state", "live")
    await used.keyboard.press("Shift")
    replica.programs = dict.fromkeys(("n1", "n2", "n3"), "next")
    async with streams_cut(node):
        await expect(unused.locator("html")).to_have_attribute("data-program", "next")
        await expect(used.locator("#renewal")).to_be_visible()
    await expect(unused.locator(FREE).first).to_be_visible()
    await expect(used.locator("html")).to_have_attribute("data-program", "first")
    await used.locator("#renewal button").click()
    await expect(used.locator("html")).to_have_attribute("data-program", "next")
    await expect(used.locator("#renewal")).to_have_count(0)


async def test_idle_page_reloads_when_cluster_gains_node(
    node: Node, replica: FakeReplica, open_page: OpenPage
) -> None:
    """The content security policy allows only the nodes listed at load time, so the page must reload to reach a new node."""
    page = await open_page("about:blank")
    await page.clock.install()
    await page.goto(str(node.client.make_url("/")))
    await expect(page.locator(FREE).first).to_be_visible()
    await page.clock.fast_forward("02:00")
    await expect(page.locator("#connection")).to_have_attribute("data-state", "live")
    first, *others = replica.configuration.members
    fourth = replace(first, id="n4", api="127.0.0.1:8004", raft="127.0.0.1:7004")
    replica.configuration = replace(replica.configuration, members=(first, *others, fourth))
    async with streams_cut(node):
        await expect(page.locator("html")).to_have_attribute("data-members", re.compile("127.0.0.1:8004"))
    await expect(page.locator(FREE).first).to_be_visible()


async def test_page_works_unbundled(unbundled: Node, open_page: OpenPage) -> None:
    """In this development mode, the browser loads each JavaScript module separately."""
    page = await open_page(str(unbundled.client.make_url("/")))
    await expect(page.locator(FREE).first).to_be_visible()
    await page.evaluate("location.hash = '#/cluster'")
    await expect(page.locator("main h1")).to_have_text("Cluster")
