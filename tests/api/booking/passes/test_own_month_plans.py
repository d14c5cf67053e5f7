"""Tests of own-month plans and of the reasons for `no-pass`. `tests/api/invariants/test_own_month.py` tests their arithmetic."""

from datetime import date

import pytest

from scripts.tools.small_limits import limited
from tests.api.conftest import expect_problem
from tests.api.support.invoices import billed
from tests.api.support.passes import close_day
from tests.api.support.paths import BOOKINGS, PASSES

HOURS = {"unit": "desk_hour"}
MONTHLY = HOURS | {"repeat": "monthly"}
PLAN = MONTHLY | {"pays_for": "own-month"}
APRIL, MAY = 31, 61  # The first of each month, in days after 1 March.


@pytest.fixture
async def hourly(office):
    office.today = date(2051, 3, 1)
    await office.go_to(0, 9)
    await office.set(policy={"desks_by_hour": True})
    return office


@pytest.fixture
async def sold(hourly):
    """Alice has bought a plan of 10 desk hours on 1 March."""
    line = await hourly.grant(10, **PLAN)
    assert (line["valid_from"], line["valid_until"], line["warnings"]) == ("2051-03-01", "2051-03-31", [])
    return hourly


async def left(office, *days, token=""):
    pages = [await office.get(f"/api/v1/me/passes?date={office.day(day)}", token) for day in days]
    return [sum(balance["left"] for balance in page["balances"]) for page in pages]


async def stop(office):
    return await office.post(f"{PASSES}/stop-plan", HOURS | {"user_id": office.alice_id}, status=201)


async def act(office, action, *bookings):
    for booking in bookings:
        await office.post(f"{booking}/{action}", token=office.alice)


async def shortage(office, day):
    return (await office.refused(BOOKINGS, office.place(day))).get("shortage")


async def test_own_month_pays_before_a_pack_that_expires_earlier(sold):
    await sold.grant(5, **HOURS, expires_on=sold.day(3))
    await sold.book(1, slots=4)
    await sold.book(APRIL, slots=3)
    assert await left(sold, 2, APRIL, MAY) == [11, 12, 15]
    assert await sold.totals("balance", "granted", "spent", "drawn_ahead") == [11, 18, 7, 3]
    cost = await sold.get("/api/v1/spaces/hq/cost?seat_id=A1&starts_at=2051-04-05T07:00:00Z")
    assert (cost["amount"], cost["balance"], cost["left"]) == (1, 11, 12)


async def test_plan_reaches_twelve_months_ahead_and_no_month_pays_for_another(sold):
    await sold.book(366, slots=10)
    assert await shortage(sold, 367) == {"reason": "beyond-validity", "date": "2052-03-01", "unit": None}
    await sold.book(APRIL, slots=10)
    assert await shortage(sold, MAY - 1) == {"reason": "month-used", "date": "2051-04-30", "unit": None}


async def test_basket_cannot_overdraw_a_later_month(sold):
    items = [sold.place(day, slots=6) for day in (APRIL, APRIL + 1)]
    problem = await sold.refused("/api/v1/bookings/basket", {"items": items})
    assert (problem["left"], problem["items"][1]["shortage"]["reason"]) == (240, "month-used")


@pytest.mark.slow
async def test_lost_time_extends_only_a_month_that_has_begun(sold):
    for day in APRIL + 19, MAY:
        await sold.book(day, slots=2)
    await sold.go_to(APRIL + 9, 9)
    for day in APRIL + 19, MAY:
        await close_day(sold, day, "cancel")
    assert await left(sold, MAY - 1, MAY + 19, MAY + 20) == [10, 12, 10]


