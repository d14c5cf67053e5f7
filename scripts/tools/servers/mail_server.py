"""An in-process SMTP server (aiosmtpd) with STARTTLS, TLS and AUTH. It records messages and refuses them on demand."""

import asyncio
import ssl
import warnings
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from email import message_from_bytes
from email.message import EmailMessage
from email.policy import default
from pathlib import Path
from typing import Any, cast

import icalendar
import trustme
from aiosmtpd.smtp import SMTP, AuthResult, Envelope, LoginPassword, Session

from deskraft.node.delivery.mail.mime import CachedHeaders

USER, PASSWORD = "desk", "a password of the mail server"


_POLICY = default.clone(header_factory=CachedHeaders())


@dataclass(frozen=True)
class Received:
    """A received email with its SMTP envelope."""

    sender: str
    recipient: str
    data: bytes
    message: EmailMessage

    def body(self, kind: str) -> str:
        """Return the text of the email's "plain" or "html" part."""
        part = self.message.get_body((kind,))
        assert part is not None
        text: str = part.get_content()
        return text.replace("\r\n", "\n")

    @property
    def calendar(self) -> Any:
        """Parse the calendar part with the third-party `icalendar` library, asserting that the inline and attached copies are equal."""
        parts = [
            part.get_payload(decode=True)
            for part in self.message.walk()
            if part.get_content_type() in ("text/calendar", "application/ics")
        ]
        assert len(parts) == 2 and parts[0] == parts[1]
        assert isinstance(parts[0], bytes)
        calendar = icalendar.Calendar.from_ical(parts[0])
        assert not any(component.errors for component in calendar.walk())
        (inline,) = [each for each in self.message.walk() if each.get_content_type() == "text/calendar"]
        assert inline.get_param("method") == calendar["METHOD"]
        return calendar

    @property
    def event(self) -> Any:
        """Return the only `VEVENT` of the calendar part, with the calendar's `METHOD` added to it."""
        calendar = self.calendar
        (event,) = calendar.walk("VEVENT")
        event["METHOD"] = calendar["METHOD"]
        return event

    @property
    def has_event(self) -> bool:
        """Return whether the email has a text/calendar part."""
        return any(part.get_content_type() == "text/calendar" for part in self.message.walk())


def received(sender: str, recipient: str, data: bytes) -> Received:
    """Parse a raw email into a `Received`, asserting that it is well-formed."""
    message = message_from_bytes(data, policy=_POLICY)
    assert isinstance(message, EmailMessage) and not message.defects
    return Received(sender, recipient, data, message)


class MailServer:
    """An aiosmtpd handler that records emails. `refusals` makes it reply to an SMTP command with an error instead of 250."""

    def __init__(self) -> None:
        self.received: list[Received] = []
        self.refusals: dict[str, str] = {}  # SMTP command -> reply, such as {"RCPT": "550 no such user"}
        self.logged_in = 0
        self.encrypted = 0
        self.port = 0
        self.sessions: list[SMTP] = []  # One for each connection, including those that have ended.
        self._news = asyncio.Event()

    # aiosmtpd calls the handle_* methods for the corresponding SMTP commands.

    async def handle_MAIL(
        self, server: SMTP, session: Session, envelope: Envelope, address: str, options: list[str]
    ) -> str:
        if "MAIL" in self.refusals:
            return self.refusals["MAIL"]
        envelope.mail_from = address
        return "250 OK"

    async def handle_RCPT(
        self, server: SMTP, session: Session, envelope: Envelope, address: str, options: list[str]
    ) -> str:
        if "RCPT" in self.refusals:
            return self.refusals["RCPT"].format(address)
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server: SMTP, session: Session, envelope: Envelope) -> str:
        if self.refusals.get("DATA") == "hang up":
            # The cast is safe because this is a TCP connection's transport.
            cast(asyncio.Transport, server.transport).abort()
            return "250 never heard"
        if "DATA" in self.refusals:
            return self.refusals["DATA"]
        assert isinstance(envelope.content, bytes) and envelope.mail_from is not None
        for recipient in envelope.rcpt_tos:
            self.received.append(received(envelope.mail_from, recipient, envelope.content))
        self.logged_in += bool(session.authenticated)
        assert server.transport is not None
        self.encrypted += server.transport.get_extra_info("sslcontext") is not None
        self._news.set()
        return "250 OK"

    async def hang_up(self) -> None:
        """End all connections, and let their clients notice that."""
        for session in self.sessions:
            if session.transport is not None:
                cast(asyncio.Transport, session.transport).abort()
        await asyncio.sleep(0.005)

    async def until(self, found: Callable[[Received], bool], seconds: float = 20.0) -> Received:
        """Wait for the first email that satisfies `found`, and return it. Raise AssertionError after `seconds`."""
        try:
            async with asyncio.timeout(seconds):
                while True:
                    for each in self.received:
                        if found(each):
                            return each
                    self._news.clear()
                    await self._news.wait()
        except TimeoutError:
            subjects = [(each.recipient, each.message["Subject"]) for each in self.received]
            raise AssertionError(f"no such mail came; these did: {subjects}") from None


def _log_in(server: SMTP, session: Session, envelope: Envelope, mechanism: str, data: Any) -> AuthResult:
    good = isinstance(data, LoginPassword) and (data.login, data.password) == (
        USER.encode(),
        PASSWORD.encode(),
    )
    return AuthResult(success=good, handled=good)  # With handled=False, aiosmtpd sends the 535 reply itself.


@dataclass(frozen=True)
class Authority:
    """A test certificate authority's PEM file, and a server TLS context with a certificate that it signed."""

    ca_file: Path
    context: ssl.SSLContext


def authority(folder: Path, name: str = "127.0.0.1") -> Authority:
    """Create a certificate authority in `folder`, and issue a server certificate for `name`."""
    ca = trustme.CA()
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    ca.issue_cert(name).configure_cert(context)
    path = folder / "mail-ca.pem"
    ca.cert_pem.write_to_path(str(path))
    return Authority(path, context)


@asynccontextmanager
async def mail_server(
    *, starttls: ssl.SSLContext | None = None, tls: ssl.SSLContext | None = None, auth: bool = False
) -> AsyncIterator[MailServer]:
    """Run an SMTP server on a free loopback port for the duration of the block."""
    kept = MailServer()

    def protocol() -> SMTP:
        with warnings.catch_warnings():
            # aiosmtpd recognizes only STARTTLS, so it wrongly warns about unencrypted AUTH on implicit TLS connections.
            warnings.simplefilter("ignore", UserWarning)
            session = SMTP(
                kept,
                hostname="mail.test",
                tls_context=starttls,
                require_starttls=starttls is not None,
                authenticator=_log_in if auth else None,
                auth_required=auth,
                auth_require_tls=starttls is not None,
                enable_SMTPUTF8=False,
            )
        kept.sessions.append(session)
        return session

    server = await asyncio.get_running_loop().create_server(protocol, "127.0.0.1", 0, ssl=tls)
    kept.port = server.sockets[0].getsockname()[1]
    try:
        yield kept
    finally:
        server.close()
        await kept.hang_up()
        await server.wait_closed()
