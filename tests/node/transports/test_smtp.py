"""Tests of sending one email to a real SMTP server: TLS, authentication, and the delivery result for each outcome."""

import asyncio
import dataclasses
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import pytest

from deskraft.node.config.delivery import Security
from deskraft.node.delivery.transports import Delivered, Rejected, Retry
from deskraft.node.delivery.transports.smtp import MailServer as Client
from scripts.tools.servers.mail_server import PASSWORD, USER, MailServer, authority, mail_server
from tests.node.transports.support.mail import MAIL, send_sample_mail, smtp_client, smtp_settings


async def test_email_arrives_unchanged() -> None:
    async with mail_server() as server:
        assert await send_sample_mail(smtp_settings(server)) == Delivered()
        (mail,) = server.received
    assert (mail.sender, mail.recipient) == ("desk@example.org", "ann@example.com")
    assert mail.data == MAIL


@pytest.mark.parametrize("security", ["starttls", "tls"])
async def test_login_over_tls_succeeds_only_with_correct_password(security: Security, tmp_path: Path) -> None:
    ca = authority(tmp_path)
    contexts: dict[str, Any] = {security: ca.context}
    async with mail_server(auth=True, **contexts) as server:
        given = smtp_settings(server, security, ca.ca_file, user=USER, password=PASSWORD)
        assert await send_sample_mail(given) == Delivered()
        assert (server.encrypted, server.logged_in) == (1, 1)
        wrong = await send_sample_mail(dataclasses.replace(given, password="wrong"))
        assert isinstance(wrong, Retry) and wrong.away and "535" in wrong.why
        assert "wrong" not in wrong.why
        assert len(server.received) == 1


@pytest.mark.parametrize("security", ["starttls", "tls"])
async def test_nothing_is_sent_to_server_with_untrusted_certificate(
    security: Security, tmp_path: Path
) -> None:
    elsewhere, stranger = tmp_path / "a", tmp_path / "b"
    for folder in (elsewhere, stranger):
        folder.mkdir()
    other_name = authority(elsewhere, "mail.example.org")
    unknown = authority(stranger)
    for ca, trusted in ((other_name, other_name.ca_file), (unknown, other_name.ca_file), (unknown, None)):
        contexts: dict[str, Any] = {security: ca.context}
        async with mail_server(**contexts) as server:
            result = await send_sample_mail(smtp_settings(server, security, trusted))
            assert isinstance(result, Retry) and result.away, result
            assert "certificate" in result.why.lower() or "CERTIFICATE" in result.why
            assert server.received == []


async def test_missing_starttls_does_not_fall_back_to_plaintext() -> None:
    async with mail_server() as server:
        result = await send_sample_mail(smtp_settings(server, "starttls"))
        assert isinstance(result, Retry) and result.away and "STARTTLS" in result.why
        assert server.received == []


@pytest.mark.parametrize(
    ("refusals", "expected"),
    [
        ({"RCPT": "550 5.1.1 <{}>: no such user"}, "rejected"),
        ({"RCPT": "450 4.2.0 greylisted"}, "retry"),
        ({"RCPT": "421 4.3.2 closing"}, "away"),
        ({"MAIL": "550 5.7.1 not from here"}, "away"),
        ({"RCPT": "553 5.7.1 <desk@example.org>: Sender address rejected: not owned by user desk"}, "away"),
        ({"RCPT": "450 4.1.8 <desk@example.org>: Sender address rejected: Domain not found"}, "away"),
        ({"RCPT": "550 Sender verify failed"}, "away"),
        ({"RCPT": "550 Administrative prohibition"}, "away"),
        ({"RCPT": "550 sender envelope address desk@example.org is locally blacklisted here."}, "away"),
        ({"RCPT": "550 sender IP address 127.0.0.1 is locally blacklisted here."}, "away"),
        ({"RCPT": "550 rejected because 127.0.0.1 is in a black list at dnsbl.example"}, "away"),
        ({"RCPT": "550 [SPF] 127.0.0.1 is not allowed to send mail from example.org."}, "away"),
        ({"RCPT": "550 No mail from desk@example.org, please"}, "retry"),
        ({"RCPT": "550 5.1.1 Unknown user; write to desk@example.org"}, "rejected"),
        ({"RCPT": "550 Unrouteable address"}, "rejected"),
        ({"MAIL": "451 4.3.0 later"}, "away"),
        ({"DATA": "552 5.3.4 too large"}, "rejected"),
        ({"DATA": "451 4.3.0 later"}, "retry"),
        ({"DATA": "hang up"}, "retry"),
    ],
)
async def test_smtp_error_reply_determines_delivery_result(refusals: dict[str, str], expected: str) -> None:
    async with mail_server() as server:
        server.refusals = refusals
        result = await send_sample_mail(smtp_settings(server))
        if expected == "rejected":
            assert isinstance(result, Rejected)
        else:
            assert isinstance(result, Retry) and result.away == (expected == "away")
        assert result.why.isprintable() and "ann@example.com" not in result.why
        server.refusals = {}
        assert await send_sample_mail(smtp_settings(server)) == Delivered()


