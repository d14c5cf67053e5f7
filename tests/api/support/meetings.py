"""Shared fixtures and helpers for the tests of meetings."""

import pytest

from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.transports import Delivery
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.booking.rooms.model import InvitationDue
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import SECRET
from tests.api.support.rooms import Office
from tests.node.transports.support.mail import SINK

VERA = {"name": "Vera", "email": "vera@example.org"}
PAGE = "https://desks.example.org"


@pytest.fixture
async def office(node):
    yield await Office().open(node)
    assert differences(node.replica.state) == []


@pytest.fixture
async def mails(office):
    """Yield a function that delivers the invitations created since its last call and returns them by recipient."""
    replica, seen = office.node.replica, [(0, 0)]
    async with mail_server() as server:
        smtp = Smtp("127.0.0.1", server.port, "none", "desk@example.org", page_url=PAGE)
        transport = MailTransport("demo", smtp, SECRET)

        async def deliver():
            await tick(office)
            state, before = replica.state, len(server.received)
            for index, position, event in state.feed.after(seen[-1], 10_000):
                seen.append(place := (index, position))
                if isinstance(event, InvitationDue) and transport.wants(SINK, place, event, state):
                    await transport.deliver(Delivery(SINK, place, event, {}, 1, replica.now_ms(), state))
            return {each.recipient: each for each in server.received[before:]}

        yield deliver


async def tick(office):
    """Commit an arbitrary log entry, which fires the timers that are due."""
    await office.node.register(f"user{office.node.replica.applied_index}")


async def meeting(office, *where, **more):
    attendees = [{"user_id": office.bob_id}, VERA]
    return await office.book(*where, **{"subject": "Budget", "note": "tea", "attendees": attendees} | more)
