"""Deputies and staff read a day as the person for whom they book."""

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_staff_or_deputy, id_of
from tests.api.support.bookings import create_booking
from tests.api.support.paths import GROUPS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import reserve_attic

DAY = "/api/v1/spaces/hq/availability?date=2026-12-01"


async def founder(node):
    """Let Alice use the hidden zone of A1, and return her token and id."""
    admin, alice = await reserve_attic(node, hidden=True), await node.user()
    alice_id = await id_of(node, alice)
    await node.post(f"{GROUPS}/founders/members", {"add": [alice_id]}, admin)
    await expect_ok(await node.patch(HQ, {"policy": {"daily_minutes": 180}}, admin))
    return alice, alice_id


@pytest.mark.parametrize("who", ["deputy", "staff"])
async def test_day_for_another_person_equals_that_persons_own(node, who):
    alice, alice_id = await founder(node)
    token = await create_staff_or_deputy(node, who, alice)
    await create_booking(node, alice, seat_id="A2")
    own = await expect_ok(await node.get(DAY, token))
    hers = await expect_ok(await node.get(f"{DAY}&user_id={alice_id}", token))
    assert hers == await expect_ok(await node.get(DAY, alice))
    assert (own["max_minutes"], hers["max_minutes"]) == (180, 120)
    assert await expect_ok(await node.get(DAY, token)) == own


async def test_stranger_gets_neither_the_day_nor_the_zones_of_another_person(node):
    alice, alice_id = await founder(node)
    bob, carl = await create_staff_or_deputy(node, "deputy", alice), await node.user("carl")

    async def sees_attic(token, query):
        space = (await expect_ok(await node.get(f"/api/v1/spaces{query}", token)))["items"][0]
        return "attic" in space["zones"], space["represented_policy"] is not None

    assert await sees_attic(bob, f"?user_id={alice_id}") == (True, True)
    for token, query in ((bob, ""), (carl, f"?user_id={alice_id}"), (None, f"?user_id={alice_id}")):
        assert await sees_attic(token, query) == (False, False)
    for token in (carl, None):
        await expect_problem(await node.get(f"{DAY}&user_id={alice_id}", token), 403, "forbidden")
