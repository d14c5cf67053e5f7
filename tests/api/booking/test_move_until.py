"""A move with `end_time` ends the booking at that local time."""

import pytest

from deskraft import AsyncClient
from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS
from tests.api.support.responses import expect_ok

BERLIN = {"space_id": "berlin", "seat_id": "D1"}


@pytest.mark.parametrize(
    ("place", "change", "ends_at"),
    [
        ({}, {"end_time": "16:00", "slots": None}, "2026-12-01T16:00:00+03:00"),
        ({"slots": 4}, {"end_time": "11:00"}, "2026-12-01T11:00:00+03:00"),
        ({}, {"end_time": "11:00", "seat_id": "A2"}, "2026-12-01T11:00:00+03:00"),
        ({}, {"end_time": "16:00", "date": "2026-12-02", "time": "12:00"}, "2026-12-02T16:00:00+03:00"),
        (BERLIN, {"end_time": "24:00", "starts_at": "2026-12-02T23:00:00Z"}, "2026-12-04T00:00:00+01:00"),
        (BERLIN | {"starts_at": "2027-03-28T00:00:00Z"}, {"end_time": "05:00"}, "2027-03-28T05:00:00+02:00"),
    ],
)
async def test_booking_ends_at_the_local_time_on_the_date_of_its_start(node, place, change, ends_at):
    alice = await node.user()
    path = f"{BOOKINGS}/{(await create_booking(node, alice, **place))['id']}/move"
    assert (await expect_ok(await node.post(path, change, alice)))["ends_at"] == ends_at


@pytest.mark.parametrize(
    ("change", "code"),
    [
        ({"end_time": "16:00", "slots": 1}, "invalid-body"),
        ({"end_time": "10:00"}, "invalid-body"),
        ({"end_time": "soon"}, "invalid-body"),
        ({"end_time": "16:30"}, "off-grid"),
    ],
)
async def test_impossible_end_is_refused_without_naming_an_unsent_field(node, change, code):
    alice = await node.user()
    path = f"{BOOKINGS}/{(await create_booking(node, alice))['id']}/move"
    (error,) = (await expect_problem(await node.post(path, change, alice), 422, code))["errors"]
    assert error["pointer"] == "/end_time"
    assert "`time`" not in error["detail"]


async def test_repetition_gets_the_first_answer_after_the_booking_has_moved_past_that_end(node):
    booking_id = (await create_booking(node, await node.user()))["id"]
    async with AsyncClient(str(node.client.make_url(""))) as client:
        await client.login("alice", PASSWORD)
        first = await client.move(booking_id, end_time="12:00", key="stay")
        later = await client.move(booking_id, date="2026-12-01", clock="15:00")
        assert await client.move(booking_id, end_time="12:00", key="stay") == first
        assert first.ends_at.hour == 12
        assert [booking async for booking in client.agenda()] == [later]
