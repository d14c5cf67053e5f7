"""Tests of the waitlist: promotion in the entry that frees a seat, order, expiry, limits, and random command sequences."""

from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine import limits
from deskraft.statemachine import upkeep as timers
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.bookings.model import BookingCancelled, BookSeat, SeatBooked
from deskraft.statemachine.booking.checkin.model import SetCheckIn
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.waitlist import rules as waitlist
from deskraft.statemachine.booking.waitlist.model import (
    JoinWaitlist,
    LeaveWaitlist,
    WaiterPromoted,
    WaitingBegun,
    WaitingEnded,
    WaitlistEntry,
)
from deskraft.statemachine.booking.waitlist.standing import position_of
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import (
    Attribute,
    ChangeConsent,
    Policy,
    PutSeat,
    SeatDetails,
    SpaceRules,
)
from deskraft.statemachine.state import restore
from deskraft.statemachine.store.tables import ApplyContext
from scripts.tools.model.builders import FREE_CELL, HOUR, HOUR_MS, World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences
from tests.search_length import examples
from tests.statemachine.support.bookings import (
    has_pausing_seat,
    join_waitlist,
    waitlist_entry,
    waitlist_status,
)


def rested(world: World) -> None:
    """Assert that a state restored from a snapshot is consistent and has the same checksum and next due time."""
    restored = restore(world.state.freeze().chunks())
    assert differences(world.state, restored) == []
    assert restored.checksum() == world.state.checksum()
    assert restored.due_ms == world.state.due_ms
    assert not complaints(restored)


def test_cancellation_gives_seat_to_waitlisted_user_in_same_log_entry() -> None:
    world = World()
    world.booked("b1", user="bob")
    waiter = waitlist_entry(join_waitlist(world, "w1"))
    assert waiter.status == "waiting"
    assert [type(event) for _, event in world.applied.events] == [WaitingBegun]
    rested(world)
    outcome = world.cancel("b1", user="bob")
    assert outcome.position == 0
    kinds = [type(event) for _, event in world.applied.events]
    assert kinds == [BookingCancelled, SeatBooked, WaiterPromoted]
    booking = world.state.bookings.by_id["b-w1"]
    assert (booking.user_id, booking.seat_id, booking.revision) == ("ann", "A1", f"{outcome.index}.1")
    assert waitlist_status(world) == "promoted"
    assert [step.kind for step in world.state.history_of(booking)] == ["promoted"]
    assert world.book("b3", user="bob").code == "seat-taken", "there was no gap"
    rested(world)


def test_newly_waitlisted_user_cannot_overtake_earlier_user_who_became_eligible() -> None:
    """The seat stays free while the first waiter is blocked. Once unblocked, that waiter gets it ahead of a user who joins later."""
    world = World()
    world.booked("b1", user="bob")
    join_waitlist(world, "w1")
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok
    world.cancel("b1", user="bob")
    assert waitlist_status(world) == "waiting"
    assert world.do(SetBlocked("ann", blocked=False), session="s-root").ok
    assert waitlist_entry(join_waitlist(world, "w2", user="bob")).status == "waiting"
    assert waitlist_status(world) == "promoted"
    assert world.state.bookings.by_id["b-w1"].user_id == "ann"
    rested(world)


def test_joining_waitlist_again_can_fulfil_users_earlier_request_for_longer_time() -> None:
    """The new waitlist entry is removed in the log entry that creates it, and the result is the promoted older entry."""
    world = World()
    world.booked("b1", user="bob")
    join_waitlist(world, "w1", slots=2)
    world.state.spaces.put_rules(SpaceRules("hq", policy=Policy(longest_minutes=60)))
    world.cancel("b1", user="bob")
    world.state.spaces.put_rules(SpaceRules("hq"))
    got = waitlist_entry(join_waitlist(world, "w2"))
    assert (got.id, got.status) == ("w1", "promoted")
    assert list(world.state.waitlist.by_id) == ["w1"]
    rested(world)


@pytest.mark.parametrize("seat", ["A1", ""])
def test_cannot_join_waitlist_for_time_already_booked(seat: str) -> None:
    world = World()
    world.booked("b1", user="ann")
    assert join_waitlist(world, "w1", seat=seat).code == "booked-already"
    assert join_waitlist(world, "w2", seat=seat, slots=2).ok, "a longer time is another place"


