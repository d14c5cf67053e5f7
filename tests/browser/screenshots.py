"""Take the screenshots for the user guide from a real cluster in a real browser. Run by `scripts/screenshots`.

A three-process cluster is filled with the `world` or demo data. Screens are captured as a user or the administrator, light and
dark, on desktop and phone, in Russian and English. The WebP files go to docs/pictures as
<screen>.<language>[.dark|.phone].webp. The dates in them depend on the day of the run. `animation.py` records the
README's animation.
"""

import argparse
import asyncio
import io
import re
import sys
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from datetime import date
from pathlib import Path
from typing import NamedTuple

from PIL import Image
from playwright.async_api import Browser, Page, StorageState, async_playwright, expect

from deskraft.api.sample_texts import SAMPLE_LOGIN
from deskraft.demo import SAMPLE_PASSWORD_FILE, stored_password
from deskraft.demo.world import CLOSED_AFTER_DAYS
from scripts.environment import find_chromiums
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    ROOT,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)
from tests.browser import animation
from tests.browser.booking import bar, date_of, day_after, set_hours
from tests.browser.chromium import NoChromiumError, launch_first_usable
from tests.browser.pages import LOCALES, VIEWPORTS, log_in
from tests.browser.people import PASSWORD, Person
from tests.browser.world import CLUSTER, QUESTIONS, World

PICTURES = ROOT / "docs" / "pictures"
QUALITY = 82
MOST_BYTES = 1_500_000  # Limit on the total size of all screenshots.
WAIT_MS = 20_000
LINES_MS = 180_000
PAUSE_SECONDS = 0.08
NAMES = {"masha": "Masha Orlova", "oleg": "Oleg Titov", "ivan": "Ivan Sorokin", "ada": "Ada Lind"}


class Shot(NamedTuple):
    """The specification of one screenshot: route, language, theme or device, and user role."""

    name: str
    route: str
    language: str
    kind: str = ""  # The variant: "" (light desktop), "dark" or "phone".
    admin: bool = False
    prepare: Callable[[Page], Awaitable[None]] | None = None

    @property
    def file(self) -> str:
        """Return the screenshot's file name."""
        return ".".join(part for part in (self.name, self.language, self.kind, "webp") if part)


async def make_room(page: Page) -> None:
    """Make a desktop viewport tall enough to show the whole floor plan, or the nodes' cards."""
    if page.viewport_size == VIEWPORTS["desktop"]:
        await page.set_viewport_size({"width": 1280, "height": 1000})


async def choose(page: Page) -> None:
    """Wait for the suggested desk."""
    await make_room(page)
    await expect(page.locator(".book-tile[aria-pressed=true]")).to_be_attached()
    await expect(bar(page)).to_be_visible()
    await page.evaluate("scrollTo(0, 0)")


async def choose_hours(page: Page) -> None:
    """Select two hours, and wait for the suggested desk."""
    await set_hours(page, "18:00", "20:00")
    await expect(bar(page)).to_contain_text("18:00–20:00")
    await page.evaluate("scrollTo(0, 0)")


async def answer(page: Page) -> None:
    """Press Book, and answer the questions that it asks."""
    await bar(page).locator("button.main").click()
    await page.locator("dialog [name=answer-0]").fill("K 123 MA")
    await page.locator("dialog [name=answer-1]").select_option(index=1)


async def show_week(page: Page) -> None:
    """Wait until the member's week offers a desk."""
    await expect(page.locator(".week-book").first).to_be_visible()


def shots(world: World) -> list[Shot]:
    """Return the screenshots to take with the `world` data, in order."""
    found = []
    for language in ("ru", "en"):
        found += [
            Shot("mine", "mine", language),
            Shot("history", "history", language),
            Shot("account", "account", language),
            Shot("desk", f"desk?date={date_of(world.at(0, 12))}", language, admin=True),
        ]
    return found


def busy_day() -> str:
    """Return the next Tuesday or Wednesday on which the demo office is open."""
    dates = (date_of(day_after(days)) for days in range(1, 17) if days != CLOSED_AFTER_DAYS)
    return next(day for day in dates if date.fromisoformat(day).weekday() in {1, 2})