async def test_lowered_plan_is_previewed_and_a_shorter_booking_first_gives_up_what_is_not_covered(sold):
    await sold.grant(2, **HOURS)
    booking = await sold.book(APRIL, slots=12)
    path = f"{PASSES}/plan-change?user_id={sold.alice_id}&unit=desk_hour&amount=7"
    await expect_problem(await sold.node.get(path, sold.alice), 403, "forbidden")
    preview = await sold.get(path, sold.admin)
    assert (preview["items"][0]["amount"], preview["not_covered"]) == (10, 3)
    staff = f"/api/v1/admin/users/{sold.bob_id}/staff"
    assert (await sold.node.post(staff, {"staff_of": ["berlin"]}, sold.admin)).ok
    assert await sold.get(path, sold.bob) == preview | {"items": []}
    assert [warning["code"] for warning in (await sold.grant(7, **MONTHLY))["warnings"]] == ["not-covered"]
    await sold.post(f"{booking}/move", {"slots": 10}, sold.alice)
    assert await sold.totals("balance", "not_covered") == [10, 1]


@pytest.mark.slow
async def test_bookings_say_when_the_plan_no_longer_covers_their_date(sold):
    async def flags():
        bookings = sorted((await sold.get(BOOKINGS))["items"], key=lambda booking: booking["starts_at"])
        return [booking["paid"].get("not_covered", False) for booking in bookings]

    for day in 1, APRIL, MAY - 1, MAY:
        await sold.book(day, slots=4)
    assert await flags() == [False] * 4
    await sold.grant(5, **MONTHLY)
    assert await flags() == [False, False, True, False]
    await stop(sold)
    assert await flags() == [False, True, True, True]


async def test_undo_cannot_draw_hours_that_were_spent_or_stopped_since(sold):
    first = await sold.book(APRIL, slots=10)
    await act(sold, "cancel", first)
    second = await sold.book(APRIL + 1, slots=10)
    await sold.refused(f"{first}/restore", None)
    await act(sold, "cancel", second)
    await stop(sold)
    await sold.refused(f"{second}/restore", None)


@pytest.mark.slow
async def test_plan_that_restarts_on_another_day_takes_over_what_was_drawn(sold):
    early = await sold.book(APRIL + 2, slots=3)
    late = await sold.book(APRIL + 20, slots=4)
    await stop(sold)
    await sold.go_to(9, 9)
    await sold.grant(6, **PLAN)
    assert await left(sold, APRIL + 8, APRIL + 9) == [3, 2]
    await sold.refused(f"{early}/move", {"starts_at": sold.place(APRIL + 9)["starts_at"]})
    await act(sold, "cancel", early, late)
    assert await left(sold, 10, APRIL + 8, APRIL + 9) == [16, 6, 6]


@pytest.mark.slow
async def test_second_plan_changes_the_kind_from_the_renewal_and_pays_what_was_drawn(hourly):
    await hourly.grant(10, **MONTHLY)
    await hourly.grant(8, **PLAN)
    booking = await hourly.book(APRIL + 5, slots=3)
    assert await hourly.totals("balance", "drawn_ahead") == [10, 3]
    await hourly.grant(6, **MONTHLY, pays_for="any-date")
    await hourly.go_to(APRIL, 9)
    assert await left(hourly, MAY) == [3]
    await act(hourly, "cancel", booking)
    assert await left(hourly, MAY) == [6]


async def test_raised_plan_serves_the_waitlist(sold):
    await sold.book(APRIL, slots=10)
    await sold.post("/api/v1/waitlist", sold.place(APRIL + 1, slots=2), sold.alice, 201)
    await sold.grant(12, **MONTHLY)
    assert await sold.totals("drawn_ahead") == [12]


async def test_plan_that_starts_later_serves_the_waitlist(hourly):
    await hourly.post("/api/v1/waitlist", hourly.place(APRIL, slots=2), hourly.alice, 201)
    await hourly.grant(10, **MONTHLY, starts_on=hourly.day(APRIL))
    assert await hourly.totals("drawn_ahead") == [2]


async def test_blocked_member_draws_on_no_later_month(sold):
    await sold.grant(10, **PLAN, group_id="team")
    assert (await sold.node.post(f"/api/v1/admin/users/{sold.alice_id}/block", {}, sold.admin)).ok
    query = f"seat_id=A1&starts_at=2051-04-05T07:00:00Z&user_id={sold.alice_id}"
    cost = await sold.get(f"/api/v1/spaces/hq/cost?{query}", sold.admin)
    assert (cost["left"], cost["affordable"]) == (0, False)
    assert await left(sold, APRIL, token=sold.bob) == [10]