def test_booking_the_awaited_slot_removes_waitlist_entry() -> None:
    """Otherwise cancelling that booking would give the seat straight back to the user, ahead of the other waiters."""
    world = World()
    world.booked("b1", user="root")
    world.booked("b0", "A2", user="ann")
    join_waitlist(world, "w1")
    world.state.spaces.put_rules(SpaceRules("hq", policy=Policy(one_seat_at_a_time=True)))
    world.cancel("b1", user="root")  # Ann is skipped, because she has A2 at that time.
    world.state.spaces.put_rules(SpaceRules("hq"))
    outcome = world.book("b2", user="ann")
    assert outcome.ok and isinstance(world.applied.events[outcome.position][1], SeatBooked)
    assert "w1" not in world.state.waitlist.by_id
    join_waitlist(world, "w2", user="bob")
    world.cancel("b2", user="ann")
    assert world.state.bookings.by_id["b-w2"].user_id == "bob"
    rested(world)


def test_waitlisted_user_gets_seat_when_account_is_unblocked_or_limit_frees_up() -> None:
    """The obstacles are a blocked account and another booking that counts against a limit."""
    world = World()
    world.booked("b1", user="bob")
    join_waitlist(world, "w1")
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok
    world.cancel("b1", user="bob")
    assert waitlist_status(world) == "waiting"
    assert world.do(SetBlocked("ann", blocked=False), session="s-root").ok
    assert waitlist_status(world) == "promoted"

    world = World()
    world.booked("b1", user="bob")
    world.booked("b2", "A2", user="ann")
    join_waitlist(world, "w1")
    world.state.spaces.put_rules(SpaceRules("hq", policy=Policy(one_seat_at_a_time=True)))
    world.cancel("b1", user="bob")
    assert waitlist_status(world) == "waiting", "ann sits on A2 then"
    world.cancel("b2", user="ann")
    assert waitlist_status(world) == "promoted"


def limited(world: World, **policy: Any) -> None:
    world.state.spaces.put_rules(SpaceRules("hq", policy=Policy(**policy)))


def until(world: World, cell: int) -> None:
    """Assert that work is due at `cell` and that nothing happens a millisecond earlier, then apply an entry at that time."""
    assert world.state.due_ms == cell * CELL_MS
    rested(world)
    world.now_ms = cell * CELL_MS - 1
    world.batch()
    assert not world.applied.events
    world.now_ms += 1
    world.batch()


def test_waitlisted_user_gets_seat_when_own_bookings_end_and_free_quota() -> None:
    """Ann has three bookings and a limit of two, so two of them must end before she is promoted."""
    world = World()
    for number in range(3):
        world.booked(f"a{number}", "A3", FREE_CELL + HOUR * (number - 1), user="ann")
    world.booked("b1", "A1", FREE_CELL + 5 * HOUR, user="root")
    join_waitlist(world, "w1", start=FREE_CELL + 5 * HOUR, user="ann")
    join_waitlist(world, "w2", start=FREE_CELL + 5 * HOUR, user="bob")
    limited(world, live_bookings=2)
    world.cancel("b1", user="root")
    assert world.state.bookings.by_id["b-w2"].user_id == "bob", "Ann has too many"
    world.cancel("b-w2", user="bob")
    assert waitlist_status(world) == "waiting"
    until(world, FREE_CELL + HOUR)
    assert [type(event) for _, event in world.applied.events] == [SeatBooked, WaiterPromoted]
    assert world.state.bookings.by_id["b-w1"].user_id == "ann"
    rested(world)


def test_waitlisted_users_eligible_at_same_time_get_seats_in_queue_order() -> None:
    world = World()
    for user, seat in (("ann", "A2"), ("bob", "A3")):
        world.booked(f"b-{user}", seat, user=user)
    world.booked("b1", "A1", FREE_CELL + 5 * HOUR, user="root")
    # "w2" joins first, so queue order differs from id order.
    join_waitlist(world, "w2", start=FREE_CELL + 5 * HOUR, user="bob")
    join_waitlist(world, "w1", start=FREE_CELL + 5 * HOUR, user="ann")
    limited(world, live_bookings=1)
    world.cancel("b1", user="root")
    until(world, FREE_CELL + HOUR)
    assert [world.state.waitlist.by_id[each].status for each in ("w2", "w1")] == ["promoted", "waiting"]
    assert world.state.due_ms == (FREE_CELL + 5 * HOUR) * CELL_MS, "the place is taken: nothing more to ask"
    rested(world)