def demo_shots() -> list[Shot]:
    """Return the screenshots that need a floor plan or booking history, taken in the demo office on a working day."""
    day = f"book?space=hq&date={busy_day()}"
    found = [Shot("book", day, "ru", "dark", prepare=choose)]
    for language in ("ru", "en"):
        found += [
            Shot("book", day, language, prepare=choose),
            Shot("book", day, language, "phone", prepare=choose_hours),
            Shot("admin-plan", "admin/space?id=hq&tab=plan", language, admin=True, prepare=make_room),
            Shot("admin-reports", "admin/reports", language, admin=True),
        ]
    return found


CLUSTER_SHOTS = (
    Shot("cluster", "cluster", "en", "dark"),
    Shot("cluster-failure", "cluster", "ru", admin=True),
    Shot("cluster-failure", "cluster", "en", admin=True),
)
READINGS = re.compile(r"(L[\d. ]+){20}")  # Matches the SVG path of a load sparkline with at least 20 points.


class Visitors:
    """Opens logged-in pages for screenshots. Each user logs in once, and later pages reuse the session.

    With `sample_password`, the member is the demo's sample employee, who has a usual desk and a team.
    """

    def __init__(self, browser: Browser, url: str, *, sample_password: str = "") -> None:
        self._sample_password = sample_password
        self._browser = browser
        self._url = url
        self._states: dict[bool, StorageState] = {}

    async def page(self, shot: Shot) -> Page:
        """Open a logged-in page with the shot's language, device, theme and user."""
        phone = shot.kind == "phone"
        context = await self._browser.new_context(
            locale=LOCALES[shot.language],
            viewport=VIEWPORTS["phone" if phone else "desktop"],
            has_touch=phone,
            is_mobile=phone,
            device_scale_factor=2 if phone else 1,
            color_scheme="dark" if shot.kind == "dark" else "light",
            timezone_id="Europe/Moscow",
            reduced_motion="reduce",
            storage_state=self._states.get(shot.admin),
        )
        context.set_default_timeout(WAIT_MS)
        page = await context.new_page()
        await page.goto(self._url)
        if shot.admin not in self._states:
            if self._sample_password and not shot.admin:
                await log_in(page, SAMPLE_LOGIN, self._sample_password)
                await show_week(page)
            else:
                await log_in(page, *((ADMIN_LOGIN, ADMIN_PASSWORD) if shot.admin else ("masha", PASSWORD)))
            self._states[shot.admin] = await context.storage_state()
        await expect(page.locator("#account")).to_be_visible()
        return page


async def go(page: Page, shot: Shot) -> None:
    """Navigate to the shot's route and wait until the screen has fully rendered."""
    await page.evaluate("hash => { location.hash = hash; }", f"#/{shot.route}")
    await expect(
        page.locator(
            f".view-{shot.route.partition('?')[0].replace('/', '-')} :is(h1, h2, [role=grid]):visible"
        ).first
    ).to_be_visible()
    await expect(page.locator("main [aria-busy=true]")).to_have_count(0)


async def take(page: Page, shot: Shot, folder: Path) -> int:
    """Save a screenshot of the page as WebP and return its size in bytes."""
    await page.wait_for_load_state("load")
    picture = Image.open(io.BytesIO(await page.screenshot()))
    file = folder / shot.file
    picture.save(file, "WEBP", quality=QUALITY, method=6)
    print(f"{file.stat().st_size:>8,}  {shot.file}", flush=True)
    return file.stat().st_size


async def visit(visitors: Visitors, shot: Shot, folder: Path) -> int:
    """Take one screenshot in a new page and return its size in bytes."""
    page = await visitors.page(shot)
    await go(page, shot)
    if shot.prepare is not None:
        await shot.prepare(page)
    size = await take(page, shot, folder)
    await page.context.close()
    return size


async def name_people(admin: Person) -> None:
    """Set the display names of the users listed in `NAMES`."""
    for each in (await admin.call("GET", "/api/v1/admin/users"))["items"]:
        if name := NAMES.get(each["login"]):
            await admin.call("PUT", f"/api/v1/admin/users/{each['id']}/display-name", {"display_name": name})


