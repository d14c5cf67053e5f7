"""Tests for warnings when a change waives passes or ends fixed desks, and for suggestions that prefer free seats."""

from typing import Any

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.passes import PassOffice
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok

PAYING = {"passes_required": True, "one_seat_at_a_time": True}
FREE = "books-without-passes"


def subjects(response: dict[str, Any]) -> list[tuple[str, str | None]]:
    return [
        (
            warning["code"],
            (warning["user"] or {}).get("login")
            or (warning["group"] or {}).get("id")
            or warning["zone"]
            or warning["seat_id"],
        )
        for warning in response["warnings"]
    ]


async def revise(office: PassOffice, path: str = "", **body: Any) -> list[tuple[str, str | None]]:
    """Apply a change and return its warnings, asserting that a dry run gives the same warnings."""
    preview = await expect_ok(await office.node.patch(f"{HQ}{path}?dry_run=true", body, office.admin))
    response = await expect_ok(await office.node.patch(HQ + path, body, office.admin))
    assert preview["warnings"] == response["warnings"]
    return subjects(response)


async def test_policy_change_warns_only_if_it_drops_a_requirement_of_passes(office: PassOffice) -> None:
    assert await revise(office, policy=PAYING) == []
    assert await revise(office, group_policies=[{"group": "team", "policy": {"horizon_days": 60}}]) == []
    assert await revise(office, policy={"passes_required": False}) == [(FREE, None)]
    assert await revise(office, group_policies=[{"group": "team", "policy": PAYING}]) == []
    assert await revise(office, group_policies=[]) == [(FREE, "team")]


async def test_freeing_a_paid_zone_warns_and_freeing_its_seat_needs_consent(office: PassOffice) -> None:
    await office.set(policy={"passes_required": False, "one_seat_at_a_time": True})
    assert await revise(office, "/seats/A1", zone="attic") == []
    assert await revise(office, zone_rules=[{"zone": "attic", "groups": [], "passes_required": True}]) == []
    assert (await office.node.patch(HQ + "/seats/A1", {"zone": ""}, office.admin)).status == 409
    assert await revise(office, zone_rules=[{"zone": "attic", "groups": [], "approval_minutes": 60}]) == [
        (FREE, "attic")
    ]


@pytest.mark.parametrize(
    ("method", "path", "body", "seats"),
    [
        ("patch", "/seats/A1", {"retired": True}, ["A1"]),
        ("patch", "/seats/A2", {"kind": "room", "capacity": 4}, ["A2"]),
        ("patch", "/seats/A1", {"label": "Window"}, []),
        ("post", "/seat-changes", {"change": [{"id": "A1", "kind": "room", "capacity": 4}]}, ["A1"]),
        ("patch", "", {"retired": True}, ["A1", "A2"]),
    ],
)
async def test_dry_run_lists_fixed_desk_assignments_that_would_end(
    office: PassOffice, method, path, body, seats
) -> None:
    for seat, user_id, days in (("A1", office.alice_id, 0), ("A2", office.bob_id, 9)):
        desk = {"seat_id": seat, "user_id": user_id, "from": office.day(days)}
        await office.post("/api/v1/spaces/hq/assignments", desk, status=201)
    send, state = getattr(office.node, method), office.node.replica.state
    before = set(state.assignments.by_id)
    preview = await expect_ok(await send(f"{HQ}{path}?dry_run=true", body, office.admin))
    assert (preview["affected"], [desk["seat_id"] for desk in preview["assignments"]]) == (len(seats), seats)
    await expect_ok(await send(HQ + path, body | {"affected_token": preview["token"]}, office.admin))
    store = state.assignments
    remaining = {desk.id for desk in store.of_space("hq") if not store.is_over(desk, state.now_ms)}
    assert before - remaining == {desk["id"] for desk in preview["assignments"]}


async def test_conflict_on_retiring_seat_lists_its_fixed_desk_assignments(office: PassOffice) -> None:
    await office.grant(1)
    await office.book(2)
    desk = {"seat_id": "A1", "user_id": office.bob_id, "from": office.day(5)}
    await office.post("/api/v1/spaces/hq/assignments", desk, status=201)
    response = await office.node.patch(f"{HQ}/seats/A1", {"retired": True}, office.admin)
    affected = (await expect_problem(response, 409, "affected-changed"))["affected"]
    assert (affected["count"], affected["assignments"][0]["user"]["login"]) == (2, "bob")


async def test_suggestions_rank_seats_that_cost_no_pass_first(office: PassOffice) -> None:
    async def offered(path: str, days: int) -> list[str]:
        response = await office.get(f"/api/v1/{path}?space_id=hq&date={office.day(days)}&time=15:00")
        return [item["seat_id"] for item in response["items"]]

    await revise(office, "/seats/A1", zone="attic")
    await office.set(
        policy={"passes_required": False},
        zone_rules=[{"zone": "attic", "groups": [], "passes_required": True}],
    )
    await office.grant(5)
    await office.book(2)
    await office.book(3)
    assert await offered("suggestions", 4) == ["A2", "A3", "B1", "A1"]
    # Alice's usual desk ranks first on a date that she has already paid for.
    assert (await offered("suggestions", 3))[0] == "A1"
    await revise(office, "/seats/A2", kind="room", capacity=2, zone="attic")
    await revise(office, "/seats/A3", kind="room", capacity=8)
    await office.grant(5, unit="room_hour")
    assert await offered("rooms", 4) == ["A3", "A2"]


async def test_pass_grant_to_group_is_visible_only_to_its_members(office: PassOffice) -> None:
    await office.grant(3, group_id="team")
    for token, count in ((office.alice, 1), (await office.node.user("carol"), 0)):
        assert len((await office.get("/api/v1/events?after=0&type=deskraft.passes", token))["items"]) == count


@pytest.mark.parametrize(
    ("cutoff", "hour", "action", "refunded"),
    [
        (0, 9, "cancel", 4),
        (0, 10, "cancel", 3),
        (0, 10, "end", 3),
        (60, 10, "end", 2),
        (60, 9, "cancel", None),
    ],
)
async def test_refund_preview_matches_actual_refund(
    office: PassOffice, cutoff, hour, action, refunded
) -> None:
    await revise(office, "/seats/A1", kind="room", capacity=4)
    await office.set(room_policy={"cancel_cutoff_minutes": cutoff})
    await office.grant(4, unit="room_hour")
    booking = await office.book(2, slots=4)
    await office.go_to(2, hour, 30)
    await expect_problem(await office.node.get(f"{booking}/refund", office.bob), 404, "booking-not-found")
    preview = await office.get(f"{booking}/refund")
    assert (preview["paid"], preview["if_ended" if action == "end" else "if_cancelled"]) == (4, refunded)
    response = await office.node.post(f"{booking}/{action}", {}, office.alice)
    assert (response.ok, await office.left()) == (refunded is not None, refunded or 0)
