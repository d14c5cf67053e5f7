"""Tests for groups over HTTP: managing groups, reserving zones for them, and what other users may see and book.

The clock is fixed at Sunday 2026-11-22 12:00 UTC, which is 15:00 in Moscow.
"""

from typing import Any

import pytest

from deskraft.statemachine.accounts.groups.model import Group
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import id_of
from tests.api.support.bookings import TOMORROW, TOMORROW_AT_TEN, post_booking
from tests.api.support.imports import import_table
from tests.api.support.paths import GROUPS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import FOUNDERS, get_space, reserve_attic, slots_by_seat

NAMES = [FOUNDERS]


async def test_admin_creates_renames_fills_and_deletes_group(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    answer = await node.post(GROUPS, FOUNDERS, admin)
    assert answer.headers["Location"] == f"{GROUPS}/founders"
    assert await expect_ok(answer, 201) == {**FOUNDERS, "count": 0}
    await expect_problem(await node.post(GROUPS, FOUNDERS, admin), 409, "group-exists")
    path, alice_id = f"{GROUPS}/founders", await id_of(node, alice)
    assert (await node.post(path + "/members", {"add": [alice_id]}, admin)).status == 204
    assert (await node.patch(path, {"name": "Founders of 2019"}, admin)).status == 204
    named = {"id": "founders", "name": "Founders of 2019"}
    assert (await expect_ok(await node.get(GROUPS, admin)))["items"] == [{**named, "count": 1}]
    members = [{"id": alice_id, "login": "alice", "display_name": None}]
    assert await expect_ok(await node.get(path, admin)) == {**named, "members": members}
    assert (await expect_ok(await node.get("/api/v1/me", alice)))["groups"] == [named]
    assert (await expect_ok(await node.get("/api/v1/me/export", alice)))["profile"]["groups"] == [named]
    assert (await expect_ok(await node.get(f"/api/v1/admin/users/{alice_id}", admin)))["groups"] == [named]
    assert (await node.delete(path, admin)).status == 204
    await expect_problem(await node.get(path, admin), 404, "not-found")
    await expect_problem(await node.delete(path, admin), 404, "not-found")
    assert (await expect_ok(await node.get("/api/v1/me", alice)))["groups"] == []


DAISY = {"id": "daisy", "name": "Ромашка"}


@pytest.mark.parametrize("name", ["Ромашка", " ромашка ", "Рома\u200bшка", "Daisy"])
async def test_name_of_another_group_is_refused_only_to_administrators(node: Node, name: str) -> None:
    admin, alice = await node.admin(), await node.user()
    for group in (DAISY, FOUNDERS):
        await expect_ok(await node.post(GROUPS, group, admin), 201)
    for token, status, code in ((admin, 409, "group-exists"), (alice, 403, "forbidden")):
        await expect_problem(await node.post(GROUPS, {"id": "twin", "name": name}, token), status, code)
        await expect_problem(await node.patch(f"{GROUPS}/founders", {"name": name}, token), status, code)
    await expect_problem(await node.patch(f"{GROUPS}/nowhere", {"name": name}, admin), 404, "not-found")
    assert (await node.patch(f"{GROUPS}/daisy", {"name": name}, admin)).status == 204


async def test_blank_name_and_id_that_is_a_name_are_refused(node: Node) -> None:
    admin = await node.admin()
    created = await expect_ok(await node.post(GROUPS, {"id": "first", "name": "  Sales "}, admin), 201)
    assert created["name"] == "Sales"
    await expect_problem(await node.post(GROUPS, {"id": "sales", "name": "Shop"}, admin), 409, "group-exists")
    await expect_problem(await node.post(GROUPS, {"id": "blank", "name": "  "}, admin), 422, "invalid-body")
    await expect_problem(await node.patch(f"{GROUPS}/first", {"name": " "}, admin), 422, "invalid-body")


async def test_stored_twin_keeps_its_name_and_a_retry_gets_its_first_answer(node: Node) -> None:
    admin, key = await node.admin(), {"Idempotency-Key": "daisy"}
    await expect_ok(await node.post(GROUPS, DAISY, admin, **key), 201)
    node.replica.state.accounts.put_group(Group("twin", DAISY["name"], "1.0"))
    assert (await node.patch(f"{GROUPS}/twin", {"name": DAISY["name"]}, admin)).status == 204
    assert (await node.delete(f"{GROUPS}/daisy", admin)).status == 204
    await expect_ok(await node.post(GROUPS, DAISY, admin, **key), 201)


@pytest.mark.slow
async def test_staff_list_gives_no_new_group_an_id_that_is_a_name(node: Node) -> None:
    await expect_ok(await node.post(GROUPS, {"id": "first", "name": "Romashka"}, await node.admin()), 201)
    table = "login,team\nann,Romashka\nbob,Ромашка\ncat,R&D\ndan,R-D\n"
    assert (await import_table(node, "people", table))["added"] == 4
    assert (await import_table(node, "people", table))["unchanged"] == 4


@pytest.mark.parametrize(
    ("body", "status", "code"),
    [
        ({"add": ["nobody"]}, 404, "user-not-found"),
        ({"add": ["one", "one"]}, 422, "invalid-body"),
        ({"add": ["one"], "remove": ["one"]}, 422, "invalid-body"),
        ({"add": [f"u{number}" for number in range(150)], "remove": [f"v{number}" for number in range(51)]}, 422, "invalid-body"),
    ],
    ids=["nobody", "twice", "in-and-out", "many"],
)  # fmt: skip
async def test_invalid_group_membership_change_is_rejected(
    node: Node, body: dict[str, Any], status: int, code: str
) -> None:
    admin = await node.admin()
    await node.post(GROUPS, FOUNDERS, admin)
    await expect_problem(await node.post(f"{GROUPS}/founders/members", body, admin), status, code)


async def test_reserved_zone_is_bookable_only_by_its_group(node: Node) -> None:
    admin = await reserve_attic(node)
    alice, bob = await node.user(), await node.user("bobby")
    await node.post(f"{GROUPS}/founders/members", {"add": [await id_of(node, alice)]}, admin)
    refused = await expect_problem(await post_booking(node, bob), 409, "reserved")
    assert (refused["groups"], refused["detail"]) == (NAMES, "It is for Founders.")
    assert "until" not in refused and "limit" not in refused
    seen = await slots_by_seat(node)
    assert (set(seen["A1"]), set(seen["A2"])) == ({"reserved"}, {"free"})
    for token, state in ((bob, "reserved"), (alice, "free"), (admin, "free")):
        day = await expect_ok(await node.get(f"/api/v1/spaces/hq/availability?date={TOMORROW}", token))
        assert day["seats"][0]["slots"][0] == state
    await expect_ok(await post_booking(node, alice), 201)
    assert (await get_space(node))["zone_rules"] == [
        {
            "zone": "attic",
            "groups": NAMES,
            "release_minutes": 0,
            "hidden": False,
            "approval_minutes": 0,
            "passes_required": False,
        }
    ]
    await expect_problem(await node.delete(f"{GROUPS}/founders", admin), 409, "group-in-use")
    rules = [{"zone": "attic", "groups": ["none"]}]
    await expect_problem(await node.patch(HQ, {"zone_rules": rules}, admin), 422, "unknown-group")
    twice = [{"zone": "attic", "groups": ["founders"]}] * 2
    await expect_problem(await node.patch(HQ, {"zone_rules": twice}, admin), 422, "invalid-body")
    await expect_ok(await node.patch(HQ, {"zone_rules": []}, admin))
    await expect_ok(await post_booking(node, bob, starts_at=f"{TOMORROW}T11:00:00+03:00"), 201)


async def test_walk_in_at_group_reserved_seat_is_rejected_unless_zone_opens_unused_slots_to_all(
    node: Node,
) -> None:
    """With any `release_minutes`, a slot that has already begun is past its release time and open to all users."""
    await reserve_attic(node)
    node.replica.set_clock(f"{TOMORROW}T10:30:00+03:00")
    admin, alice = await node.admin(), await node.user()
    here = {"starts_at": f"{TOMORROW}T10:00:00+03:00", "here": True}
    for token, state in ((None, "reserved"), (alice, "reserved"), (admin, "free")):
        assert (await expect_ok(await node.get("/api/v1/spaces/hq/now", token)))["seats"][0]["state"] == state
    await expect_problem(await post_booking(node, alice, **here), 409, "reserved")
    rules = [{"zone": "attic", "groups": ["founders"], "release_minutes": 5}]
    await expect_ok(await node.patch(HQ, {"zone_rules": rules}, admin))
    assert (await expect_ok(await node.get("/api/v1/spaces/hq/now")))["seats"][0]["state"] == "free"
    await expect_ok(await post_booking(node, alice, **here), 201)


async def test_slots_of_group_reserved_zone_become_bookable_by_all_near_their_start(node: Node) -> None:
    """Slots are released 18 hours ahead: Monday's 08:00 and 09:00 slots are free, and later slots stay reserved."""
    await reserve_attic(node, release_minutes=18 * 60)
    alice = await node.user()
    assert (await slots_by_seat(node))["A1"][:3] == ["free", "free", "reserved"]
    refused = await expect_problem(await post_booking(node, alice), 409, "reserved")
    assert refused["until"] == "2026-11-22T13:00:00+00:00"
    assert refused["detail"] == "It is for Founders. It can be booked from 2026-11-22 13:00 UTC on."
    await expect_ok(await post_booking(node, alice, starts_at=f"{TOMORROW}T09:00:00+03:00"), 201)
    waiting = await expect_ok(await node.post("/api/v1/waitlist", TOMORROW_AT_TEN, alice), 201)
    assert waiting["status"] == "waiting", "and has it when it is released"


async def test_hidden_zone_is_visible_only_to_its_group_and_admins(node: Node) -> None:
    admin = await reserve_attic(node, hidden=True)
    alice, bob = await node.user(), await node.user("bobby")
    await node.post(f"{GROUPS}/founders/members", {"add": [await id_of(node, alice)]}, admin)
    tags = set()
    for token, seen in ((None, False), (bob, False), (alice, True), (admin, True)):
        answer = await node.get("/api/v1/spaces/hq", token)
        here = await expect_ok(answer)
        tags.add(answer.headers["ETag"])
        (listed,) = [
            each
            for each in (await expect_ok(await node.get("/api/v1/spaces", token)))["items"]
            if each["id"] == "hq"
        ]
        day = await expect_ok(await node.get(f"/api/v1/spaces/hq/availability?date={TOMORROW}", token))
        assert listed == here
        assert ("A1" in [each["id"] for each in here["seats"]]) == seen
        assert ("A1" in [each["id"] for each in day["seats"]]) == seen
        assert (bool(here["zone_rules"]), "attic" in here["zones"]) == (seen, seen)
    assert len(tags) == 2, "who sees something else is told that it is"


async def test_group_policy_overrides_space_policy(node: Node) -> None:
    admin, alice, bob = await node.admin(), await node.user(), await node.user("bobby")
    await expect_ok(await node.post(GROUPS, FOUNDERS, admin), 201)
    await node.post(f"{GROUPS}/founders/members", {"add": [await id_of(node, alice)]}, admin)
    limits = [{"group": "founders", "policy": {"longest_minutes": 120}}]
    body = {"policy": {"longest_minutes": 60}, "group_policies": limits}
    await expect_ok(await node.patch(HQ, body, admin))
    shown = (await get_space(node))["group_policies"]
    assert [(each["group"], each["policy"]["longest_minutes"]) for each in shown] == [(FOUNDERS, 120)]
    await expect_problem(await post_booking(node, bob, slots=2), 422, "too-long")
    await expect_ok(await post_booking(node, alice, slots=2), 201)
    await expect_problem(await node.delete(f"{GROUPS}/founders", admin), 409, "group-in-use")
    everywhere = [{"group": "founders", "policy": {"one_seat_everywhere": True}}]
    for wrong in (limits * 2, everywhere):
        await expect_problem(await node.patch(HQ, {"group_policies": wrong}, admin), 422, "invalid-body")


async def test_per_user_booking_limits_and_temporary_booking_ban_are_enforced(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    path = f"/api/v1/admin/users/{await id_of(node, alice)}"
    own = {"space_id": "hq", "policy": {"longest_minutes": 60}}
    barred = {"starts_at": f"{TOMORROW}T12:00:00+03:00", "ends_at": f"{TOMORROW}T13:58:00+03:00"}
    assert (await node.post(path + "/limits", {"policies": [own], "barred": barred}, admin)).status == 204
    await expect_problem(await post_booking(node, alice, slots=2), 422, "too-long")
    refused = await expect_problem(
        await post_booking(node, alice, starts_at=f"{TOMORROW}T13:00:00+03:00"), 409, "barred"
    )
    assert refused["next_start"] == f"{TOMORROW}T11:00:00+00:00"
    for shown in (
        (await expect_ok(await node.get(path, admin)))["limits"],
        (await expect_ok(await node.get("/api/v1/me/export", alice)))["profile"]["limits"],
    ):
        assert shown["barred"] == {
            "starts_at": f"{TOMORROW}T09:00:00+00:00",
            "ends_at": f"{TOMORROW}T11:00:00+00:00",
        }
        assert [(each["space_id"], each["policy"]["longest_minutes"]) for each in shown["policies"]] == [
            ("hq", 60)
        ]
    await expect_problem(await node.post(path + "/limits", {}, alice), 403, "forbidden")
    for wrong, code in (
        ({"policies": [own, own]}, "invalid-body"),
        ({"policies": [{**own, "space_id": "none"}]}, "unknown-space"),
        ({"barred": {**barred, "ends_at": barred["starts_at"]}}, "invalid-body"),
    ):
        await expect_problem(await node.post(path + "/limits", wrong, admin), 422, code)
    assert (await node.post(path + "/limits", {"policies": [], "barred": None}, admin)).status == 204
    assert (await expect_ok(await node.get(path, admin)))["limits"] == {"policies": [], "barred": None}
    await expect_ok(await post_booking(node, alice, starts_at=f"{TOMORROW}T13:00:00+03:00", slots=2), 201)


async def test_hidden_zone_is_omitted_from_current_seat_status_kiosks_and_calendars(node: Node) -> None:
    """The exception is a kiosk that staff set up for the hidden seat itself."""
    admin, bob = await reserve_attic(node, hidden=True), await node.user("bobby")
    await expect_ok(await post_booking(node, admin), 201)
    for token, seen in ((bob, False), (admin, True)):
        assert ("Desk A1" in await (await node.get("/api/v1/spaces/hq/now", token)).text()) == seen
        feed = await expect_ok(await node.post("/api/v1/me/calendars", {"space_id": "hq"}, token), 201)
        assert ("Desk A1" in await (await node.get(feed["path"])).text()) == seen
    for seat_id in (None, "A1"):
        body = {"name": "Door", "seat_id": seat_id}
        key = (await expect_ok(await node.post("/api/v1/spaces/hq/kiosks", body, admin), 201))["key"]
        assert ("Desk A1" in await (await node.get(f"/api/v1/kiosks/{key}")).text()) == bool(seat_id)


async def test_booking_moved_past_midnight_counts_toward_quota_of_next_day(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    await expect_ok(
        await node.patch("/api/v1/admin/spaces/berlin", {"policy": {"daily_minutes": 240}}, admin)
    )
    place = {"space_id": "berlin", "seat_id": "D1", "slots": 4}
    await expect_ok(await post_booking(node, alice, starts_at="2026-12-02T10:00:00+01:00", **place), 201)
    night = await expect_ok(
        await post_booking(node, alice, starts_at="2026-12-01T22:00:00+01:00", **place), 201
    )
    path = f"/api/v1/bookings/{night['id']}/move"
    await expect_ok(await node.post(path, {"starts_at": "2026-12-01T23:00:00+01:00", "slots": 3}, alice))
    answer = await node.post(path, {"starts_at": "2026-12-02T00:00:00+01:00", "slots": 2}, alice)
    await expect_problem(answer, 409, "too-much-that-day")
