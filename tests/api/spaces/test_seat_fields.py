"""Tests for custom seat fields over HTTP (definition, values and filtering), and for the privacy of a booking's subject.

The clock is fixed at Sunday 2026-11-22 12:00 UTC, which is 15:00 in Moscow.
"""

from typing import Any

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_clerk
from tests.api.support.bookings import TOMORROW_AT_TEN, create_booking
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import SEAT_FIELDS, define_seat_fields, get_space, slots_by_seat

SHOWN: list[dict[str, Any]] = [{"unit": None, "options": []} | each for each in SEAT_FIELDS]


async def test_custom_seat_fields_are_set_returned_and_removed(node: Node) -> None:
    admin = await define_seat_fields(node)
    shown = await get_space(node)
    assert shown["seat_fields"] == SHOWN
    assert {seat["id"]: seat["fields"] for seat in shown["seats"][:3]} == {
        "A1": {"standing": True, "screen": 24},
        "A2": {"screen": 27, "side": "north"},
        "A3": {},
    }
    change = {"fields": {"standing": None, "side": "south"}}
    await expect_ok(await node.patch(HQ + "/seats/A1", change, admin))
    assert (await get_space(node))["seats"][0]["fields"] == {"screen": 24, "side": "south"}, "the others stay"
    await expect_ok(await node.post(HQ + "/seats", {"id": "N1", "fields": {"screen": 32}}, admin), 201)
    assert (await get_space(node))["seats"][-1]["fields"] == {"screen": 32}
    await expect_ok(await node.patch(HQ, {"seat_fields": SEAT_FIELDS[:1]}, admin))
    assert [seat["fields"] for seat in (await get_space(node))["seats"]] == [{}] * 5


@pytest.mark.parametrize(
    ("query", "seats"),
    [
        ("standing", ["A1"]),
        ("screen>=24", ["A1", "A2"]),
        ("screen>=25", ["A2"]),
        ("screen<=24,standing", ["A1"]),
        ("screen=27,side=north", ["A2"]),
        ("side=south", []),
    ],
)
async def test_availability_and_suggestions_filter_by_seat_fields(
    node: Node, query: str, seats: list[str]
) -> None:
    await define_seat_fields(node)
    asked = query.replace(">", "%3E").replace("<", "%3C")
    assert list(await slots_by_seat(node, more=f"&fields={asked}")) == seats
    best = await node.get(f"/api/v1/suggestions?date=2026-12-01&time=10:00&fields={asked}")
    assert sorted(each["seat_id"] for each in (await expect_ok(best))["items"]) == seats, "in all spaces"


@pytest.mark.parametrize(
    "query",
    [
        "none",
        "standing=1",
        "standing>=1",
        "screen",
        "screen=large",
        "screen>=",
        "side",
        "side=west",
        "side>=north",
        "Ä",
        "",
    ],
)
async def test_invalid_seat_field_filter_is_rejected(node: Node, query: str) -> None:
    await define_seat_fields(node)
    path = f"/api/v1/spaces/hq/availability?date=2026-12-01&fields={query}"
    problem = await expect_problem(await node.get(path), 422, "invalid-parameter")
    assert problem["parameter"] == "fields"


@pytest.mark.parametrize(
    ("fields", "pointer"),
    [
        ([SEAT_FIELDS[0], SEAT_FIELDS[0]], "/seat_fields/1/id"),
        ([SEAT_FIELDS[0] | {"id": "monitor"}], "/seat_fields/0/id"),
        ([SEAT_FIELDS[0] | {"unit": "cm"}], "/seat_fields/0/unit"),
        ([SEAT_FIELDS[0] | {"options": ["a"]}], "/seat_fields/0/options"),
        ([SEAT_FIELDS[2] | {"options": []}], "/seat_fields/0/options"),
        ([SEAT_FIELDS[2] | {"options": ["a", "a"]}], "/seat_fields/0/options"),
        ([SEAT_FIELDS[2] | {"options": ["a,b"]}], "/seat_fields/0/options/0"),
    ],
)
async def test_invalid_seat_field_definition_is_rejected(
    node: Node, fields: list[dict[str, Any]], pointer: str
) -> None:
    problem = await expect_problem(
        await node.patch(HQ, {"seat_fields": fields}, await node.admin()), 422, "invalid-body"
    )
    assert problem["errors"][0]["pointer"] == pointer


