"""Tests for addressing seats and spaces by name, bulk seat changes, and deleting never-booked seats and spaces."""

import pytest

from deskraft.node.config.placeholder import placeholder_id
from tests.api.conftest import expect_problem
from tests.api.support.bookings import TOMORROW, post_booking
from tests.api.support.paths import ADMIN_SPACES
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import get_space

NEVA = ADMIN_SPACES + "/ofis-na-neve"
NAMES = ["Стол 1", "Переговорная 1", "Б7", "В7", "A1"]
BODY = {
    "name": "Офис на Неве", "timezone": "Europe/Moscow", "opens": "09:00", "closes": "18:00", "slot_minutes": 60,
    "seats": [{"label": each} for each in NAMES],
}  # fmt: skip


@pytest.fixture
async def admin(node):
    token = await node.admin()
    assert (await expect_ok(await node.post(ADMIN_SPACES, BODY, token), 201))["space_id"] == "ofis-na-neve"
    return token


async def seats(node):
    return {seat["id"]: seat for seat in (await get_space(node, "ofis-na-neve"))["seats"]}


async def test_ids_are_derived_from_names_and_names_are_unique(node, admin):
    assert list(await seats(node)) == ["Stol-1", "Peregovornaya-1", "B7", "V7", "A1"]
    await expect_problem(await node.post(ADMIN_SPACES, BODY, admin), 409, "space-exists")
    await expect_problem(await node.post(NEVA + "/seats", {"label": "стол  1"}, admin), 409, "seat-exists")
    await expect_problem(await node.post(NEVA + "/seats", {"label": " "}, admin), 422, "invalid-body")
    await expect_problem(
        await node.post(NEVA + "/seats", {"label": "Б7"}, await node.user()), 403, "forbidden"
    )
    for _ in range(2):
        added = await node.post(NEVA + "/seats", {"label": "Stol 1"}, admin, Idempotency_Key="k")
        assert (await expect_ok(added, 201))["seat_id"] == "Stol-1-2"


@pytest.mark.parametrize(
    ("asked", "expected"),
    [({"seat": "стол 1"}, "Stol-1"), ({"seat": "в7"}, "V7"), ({"seat": "А1", "space": "офис на неве"}, "A1")],
)
async def test_seat_can_be_booked_by_name(node, admin, asked, expected):
    booked = await expect_ok(
        await node.post("/book", {"date": TOMORROW, "time": "10:00", **asked}, admin), 201
    )
    assert (booked["space_id"], booked["seat_id"]) == ("ofis-na-neve", expected)


@pytest.mark.parametrize("most_at_once", [0, 10])
async def test_bulk_seat_change_is_atomic(node, admin, monkeypatch, most_at_once):
    monkeypatch.setattr("deskraft.api.spaces.spaces.changes.MAX_AFFECTED", most_at_once)
    await expect_ok(await post_booking(node, admin, space_id="ofis-na-neve", seat_id="V7"), 201)
    await expect_ok(await post_booking(node, admin, space_id="ofis-na-neve"), 201)
    path, before = NEVA + "/seat-changes", await seats(node)
    change = {"add": [{"label": "Стол 2"}], "change": [{"id": "стол 1", "zone": "Тихая"}], "delete": ["Б7"]}
    for wrong, status, code in (
        ({"delete": ["Б7", "A1"]}, 409, "in-use"),
        ({"delete": ["Stol-1"]}, 422, "invalid-body"),
        ({"delete": ["nothing"]}, 404, "not-found"),
        ({"change": [{"id": "A1", "outages": []}]}, 422, "invalid-body"),
        ({"change": [{"id": "A1", "retired": True}]}, 409, "affected-changed"),
    ):
        await expect_problem(await node.post(path, change | wrong, admin), status, code)
    assert before == await seats(node)
    change["change"].append({"id": "A1", "retired": True})
    seen = await expect_ok(await node.post(path + "?dry_run=true", change, admin))
    done = await node.post(path, change | {"affected_token": seen["token"], "if_affected": "cancel"}, admin)
    assert (await expect_ok(done))["cancelled"] == 1
    after = await seats(node)
    assert list(after) == ["Stol-1", "Peregovornaya-1", "V7", "Stol-2"]
    assert after["Stol-1"]["zone"] == "Тихая"
    managed = await expect_ok(await node.get(NEVA, admin))
    assert [each["id"] for each in managed["retired_seats"]] == ["A1"]
    assert (managed["deletable"], managed["deletable_seats"]) == (False, sorted(after.keys() - {"V7"}))
    # A change that affects many bookings is completed by a later log entry.
    await expect_ok(await post_booking(node, admin), 201)
    live = [each for each in node.replica.state.bookings.by_id.values() if each.status == "confirmed"]
    assert [each.seat_id for each in live if each.space_id != "hq"] == ["V7"]
    await expect_problem(await node.delete(NEVA, admin), 409, "in-use")


async def test_deleting_seat_and_space_leaves_no_broken_references(node, admin):
    place = {"space_id": "ofis-na-neve", "seat_id": "B7"}
    assert (await node.put("/api/v1/me/favourites", {"seats": [place]}, admin)).status == 204
    feed = await expect_ok(await node.post("/api/v1/me/calendars", place, admin), 201)
    await expect_problem(await node.delete(NEVA, await node.user()), 403, "forbidden")
    await expect_ok(await node.delete(NEVA + "/seats/Б7", admin))
    path = "/" + feed["url"].split("/", 3)[3]
    assert (await node.get(path)).status == 200
    await expect_ok(await node.delete(NEVA, admin))
    assert (await node.get(path)).status == 404
    assert (await expect_ok(await node.get("/api/v1/me/favourites", admin)))["items"] == []
    for each in (
        "/api/v1/me/calendars",
        "/api/v1/me/export",
        "/api/v1/events?limit=100",
        "/api/v1/admin/audit",
    ):
        await expect_ok(await node.get(each, admin))
    assert (await expect_ok(await node.post(ADMIN_SPACES, BODY, admin), 201))["space_id"] == "ofis-na-neve"


async def test_space_created_by_admin_is_not_treated_as_initial_placeholder_space(node, admin):
    assert placeholder_id(node.replica.state) is None
    assert not (await expect_ok(await node.get("/api/v1/admin/setup", admin)))["has_backups"]
