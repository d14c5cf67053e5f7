"""A refused save changes nothing, and its refusal does not outlast the next attempt."""

import pytest

from tests.api.support.paths import BOOKINGS
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, called, place
from tests.browser.pages import row_action
from tests.browser.support.dialogs import dialog, expect_no_dialog, submit_dialog
from tests.browser.support.rooms import invite


async def rename_and_invite(coworking):
    """Open Attendees of the meeting "Sync", and edit it. Return the page, the meeting's path and Carl's token."""
    token = await coworking.token("carl")
    body = place("R1", MONDAY, 10) | {"subject": "Sync", "attendees": [{"name": "Olga"}, {"name": "Petr"}]}
    meeting = await called(coworking.node, token, BOOKINGS, body)
    page = await coworking.screen("carl", "mine")
    await row_action(page.locator("[data-booking]"), "attendees")
    await dialog(page).locator("[name=subject]").fill("Review")
    await invite(page, "Nina", "guest")
    return page, f"{BOOKINGS}/{meeting['id']}", token


async def stored(node, path, token):
    meeting = await expect_ok(await node.get(path, token))
    return meeting["subject"], [attendee["name"] for attendee in meeting["attendees"]]


async def test_title_is_stored_only_together_with_the_attendees(coworking, node):
    page, path, token = await rename_and_invite(coworking)
    await expect_ok(await node.patch(f"{path}/attendees", {"add_attendees": [{"name": "Sam"}]}, token))
    await submit_dialog(page)
    await expect(dialog(page).get_by_role("alert")).to_contain_text("The room is too small")
    assert await stored(node, path, token) == ("Sync", ["Olga", "Petr", "Sam"])
    await dialog(page).locator("[data-attendee]", has_text="Petr").get_by_role("button").click()
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert await stored(node, path, token) == ("Review", ["Olga", "Sam", "Nina"])


def as_older_rules(route):
    return route.fulfill(status=409, json={"type": "urn:deskraft:problem:not-yet", "status": 409})


def as_unknown_field(route):
    """Have the node refuse the title as a field that it does not know."""
    return route.fallback(post_data=route.request.post_data.replace('"subject"', '"title"'))


@pytest.mark.parametrize("refuse", [as_older_rules, as_unknown_field])
async def test_during_an_upgrade_the_attendees_are_saved_with_the_old_title(coworking, node, refuse):
    page, path, token = await rename_and_invite(coworking)
    await page.route("**/attendees", refuse, times=1)
    await submit_dialog(page)
    await expect(dialog(page).get_by_role("alert")).to_contain_text("rename the meeting under “Notes”")
    assert await stored(node, path, token) == ("Sync", ["Olga", "Petr"])
    await dialog(page).locator("[name=subject]").fill("Sync")
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert await stored(node, path, token) == ("Sync", ["Olga", "Petr", "Nina"])


async def test_forms_refusal_goes_with_its_next_save_but_other_warnings_stay(coworking):
    page = await coworking.screen("dina", "account?part=notifications")
    await page.locator("#toasts").evaluate(
        """(tray) => tray.innerHTML = '<div class="toast bad"><p>Not emailed'"""
    )
    refusal = {"type": "urn:deskraft:problem:forbidden", "status": 403}

    def refuse(route):
        return route.fulfill(status=403, json=refusal) if route.request.method == "PUT" else route.fallback()

    await page.route("**/me/notifications", refuse)
    save = page.locator("section.messages").get_by_role("button", name="Save")
    await save.click()
    await expect(page.locator(".toast.bad")).to_have_count(2)
    await page.unroute("**/me/notifications")
    await save.click()
    await page.locator(".toast.ok").wait_for()
    assert await page.locator(".toast").all_inner_texts() == ["Not emailed", "Saved."]
