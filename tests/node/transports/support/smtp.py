"""Shared helpers for the tests of smtp."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from deskraft.node.config.delivery import Security, Smtp
from deskraft.node.delivery.transports import Result
from deskraft.node.delivery.transports.smtp import MailServer as Client
from scripts.tools.servers.mail_server import MailServer

MAIL = b"From: desk@example.org\r\nTo: ann@example.com\r\nSubject: x\r\n\r\n.leading dot\r\n"


def smtp(server: MailServer, security: Security = "none", ca_file: Path | None = None, **others: str) -> Smtp:
    return Smtp("127.0.0.1", server.port, security, "desk@example.org", ca_file=str(ca_file or ""), **others)


@asynccontextmanager
async def client_of(given: Smtp) -> AsyncIterator[Client]:
    client = Client(given, "desk@example.org")
    try:
        yield client
    finally:
        await client.close()


async def sent(given: Smtp) -> Result:
    async with client_of(given) as client:
        return await client.send("ann@example.com", MAIL)
