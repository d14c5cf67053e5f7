"""Shared helpers for the tests of meeting series."""

from tests.browser.assertions import expect
from tests.browser.pages import accept_dates, unfold_dates
from tests.browser.support.desk_plans import submit
from tests.browser.support.room_timeline import cell
from tests.browser.support.rooms import invite, repeat


async def closed(page):
    await expect(page.locator("dialog[open]")).to_have_count(0)


async def book_weekly(page, room, time, title, weeks, members=(), guests=()):
    """Book a weekly meeting from the Rooms screen, then navigate to "My bookings"."""
    await cell(page, room, time).click()
    await page.locator("dialog [name=subject]").fill(title)
    for kind, names in (("member", members), ("guest", guests)):
        for name in names:
            await invite(page, name, kind)
    await repeat(page, weeks)
    await submit(page)
    await accept_dates(page)
    await expect(cell(page, room, time)).to_have_text(title)
    await page.evaluate("location.hash = '#/mine'")
    await unfold_dates(page)
    await expect(page.locator("[data-booking]")).to_have_count(weeks)
