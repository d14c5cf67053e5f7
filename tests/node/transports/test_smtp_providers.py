"""Tests of SMTP delivery against local servers that imitate commercial mail providers."""

import asyncio
import base64
import contextlib
import random
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from aiosmtpd.smtp import AuthResult

from deskraft.node.config.delivery import OutboxConfig, SmtpOAuth, take_outbox, with_passwords
from deskraft.node.config.keyring import Keyring
from deskraft.node.config.yaml_source import ConfigValueError, Section
from deskraft.node.delivery import runner
from deskraft.node.delivery.transports import Delivered, Delivery, Rejected, Result, Retry
from deskraft.node.delivery.transports import smtp as smtp_module
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.node.delivery.transports.smtp import MailServer as Client
from scripts.tools.members.outbox_world import book, only_bookings, with_hooks
from scripts.tools.servers.mail_server import PASSWORD, USER, MailServer, authority, mail_server
from tests.node.support.fakes import FakeOutboxHost
from tests.node.transports.support.mail import MAIL, send_sample_mail, smtp_client, smtp_settings


def is_away(result: Result) -> bool:
    return isinstance(result, Retry) and result.away


@pytest.mark.parametrize("step", ["RCPT", "DATA"])
@pytest.mark.parametrize(
    "reply",
    [
        "554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException",
        "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException",
        "550 5.2.251 Sender throttled due to continuous mailbox full errors.",
        "430 4.2.0 STOREDRV; mailbox logon failure",
        "550 5.7.60 SMTP; Client does not have permissions to send as this sender",
        "432 4.3.2 Concurrent connections limit exceeded.",
        "550 5.4.5 Daily user sending limit exceeded.",
    ],
)
async def test_provider_sending_limit_pauses_all_mail(step: str, reply: str) -> None:
    async with mail_server() as server:
        server.refusals = {step: reply}
        result = await send_sample_mail(smtp_settings(server))
    assert is_away(result) and reply in result.why


@pytest.mark.parametrize(
    "refusals",
    [
        {"RCPT": "550 no such user"},
        {"RCPT": "552 5.2.2 mailbox full"},
        {"RCPT": "550 5.2.2 The recipient is over quota"},
        {"DATA": "552 5.3.4 too large"},
        {"DATA": "554 5.2.0 STOREDRV.Submission.Exception:InvalidRecipientsException"},
    ],
)
async def test_consecutive_per_message_rejections_do_not_pause_other_mail(refusals: dict[str, str]) -> None:
    async with mail_server() as server:
        server.refusals, client = refusals, Client(smtp_settings(server), "desk@example.org")
        for n in range(4):
            assert isinstance(await client.send(f"u{n}@example.com", MAIL), Rejected)


@pytest.mark.parametrize(
    "refusals",
    [{"DATA": "554 5.7.1 Message rejected under suspicion of SPAM"}, {"RCPT": "550 Hourly quota exceeded"}],
)
async def test_consecutive_unrecognised_smtp_errors_are_treated_as_provider_rate_limit(
    refusals, monkeypatch
) -> None:
    async with mail_server() as server:
        server.refusals = refusals
        client = Client(smtp_settings(server), "desk@example.org")
        results = [await client.send(f"u{n}@example.com", MAIL) for n in (1, 1, 2, 3, 3)]
        assert all(isinstance(each, Retry) for each in results)
        assert [is_away(each) for each in results] == [False, False, False, True, True]
        monkeypatch.setattr(smtp_module, "SUSPECTED_LIMIT_SECONDS", 0)
        assert await client.send("u3@example.com", MAIL) == Retry(results[-1].why, away=True, counts=True)
        server.refusals = {}
        assert await client.send("u4@example.com", MAIL) == Delivered()
        server.refusals = refusals
        assert isinstance(await client.send("u3@example.com", MAIL), Rejected)


