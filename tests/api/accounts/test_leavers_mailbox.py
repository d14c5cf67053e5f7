"""A mailbox passes to a successor, and gives nothing of the leaver's account or sign-on."""

import pytest

from deskraft.api.app import SERVICES
from deskraft.node.delivery.mail.staff_lists import reset_advice
from deskraft.statemachine.accounts.addresses import gets_booking_emails
from tests.api.conftest import PASSWORD
from tests.api.identity_provider import SSO, Visitor, identity_provider
from tests.api.support.accounts import NEW_PASSWORD, mailed_reset_code
from tests.api.support.delivery import open_mail_sink
from tests.api.support.imports import assert_valid_state, import_table
from tests.api.support.leavers import LeaverOffice
from tests.api.support.paths import (
    ACCEPT_INVITATION,
    CONFIRM_RESET,
    INVITATIONS,
    INVITE_PEOPLE,
    ME,
    NOTIFICATIONS,
    REGISTER,
    RESET,
    USERS,
)

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])
MAILBOX = "reception@example.org"


class Reception(LeaverOffice):
    """The list gives Ann the mailbox. She has not used her account yet."""

    async def list_ann(self, leaves=None, address=MAILBOX, status=""):
        row = f"ann,Ann Berg,{address},{status},{'' if leaves is None else self.day(leaves)}\n"
        others = "".join(f"other{number},,,,\n" for number in range(6))
        view = await import_table(self.node, "people", f"login,name,email,status,leaving date\n{others}{row}")
        assert view["lines"] == []
        self.ann_id = self.state.accounts.users_by_login["ann"]

    async def invite_ann(self):
        """Return the code of a personal invitation, or None if she gets none."""
        await self.node.post(INVITE_PEOPLE, {"user_ids": [self.ann_id]}, self.admin)
        return self.mailed_code(self.state.registration.by_account.get(self.ann_id))

    def mailed_code(self, invitation_id):
        secrets = self.node.client.app[SERVICES].invitation_secrets
        return invitation_id and secrets.of(self.state.registration.invitations[invitation_id])

    async def accept(self, code):
        return (await self.node.post(ACCEPT_INVITATION, {"code": code or "none", "password": PASSWORD})).ok

    async def ask_for_reset(self):
        await self.node.post(RESET, {"login": MAILBOX})
        return mailed_reset_code(self.node)

    async def reset(self, code):
        return (await self.node.post(CONFIRM_RESET, {"code": code, "new_password": NEW_PASSWORD})).ok

    async def register_by_invitation(self):
        """Let an administrator invite the mailbox. Return the id of the account that its reader gets."""
        response = await self.node.post(INVITATIONS, {"address": MAILBOX}, self.admin)
        code = self.mailed_code((await response.json())["id"]) if response.ok else "none"
        body = {"login": "bea", "password": PASSWORD, "invitation": code}
        return (await (await self.node.post(REGISTER, body)).json()).get("id")

    async def sign_on(self, subject="s-bea", *, is_verified=True):
        """Return the id of the account that the mailbox's reader enters, or None."""
        self.idp.claims = {"sub": subject, "preferred_username": subject, "email": MAILBOX.title()}
        self.idp.claims["email_verified"] = is_verified
        visitor = Visitor(self.node)
        return (await visitor.me())["id"] if await visitor.log_in() == "ok" else None

    async def applicants(self):
        return (await self.get(SSO, self.admin))["applicants"]


@pytest.fixture
async def office(node):
    office = Reception(node)
    await office.open()
    await open_mail_sink(node)
    await office.list_ann(leaves=1)
    async with identity_provider(node, "") as office.idp:
        yield office


async def by_sign_on(office, _earlier_invitation):
    await office.idp.configure(trusted_domains=["example.org"])
    is_let_in = await office.sign_on() == office.ann_id
    return is_let_in or any(applicant["preselected"] for applicant in await office.applicants())


async def by_reset(office, _earlier_invitation):
    return await office.reset(await office.ask_for_reset())


async def by_earlier_invitation(office, earlier_invitation):
    return await office.accept(earlier_invitation)


async def by_new_invitation(office, _earlier_invitation):
    return await office.accept(await office.invite_ann())


async def by_registering(office, _earlier_invitation):
    return await office.register_by_invitation() == office.ann_id


