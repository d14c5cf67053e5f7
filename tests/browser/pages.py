"""Shared helpers for browser tests: locales, viewports, login, and accessibility checks with axe-core."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Literal

from axe_playwright_python.async_playwright import Axe
from playwright.async_api import Locator, Page, Route, ViewportSize
from yarl import URL

from tests.browser.assertions import expect

Scheme = Literal["light", "dark"]
LOCALES = {"ru": "ru-RU", "en": "en-GB", "en-US": "en-US"}
VIEWPORTS: dict[str, ViewportSize] = {
    "desktop": {"width": 1280, "height": 800},
    "phone": {"width": 360, "height": 740},
}
SHOWN_NODES = 3
NEXT_PAINT = "async () => { for (const _ of [1, 2]) await new Promise(requestAnimationFrame); }"
BUSY = "[aria-busy=true]"
# Prefer the axe-core that `npm ci` installs (./scripts/test runs it). The Python package bundles older rules.
RULES = Path(__file__).resolve().parents[2] / "node_modules" / "axe-core" / "axe.min.js"
AXE = Axe.from_file(RULES) if RULES.exists() else Axe()


async def log_in(page: Page, login: str, password: str) -> None:
    """Log in through the login dialog, and wait until the user's screens and event stream are ready."""
    await page.locator("#login").click()
    form = page.locator("dialog form")
    await form.locator("[name=username]").fill(login)
    await form.locator("[name=password]").fill(password)
    async with _logging_in(page):
        await form.locator("button[type=submit]").click()


async def goto_as(page: Page, url: str, login: str, password: str) -> None:
    """Load the page with a session cookie, as a returning user does. Cheaper than `log_in`, for tests of other things."""
    origin = URL(url).origin()
    response = await page.request.post(
        str(origin / "api/v1/auth/browser"),
        data={"login": login, "password": password},
        headers={"Origin": str(origin), "Deskraft-Page": "1"},
    )
    assert response.ok, await response.text()
    # The notification bell loads last and then reopens the event stream with its event types, so wait for that stream.
    async with _logging_in(page, event_type="deskraft.user.colleague-booked"):
        await page.goto(url)


def _follows(url: str, event_type: str) -> bool:
    """Return whether a stream asks for the type, or for its family, as a page with many types does."""
    return event_type in url or event_type.rpartition(".")[0] in URL(url).query.get("type", "").split(",")


@asynccontextmanager
async def _logging_in(page: Page, event_type: str = "") -> AsyncIterator[None]:
    """After the block, wait for the user's event stream and screens."""
    async with page.expect_response(
        lambda response: (
            "/api/v1/events" in response.url
            and _follows(response.url, event_type)
            and "authorization" in response.request.headers
        )
    ):
        yield
    await expect(page.locator("#nav [data-view=mine]")).to_be_attached()
    await expect(page.locator("#account")).to_be_visible()


async def log_out(page: Page) -> None:
    """Log out through the account menu."""
    await page.locator("#account").click()
    await page.locator("#logout").click()
    await expect(page.locator("#login")).to_be_visible()


AT_REST = """() => Promise.all(document.getAnimations()
    .filter((each) => each.effect.getComputedTiming().endTime !== Infinity)
    .map((each) => each.finished.catch(() => {})))"""  # Wait for fades to reach their final colours.

# Return only the violations and the number of passes, because the full result is slow to transfer.
# Style sheets are not preloaded, because no enabled rule reads them.
RUN_AXE = """async (within) => {
    const options = { resultTypes: ["violations"], selectors: false, preload: { assets: ["media"] } };
    const { passes, violations } = await axe.run(within || document, options);
    return { passes: passes.length, violations };
}"""


async def assert_accessible(page: Page, within: str = "") -> None:
    """Assert that axe-core, with all its rules, finds no violations once the page's work and animations have finished.

    axe-core is injected through the debugger, which is exempt from the content security policy, so the page is checked as it is served.
    The selector `within` limits the check to what has changed since the test checked the whole screen.
    """
    if not await page.evaluate("'axe' in window"):
        await page.evaluate(f"{AXE.axe_script}; null")
    # Busy elements are dimmed. A button stays busy behind the dialog that it has opened, where axe-core ignores it.
    foreground = page.locator("body, dialog:modal").last
    await expect(foreground.locator(BUSY)).to_have_count(0)
    await page.evaluate(AT_REST)
    results = await page.evaluate(RUN_AXE, within)
    assert results["passes"], "nothing was looked at"
    result = [
        f"{each['id']} ({each['impact']}): {each['help']}\n  "
        + "\n  ".join(node["html"] + " — " + node["failureSummary"] for node in each["nodes"][:SHOWN_NODES])
        for each in results["violations"]
    ]
    assert not result, "\n".join(result)


async def assert_no_sideways_scroll(page: Page) -> None:
    """Assert that the page is no wider than the window. Tables may still scroll inside their containers."""
    widths = await page.evaluate(
        "[document.scrollingElement.scrollWidth, document.scrollingElement.clientWidth]"
    )
    assert widths[0] <= widths[1], f"{widths[0]} px wide in a window of {widths[1]} px"


async def skip_random_delays(page: Page) -> None:
    """Make the open page read at once where it would wait a random time to spread the load of many pages."""
    await page.evaluate("() => { Math.random = () => 0; }")


async def report_time(page: Page, time_ms: int) -> None:
    """Make the open page read this time from the `Deskraft-Time` header of all later responses."""
    await page.evaluate(
        """(time) => {
            const get = Headers.prototype.get;
            Headers.prototype.get = function (name) { return name === "Deskraft-Time" ? time : get.call(this, name); };
        }""",
        str(time_ms),
    )


async def accept_dates(page: Page) -> None:
    """Confirm the preview of a series' dates."""
    await page.locator("dialog:has(.series-dates) footer .main").click()


async def unfold_dates(page: Page) -> None:
    """Show the later dates of the one series in "My bookings"."""
    await page.locator(".later summary").click()
    await expect(page.locator(".later [data-booking]").first).to_be_visible()


async def row_action(row: Locator, name: str) -> None:
    """Click a row's action button, opening the row's menu first if the button is hidden."""
    button = row.locator(f"[data-act={name}]")
    await button.wait_for(state="attached")
    await expect(row.locator(BUSY)).to_have_count(0)  # A busy button ignores clicks.
    if not await button.is_visible():
        await row.locator("[data-act=menu]").click()
    await button.click()


async def until_released(button: Locator) -> None:
    """Wait until the page does not hold a button. `click` and `tap` do that by themselves, but keys and scripts do not."""
    await button.evaluate(NEXT_PAINT)  # The page decides before a paint which buttons it holds.
    await expect(button).to_be_enabled()


async def press_enter(button: Locator) -> None:
    """Press Enter on a button that the page may hold."""
    await button.focus()
    await until_released(button)
    await button.press("Enter")


async def hold_requests(page: Page, url_part: str) -> asyncio.Event:
    """Hold the page's requests whose URL contains `url_part` until the returned event is set."""
    may_answer = asyncio.Event()

    async def hold(route: Route) -> None:
        await may_answer.wait()
        await route.continue_()

    await page.route(lambda url: url_part in url, hold)
    return may_answer
