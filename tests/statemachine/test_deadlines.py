"""Tests of check-in and approval deadlines that pass while the cluster is down."""

from __future__ import annotations

import pytest

from deskraft.statemachine.booking import deadlines
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.record import CELL_MS
from scripts.tools.model.builders import FREE_CELL, NOW_CELL, World
from scripts.tools.simulator.workloads.deadlines import deadline_complaints
from tests.statemachine.support.approval import MINUTE_MS, a_space, at, decide_request, status
from tests.statemachine.support.checkin import check_in, grace, rested


def expecting(version: int = 3) -> World:
    world = World()
    for each in range(2, version + 1):
        assert world.do(RaiseVersion(each)).ok
    grace(world, 15)
    world.booked(slots=4)
    return world


def asking() -> World:
    world = a_space()
    assert world.do(RaiseVersion(3)).ok
    return world


def feed_complaints(world: World) -> list[str]:
    return deadline_complaints(row[2] for row in world.state.feed.after((0, 0), len(world.state.feed)))


@pytest.mark.parametrize(
    ("version", "minutes", "expected"), [(3, 16, "released"), (3, 17, "confirmed"), (2, 17, "released")]
)
def test_grace_period_restarts_only_if_deadline_is_over_a_minute_late(
    version: int, minutes: int, expected: str
) -> None:
    world = expecting(version)
    at(world, FREE_CELL, minutes)
    assert status(world) == expected
    assert feed_complaints(world) == []


def test_grace_period_restarts_only_once() -> None:
    world = expecting()
    at(world, FREE_CELL, 20)
    assert world.state.due_ms == FREE_CELL * CELL_MS + 35 * MINUTE_MS
    rested(world)
    at(world, FREE_CELL, 50)
    assert status(world) == "released"
    assert feed_complaints(world) == []


def test_check_in_within_restarted_grace_period_keeps_seat() -> None:
    world = expecting()
    at(world, FREE_CELL, 20)
    assert check_in(world).ok
    at(world, FREE_CELL, 35)
    assert status(world) == "confirmed"


def test_checker_detects_no_show_release_right_after_cluster_outage(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(deadlines, "restart_grace", lambda *_: False)
    world = expecting()
    at(world, FREE_CELL, 20)
    assert feed_complaints(world) == ["b1 was released late, without a new grace period"]


def test_approval_deadline_missed_during_outage_is_extended_only_once() -> None:
    world = asking()
    world.booked(start=FREE_CELL + 48)
    at(world, NOW_CELL, 70)
    assert world.state.requests.open["b1"].due_ms == world.now_ms + 60 * MINUTE_MS
    rested(world)
    at(world, NOW_CELL, 140)
    assert status(world) == "declined"


def test_booking_approved_after_starting_during_outage_needs_check_in() -> None:
    world = asking()
    grace(world, 15)
    world.booked(slots=4)
    at(world, FREE_CELL, 20)
    assert decide_request(world).ok
    assert not is_checked_in(world.state, world.state.bookings.by_id["b1"])
    at(world, FREE_CELL, 34)
    assert status(world) == "confirmed"
    at(world, FREE_CELL, 35)
    assert status(world) == "released"


def test_request_expires_if_booking_ended_during_outage() -> None:
    world = asking()
    world.booked()
    at(world, FREE_CELL, 60)
    assert status(world) == "declined"
