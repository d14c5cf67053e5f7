"""Tests for registration modes and invitations over HTTP."""

from deskraft.api.app import SERVICES
from deskraft.statemachine.accounts.registration.model import AskToRegister
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.support.accounts import change_settings, registration_options
from tests.api.support.delivery import open_mail_sink
from tests.api.support.paths import INVITATIONS, REGISTER, REQUEST_INVITATION, SETTINGS


async def test_closed_registration_does_not_reveal_existing_logins(node: Node) -> None:
    admin = await node.admin()
    await node.register("alice")
    assert await registration_options(node) == ("open", False)
    await change_settings(node, admin, registration="closed")
    assert await registration_options(node) == ("closed", False)
    for login in ("alice", "nobody"):
        answer = await node.post(REGISTER, {"login": login, "password": PASSWORD})
        await expect_problem(answer, 403, "registration-closed")
    await expect_problem(await node.post(INVITATIONS, {}, admin), 403, "registration-closed")
    await expect_problem(
        await node.post(REQUEST_INVITATION, {"address": "a@example.org"}), 403, "registration-closed"
    )


async def test_invitation_link_registers_one_user(node: Node) -> None:
    admin = await node.admin()
    await change_settings(node, admin, registration="invitation")
    body = {"login": "alice", "password": PASSWORD}
    await expect_problem(await node.post(REGISTER, body), 403, "invitation-needed")
    await node.post("/api/v1/admin/groups", {"id": "founders", "name": "Founders"}, admin)
    answer = await node.post(INVITATIONS, {"groups": ["founders"]}, admin, Idempotency_Key="i1")
    made = await answer.json()
    assert (answer.status, made["uses_left"], made["by"]) == (201, 1, "admin")
    assert made["url"].endswith(f"/#/join?invitation={made['code']}")
    again = await node.post(INVITATIONS, {"groups": ["founders"]}, admin, Idempotency_Key="i1")
    assert await again.json() == made, "a repeated request gets the same link"
    assert (await (await node.get(INVITATIONS, admin)).json())["items"] == [made]
    for wrong in ("", "x", made["code"][:-1]):
        answer = await node.post(REGISTER, {**body, "invitation": wrong})
        await expect_problem(answer, 403, "invitation-ended")
    answer = await node.post(REGISTER, {**body, "invitation": made["code"]}, Idempotency_Key="r1")
    assert answer.status == 201, await answer.text()
    again = await node.post(REGISTER, {**body, "invitation": made["code"]}, Idempotency_Key="r1")
    assert await again.json() == await answer.json()
    token = (await node.tokens("alice"))["access_token"]
    assert [each["id"] for each in (await (await node.get("/api/v1/me", token)).json())["groups"]] == [
        "founders"
    ]
    assert (await (await node.get(INVITATIONS, admin)).json())["items"] == []
    for method, path in ((node.get, INVITATIONS), (node.delete, f"{INVITATIONS}/x")):
        await expect_problem(await method(path, token), 403, "forbidden")
    await expect_problem(await node.delete(f"{INVITATIONS}/x", admin), 404, "invitation-not-found")


async def test_mailed_invitation_code_is_hidden_from_admin(node: Node) -> None:
    admin = await node.admin()
    mailed = {"address": "ada@example.org"}
    await expect_problem(await node.post(INVITATIONS, mailed, admin), 409, "no-mail")
    await expect_problem(await node.patch(SETTINGS, {"confirm_by_mail": True}, admin), 409, "no-mail")
    await open_mail_sink(node)
    made = await (await node.post(INVITATIONS, mailed, admin)).json()
    assert (made["address"], made["code"], made["url"]) == ("ada@example.org", None, None)
    assert (await node.delete(f"{INVITATIONS}/{made['id']}", admin)).status == 204
    await expect_problem(await node.post(INVITATIONS, {**mailed, "uses": 2}, admin), 422, "invalid-body")
    await expect_problem(await node.post(INVITATIONS, {"address": "ada"}, admin), 422, "invalid-body")


async def test_address_in_allowed_domain_can_request_invitation(node: Node) -> None:
    admin = await node.admin()
    await open_mail_sink(node)
    await change_settings(node, admin, registration="domain", mail_domains=["example.org"])
    assert await registration_options(node) == ("domain", True)
    await expect_problem(
        await node.post(REQUEST_INVITATION, {"address": "ada@example.com"}), 403, "address-not-welcome"
    )
    assert (
        await node.post(REQUEST_INVITATION, {"address": "ada@example.org", "language": "ru"})
    ).status == 202
    command = node.replica.commands[-1]
    assert isinstance(command, AskToRegister)
    # Derive the code that the invitation mail contains.
    code = node.client.app[SERVICES].invitation_secrets.new(command.invitation_id)
    assert (await (await node.get(INVITATIONS, admin)).json())["items"] == [], "it is theirs"
    body = {"login": "ada", "password": PASSWORD, "invitation": code}
    assert (await node.post(REGISTER, body)).status == 201
    token = (await node.tokens("ada"))["access_token"]
    payload = await (await node.get("/api/v1/me/notifications", token)).json()
    assert (payload["address"], payload["confirmed"]) == ("ada@example.org", True)
    assert "cancelled" in payload["kinds"]


async def test_invalid_registration_settings_are_rejected(node: Node) -> None:
    admin = await node.admin()
    for wrong in (
        {"registration": "domain"},
        {"registration": "somebody"},
        {"mail_domains": ["a b"]},
        {"registration": "closed", "backups": None},
    ):
        await expect_problem(await node.patch(SETTINGS, wrong, admin), 422, "invalid-body")
    await expect_problem(
        await node.post(REQUEST_INVITATION, {"address": "ada@example.org"}), 409, "invitation-not-needed"
    )
