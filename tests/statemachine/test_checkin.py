"""Tests of check-in and of the release of no-show bookings."""

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.booking.bookings.model import BookSeat, SeatBooked
from deskraft.statemachine.booking.checkin.model import BookingCheckedIn, BookingReleased, SetCheckIn
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, WaiterPromoted
from deskraft.statemachine.limits import MAX_GRACE_MINUTES
from scripts.tools.model.builders import FREE_CELL, HOUR, HOUR_MS, World
from tests.search_length import examples
from tests.statemachine.support.bookings import assert_check_ins_restorable, check_in, set_grace

BEGINS_MS = FREE_CELL * 300_000
MINUTE_MS = 60_000


def test_check_in_is_off_until_admin_enables_it() -> None:
    world = World()
    world.booked("b1")
    assert world.state.due_ms is None
    assert set_grace(world, user="ann").code == "forbidden"
    assert world.do(SetCheckIn("none", 5), session="s-root").code == "unknown-space"
    assert set_grace(world, MAX_GRACE_MINUTES + 1).code == "malformed"
    assert set_grace(world).ok
    assert list(world.state.audit)[-1].what == "check-in-set"
    assert world.state.due_ms is None, "bookings keep the rules they were made under"


def test_no_show_booking_is_released_once() -> None:
    world = World()
    set_grace(world)
    world.booked("b1", slots=2)
    assert world.state.due_ms == BEGINS_MS + 10 * MINUTE_MS
    assert_check_ins_restorable(world)
    world.now_ms = BEGINS_MS + 10 * MINUTE_MS - 1
    world.batch()
    assert world.state.bookings.by_id["b1"].status == "confirmed"
    world.now_ms += 1
    world.batch()
    (booking,) = [event.booking for _, event in world.applied.events if isinstance(event, BookingReleased)]
    assert booking == world.state.bookings.by_id["b1"]
    assert (booking.status, booking.cancelled_at_ms) == ("released", world.now_ms)
    assert booking.revision == f"{world.state.index}.0"
    steps = world.state.history_of(booking)
    assert [(step.kind, step.by_user_id) for step in steps] == [("confirmed", "ann"), ("released", "")]
    world.batch()
    assert world.applied.events == []
    assert world.state.due_ms is None
    assert world.book("b2", start=FREE_CELL + HOUR, user="bob").ok, "the rest of it is free"
    assert check_in(world).code == "booking-cancelled"
    assert world.cancel("b1").code == "booking-cancelled"
    assert_check_ins_restorable(world)


def test_seat_of_no_show_goes_to_waitlisted_user_in_same_log_entry() -> None:
    world = World()
    set_grace(world)
    world.booked("b1", slots=3)
    want = BookSeat("bw", "hq", "A1", FREE_CELL + HOUR, 1, world.grid())
    world.do(JoinWaitlist("w1", want), session="s-bob")
    world.now_ms = BEGINS_MS + 10 * MINUTE_MS
    world.batch()
    kinds = [type(event) for _, event in world.applied.events]
    assert kinds == [BookingReleased, SeatBooked, WaiterPromoted]
    assert world.state.bookings.by_id["bw"].user_id == "bob"
    assert "bw" in world.state.check_ins.expected, "who was promoted has to come, too"
    assert_check_ins_restorable(world)


def test_checked_in_booking_is_not_released() -> None:
    world = World()
    set_grace(world)
    world.booked("b1")
    assert check_in(world).code == "too-early-to-check-in"
    world.now_ms = BEGINS_MS - 15 * MINUTE_MS
    assert check_in(world, user="bob").code == "booking-not-found"
    assert check_in(world).ok
    assert [type(event) for _, event in world.applied.events] == [BookingCheckedIn]
    assert check_in(world).ok
    assert world.applied.events == [], "once"
    world.now_ms = BEGINS_MS + 30 * MINUTE_MS
    world.batch()
    assert world.state.bookings.by_id["b1"].status == "confirmed"
    assert [step.kind for step in world.state.history_of(world.state.bookings.by_id["b1"])] == [
        "confirmed",
        "checked-in",
    ]
    assert_check_ins_restorable(world)
    world.now_ms = BEGINS_MS + HOUR_MS
    assert check_in(world).code == "booking-completed"


def test_admin_can_check_in_other_user() -> None:
    world = World()
    set_grace(world)
    world.booked("b1")
    world.now_ms = BEGINS_MS
    assert check_in(world, user="root").ok