async def test_unreachable_smtp_server_is_retried() -> None:
    async with mail_server() as server:
        given = smtp_settings(server)
    result = await send_sample_mail(given)
    assert isinstance(result, Retry) and result.away and "cannot be reached" in result.why


async def test_invalid_recipient_cannot_inject_smtp_commands() -> None:
    async with mail_server() as server:
        client = Client(smtp_settings(server), "desk@example.org")
        for address in (
            "ann@example.com>\r\nRCPT TO:<eve@example.com",
            "ann@example.com\nDATA",
            "",
            "пётр@example.com",
        ):
            result = await client.send(address, MAIL)
            assert isinstance(result, Rejected), address
        assert server.received == []


@asynccontextmanager
async def mute_server() -> AsyncIterator[tuple[MailServer, asyncio.Event]]:
    """Yield a server that accepts connections but never responds, and an event that is set when a client disconnects."""
    ended = asyncio.Event()

    async def listen(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read()
        writer.close()
        ended.set()

    server = await asyncio.start_server(listen, "127.0.0.1", 0)
    kept = MailServer()
    kept.port = server.sockets[0].getsockname()[1]
    async with server:
        yield kept, ended


async def test_silent_smtp_server_counts_as_unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("deskraft.node.delivery.transports.smtp.STEP_SECONDS", 0.1)
    async with mute_server() as (server, ended):
        result = await send_sample_mail(smtp_settings(server))
        assert isinstance(result, Retry) and result.away
        await asyncio.wait_for(ended.wait(), 5)


async def test_cancelled_send_closes_its_connection() -> None:
    async with mute_server() as (server, ended):
        attempt = asyncio.create_task(send_sample_mail(smtp_settings(server)))
        await asyncio.wait([attempt], timeout=0.2)
        assert attempt.cancel()
        with pytest.raises(asyncio.CancelledError):
            await attempt
        await asyncio.wait_for(ended.wait(), 5)


async def test_connection_ends_after_ten_emails() -> None:
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        connections = []
        for _ in range(21):
            assert await client.send("ann@example.com", MAIL) == Delivered()
            connections.append(len(server.sessions))
    assert connections == [1] * 10 + [2] * 10 + [3]


async def test_waiting_emails_share_one_log_in_even_if_some_addresses_are_unknown(tmp_path: Path) -> None:
    ca = authority(tmp_path)
    async with (
        mail_server(auth=True, starttls=ca.context) as server,
        smtp_client(smtp_settings(server, "starttls", ca.ca_file, user=USER, password=PASSWORD)) as client,
    ):
        for number in range(12):
            server.refusals = {} if number % 3 else {"RCPT": "550 5.1.1 no such user"}
            result = await client.send(f"user{number}@example.com", MAIL)
            assert isinstance(result, Delivered if number % 3 else Rejected)
        assert (len(server.sessions), server.logged_in) == (1, 8)


@pytest.mark.parametrize("end", ["hang up", "421 4.7.0 too many messages", "530 5.7.0 log in again"])
async def test_kept_connection_that_the_server_ends_is_replaced_within_the_attempt(
    end: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    accept = MailServer.handle_MAIL

    async def limited(self: MailServer, session: Any, *args: Any) -> str:
        return end if self.received and session is self.sessions[0] else await accept(self, session, *args)

    monkeypatch.setattr(MailServer, "handle_MAIL", limited)
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        assert await client.send("ann@example.com", MAIL) == Delivered()
        if end == "hang up":
            await server.hang_up()
        assert await client.send("bob@example.com", MAIL) == Delivered()
        assert (len(server.sessions), len(server.received)) == (2, 2)


async def test_idle_connection_is_ended_with_quit(monkeypatch: pytest.MonkeyPatch) -> None:
    ended = asyncio.Event()

    async def note(*_: Any) -> str:
        ended.set()
        return "221 Bye"

    monkeypatch.setattr(MailServer, "handle_QUIT", note, raising=False)
    monkeypatch.setattr("deskraft.node.delivery.transports.smtp.IDLE_SECONDS", 0.01)
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        assert await client.send("ann@example.com", MAIL) == Delivered()
        await asyncio.wait_for(ended.wait(), 5)
