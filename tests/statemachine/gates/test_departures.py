"""Tests of the end of a membership, which rules version 11 introduced."""

import pytest

from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.departures.model import Departure, SetLastDay
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.limits import DESKS_HELD_MS, ENTRY_WORK
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import DAY_MS
from scripts.tools.model.passes import violations
from tests.statemachine.support.offices import LargeOffice, StaffedOffice
from tests.statemachine.support.passes import Market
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


@pytest.mark.slow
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


@pytest.mark.slow
def test_deleting_a_leaver_waits_until_all_held_bookings_are_annulled():
    world = LargeOffice(1)
    for number in range(500):
        world.ok(world.want(f"b{number}", "A0", 2 + number // 10, number % 10), "ann")
    assert send_as(world, SetLastDay("ann", DATE)).ok
    for step_ms in (DAY_MS, 4 * DAY_MS):
        world.now_ms += step_ms
        drain(world)
    password_hash = world.state.accounts.users["root"].password_hash
    assert world.do(OpenSession("s-root", "root", password_hash, "", DAY_MS)).ok
    assert send_as(world, DeleteAccount("ann")).code == "busy"
    assert_valid_and_restorable(world)
    while (code := send_as(world, DeleteAccount("ann")).code) == "busy":
        assert world.applied.work < 2 * ENTRY_WORK
    naming = {type(event).__name__ for _, event in world.applied.events if "'ann'" in repr(event)}
    assert (code, naming) == ("ok", {"AccountErased"})
    drain(world)
    assert {(each.status, used_cells(each)) for each in world.state.bookings.by_id.values()} == {
        ("cancelled", 0)
    }
    assert_valid_and_restorable(world)


@pytest.mark.parametrize("seed", range(12))
def test_freeing_any_mix_of_bookings_refunds_them_and_keeps_the_ledger_balanced(seed):
    market = Market(seed)
    for step in range(60):
        market.act(step)
        if step % 6 == 5:
            market.rng.choice((market.grant, market.change_rules, market.take_out_of_service))()
    # A last day that lies back puts every kind of booking after it, also those that have been used or missed.
    market.pass_time()
    market.state.departures.put(Departure("ann", DATE - 1, False, "coming", market.now_ms))
    for step_ms in (0, DESKS_HELD_MS):
        market.now_ms += step_ms
        drain(market)
    state = market.state
    desks = [
        each for each in state.bookings.by_id.values() if each.user_id == "ann" and each.seat_id[0] == "A"
    ]
    assert {(each.status, used_cells(each)) for each in desks} <= {("cancelled", 0), ("declined", 0)}
    desk_lines = [
        line for line in state.passes.ledger.values() if line.user_id == "ann" and line.key.unit == "day"
    ]
    assert sum(line.amount for line in desk_lines if line.kind in ("spent", "refunded")) == 0
    assert violations(state) == []
    assert_valid_and_restorable(market)
