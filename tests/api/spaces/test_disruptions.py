"""Tests that closures and outages reach the holders of fixed desks and the owners of kept bookings, with their cause."""

from typing import Any

import pytest

from deskraft.node.delivery.localization import Reader
from deskraft.node.delivery.mail.assignments import disruption_email
from deskraft.node.delivery.mail.content import about
from deskraft.statemachine.booking.assignments.model import AssignmentAffected
from deskraft.statemachine.booking.bookings.model import BookingAffected
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_clerk, id_of
from tests.api.support.bookings import PLACE
from tests.api.support.imports import import_table, line_errors
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok, get_items

ASSIGNMENTS, INBOX = "/api/v1/spaces/hq/assignments", "/api/v1/me/inbox"
TUESDAY = "2026-12-01"
OUTAGE = {"starts_at": "2026-12-01T09:00:00+03:00", "ends_at": "2026-12-01T18:00:00+03:00", "reason": "Leak"}


async def assign(node: Node, token: str, seat_id: str = "A1", **more: Any) -> dict[str, Any]:
    body = {"seat_id": seat_id, "user_id": await id_of(node, token), "from": TUESDAY} | more
    return await expect_ok(await node.post(ASSIGNMENTS, body, await node.admin()), 201)


async def confirm(node: Node, method: str, path: str, body: dict[str, Any]) -> dict[str, Any]:
    send, admin = getattr(node, method), await node.admin()
    preview = await expect_ok(await send(f"{path}?dry_run=true", body, admin))
    await expect_ok(await send(path, body | {"affected_token": preview["token"]}, admin))
    return preview


async def notices(node: Node, token: str, kind: str) -> list[dict[str, Any]]:
    return [
        item["data"] for item in await get_items(node, INBOX, token) if item["type"] == f"deskraft.{kind}"
    ]


def last_email(node: Node) -> str:
    state = node.replica.state
    events = (event for _, _, event in state.feed.after((0, 0), 1_000))
    event = [event for event in events if isinstance(event, AssignmentAffected | BookingAffected)][-1]
    write = disruption_email if isinstance(event, AssignmentAffected) else about
    email = write(event, state, Reader("en"))
    return "\n".join((email.opening, *(f"{name}: {value}" for name, value in email.facts)))


async def test_closure_lists_the_fixed_desks_that_lose_time_and_tells_each_holder_once(node):
    alice, bob = await node.user(), await node.user("bob")
    desks = [await assign(node, alice, weekdays=["tue"]), await assign(node, alice, "A2", weekdays=["wed"])]
    await assign(node, bob, weekdays=["fri"])
    body = {"first": TUESDAY, "last": "2026-12-03", "reason": "Repairs", "if_affected": "cancel"}
    preview = await confirm(node, "post", f"{HQ}/days", body)
    assert ([desk["id"] for desk in preview["fixed_desks"]], preview["token"]) == (
        [d["id"] for d in desks],
        "",
    )
    await confirm(node, "post", f"{HQ}/days", body)
    (notice,) = await notices(node, alice, "assignment.affected")
    assert (notice["first"], notice["last"], notice["reason"]) == (TUESDAY, "2026-12-02", "Repairs")
    assert await notices(node, bob, "assignment.affected") == []
    assert "2 December 2026: Closed\nReason: Repairs" in last_email(node)
    assert len(await get_items(node, ASSIGNMENTS, await node.admin())) == 3


async def test_shorter_weekly_hours_reach_the_holder_with_the_new_week(node):
    await assign(node, await node.user())
    await confirm(node, "patch", HQ, {"hours": {"sat": {"opens": "10:00", "closes": "14:00"}}})
    assert "Saturday: 10:00–14:00" in last_email(node)


async def test_holder_who_gave_the_day_away_is_not_told_of_its_closure(node):
    alice = await node.user()
    desk = await assign(node, alice)
    await expect_ok(await node.post(f"{ASSIGNMENTS}/{desk['id']}/release", {"first": "2026-12-02"}, alice))
    assert (await confirm(node, "post", f"{HQ}/days", {"first": "2026-12-02"}))["fixed_desks"] == []


