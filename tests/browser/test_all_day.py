"""Browser tests of what the page does once for all screens: the date, ended sessions, overload, times, order and search."""

import asyncio
import re
from datetime import datetime

from deskraft.api.core.views.people import FOLDED_LETTERS, search_key
from tests.api.conftest import PASSWORD
from tests.api.support.accounts import id_of
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.booking import stage
from tests.browser.owners import MONDAY, SUNDAY, TUESDAY, booked, called, own_screen, place, set_clock
from tests.browser.pages import goto_as, row_action, until_released
from tests.browser.support.navigation import all_routes, open_view
from tests.browser.support.offices import office_with_admin_alice
from tests.browser.support.rooms import room_cell

OVERLOADED = {"type": "urn:deskraft:problem:overloaded", "status": 429}
# A time of day without AM or PM. Offsets from UTC and ISO timestamps do not count.
TIME_OF_24_HOURS = re.compile(r"(?<![\dT:+−-])\d?\d:\d\d(?::\d\d)?(?![\d:]| [AP]M)")
EVERYTHING_WRITTEN = """() => [...document.querySelectorAll("main *")].flatMap((node) => [
    ...[...node.childNodes].filter((child) => child.nodeType === Node.TEXT_NODE).map((child) => child.data),
    node.ariaLabel, node.title, node.matches("input.clock") ? node.value : "",
]).filter(Boolean).join("\\n")"""


async def test_every_screen_waits_out_429_and_writes_times_and_seats_for_its_reader(node, open_page):
    """An American reader walks all screens of a space in which Z4 was added after Z10. Every read is refused once."""
    office = await office_with_admin_alice(node)
    for seat in ("Z10", "Z4"):
        await called(node, office.admin, f"{HQ}/seats", {"id": seat, "label": seat})
    await expect_ok(
        await node.patch(
            HQ, {"day_parts": [{"name": "Late", "starts": "14:00", "ends": "18:00"}]}, office.admin
        )
    )
    meeting = await booked(node, office.admin, "A1", SUNDAY, 17)
    await booked(node, await node.user("carol"), "A2", SUNDAY, 16)
    own = await booked(node, (await node.tokens("alice"))["access_token"], "A3", SUNDAY, 18)
    page = await own_screen(node, open_page, "history", language="en-US")
    refused = set()

    async def refuse_once(route):
        if route.request.method != "GET" or route.request.url in refused or "/events" in route.request.url:
            return await route.fallback()
        refused.add(route.request.url)
        return await route.fulfill(status=429, headers={"Retry-After": "0.01"}, json=OVERLOADED)

    await page.route("**/api/v1/**", refuse_once)
    with_content = [
        "desk?as=list",
        "door?space=hq&seat=A2",
        f"booking?id={own['id']}",
        f"booking?id={meeting['id']}",
    ]
    faults, ordered, timed = [], [], []
    for route in [*(route.replace("loft", "hq") for route in all_routes()), *with_content]:
        await open_view(page, route)
        await expect(page.locator("main .skeleton:visible")).to_have_count(0)
        text = await page.evaluate(EVERYTHING_WRITTEN)
        if "Too many requests" in await page.locator("body").inner_text():
            faults.append(f"{route}: gives up after one 429")
        if time := TIME_OF_24_HOURS.search(text.replace("24 hours (14:00)", "")):
            faults.append(f"{route}: writes {text[max(0, time.start() - 30) : time.end() + 10]!r}")
        timed += [route] * (" PM" in text)
        if "Z10" in text and "Z4" in text:
            ordered.append(route)
            if text.index("Z10") < text.index("Z4"):
                faults.append(f"{route}: lists Z10 before Z4")
    assert not faults, "\n".join(faults)
    assert {"book", "desk", "admin/space?id=hq&tab=seats"} <= {*ordered}
    assert {"book", "desk", "mine", "history", "rooms", "admin/space?id=hq&tab=hours"} <= {*timed}
    assert [seat["id"] for seat in (await office.get("/api/v1/spaces/hq", office.admin))["seats"]][-2:] == [
        "Z10",
        "Z4",
    ]


async def test_screens_with_a_date_follow_the_clock_and_show_no_other_day(node, open_page):
    office = await RoomOffice().open(node)
    await called(node, office.admin, f"/api/v1/admin/users/{office.alice_id}/staff", {"staff_of": ["hq"]})
    page = await open_page("about:blank")
    await page.clock.install(time=datetime.fromtimestamp(node.replica.now_ms() / 1000))
    await goto_as(page, str(node.client.make_url("/#/history")), "alice", PASSWORD)
    date = page.locator("main input[type=date]").first
    screens = {"desk": ".desk-seats", "rooms": ".rooms-timeline", "book": ".book-stage"}
    for day, (route, content) in enumerate(screens.items(), 22):
        await open_view(page, route)
        await expect(date).to_have_value(f"2026-11-{day}")
        node.replica.advance(24 * 3600)
        await page.clock.fast_forward(24 * 3600 * 1000)  # The machine sleeps through the night.
        await expect(date).to_have_value(f"2026-11-{day + 1}")
        await expect(page.locator(content).first).to_be_visible()

        held = []
        await page.route("**/availability?date=2026-12-01*", held.append, times=1)
        async with page.expect_request("**/availability?date=2026-12-01*"):
            await date.fill("2026-12-01")
        await expect(page.locator(content).first).to_be_hidden()
        await held[0].fallback()
        await expect(page.locator(content).first).to_be_visible()

    await open_view(page, f"book?space=hq&date={SUNDAY}")  # A link to a day that is over leads to today.
    await expect(stage(page)).to_have_attribute("data-day", "hq 2026-11-25")


