"""Tests of nodes with different time zone databases, as when an update changes Moscow's offset but has not reached every machine.

Real nodes read altered files from PYTHONTZPATH. Moscow is UTC+3 on n1, UTC+4 on n2 and UTC+4:30 on n3, and n3 lacks a zone that
n1 and n2 have. The nodes also have three different system time zones, which must not matter.

The data of n2 is the newest, so all nodes use it.
"""

import importlib.resources
from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio

from scripts.tools.cluster.arena import Arena, new_key, place, running_arena
from scripts.tools.cluster.cluster import NodeProcess

MOSCOW = {"n1": "Europe/Moscow", "n2": "Europe/Samara", "n3": "Asia/Kabul"}
RELEASES = {"n1": "2026a", "n2": "2026b", "n3": "2025c"}
OFFSET = "+04:00"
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
        (folder / node_id / "tzdata.zi").write_text(f"# version {RELEASES[node_id]}\n", encoding="utf-8")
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
async def test_every_node_resolves_and_shows_a_booking_with_the_newest_data(arena: Arena) -> None:
    ann, bob = arena.people[:2]
    day = arena.fresh_day()
    body = {"space": "hq", "seat": "A1", "date": day, "time": "10:00"}
    made = await arena.send(ann, "/book", body, via=arena.cluster["n1"])
    assert (made.status, made.body["starts_at"]) == (201, f"{day}T10:00:00{OFFSET}")
    await arena.cluster.wait_until_equal()
    for node in arena.nodes:
        page = await page_of(arena, node.id, day)
        assert {slot["starts_at"][19:] for slot in page["slots"]} == {OFFSET}
        assert [at for at, how in by_name(page).items() if how == "mine"] == ["10:00"]
        seen = await ann.get(node, f"/api/v1/bookings/{made.body['id']}")
        assert seen.body["starts_at"] == made.body["starts_at"]
        response = await arena.send(bob, "/book", body, via=node)
        assert (response.status, response.code) == (409, "seat-taken")
        diagnosis = (await arena.admin.get(node, "/api/v1/cluster/diagnosis")).body
        assert diagnosis["unused_timezones"] == ({} if node.id == "n2" else {"Europe/Moscow": "2026b"})


async def test_retry_on_node_with_different_data_returns_same_booking(arena: Arena) -> None:
    ann = arena.people[0]
    for first_node in arena.nodes:
        day, key = arena.fresh_day(), new_key()
        body = {"space": "hq", "seat": "A1", "date": day, "time": "12:00"}
        first = await arena.send(ann, "/book", body, via=first_node, key=key)
        assert (first.status, first.body["starts_at"]) == (201, f"{day}T12:00:00{OFFSET}")
        for node in arena.nodes:
            again = await arena.send(ann, "/book", body, via=node, key=key)
            assert (again.status, again.body["id"], again.index) == (201, first.body["id"], first.index)


# Reported elsewhere: a slot has two bookings, and the day view shows only one of them.
# https://github.com/LibreBooking/librebooking/issues/919
async def test_bookings_from_nodes_with_different_data_never_overlap(arena: Arena) -> None:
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
    assert {at.minute for starts in held.values() for at in starts} == {0}, "all nodes have the same slots"
    await arena.audit()


def _start(booking: dict[str, Any]) -> datetime:
    return datetime.fromisoformat(booking["starts_at"]).astimezone(UTC)


async def test_node_whose_database_lacks_a_zone_serves_it_from_the_log(arena: Arena) -> None:
    """Only a node that knows a zone can give it to a space. From then on, every node serves that space."""
    ann, n1, n3 = arena.people[0], arena.cluster["n1"], arena.cluster["n3"]
    day = arena.fresh_day()
    booking_id = (await arena.book(ann, place(day), via=n3)).body["id"]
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
        assert (response.status, response.body) == (200, (await ann.get(n1, asked)).body)
    assert (await ann.get(n3, page)).body["slots"][0]["starts_at"] == f"{day}T08:00:00+05:45"
    cancelled = await arena.send(ann, f"/api/v1/bookings/{booking_id}/cancel", {}, via=n3)
    assert (cancelled.status, cancelled.body["status"]) == (200, "cancelled")
    assert (await ann.get(n1, "/api/v1/cluster/verdict")).body["problems"] == []