def test_waitlisted_user_gets_seat_when_day_comes_within_advance_booking_limit() -> None:
    world = World()
    start = FREE_CELL + 3 * CELLS_PER_DAY
    grid = world.grid((start, 14))
    world.booked("b1", start=start, user="bob", grid=grid)
    want = BookSeat("b-w1", "hq", "A1", start, 1, grid)
    assert waitlist_entry(world.do(JoinWaitlist("w1", want), session="s-ann")).status == "waiting"
    limited(world, horizon_days=2)
    world.cancel("b1", user="bob")
    until(world, start - 2 * CELLS_PER_DAY)
    assert waitlist_status(world) == "promoted"


def test_releasing_no_show_booking_frees_quota_so_owner_gets_waitlisted_seat() -> None:
    world = World()
    assert world.do(SetCheckIn("hq", 15), session="s-root").ok
    world.booked("b1", "A2", user="ann")
    world.booked("b2", start=FREE_CELL + 3 * HOUR, user="bob")
    join_waitlist(world, "w1", start=FREE_CELL + 3 * HOUR, user="ann")
    limited(world, daily_bookings=1)
    world.cancel("b2", user="bob")
    until(world, FREE_CELL + 3)
    assert world.state.bookings.by_id["b1"].status == "released"
    assert waitlist_status(world) == "promoted"


@pytest.mark.parametrize(
    "policy", [{"daily_bookings": 1}, {"one_seat_at_a_time": True}, {"longest_minutes": 30}]
)
def test_waitlist_schedules_no_retry_if_blocking_limit_never_expires(policy: dict[str, Any]) -> None:
    world = World()
    world.booked("b1", user="bob")
    world.booked("b2", "A2", user="ann")
    join_waitlist(world, "w1")
    limited(world, **policy)
    world.cancel("b1", user="bob")
    assert waitlist_status(world) == "waiting"
    assert world.state.due_ms == FREE_CELL * CELL_MS, "when its time begins"


def test_fulfilled_waitlist_entry_is_deleted_when_its_booking_is_cancelled() -> None:
    world = World()
    world.booked("b1", user="bob")
    join_waitlist(world, "w1")
    world.cancel("b1", user="bob")
    assert waitlist_status(world) == "promoted"
    world.cancel("b-w1", user="ann")
    assert not world.state.waitlist.by_id
    rested(world)


def test_waitlisted_users_get_seats_in_queue_order() -> None:
    world = World()
    world.booked("b1", user="root")
    join_waitlist(world, "w1", user="ann")
    join_waitlist(world, "w2", seat="", user="bob")
    join_waitlist(world, "w3", user="bob")
    places = [position_of(world.state, world.state.waitlist.by_id[name]) for name in ("w1", "w3")]
    assert places == [1, 2]
    world.cancel("b1", user="root")
    assert waitlist_status(world) == "promoted"
    # "w2" accepts any seat, so it got a free seat as soon as it joined.
    assert world.state.waitlist.by_id["w2"].status == "promoted"
    assert position_of(world.state, world.state.waitlist.by_id["w3"]) == 1
    world.cancel("b-w1", user="ann")
    assert world.state.waitlist.by_id["w3"].status == "waiting", "Bob has a desk from the waitlist"
    world.cancel("b-w2", user="bob")
    assert world.state.waitlist.by_id["w3"].status == "promoted"
    rested(world)


# Easy!Appointments had this bug: choosing "any provider" caused dozens of double bookings a week.
# https://github.com/alextselegidis/easyappointments/issues/845
def test_user_waitlisted_for_any_seat_gets_first_freed_seat() -> None:
    world = World()
    for number in range(1, 7):
        world.booked(f"b{number}", f"A{number}", user="bob")
    assert waitlist_entry(join_waitlist(world, "w1", seat="")).status == "waiting"
    world.cancel("b4", user="bob")
    assert world.state.bookings.by_id["b-w1"].seat_id == "A4"


def test_waitlisted_user_is_skipped_until_whole_time_range_is_free() -> None:
    world = World()
    world.booked("b1", "A1", FREE_CELL, user="bob")
    world.booked("b2", "A1", FREE_CELL + HOUR, user="bob")
    join_waitlist(world, "w1", slots=2)
    join_waitlist(world, "w2", user="root")
    world.cancel("b1", user="bob")
    assert [world.state.waitlist.by_id[name].status for name in ("w1", "w2")] == ["waiting", "promoted"]
    world.cancel("b2", user="bob")
    world.cancel("b-w2", user="root")
    assert waitlist_status(world) == "promoted"