@pytest.mark.parametrize("is_assigned_first", [True, False])
async def test_holder_is_told_of_the_desks_outage_with_its_reason(node, is_assigned_first):
    alice = await node.user()
    if is_assigned_first:
        await assign(node, alice)
    preview = await confirm(node, "patch", f"{HQ}/seats/A1", {"outages": [OUTAGE]})
    assert len(preview["fixed_desks"]) == is_assigned_first
    if not is_assigned_first:
        assert (await assign(node, alice))["outage"]["reason"] == "Leak"
    await confirm(node, "patch", f"{HQ}/seats/A1", {"outages": [OUTAGE], "label": "Corner"})
    assert [notice["reason"] for notice in await notices(node, alice, "assignment.affected")] == ["Leak"]
    assert "Out of service: Tuesday, 1 December 2026, 09:00–18:00" in last_email(node)


@pytest.mark.parametrize("version", [10, 11])
@pytest.mark.parametrize(
    ("path", "body"),
    [
        (f"{HQ}/seats/A1", {"retired": True}),
        (f"{HQ}/seats/A1", {"kind": "room", "capacity": 4}),
        (HQ, {"retired": True}),
    ],
)
async def test_change_that_ends_a_fixed_desk_needs_consent(node, path, body, version):
    node.replica.state.version = version
    alice = await node.user()
    desk = await assign(node, alice)
    refusal = await expect_problem(await node.patch(path, body, await node.admin()), 409, "affected-changed")
    assert [ended["id"] for ended in refusal["affected"]["assignments"]] == [desk["id"]]
    assert (await confirm(node, "patch", path, body))["token"] == refusal["affected"]["token"]
    assert len(await notices(node, alice, "assignment.ended")) == 1


async def test_import_asks_before_a_fixed_desk_becomes_a_room(node):
    await assign(node, await node.user())
    table = "seat,kind,capacity\nA1,room,4"
    assert line_errors(await import_table(node, "seats", table)) == [(2, "ends-fixed-desk")]
    assert (await import_table(node, "seats", table, answers={"fixed-desks": "end"}))["changed"] == 1


async def test_retiring_a_space_lists_its_staff(node):
    clerk_id = await id_of(node, await create_clerk(node))
    assert [user["id"] for user in (await confirm(node, "patch", HQ, {"retired": True}))["staff"]] == [
        clerk_id
    ]


@pytest.mark.parametrize(("then", "kind"), [("keep", "booking.affected"), ("cancel", "booking.cancelled")])
async def test_outages_reason_reaches_the_owner_of_a_booking(node, then, kind):
    alice = await node.user()
    await expect_ok(await node.post(BOOKINGS, PLACE, alice), 201)
    await confirm(node, "patch", f"{HQ}/seats/A1", {"outages": [OUTAGE], "if_affected": then})
    assert [notice["reason"] for notice in await notices(node, alice, kind)] == ["Leak"]


async def test_staff_see_the_outage_of_a_request_and_its_owner_is_told_again_on_approval(node):
    alice, admin = await node.user(), await node.admin()
    await expect_ok(await node.patch(HQ, {"policy": {"approval_minutes": 600}}, admin))
    booking = await (await node.post(BOOKINGS, PLACE, alice)).json()
    await confirm(node, "patch", f"{HQ}/seats/A1", {"outages": [OUTAGE]})
    (request,) = await get_items(node, "/api/v1/spaces/hq/requests", admin)
    assert request["outage"]["reason"] == "Leak"
    await expect_ok(await node.post(f"{BOOKINGS}/{booking['id']}/approve", {}, admin))
    assert len(await notices(node, alice, "booking.affected")) == 2
    assert "will be out of service" in last_email(node)


async def test_kept_booking_in_closed_time_is_marked_and_its_email_gives_the_new_hours(node):
    alice = await node.user()
    await expect_ok(await node.post(BOOKINGS, PLACE, alice), 201)
    await confirm(
        node, "post", f"{HQ}/days", {"first": TUESDAY, "opens": "16:00", "closes": "18:00", "reason": "Party"}
    )
    assert [booking["space_closed"] for booking in await get_items(node, BOOKINGS, alice)] == [True]
    assert "Reason: Party\nOpening hours: Tuesday, 1 December 2026: 16:00–18:00" in last_email(node)
    await confirm(node, "post", f"{HQ}/days", {"first": TUESDAY, "usual": True})
    assert [booking["space_closed"] for booking in await get_items(node, BOOKINGS, alice)] == [False]