@pytest.mark.parametrize("fields", [{"none": True}, {"standing": 2}, {"screen": "27"}, {"side": "west"}])
async def test_invalid_seat_field_value_is_rejected(node: Node, fields: dict[str, Any]) -> None:
    answer = await node.patch(HQ + "/seats/A1", {"fields": fields}, await define_seat_fields(node))
    problem = await expect_problem(answer, 422, "invalid-body")
    assert problem["errors"][0]["pointer"] == f"/fields/{next(iter(fields))}"


@pytest.mark.slow
async def test_waitlisted_user_is_only_given_seat_with_matching_custom_fields(node: Node) -> None:
    admin, alice = await define_seat_fields(node), await node.user()
    held = await expect_ok(await node.post(BOOKINGS, TOMORROW_AT_TEN | {"seat_id": "A2"}, admin), 201)
    wish = {
        "space_id": "hq",
        "starts_at": TOMORROW_AT_TEN["starts_at"],
        "fields": ["side=north", "screen>=25"],
    }
    waiting = await expect_ok(await node.post("/api/v1/waitlist", wish, alice), 201)
    assert (waiting["status"], waiting["fields"]) == ("waiting", ["screen>=25", "side=north"])
    for wrong in ({"seat_id": "A1"}, {"fields": ["none"]}):
        await expect_problem(await node.post("/api/v1/waitlist", wish | wrong, alice), 422, "invalid-body")
    await expect_ok(await node.patch(HQ, {"seat_fields": SEAT_FIELDS[:2]}, admin))
    (line,) = (await expect_ok(await node.get("/api/v1/waitlist", alice)))["items"]
    assert line["status"] == "outdated", "no seat has a side any more"
    await expect_ok(await node.patch(HQ, {"seat_fields": SEAT_FIELDS}, admin))
    await expect_ok(await node.post(f"{BOOKINGS}/{held['id']}/cancel", None, admin))
    assert not (await expect_ok(await node.get(BOOKINGS, alice)))["items"], "the seat has no side yet"
    await expect_ok(await node.patch(HQ + "/seats/A2", {"fields": {"side": "north"}}, admin))
    (got,) = (await expect_ok(await node.get(BOOKINGS, alice)))["items"]
    assert got["seat_id"] == "A2"


async def test_booking_subject_is_visible_only_to_owner(node: Node) -> None:
    """Staff, admins and the owner's deputies can neither read nor set the subject."""
    alice, bob, clerk, admin = (
        await node.user(),
        await node.user("bob"),
        await create_clerk(node),
        await node.admin(),
    )
    assert (await node.put("/api/v1/me/deputies", {"logins": ["bob"]}, alice)).status == 204
    made = await create_booking(node, alice, subject="Interview", note="two chairs")
    assert (made["subject"], made["note"]) == ("Interview", "two chairs")
    path = f"{BOOKINGS}/{made['id']}"
    for reader in (bob, clerk, admin):
        seen = await expect_ok(await node.get(path, reader))
        assert (seen["subject"], seen["note"]) == (None, "two chairs")
        await expect_problem(await node.post(f"{path}/note", {"subject": "x"}, reader), 403, "forbidden")
    other = {"seat_id": "A2", "user_id": made["user_id"], "subject": "x"}
    await expect_problem(await node.post(BOOKINGS, TOMORROW_AT_TEN | other, clerk), 403, "forbidden")
    changed = await expect_ok(await node.post(f"{path}/note", {"subject": "Talk"}, alice))
    assert (changed["subject"], changed["note"]) == ("Talk", "two chairs")
    assert (await expect_ok(await node.get(path, alice)))["subject"] == "Talk"
    assert (await expect_ok(await node.get("/api/v1/me/export", alice)))["bookings"][0]["subject"] == "Talk"
    feed = await expect_ok(await node.post("/api/v1/me/calendars", {}, alice), 201)
    assert "– Talk" in await (await node.get(feed["path"])).text()
