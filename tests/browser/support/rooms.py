"""Shared helpers for the tests of rooms."""

from tests.browser.pages import assert_accessible, assert_no_sideways_scroll


async def invite(page, text, kind):
    await page.locator("dialog [name=attendee]").fill(text)
    await page.locator(f"dialog [data-offer={kind}]").click()


async def repeat(page, times, rule="FREQ=WEEKLY;INTERVAL=1"):
    await page.locator("dialog [name=repeat]").select_option(rule)
    await page.locator("dialog [name=times]").select_option(str(times))


async def look(page):
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
