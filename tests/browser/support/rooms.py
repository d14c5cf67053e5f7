"""Books meetings on the Rooms screen."""

from tests.browser.assertions import expect
from tests.browser.pages import accept_dates, unfold_dates
from tests.browser.support.dialogs import submit_dialog


def room_cell(page, room, time):
    return page.locator(f"tr[data-seat={room}] td[data-time='{time}']")


async def invite(page, text, kind):
    await page.locator("dialog [name=attendee]").fill(text)
    await page.locator(f"dialog [data-offer={kind}]").click()


async def set_repeat(page, times, rule="FREQ=WEEKLY;INTERVAL=1"):
    await page.locator("dialog [name=repeat]").select_option(rule)
    await page.locator("dialog [name=times]").select_option(str(times))


async def book_weekly(page, room, time, title, weeks, members=(), guests=()):
    """Book a weekly meeting from the Rooms screen, then navigate to "My bookings"."""
    await room_cell(page, room, time).click()
    await page.locator("dialog [name=subject]").fill(title)
    for kind, names in (("member", members), ("guest", guests)):
        for name in names:
            await invite(page, name, kind)
    await set_repeat(page, weeks)
    await submit_dialog(page)
    await accept_dates(page)
    await expect(room_cell(page, room, time)).to_have_text(title)
    await page.evaluate("location.hash = '#/mine'")
    await unfold_dates(page)
    await expect(page.locator("[data-booking]")).to_have_count(weeks)
