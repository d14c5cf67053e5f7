"""Tests of the end of a membership, which rules version 11 introduced."""

from __future__ import annotations

import pytest

from deskraft.statemachine.accounts.departures.model import SetLastDay
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.limits import DESKS_HELD_MS, ENTRY_WORK
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import DAY_MS
from tests.statemachine.support.offices import LargeOffice, StaffedOffice
from tests.statemachine.support.spaces import DATE
from tests.statemachine.support.worlds import (
    assert_valid_and_restorable,
    drain,
    send_as,
    upgraded,
)


@pytest.mark.parametrize(("version", "is_stored"), [(10, False), (11, True)])
def test_last_day_can_be_set_from_rules_version_11(version, is_stored):
    world = StaffedOffice(version=version)
    envelope = world.envelope(SetLastDay("ann", DATE), session="s-root")
    world.batch(envelope)
    assert ("ann" in world.state.departures.by_user) == is_stored


def test_upgrade_cancels_nothing_of_a_blocked_account():
    world = LargeOffice(1, version=10)
    world.ok(world.want("b1", "A0", 20), "ann")
    assert send_as(world, SetBlocked("ann", blocked=True)).ok
    upgraded(world).now_ms += 2 * DESKS_HELD_MS
    world.batch()
    assert world.state.bookings.by_id["b1"].status == "confirmed"


def test_many_bookings_are_freed_within_the_work_budget_across_a_restart():
    world = LargeOffice(1)
    for number in range(500):
        world.ok(world.want(f"b{number}", "A0", 2 + number // 10, number % 10), "ann")
    assert send_as(world, SetLastDay("ann", DATE)).ok
    for step_ms in (DAY_MS, DESKS_HELD_MS):
        drain(world)
        world.now_ms += step_ms
    world.batch()
    assert world.state.departures.by_user["ann"].stage == "freeing-desks"
    world.state = restore(world.state.freeze().chunks())
    assert max(drain(world)) < 2 * ENTRY_WORK
    assert {booking.status for booking in world.state.bookings.by_id.values()} <= {"cancelled"}
    assert world.state.departures.by_user["ann"].stage == "desks-freed"
    assert_valid_and_restorable(world)
