"""Tests of monthly plans and monthly limits through the API. `tests/statemachine/test_monthly_plans.py` tests the renewal at scale."""

from datetime import date

import pytest

from deskraft.statemachine.limits import MAX_PASS_LOTS
from tests.api.conftest import expect_problem
from tests.api.support.paths import BOOKINGS, PASSES

MINE = "/api/v1/me/passes"
PLAN = {"unit": "desk_hour", "repeat": "monthly"}


async def go_to(office, day, hour=9, minute=0):
    office.today = date.fromisoformat(day)
    await office.go_to(0, hour, minute)


@pytest.fixture
async def sold(office):
    """Alice has bought a plan of 40 desk hours on 31 January."""
    await go_to(office, "2051-01-31")
    await office.set(policy={"desks_by_hour": True})
    line = await office.grant(40, **PLAN)
    assert (line["amount"], line["monthly_amount"], line["expires_on"]) == (40, 40, "2051-02-27")
    return office


async def standing(office):
    (balance,) = (await office.get(f"{PASSES}?user_id={office.alice_id}", office.admin))["items"]
    return balance["balance"], balance["plan"] and balance["plan"]["renews_on"]


async def test_plan_renews_at_the_last_spaces_midnight_and_leaves_a_pack_alone(sold):
    await sold.grant(10, unit="desk_hour")
    await sold.book(1, slots=4)
    await go_to(sold, "2051-02-28", 7, 59)  # It is 23:59 in New York.
    assert await standing(sold) == (46, "2051-02-28")
    await go_to(sold, "2051-02-28", 8)
    assert await standing(sold) == (50, "2051-03-31")
    await go_to(sold, "2051-08-05")
    assert await standing(sold) == (50, "2051-08-31")
    assert await sold.totals("granted", "expired") == [130, 76]


@pytest.mark.slow
async def test_packs_keep_their_dates_beside_a_plan_even_in_a_full_balance(sold):
    for day in range(1, 5):
        await sold.book(day, slots=10)
    for number in range(MAX_PASS_LOTS):
        await sold.grant(1, unit="desk_hour", expires_on=sold.day(89 + number))  # From 30 April.
    await go_to(sold, "2051-02-28")
    assert await sold.left() == 40 + MAX_PASS_LOTS
    await sold.grant(5, unit="desk_hour", expires_on="2051-03-30")
    assert await sold.left() == 45 + MAX_PASS_LOTS
    await go_to(sold, "2051-04-30")
    assert await sold.left() == 40 + MAX_PASS_LOTS


async def test_plan_survives_an_empty_balance_and_refusals_name_its_renewal(sold):
    for day in 1, 2, 3, 60:
        await sold.book(day, slots=10)
    problem = await sold.refused(BOOKINGS, sold.place(4))
    assert (problem["left"], problem["renews_on"]) == (0, "2051-02-28")
    assert "2051-02-28" in problem["detail"]
    day = await sold.get(f"/api/v1/spaces/hq/availability?date={sold.day(4)}")
    assert (day["refusals"][0]["unit"], day["refusals"][0]["renews_on"]) == ("desk_hour", "2051-02-28")
    await sold.post("/api/v1/waitlist", sold.place(40, slots=2), sold.alice, 201)
    await go_to(sold, "2051-02-28")
    assert await standing(sold) == (38, "2051-03-31")


@pytest.mark.slow
async def test_previews_say_that_last_months_hours_are_not_refunded(sold):
    booking = await sold.book(40, slots=3)
    assert (await sold.get(booking))["paid"]["expires_at"].startswith("2051-02-28T05:00:00")
    await go_to(sold, "2051-02-28")
    preview = await sold.get(f"{booking}/refund")
    assert (preview["paid"], preview["if_cancelled"], preview["expired"]) == (3, 0, 3)
    shorter = f"seat_id=A1&starts_at=2051-03-12T07:00:00Z&slots=1&booking_id={booking.split('/')[-1]}"
    cost = await sold.get(f"/api/v1/spaces/hq/cost?{shorter}")
    assert (cost["amount"], cost["expired"], cost["renews_on"]) == (-2, 2, "2051-03-31")
    for action in "cancel", "restore":
        await sold.post(f"{booking}/{action}", token=sold.alice)
        assert await sold.left() == 40


