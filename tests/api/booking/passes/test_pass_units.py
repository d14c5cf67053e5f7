"""Imports and limits that would leave a member with the wrong unit of passes ask or warn."""

import pytest

from tests.api.support.passes import change_space
from tests.api.support.paths import HQ, PASSES
from tests.api.support.responses import expect_ok


@pytest.fixture(autouse=True)
async def _hourly_desks_and_a_room(office):
    await office.set(policy={"desks_by_hour": True})
    await change_space(office, "/seats/B1", {"kind": "room", "capacity": 4})


async def preview(office, table, answers=None):
    """Return the units that a table would grant, and the questions that it raises."""
    view = await office.post(f"{PASSES}/import?dry_run=true", {"csv": table, "answers": answers or {}})
    questions = [line.get("question") or line["code"] for line in view["lines"] + view["warnings"]]
    return [row["values"]["unit"] for row in view["preview"]], questions


async def test_unnamed_unit_keeps_its_meaning_with_a_warning_until_the_question_is_answered(office):
    headings = "Hours", "Hours left", "Balance (hours)", "Остаток часов", "Stunden"
    tables = {f"login,{heading}\nalice,10": ["room_hour"] for heading in headings}
    tables["login,amount\nalice,10 ч"] = ["room_hour"]
    tables["login,unit,amount\nalice,hours,10"] = ["room_hour"]
    tables["login,Остаток\nalice,10"] = ["day"]
    tables["login,Остаток\nalice,7.5"] = []
    for table, assumed in tables.items():
        assert await preview(office, table) == (assumed, ["plain-unit"]), table
        assert await preview(office, table, {"unit": "desk_hour"}) == (assumed, ["plain-unit"]), table
        for unit in ("desk_hour", "room_hour"):
            assert await preview(office, table, {"plain-unit": unit}) == ([unit], []), table


async def test_named_unit_raises_no_question_and_ignores_the_answer(office):
    for table, units in {
        "login,Room hours\nalice,10": ["room_hour"],
        "login,Часы переговорных\nalice,10": ["room_hour"],
        "login,Hours,Desk hours\nalice,2,10": ["room_hour", "desk_hour"],
        "login,Hours,unit\nalice,10,desk_hour": ["desk_hour"],
    }.items():
        for answers in ({}, {"plain-unit": "desk_hour"}):
            assert await preview(office, table, answers) == (units, [])


async def test_answer_about_an_unknown_unit_does_not_apply_to_plain_hours(office):
    table = "login,Balance (units)\nalice,5\nbob,3 hours"
    assert await preview(office, table, {"unit": "desk_hour"}) == (["desk_hour", "room_hour"], ["plain-unit"])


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


async def test_limits_without_the_spaces_hourly_desks_warn_before_anyone_has_passes(office):
    policy = {"passes_required": True, "one_seat_at_a_time": True}
    groups = {"group_policies": [{"group": "team", "policy": policy}]}
    limits = {"policies": [{"space_id": "hq", "policy": policy}]}
    alice = f"/api/v1/admin/users/{office.alice_id}"
    changed_space = await expect_ok(await office.node.patch(HQ, groups, office.admin))
    assert (await office.node.post(f"{alice}/limits", limits, office.admin)).status == 204
    for response in (changed_space, await office.get(alice, office.admin)):
        assert [warning["code"] for warning in response["warnings"]] == ["desks-by-day"]
    policy["desks_by_hour"] = True
    assert (await office.node.post(f"{alice}/limits", limits, office.admin)).status == 204
    assert (await office.get(alice, office.admin))["warnings"] == []
    assert (await expect_ok(await office.node.patch(HQ, groups, office.admin)))["warnings"] == []
