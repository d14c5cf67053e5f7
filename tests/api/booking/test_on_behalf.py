"""Tests for staff and deputies managing another user's series and waitlist entries, and for series approval by staff."""

import pytest

from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_clerk, create_staff_or_deputy, id_of
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.paths import BOOKINGS, HQ, REQUESTS
from tests.api.support.responses import expect_ok, get_items
from tests.api.support.spaces import require_approval

SERIES, WAITLIST = "/api/v1/series", "/api/v1/waitlist"
WEEKLY = PLACE | {"rrule": "FREQ=WEEKLY;COUNT=3"}


@pytest.mark.parametrize("mode", ["all", "free"])
@pytest.mark.parametrize("kind", ["staff", "deputy"])
async def test_staff_or_delegate_books_moves_and_cancels_recurring_booking_for_user(
    node: Node, kind: str, mode: str
) -> None:
    alice = await node.user()
    helper, alice_id = await create_staff_or_deputy(node, kind, alice), await id_of(node, alice)
    made = await expect_ok(await node.post(SERIES, WEEKLY | {"user_id": alice_id, "mode": mode}, helper), 201)
    path = f"{SERIES}/{made['id']}"
    assert [each["user_id"] for each in await get_items(node, path, helper)] == [alice_id] * 3
    assert await get_items(node, SERIES, helper) == []
    assert (
        await get_items(node, f"{SERIES}?user_id={alice_id}", helper)
        == await get_items(node, SERIES, alice)
        != []
    )
    steps = await get_items(node, f"{BOOKINGS}/{made['items'][0]['booking']['id']}/history", alice)
    assert steps[0]["by_user_id"] == await id_of(node, helper)
    moved = await expect_ok(await node.post(path + "/move", {"seat_id": "A2"}, helper))
    assert [each["booking"]["seat_id"] for each in moved["items"]] == ["A2"] * 3
    assert len((await expect_ok(await node.post(path + "/cancel", None, helper)))["cancelled"]) == 3
    assert differences(node.replica.state) == []


@pytest.mark.parametrize("kind", ["staff", "deputy"])
async def test_recurring_booking_made_for_another_user_counts_toward_that_users_limits(
    node: Node, kind: str
) -> None:
    alice = await node.user()
    helper, body = (
        await create_staff_or_deputy(node, kind, alice),
        WEEKLY | {"user_id": await id_of(node, alice)},
    )
    await expect_ok(await node.patch(HQ, {"policy": {"live_bookings": 3}}, await node.admin()))
    await create_booking(node, alice, seat_id="B1")
    await expect_problem(await node.post(SERIES, body, helper), 409, "too-many-live")
    made = await expect_ok(await node.post(SERIES, body | {"mode": "free"}, helper), 201)
    assert [each["code"] for each in made["items"]] == ["ok", "ok", "too-many-live"]


@pytest.mark.parametrize("kind", ["staff", "deputy"])
async def test_staff_or_delegate_manages_waitlist_entry_for_user(node: Node, kind: str) -> None:
    alice = await node.user()
    helper, alice_id = await create_staff_or_deputy(node, kind, alice), await id_of(node, alice)
    taken = await create_booking(node, helper)
    first = await expect_ok(await node.post(WAITLIST, PLACE | {"user_id": alice_id}, helper), 201)
    assert (
        await get_items(node, f"{WAITLIST}?user_id={alice_id}", helper)
        == await get_items(node, WAITLIST, alice)
        == [first]
    )
    assert await expect_ok(await node.get(f"{WAITLIST}/{first['id']}", helper)) == first
    assert (await node.post(f"{WAITLIST}/{first['id']}/leave", None, helper)).status == 204
    await expect_ok(await node.post(WAITLIST, PLACE | {"user_id": alice_id}, helper), 201)
    await expect_ok(await node.post(f"{BOOKINGS}/{taken['id']}/cancel", None, helper))
    assert [each["status"] for each in await get_items(node, BOOKINGS, alice)] == ["confirmed"]


