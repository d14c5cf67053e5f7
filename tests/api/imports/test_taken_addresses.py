"""An assistant proves her boss's address, or a list gives a member a new one that awaits its code."""

import pytest

from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.transports import Delivery
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.delivery.notifications.model import NotificationsSet
from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import SECRET, expect_problem
from tests.api.identity_provider import SSO, Visitor, identity_provider
from tests.api.support.imports import import_table, questions
from tests.api.support.paths import NOTIFICATIONS
from tests.api.support.staff_lists import (
    IDA,
    MAX,
    NEW_ADDRESS,
    accept_invitation,
    blocked_logins,
    id_by_login,
    present_code,
    staff_row,
    sync_list,
)
from tests.api.support.team import SINK

MAX_ROW = staff_row(2, "Max Berg", MAX)
OTHERS = [(f"Other {number}", f"other{number}@example.com") for number in range(6)]
BOSS, ASSISTANT = ("Ida Falk", IDA), ("Max Berg", MAX)


async def prove(node, tokens, login, address, **body):
    assert (await node.put(NOTIFICATIONS, {"address": address, "language": "en"}, tokens[login])).ok
    body["code"] = present_code(node, login, address)
    return await node.post(f"{NOTIFICATIONS}/confirm", body, tokens[login])


@pytest.fixture
async def tokens(node):
    await sync_list(node, staff_row(), MAX_ROW)
    return {login: await accept_invitation(node, login) for login in ("ida", "max")}


@pytest.fixture
async def taken(node, tokens):
    assert (await prove(node, tokens, "max", IDA)).ok


async def sync_without_ids(node, people, *, has_names, **terms):
    rows = [("Name", "Email"), *people, *OTHERS]
    table = "".join(f"{name},{address}\n" if has_names else f"{address}\n" for name, address in rows)
    return await import_table(node, "people", table, sync=True, **terms)


async def test_caller_who_asks_is_told_only_after_a_correct_code_that_an_account_would_lose(node, tokens):
    problem = await expect_problem(
        await prove(node, tokens, "max", IDA, take_over=False), 409, "address-in-use"
    )
    assert "ida" not in str(problem).lower()
    assert node.replica.state.user_by_address(IDA).login == "ida"
    wrong = await node.post(f"{NOTIFICATIONS}/confirm", {"code": "x", "take_over": False}, tokens["max"])
    await expect_problem(wrong, 422, "wrong-code")
    assert (await prove(node, tokens, "max", NEW_ADDRESS, take_over=False)).ok


@pytest.mark.parametrize("has_names", [False, True])
@pytest.mark.parametrize("people", [(BOSS, ASSISTANT), (ASSISTANT, BOSS)])
async def test_row_finds_the_listed_account_night_after_night(node, tokens, taken, people, has_names):
    for _ in range(3):
        view = await sync_without_ids(node, people, has_names=has_names)
        assert (view["lines"], view["held"], view["added"], blocked_logins(node)) == ([], [], 0, [])
        assert node.replica.state.accounts.address_in_list(id_by_login(node, "ida")) == IDA
    assert (await prove(node, tokens, "ida", IDA)).ok


@pytest.mark.parametrize("has_names", [False, True])
async def test_row_waits_and_blocks_nobody_if_the_taker_has_no_other_row(node, taken, has_names):
    for _ in range(2):
        view = await sync_without_ids(node, [BOSS], has_names=has_names)
        assert (view["lines"], len(view["held"]), blocked_logins(node)) == ([], 1, [])
    ((question, _),) = questions(view["held"])
    view = await sync_without_ids(node, [BOSS], has_names=has_names, answers={question: "same"})
    assert (view["held"], blocked_logins(node)) == ([], ["max"])
    assert node.replica.state.user_by_address(IDA).login == "ida"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("address", "login", "found"),
    [(IDA, "i.falk", "ida"), (NEW_ADDRESS, "ida", "max")],
    ids=["list", "login"],
)
async def test_nothing_is_preselected_if_the_list_or_the_login_points_elsewhere(
    node, tokens, address, login, found
):
    assert (await prove(node, tokens, "max", address)).ok
    async with identity_provider(node) as idp:
        await idp.configure(trusted_domains=["example.com"])
        idp.claims |= {"email": address, "email_verified": True, "preferred_username": login}
        assert await Visitor(node).log_in() == "sso-approval-needed"
    (applicant,) = (await (await node.get(SSO, node.importer)).json())["applicants"]
    assert (applicant["preselected"], applicant["account"]["login"]) == (None, found)
    assert (await node.post(f"{SSO}/applicants/{applicant['id']}/approve", {}, node.importer)).status == 422


async def test_inviter_is_told_whose_a_listed_address_is_and_can_insist(node, tokens):
    await sync_list(node, staff_row(address=NEW_ADDRESS), MAX_ROW)
    path, body = "/api/v1/admin/invitations", {"address": NEW_ADDRESS}
    problem = await expect_problem(await node.post(path, body, node.importer), 409, "email-taken")
    assert ("the account ida" in problem["detail"], problem["user_id"]) == (True, id_by_login(node, "ida"))
    assert (await node.post(path, body | {"insist": True}, node.importer)).status == 201


@pytest.mark.slow
async def test_code_that_a_list_causes_says_why_and_offers_no_opt_out(node, tokens):
    await sync_list(node, staff_row(address=NEW_ADDRESS), MAX_ROW)
    assert (await node.put(NOTIFICATIONS, {"address": "own@example.com", "language": "en"}, tokens["max"])).ok
    state = node.replica.state
    async with mail_server() as server:
        smtp = Smtp("127.0.0.1", server.port, "none", "desk@example.org", page_url="https://desks.example")
        transport = MailTransport("demo", smtp, SECRET)
        for index, position, event in state.feed.after((0, 0), 1000):
            if isinstance(event, NotificationsSet):
                await transport.deliver(Delivery(SINK, (index, position), event, {}, 1, state.now_ms, state))
        await transport.close()
    texts = {mail.recipient: mail.body("plain") for mail in server.received}
    assert {address: ("staff list" in text, "/not-me/" in text) for address, text in texts.items()} == {
        NEW_ADDRESS: (True, False),
        "own@example.com": (False, True),
    }
