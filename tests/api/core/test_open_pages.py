"""Tests that the reads of an open page cost what they return, whatever the size of the office."""

import pytest

from deskraft.api.app import SERVICES
from deskraft.api.booking import who_is_in
from deskraft.api.core.transport.content import MAX_KEPT_BYTES, ResponseCache
from deskraft.api.spaces.spaces import availability
from deskraft.api.spaces.spaces.availability import DayPage
from tests.api.conftest import Node
from tests.api.support.accounts import show_to
from tests.api.support.bookings import create_booking, listed_people


async def add_space(node: Node, admin: str, space_id: str, seats: list[dict]) -> None:
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "22:00", "slot_minutes": 30}
    answer = await node.post(
        "/api/v1/admin/spaces", {"id": space_id, "name": space_id, "seats": seats, **hours}, admin
    )
    assert answer.status == 201, await answer.text()


@pytest.mark.parametrize(
    ("seats_of", "with_seats"), [("", []), ("lab", ["lab"]), ("lab,hq", ["hq", "lab"]), ("gone", [])]
)
async def test_list_of_spaces_has_only_the_seats_that_are_asked_for(node, seats_of, with_seats) -> None:
    admin, room = await node.admin(), {"kind": "room", "capacity": 4, "zone": "North"}
    await add_space(node, admin, "lab", [{"id": "L1"}, {"id": "R1"}])
    assert (await node.patch("/api/v1/admin/spaces/lab/seats/R1", room, admin)).status == 200
    whole = (await (await node.get("/api/v1/spaces")).json())["items"]
    listed = (await (await node.get(f"/api/v1/spaces?seats_of={seats_of}")).json())["items"]
    assert listed == [space if space["id"] in with_seats else space | {"seats": []} for space in whole]
    assert (listed[-1]["has_rooms"], listed[-1]["zones"], listed[0]["has_rooms"]) == (True, ["North"], False)
    assert (await (await node.get("/api/v1/spaces")).json())["items"] == whole
    assert all(space["seats"] for space in whole)


async def test_list_of_people_examines_only_the_bookings_of_people_who_are_shown(node, monkeypatch) -> None:
    alice, bob, carol = [await node.user(login) for login in ("alice", "bob", "carol")]
    await create_booking(node, alice)
    await create_booking(node, carol, seat_id="A2")
    examined, paced = [], who_is_in.paced

    def recording(bookings):
        examined.extend(booking.seat_id for booking in bookings)
        return paced(bookings)

    monkeypatch.setattr(who_is_in, "paced", recording)
    await show_to(node, carol, "groups")
    assert (await listed_people(node, bob), examined) == ([], [])
    await show_to(node, alice, "everybody")
    assert (await listed_people(node, bob), examined) == ([("alice", "A1")], ["A1"])


@pytest.mark.slow
async def test_unchanged_days_of_ten_spaces_rebuild_no_block(node, monkeypatch) -> None:
    """The spaces and both caches are a tenth of their real size: 1,000 seats in each space."""
    monkeypatch.setattr(node.client.app[SERVICES], "response_cache", ResponseCache(MAX_KEPT_BYTES // 10))
    pages = node.client.app[SERVICES].features[availability.DayPages]
    monkeypatch.setattr(pages, "_chunks", ResponseCache(availability.MAX_BLOCK_BYTES // 10))
    admin = await node.admin()
    for number in range(10):
        await add_space(node, admin, f"o{number}", [{"id": f"S{seat}"} for seat in range(96)])

    async def read_all() -> None:
        for path in (f"o{n}/availability?date=2026-12-{day:02}" for n in range(10) for day in range(1, 15)):
            assert (await node.get(f"/api/v1/spaces/{path}")).status == 200

    await read_all()
    monkeypatch.setattr(DayPage, "_block_json", lambda *_: pytest.fail("a block was rebuilt"))
    await read_all()
