"""Imports and limits that would leave a member with the wrong unit of passes ask or warn."""

import pytest

from tests.api.support.passes import change_space
from tests.api.support.paths import PASSES


@pytest.fixture(autouse=True)
async def _hourly_desks_and_a_room(office):
    await office.set(policy={"desks_by_hour": True})
    await change_space(office, "/seats/B1", {"kind": "room", "capacity": 4})


async def preview(office, table, answers=None):
    """Return the units that a table would grant, and the questions that it raises."""
    view = await office.post(f"{PASSES}/import?dry_run=true", {"csv": table, "answers": answers or {}})
    questions = [line.get("question") or line["code"] for line in view["lines"] + view["warnings"]]
    return [row["values"]["unit"] for row in view["preview"]], questions


PLAIN_HOURS = [
    *(f"login,{heading}\nalice,10" for heading in ("Hours", "Balance (hours)", "Остаток часов", "Stunden")),
    "login,amount\nalice,10 ч",
    "login,unit,amount\nalice,hours,10",
]


async def test_plain_hours_are_a_question_if_holder_can_spend_both_kinds(office):
    for table in PLAIN_HOURS:
        assert await preview(office, table) == ([], ["plain-unit"]), table
        for unit in ("room_hour", "desk_hour"):
            assert await preview(office, table, {"plain-unit": unit}) == ([unit], []), table


async def test_unnamed_unit_is_the_only_one_that_the_holder_can_spend(office):
    await change_space(office, "/seats/B1", {"kind": "desk"})
    for table in (*PLAIN_HOURS, "login,Остаток\nalice,7.5"):
        assert await preview(office, table) == (["desk_hour"], []), table
    assert (await office.post(PASSES, {"user_id": office.alice_id, "amount": 10}, status=201))[
        "unit"
    ] == "desk_hour"


async def test_plain_number_is_refused_if_holder_can_spend_two_other_units(office):
    table = "login,Остаток\nalice,10"
    assert await preview(office, table) == ([], ["plain-unit"])
    assert await preview(office, table, {"plain-unit": "desk_hour"}) == (["desk_hour"], [])
    refusal = await office.node.post(PASSES, {"user_id": office.alice_id, "amount": 10}, office.admin)
    assert refusal.status == 422
    assert "room_hour or desk_hour" in await refusal.text()


@pytest.mark.slow
async def test_plain_number_is_days_while_nothing_charges_the_holder(office):
    await office.set(policy={"passes_required": False})
    assert await preview(office, "login,Остаток\nalice,10") == (["day"], [])
    assert (await office.post(PASSES, {"user_id": office.alice_id, "amount": 10}, status=201))[
        "unit"
    ] == "day"


async def test_correction_without_unit_takes_back_days_that_cannot_be_spent(office):
    await office.grant(10, unit="day")
    body = {"user_id": office.alice_id, "amount": -10, "reason": "Wrong unit"}
    assert (await office.post(f"{PASSES}/corrections", body, status=201))["unit"] == "day"


async def test_named_unit_raises_no_question_and_ignores_the_answer(office):
    for table, units in {
        "login,Room hours\nalice,10": ["room_hour"],
        "login,Часы переговорных\nalice,10": ["room_hour"],
        "login,Hours,Desk hours\nalice,2,10": ["room_hour", "desk_hour"],
        "login,Hours,unit\nalice,10,desk_hour": ["desk_hour"],
    }.items():
        for answers in ({}, {"plain-unit": "desk_hour"}):
            assert await preview(office, table, answers) == (units, [])


async def test_hours_are_room_hours_without_a_question_where_desks_cost_days(office):
    await office.set(policy={"desks_by_hour": False})
    assert await preview(office, "login,Hours\nalice,10") == (["room_hour"], [])


async def test_import_warns_when_it_adds_to_a_plan(office):
    await office.grant(40, unit="desk_hour", repeat="monthly")
    table = {"csv": "login,Desk hours\nalice,12\nbob,12"}
    warnings = (await office.post(f"{PASSES}/import", table))["warnings"]
    assert [(line["code"], line["value"]) for line in warnings] == [("adds-to-plan", "alice")]
    assert (await office.post(f"{PASSES}/import", table))["warnings"] == []
    assert await office.left() == 52


async def test_rest_of_a_month_and_a_pack_before_a_plan_starts_cause_no_warning(office):
    await office.grant(40, unit="desk_hour", repeat="monthly", starts_on=office.day(10))
    for last_day, warnings in (office.day(9), []), (office.day(10), ["adds-to-plan"] * 2):
        table = f"Login,Desk hours,Valid until\nalice,25,{last_day}\nalice,5,"
        assert (await preview(office, table))[1] == warnings


@pytest.mark.parametrize(("seat_id", "unit"), [("A1", "desk_hour"), ("B1", "room_hour")])
async def test_unnamed_unit_follows_the_seats_of_the_only_zone_that_costs_passes(office, seat_id, unit):
    await change_space(office, f"/seats/{seat_id}", {"zone": "Paid"})
    await office.set(
        policy={"passes_required": False},
        zone_rules=[{"zone": "Paid", "groups": [], "passes_required": True}],
    )
    assert await preview(office, "login,Hours\nalice,10") == ([unit], [])
    line = await office.post(PASSES, {"user_id": office.alice_id, "amount": 10}, status=201)
    assert line["unit"] == unit


@pytest.mark.slow
async def test_plain_hours_are_a_question_if_the_holder_can_spend_only_days(office):
    await change_space(office, "/seats/B1", {"kind": "desk"})
    await office.set(policy={"desks_by_hour": False})
    table = "login,Hours\nalice,10"
    assert await preview(office, table) == ([], ["plain-unit"])
    assert await preview(office, table, {"plain-unit": "room_hour"}) == (["room_hour"], [])