def test_moving_booking_gives_vacated_seat_to_waitlisted_user() -> None:
    world = World()
    world.booked("b1", user="bob")
    join_waitlist(world, "w1")
    want = world.booking("b1", "A2")
    outcome = world.do(
        MoveBooking(world.state.bookings.by_id["b1"].revision, want), scope="bob", session="s-bob"
    )
    assert outcome.ok
    assert world.state.bookings.by_id["b-w1"].user_id == "ann"


def test_joining_waitlist_for_free_seat_books_it_at_once() -> None:
    world = World()
    assert waitlist_entry(join_waitlist(world, "w1")).status == "promoted"
    assert world.state.bookings.by_id["b-w1"].status == "confirmed"


def test_waitlist_entry_expires_once_when_slot_begins() -> None:
    world = World()
    world.booked("b1", user="bob")
    join_waitlist(world, "w1")
    join_waitlist(world, "w2", user="root")
    begins_ms = FREE_CELL * 300_000
    assert world.state.due_ms == begins_ms
    world.now_ms = begins_ms - 1
    world.batch()
    assert world.applied.events == []
    world.now_ms += 1
    world.batch()
    ended = [event for _, event in world.applied.events]
    assert [(type(event), event.reason) for event in ended if isinstance(event, WaitingEnded)] == [
        (WaitingEnded, "expired")
    ] * 2
    assert world.state.due_ms is None
    world.batch()
    assert world.applied.events == []
    rested(world)


