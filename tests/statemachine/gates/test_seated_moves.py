"""Tests of how a running booking changes seats in different rules versions."""

import pytest

from deskraft.statemachine import gates
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.record import CELL_MS
from scripts.tools.model.builders import FREE_CELL, HOUR
from tests.statemachine.support.spaces import premises_at


@pytest.mark.parametrize(
    ("version", "places"),
    [
        (gates.PAST_STAYS_ON_ITS_SEAT - 1, [("A2", 0, 3)]),
        (gates.PAST_STAYS_ON_ITS_SEAT, [("A2", 1, 3), ("A1", 0, 1)]),
    ],
)
def test_past_time_stays_on_the_old_seat_from_rules_version_11(version, places):
    world = premises_at(version)
    booking = world.do(world.booking("b1", slots=3), scope="ann", session="s-ann").result
    world.now_ms = (FREE_CELL + HOUR + 2) * CELL_MS
    assert world.admin(MoveBooking(booking.revision, world.booking("b1", "A2", slots=3))).ok
    assert [
        (each.seat_id, (each.start_cell - FREE_CELL) // HOUR, (each.end_cell - FREE_CELL) // HOUR)
        for each in world.state.bookings.by_id.values()
    ] == places


@pytest.mark.parametrize(
    ("version", "minutes_ahead", "is_here"),
    [
        (gates.WALK_IN_BEFORE_START - 1, 10, False),
        (gates.WALK_IN_BEFORE_START, 10, True),
        (gates.WALK_IN_BEFORE_START, 20, False),
    ],
)
def test_walk_in_shortly_before_the_start_is_checked_in_from_rules_version_11(
    version, minutes_ahead, is_here
):
    world = premises_at(version)
    world.now_ms = FREE_CELL * CELL_MS - minutes_ahead * 60_000
    booking = world.admin(BookFor("ann", "", "", world.booking("b1"), here=True)).result
    assert is_checked_in(world.state, booking) == is_here
