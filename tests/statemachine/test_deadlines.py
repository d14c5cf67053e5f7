"""Tests of check-in and approval deadlines that pass while the cluster is down."""

import pytest

from deskraft.statemachine.booking import deadlines
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import FREE_CELL, NOW_CELL, World
from scripts.tools.simulator.workloads.deadlines import deadline_complaints
from tests.statemachine.support.bookings import (
    assert_check_ins_restorable,
    check_in,
    decide_request,
    set_grace,
    world_with_approval,
)
from tests.statemachine.support.worlds import MINUTE_MS, advance_to, booking_status, upgraded


def expecting(version: int = VERSION) -> World:
    world = upgraded(World(version=1), version)  # The feed's checker counts the upgrades.
    set_grace(world, 15)
    world.booked(slots=4)
    return world


def feed_complaints(world: World) -> list[str]:
    return deadline_complaints(row[2] for row in world.state.feed.after((0, 0), len(world.state.feed)))


@pytest.mark.parametrize(
    ("version", "minutes", "expected"),
    [(VERSION, 16, "released"), (VERSION, 17, "confirmed"), (2, 17, "released")],
)
def test_grace_period_restarts_only_if_deadline_is_over_a_minute_late(
    version: int, minutes: int, expected: str
) -> None:
    world = expecting(version)
    advance_to(world, FREE_CELL, minutes)
    assert booking_status(world) == expected
    assert feed_complaints(world) == []


def test_grace_period_restarts_only_once() -> None:
    world = expecting()
    advance_to(world, FREE_CELL, 20)
    assert world.state.due_ms == FREE_CELL * CELL_MS + 35 * MINUTE_MS
    assert_check_ins_restorable(world)
    advance_to(world, FREE_CELL, 50)
    assert booking_status(world) == "released"
    assert feed_complaints(world) == []


def test_check_in_within_restarted_grace_period_keeps_seat() -> None:
    world = expecting()
    advance_to(world, FREE_CELL, 20)
    assert check_in(world).ok
    advance_to(world, FREE_CELL, 35)
    assert booking_status(world) == "confirmed"


def test_checker_detects_no_show_release_right_after_cluster_outage(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(deadlines, "restart_grace", lambda *_: False)
    world = expecting()
    advance_to(world, FREE_CELL, 20)
    assert feed_complaints(world) == ["b1 was released late, without a new grace period"]


def test_approval_deadline_missed_during_outage_is_extended_only_once() -> None:
    world = world_with_approval()
    world.booked(start=FREE_CELL + 48)
    advance_to(world, NOW_CELL, 70)
    assert world.state.requests.open["b1"].due_ms == world.now_ms + 60 * MINUTE_MS
    assert_check_ins_restorable(world)
    advance_to(world, NOW_CELL, 140)
    assert booking_status(world) == "declined"


def test_booking_approved_after_starting_during_outage_needs_check_in() -> None:
    world = world_with_approval()
    set_grace(world, 15)
    world.booked(slots=4)
    advance_to(world, FREE_CELL, 20)
    assert decide_request(world).ok
    assert not is_checked_in(world.state, world.state.bookings.by_id["b1"])
    advance_to(world, FREE_CELL, 34)
    assert booking_status(world) == "confirmed"
    advance_to(world, FREE_CELL, 35)
    assert booking_status(world) == "released"


def test_request_expires_if_booking_ended_during_outage() -> None:
    world = world_with_approval()
    world.booked()
    advance_to(world, FREE_CELL, 60)
    assert booking_status(world) == "declined"