@pytest.mark.parametrize(("amount", "expected"), [(10, (6, 0)), (4, (4, 2)), (0, (0, 6))])
async def test_hand_over_keeps_what_was_drawn_ahead(sold, amount, expected):
    await sold.book(APRIL, slots=6)
    await (sold.grant(amount, **MONTHLY) if amount else stop(sold))
    await sold.post(f"/api/v1/admin/users/{sold.alice_id}/transfer", {"to": "bob"})
    (balance,) = (await sold.get("/api/v1/me/passes", sold.bob))["balances"]
    assert (balance["drawn_ahead"], balance["not_covered"]) == expected
    assert (balance["balance"], await sold.totals("balance", "not_covered")) == (10, [0, 0])


async def test_correction_can_name_the_plans_month(sold):
    body = HOURS | {"user_id": sold.alice_id, "amount": -3, "valid_until": "2051-03-31", "reason": "Walk-in"}
    await sold.post(f"{PASSES}/corrections", body, status=201)
    assert await left(sold, 1, APRIL) == [7, 10]


@pytest.mark.slow
async def test_booking_and_cancelling_ahead_pushes_nothing_out_of_a_full_ledger(sold):
    await sold.book(APRIL, slots=2)
    before = list(sold.node.replica.state.passes.ledger.values())
    with limited({"deskraft.statemachine.limits.MAX_LEDGER_LINES_PER_HOLDER": 9}):
        for _ in range(5):
            await act(sold, "cancel", await sold.book(APRIL + 1))
    assert list(sold.node.replica.state.passes.ledger.values())[:3] == before


async def test_first_renewal_sets_the_billing_day_and_a_short_period_is_reported(hourly):
    line = await hourly.grant(10, **PLAN, renews_on="2051-03-15")
    assert (line["amount"], line["warnings"][0]["code"]) == (10, "short-first-period")
    await hourly.book(14, slots=3)
    assert await left(hourly, 13, APRIL + 13, APRIL + 14) == [10, 7, 10]
    assert (await hourly.grant(10, **PLAN, group_id="team", renews_on="2051-04-01"))["warnings"] == []


async def test_invalid_plan_terms_are_refused(sold):
    body = {"user_id": sold.bob_id, "amount": 1}
    for terms in (
        HOURS | {"pays_for": "own-month"},
        HOURS | {"renews_on": "2051-03-15"},
        HOURS | {"starts_on": "2051-03-15"},
        MONTHLY | {"starts_on": "2051-02-28"},
        MONTHLY | {"starts_on": "2052-03-02"},
        MONTHLY | {"starts_on": "2051-03-15", "renews_on": "2051-03-20"},
        MONTHLY | {"starts_on": "2051-03-15", "pays_for": "any-date"},
        PLAN | {"renews_on": "2051-03-01"},
        PLAN | {"renews_on": "2051-04-02"},
        PLAN | {"renews_on": "2051-03-15", "user_id": sold.alice_id},
    ):
        await expect_problem(await sold.node.post(PASSES, body | terms, sold.admin), 422, "invalid-body")


async def test_refusal_tells_a_wrong_unit_a_late_date_and_lapsed_hours_apart(hourly):
    assert await shortage(hourly, 9) is None
    await hourly.grant(5, unit="room_hour")
    assert await shortage(hourly, 9) == {"reason": "wrong-unit", "date": None, "unit": "room_hour"}
    await hourly.grant(5, **HOURS, valid_until="2051-03-05")
    assert await shortage(hourly, 9) == {"reason": "beyond-validity", "date": "2051-03-05", "unit": None}
    await hourly.go_to(6, 9)
    day = await hourly.get(f"/api/v1/spaces/hq/availability?date={hourly.day(9)}")
    assert day["refusals"][0]["shortage"] == {"reason": "lapsed", "date": "2051-03-05", "unit": None}
    assert "expired after 2051-03-05" in (await hourly.refused(BOOKINGS, hourly.place(9)))["detail"]
    await hourly.grant(1, **HOURS)
    await hourly.book(8)
    assert await shortage(hourly, 9) is None