SESSION_MODULE = (
    """await import(new URL("lib/session.js", document.querySelector("script[src*='app.js']").src))"""
)


async def test_renewal_that_began_during_a_login_does_not_end_the_new_session(unbundled, open_page):
    """The renewal is sent before the login has set its cookie, and its "no session" arrives after the login's response."""
    await unbundled.register("alice")
    page = await open_page("about:blank")
    # A visitor's page checks for a session after its first paint. If that request were held, the login would wait for it.
    async with page.expect_response("**/auth/browser/token"):
        await page.goto(str(unbundled.client.make_url("/")))
    login_answered = asyncio.Event()

    async def late_refusal(route):
        await login_answered.wait()
        await asyncio.sleep(0.2)
        await route.fulfill(status=204)

    await expect(stage(page)).to_have_attribute("data-day", re.compile("hq"))
    await page.evaluate(f"async () => ({SESSION_MODULE}).renew()")  # Let the page's own first renewal end.
    await page.route("**/auth/browser/token", late_refusal)
    page.on("response", lambda response: response.url.endswith("/auth/browser") and login_answered.set())
    login = await page.evaluate(
        f"""async (password) => {{
            const session = {SESSION_MODULE};
            const signedIn = session.signIn("/api/v1/auth/browser", {{ login: "alice", password }});
            await null; // The login is now past its wait for earlier renewals.
            await Promise.all([signedIn, session.renew()]);
            return session.user()?.login;
        }}""",
        PASSWORD,
    )
    assert login == "alice"


async def test_ended_session_asks_for_login_over_form_and_sends_it_only_for_same_person(node, open_page):
    office = await office_with_admin_alice(node)
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}")
    login = page.locator("dialog:has([name=password])")

    async def submit_after_session_ends(button):
        await until_released(button)
        await called(node, office.admin, f"/api/v1/admin/users/{office.alice_id}/end-sessions", {})
        await button.evaluate("button => button.click()")
        await expect(login.locator("[name=username]")).to_have_value("alice")

    async def log_in_as(name):
        await login.locator("[name=username]").fill(name)
        await login.locator("[name=password]").fill(PASSWORD)
        await page.keyboard.press("Enter")

    book = page.locator("dialog .admin-send .main")
    await room_cell(page, "A1", "10:00").click()
    await page.locator("dialog [name=subject]").fill("Plan")
    await submit_after_session_ends(book)
    await page.keyboard.press("Escape")  # Declining keeps the form, and its button asks again.
    await expect(page.locator("dialog [role=alert]:visible")).to_contain_text("Log in again")
    await book.click()
    await log_in_as("alice")
    await expect(room_cell(page, "A1", "10:00")).to_have_text("Plan")

    await open_view(page, "account")  # A form on the screen itself survives too.
    await page.locator("[name=display_name]").fill("Alice Liddell")
    await submit_after_session_ends(page.locator(".card.name form button"))
    await log_in_as("alice")
    await expect(page.locator("#who")).to_have_text("Alice Liddell")

    await open_view(page, f"rooms?date={MONDAY}")
    await room_cell(page, "A1", "12:00").click()
    await page.locator("dialog [name=subject]").fill("Secret")
    await submit_after_session_ends(book)
    await log_in_as("bob")
    await expect(page.locator("#toasts")).to_contain_text("Another person has logged in")
    await expect(page.locator("dialog")).to_have_count(0)
    assert (await office.get(BOOKINGS, office.bob))["items"] == []


async def test_dialog_takes_place_of_open_one_which_returns_afterwards(node, open_page):
    await (await RoomOffice().open(node)).book("A1", starts_at=f"{MONDAY}T10:00:00+03:00")
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}")
    titles, meeting = page.locator("dialog[open] h2"), page.locator("dialog [data-booking]")
    await room_cell(page, "A1", "10:00").click()
    await row_action(meeting, "move")
    await expect(titles).to_have_text(["Move booking"])
    await page.keyboard.press("Escape")
    await expect(titles).to_have_text(["23 November 2026"])
    await expect(meeting.locator("[data-act=menu]")).to_be_focused()
    await row_action(meeting, "move")
    await page.get_by_role("dialog").get_by_role("radio", name="12:00").check(force=True)
    await page.locator("dialog footer .main").click()
    await expect(page.locator("dialog")).to_have_count(0)


