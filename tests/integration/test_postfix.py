"""Tests of email delivery to a real Postfix, which reports most refusals only at `RCPT`."""

import asyncio
from pathlib import Path

import pytest

from deskraft.client._async_client import Client
from deskraft.client.doctor import examine, findings
from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.transports import Delivered, Rejected, Retry
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, running_cluster
from scripts.tools.servers.postfix import WAIT_SECONDS, Postfix, running_postfix
from tests.node.transports.support.mail import MAIL, smtp_client

SENDER = "desk@example.org"
REFUSE_SENDER = "smtpd_sender_restrictions = reject"


def settings_for(server: Postfix) -> Smtp:
    return Smtp("127.0.0.1", server.port, "none", SENDER)


@pytest.mark.parametrize(
    "setting",
    [
        "smtpd_client_restrictions = reject",
        "smtpd_helo_restrictions = reject",
        "smtpd_reject_unlisted_sender = yes",
    ],
)
async def test_refusal_of_the_sender_or_client_makes_all_emails_wait(setting: str) -> None:
    async with running_postfix(setting) as server, smtp_client(settings_for(server)) as client:
        result = await client.send("user@example.org", MAIL)
    assert isinstance(result, Retry) and result.away
    assert "refuses the sender" in result.why


async def test_refusal_of_one_recipient_holds_up_no_other_email() -> None:
    protected_list = (
        "smtpd_restriction_classes = insiders\n"
        "insiders = check_sender_access static:reject\n"
        "smtpd_recipient_restrictions = check_recipient_access inline:{all@example.org=insiders}"
    )
    async with running_postfix(protected_list) as server, smtp_client(settings_for(server)) as client:
        assert isinstance(await client.send("gone@example.org", MAIL), Rejected)
        for address, reply in (
            ("all@example.org", "Sender address rejected"),
            ("guest@elsewhere.invalid", "Relay access denied"),
        ):
            result = await client.send(address, MAIL)
            assert isinstance(result, Retry) and not result.away
            assert reply in result.why
        assert await client.send("user@example.org", MAIL) == Delivered()
        assert await server.recipients(1) == ["user@example.org"]


async def test_limit_for_every_recipient_makes_all_emails_wait() -> None:
    setting = "smtpd_recipient_restrictions = check_recipient_access static:{450 4.7.1 Rate limit reached}"
    async with running_postfix(setting) as server, smtp_client(settings_for(server)) as client:
        result = await client.send("user@example.org", MAIL)
    assert isinstance(result, Retry) and result.away
    assert "Recipient address rejected: Rate limit reached" in result.why


async def test_limits_of_three_recipients_hold_up_no_other_email() -> None:
    limited = [f"user{number}@example.org" for number in (1, 2, 3)]
    table = ", ".join(f"{{{address} = 450 4.7.1 Rate limit reached}}" for address in limited)
    setting = f"smtpd_recipient_restrictions = check_recipient_access inline:{{{table}}}"
    async with running_postfix(setting) as server, smtp_client(settings_for(server)) as client:
        for address in limited * 2:
            result = await client.send(address, MAIL)
            assert isinstance(result, Retry) and not result.away
            assert "Rate limit reached" in result.why
        assert await client.send("user@example.org", MAIL) == Delivered()
        assert await server.recipients(1) == ["user@example.org"]


async def wait_for_mail_fault(admin: Client, text: str) -> None:
    """Wait until the doctor's only finding about mail is a fault with this text."""
    async with asyncio.timeout(WAIT_SECONDS):
        while True:
            problems = [finding for finding in findings(await examine(admin)) if finding.about == "mail"]
            if len(problems) == 1 and problems[0].level == "fault" and text in problems[0].found:
                return
            await asyncio.sleep(0.5)


async def test_invitations_wait_while_the_sender_is_refused_and_the_doctor_says_so(tmp_path: Path) -> None:
    addresses = [f"user{number:02}@example.org" for number in range(40)]
    rows = [f"{address.partition('@')[0]},{address}" for address in ("gone@example.org", *addresses)]
    async with running_postfix(REFUSE_SENDER) as server:
        smtp = {"host": "127.0.0.1", "port": server.port, "security": "none", "from": SENDER}
        async with running_cluster(tmp_path, extra={"smtp": smtp}) as cluster, Client(cluster.urls) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await admin.import_table("people", "\n".join(["login,email", *rows]))
            await admin.people.invite_people()
            await wait_for_mail_fault(admin, "Sender address rejected")
            server.configure("")
            await server.control("reload")
            assert await server.recipients(len(addresses)) == addresses
            await wait_for_mail_fault(admin, "given up: 1,")