def test_many_expiries_are_spread_over_several_entries(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(timers, "MAX_DUE_PER_ENTRY", 2)
    world = World()
    world.booked("b1", slots=3, user="bob")
    for number, user in enumerate(("ann", "root", "ann", "root", "ann")):
        join_waitlist(world, f"w{number}", start=FREE_CELL + HOUR * (number // 2), user=user)
    world.now_ms = FREE_CELL * 300_000 + 3 * HOUR_MS
    sizes = []
    while world.state.due_ms is not None:
        world.raw(encode_batch(world.now_ms, []))
        sizes.append(len(world.applied.events))
    assert sizes == [2, 2, 1]


def test_rejoining_waitlist_after_leaving_loses_position() -> None:
    world = World()
    world.booked("b1", user="root")
    first = waitlist_entry(join_waitlist(world, "w1"))
    assert waitlist_entry(join_waitlist(world, "w9")) == first, "one place in a line"
    join_waitlist(world, "w2", user="bob")
    leave = world.do(LeaveWaitlist("w1"), session="s-bob")
    assert leave.code == "waiting-not-found"
    assert world.do(LeaveWaitlist("w1"), session="s-ann").ok
    assert world.do(LeaveWaitlist("w1"), session="s-ann").code == "waiting-not-found"
    assert waitlist_entry(join_waitlist(world, "w3")).status == "waiting"
    world.cancel("b1", user="root")
    assert world.state.waitlist.by_id["w2"].status == "promoted"
    rested(world)


def test_invalid_waitlist_requests_are_refused() -> None:
    world = World()
    assert join_waitlist(world, "").code == "malformed"
    assert join_waitlist(world, "w1", seat="Z").code == "unknown-seat"
    assert join_waitlist(world, "w1", start=FREE_CELL + 1).code == "off-grid"
    assert join_waitlist(world, "w1", start=FREE_CELL - 4 * HOUR).code == "past"
    world.booked("b1", user="bob")
    waitlist_entry(join_waitlist(world, "w1"))
    assert join_waitlist(world, "w1", user="bob").code == "duplicate-id"


def test_waitlist_size_limits_are_enforced(monkeypatch: pytest.MonkeyPatch) -> None:
    world = World()
    world.booked("b1", slots=6, user="root")
    monkeypatch.setattr(waitlist, "MAX_WAITING_PER_USER", 2)
    assert join_waitlist(world, "w1").ok
    assert join_waitlist(world, "w2", start=FREE_CELL + HOUR).ok
    assert join_waitlist(world, "w3", start=FREE_CELL + 2 * HOUR).code == "too-many-waiting"
    monkeypatch.setattr(waitlist, "MAX_WAITING_PER_USER", limits.MAX_WAITING_PER_USER)
    for name in ("MAX_WAITING_PER_SLOT", "MAX_WAITING_PER_DAY", "MAX_WAITING"):
        with monkeypatch.context() as one:
            one.setattr(waitlist, name, 1)
            assert join_waitlist(world, "w4", user="bob").code == "waitlist-full", name
    assert join_waitlist(world, "w4", user="bob").ok


def test_finished_entries_do_not_count_against_waitlist_limit() -> None:
    world = World()
    for number in range(limits.MAX_WAITING_PER_USER + 3):
        assert waitlist_entry(join_waitlist(world, f"w{number}")).status == "promoted"
        world.cancel(f"b-w{number}")
    assert len(world.state.waitlist.by_id) <= limits.MAX_WAITING_PER_USER
    rested(world)


def test_purge_user_removes_all_their_waitlist_entries() -> None:
    world = World()
    world.booked("b1", user="bob")
    join_waitlist(world, "w1")
    waitlist.purge_user(world.state, ApplyContext(99, world.now_ms), "ann")
    assert not world.state.waitlist.by_id
    assert not world.state.waitlist.queues


_act = st.tuples(
    st.sampled_from(["book", "join", "join", "join any", "cancel", "cancel", "move", "leave", "time"]),
    st.sampled_from(["ann", "bob", "root"]),
    st.sampled_from(["A1", "A2"]),
    st.integers(0, 2),
    st.integers(1, 2),
    st.integers(0, 9),
)


# Easy!Appointments had this bug: its choice among equivalent providers picked one that was not free.
# https://github.com/alextselegidis/easyappointments/issues/982
@pytest.mark.system
@settings(max_examples=examples(nightly=150), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(st.tuples(_act, st.booleans()), max_size=30))
def test_random_commands_keep_waitlist_invariants(
    acts: list[tuple[tuple[str, str, str, int, int, int], bool]],
) -> None:
    """No bookings overlap, waiters are promoted in order, and no seat stays free while a waiter could have it."""
    world = World()
    for number, ((kind, user, seat, hour, slots, choice), by_snapshot) in enumerate(acts):
        if by_snapshot:
            world.state = restore(world.state.freeze().chunks())
        start = FREE_CELL + HOUR * hour
        live = [each for each in world.state.bookings.by_id.values() if each.status == "confirmed"]
        line = sorted(
            (each for each in world.state.waitlist.by_id.values() if each.status == "waiting"),
            key=lambda each: each.place_in_line,
        )
        if kind == "book":
            world.book(f"b{number}", seat, start, slots, user=user)
        elif kind.startswith("join"):
            join_waitlist(world, f"w{number}", "" if kind == "join any" else seat, start, slots, user=user)
        elif kind == "cancel" and live:
            target = live[choice % len(live)]
            world.cancel(target.id, user="root")
            _in_order(world, line, target.start_cell, target.end_cell, target.seat_id)
        elif kind == "move" and live:
            target = live[choice % len(live)]
            want = BookSeat(target.id, "hq", seat, start, slots, world.grid())
            world.do(MoveBooking(target.revision, want), scope="root", session="s-root")
        elif kind == "leave" and line:
            world.do(LeaveWaitlist(line[choice % len(line)].id), session="s-root")
        elif kind == "time":
            world.now_ms += HOUR_MS // 2
            world.batch()
        assert not complaints(world.state)
        _nobody_waits_for_what_is_free(world)
        rested(world)


def _in_order(world: World, line: list[WaitlistEntry], start: int, end: int, seat: str) -> None:
    """Assert that, among the waiters for exactly the freed seat and time, none was promoted ahead of an earlier one."""
    exact = [
        world.state.waitlist.by_id[each.id].status
        for each in line
        if (each.want.start_cell, each.end_cell) == (start, end)
        and each.want.seat_id in ("", seat)
        and each.id in world.state.waitlist.by_id
        and not has_pausing_seat(world.state, each)
    ]
    assert exact == sorted(exact), "promoted before waiting"


@pytest.mark.system
@settings(max_examples=examples(nightly=60), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(
    most=st.integers(1, 3),
    has=st.fixed_dictionaries({user: st.sets(st.integers(0, 3)) for user in ("ann", "bob")}),
    line=st.lists(st.tuples(st.sampled_from(["ann", "bob"]), st.integers(4, 5)), max_size=5),
    given_back=st.sets(st.integers(0, 5)),
)
def test_waitlisted_users_get_seats_as_time_frees_their_quota(
    most: int, has: dict[str, set[int]], line: list[tuple[str, int]], given_back: set[int]
) -> None:
    """Each user may have `most` upcoming bookings. All wait for A1, which is freed at the start and again in the hours of `given_back`."""
    world = World()
    for user, seat in (("ann", "A2"), ("bob", "A3")):
        for hour in has[user]:
            world.booked(f"{user}-{hour}", seat, FREE_CELL + HOUR * hour, user=user)
    world.booked("b", "A1", FREE_CELL + 4 * HOUR, 2, user="root")
    for number, (user, hour) in enumerate(line):
        join_waitlist(world, f"w{9 - number}", start=FREE_CELL + HOUR * hour, user=user)
    limited(world, live_bookings=most)
    world.cancel("b", user="root")
    for hour in range(6):
        world.now_ms = (FREE_CELL + HOUR * hour) * CELL_MS
        world.batch()
        got = [
            each.want.booking_id for each in world.state.waitlist.by_id.values() if each.status == "promoted"
        ]
        if hour in given_back and got:
            world.cancel(got[0], user="root")
        _nobody_waits_for_what_is_free(world, most)
        rested(world)


def _nobody_waits_for_what_is_free(world: World, most: int = 0) -> None:
    held = {
        (each.seat_id, cell)
        for each in world.state.bookings.by_id.values()
        if each.status == "confirmed"
        for cell in range(each.start_cell, each.end_cell)
    }
    for waiter in world.state.waitlist.by_id.values():
        if waiter.status != "waiting" or waiter.begins_ms <= world.state.now_ms:
            continue
        if has_pausing_seat(world.state, waiter):
            continue
        if most and len(world.state.bookings.upcoming_of(waiter.user_id, world.state.now_ms)) >= most:
            continue
        # The other seats of the six are never booked here, so an "any seat" entry is always promoted at once.
        seats = [waiter.want.seat_id] if waiter.want.seat_id else ["A1", "A2", "A3"]
        for seat in seats:
            assert {(seat, cell) for cell in range(waiter.want.start_cell, waiter.end_cell)} & held


# --- Waiting for any seat with required attributes ------------------------------------------------------------


def equip(world: World, seat: str, *attributes: Attribute) -> None:
    details = SeatDetails("hq", seat, seat, attributes=attributes)
    revision = world.state.spaces.by_id["hq"].revision
    assert world.do(PutSeat(revision, False, details, ChangeConsent("", "keep", "")), session="s-root").ok


def wish(
    world: World, *attributes: Attribute, seat: str = "", name: str = "w1", user: str = "ann"
) -> Outcome:
    want = BookSeat(f"b-{name}", "hq", seat, FREE_CELL, 1, world.grid())
    return world.do(JoinWaitlist(name, want, attributes), session=f"s-{user}")


def test_waitlisted_user_gets_only_seat_with_all_required_attributes() -> None:
    world = World()
    equip(world, "A2", "monitor", "window")
    equip(world, "A3", "monitor")
    world.booked("b2", "A2", user="bob")
    world.booked("b3", "A3", user="bob")
    assert waitlist_entry(wish(world, "monitor", "window")).status == "waiting", (
        "others are free, without one"
    )
    assert world.cancel("b3", user="bob").ok
    assert waitlist_status(world) == "waiting", "that one has no window"
    rested(world)
    assert world.cancel("b2", user="bob").ok
    assert waitlist_status(world) == "promoted"
    assert world.state.bookings.by_id["b-w1"].seat_id == "A2"
    rested(world)


def test_adding_attribute_to_free_seat_gives_seat_to_waitlisted_user() -> None:
    world = World()
    equip(world, "A2", "monitor")
    world.booked("b2", "A2", user="bob")
    assert waitlist_entry(wish(world, "monitor")).status == "waiting"
    equip(world, "A3", "monitor")
    assert world.state.bookings.by_id["b-w1"].seat_id == "A3"


def test_booking_seat_that_lacks_requested_attribute_keeps_users_waitlist_entry() -> None:
    world = World()
    equip(world, "A2", "monitor")
    world.booked("b2", "A2", user="bob")
    assert wish(world, "monitor").ok
    world.booked("b4", "A4")
    assert waitlist_status(world) == "waiting"
    assert waitlist_entry(wish(world, "monitor", name="w2")).id == "w1", (
        "the same wish is the same place in the line"
    )
    assert waitlist_entry(join_waitlist(world, "w3", "A4", user="bob")).status == "waiting"
    line = world.state.waitlist.by_id
    assert position_of(world.state, line["w3"]) == 1, "who needs a monitor is not before him"


def test_invalid_attribute_requests_are_refused() -> None:
    world = World()
    assert wish(world, "monitor").code == "unknown-seat", "there is none"
    equip(world, "A2", "monitor", "window")
    assert wish(world, "monitor", seat="A2").code == "malformed"
    assert wish(world, "window", "monitor").code == "malformed"