async def test_front_desk_cancels_with_reason_and_undo_restores_same_meeting(node, open_page):
    office = await office_with_admin_alice(node)
    body = place("A1", MONDAY, 10) | {"subject": "Budget", "attendees": [{"name": "Łukasz"}]}
    meeting = await called(node, office.bob, BOOKINGS, body)
    page = await own_screen(node, open_page, f"desk?as=list&date={MONDAY}")
    await page.get_by_role("searchbox").fill("lukasz")
    await row_action(page.locator("[data-booking]"), "cancel")
    await page.locator("dialog [name=reason]").fill("Flood")
    async with page.expect_request("**/cancel") as cancel:
        await page.keyboard.press("Enter")
    assert (await cancel.value).post_data_json == {"reason": "Flood"}
    await page.get_by_role("button", name="Undo").click()
    await expect(page.locator("#toasts")).to_contain_text("Restored")
    back = await office.get(f"{BOOKINGS}/{meeting['id']}", office.bob)
    assert (back["status"], back["subject"], back["attendees"]) == (
        "confirmed",
        "Budget",
        meeting["attendees"],
    )


async def test_booking_across_midnight_at_its_own_address_moves_as_a_whole(node, open_page):
    alice = await node.user()
    night = {"space_id": "berlin", "seat_id": "D1", "starts_at": f"{MONDAY}T22:00:00+01:00", "slots": 4}
    booking = await called(node, alice, BOOKINGS, night)
    await booked(node, alice, "A1", MONDAY, 10)
    page = await own_screen(node, open_page, f"booking?id={booking['id']}")
    row, dialog = page.locator("[data-booking]"), page.get_by_role("dialog")
    await expect(row).to_contain_text("22:00–02:00")
    await row_action(row, "move")
    await expect(dialog.get_by_role("radio", name="22:00")).to_be_checked()
    await expect(dialog.locator("footer .main")).to_be_disabled()
    await dialog.get_by_label("Another date").fill(TUESDAY)
    await expect(dialog.locator(".book-summary")).to_contain_text(re.compile("22:00–02:00.*24 November"))
    await dialog.locator("footer .main").click()
    await expect(page.locator("main h2")).to_contain_text("24 November")
    await row_action(row, "cancel")
    await expect(row).to_contain_text("cancelled")
    await open_view(
        page, f"booking?id={(await booked(node, await node.user('bob'), 'A2', MONDAY, 10))['id']}"
    )
    await expect(page.locator("main")).to_contain_text("belongs to another account")


async def test_joining_stores_language_and_account_stores_time_format(node, open_page):
    admin = await node.admin()
    invitation = await called(node, admin, "/api/v1/admin/invitations", {"language": "en"})
    page = await open_page("about:blank", language="en-US")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url(f"/#/join?invitation={invitation['code']}")))
    await page.locator("#language").select_option("ru")
    await expect(page.locator("#login")).to_have_text("Войти")
    await page.locator("main [name=username]").fill("alice")
    await page.locator("main [name=new]").fill(PASSWORD)
    await expect(page.locator("main button[type=submit]")).to_be_enabled()
    async with page.expect_response(lambda response: response.request.post_data == '{"language":"ru"}'):
        await page.keyboard.press("Enter")
    await expect(stage(page)).to_be_visible()
    token = (await node.tokens("alice"))["access_token"]
    assert (await expect_ok(await node.get("/api/v1/me/notifications", token)))["language"] == "ru"

    await booked(node, token, "A1", MONDAY, 14)
    await open_view(page, "account")
    async with page.expect_response(lambda response: response.request.method == "PATCH"):
        await page.get_by_label("Формат времени").select_option("12")
    assert node.replica.state.accounts.choices[await id_of(node, token)].twelve_hours
    elsewhere = await own_screen(node, open_page, "mine")  # A British browser that has never been used.
    await expect(elsewhere.get_by_role("heading", level=1)).to_have_text("Мои брони")
    await expect(elsewhere.locator("[data-booking] time")).to_have_text("2:00 PM–3:00 PM")


async def test_page_folds_names_as_server_does(unbundled, open_page):
    page = await open_page(str(unbundled.client.make_url("/")))
    letters = [chr(code) for code in (*range(0xC0, 0x250), *range(0x386, 0x500), *range(0x1E00, 0x1F00))]
    names = [*filter(str.isalpha, letters), *FOLDED_LETTERS, "ΟΔΥΣΣΕΥΣ", "İpek O’Brien", "अनिल", "ﬁ №"]
    fold = """async (names) => {
        const { searchKey } = await import(new URL("lib/search.js", document.getElementById("app").src).href);
        return names.map(searchKey);
    }"""
    assert await page.evaluate(fold, names) == [search_key(name) for name in names]
