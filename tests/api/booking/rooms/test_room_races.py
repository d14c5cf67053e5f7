"""Tests for the room race workload and its checker, against an in-memory node with and without injected bugs."""

from datetime import date

import pytest

from deskraft import AsyncClient
from deskraft.statemachine.booking.rooms import limits, rules
from scripts.tools.chaos.rooms import find_violations, race, set_up
from tests.api.conftest import PASSWORD


@pytest.mark.parametrize(
    ("defect", "expected"),
    [(None, None), ((limits, "check_gap"), "within its gap"), ((rules, "invite"), "wrong attendees")],
)
async def test_checker_of_concurrent_room_bookings_detects_injected_bugs(node, monkeypatch, defect, expected):
    if defect is not None:
        monkeypatch.setattr(*defect, lambda *_: None)
    servers, acknowledged = [str(node.client.make_url(""))], {}
    await node.user()
    async with AsyncClient(servers, token=await node.admin()) as admin, AsyncClient(servers) as client:
        await set_up(admin)
        await client.login("alice", PASSWORD)
        await race(client, [date(2026, 12, 1), date(2026, 12, 2)], 0, acknowledged)
        bookings = [each async for each in client.history()]
    found = find_violations(bookings, acknowledged)
    assert [expected in each for each in found] == ([True, True] if expected else [])
    assert any("is lost" in each for each in find_violations(bookings[1:], acknowledged))
