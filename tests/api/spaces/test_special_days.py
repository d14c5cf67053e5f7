"""Tests that closed days stay closed under special hours, and that holidays outlast closures."""

from typing import Any

import pytest

from tests.api.conftest import Node
from tests.api.support.imports import import_table, line_errors
from tests.api.support.paths import CLOSURES, EXPORT, HQ
from tests.api.support.responses import expect_ok

SHORT = {"opens": "10:00", "closes": "14:00"}
GERMANY = {"country": "DE", "year": 2026}  # Closes Friday 25 and Saturday 26 December.


async def set_days(node: Node, first: int, last: int = 0, **more: Any) -> dict[str, Any]:
    dates = {"first": f"2026-12-{first:02}", "last": f"2026-12-{last or first:02}"}
    return await expect_ok(await node.post(f"{HQ}/days", dates | more, await node.admin()))


async def closed_days(node: Node, first: int = 21, last: int = 31) -> list[int]:
    path = "/api/v1/spaces/hq/availability?date=2026-12-{:02}"
    days = range(first, last + 1)
    return [day for day in days if not (await expect_ok(await node.get(path.format(day))))["slots"]]


async def add_holidays(node: Node) -> dict[str, Any]:
    return await expect_ok(await node.post(CLOSURES, GERMANY, await node.admin()))


async def set_week(node: Node, **hours: Any) -> None:
    await expect_ok(await node.patch(HQ, {"hours": hours}, await node.admin()))


def spans(ranges: list[dict[str, Any]]) -> list[tuple[int, int]]:
    return [(int(days["first"][-2:]), int(days["last"][-2:])) for days in ranges]


@pytest.mark.parametrize("version", [10, 11])
@pytest.mark.parametrize("by_table", [False, True])
async def test_special_hours_skip_holidays_closures_and_closed_weekdays(node, by_table, version):
    node.replica.state.version = version
    await set_week(node, sun=None)
    await add_holidays(node)
    await set_days(node, 30)
    if by_table:
        await import_table(node, "closures", "first,last,opens,closes\n2026-12-21,2026-12-31,10:00,14:00")
    else:
        days = (await set_days(node, 21, 31, **SHORT))["days"]
        assert spans(days["stay_closed"]) == [(25, 25), (26, 26), (27, 27), (30, 30)]
    assert await closed_days(node) == [25, 26, 27, 30]


@pytest.mark.parametrize(("first", "last", "more"), [(21, 31, {"open_closed": True}), (25, 27, {})])
async def test_special_hours_open_closed_days_if_asked_or_if_the_range_has_no_others(node, first, last, more):
    await set_week(node, sun=None)
    await add_holidays(node)
    assert spans((await set_days(node, first, last, **SHORT, **more))["days"]["opened"])[-1] == (27, 27)
    assert await closed_days(node) == []


async def test_weekday_that_closes_later_is_closed_within_special_hours_too(node):
    await set_days(node, 21, 31, **SHORT)
    await set_days(node, 20, **SHORT)
    await set_week(node, sun=None)
    assert await closed_days(node, 20) == [27]


async def test_closure_covers_a_closed_weekday_that_opens_later(node):
    await set_week(node, sun=None)
    await set_days(node, 26, 28)
    await set_week(node, sun=SHORT)
    assert await closed_days(node) == [26, 27, 28]


@pytest.mark.parametrize("holidays_first", [True, False])
async def test_restoring_a_range_lifts_its_closures_and_keeps_its_holidays(node, holidays_first):
    if holidays_first:
        await add_holidays(node)
    await set_days(node, 23, 29, reason="Repairs")
    if not holidays_first:
        await add_holidays(node)
    await set_days(node, 31, holiday=True)
    await set_days(node, 21, 31, usual=True)
    assert await closed_days(node) == [25, 26, 31]
    await set_days(node, 25, usual=True)
    assert await closed_days(node) == [26, 31]


