"""What a known person's sign-on does to the address, if the provider sends it only in userinfo."""

import pytest

from deskraft.statemachine.accounts.addresses import gets_security_notices
from tests.api.identity_provider import Visitor
from tests.api.support.sso import ADA

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])
NEW, LOGIN = "lovelace@example.org", "ada@login.example"
MARKED = {"email": ADA, "email_verified": True}


async def mailed_after_sign_on(node, idp, token, userinfo):
    """Sign on, and return the address that then gets security notices. `userinfo` None makes it fail."""
    idp.claims = {"sub": "s-ada", "preferred_username": LOGIN} | token
    idp.userinfo = userinfo or {}
    idp.statuses = {"/userinfo_endpoint": 500} if userinfo is None else {}
    visitor = Visitor(node)
    assert await visitor.log_in() == "ok"
    state, user_id = node.replica.state, (await visitor.me())["id"]
    return state.notifications.settings[user_id].address if gets_security_notices(state, user_id) else None


@pytest.mark.parametrize(
    ("token", "userinfo", "mailed"),
    [
        ({}, MARKED, ADA),
        ({}, {"email": NEW, "email_verified": True}, NEW),
        ({"email": NEW}, {"email": NEW, "email_verified": True}, NEW),
        ({}, {"email": NEW}, None),
        ({"preferred_username": ADA}, {"email": NEW}, None),
        ({}, {"email": ADA}, ADA),
        ({}, {}, None),
        ({}, None, ADA),
        ({"email": NEW}, None, None),
    ],
)
async def test_second_sign_on_follows_the_mail_claim_before_the_login(node, idp, token, userinfo, mailed):
    await idp.configure(first_login="create")
    assert await mailed_after_sign_on(node, idp, {}, MARKED) == ADA
    assert await mailed_after_sign_on(node, idp, token, userinfo) == mailed


async def test_failed_userinfo_keeps_the_claims_so_that_a_later_change_is_noticed(node, idp):
    await idp.configure(first_login="create")
    for userinfo, mailed in (MARKED, ADA), (None, ADA), ({"email": NEW}, None):
        assert await mailed_after_sign_on(node, idp, {}, userinfo) == mailed


@pytest.mark.slow
async def test_known_person_with_a_marked_address_in_the_token_needs_no_userinfo(node, idp):
    await idp.configure(first_login="create")
    await mailed_after_sign_on(node, idp, MARKED, {})
    idp.asked.clear()
    await mailed_after_sign_on(node, idp, MARKED, {})
    assert "/userinfo_endpoint" not in idp.asked
