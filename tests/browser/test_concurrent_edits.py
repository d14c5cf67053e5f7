"""A form that was opened before a colleague's change saves only its own edits."""

from tests.api.support.accounts import id_of
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked, called, own_screen
from tests.browser.pages import row_action
from tests.browser.support.dialogs import dialog, expect_no_dialog, submit_dialog
from tests.browser.support.navigation import open_admin_view, open_view
from tests.browser.support.offices import add_annex

SETTINGS = "/api/v1/admin/settings"
DEPUTIES = "/api/v1/me/deputies"
MAIL_TEXTS = "/api/v1/admin/mail-texts"


async def read(node, path, token):
    return await (await node.get(path, token)).json()


async def put(node, path, body, token):
    response = await node.put(path, body, token)
    assert response.ok, await response.text()


async def test_registration_form_keeps_and_shows_a_colleagues_closing(node, page):
    admin = await node.admin()
    await open_admin_view(page, "registration")
    await expect_ok(await node.patch(SETTINGS, {"registration": "closed"}, admin))
    await page.locator("[name=default_shown_to]").select_option("groups")
    await page.get_by_role("button", name="Save").click()
    await expect(page.locator("[name=registration]")).to_have_value("closed")
    stored = await read(node, SETTINGS, admin)
    assert (stored["registration"], stored["default_shown_to"]) == ("closed", "groups")


async def test_staff_form_does_not_give_back_a_withdrawn_space(node, page):
    await add_annex(node)
    admin, alice_id = await node.admin(), await id_of(node, await node.user())
    path = f"/api/v1/admin/users/{alice_id}"
    await called(node, admin, f"{path}/staff", {"staff_of": ["hq"]})
    await open_admin_view(page, f"people?id={alice_id}")
    await page.locator(".person-account").get_by_role("button", name="Change staff role").click()
    await dialog(page).get_by_label("Annex").check()
    await called(node, admin, f"{path}/staff", {"staff_of": []})
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert (await read(node, path, admin))["staff_of"] == ["annex"]


async def add_deputy(page, login):
    await page.locator(".deputies input").fill(login)
    await page.locator(".deputies").get_by_role("button", name="Add").click()


async def test_adding_an_assistant_does_not_bring_a_withdrawn_one_back(node, open_page):
    alice = await node.user()
    for login in ("bob", "carol"):
        await node.register(login)
    await put(node, DEPUTIES, {"logins": ["bob"]}, alice)
    page = await own_screen(node, open_page, "account")
    await put(node, DEPUTIES, {"logins": []}, alice)
    await add_deputy(page, "carol")
    await expect(page.locator(".deputies strong")).to_have_text(["carol"])
    for login, message in (
        ("carol", "already on the list"),
        ("alice", "That is you"),
        ("Bob Brown", "Enter their exact username"),
    ):
        await add_deputy(page, login)
        await expect(page.locator(".deputies [role=alert]")).to_contain_text(message)


async def test_email_form_keeps_a_topic_that_was_turned_off_elsewhere(node, page):
    path, root = "/api/v1/me/notifications", await node.tokens("root")
    stored = {"address": None, "language": "en", "kinds": ["moved", "cancelled"]}
    await put(node, path, stored, root["access_token"])
    await open_view(page, "account?part=notifications")
    await page.locator(".messages [value=requests]").check()
    await put(node, path, stored | {"kinds": ["moved"]}, root["access_token"])
    await page.locator(".messages").get_by_role("button", name="Save").click()
    await expect(page.locator(".toast")).to_contain_text("Saved")
    assert (await read(node, path, root["access_token"]))["kinds"] == ["moved", "requests"]


async def test_new_subject_keeps_the_note_that_staff_have_written(node, open_page):
    alice = await node.user()
    booking = await booked(node, alice, "A1", MONDAY, 10)
    path = f"/api/v1/bookings/{booking['id']}"
    page = await own_screen(node, open_page, "mine")
    await row_action(page.locator(f"[data-booking='{booking['id']}']"), "note")
    await dialog(page).locator("[name=subject]").fill("Tax return")
    await called(node, await node.admin(), f"{path}/note", {"note": "Needs a monitor"})
    await submit_dialog(page)
    await expect_no_dialog(page)
    stored = await read(node, path, alice)
    assert (stored["subject"], stored["note"]) == ("Tax return", "Needs a monitor")