def test_cancelled_and_moved_bookings_are_not_released() -> None:
    world = World()
    set_grace(world)
    world.booked("b1")
    world.booked("b2", "A2")
    world.cancel("b1")
    booking = world.state.bookings.by_id["b2"]
    want = world.booking("b2", "A2", FREE_CELL + 3 * HOUR)
    assert world.do(MoveBooking(booking.revision, want), session="s-ann").ok
    assert world.state.due_ms == BEGINS_MS + 3 * HOUR_MS + 10 * MINUTE_MS
    assert_check_ins_restorable(world)


def test_disabling_check_in_stops_pending_releases() -> None:
    world = World()
    set_grace(world)
    world.booked("b1")
    set_grace(world, 0)
    world.now_ms = BEGINS_MS + 20 * MINUTE_MS
    world.batch()
    assert world.state.bookings.by_id["b1"].status == "confirmed"
    assert world.state.due_ms is None


def test_no_check_in_required_if_grace_period_covers_booking() -> None:
    world = World()
    set_grace(world, 60)
    world.booked("b1")
    assert not world.state.check_ins.expected


_acts = st.tuples(
    st.sampled_from(
        ["book", "book", "join", "move", "cancel", "check in", "check in", "grace", "time", "time"]
    ),
    st.sampled_from(["A1", "A2"]),
    st.integers(0, 2),  # The start hour.
    st.integers(1, 2),  # The length in slots.
    st.integers(0, 9),  # Selects the booking, the grace period or the time step.
)


@pytest.mark.system
@settings(max_examples=examples(nightly=80), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(_acts, max_size=30))
def test_exactly_the_no_show_bookings_are_released(
    acts: list[tuple[str, str, int, int, int]],
) -> None:
    """Compare with a simple model in which each booking's deadline follows from the grace period at the time it was made or moved."""
    world = World()
    due: dict[str, int] = {}
    minutes = 0
    for number, (kind, seat, hour, slots, choice) in enumerate(acts):
        before = dict(world.state.bookings.by_id)
        live = [each for each in before.values() if each.status == "confirmed"]
        target = live[choice % len(live)] if live else None
        start = FREE_CELL + HOUR * hour
        came = ""
        if kind == "book":
            world.book(f"b{number}", seat, start, slots)
        elif kind == "join":
            want = world.booking(f"b{number}", seat, start, slots)
            world.do(JoinWaitlist(f"w{number}", want), session="s-bob")
        elif kind == "move" and target is not None:
            world.do(
                MoveBooking(target.revision, world.booking(target.id, seat, start, slots)), session="s-root"
            )
        elif kind == "cancel" and target is not None:
            world.cancel(target.id, user="root")
        elif kind == "check in" and target is not None:
            came = target.id if check_in(world, target.id, user="root").ok else ""
        elif kind == "grace":
            minutes = (0, 10, 30, 90)[choice % 4]
            set_grace(world, minutes)
        elif kind == "time":
            world.now_ms += choice * 10 * MINUTE_MS
            world.batch()
        assert came == "" or world.state.bookings.by_id[came].status == "confirmed"
        due.pop(came, None)
        for booking in world.state.bookings.by_id.values():
            old = before.get(booking.id)
            if booking.status == "released" and old is not None and old.status == "confirmed":
                assert minutes, "nobody has to come"
                assert due[booking.id] <= world.now_ms, "too early, or somebody who came"
            if booking.status != "confirmed":
                due.pop(booking.id, None)
            elif old is None or (old.start_cell, old.end_cell, old.seat_id) != (
                booking.start_cell,
                booking.end_cell,
                booking.seat_id,
            ):
                at_ms = booking.start_cell * 300_000 + minutes * MINUTE_MS
                due.pop(booking.id, None)
                if minutes and at_ms < booking.end_cell * 300_000:
                    due[booking.id] = at_ms
        over = [booking_id for booking_id, at_ms in due.items() if at_ms <= world.state.now_ms]
        for booking_id in over:
            del due[booking_id]
            ended = world.state.bookings.by_id[booking_id].end_cell * 300_000 <= world.state.now_ms
            # A booking that has already ended is completed, not released.
            assert ended or not minutes, f"{booking_id} should have been released"
        assert_check_ins_restorable(world)


def test_move_to_another_seat_at_same_time_keeps_check_in() -> None:
    world = World()
    set_grace(world)
    booking = world.booked("b1")
    world.now_ms = BEGINS_MS - 5 * MINUTE_MS
    assert check_in(world).ok
    want = BookSeat("b1", "hq", "A2", FREE_CELL, 1, world.grid())
    moved = world.do(MoveBooking(booking.revision, want), scope="ann", session="s-ann")
    assert moved.ok
    assert "b1" not in world.state.check_ins.expected
    world.now_ms = BEGINS_MS + 11 * MINUTE_MS
    world.batch()
    assert world.state.bookings.by_id["b1"].status == "confirmed"
    assert_check_ins_restorable(world)