async def test_plan_grants_nothing_before_its_start_but_its_months_can_be_booked(hourly):
    line = await hourly.grant(10, **MONTHLY, starts_on="2051-03-31")
    assert (line["kind"], line["amount"], line["valid_from"]) == ("plan-changed", 0, "2051-03-31")
    assert await shortage(hourly, 29) == {"reason": "not-started", "date": "2051-03-31", "unit": None}
    await hourly.book(30, slots=3)
    assert await left(hourly, 29, 30, MAY - 2, MAY - 1) == [0, 7, 7, 10]
    await hourly.go_to(30, 9)
    (balance,) = (await hourly.get("/api/v1/me/passes"))["balances"]
    plan = balance["plan"]
    assert (balance["balance"], plan["starts_on"], plan["renews_on"]) == (7, None, "2051-04-30")


async def test_plan_can_start_from_today_to_a_year_ahead_unless_the_holder_has_one(hourly):
    assert (await hourly.grant(10, **MONTHLY, starts_on="2051-03-01"))["valid_until"] == "2051-03-31"
    await hourly.grant(10, **MONTHLY, starts_on="2052-03-01", group_id="team")
    for holder in {"user_id": hourly.alice_id}, {"group_id": "team"}:
        body = MONTHLY | holder | {"amount": 5, "starts_on": "2051-04-01"}
        await expect_problem(await hourly.node.post(PASSES, body, hourly.admin), 409, "has-plan")


async def correct(office, amount, **terms):
    body = HOURS | {"user_id": office.alice_id, "amount": amount, "reason": "A mistake"}
    return await office.node.post(f"{PASSES}/corrections", body | terms, office.admin)


async def lots(office):
    (balance,) = (await office.get("/api/v1/me/passes"))["balances"]
    return [lot["amount"] for lot in balance["lots"]]


@pytest.mark.parametrize(
    ("amount", "terms", "expected"),
    [
        (-2, {}, [8, 4, 6]),
        (-2, {"applies_to": "pack"}, [10, 4, 4]),
        (-2, {"applies_to": "pack", "valid_until": "2051-03-31"}, [10, 2, 6]),
        (-2, {"applies_to": "month"}, [8, 4, 6]),
        (2, {"applies_to": "month", "valid_until": "2051-03-31"}, [12, 4, 6]),
    ],
)
async def test_correction_changes_the_pack_or_month_that_it_names(sold, amount, terms, expected):
    await sold.grant(4, **HOURS, valid_until="2051-03-31")
    await sold.grant(6, **HOURS)
    assert (await correct(sold, amount, **terms)).status == 201
    assert await lots(sold) == expected


async def test_correction_never_takes_from_a_part_that_it_does_not_name(sold):
    await sold.grant(1, **HOURS)
    for amount, terms in (
        (-2, {"applies_to": "pack"}),
        (-1, {"applies_to": "pack", "valid_until": "2051-03-31"}),
        (-11, {"applies_to": "month"}),
        (-1, {"applies_to": "month", "valid_until": "2051-04-30"}),
    ):
        await expect_problem(await correct(sold, amount, **terms), 409, "balance-too-low")
    await expect_problem(await correct(sold, 1, applies_to="month", user_id=sold.bob_id), 409, "no-plan")


@pytest.mark.parametrize("pays_for", ["own-month", "any-date"])
async def test_hours_that_are_added_to_a_used_month_expire_with_it(hourly, pays_for):
    await hourly.grant(2, **MONTHLY, pays_for=pays_for)
    await hourly.book(1, slots=2)
    assert (await correct(hourly, 3, applies_to="month")).status == 201
    assert await left(hourly, 2) == [3]
    await hourly.go_to(APRIL, 9)
    assert await lots(hourly) == [2]


