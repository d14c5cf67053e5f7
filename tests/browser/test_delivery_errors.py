"""The administration shows a failed delivery and its cause at once."""

from deskraft.statemachine.accounts.registration.model import Invited
from deskraft.statemachine.delivery.sinks.model import HoldBack, MoveToDeadLetter
from tests.api.support.delivery import last_event_position, open_mail_sink, settle_sink
from tests.api.support.invitations import import_people, invite_people, people_by_login
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked, called
from tests.browser.support.dialogs import dialog, expect_no_dialog, press_in_dialog, submit_dialog
from tests.browser.support.navigation import open_admin_view

REFUSAL = "the mail server refuses the address: 550 No such user"


async def refuse_last_invitation(node):
    events = node.replica.state.feed.after((0, 0), 1_000)
    place = [(index, position) for index, position, event in events if isinstance(event, Invited)][-1]
    letter = MoveToDeadLetter(place, 1, REFUSAL)
    assert (await settle_sink(node, "mail", cursor=last_event_position(node), buried=(letter,))).ok


async def test_webhook_whose_receiver_answers_500_is_failing(node, page):
    hook = await called(
        node, await node.admin(), "/api/v1/admin/webhooks", {"url": "https://example.org/hook"}
    )
    await booked(node, await node.user(), "A1", MONDAY, 10)
    place = last_event_position(node)
    retry = HoldBack(place, 1, node.replica.now_ms() + 5_000, "HTTP 500")
    assert (await settle_sink(node, hook["id"], cursor=place, held=(retry,))).ok
    await open_admin_view(page, "webhooks")
    card = page.locator("[data-sink]")
    await expect(card.locator(".chip.warn")).to_be_visible()
    await expect(card).to_contain_text("Delivery failed: HTTP 500")
    assert (await settle_sink(node, hook["id"], taken=(place,))).ok
    await expect(card.locator(".chip.good")).to_be_visible()


async def test_events_that_wait_for_an_unavailable_receiver_are_counted_and_follow_its_new_url(node, page):
    body = {"url": "https://example.org/hook", "types": ["deskraft.booking.confirmed"]}
    hook = await called(node, await node.admin(), "/api/v1/admin/webhooks", body)
    await open_mail_sink(node)
    alice = await node.user()
    for hour in (10, 12, 14):
        await booked(node, alice, "A1", MONDAY, hour)
    assert (await settle_sink(node, hook["id"], trouble="HTTP 503")).ok
    await open_admin_view(page, "webhooks")
    card = page.locator(f"[data-sink='{hook['id']}']")
    await expect(card).to_contain_text("waiting: 3")
    await expect(card).to_contain_text("retried automatically")
    await expect(page.get_by_role("button", name="Remove")).to_have_count(1)  # The mail sink would return.
    await card.get_by_role("button", name="Remove").click()
    await expect(dialog(page)).to_contain_text("Pending events (3)")
    await press_in_dialog(page, "Close")
    await card.get_by_role("button", name="Edit").click()
    await dialog(page).locator("[name=url]").fill("https://example.org/moved")
    await submit_dialog(page)
    await expect_no_dialog(page)
    await expect(card.locator("h2")).to_contain_text("/moved")
    await card.get_by_role("link", name="Undelivered").click()
    await expect(page.locator("main")).to_contain_text("not everything has been delivered — waiting: 3")


async def test_refused_invitations_say_so_until_another_is_sent(node, page):
    admin = await node.admin()
    await open_mail_sink(node)
    await import_people(node, admin)
    ada_id = (await people_by_login(node, admin))["ada.lovelace"]["id"]
    await invite_people(node, admin, user_ids=[ada_id])
    await refuse_last_invitation(node)
    await called(node, admin, "/api/v1/admin/invitations", {"address": "vera@example.org"})
    await refuse_last_invitation(node)
    await open_admin_view(page, "people")
    await expect(page.locator("main tr", has_text="Ada Lovelace")).to_contain_text("Invitation failed")
    await expect(page.locator("[data-invitation]")).to_contain_text(REFUSAL)
    await open_admin_view(page, f"people?id={ada_id}")
    await expect(page.locator(".person-invitation")).to_contain_text(REFUSAL)
    await page.locator(".person-invitation .main").click()
    await expect(page.locator(".person-invitation")).to_contain_text("An invitation was sent")