async def test_space_shows_the_email_for_all_spaces_and_its_editor_keeps_a_colleagues_opening(node, page):
    admin, text = await node.admin(), {"language": "en", "kind": "confirmed"}
    await put(node, MAIL_TEXTS, text | {"opening": "Welcome.\nThe code is 4711."}, admin)
    await open_admin_view(page, "mails")
    async with page.expect_response("**/mail-texts?space_id=hq"):
        await page.locator("[name=space]").select_option("hq")
    await expect(page.locator("main [aria-busy]")).to_have_count(0)
    await expect(page.locator("[data-kind=confirmed]")).to_contain_text("The code is 4711.")
    await row_action(page.locator("[data-kind=confirmed]"), "edit")
    await dialog(page).locator("[name=subject]").fill("Booked")
    await put(node, MAIL_TEXTS, text | {"space_id": "hq", "opening": "Ring twice."}, admin)
    await submit_dialog(page)
    await expect_no_dialog(page)
    items = (await read(node, f"{MAIL_TEXTS}?space_id=hq", admin))["items"]
    assert [(item["subject"], item["opening"]) for item in items if item["subject"]] == [
        ("Booked", "Ring twice.")
    ]


async def test_requiring_a_factor_before_having_one_shows_the_reason(page):
    await open_admin_view(page, "factors")
    await page.locator("[name=required_of]").select_option("admins")
    await page.get_by_role("button", name="Save").click()
    await expect(page.locator(".admin-save [role=alert]")).to_have_text(
        "Set up two-factor authentication first."
    )
    assert page.url.endswith("admin/factors")
    await expect_no_dialog(page)


async def test_saving_after_a_refused_logo_does_not_say_saved(page):
    await open_admin_view(page, "organisation")
    await page.locator("[name=logo]").set_input_files(
        {"name": "a.png", "mimeType": "image/png", "buffer": b"text"}
    )
    await expect(page.locator("main .problem").first).not_to_be_empty()
    await page.get_by_role("button", name="Save").click()
    await expect(page.locator(".toast")).to_contain_text("The logo wasn’t changed")
    await expect(page.locator("main .problem").first).not_to_be_empty()


async def test_zones_rule_follows_a_colleagues_renaming(node, page, furnished):
    admin = await node.admin()
    await open_admin_view(page, "space?id=hq&tab=rules")
    await page.locator("[data-zone=Board] button").click()
    await dialog(page).get_by_role("checkbox", name="Execs").uncheck()
    await dialog(page).get_by_label("Require a pass").check()
    await submit_dialog(page)
    await called(node, admin, f"{HQ}/seat-changes", {"change": [{"id": "E1", "zone": "Directors"}]})
    await page.get_by_role("button", name="Save").click()
    await submit_dialog(page)
    await expect(page.locator("[data-zone=Directors]")).to_be_attached()
    zones = {
        zone.zone: (zone.groups, zone.passes_required) for zone in node.replica.state.spaces.rules["hq"].zones
    }
    assert zones == {"Directors": ((), True), "Lounge": ((), True)}


async def test_desk_form_says_saved_only_if_the_stored_desk_differs(node, page, furnished):
    await called(node, await node.admin(), f"{HQ}/seat-changes", {"change": [{"id": "A1", "zone": "Board"}]})
    await open_admin_view(page, "space?id=hq&tab=seats")
    for seat_id, zone, toast in (("E1", "BOARD", "Nothing has changed."), ("L1", "LOUNGE", "Saved.")):
        await row_action(page.locator(f"[data-seat={seat_id}]"), "edit")
        await dialog(page).locator("[name=zone]").fill(zone)
        await submit_dialog(page)
        await expect(page.locator(".toast").last).to_have_text(toast)
    assert [zone.zone for zone in node.replica.state.spaces.rules["hq"].zones] == ["Board", "LOUNGE"]