async def take_all(browser: Browser, cluster: ProcessCluster, folder: Path) -> int:
    """Take the screenshots of the `world` data and the cluster screen, and return their total size in bytes."""
    world = await World.made(cluster)
    await name_people(world.admin)
    leader = await cluster.wait_for_leader()
    serving = next(node for node in cluster if node is not leader)
    visitors = Visitors(browser, serving.url)
    size = 0
    spoken = ""
    for shot in sorted(shots(world), key=lambda each: each.language, reverse=True):
        if shot.language != spoken:
            await world.speak(spoken := shot.language)
        size += await visit(visitors, shot, folder)
    day = f"book?space=loft&date={date_of(world.at(5, 12))}"
    for language in QUESTIONS:
        await world.ask(language)
        for kind in ("phone", ""):
            size += await visit(visitors, Shot("questions", day, language, kind, prepare=answer), folder)
    return size + await take_cluster(visitors, cluster, leader, folder)


async def take_cluster(visitors: Visitors, cluster: ProcessCluster, leader: NodeProcess, folder: Path) -> int:
    """Capture the cluster screen under load and after killing the leader, and return the total size in bytes."""
    pages = [await visitors.page(shot) for shot in CLUSTER_SHOTS]
    for page, shot in zip(pages, CLUSTER_SHOTS, strict=True):
        await go(page, shot)
        await make_room(page)
    async with lively(cluster):
        for page in pages:
            await expect(page.locator(".sparkline .line").first).to_have_attribute(
                "d", READINGS, timeout=LINES_MS
            )
        size = await take(pages[0], CLUSTER_SHOTS[0], folder)
        leader.kill()
        for page, shot in zip(pages[1:], CLUSTER_SHOTS[1:], strict=True):
            await expect(page.locator("[data-health=worn]")).to_be_visible()
            await expect(page.locator(".ring [data-role=leader]")).to_be_visible()
            size += await take(page, shot, folder)
    for page in pages:
        await page.context.close()
    return size


@asynccontextmanager
async def lively(cluster: ProcessCluster) -> AsyncIterator[None]:
    """Send background requests to all running nodes while the block runs."""

    async def request() -> None:
        turn = 0
        while True:
            for node in cluster:
                turn += 1
                if node.running and turn % 7:
                    with suppress(OSError):
                        async with cluster.session.get(f"{node.url}/api/v1/spaces") as answer:
                            await answer.read()
                await asyncio.sleep(PAUSE_SECONDS * (1 + turn % 5 / 5))

    asking = asyncio.create_task(request())
    try:
        yield
    finally:
        asking.cancel()
        with suppress(asyncio.CancelledError):
            await asking


async def take_demo(browser: Browser, folder: Path) -> int:
    """Take the screenshots of the demo data and return their total size in bytes."""
    with tempfile.TemporaryDirectory(prefix="screenshots-") as name:
        async with animation.running_demo(Path(name)) as nodes:
            password = stored_password(Path(name) / "data" / SAMPLE_PASSWORD_FILE)
            visitors = Visitors(browser, nodes["n1"].url, sample_password=password)
            return sum([await visit(visitors, shot, folder) for shot in demo_shots()])


async def main(folder: Path, *, only_animation: bool) -> int:
    """Make the pictures. Return exit code 0, or 1 if no Chromium starts or a size limit is exceeded."""
    expect.set_options(timeout=WAIT_MS)
    size = 0
    async with async_playwright() as playwright:
        try:
            browser = await launch_first_usable(playwright, find_chromiums())
        except NoChromiumError as error:
            print(f"scripts/screenshots: {error}", file=sys.stderr)
            return 1
        if not only_animation:
            with tempfile.TemporaryDirectory(prefix="screenshots-") as name:
                async with running_cluster(Path(name), **CLUSTER) as cluster:
                    await cluster.wait_for_leader()
                    size += await take_all(browser, cluster, folder)
            size += await take_demo(browser, folder)
            print(f"{size:>8,}  together, of {MOST_BYTES:,} at most")
        animation_size = await animation.record(browser, folder)
        await browser.close()
    return 0 if size <= MOST_BYTES and animation_size <= animation.MAX_BYTES else 1


if __name__ == "__main__":
    parser = argparse.ArgumentParser(
        prog="./scripts/screenshots",
        description="Make the pictures of the user's guide and the README's animation.",
    )
    parser.add_argument("--folder", type=Path, default=PICTURES, help="where to (default: docs/pictures)")
    parser.add_argument("--animation", action="store_true", help="record only the README's animation")
    arguments = parser.parse_args()
    chosen: Path = arguments.folder.absolute()
    chosen.mkdir(parents=True, exist_ok=True)
    sys.exit(asyncio.run(main(chosen, only_animation=arguments.animation)))
