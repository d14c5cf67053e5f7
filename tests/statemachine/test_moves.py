"""Tests of moving a booking after the space's rules changed: only added time is checked against the new rules."""

from typing import Any

import pytest

from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.moves.model import MoveBooking, at_its_time
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Limit, Outage, Policy
from scripts.tools.model.builders import FREE_CELL, HOUR, HOUR_MS, OPEN_CELL, World
from scripts.tools.model.checker import complaints
from tests.statemachine.support.spaces import CLOSED_TODAY, CLOSURE, USUAL_WINDOWS, put_seat, revise

# Two daily windows of 18 slots, each 45 minutes long.
QUARTERS = ((OPEN_CELL, 18), (OPEN_CELL + CELLS_PER_DAY, 18))


def booked(
    world: World, name: str = "b1", seat: str = "A1", start: int = FREE_CELL, slots: int = 1
) -> Booking:
    return world.booked(name, seat, start, slots, user="ann", grid=world.grid(*USUAL_WINDOWS))


def to_seat(world: World, seat: str, name: str = "b1") -> Outcome:
    booking = world.state.bookings.by_id[name]
    want = at_its_time(booking, seat, world.state.spaces.by_id["hq"].revision)
    outcome = world.do(MoveBooking(booking.revision, want), scope="ann", session="s-ann")
    assert not complaints(world.state)
    return outcome


def to_time(world: World, start: int, slots: int = 1, name: str = "b1", **grid: Any) -> Outcome:
    want = BookSeat(name, "hq", "A1", start, slots, world.grid(*grid.pop("windows", USUAL_WINDOWS), **grid))
    command = MoveBooking(world.state.bookings.by_id[name].revision, want)
    return world.do(command, scope="ann", session="s-ann")


def test_seat_can_be_changed_after_slot_length_change() -> None:
    world = World()
    before = booked(world)
    revise(world, QUARTERS, slot_minutes=45)
    world.booked("b2", "A2", OPEN_CELL + 45, 2, user="bob", grid=world.grid(*QUARTERS, slot_cells=9))
    refused = to_seat(world, "A2")
    assert refused.code == "seat-taken"
    assert {(each.start_cell, each.end_cell) for each in refused.alternatives} == {
        (before.start_cell, before.end_cell)
    }
    moved = to_seat(world, "A3").result
    assert isinstance(moved, Booking)
    assert (moved.seat_id, moved.start_cell, moved.end_cell) == ("A3", before.start_cell, before.end_cell)
    assert to_time(world, FREE_CELL + HOUR, windows=QUARTERS, slot_cells=9).code == "off-grid"


def test_booking_can_change_seat_even_if_its_time_is_now_outside_opening_hours() -> None:
    world = World()
    booked(world)
    closing = ((OPEN_CELL, OPEN_CELL + 14 * HOUR),)
    revise(world, CLOSED_TODAY, special_days=(CLOSURE,), closing=closing, then="keep")
    assert to_seat(world, "A2").ok
    assert to_time(world, FREE_CELL + HOUR, windows=CLOSED_TODAY).code == "closed"


def test_move_to_retired_unknown_or_out_of_service_seat_is_refused() -> None:
    world = World()
    booked(world)
    put_seat(world, "A2", retired=True)
    put_seat(world, "A3", outages=(Outage(FREE_CELL, FREE_CELL + 1, "painting"),))
    assert [to_seat(world, seat).code for seat in ("A2", "A3", "Z")] == [
        "unknown-seat", "out-of-service", "unknown-seat",
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("policy", "code", "stays", "adds"),
    [
        ({"horizon_days": 1}, "beyond-horizon", None, (HOUR, 2)),
        ({"longest_minutes": 60}, "too-long", (HOUR, 2), (0, 3)),
        ({"live_bookings": 1}, "", (HOUR, 2), None),
        ({"daily_bookings": 1}, "too-many-that-day", (HOUR, 2), (-CELLS_PER_DAY, 2)),
        ({"gap_minutes": 60}, "too-close", (0, 1), (-HOUR, 2)),
        ({"daily_minutes": 180}, "too-much-that-day", (HOUR, 2), (0, 3)),
    ],
)
def test_tightened_policy_applies_only_to_time_added_by_move(
    policy: dict[str, Any], code: str, stays: tuple[int, int] | None, adds: tuple[int, int] | None
) -> None:
    """Ann has two simultaneous two-hour bookings tomorrow, and one booking today.

    `stays` is an allowed move and `adds` a refused one, each as (offset in cells from the old start, length in hours).
    """
    world = World()
    start = FREE_CELL + CELLS_PER_DAY
    for name, seat in (("b1", "A1"), ("b2", "A2")):
        booked(world, name, seat, start, 2)
    booked(world, "b3", "A3")
    revise(world, policy=Policy(**policy))
    assert to_seat(world, "A4").ok
    if adds is not None:
        refused = to_time(world, start + adds[0], adds[1])
        assert (refused.code, type(refused.result)) == (code, Limit)
    if stays is not None:
        assert to_time(world, start + stays[0], stays[1]).ok


def test_cancellation_cutoff_applies_to_move_that_frees_time() -> None:
    world = World()
    booked(world)
    revise(world, policy=Policy(cancel_cutoff_minutes=60))
    world.now_ms = FREE_CELL * CELL_MS - HOUR_MS // 2
    assert to_time(world, FREE_CELL + HOUR).code == "too-late-to-cancel"
    assert to_seat(world, "A2").ok
    assert to_time(world, FREE_CELL, 2).ok, "longer"
    assert to_time(world, FREE_CELL).code == "too-late-to-cancel", "and shorter again"


def test_new_rule_of_one_seat_refuses_only_added_time_in_which_member_has_another_seat() -> None:
    world = World()
    start = FREE_CELL + CELLS_PER_DAY
    booked(world, "b1", "A1", start, 2)
    booked(world, "b2", "A2", start, 3)
    revise(world, policy=Policy(one_seat_at_a_time=True))
    assert to_seat(world, "A4").ok
    assert to_time(world, start, 3).code == "seated-elsewhere"
    assert to_time(world, start - HOUR, 2).ok