@pytest.mark.parametrize("end", ["valid_until", "expires_on"])
async def test_correction_of_a_used_month_spares_a_pack_that_ends_with_it(hourly, end):
    await hourly.grant(2, **PLAN)
    await hourly.book(20, slots=2)
    await hourly.grant(4, **HOURS, **{end: "2051-03-31"})
    await expect_problem(await correct(hourly, -1, applies_to="month"), 409, "balance-too-low")
    assert (await correct(hourly, 3, applies_to="month")).status == 201
    assert sorted(await lots(hourly)) == [3, 4]
    assert (await correct(hourly, -3, applies_to="month")).status == 201
    assert await lots(hourly) == [4]


async def test_hours_that_are_added_to_a_month_first_pay_what_it_has_not_covered(sold):
    await sold.book(APRIL + 5, slots=4)
    await sold.grant(2, **PLAN)
    await sold.go_to(APRIL, 9)
    line = await (await correct(sold, 3, applies_to="month")).json()
    assert (line["kind"], line["amount"], line["balance"]) == ("corrected", 3, 1)
    assert await lots(sold) == [1]


@pytest.mark.parametrize("is_stopped", [False, True])
async def test_correction_of_the_month_spares_a_refund_that_outlasts_the_month_before(sold, is_stopped):
    await sold.book(20, slots=2)
    await close_day(sold, 20, "cancel")
    await sold.go_to(APRIL, 9)
    if is_stopped:
        await stop(sold)
    assert await lots(sold) == [2, 10]
    assert (await correct(sold, -1, applies_to="month")).status == 201
    assert await lots(sold) == [2, 9]


async def test_correction_of_a_used_month_spares_the_month_of_a_stopped_plan(sold):
    await stop(sold)
    await sold.go_to(10, 9)
    await sold.grant(2, **PLAN)
    await sold.book(APRIL, slots=2)
    await expect_problem(await correct(sold, -1, applies_to="month"), 409, "balance-too-low")
    assert (await correct(sold, 3, applies_to="month")).status == 201
    assert await lots(sold) == [10, 3]


async def test_later_pack_pays_for_a_booking_that_is_not_covered_only_when_it_is_booked_again(sold):
    booking = await sold.book(APRIL, slots=4)
    await stop(sold)
    assert [warning["code"] for warning in (await sold.grant(4, **HOURS))["warnings"]] == ["not-covered"]
    assert (await sold.get(f"{booking}/refund", sold.admin))["not_covered"]
    await act(sold, "cancel", booking)
    assert "not_covered" not in await sold.get(f"{await sold.book(APRIL, slots=4)}/refund", sold.admin)
    assert await sold.totals("balance", "not_covered") == [10, 0]


@pytest.fixture
async def moved_to_april(hourly):
    """From 11 March, the plan pays one hour, which moves to 6 April. An hour of 30 March is not covered."""
    await hourly.grant(2, **PLAN, renews_on=hourly.day(10))
    paid, _ = await hourly.book(12), await hourly.book(29)
    await hourly.grant(1, **PLAN)
    await hourly.go_to(11, 9)
    await hourly.post(f"{paid}/move", {"starts_at": hourly.place(APRIL + 5)["starts_at"]}, hourly.alice)
    return paid


@pytest.mark.slow
@pytest.mark.parametrize(("today", "owed"), [(APRIL - 1, 0), (APRIL, 1)])
async def test_refund_pays_what_is_not_covered_until_that_month_is_finished(
    hourly, moved_to_april, today, owed
):
    await hourly.go_to(today, 22)
    await act(hourly, "cancel", moved_to_april)
    assert await billed(hourly, 0, APRIL - 1) == {"alice": (1, owed)}
    assert await left(hourly, APRIL + 5) == [owed]


@pytest.mark.slow
async def test_correction_and_undo_leave_a_finished_months_debt(hourly, moved_to_april):
    await hourly.go_to(APRIL + 1, 9)
    assert (await correct(hourly, 2, applies_to="month")).ok
    await act(hourly, "cancel", moved_to_april)
    await act(hourly, "restore", moved_to_april)
    assert await billed(hourly, 0, APRIL - 1) == {"alice": (1, 1)}
    assert await billed(hourly, APRIL, MAY) == {"alice": (1, 0)}
    assert await left(hourly, APRIL + 5) == [2]
