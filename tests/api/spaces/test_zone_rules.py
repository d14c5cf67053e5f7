"""Tests that a zone's rules follow its new name, and that other moves between zones need consent."""

from typing import Any

import pytest
from msgspec.structs import replace

from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import id_of
from tests.api.support.bookings import PLACE
from tests.api.support.imports import assert_valid_state, import_table, line_errors, run_job
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok

CHANGES = f"{HQ}/seat-changes"
RESERVED = {"groups": ["acme"], "hidden": True, "release_minutes": 5}
APPROVED = {"groups": [], "approval_minutes": 60}


async def arrange(node: Node, zones: dict[str, str], rules: dict[str, dict[str, Any]]) -> str:
    """Put the seats into their zones, give the zones their rules, and return the administrator's token."""
    admin = await node.admin()
    await expect_ok(await node.post("/api/v1/admin/groups", {"id": "acme", "name": "Acme"}, admin), 201)
    await expect_ok(await node.post(CHANGES, moves(**zones), admin))
    zone_rules = [{"zone": zone} | rule for zone, rule in rules.items()]
    await expect_ok(await node.patch(HQ, {"zone_rules": zone_rules}, admin))
    return admin


def moves(**zones: str) -> dict[str, Any]:
    return {"change": [{"id": seat_id, "zone": zone} for seat_id, zone in zones.items()]}


def stored(node: Node) -> dict[str, tuple[str, ...]]:
    assert_valid_state(node.replica.state)
    return {zone.zone: zone.groups for zone in node.replica.state.spaces.rules["hq"].zones}


@pytest.mark.parametrize("way", ["seat", "seats", "import", "job"])
async def test_renamed_zone_keeps_its_rules_and_its_old_name_loses_them(node, way):
    admin = await arrange(node, {"A1": "Room"}, {"Room": RESERVED})
    index = node.replica.state.spaces.by_id["hq"].revision
    if way == "seat":
        await expect_ok(
            await node.patch(f"{HQ}/seats/A1", {"zone": "East"}, admin, **{"If-Match": f'"{index}"'})
        )
    elif way == "seats":
        await expect_ok(await node.post(CHANGES, moves(A1="East"), admin))
    else:
        table = "Desk,Zone\nA1,East"
        await (import_table(node, "seats", table) if way == "import" else run_job(node, table, "seats"))
    (zone,) = node.replica.state.spaces.rules["hq"].zones
    assert (zone.zone, zone.groups, zone.hidden, zone.release_minutes) == ("East", ("acme",), True, 5)
    assert (await node.post(BOOKINGS, PLACE, await node.user())).status >= 400


async def test_zone_that_is_renamed_desk_by_desk_keeps_its_rules_until_it_is_empty(node):
    admin = await arrange(node, {"A1": "Room", "A2": "Room"}, {"Room": RESERVED})
    await expect_ok(await node.post(CHANGES, moves(A1="East"), admin))
    assert stored(node) == {"East": ("acme",), "Room": ("acme",)}
    await expect_ok(await node.post(CHANGES, moves(A2="east"), admin))
    assert stored(node) == {"East": ("acme",)}


async def test_zone_with_a_retired_desk_is_not_empty(node):
    admin = await arrange(node, {"A1": "Room", "A2": "Room"}, {"Room": RESERVED})
    await expect_ok(await node.patch(f"{HQ}/seats/A2", {"retired": True}, admin))
    await expect_ok(await node.post(CHANGES, moves(A1="East"), admin))
    assert stored(node) == {"East": ("acme",), "Room": ("acme",)}


@pytest.mark.parametrize(("target", "rules_of"), [("Hall", None), ("", None), ("Unused", "Unused")])
async def test_move_out_of_a_zones_rules_needs_consent(node, target, rules_of):
    admin = await arrange(node, {"A1": "Room", "A2": "Hall"}, {"Room": RESERVED, "Unused": APPROVED})
    refusal = await expect_problem(await node.post(CHANGES, moves(A1=target), admin), 409, "affected-changed")
    (move,) = refusal["affected"]["zone_moves"]
    assert (move["zone"], move["to"], move["rules_of"]) == ("Room", target or None, rules_of)
    assert node.replica.state.spaces.details_of("hq", "A1").zone == "Room"
    consent = {"affected_token": refusal["affected"]["token"]}
    another_move = moves(A1="Hall" if target != "Hall" else "")
    await expect_problem(await node.post(CHANGES, another_move | consent, admin), 409, "affected-changed")
    await expect_ok(await node.post(CHANGES, moves(A1=target) | consent, admin))
    assert stored(node).keys() == {"Room", "Unused"}


