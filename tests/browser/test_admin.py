"""Browser tests of the administration screens. Each change is made through its form and verified by its effect on users.

All tests share one cluster, but each uses its own space. The first test creates its space through the page, the others through the API.
"""

import re
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest
from playwright.async_api import Page

from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster
from tests.api.support.accounts import id_of
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import called, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, goto_as, log_in
from tests.browser.people import PASSWORD, Person
from tests.browser.support.dialogs import dialog, press_in_dialog
from tests.browser.support.navigation import open_admin_view

CLUSTER = {"extra": {"outbox": {"webhook_allow": ["127.0.0.1"]}}}
MOSCOW = timezone(timedelta(hours=3))
BEGUN = datetime.now(MOSCOW)  # Read the clock once, because midnight may pass during a test.


def in_days(days: int, hour: int = 10) -> datetime:
    """Return the given hour in Moscow, `days` days after the module was loaded."""
    return (BEGUN + timedelta(days=days)).replace(hour=hour, minute=0, second=0, microsecond=0)


async def a_space(admin: Person, space_id: str, *seats: str) -> None:
    """Create a space with the given seats, open from 08:00 to 22:00."""
    await admin.call(
        "POST",
        "/api/v1/admin/spaces",
        {
            "id": space_id,
            "name": f"Space {space_id}",
            "timezone": "Europe/Moscow",
            "opens": "08:00",
            "closes": "22:00",
            "slot_minutes": 60,
            "seats": [{"id": seat} for seat in seats],
        },
    )


async def as_admin(open_page: OpenPage, cluster: ProcessCluster, **options: Any) -> Page:
    """Open a page with the administrator logged in, on a screen that is cheap to draw."""
    page = await open_page("about:blank", **options)
    await goto_as(page, f"{next(iter(cluster)).url}/#/history", ADMIN_LOGIN, ADMIN_PASSWORD)
    return page


