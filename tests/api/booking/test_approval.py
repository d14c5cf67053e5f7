"""HTTP tests of bookings that require staff approval."""

import pytest

from deskraft.api.booking import approval
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_clerk, id_of
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.paths import BOOKINGS, HQ, REQUESTS
from tests.api.support.spaces import require_approval

AVAILABILITY = "/api/v1/spaces/hq/availability?date=2026-12-01"


async def test_staff_can_list_and_approve_booking_request(node: Node) -> None:
    await require_approval(node)
    alice, clerk, other = (
        await node.user(),
        await create_clerk(node),
        await create_clerk(node, "berlin", login="other"),
    )
    wanted = await create_booking(node, alice, note="a workshop")
    assert wanted["status"] == "requested"
    await expect_problem(await node.post(BOOKINGS, PLACE, other), 409, "seat-taken")
    day = await (await node.get(AVAILABILITY)).json()
    assert day["seats"][0]["slots"].count("taken") == 1
    found = await (await node.get(REQUESTS, clerk)).json()
    (item,) = found.pop("items")
    assert found == {"space_id": "hq", "timezone": "Europe/Moscow"}
    assert (item["id"], item["user"], item["note"]) == (
        wanted["id"],
        {"id": await id_of(node, alice), "login": "alice", "display_name": None},
        "a workshop",
    )
    assert item["created_at"] < item["lapses_at"] <= item["starts_at"]
    path = f"{BOOKINGS}/{wanted['id']}"
    for token in (alice, other):
        await expect_problem(await node.get(REQUESTS, token), 403, "forbidden")
    await expect_problem(await node.post(f"{path}/approve", None, alice), 403, "forbidden")
    await expect_problem(await node.post(f"{path}/approve", None, other), 404, "booking-not-found")
    for _ in range(2):
        answer = await node.post(f"{path}/approve", None, clerk)
        assert (answer.status, (await answer.json())["status"]) == (200, "confirmed")
    await expect_problem(await node.post(f"{path}/decline", None, clerk), 409, "not-requested")
    assert (await (await node.get(REQUESTS, clerk)).json())["items"] == []


async def test_decline_reason_appears_in_booking_history(node: Node) -> None:
    await require_approval(node)
    alice, clerk = await node.user(), await create_clerk(node)
    wanted = await create_booking(node, alice)
    path = f"{BOOKINGS}/{wanted['id']}"
    answer = await node.post(f"{path}/decline", {"reason": "a workshop"}, clerk)
    assert (await answer.json())["status"] == "declined"
    steps = (await (await node.get(f"{path}/history", alice)).json())["items"]
    assert [(each["kind"], each["reason"]) for each in steps] == [
        ("requested", None),
        ("declined", "a workshop"),
    ]
    mine = await (await node.get(f"{BOOKINGS}?status=declined", alice)).json()
    assert [each["id"] for each in mine["items"]] == [wanted["id"]]
    await expect_problem(
        await node.post(REQUESTS.replace("hq", "none"), None, clerk), 405, "method-not-allowed"
    )
    await expect_problem(await node.get(REQUESTS.replace("hq", "none"), clerk), 404, "not-found")


async def test_zone_rule_can_require_booking_approval_only_for_seats_in_that_zone(node: Node) -> None:
    """A zone rule needs no groups to require approval, but a rule with no effect is rejected."""
    admin = await node.admin()
    answer = await node.patch(f"{HQ}/seats/A1", {"zone": "rooms"}, admin)
    assert answer.status == 200, await answer.text()
    nothing = {"zone_rules": [{"zone": "rooms", "groups": []}]}
    await expect_problem(await node.patch(HQ, nothing, admin), 422, "invalid-body")
    await require_approval(node, zone_rules=[{"zone": "rooms", "groups": [], "approval_minutes": 60}])
    space = await (await node.get("/api/v1/spaces/hq")).json()
    assert space["zone_rules"] == [
        {
            "zone": "rooms",
            "groups": [],
            "release_minutes": 0,
            "hidden": False,
            "approval_minutes": 60,
            "passes_required": False,
        }
    ]
    alice = await node.user()
    assert (await create_booking(node, alice))["status"] == "requested"
    assert (await create_booking(node, alice, seat_id="A2"))["status"] == "confirmed"


async def test_one_member_cannot_crowd_others_out_of_request_list(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(approval, "MAX_REQUESTS_SHOWN", 3)
    await require_approval(node)
    eve, bob, clerk = await node.user("eve"), await node.user("bob"), await create_clerk(node)
    ids = [
        (await create_booking(node, token, starts_at=f"2026-12-01T{hour}:00:00+03:00", slots=1))["id"]
        for hour, token in enumerate([eve] * 4 + [bob], 10)
    ]
    items = (await (await node.get(REQUESTS, clerk)).json())["items"]
    assert [item["id"] for item in items] == [ids[0], ids[1], ids[4]]