async def test_open_desk_joins_a_zone_with_rules_without_consent(node):
    admin = await arrange(node, {"A1": "Room", "A2": "Hall"}, {"Room": RESERVED})
    await expect_ok(await node.post(CHANGES, moves(A2="Room"), admin))


@pytest.mark.parametrize(("choice", "groups"), [({}, ()), ({"rules_of": "room"}, ("acme",))])
@pytest.mark.parametrize("version", [10, 11])
async def test_one_new_name_for_different_rules_needs_consent_that_says_whose_it_gets(
    node, choice, groups, version
):
    node.replica.state.version = version
    admin = await arrange(node, {"A1": "Room", "A2": "Lab"}, {"Room": RESERVED, "Lab": APPROVED})
    body = moves(A1="Both", A2="both") | choice
    await expect_problem(await node.post(CHANGES, body, admin), 409, "affected-changed")
    preview = await expect_ok(await node.post(f"{CHANGES}?dry_run=true", body, admin))
    assert [move["rules_of"] for move in preview["zone_moves"]] == ["Room" if groups else "Lab"]
    await expect_ok(await node.post(CHANGES, body | {"affected_token": preview["token"]}, admin))
    assert stored(node) == {"Both": groups}


async def test_import_asks_before_a_desk_leaves_its_zones_rules(node):
    await arrange(node, {"A1": "Room", "A2": "Hall"}, {"Room": RESERVED})
    table = "Desk,Zone\nA1,hall"
    assert line_errors(await import_table(node, "seats", table)) == [(2, "loses-zone-rules")]
    assert (await import_table(node, "seats", table, answers={"zone-rules": "change"}))["changed"] == 1


async def test_typed_zone_names_get_the_existing_spelling(node):
    admin = await arrange(node, {"A1": "Acme Suite"}, {"acme  suite": RESERVED})
    await expect_ok(await node.post(f"{HQ}/seats", {"id": "N1", "zone": "ACME SUITE "}, admin), 201)
    assert stored(node) == {"Acme Suite": ("acme",)}
    day = await expect_ok(
        await node.get("/api/v1/spaces/hq/availability?date=2026-12-01&zone=acme+suite", admin)
    )
    assert [seat["id"] for seat in day["seats"]] == ["A1", "N1"]
    twice = [{"zone": zone} | RESERVED for zone in ("Acme Suite", "acme suite")]
    await expect_problem(await node.patch(HQ, {"zone_rules": twice}, admin), 422, "invalid-body")


@pytest.mark.parametrize("version", [10, 12])
async def test_only_a_whole_zone_changes_its_case_and_its_rules_follow(node, version):
    node.replica.state.version = version
    admin = await arrange(node, {"A1": "Acme suite", "A2": "Acme suite"}, {"Acme suite": RESERVED})
    await expect_ok(await node.post(CHANGES, moves(A1="ACME Suite"), admin))
    await expect_ok(await node.patch(f"{HQ}/seats/A2", {"zone": "ACME Suite"}, admin))
    await import_table(node, "seats", "Desk,Zone\nA1,ACME Suite\nA2,ACME Suite")
    assert stored(node) == {"Acme suite": ("acme",)}
    body = moves(A1="ACME Suite", A2="ACME Suite") | {"add": [{"id": "N1", "zone": "acme SUITE"}]}
    await expect_ok(await node.post(CHANGES, body, admin))
    assert stored(node) == {"ACME Suite": ("acme",)}
    zones = {node.replica.state.spaces.details_of("hq", seat_id).zone for seat_id in ("A1", "A2", "N1")}
    assert zones == {"ACME Suite"}


async def test_retired_seat_neither_prevents_a_change_of_case_nor_gives_new_seats_its_spelling(node):
    admin = await arrange(node, {"A1": "Loft", "A2": "Loft"}, {"Loft": RESERVED})
    await expect_ok(await node.patch(f"{HQ}/seats/A2", {"retired": True}, admin))
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"zone": "LOFT"}, admin))
    await expect_ok(await node.post(f"{HQ}/seats", {"id": "N1", "zone": "loft"}, admin), 201)
    assert [node.replica.state.spaces.details_of("hq", seat).zone for seat in ("A1", "N1")] == ["LOFT"] * 2
    assert stored(node)["LOFT"] == ("acme",)