async def test_admin_creates_space_with_seats_and_user_books_one(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    page = await as_admin(open_page, cluster)
    await page.get_by_role("link", name="Administration").click()
    await page.get_by_role("button", name="New space").click()
    form = dialog(page)
    await form.locator("[name=name]").fill("Loft on the roof")
    await form.locator("[name=timezone]").fill("moscow")
    for day in ("Saturday", "Sunday"):
        await form.get_by_label(day).check()
    await form.locator("[name=seats]").fill("L01-L03, Nook, L09-L07")
    await press_in_dialog(page, "Create")
    # The form stays open and reports the invalid range.
    await expect(form.get_by_role("status")).to_contain_text("L09-L07")
    await assert_accessible(page)
    await form.locator("[name=seats]").fill("L01-L03, Nook")
    await press_in_dialog(page, "Create")
    await expect(page.get_by_role("heading", name="Loft on the roof")).to_be_visible()
    await expect(page.locator("tr[data-seat]")).to_have_count(4)
    assert await page.locator("tr[data-seat]").evaluate_all("(all) => all.map((each) => each.dataset.seat)") == [
        "L01", "L02", "L03", "Nook",
    ]  # fmt: skip
    await page.get_by_role("button", name="Add desks").click()
    await dialog(page).locator("[name=seats]").fill("M1-M2")
    await dialog(page).locator("[name=zone]").fill("Attic")
    await dialog(page).get_by_role("checkbox", name="window").check()
    await press_in_dialog(page, "Add")
    await expect(page.locator("tr[data-seat=M2]")).to_contain_text("Attic")
    await page.get_by_role("button", name="Edit: Nook").click()
    await dialog(page).locator("[name=label]").fill("By the stairs")
    await press_in_dialog(page, "Save")
    await expect(page.locator("tr[data-seat=Nook]")).to_contain_text("By the stairs")
    ann = await Person.registered(cluster, "ann-loft")
    booking = await ann.book("Nook", in_days(1), space_id="loft-on-the-roof")
    assert booking["seat_label"] == "By the stairs"


async def test_closing_a_day_asks_to_confirm_again_if_affected_bookings_change(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    admin = await Person.administrator(cluster)
    await a_space(admin, "closing", "A1", "A2")
    ann = await Person.registered(cluster, "ann-closing")
    first = await ann.book("A1", in_days(2), space_id="closing")
    page = await as_admin(open_page, cluster)
    await open_admin_view(page, "space?id=closing&tab=days")
    await page.get_by_role("button", name="Add special days").click()
    await page.locator("[name=first]").fill(f"{in_days(2):%Y-%m-%d}")
    await page.locator("[name=reason]").fill("A pipe has burst")
    await press_in_dialog(page, "Add")
    await expect(dialog(page)).to_contain_text("This affects 1 booking (1 person).")
    await expect(dialog(page)).to_contain_text("ann-closing")
    await assert_accessible(page)
    bob = await Person.registered(cluster, "bob-closing")
    second = await bob.book("A2", in_days(2), space_id="closing")
    await dialog(page).get_by_role("radio", name="Cancel them").check()
    await press_in_dialog(page, "Apply (1 booking)")
    await expect(dialog(page)).to_contain_text("The list changed while you were looking.")
    await expect(dialog(page).locator(f"[data-booking='{second['id']}']")).to_contain_text("new")
    await expect(dialog(page)).to_contain_text("This affects 2 bookings (2 people).")
    assert (await ann.call("GET", f"/api/v1/bookings/{first['id']}"))["status"] == "confirmed"
    await dialog(page).get_by_role("radio", name="Cancel them").check()
    await press_in_dialog(page, "Apply (2 bookings)")
    await expect(page.get_by_role("table")).to_contain_text("A pipe has burst")
    for who, booking in ((ann, first), (bob, second)):
        assert (await who.call("GET", f"/api/v1/bookings/{booking['id']}"))["status"] == "cancelled"
    history = await ann.call("GET", f"/api/v1/bookings/{first['id']}/history")
    assert "A pipe has burst" in str(history)


async def test_booking_limit_set_in_form_is_enforced(cluster: ProcessCluster, open_page: OpenPage) -> None:
    admin = await Person.administrator(cluster)
    await a_space(admin, "ruled", "A1", "A2")
    page = await as_admin(open_page, cluster)
    await open_admin_view(page, "space?id=ruled&tab=rules")
    await page.get_by_text("More limits").click()
    for name, value in (("live_bookings", "1"), ("weekly_minutes", "2"), ("grace", "15")):
        await page.locator(f"[data-rule={name}]").get_by_role("switch").check()
        await page.locator(f"[name={name}]").fill(value)
    await page.locator("[data-rule=one_seat_everywhere]").get_by_role("switch").check()
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    await expect(page.locator("[name=live_bookings]")).to_have_value("1")
    policy = (await admin.call("GET", "/api/v1/spaces/ruled"))["policy"]
    assert (policy["weekly_minutes"], policy["one_seat_everywhere"], policy["one_seat_at_a_time"]) == (
        120,
        True,
        False,
    )
    assert (await admin.call("GET", "/api/v1/spaces/ruled/checkin"))["grace_minutes"] == 15
    ann = await Person.registered(cluster, "ann-ruled")
    await ann.book("A1", in_days(1), space_id="ruled")
    body = {"space_id": "ruled", "seat_id": "A2", "starts_at": in_days(2).isoformat(), "slots": 1}
    async with cluster.session.post(
        f"{next(iter(cluster)).url}/api/v1/bookings",
        json=body,
        headers={"Authorization": f"Bearer {ann.token}"},
    ) as answer:
        assert (await answer.json())["type"].endswith(":too-many-live")


async def test_admin_blocks_unblocks_resets_password_and_logs_out_user(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    ann = await Person.registered(cluster, "ann-blocked")
    theirs = await open_page("about:blank")
    await goto_as(theirs, list(cluster)[1].url, ann.login, PASSWORD)
    await a_space(await Person.administrator(cluster), "freed", "F1")
    await ann.book("F1", in_days(9), space_id="freed")
    page = await as_admin(open_page, cluster)
    await open_admin_view(page, "spaces")
    open_sign_up = page.get_by_text("anyone can sign up").filter(visible=True)
    await expect(open_sign_up).to_have_count(1)
    await expect(page.locator("main .warn:visible")).to_have_count(0)
    await page.locator(".setup-checklist > summary").click()
    await expect(page.locator("main .warn:visible")).to_contain_text(["Anyone can sign up", "No backups"])
    await expect(open_sign_up).to_have_count(1)
    await open_admin_view(page, "people")
    await page.get_by_role("searchbox").fill("ann-blo")
    await page.get_by_role("link", name="ann-blocked").click()
    await page.get_by_role("button", name="Block", exact=True).click()
    await expect(dialog(page)).to_contain_text("logged out (2 sessions)")
    await dialog(page).get_by_label("Also cancel their upcoming bookings").check()
    await expect(page.locator("[data-booking]")).to_have_count(1)
    await press_in_dialog(page, "Block")
    await expect(page.locator("[data-booking]")).to_have_count(0)
    await expect(page.locator("h1")).to_contain_text("blocked")
    await theirs.evaluate("() => { location.hash = '#/mine'; }")
    await expect(theirs.locator("#login")).to_be_visible()
    await page.get_by_role("button", name="Unblock", exact=True).click()
    await press_in_dialog(page, "Unblock")
    await expect(page.get_by_role("button", name="Block", exact=True)).to_be_visible()
    await page.get_by_role("button", name="Reset password").click()
    await press_in_dialog(page, "Reset password")
    shown = await dialog(page).locator(".secret").input_value()
    assert re.fullmatch(r"(\w{4}-){3}\w{4}", shown)
    # The second pass removes `navigator.clipboard`, which is unavailable over plain HTTP.
    for taken_away in (
        "",
        "Object.defineProperty(navigator, 'clipboard', { value: undefined })",
    ):
        await page.evaluate(taken_away)
        await dialog(page).get_by_role("button", name="Copy").click()
        copied = page.locator(".toast", has_text="Copied.")
        # The toast must be clickable above the modal dialog.
        await copied.get_by_role("button", name="Close").click()
        await expect(copied).to_have_count(0)
    await press_in_dialog(page, "I’ve saved it")
    await log_in(theirs, ann.login, shown)
    await expect(theirs.locator(".toast", has_text="You logged in with a one-time password.")).to_be_visible()
    await expect(theirs).to_have_url(re.compile(r"#/account\?part=security$"))
    await theirs.locator("[name=old]").fill(shown)
    await theirs.locator("[name=new]").fill("her very own words")
    await theirs.get_by_role("button", name="Change password").click()
    await expect(theirs.locator(".toast", has_text="Password changed.")).to_be_visible()
    await theirs.evaluate("() => { location.hash = '#/mine'; }")
    await expect(theirs.locator("main")).to_contain_text("No upcoming bookings.")
    await page.reload()
    await page.get_by_role("button", name="Log out everywhere").click()
    await expect(dialog(page)).to_contain_text("logged out (1 session)")
    await press_in_dialog(page, "Log out everywhere")
    await theirs.evaluate("() => { location.hash = '#/history'; }")
    await expect(theirs.locator("#login")).to_be_visible()
    await page.get_by_role("link", name="Audit").last.click()
    await expect(page.locator("[data-what=user-blocked]")).to_contain_text("admin blocked ann-blocked")


async def test_concurrent_admin_edits_show_conflict_and_can_be_merged(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    admin = await Person.administrator(cluster)
    await a_space(admin, "shared", "A1")
    pages = [await as_admin(open_page, cluster) for _ in range(2)]
    for page in pages:
        await open_admin_view(page, "space?id=shared&tab=hours")
    await pages[0].get_by_label("Monday: Opens").fill("9")
    await pages[0].get_by_role("button", name="Save", exact=True).click()
    await expect(pages[0].locator("#toasts")).to_contain_text("Saved.")
    await pages[1].get_by_label("Sunday: Closes").fill("20:00")
    await pages[1].get_by_role("button", name="Save", exact=True).click()
    notice = dialog(pages[1])
    await expect(notice).to_contain_text("Someone else has changed this")
    await expect(notice).to_contain_text("Monday08:00–22:00 → 09:00–22:00")
    await expect(notice).to_contain_text("admin")
    await assert_accessible(pages[1])
    await press_in_dialog(pages[1], "Apply my change too")
    await expect(pages[1].locator("#toasts")).to_contain_text("Saved.")
    hours = (await admin.call("GET", "/api/v1/spaces/shared"))["hours"]
    assert (hours["mon"]["opens"], hours["sun"]["closes"]) == ("09:00", "20:00")


async def test_heat_map_shows_occupancy_and_exports_csv(cluster: ProcessCluster, open_page: OpenPage) -> None:
    admin = await Person.administrator(cluster)
    await a_space(admin, "warm", "A1", "A2")
    await admin.book("A1", in_days(1), slots=2, space_id="warm")
    page = await as_admin(open_page, cluster)
    day = f"{in_days(1):%Y-%m-%d}"
    await open_admin_view(page, f"reports?space=warm&from={day}&to={day}")
    row = page.locator("tr", has=page.get_by_role("rowheader", name="11:00"))
    await expect(row.get_by_role("cell", name="50%")).to_have_attribute("data-level", "3")
    await expect(page.locator("main")).to_contain_text("7% booked: 2 h of 28 h")
    await page.get_by_label("Group by").select_option("seat")
    await expect(page.get_by_role("rowheader", name="A2")).to_be_visible()
    async with page.expect_download() as download:
        await page.get_by_role("button", name="CSV").click()
    text = (await (await download.value).path()).read_text(encoding="utf-8")
    assert text.splitlines()[1].startswith("A1,A1,,,120,840,")


async def test_bookings_csv_is_validated_imported_and_exported(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The form reports an invalid line and offers no import until the file is valid."""
    admin = await Person.administrator(cluster)
    await a_space(admin, "files", "A1")
    page = await as_admin(open_page, cluster)
    await open_admin_view(page, "tables")
    form = page.locator("form", has=page.get_by_role("heading", name="Import"))

    async def choose(text: str) -> None:
        data = text.encode("utf-16")
        file = {"name": "old.csv", "mimeType": "text/csv", "buffer": data}
        await form.locator("[name=file]").set_input_files(file)  # type: ignore[arg-type]  # Playwright accepts a dict as a file payload.
        await form.get_by_role("button", name="Check the file").click()

    await form.get_by_label("Data").select_option("bookings")
    await form.get_by_label("Space").select_option("files")
    day = f"{in_days(2):%Y-%m-%d}"
    row = f"{day} 10:00,{day} 11:00,Vera\n"
    await choose(f"seat,begin,end,user\nA1,{row}Z9,{row}")
    await expect(form.get_by_role("alert")).to_contain_text("1 line needs a change")
    await expect(form).to_contain_text("Line 3, “seat”There’s no desk “Z9”.")
    await expect(form.get_by_role("button", name="Import")).to_have_count(0)
    await assert_accessible(page)
    await choose(f"seat,begin,end,user\nA1,{row}")
    await form.get_by_role("button", name="Import").click()
    await expect(form).to_contain_text("Imported.")
    # The first "Space" field belongs to the import form.
    await page.get_by_label("Space").last.select_option("files")
    async with page.expect_download() as download:
        await page.get_by_role("button", name="Download CSV").click()
    text = (await (await download.value).path()).read_text(encoding="utf-8")
    assert text.splitlines()[1].startswith(f"files,A1,{day}T10:00:00+03:00,") and "Vera" in text
    assert text.startswith("\ufeffspace_id,"), "or Excel takes it for another encoding"


async def test_email_template_is_previewed_customised_and_restored(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    page = await as_admin(open_page, cluster)
    await open_admin_view(page, "mails")
    row = page.locator("tr[data-kind=moved]")
    await row.get_by_role("button", name="Edit").click()
    form = dialog(page)
    await form.get_by_label("Opening paragraph").fill("{usual} Ring twice at {space}.")
    await form.get_by_role("button", name="Preview").click()
    await expect(form.locator("pre")).to_contain_text("You moved your booking. Ring twice at")
    await assert_accessible(page)
    await press_in_dialog(page, "Save")
    await expect(row).to_contain_text("customised")
    await row.get_by_role("button", name="Edit").click()
    await dialog(page).get_by_role("button", name="Restore default").click()
    await press_in_dialog(page, "Save")
    await expect(row).not_to_contain_text("customised")


async def test_public_holidays_and_csv_days_are_added_as_closures(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    admin = await Person.administrator(cluster)
    await a_space(admin, "feast", "A1")
    page = await as_admin(open_page, cluster)
    await open_admin_view(page, "space?id=feast&tab=days")
    await page.get_by_role("button", name="Public holidays…").click()
    await dialog(page).locator("[name=country]").select_option("DE")
    await dialog(page).locator("[name=region]").select_option("BY")
    await dialog(page).locator("[name=year]").select_option(str(BEGUN.year + 1))
    await press_in_dialog(page, "Show")
    await expect(dialog(page)).to_contain_text("Epiphany")
    await press_in_dialog(page, "Apply")
    await expect(page.locator("main")).to_contain_text("Epiphany")
    await page.get_by_role("button", name="Import…").click()
    for table, result in (
        (b"BEGIN:VCALENDAR\nEND:VCALENDAR\n", "This file is iCalendar (.ics), not a table"),
        (b"first;reason\n02/03/2099;Painting\n", "Line 2"),
        (b"first;reason\n02.03.2099;Painting\n", "2099-03-02"),
    ):
        await (
            dialog(page)
            .locator("[name=file]")
            .set_input_files({"name": "days.csv", "mimeType": "text/csv", "buffer": table})
        )
        await expect(dialog(page)).to_contain_text(result)
    await press_in_dialog(page, "Import")
    await press_in_dialog(page, "Apply")
    await expect(page.locator("main")).to_contain_text("Painting")


async def test_past_public_holidays_are_not_offered_as_closures(node, open_page):
    node.replica.set_clock("2026-12-26T20:58:00+00:00")
    alice_id = await id_of(node, await node.user())
    await called(node, await node.admin(), f"/api/v1/admin/users/{alice_id}/promote")
    page = await own_screen(node, open_page, "admin/space?id=hq&tab=days")
    await choose_german_holidays(page)
    await expect(dialog(page)).to_contain_text("Second Day of Christmas")
    await expect(dialog(page)).not_to_contain_text("Easter")
    node.replica.advance(180)
    await page.reload()
    await choose_german_holidays(page)
    await expect(dialog(page)).to_contain_text("No public holidays are left in this year")


async def choose_german_holidays(page):
    await page.get_by_role("button", name="Public holidays…").click()
    await dialog(page).locator("[name=country]").select_option("DE")
    await dialog(page).locator("[name=year]").select_option("2026")
    await dialog(page).locator("[name=region]").select_option(label="Bayern")
    await dialog(page).get_by_role("button", name="Show").click()


@pytest.mark.nightly  # test_every_view.py checks these views in the light theme
async def test_admin_views_pass_accessibility_check_on_phone_in_dark_theme_and_russian(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    page = await as_admin(open_page, cluster, device="phone", scheme="dark", language="ru")
    tabs = ("seats", "plan", "hours", "days", "rules", "general")
    views = [
        "spaces",
        *(f"space?id=hq&tab={tab}" for tab in tabs),
        "people",
        "audit",
        "reports",
        "month",
        "tables",
        "mails",
        "programs",
        "factors",
        "webhooks",
    ]
    for view in views:
        await open_admin_view(page, view)
        await assert_accessible(page)
        await assert_no_sideways_scroll(page)


async def test_webhook_is_created_paused_and_removed(
    cluster: ProcessCluster, open_page: OpenPage, closed_port: int
) -> None:
    url = f"http://127.0.0.1:{closed_port}/hook"
    page = await as_admin(open_page, cluster)
    await open_admin_view(page, "webhooks")
    await page.get_by_role("button", name="New webhook").click()
    # This host is not in `webhook_allow`.
    await dialog(page).locator("[name=url]").fill(f"http://127.0.0.2:{closed_port}/hook")
    await dialog(page).get_by_role("checkbox", name="bookings").check()
    await press_in_dialog(page, "Create")
    await expect(dialog(page).get_by_role("alert")).to_contain_text("this address isn’t public")
    await dialog(page).locator("[name=url]").fill(url)
    await press_in_dialog(page, "Create")
    assert (await dialog(page).locator(".secret").input_value()).startswith("whsec_")
    await press_in_dialog(page, "I’ve saved it")
    await page.get_by_role("button", name=f"Test: {url}").click()
    await expect(page.get_by_role("alert")).to_contain_text("Not delivered")
    await page.get_by_role("button", name="Pause").click()
    await expect(page.locator("[data-sink]")).to_contain_text("paused")
    await page.get_by_role("link", name="Undelivered: 0").click()
    await expect(page.locator("main")).to_contain_text("Everything has been delivered.")
    await page.get_by_role("link", name="Back").click()
    await page.get_by_role("button", name="Remove").click()
    await press_in_dialog(page, "Remove")
    await expect(page.locator("main")).to_contain_text("No webhooks yet.")
