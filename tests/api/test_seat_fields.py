"""Tests for custom seat fields over HTTP (definition, values and filtering), and for the privacy of a booking's subject.

The clock is fixed at Sunday 2026-11-22 12:00 UTC, which is 15:00 in Moscow.
"""

from __future__ import annotations

from typing import Any

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.support.admin_spaces import AT_TEN, HQ, good, slots, space
from tests.api.support.front_desk import BOOKINGS, a_clerk, booked
from tests.api.support.seat_fields import FIELDS, described

SHOWN: list[dict[str, Any]] = [{"unit": None, "options": []} | each for each in FIELDS]


async def test_custom_seat_fields_are_set_returned_and_removed(node: Node) -> None:
    admin = await described(node)
    shown = await space(node)
    assert shown["seat_fields"] == SHOWN
    assert {seat["id"]: seat["fields"] for seat in shown["seats"][:3]} == {
        "A1": {"standing": True, "screen": 24},
        "A2": {"screen": 27, "side": "north"},
        "A3": {},
    }
    change = {"fields": {"standing": None, "side": "south"}}
    await good(await node.patch(HQ + "/seats/A1", change, admin))
    assert (await space(node))["seats"][0]["fields"] == {"screen": 24, "side": "south"}, "the others stay"
    await good(await node.post(HQ + "/seats", {"id": "N1", "fields": {"screen": 32}}, admin), 201)
    assert (await space(node))["seats"][-1]["fields"] == {"screen": 32}
    await good(await node.patch(HQ, {"seat_fields": FIELDS[:1]}, admin))
    assert [seat["fields"] for seat in (await space(node))["seats"]] == [{}] * 5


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
    await described(node)
    asked = query.replace(">", "%3E").replace("<", "%3C")
    assert list(await slots(node, more=f"&fields={asked}")) == seats
    best = await node.get(f"/api/v1/suggestions?date=2026-12-01&time=10:00&fields={asked}")
    assert sorted(each["seat_id"] for each in (await good(best))["items"]) == seats, "in all spaces"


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
    await described(node)
    path = f"/api/v1/spaces/hq/availability?date=2026-12-01&fields={query}"
    problem = await expect_problem(await node.get(path), 422, "invalid-parameter")
    assert problem["parameter"] == "fields"


@pytest.mark.parametrize(
    ("fields", "pointer"),
    [
        ([FIELDS[0], FIELDS[0]], "/seat_fields/1/id"),
        ([FIELDS[0] | {"id": "monitor"}], "/seat_fields/0/id"),
        ([FIELDS[0] | {"unit": "cm"}], "/seat_fields/0/unit"),
        ([FIELDS[0] | {"options": ["a"]}], "/seat_fields/0/options"),
        ([FIELDS[2] | {"options": []}], "/seat_fields/0/options"),
        ([FIELDS[2] | {"options": ["a", "a"]}], "/seat_fields/0/options"),
        ([FIELDS[2] | {"options": ["a,b"]}], "/seat_fields/0/options/0"),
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
    answer = await node.patch(HQ + "/seats/A1", {"fields": fields}, await described(node))
    problem = await expect_problem(answer, 422, "invalid-body")
    assert problem["errors"][0]["pointer"] == f"/fields/{next(iter(fields))}"


async def test_waitlisted_user_is_only_given_seat_with_matching_custom_fields(node: Node) -> None:
    admin, alice = await described(node), await node.user()
    held = await good(await node.post(BOOKINGS, AT_TEN | {"seat_id": "A2"}, admin), 201)
    wish = {"space_id": "hq", "starts_at": AT_TEN["starts_at"], "fields": ["side=north", "screen>=25"]}
    waiting = await good(await node.post("/api/v1/waitlist", wish, alice), 201)
    assert (waiting["status"], waiting["fields"]) == ("waiting", ["screen>=25", "side=north"])
    for wrong in ({"seat_id": "A1"}, {"fields": ["none"]}):
        await expect_problem(await node.post("/api/v1/waitlist", wish | wrong, alice), 422, "invalid-body")
    await good(await node.patch(HQ, {"seat_fields": FIELDS[:2]}, admin))
    (line,) = (await good(await node.get("/api/v1/waitlist", alice)))["items"]
    assert line["status"] == "outdated", "no seat has a side any more"
    await good(await node.patch(HQ, {"seat_fields": FIELDS}, admin))
    await good(await node.post(f"{BOOKINGS}/{held['id']}/cancel", None, admin))
    assert not (await good(await node.get(BOOKINGS, alice)))["items"], "the seat has no side yet"
    await good(await node.patch(HQ + "/seats/A2", {"fields": {"side": "north"}}, admin))
    (got,) = (await good(await node.get(BOOKINGS, alice)))["items"]
    assert got["seat_id"] == "A2"


async def test_booking_subject_is_visible_only_to_owner(node: Node) -> None:
    """Staff, admins and the owner's deputies can neither read nor set the subject."""
    alice, bob, clerk, admin = (
        await node.user(),
        await node.user("bob"),
        await a_clerk(node),
        await node.admin(),
    )
    assert (await node.put("/api/v1/me/deputies", {"logins": ["bob"]}, alice)).status == 204
    made = await booked(node, alice, subject="Interview", note="two chairs")
    assert (made["subject"], made["note"]) == ("Interview", "two chairs")
    path = f"{BOOKINGS}/{made['id']}"
    for reader in (bob, clerk, admin):
        seen = await good(await node.get(path, reader))
        assert (seen["subject"], seen["note"]) == (None, "two chairs")
        await expect_problem(await node.post(f"{path}/note", {"subject": "x"}, reader), 403, "forbidden")
    other = {"seat_id": "A2", "user_id": made["user_id"], "subject": "x"}
    await expect_problem(await node.post(BOOKINGS, AT_TEN | other, clerk), 403, "forbidden")
    changed = await good(await node.post(f"{path}/note", {"subject": "Talk"}, alice))
    assert (changed["subject"], changed["note"]) == ("Talk", "two chairs")
    assert (await good(await node.get(path, alice)))["subject"] == "Talk"
    assert (await good(await node.get("/api/v1/me/export", alice)))["bookings"][0]["subject"] == "Talk"
    feed = await good(await node.post("/api/v1/me/calendars", {}, alice), 201)
    assert "– Talk" in await (await node.get(feed["path"])).text()
