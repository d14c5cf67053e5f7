"""Tests of fixed desk rules that the API tests do not cover: limits, retention, new time zone data and date arithmetic."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from deskraft.statemachine import limits
from deskraft.statemachine.booking.assignments import admission, days
from deskraft.statemachine.booking.assignments.model import (
    AssignmentZone,
    EndAssignment,
    ImportAssignments,
    ReclaimDays,
    ReleaseDays,
)
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from scripts.tools.model.builders import NOW_CELL, TODAY
from tests.statemachine.support.spaces import DATE, DESK, UTC, FixedDeskOffice


@pytest.mark.system
@given(st.lists(st.tuples(st.booleans(), st.integers(0, 20), st.integers(0, 5))))
def test_ranges_of_dates_behave_like_sets(steps):
    ranges, dates = (), set()
    for adds, first, length in steps:
        ranges = (days.with_days if adds else days.without_days)(ranges, first, first + length)
        dates = (dates.union if adds else dates.difference)(range(first, first + length + 1))
        assert [first for first, _ in ranges] == sorted(day for day in dates if day - 1 not in dates)
        assert [last for _, last in ranges] == sorted(day for day in dates if day + 1 not in dates)


def test_effect_of_every_fixed_desk_command_survives_restart():
    world = FixedDeskOffice()
    zones, revisions = (AssignmentZone("hq", UTC),), (world.state.spaces.by_id["hq"].revision,)
    for command, is_held in (
        (ImportAssignments((DESK,), zones, revisions), True),
        (ReleaseDays("hq", "f1", DATE, DATE + 1), False),
        (ReclaimDays("hq", "f1", DATE, DATE), True),
        (EndAssignment("hq", "f1", DATE + 3), True),
        (EndAssignment("hq", "f1"), False),
    ):
        assert world.admin(command).ok
        world.restart()
        assert (world.holds(NOW_CELL), world.holds(NOW_CELL - 1)) == (is_held, False)


def test_number_of_days_a_fixed_desk_holder_can_release_is_limited():
    world = FixedDeskOffice()
    assert world.assign() == "ok"
    last = DATE + limits.MAX_RELEASED_DAYS - 1
    assert world.admin(ReleaseDays("hq", "f1", DATE, last)).ok
    assert world.admin(ReleaseDays("hq", "f1", last + 1, last + 1)).code == "too-many-releases"


def test_oldest_ended_desk_assignment_is_evicted_at_assignment_limit(monkeypatch):
    monkeypatch.setattr(admission, "MAX_ASSIGNMENTS_PER_SPACE", 1)
    world = FixedDeskOffice()
    assert (world.assign(last_day=DATE), world.assign(id="f2", seat_id="A2")) == (
        "ok",
        "too-many-assignments",
    )
    assert world.admin(EndAssignment("hq", "f1")).ok
    assert world.assign(id="f2", seat_id="A2") == "ok"
    assert list(world.state.assignments.by_id) == ["f2"]


def test_assignment_dates_follow_new_time_zone_data():
    world, midnight = FixedDeskOffice(), (TODAY + 1) * 288
    assert world.assign(first_day=DATE + 1) == "ok"
    assert not world.holds(midnight - 1)
    assert world.do(NoteZoneData(world.state.spaces.by_id["hq"].timezone, ((0, 12),))).ok
    assert (world.holds(midnight - 12), world.holds(midnight - 13)) == (True, False)


def test_retention_period_removes_user_only_from_ended_desk_assignments():
    world = FixedDeskOffice()
    assert (world.assign(last_day=DATE), world.assign(id="f2", seat_id="A2")) == ("ok", "ok")
    world.state.assignments.purge_holders_before("hq", (TODAY + 5) * 288)
    assert [each.id for each in world.state.assignments.of_user("ann")] == ["f2"]
    world.restart()
