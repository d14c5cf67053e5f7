"""Tests of the reads from which a screen learns the situation of the person whom it shows."""

from types import SimpleNamespace

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_clerk, id_of
from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS, GROUPS, HQ, PASSES, WEEK
from tests.api.support.responses import expect_ok

DAY = "2026-11-23"
ASSIGNMENTS = "/api/v1/spaces/hq/assignments"


def at(hour):
    return f"{DAY}T{hour:02}:00:00+03:00"


async def book(node, token, seat, hour, slots=1, **more):
    body = {"space_id": "hq", "seat_id": seat, "starts_at": at(hour), "slots": slots} | more
    return await expect_ok(await node.post(BOOKINGS, body, token), 201)


async def require_passes(node, admin, token, amount):
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": True}}, admin))
    grant = {"user_id": await id_of(node, token), "unit": "day", "amount": amount}
    await expect_ok(await node.post(PASSES, grant, admin), 201)


async def test_every_read_shows_has_left_as_an_early_end(node):
    admin, alice, bob = await node.admin(), await node.user(), await node.user("bob")
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"kind": "room", "capacity": 4}, admin))
    booking = await book(node, alice, "A1", 10, 4, attendees=[{"user_id": await id_of(node, bob)}])
    left_at = f"{DAY}T11:20:00+03:00"
    node.replica.set_clock(left_at)
    admin, path = await node.admin(), f"{BOOKINGS}/{booking['id']}"
    assert (await expect_ok(await node.post(f"{path}/free", None, admin)))["left_at"] == left_at
    step = (await expect_ok(await node.get(f"{path}/history", admin)))["items"][-1]
    assert (step["kind"], step["ends_at"]) == ("ended", left_at)
    (item,) = (await expect_ok(await node.get(f"/api/v1/spaces/hq/day?date={DAY}", admin)))["items"]
    assert item["left_at"] == left_at
    for login, name, value in (("alice", "cause", "ended"), ("bob", "notice", "updated")):
        token = (await node.tokens(login))["access_token"]
        data = (await expect_ok(await node.get("/api/v1/me/inbox", token)))["items"][0]["data"]
        assert (data[name], data["ends_at"]) == (value, left_at)


async def test_staff_learn_the_zones_that_are_closed_to_a_person_only_in_their_space(node):
    admin, clerk = await node.admin(), await create_clerk(node)
    bella_id = await node.register("bella")
    await node.register("carl")
    await node.post(GROUPS, {"id": "execs", "name": "Execs"}, admin)
    await node.post(f"{GROUPS}/execs/members", {"add": [bella_id]}, admin)
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"zone": "Board"}, admin))
    await expect_ok(await node.patch(HQ, {"zone_rules": [{"zone": "Board", "groups": ["execs"]}]}, admin))
    for login, closed in (("bella", []), ("carl", ["Board"])):
        person = await expect_ok(await node.get(f"/api/v1/people/{login}?space_id=hq", clerk))
        assert person["closed_zones"] == closed
    await expect_problem(await node.get("/api/v1/people/carl?space_id=berlin", clerk), 403, "forbidden")


async def test_only_a_deputy_reads_a_members_balance_and_gets_no_ledger(node):
    admin, alice, bob = await node.admin(), await node.user(), await node.user("bob")
    await require_passes(node, admin, alice, 3)
    path = f"/api/v1/me/passes?user_id={await id_of(node, alice)}"
    await expect_problem(await node.get(path, bob), 403, "forbidden")
    await node.put("/api/v1/me/deputies", {"logins": ["bob"]}, alice)
    passes = await expect_ok(await node.get(path, bob))
    assert ([balance["balance"] for balance in passes["balances"]], passes["ledger"]) == ([3], [])


@pytest.mark.parametrize("seat", [{}, {"seat_id": "A1"}])
async def test_waitlist_entry_says_when_the_passes_no_longer_cover_it(node, seat):
    admin, alice = await node.admin(), await node.user()
    for seat_id in ("A1", "A2", "A3", "B1"):
        await book(node, admin, seat_id, 10)
    await require_passes(node, admin, alice, 1)
    body = {"space_id": "hq", "starts_at": at(10)} | seat
    assert not (await expect_ok(await node.post("/api/v1/waitlist", body, alice), 201))["lacks_passes"]
    await book(node, alice, "A1", 10, starts_at="2026-11-24T10:00:00+03:00")
    (entry,) = (await expect_ok(await node.get("/api/v1/waitlist", alice)))["items"]
    assert (entry["position"], entry["lacks_passes"]) == (1, True)


@pytest.mark.slow
async def test_week_names_a_released_day_until_somebody_books_it(node):
    admin, alice = await node.admin(), await node.user()
    terms = {"seat_id": "A1", "user_id": await id_of(node, alice), "from": DAY, "weekdays": ["mon", "wed"]}
    desk = await expect_ok(await node.post(ASSIGNMENTS, terms, admin), 201)
    await node.post(f"{ASSIGNMENTS}/{desk['id']}/release", {"first": DAY, "last": "2026-11-25"}, alice)

    async def given_away():
        days = (await expect_ok(await node.get(WEEK, alice)))["days"]
        return [day["date"] for day in days if day.get("given_away")]

    assert await given_away() == [DAY, "2026-11-25"]
    await book(node, admin, "A1", 10)
    assert await given_away() == ["2026-11-25"]


@pytest.mark.parametrize(
    ("hours", "expected"), [((10, 1), None), ((12, 1), None), ((10, 6), 14), ((13, 3), 14), ((15, 1), 15)]
)
async def test_next_booking_of_a_seat_lies_outside_its_outage(node, hours, expected):
    admin = await node.admin()
    await book(node, await node.user(), "A1", *hours)
    outages = [{"starts_at": at(8), "ends_at": at(14)}]
    await change_space(SimpleNamespace(node=node, admin=admin), "/seats/A1", {"outages": outages})
    node.replica.set_clock(f"{DAY}T10:20:00+03:00")
    seat = (await expect_ok(await node.get("/api/v1/spaces/hq/now")))["seats"][0]
    assert (seat["next"] and seat["next"]["starts_at"]) == (expected and at(expected))
