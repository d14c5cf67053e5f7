"""Sends mail to a test SMTP server: single messages, or all that a `World`'s events cause."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from email.headerregistry import Address
from pathlib import Path

from deskraft.node.config.delivery import Security, Smtp
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.brand import Brand
from deskraft.node.delivery.mail.address_confirmation import AddressCodes
from deskraft.node.delivery.mail.mime import Sender
from deskraft.node.delivery.transports import Delivery, Result
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.node.delivery.transports.smtp import MailServer as Client
from deskraft.statemachine.delivery.notifications.model import (
    ConfirmAddress,
    Language,
    MailKind,
    SetNotifications,
)
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.protocol import Command
from scripts.tools.model.builders import World
from scripts.tools.servers.mail_server import MailServer, Received

BRAND = Brand("Kanal Hub")
SENDER = Sender(Address("Дески, Инк.", "desk", "example.org"), "demo", BRAND)
MAIL = b"From: desk@example.org\r\nTo: ann@example.com\r\nSubject: x\r\n\r\n.leading dot\r\n"
SECRET = Keyring(["a secret of the tests that is long enough to be one"])
SINK = Sink("mail", "mail", "active", None, (0, 0), 0, 0, "1.0")
ALL: tuple[MailKind, ...] = ("confirmed", "moved", "cancelled", "released", "affected", "promoted")


def smtp_settings(
    server: MailServer, security: Security = "none", ca_file: Path | None = None, **others: str
) -> Smtp:
    return Smtp("127.0.0.1", server.port, security, "desk@example.org", ca_file=str(ca_file or ""), **others)


@asynccontextmanager
async def smtp_client(given: Smtp) -> AsyncIterator[Client]:
    client = Client(given, "desk@example.org")
    try:
        yield client
    finally:
        await client.close()


async def send_sample_mail(given: Smtp) -> Result:
    async with smtp_client(given) as client:
        return await client.send("ann@example.com", MAIL)


@dataclass
class Post:
    """A `World` whose events are delivered in order through a `MailTransport` to a test mail server."""

    world: World
    transport: MailTransport
    server: MailServer
    results: list[Result] = field(default_factory=list)

    async def do(self, command: Command, user: str = "ann") -> list[Received]:
        """Execute the command as `user`, and return the emails that it caused."""
        assert self.world.do(command, scope=user, session=f"s-{user}").ok
        return await self.carry()

    async def carry(self) -> list[Received]:
        """Deliver the events of the last applied entry, and return the emails received."""
        before = len(self.server.received)
        state = self.world.state
        self.results = []
        for position, event in self.world.applied.events:
            place = (state.index, position)
            if self.transport.wants(SINK, place, event, state):
                delivery = Delivery(SINK, place, event, {}, 1, self.world.now_ms, state)
                self.results.append(await self.transport.deliver(delivery))
        return self.server.received[before:]

    async def listens(self, user: str, language: Language = "en", kinds: tuple[MailKind, ...] = ALL) -> None:
        """Set and confirm an email address for `user`, and check that the confirmation code is the only email sent."""
        address = f"{user}@example.com"
        (mail,) = await self.do(SetNotifications(address, language, kinds, 0), user)
        assert (mail.recipient, mail.has_event) == (address, False)
        assert AddressCodes(SECRET).code(user, address) in mail.message["Subject"]
        assert await self.do(ConfirmAddress(address), user) == []