async def test_staff_list_a_members_bookings_only_while_they_are_staff_of_the_space(node: Node) -> None:
    alice, admin = await node.user(), await node.admin()
    clerk = await create_staff_or_deputy(node, "staff", alice)
    booking = await create_booking(node, alice, subject="Interview")
    path = f"{BOOKINGS}?user_id={await id_of(node, alice)}"
    for reader in (clerk, admin):
        (listed,) = await get_items(node, path, reader)
        assert listed["id"] == booking["id"]
        assert "Interview" not in str(listed)
    staff_path = f"/api/v1/admin/users/{await id_of(node, clerk)}/staff"
    assert (await node.post(staff_path, {"staff_of": ["berlin"]}, admin)).status == 204
    assert await get_items(node, path, clerk) == []


async def test_other_users_and_staff_of_other_spaces_cannot_act_on_behalf(node: Node) -> None:
    alice, eve, elsewhere = await node.user(), await node.user("eve"), await create_clerk(node, "berlin")
    whose = {"user_id": await id_of(node, alice)}
    series = f"{SERIES}/{(await expect_ok(await node.post(SERIES, WEEKLY, alice), 201))['id']}"
    await create_booking(node, eve, seat_id="A2")
    entry = f"{WAITLIST}/{(await expect_ok(await node.post(WAITLIST, PLACE | {'seat_id': 'A2'}, alice), 201))['id']}"
    for token in (eve, elsewhere):
        await expect_problem(await node.post(SERIES, WEEKLY | whose, token), 403, "forbidden")
        await expect_problem(await node.post(WAITLIST, PLACE | whose, token), 403, "forbidden")
        await expect_problem(await node.get(series, token), 404, "series-not-found")
        for action, body in (("move", {"seat_id": "A3"}), ("cancel", None), ("approve", None)):
            await expect_problem(await node.post(f"{series}/{action}", body, token), 404, "series-not-found")
        await expect_problem(await node.get(entry, token), 404, "waiting-not-found")
        await expect_problem(await node.post(entry + "/leave", None, token), 404, "waiting-not-found")
    for path in (BOOKINGS, SERIES, WAITLIST):
        await expect_problem(await node.get(f"{path}?user_id={whose['user_id']}", eve), 403, "forbidden")
        assert await get_items(node, f"{path}?user_id={whose['user_id']}", elsewhere) == []
    answer = await node.post(SERIES, WEEKLY | {"user_id": "nobody"}, await node.admin())
    await expect_problem(answer, 404, "user-not-found")


@pytest.mark.parametrize(("action", "status"), [("approve", "confirmed"), ("decline", "declined")])
async def test_staff_approves_or_declines_whole_series(node: Node, action: str, status: str) -> None:
    await require_approval(node)
    alice, clerk = await node.user(), await create_clerk(node)
    made = await expect_ok(await node.post(SERIES, WEEKLY, alice), 201)
    single = await create_booking(node, alice, seat_id="A2")
    asked = await get_items(node, REQUESTS, clerk)
    assert {each["id"]: each["series_id"] for each in asked}[single["id"]] is None
    assert [each["series_id"] for each in asked].count(made["id"]) == 3
    await expect_ok(await node.post(f"{BOOKINGS}/{made['items'][0]['booking']['id']}/approve", None, clerk))
    path = f"{SERIES}/{made['id']}"
    await expect_problem(await node.post(f"{path}/{action}", None, alice), 403, "forbidden")
    assert len((await expect_ok(await node.post(f"{path}/{action}", None, clerk)))["items"]) == 2
    assert (await expect_ok(await node.post(f"{path}/{action}", None, clerk)))["items"] == []
    assert [each["status"] for each in await get_items(node, path, alice)] == ["confirmed", status, status]
    assert [each["id"] for each in await get_items(node, REQUESTS, clerk)] == [single["id"]]
