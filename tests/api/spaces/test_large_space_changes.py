"""Tests that an admin's change to a space succeeds however many bookings it affects, and however far ahead they are."""

from datetime import date
from typing import Any

import pytest

from deskraft.api.core.local_time import open_cells, zone_of
from deskraft.node.time_zones import offsets_of
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY, closed_around
from deskraft.statemachine.spaces.spaces.model import CLOSED, Hours, Timetable
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import Node, expect_problem
from tests.api.support.bookings import TOMORROW_AT_TEN, post_booking
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok


async def agreed(node: Node, path: str, change: dict[str, Any], fate: str = "cancel") -> dict[str, Any]:
    admin = await node.admin()
    problem = await expect_problem(await node.patch(path, change, admin), 409, "affected-changed")
    consent = {"affected_token": problem["affected"]["token"], "if_affected": fate}
    return await expect_ok(await node.patch(path, change | consent, admin))


def finish(node: Node) -> int:
    """Apply empty entries, as the leader would, until no change is pending, and return the number of entries."""
    state, entries = node.replica.state, 0
    while state.pending_changes.by_revision:
        assert differences(state) == []
        state.apply(state.index + 1, encode_batch(node.replica.now_ms(), []))
        entries += 1
    return entries


def statuses(node: Node) -> list[str]:
    return [each.status for each in node.replica.state.bookings.by_id.values()]


async def test_space_update_applies_to_all_dates_of_four_year_monthly_recurring_booking(node: Node) -> None:
    made = await node.post(
        "/api/v1/series", TOMORROW_AT_TEN | {"rrule": "FREQ=MONTHLY;COUNT=48"}, await node.user()
    )
    days = [date.fromisoformat(each["starts_at"][:10]) for each in (await expect_ok(made, 201))["items"]]
    longer = {"hours": {"mon": {"opens": "07:00", "closes": "23:00"}}}
    assert (await expect_ok(await node.patch(HQ, longer, await node.admin())))["affected"] == 0
    sundays = sum(day.weekday() == 6 for day in days)
    assert (await agreed(node, HQ, {"hours": {"sun": None}}))["cancelled"] == sundays > 0
    assert statuses(node) == ["cancelled" if day.weekday() == 6 else "confirmed" for day in days]
    assert (await agreed(node, HQ, {"timezone": "Europe/Berlin"}, "keep"))["affected"] == 48 - sundays


@pytest.mark.slow
async def test_space_update_cancels_affected_booking_as_far_ahead_as_year_2100(node: Node) -> None:
    await expect_ok(await post_booking(node, await node.user(), starts_at="2100-12-26T10:00:00+03:00"), 201)
    assert (await agreed(node, HQ, {"hours": {"sun": None}}))["cancelled"] == 1


@pytest.mark.parametrize(
    ("path", "change"),
    [
        (HQ, {"retired": True}),
        (HQ, {"timezone": "Asia/Tokyo"}),
        (HQ, {"hours": {"mon": None}}),
        (HQ + "/seats/A1", {"retired": True}),
    ],
)
async def test_space_update_affecting_many_bookings_cancels_them_over_several_log_entries(
    node: Node, monkeypatch: pytest.MonkeyPatch, path: str, change: dict[str, Any]
) -> None:
    monkeypatch.setattr("deskraft.api.spaces.spaces.changes.MAX_AFFECTED", 3)
    monkeypatch.setattr("deskraft.statemachine.spaces.spaces.rules.MAX_AFFECTED", 3)
    monkeypatch.setattr("deskraft.statemachine.budget.ENTRY_WORK", 150)
    alice = await node.user()
    await expect_ok(
        await node.post("/api/v1/series", TOMORROW_AT_TEN | {"rrule": "FREQ=WEEKLY;COUNT=10"}, alice), 201
    )
    await expect_ok(await post_booking(node, alice, space_id="berlin", seat_id="D1"), 201)
    assert (await agreed(node, path, change))["cancelled"] == 10
    assert finish(node) > 1
    assert statuses(node) == ["cancelled"] * 10 + ["confirmed"]


@pytest.mark.slow
async def test_booking_made_after_space_update_is_not_cancelled_by_its_deferred_cleanup(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("deskraft.api.spaces.spaces.changes.MAX_AFFECTED", 3)
    monkeypatch.setattr("deskraft.statemachine.budget.ENTRY_WORK", 150)
    alice = await node.user()
    await expect_ok(
        await node.post("/api/v1/series", TOMORROW_AT_TEN | {"rrule": "FREQ=WEEKLY;COUNT=10"}, alice), 201
    )
    await agreed(node, HQ, {"timezone": "Europe/Helsinki"})
    await expect_ok(await post_booking(node, alice, seat_id="B1"), 201)
    assert finish(node)
    assert statuses(node) == ["cancelled"] * 10 + ["confirmed"]


@pytest.mark.parametrize(
    "zone", ["Europe/Berlin", "Australia/Lord_Howe", "America/Santiago", "Pacific/Kiritimati"]
)
@pytest.mark.parametrize("hours", [Hours(0, 1440), Hours(150, 1410)])
def test_precomputed_utc_offset_table_gives_same_opening_hours_as_zoneinfo(zone: str, hours: Hours) -> None:
    offsets, first = offsets_of(zone_of(zone)), date(2027, 1, 1).toordinal()
    before, after = Timetable((hours,) * 7, (), offsets), Timetable((CLOSED,) * 7, (), offsets)
    found = closed_around(before, after, range(first - EPOCH_DAY + 1, first - EPOCH_DAY + 364))
    assert found == [open_cells(zone, hours, date.fromordinal(day)) for day in range(first, first + 365)]