@pytest.mark.slow
async def test_second_plan_applies_from_the_renewal_and_stopping_keeps_the_month(sold):
    await go_to(sold, "2051-02-10")
    line = await sold.grant(20, **PLAN)
    assert (line["kind"], line["amount"], line["monthly_amount"]) == ("plan-changed", 0, 20)
    assert await standing(sold) == (40, "2051-02-28")
    await go_to(sold, "2051-02-28")
    stop = f"{PASSES}/stop-plan", {"user_id": sold.alice_id, "unit": "desk_hour"}
    await expect_problem(await sold.node.post(*stop, sold.alice), 403, "forbidden")
    await sold.post(*stop, status=201)
    await expect_problem(await sold.node.post(*stop, sold.admin), 409, "no-plan")
    assert await standing(sold) == (20, None)
    await go_to(sold, "2051-03-31")
    assert await standing(sold) == (0, None)


async def test_blocked_member_gets_the_current_month_when_unblocked(sold):
    async def send(action):
        assert (await sold.node.post(f"/api/v1/admin/users/{sold.alice_id}/{action}", {}, sold.admin)).ok

    for action in "block", "unblock", "block":
        await send(action)
    sold.node.replica.clock_ms += 70 * 86_400_000
    sold.admin = await sold.node.admin()
    assert (await standing(sold))[0] == 0
    await send("unblock")
    assert await standing(sold) == (40, "2051-04-30")
    await go_to(sold, "2051-04-12")
    assert [line["kind"] for line in (await sold.get(MINE))["ledger"]] == ["granted", "expired", "granted"]


async def test_plan_moves_with_a_handed_over_account(sold):
    await sold.book(3, slots=2)
    await sold.post(f"/api/v1/admin/users/{sold.alice_id}/transfer", {"to": "bob"})
    assert (await sold.get(MINE, sold.bob))["balances"][0]["balance"] == 38
    await go_to(sold, "2051-02-28")
    assert await standing(sold) == (0, None)
    assert (await sold.get(MINE, sold.bob))["balances"][0]["balance"] == 40


async def test_invalid_plans_are_refused(office):
    body = PLAN | {"user_id": office.alice_id, "amount": 1, "reason": "Paid"}
    for change in (
        {"expires_on": office.day(9)},
        {"valid_until": office.day(9)},
        {"repeat": "weekly"},
        {"amount": 0},
    ):
        await expect_problem(await office.node.post(PASSES, body | change, office.admin), 422, "invalid-body")
    await expect_problem(
        await office.node.post(f"{PASSES}/corrections", body, office.admin), 422, "invalid-body"
    )
    await expect_problem(await office.node.post(PASSES, body, office.alice), 403, "forbidden")


async def test_member_with_a_monthly_limit_reads_what_is_left(office):
    await go_to(office, "2051-01-30", 1)
    policy = {"monthly_minutes": 2400, "passes_required": False}
    await office.set(group_policies=[{"group": "team", "policy": policy}])
    await office.book(1, slots=3)
    await office.book(2, slots=5)
    limit = {"space_id": "hq", "seat_kind": "desk", "limit_minutes": 2400}
    assert (await office.get(MINE))["monthly_limits"] == [
        limit | {"left_minutes": 2220, "renews_on": "2051-02-01"}
    ]
    await go_to(office, "2051-02-01", 0)
    assert (await office.get(MINE))["monthly_limits"] == [
        limit | {"left_minutes": 2100, "renews_on": "2051-03-01"}
    ]