@pytest.mark.parametrize("step", ["RCPT", "DATA"])
@pytest.mark.parametrize(
    "reply",
    [
        "451 Ratelimit exceeded for mailbox desk@example.org. Try again later.",
        '451 4.7.1 Ratelimit "mailcow" exceeded',
        "454 Throttling failure: Maximum sending rate exceeded",
        "454 Throttling failure: Daily message quota exceeded",
        "452 4.5.3 Daily message limit exceeded",
        "450 4.7.1 Too many messages, slow down",
    ],
)
async def test_temporary_limit_for_several_recipients_pauses_all_mail(
    step: str, reply: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        server.refusals = {step: reply}
        results = [await client.send(f"u{n}@example.com", MAIL) for n in (1, 1, 1, 2, 3, 1)]
        assert [is_away(result) for result in results] == [False, False, False, False, True, True]
        assert all(reply in result.why and not result.counts for result in results)
        monkeypatch.setattr(smtp_module, "SUSPECTED_LIMIT_SECONDS", 0)
        assert await client.send("u3@example.com", MAIL) == Retry(results[-1].why, away=True, counts=True)
        server.refusals = {}
        assert await client.send("u4@example.com", MAIL) == Delivered()
        # The accepted email ends the suspicion, and a second refusal makes no dead letter.
        server.refusals = {step: reply}
        assert await client.send("u3@example.com", MAIL) == Retry(results[-1].why)


@pytest.mark.parametrize(
    "refusals",
    [
        {"RCPT": "450 4.2.0 <{}>: Recipient address rejected: Greylisted"},
        {"RCPT": "451 Greylisted for a limited time"},
        {"RCPT": "450 4.7.1 <{}>: Recipient address rejected: Greylisted for a limited time"},
        {"RCPT": "452 4.2.2 <{}>: Recipient address rejected: Quota exceeded"},
        {"RCPT": "450 4.7.1 <{}>: Recipient address rejected: The user is receiving mail at too high a rate"},
        {"DATA": "451 4.7.1 Try again later"},
        {"RCPT": "450 4.2.1 The user you are trying to contact is receiving mail at a rate that is too high"},
        {"DATA": "451 4.7.1 The recipient has exceeded the message rate limit"},
        {"RCPT": "451 Ratelimit exceeded for mailbox {}. Try again later."},
        {"DATA": '451 4.7.1 Ratelimit "to" exceeded'},
        {"RCPT": "452 4.2.2 Storage limit exceeded"},
        {"RCPT": "452 Mailbox size limit exceeded"},
        {"RCPT": "452 User is over quota"},
    ],
)
async def test_greylisting_and_recipient_limits_do_not_pause_other_mail(refusals: dict[str, str]) -> None:
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        server.refusals = refusals
        for n in range(5):
            result = await client.send(f"u{n}@example.com", MAIL)
            assert isinstance(result, Retry) and not result.away


POLICY_LIMITS = [
    "450 4.7.1 <{}>: Recipient address rejected: Rate limit reach, retry later",
    "450 4.2.1 <{}>: Recipient address rejected: You are sending too many emails too fast.",
    "450 4.7.1 <{}>: Recipient address rejected: Rate limit of desk@example.org exceeded",
    "554 5.7.1 <{}>: Recipient address rejected: Quota exceeded (number of mails in total)",
]
MAILU_LIMIT = "450 4.2.1 <desk@example.org>: SASL login name rejected: You are sending too many emails."


def refuse_addresses(monkeypatch: pytest.MonkeyPatch, replies: dict[str, str]) -> list[str]:
    """Make the test server refuse these addresses. Return a list that collects each address of `RCPT`."""
    accept, tried = MailServer.handle_RCPT, []

    async def handle(self: MailServer, server: Any, session: Any, envelope: Any, address: str, options: Any):
        tried.append(address)
        if address in replies:
            return replies[address].format(address)
        return await accept(self, server, session, envelope, address, options)

    monkeypatch.setattr(MailServer, "handle_RCPT", handle)
    return tried


@pytest.mark.parametrize("reply", [*POLICY_LIMITS, MAILU_LIMIT])
async def test_postfix_limit_on_the_sender_pauses_all_mail(reply: str) -> None:
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        server.refusals = {"RCPT": reply}
        for _ in range(2):
            result = await client.send("ann@example.com", MAIL)
            assert is_away(result) and not result.counts
            assert reply.format("(address)") in result.why
        server.refusals = {}
        assert await client.send("ann@example.com", MAIL) == Delivered()
    assert [mail.recipient for mail in server.received] == ["ann@example.com"]


@pytest.mark.parametrize("reply", POLICY_LIMITS)
async def test_postfix_limits_of_single_recipients_pause_nothing(
    reply: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    limited = [f"u{n}@example.com" for n in range(4)]
    tried = refuse_addresses(monkeypatch, dict.fromkeys(limited, reply))
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        for address in limited * 3:
            result = await client.send(address, MAIL)
            assert isinstance(result, Retry) and not result.away
        assert await client.send("ann@example.com", MAIL) == Delivered()
    assert tried.count("desk@example.org") == len(limited), "retries must not use up that address's limit"
    assert [mail.recipient for mail in server.received] == ["ann@example.com"]


async def test_postfix_limit_of_the_senders_mailbox_as_recipient_pauses_mail_only_briefly(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    refuse_addresses(monkeypatch, dict.fromkeys(["ann@example.com", "desk@example.org"], POLICY_LIMITS[0]))
    monkeypatch.setattr(smtp_module, "SUSPECTED_LIMIT_SECONDS", 0)
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        assert not is_away(await client.send("desk@example.org", MAIL))
        result = await client.send("ann@example.com", MAIL)
        assert is_away(result) and result.counts


@pytest.mark.parametrize(("reply", "pauses"), [(POLICY_LIMITS[0], False), (POLICY_LIMITS[-1], True)])
async def test_postfix_limit_is_classified_by_its_reply_if_the_sender_has_no_mailbox(
    reply: str, pauses: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    limited = [f"u{n}@example.com" for n in range(3)]
    unknown = {"desk@example.org": "550 5.1.1 <{}>: Recipient address rejected: User unknown"}
    refuse_addresses(monkeypatch, dict.fromkeys(limited, reply) | unknown)
    async with mail_server() as server, smtp_client(smtp_settings(server)) as client:
        assert [is_away(await client.send(address, MAIL)) for address in limited] == [False, False, pauses]


async def test_delivery_works_if_server_resets_login_on_ehlo(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def purge(_: Any, server: Any, session: Any, envelope: Any, name: str, lines: Any) -> Any:
        session.host_name, session.authenticated = name, False
        return lines

    monkeypatch.setattr(MailServer, "handle_EHLO", purge, raising=False)
    ca = authority(tmp_path)
    async with mail_server(auth=True, starttls=ca.context) as server:
        assert (
            await send_sample_mail(
                smtp_settings(server, "starttls", ca.ca_file, user=USER, password=PASSWORD)
            )
            == Delivered()
        )


async def test_slow_server_gets_each_mail_once_over_three_connections(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    accept, waiting, most, full = MailServer.handle_DATA, 0, 0, asyncio.Event()

    async def slowly(self: MailServer, server: Any, session: Any, envelope: Any) -> str:
        nonlocal waiting, most
        waiting += 1
        most = max(most, waiting)
        if len(self.received) >= 3:  # After three deliveries, the scheduler has raised its concurrency.
            if waiting >= 3:
                full.set()
            await full.wait()
        await asyncio.sleep(0.1)
        waiting -= 1
        return await accept(self, server, session, envelope)

    class Transport(MailTransport):
        wants = staticmethod(only_bookings)

        async def deliver(self, delivery: Delivery) -> Result:
            return await self._server.send(f"u{delivery.event_id}@example.com", MAIL)

    monkeypatch.setattr(MailServer, "handle_DATA", slowly)
    monkeypatch.setattr(runner, "DELIVERY_SECONDS", 0.001)
    monkeypatch.setattr(runner, "POLL_SECONDS", 0.01)
    world = with_hooks("hook")
    places = [book(world) for _ in range(12)]
    async with mail_server() as server:
        transport = Transport(
            "demo", smtp_settings(server), Keyring(["a line of the secret file, long enough"])
        )
        outbox = runner.OutboxRunner(FakeOutboxHost(world), {"webhook": transport}, "demo", random.Random(1))
        task = asyncio.create_task(outbox.run())
        try:
            await server.until(lambda _: len(server.received) >= len(places))
        finally:
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task
    assert len({each.recipient for each in server.received}) == len(places) and most == 3


async def test_reply_to_smtp_data_has_its_own_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    async def never(_: Any, server: Any, session: Any, envelope: Any) -> None:
        await asyncio.Event().wait()

    assert smtp_module.ATTEMPT_SECONDS > smtp_module.DATA_SECONDS >= 600
    monkeypatch.setattr(MailServer, "handle_DATA", never)
    monkeypatch.setattr(smtp_module, "DATA_SECONDS", 0.05)
    monkeypatch.setattr(smtp_module, "STEP_SECONDS", 3600)
    async with mail_server() as server, asyncio.timeout(20):
        assert isinstance(await send_sample_mail(smtp_settings(server)), Retry)


async def test_xoauth2_token_is_cached_and_renewed_after_revocation(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    issued: list[str] = []
    revoked: set[str] = set()

    async def token(request: web.Request) -> web.Response:
        form = dict(await request.post())
        secret = form.pop("client_secret")
        assert form == {"grant_type": "client_credentials", "client_id": "app", "scope": "mail"}
        if secret != "s3cret":
            error = {"error": "invalid_client", "error_description": f"AADSTS7000215: {secret} is invalid"}
            return web.json_response(error, status=401)
        issued.append(f"token-{len(issued)}")
        return web.json_response({"token_type": "Bearer", "expires_in": 3599, "access_token": issued[-1]})

    async def xoauth2(_: Any, server: Any, arguments: list[str]) -> AuthResult:
        valid = [f"user={USER}\x01auth=Bearer {each}\x01\x01" for each in issued if each not in revoked]
        return AuthResult(success=base64.b64decode(arguments[1]).decode() in valid, handled=False)

    monkeypatch.setattr(MailServer, "auth_XOAUTH2", xoauth2, raising=False)
    ca, app = authority(tmp_path), web.Application()
    app.router.add_post("/token", token)
    provider = TestServer(app)
    await provider.start_server(ssl=ca.context)
    async with provider, mail_server(auth=True, starttls=ca.context) as server:
        oauth = SmtpOAuth(str(provider.make_url("/token")), "app", "mail")
        given = replace(
            smtp_settings(server, "starttls", ca.ca_file, user=USER, password="s3cret"), oauth=oauth
        )
        client = Client(given, "desk@example.org")
        for _ in range(2):
            assert await client.send("ann@example.com", MAIL) == Delivered()
            await client.close()
        assert (len(issued), server.logged_in) == (1, 2)
        revoked.update(issued)
        assert is_away(await client.send("ann@example.com", MAIL))
        assert await client.send("ann@example.com", MAIL) == Delivered()
        wrong = await send_sample_mail(replace(given, password="expired-one"))
        assert is_away(wrong) and "401 invalid_client AADSTS7000215" in wrong.why
        assert "expired-one" not in wrong.why


def test_smtp_oauth_settings_are_validated(tmp_path: Path) -> None:
    oauth = {"token_url": "https://a.test/t", "client_id": "app", "scope": "mail"}

    def read(**changes: object) -> OutboxConfig:
        given = {"host": "a.test", "from": "d@example.org", "oauth": oauth} | changes
        return take_outbox(Section("", {"smtp": given}), tmp_path)

    log_in = {"user": "d", "password_env": "S"}
    ready = with_passwords(read(**log_in, connections=1), {"S": "s3cret"})
    assert (ready.smtp.password, ready.smtp.connections) == ("s3cret", 1)
    assert "s3cret" not in repr(ready)
    with pytest.raises(ConfigValueError, match="oauth needs user"):
        read()
    for wrong in (
        {"security": "none"},
        {"connections": 0},
        {"oauth": oauth | {"token_url": "http://a.test/t"}},
    ):
        with pytest.raises(ConfigValueError):
            read(**log_in, **wrong)
