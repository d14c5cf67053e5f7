"""Tests for the admin's "send test mail" route, against a real SMTP server."""

import pytest

from deskraft.client._async_client import Client
from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.delivery import with_mail_server

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])

PATH, BODY = "/api/v1/admin/test-mail", {"address": "ada@example.org"}


async def test_sending_test_email_returns_smtp_server_reply(node):
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
    async with Client(str(node.client.make_url("")), attempt_seconds=30) as client:
        await client.login("alice", PASSWORD)
        async with with_mail_server(node) as server:
            sent = await client.send_test_mail("ada@example.org", "ru")
            assert sent.accepted and sent.answer.startswith("250 ")
            server.refusals = {"DATA": "550 5.4.5 Daily user sending limit exceeded."}
            refused = await client.send_test_mail("ada@example.org")
            assert not refused.accepted and server.refusals["DATA"] in refused.answer
    (mail,) = server.received
    assert (mail.recipient, mail.message["Subject"]) == ("ada@example.org", "Тестовое письмо: Коворкинг")


async def test_sending_test_email_requires_admin_role_configured_smtp_and_valid_address(node):
    admin = await node.admin()
    await expect_problem(await node.post(PATH, BODY, admin), 409, "no-mail")
    async with with_mail_server(node) as server:
        await expect_problem(await node.post(PATH, BODY, await node.user()), 403, "forbidden")
        await expect_problem(await node.post(PATH, {"address": "ada"}, admin), 422, "invalid-body")
    assert not server.received
