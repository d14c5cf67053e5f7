"""The administration shows a failed delivery and its cause at once."""

from __future__ import annotations

from deskraft.statemachine.accounts.registration.model import Invited
from deskraft.statemachine.delivery.sinks.model import HoldBack, MoveToDeadLetter
from tests.api.support.delivery import last_event_position, open_mail_sink, settle_sink
from tests.api.support.invitations import import_people, invite_people, people_by_login
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked, called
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
    await page.reload()
    await expect(card.locator(".chip.good")).to_be_visible()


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
