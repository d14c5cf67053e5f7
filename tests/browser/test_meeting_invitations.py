"""A standing meeting over half a year, in a browser and with an SMTP server. The node's clock is moved between the steps.

Each step must send one email per participant, and leave the right dates in every calendar, also in Outlook's.
"""

import re
from collections import Counter
from datetime import datetime

from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import PASSWORD
from tests.api.support.paths import BERLIN, BOOKINGS
from tests.api.support.team import Team, advance_to_day, occupy_room, series_starts
from tests.browser.assertions import expect
from tests.browser.owners import own_screen, set_clock
from tests.browser.pages import accept_dates, goto_as, row_action, unfold_dates
from tests.browser.support.dialogs import expect_no_dialog, submit_dialog
from tests.browser.support.rooms import book_weekly

EVERYONE = ("alice", "bob", "carol", "vera")


async def test_standing_meeting_is_moved_restored_extended_and_ended_in_every_calendar(node, open_page):
    async with mail_server() as server:
        await live_through(await Team().open(node, server), open_page)


async def live_through(team, open_page):
    async def visit(route, **options):
        page = await open_page("about:blank", language="en", timezone="Europe/Berlin", **options)
        await set_clock(page, team.node)
        await goto_as(page, str(team.node.client.make_url(f"/#/{route}")), "alice", PASSWORD)
        return page, page.locator("[data-booking]")

    async def check(dates):
        """Assert that everyone got one email, and has exactly the organiser's `dates` coming meetings. Return Vera's email."""
        assert await team.mails() == Counter(EVERYONE)
        items = (await team.get(f"{BOOKINGS}?when=upcoming&status=confirmed&limit=100"))["items"]
        expected = sorted(
            (datetime.fromisoformat(item["starts_at"]), f"{item['seat_id']} – Budget") for item in items
        )
        assert len(expected) == dates
        for calendar in (*team.calendars.values(), *team.outlooks.values()):
            coming = [
                item
                for item in calendar.appointments
                if item[0].timestamp() * 1000 > team.node.replica.now_ms()
            ]
            assert [(item[0], item[2]) for item in coming] == expected
        return team.last["vera"].body("plain")

    page, rows = await visit("rooms?space=berlin&date=2026-12-01")
    await book_weekly(page, "D1", "10:00", "Budget", 10, ["bob", "carol"], ["vera <vera@example.org>"])
    await check(10)
    decline_link = team.link("vera")

    await occupy_room(team, "2027-01-14")
    await advance_to_day(team, "2027-01-02")
    page, rows = await visit("mine")
    await row_action(rows.first, "move")
    await page.locator("dialog [name=scope]").select_option("all")
    await page.locator("dialog [type=date]").fill("2027-01-07")
    await expect(page.locator("dialog .book-summary")).to_contain_text("Thu")
    await page.locator("dialog footer .main").click()
    clash = page.locator(".series-dates [data-state=taken]")
    await expect(clash).to_contain_text("Thu 14 Jan")
    await clash.locator("select").select_option(
        await clash.locator("option", has_text="D2").get_attribute("value")
    )
    await accept_dates(page)
    await expect_no_dialog(page)
    assert "Thursday" in await check(5)

    await unfold_dates(page)
    await expect(rows.nth(1)).to_contain_text("D2")
    await row_action(rows.nth(2), "cancel")
    await page.get_by_role("button", name="Only this one").click()
    await expect(rows).to_have_count(4)
    await check(4)
    await page.get_by_role("button", name="Undo").click()
    await expect(rows.nth(2)).to_contain_text("21 Jan")
    await check(5)

    await advance_to_day(team, "2027-01-26")
    assert await team.mails() == {"alice": 1}
    assert "Extend series" in team.last["alice"].body("plain")
    page, rows = await visit("mine", device="phone")
    await row_action(rows.last, "extendSeries")
    await expect(page.locator("dialog [name=until]")).to_have_value("2027-08-05")
    await submit_dialog(page)
    await expect(page.locator(".series-dates [data-state=free]")).to_have_count(26)
    await accept_dates(page)
    await expect_no_dialog(page)
    await check(28)

    await advance_to_day(team, "2027-06-01")
    guest = await open_page(str(team.node.client.make_url(decline_link)), device="phone")
    await guest.get_by_text("Decline only one date").click()
    await expect(guest.locator("details").get_by_role("button")).to_have_count(10)
    page, rows = await visit("mine")
    await unfold_dates(page)
    await row_action(rows.nth(3), "cancel")
    await page.get_by_role("button", name="This and later ones (7)").click()
    await expect(rows).to_have_count(3)
    await check(3)


async def test_clash_on_the_first_date_does_not_change_the_room_or_the_day_of_the_other_dates(
    node, open_page
):
    async with mail_server() as server:
        team = await Team().open(node, server)
    series = await team.book("bob", rrule="FREQ=WEEKLY;COUNT=3")
    await occupy_room(team, "2026-12-03")
    await team.send("patch", BERLIN, {"room_policy": {"horizon_days": 60}}, "admin")
    page = await own_screen(node, open_page, "mine", language="en")
    rows = page.locator("[data-booking]")
    await unfold_dates(page)
    for row, day, expected in ((0, "2026-12-03", "01 10 17"), (1, "2026-12-11", "04 11 18")):
        await row_action(rows.nth(row), "move")
        await page.locator("dialog [name=scope]").select_option("all")
        await page.locator("dialog [type=date]").fill(day)
        await expect(page.locator("dialog .book-summary")).to_contain_text("D1")
        await page.locator("dialog footer .main").click()
        await accept_dates(page)
        await expect_no_dialog(page)
        assert await series_starts(team, series) == [f"12-{day}T10:00" for day in expected.split()]
        # The list reloads after the dialog closes, and the next dialog takes its dates from the list.
        await expect(rows.first.locator("[data-act=move]")).to_have_attribute(
            "aria-label", re.compile(f", {int(expected[:2])} Dec")
        )
    await row_action(rows.last, "extendSeries")
    await submit_dialog(page)
    await expect(page.locator(".series-dates small", has_text="that far ahead")).to_have_count(1)
    await accept_dates(page)
    await expect(page.get_by_text("and 19 more")).to_be_visible()
