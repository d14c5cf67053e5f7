"""Locators and actions for the booking screen, and date helpers for the test spaces' time zone."""

from datetime import UTC, datetime, timedelta

from playwright.async_api import Locator, Page

from tests.browser.assertions import expect

MOSCOW = timedelta(hours=3)  # UTC offset of the test clusters' spaces. Moscow has no daylight saving time.


def day_after(days: int) -> datetime:
    """Return the UTC instant of Moscow midnight, `days` days from today."""
    today = (datetime.now(UTC) + MOSCOW).replace(hour=0, minute=0, second=0, microsecond=0)
    return today + timedelta(days=days) - MOSCOW


def date_of(day: datetime) -> str:
    """Return the instant's date in Moscow, in ISO format."""
    return (day + MOSCOW).date().isoformat()


async def open_day(page: Page, space: str, date: str) -> None:
    """Open the booking screen for a space and date through the URL hash, and wait until it has rendered."""
    # The page has started once it has a heading.
    await expect(page.locator("main h1").first).to_be_attached()
    await page.evaluate("hash => { location.hash = hash; }", f"#/book?space={space}&date={date}")
    await expect(stage(page)).to_have_attribute("data-day", f"{space} {date}")
    await expect(stage(page)).not_to_have_attribute("aria-busy", "true")


def stage(page: Page) -> Locator:
    """Locate the container of the desks in any layout. Its `data-day` attribute holds the space and date."""
    return page.locator(".book-stage")


def tile(page: Page, seat_id: str) -> Locator:
    """Locate a desk's tile in the desk list, which is shown on phones and beside the floor plan."""
    return page.locator(f".book-tile[data-seat='{seat_id}']")


def start_chip(scope: Page | Locator, time: str) -> Locator:
    """Locate the radio button of a start time, such as `14:00`, in the time control."""
    return scope.locator(f".time-starts input[value*='T{time}']")


async def set_hours(scope: Page | Locator, start: str, end: str) -> None:
    """Select whole hours in the time control of a space with hourly slots. Works in any UI language."""
    await scope.locator("[name=slots]").select_option(str(int(end[:2]) - int(start[:2])))
    await start_chip(scope, start).check()


async def expect_hours(scope: Page | Locator, start: str, end: str) -> None:
    """Assert the hours that the time control shows, in a space with hourly slots."""
    await expect(start_chip(scope, start)).to_be_checked()
    await expect(scope.locator("[name=slots]")).to_have_value(str(int(end[:2]) - int(start[:2])))


async def show_timeline(page: Page) -> None:
    """Switch from the floor plan, the default view of spaces that have a plan, to the timeline or, on a phone, the list."""
    await page.locator(".book-tabs [data-layout=grid]").click()


def cell(page: Page, name: str, state: str = "free") -> Locator:
    """Locate a timeline cell by its accessible name, such as `A3, 10:00`, and its state."""
    return page.get_by_role("gridcell", name=f"{name}, {state}", exact=True)


def bar(page: Page) -> Locator:
    """Locate the booking bar at the bottom of the screen."""
    return page.locator(".book-bar")


async def close_ticket(page: Page) -> None:
    """Wait for the ticket of a new booking, and return from it to the form."""
    await page.locator(".ticketed footer .main").click()


async def repeat_until(page: Page, last: str, *weekdays: str) -> None:
    """Make a customer's selection a weekly series up to the date `last`, on its own weekday and these others."""
    await page.get_by_text("More options").click()
    await page.get_by_role("button", name="Repeat").click()
    for weekday in weekdays:
        await bar(page).get_by_role("checkbox", name=weekday).check()
    await bar(page).get_by_label("Every week until").fill(last)


async def drag(page: Page, first: str, last: str) -> None:
    """Drag the mouse from the free cell `first` to the free cell `last`."""
    for name, press in ((first, True), (last, False)):
        await cell(page, name).scroll_into_view_if_needed()
        box = await cell(page, name).bounding_box()
        assert box is not None
        await page.mouse.move(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
        if press:
            await page.mouse.down()
    await page.mouse.up()