@pytest.mark.slow
async def test_typed_name_means_the_zone_with_seats_and_not_an_older_rule_without_any(node):
    admin = await arrange(node, {"A1": "Hall"}, {"loft": RESERVED})
    state = node.replica.state
    state.put_seat_details(replace(state.spaces.details_of("hq", "A1"), zone="Loft"))
    await expect_ok(await node.patch(HQ, {"zone_rules": [{"zone": "LOFT"} | RESERVED]}, admin))
    assert stored(node) == {"Loft": ("acme",)}


async def test_reserving_a_zone_lists_the_bookings_of_outsiders_and_keeps_them(node):
    admin, insider = await arrange(node, {"A1": "Room", "A2": "Room"}, {}), await node.user("bob")
    await node.post("/api/v1/admin/groups/acme/members", {"add": [await id_of(node, insider)]}, admin)
    outsider = await expect_ok(await node.post(BOOKINGS, PLACE, await node.user()), 201)
    await expect_ok(await node.post(BOOKINGS, PLACE | {"seat_id": "A2"}, insider), 201)
    for query in ("?dry_run=true", ""):
        change = await expect_ok(
            await node.patch(HQ + query, {"zone_rules": [{"zone": "Room"} | RESERVED]}, admin)
        )
        assert [booking["id"] for booking in change["outsiders"]] == [outsider["id"]]
    assert node.replica.state.bookings.by_id[outsider["id"]].status == "confirmed"


async def test_moving_desks_into_a_reserved_zone_names_the_fixed_holders_outside_its_groups(node):
    admin = await arrange(node, {"B1": "Room"}, {"Room": RESERVED})
    for login, seat_id in (("ann", "A1"), ("bob", "A2")):
        terms = {"seat_id": seat_id, "user_id": await node.register(login), "from": "2026-12-01"}
        await expect_ok(await node.post("/api/v1/spaces/hq/assignments", terms, admin), 201)
    await node.post("/api/v1/admin/groups/acme/members", {"add": [terms["user_id"]]}, admin)
    body = {"change": [{"id": seat_id, "zone": "Room"} for seat_id in ("A1", "A2")]}
    preview = await expect_ok(await node.post(f"{HQ}/seat-changes?dry_run=true", body, admin))
    assert [desk["user"]["login"] for desk in preview["outsider_desks"]] == ["ann"]


async def test_import_asks_before_a_rename_while_the_cluster_cannot_move_rules(node):
    node.replica.state.version = 10
    await arrange(node, {"A1": "Room"}, {"Room": RESERVED})
    assert line_errors(await import_table(node, "seats", "Desk,Zone\nA1,East")) == [(2, "loses-zone-rules")]


@pytest.mark.parametrize("version", [10, 11])
async def test_rename_returns_the_spaces_revision_and_is_applied_once(node, version):
    node.replica.state.version = version
    admin = await arrange(node, {"A1": "Room"}, {"Room": RESERVED})
    spaces = node.replica.state.spaces.by_id
    headers = {"If-Match": f'"{spaces["hq"].revision}"', "Idempotency-Key": "rename-the-room-1"}
    change = await expect_ok(await node.patch(f"{HQ}/seats/A1", {"zone": "East"}, admin, **headers))
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"zone": "East"}, admin, **headers))
    assert (change["revision"], stored(node)) == (spaces["hq"].revision, {"East": ("acme",)})


async def test_retired_desk_whose_name_is_taken_returns_only_under_another_name(node):
    admin, path = await node.admin(), f"{HQ}/seats/A1"
    await expect_ok(await node.patch(path, {"retired": True, "label": "B2"}, admin))
    await expect_ok(await node.post(f"{HQ}/seats", {"label": "b2"}, admin), 201)
    await expect_problem(await node.patch(path, {"retired": False}, admin), 409, "seat-exists")
    restoring = {"change": [{"id": "A1", "retired": False}]}
    await expect_problem(await node.post(CHANGES, restoring, admin), 409, "seat-exists")
    await expect_ok(await node.patch(path, {"retired": False, "label": "B3"}, admin))
