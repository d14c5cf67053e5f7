"""Tests of nodes with different time zone databases, as when an update changes Moscow's offset but has not reached every machine.

Real nodes read altered files from PYTHONTZPATH. Moscow is UTC+3 on n1, UTC+4 on n2 and UTC+4:30 on n3, and n3 lacks a zone that
n1 and n2 have. The nodes also have three different system time zones, which must not matter.

Each node lays out the day by its own database and reports the offset that it used. Bookings are stored as instants, so they
cannot overlap whatever their local times are. The replicas stay identical because each command carries the slot grid that it
was validated against.
"""

from __future__ import annotations

import importlib.resources
from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio

from deskraft.client._async_client import Client
from scripts.tools.cluster.arena import Arena, new_key, place, running_arena
from scripts.tools.cluster.cluster import NodeProcess

MOSCOW = {"n1": "Europe/Moscow", "n2": "Europe/Samara", "n3": "Asia/Kabul"}
OFFSETS = {"n1": "+03:00", "n2": "+04:00", "n3": "+04:30"}
# The system time zone must not affect any result.
ZONES_OF_MACHINES = {"n1": "UTC", "n2": "America/New_York", "n3": "Pacific/Kiritimati"}
NEW_ZONE = "Test/New"
WISHES = 120
SEATS = ("A1", "A2", "A3", "A4")
pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.timeout(180)]


def put_zone(folder: Path, name: str, rules_of: str) -> None:
    """Write the zone file `name` into `folder`, with the rules of the real zone `rules_of`."""
    source = importlib.resources.files("tzdata.zoneinfo").joinpath(*rules_of.split("/"))
    file = folder / name
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(source.read_bytes())


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def arena(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Arena]:
    """Yield three nodes that each have a different UTC offset for Europe/Moscow."""
    folder = tmp_path_factory.mktemp("zones")
    for node_id, rules_of in MOSCOW.items():
        put_zone(folder / node_id, "Europe/Moscow", rules_of)
        if node_id != "n3":
            put_zone(folder / node_id, NEW_ZONE, "Asia/Kathmandu")
    async with running_arena(
        folder,
        environment_of=lambda node_id: {
            "PYTHONTZPATH": str(folder / node_id),
            "TZ": ZONES_OF_MACHINES[node_id],
        },
    ) as running:
        yield running


async def page_of(arena: Arena, node_id: str, day: str) -> dict[str, Any]:
    response = await arena.people[0].get(
        arena.cluster[node_id], f"/api/v1/spaces/hq/availability?date={day}&consistency=stale"
    )
    assert response.status == 200, response
    page: dict[str, Any] = response.body
    return page


def by_name(page: dict[str, Any]) -> dict[str, str]:
    """Return the state of each slot of seat A1, keyed by local start time."""
    return {
        slot["starts_at"][11:16]: how
        for slot, how in zip(page["slots"], page["seats"][0]["slots"], strict=True)
    }


# Reported elsewhere: from one week to the next, all bookings are shown an hour late although no setting changed.
# https://github.com/meeting-room-booking-system/mrbs-code/issues/2888
async def test_each_node_shows_booking_with_its_own_utc_offset(arena: Arena) -> None:
    """Each node shows one booking at its own local time, across two slots if its grid is offset by half an hour.

    No node lets the slot be booked again, and each node refuses times that are not slots of its own grid.
    """
    ann, bob = arena.people[:2]
    day = arena.fresh_day()
    nodes = arena.cluster.nodes
    made = await arena.book(ann, place(day), via=nodes["n1"])
    assert (made.status, made.body["starts_at"]) == (201, f"{day}T10:00:00+03:00")
    await arena.cluster.wait_until_equal()
    for node_id, taken in (("n1", ["10:00"]), ("n2", ["11:00"]), ("n3", ["11:00", "12:00"])):
        page = await page_of(arena, node_id, day)
        assert {slot["starts_at"][19:] for slot in page["slots"]} == {OFFSETS[node_id]}
        assert [at for at, how in by_name(page).items() if how == "mine"] == taken
        seen = await ann.get(nodes[node_id], f"/api/v1/bookings/{made.body['id']}")
        assert datetime.fromisoformat(seen.body["starts_at"]) == datetime.fromisoformat(
            made.body["starts_at"]
        )
        assert seen.body["starts_at"].endswith(OFFSETS[node_id])
        for at in taken:
            local = {"space": "hq", "seat": "A1", "date": day, "time": at}
            response = await arena.send(bob, "/book", local, via=nodes[node_id])
            assert (response.status, response.code) == (409, "seat-taken")
    early = place(day, 8) | {"starts_at": f"{day}T08:00:00+04:00"}
    response = await arena.book(bob, early, via=nodes["n1"])
    assert (response.status, response.code) == (422, "closed"), "by the clocks there it is seven"
    response = await arena.book(bob, early, via=nodes["n3"])
    assert (response.status, response.code) == (422, "off-grid")
    assert (await arena.book(bob, early, via=nodes["n2"])).status == 201


