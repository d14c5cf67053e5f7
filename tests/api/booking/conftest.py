"""The offices in which the tests of booking run: with passes, with a usual desk, with rooms, and with a mail server."""

import pytest

from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.transports import Delivery
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.booking.rooms.model import InvitationDue
from scripts.tools.model.passes import violations
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import SECRET, Node
from tests.api.support.passes import PassOffice
from tests.api.support.rooms import PAGE_URL, RoomOffice, fire_timers
from tests.api.support.team import Team
from tests.node.transports.support.mail import SINK


@pytest.fixture
async def office(node: Node):
    """Yield a space that requires passes. Afterwards, the ledger must add up and the state must survive a snapshot."""
    office = PassOffice(node)
    await office.open()
    yield office
    assert differences(node.replica.state) == []
    assert violations(node.replica.state) == []


@pytest.fixture
async def week_office(node: Node) -> PassOffice:
    """Alice and Bob share a group. Alice has booked A2 for tomorrow, 09:00-18:00, which makes it her usual desk."""
    office = PassOffice(node)
    await office.open()
    await office.set(policy={"passes_required": False})
    await office.book(1, 9, "A2", slots=9)
    return office


@pytest.fixture
async def room_office(node):
    yield await RoomOffice().open(node)
    assert differences(node.replica.state) == []


@pytest.fixture
async def mails(room_office):
    """Yield a function that delivers the invitations created since its last call and returns them by recipient."""
    replica, seen = room_office.node.replica, [(0, 0)]
    async with mail_server() as server:
        smtp = Smtp("127.0.0.1", server.port, "none", "desk@example.org", page_url=PAGE_URL)
        transport = MailTransport("demo", smtp, SECRET)

        async def deliver():
            await fire_timers(room_office)
            state, before = replica.state, len(server.received)
            for index, position, event in state.feed.after(seen[-1], 10_000):
                seen.append(place := (index, position))
                if isinstance(event, InvitationDue) and transport.wants(SINK, place, event, state):
                    await transport.deliver(Delivery(SINK, place, event, {}, 1, replica.now_ms(), state))
            return {each.recipient: each for each in server.received[before:]}

        yield deliver


@pytest.fixture
async def team(node):
    async with mail_server() as server:
        yield await Team().open(node, server)
    assert differences(node.replica.state) == []