@pytest.mark.parametrize("moment", ["last day", "extra day", "renewed"])
@pytest.mark.parametrize(
    ("way_in", "is_used"),
    [
        (by_sign_on, False),
        (by_sign_on, True),
        (by_reset, False),
        (by_reset, True),
        (by_earlier_invitation, False),
        (by_new_invitation, False),
        (by_registering, False),
    ],
)
async def test_mailbox_opens_the_account_except_after_the_last_day(office, way_in, is_used, moment):
    invitation = await office.invite_ann()
    if is_used:
        assert await office.accept(invitation)
    await (office.go_to(1, 23, 50) if moment == "last day" else office.go_to(2, 0, 1))
    if moment == "renewed":
        await office.list_ann(leaves=200)
    assert await way_in(office, invitation) == (moment != "extra day")


@pytest.mark.slow
async def test_extra_day_ends_a_reset_link_but_stops_no_email_and_asks_for_no_code(office):
    assert await office.accept(await office.invite_ann())
    await office.go_to(1, 23, 50)
    code = await office.ask_for_reset()
    token = (await office.node.tokens("ann"))["access_token"]
    before = await office.get(ME, token), await office.get(NOTIFICATIONS, token)

    await office.go_to(2, 0, 1)
    assert not (await office.node.post(f"{RESET}/check", {"code": code})).ok
    assert not await office.reset(code)
    assert (await office.get(ME, token), await office.get(NOTIFICATIONS, token)) == before
    assert gets_booking_emails(office.state, office.ann_id)
    await office.ask_for_reset()
    email = reset_advice(office.state, office.ann_id, office.node.replica.commands[-1].advice)
    assert "until an administrator confirms whose address this is" in email.opening


@pytest.mark.slow
@pytest.mark.parametrize("is_verified", [True, False])
@pytest.mark.parametrize("end", ["block", "deletion", "list", "last day", "new address", "invitation"])
async def test_waiting_sign_on_ends_with_its_address(office, end, is_verified):
    await office.idp.configure(first_login="approve")
    await office.sign_on("s-ann", is_verified=is_verified)
    assert len(await office.applicants()) == 1
    match end:
        case "block":
            assert (await office.node.post(f"{USERS}/{office.ann_id}/block", {}, office.admin)).ok
        case "deletion":
            assert (await office.node.delete(f"{USERS}/{office.ann_id}", office.admin)).ok
        case "list":
            await office.list_ann(status="left")
        case "last day":
            await office.go_to(3, 7)
        case "new address":
            await office.list_ann(address="ann@example.org")
        case "invitation":
            assert await office.register_by_invitation()
    assert await office.applicants() == []
    assert_valid_state(office.state)


async def test_waiting_sign_on_ends_with_a_listed_address_that_the_member_replaced(office):
    assert await office.accept(await office.invite_ann())
    token = (await office.node.tokens("ann"))["access_token"]
    assert (await office.node.put(NOTIFICATIONS, {"address": "ann@home.example", "language": "en"}, token)).ok
    epoch = office.state.notifications.settings[office.ann_id].code_epoch
    code = office.node.client.app[SERVICES].address_codes.code(office.ann_id, "ann@home.example", epoch)
    await office.post(f"{NOTIFICATIONS}/confirm", {"code": code}, token)
    await office.idp.configure()
    assert await office.sign_on("s-ann") is None
    assert (await office.node.delete(f"{USERS}/{office.ann_id}", office.admin)).ok
    assert await office.applicants() == []


@pytest.mark.slow
async def test_successors_sign_on_keeps_waiting_through_the_pause_that_it_causes(office):
    await office.idp.configure(trusted_domains=["example.org"])
    assert await office.sign_on("s-ann") == office.ann_id
    await office.sign_on()
    waiting = await office.applicants()
    await office.sign_on()
    assert await office.applicants() == waiting != []


async def test_sign_on_after_the_block_outlasts_the_leavers_deletion(office):
    await office.idp.configure()
    await office.list_ann(status="left")
    await office.sign_on()
    assert (await office.node.delete(f"{USERS}/{office.ann_id}", office.admin)).ok
    assert [applicant["subject"] for applicant in await office.applicants()] == ["s-bea"]