async def test_older_closed_row_counts_as_a_holiday_unless_its_exact_dates_are_restored(node):
    node.replica.state.version = 10
    await set_days(node, 22, 24)
    node.replica.state.version = 11
    for first, last in (21, 31), (23, 23):
        assert (await set_days(node, first, last, usual=True))["days"]["stay_closed"]
    assert await closed_days(node) == [22, 23, 24]
    await set_days(node, 22, 24, usual=True)
    assert await closed_days(node) == []


@pytest.mark.parametrize("reason", ["", "Repairs"])
async def test_closure_around_a_holiday_is_undone_at_rules_version_10(node, reason):
    node.replica.state.version = 10
    await set_days(node, 25, holiday=True)
    await set_days(node, 23, 29, reason=reason)
    await set_days(node, 21, 31, usual=True)
    assert await closed_days(node) == [*range(23, 30)]
    assert spans((await set_days(node, 23, 29, usual=True))["days"]["stay_closed"]) == [(25, 25)]
    assert await closed_days(node) == [25]


async def add_holidays_by_dates(node: Node) -> dict[str, Any]:
    return await set_days(node, 25, 26, holiday=True)


async def add_holidays_by_table(node: Node) -> dict[str, Any]:
    table = {"csv": "Date,Holiday\n2026-12-25,Christmas\n2026-12-26,Boxing Day"}
    return await expect_ok(await node.post(CLOSURES, table, await node.admin()))


@pytest.mark.slow
@pytest.mark.parametrize("add", [add_holidays, add_holidays_by_dates, add_holidays_by_table])
async def test_later_holiday_closes_its_day_unless_that_single_day_has_its_own_hours(node, add):
    await set_days(node, 24)
    await set_days(node, 24, 26, **SHORT)
    await set_days(node, 26, opens="11:00", closes="12:00")  # Only the 25th is left of the range.
    assert spans((await add(node))["days"]["stay_open"]) == [(26, 26)]
    assert await closed_days(node) == [24, 25]
    await set_days(node, 26)
    assert await closed_days(node) == [24, 25, 26]


async def test_holiday_that_is_named_alone_closes_a_day_with_its_own_hours(node):
    await set_days(node, 26, **SHORT)
    assert (await set_days(node, 26, holiday=True))["days"]["stay_open"] == []
    assert await closed_days(node) == [26]


async def test_preview_names_the_days_that_a_range_makes_longer(node):
    await set_week(node, sat={"opens": "11:00", "closes": "13:00"})
    body = {"first": "2026-12-14", "last": "2026-12-20"} | SHORT
    preview = await expect_ok(await node.post(f"{HQ}/days?dry_run=true", body, await node.admin()))
    assert spans(preview["days"]["longer"]) == [(19, 19)]


async def test_table_with_two_spans_for_one_date_is_refused(node):
    table = "first,opens,closes\n2026-12-21,08:00,12:00\n2026-12-21,14:00,18:00"
    assert line_errors(await import_table(node, "closures", table)) == [(3, "two-spans")]


async def test_exported_days_come_back_as_the_same_holidays_and_closures(node):
    await import_table(node, "closures", "Date,Holiday\n2026-12-25,Christmas")
    await set_days(node, 23, 28, reason="Repairs")
    table = await (await node.get(f"{EXPORT}?what=closures&space_id=hq", await node.admin())).text()
    assert (await import_table(node, "closures", table))["unchanged"] == 3
    await set_days(node, 21, 31, usual=True, open_closed=True)
    await import_table(node, "closures", table)
    await set_days(node, 21, 31, usual=True)
    assert await closed_days(node) == [25]


@pytest.mark.parametrize("country", ["KZ", "UZ", "KG", "RU", "BY"])
async def test_holidays_have_their_russian_names(node, country):
    path = f"/api/v1/admin/holidays?country={country}&year=2027&language=ru"
    assert "Нов" in (await expect_ok(await node.get(path, await node.admin())))["days"][0]["name"]
