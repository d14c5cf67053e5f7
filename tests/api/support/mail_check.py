"""Shared helpers for the tests of mail check."""

import random
from contextlib import asynccontextmanager

from deskraft.api.app import SERVICES
from deskraft.node.delivery.runner import OutboxRunner
from deskraft.node.delivery.transports.mail import MailTransport
from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import SECRET
from tests.node.transports.support.smtp import smtp


@asynccontextmanager
async def with_mail_server(node):
    async with mail_server() as server:
        transports = {"mail": MailTransport("demo", smtp(server), SECRET)}
        node.client.app[SERVICES].outbox = OutboxRunner(node.replica, transports, "demo", random.Random(1))
        yield server