async def test_retry_on_node_with_different_utc_offset_returns_same_booking(arena: Arena) -> None:
    """The node that first receives a request resolves its local time. A retry on another node returns that same booking."""
    ann = arena.people[0]
    for node_id, offset in OFFSETS.items():
        day, key = arena.fresh_day(), new_key()
        body = {"space": "hq", "seat": "A1", "date": day, "time": "12:00"}
        first = await arena.send(ann, "/book", body, via=arena.cluster[node_id], key=key)
        assert (first.status, first.body["starts_at"]) == (201, f"{day}T12:00:00{offset}")
        for node in arena.nodes:
            again = await arena.send(ann, "/book", body, via=node, key=key)
            assert (again.status, again.body["id"], again.index) == (201, first.body["id"], first.index)


# Reported elsewhere: a slot has two bookings, and the day view shows only one of them.
# https://github.com/LibreBooking/librebooking/issues/919
async def test_bookings_from_nodes_with_different_utc_offsets_never_overlap(arena: Arena) -> None:
    """Users book a few seats concurrently, using each node's own slot grid. No bookings overlap, and the replicas are identical."""
    day = arena.fresh_day()
    pages = {node.id: await page_of(arena, node.id, day) for node in arena.nodes}

    def wish() -> partial[Any]:
        node: NodeProcess = arena.rng.choice(arena.nodes)
        slot = arena.rng.choice(pages[node.id]["slots"])
        body = {"space_id": "hq", "seat_id": arena.rng.choice(SEATS), "starts_at": slot["starts_at"]}
        return partial(arena.book, arena.rng.choice(arena.people), body, via=node)

    answers = await arena.at_once(*(wish() for _ in range(WISHES)), spread_seconds=0.5)
    assert {response.status for response in answers} == {201, 409}
    got = [response.body for response in answers if response.status == 201]
    held = {seat: sorted(_start(each) for each in got if each["seat_id"] == seat) for seat in SEATS}
    for starts in held.values():
        assert all(one + timedelta(hours=1) <= other for one, other in pairwise(starts))
    assert {at.minute for starts in held.values() for at in starts} == {0, 30}, (
        "slots of all nodes, side by side"
    )
    await arena.audit()


def _start(booking: dict[str, Any]) -> datetime:
    return datetime.fromisoformat(booking["starts_at"]).astimezone(UTC)


async def test_node_missing_time_zone_of_space_returns_503_until_tzdata_is_updated(arena: Arena) -> None:
    """A space moves to a time zone that n3's database lacks. n3 returns 503 and names the zone, and clients use other nodes.

    A write that n3 commits but cannot render is reported as `outcome-unknown`, not as failed. With an updated database, n3
    responds like the other nodes.
    """
    ann, n1, n3 = arena.people[0], arena.cluster["n1"], arena.cluster["n3"]
    day = arena.fresh_day()
    # Book through n1, because this time is not on n3's slot grid.
    booking_id = (await arena.book(ann, place(day), via=n1)).body["id"]
    path, change = "/api/v1/admin/spaces/hq", {"timezone": NEW_ZONE}
    refused = await arena.admin.request(n3, "PATCH", path, change)
    assert (refused.status, refused.code) == (422, "invalid-body")
    looked = await arena.send(arena.admin, path + "?dry_run=true", change, via=n1, method="PATCH")
    agreed = change | {"affected_token": looked.body["token"], "if_affected": "keep"}
    moved = await arena.send(arena.admin, path, agreed, via=n1, method="PATCH")
    assert moved.status == 200, moved
    page = f"/api/v1/spaces/hq/availability?date={day}"
    for asked in (page, "/history", f"/api/v1/bookings/{booking_id}"):
        response = await ann.get(n3, asked)
        assert (response.status, response.code) == (503, "unavailable")
        assert NEW_ZONE in response.body["detail"]
    async with Client([n3.url, n1.url]) as client:
        drawn = await client.availability("hq", day)
        assert drawn.slots[0].starts_at.isoformat() == f"{day}T08:00:00+05:45"
    key = new_key()
    lost = await ann.post(n3, f"/api/v1/bookings/{booking_id}/cancel", {}, key=key)
    assert (lost.status, lost.code) == (503, "outcome-unknown")
    found = await arena.send(ann, f"/api/v1/bookings/{booking_id}/cancel", {}, via=n1, key=key)
    assert (found.status, found.body["status"]) == (200, "cancelled")
    await arena.cluster.wait_until_equal()

    async def verdict_names_n3() -> bool:
        verdict = (await ann.get(n1, "/api/v1/cluster/verdict")).body
        return verdict["problems"] == [{"node_id": "n3", "kind": "time-zone"}]

    await arena.cluster.wait_until(verdict_names_n3, 10, "the verdict does not name n3")
    put_zone(Path(n3.environment["PYTHONTZPATH"]), NEW_ZONE, "Asia/Kathmandu")
    assert await n3.terminate() == 0
    n3.start()
    await arena.cluster.wait_until_ready()
    assert (await ann.get(n3, page)).body == (await ann.get(n1, page)).body
