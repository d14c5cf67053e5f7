"""Tests of how a space change affects its waitlist: which entries keep waiting, get a seat, or end because their time is no
longer bookable.
"""

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.waitlist.fitting import is_fit
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, WaiterPromoted, WaitlistEntry
from deskraft.statemachine.booking.waitlist.refit import line_of
from deskraft.statemachine.limits import MAX_CELL, MAX_LINE_WINDOWS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    Outage,
    Policy,
    ReviseSpace,
    SeatRevised,
    SpaceRevised,
    SpaceRules,
)
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL, HOUR, OPEN_CELL, SEATS, World
from scripts.tools.model.checker import complaints
from tests.search_length import examples
from tests.statemachine.support.spaces import CLOSED_TODAY, CLOSURE, USUAL_WINDOWS, put_seat, revise


def join(
    world: World, name: str, seat: str = "A1", start: int = FREE_CELL, slots: int = 1, user: str = "ann"
) -> Outcome:
    want = BookSeat(f"b-{name}", "hq", seat, start, slots, world.grid(*USUAL_WINDOWS))
    return world.do(JoinWaitlist(name, want), scope=user, session=f"s-{user}")


def status(world: World, name: str) -> str:
    waiter = world.state.waitlist.by_id[name]
    return (
        waiter.status
        if waiter.status == "promoted" or is_fit(waiter, world.state.spaces.by_id["hq"])
        else "outdated"
    )


def rested(world: World) -> None:
    restored = restore(world.state.freeze().chunks())
    assert restored.checksum() == world.state.checksum()
    assert not complaints(restored)


def lined_up() -> World:
    """Create a world in which Bob has booked A1, and Ann and then root are on the waitlist for it."""
    world = World()
    world.booked("b1", user="bob", grid=world.grid(*USUAL_WINDOWS))
    join(world, "w1", user="ann")
    join(world, "w2", user="root")
    return world


def test_waitlist_survives_space_change_that_leaves_time_slots_unchanged() -> None:
    world = lined_up()
    revise(world, (), name="Another name")
    revise(world, (), policy=Policy(live_bookings=3))
    put_seat(world, "A2", zone="quiet")
    put_seat(world, "A9", new=True)
    assert [status(world, name) for name in ("w1", "w2")] == ["waiting", "waiting"]
    rested(world)
    world.cancel("b1", user="bob")
    assert [status(world, name) for name in ("w1", "w2")] == ["promoted", "waiting"]


def test_new_opening_hours_end_only_waitlist_entries_outside_them() -> None:
    world = lined_up()
    world.booked("b2", start=FREE_CELL + CELLS_PER_DAY, user="bob", grid=world.grid(*USUAL_WINDOWS))
    join(world, "w3", start=FREE_CELL + CELLS_PER_DAY, user="ann")
    revise(world, CLOSED_TODAY, special_days=(CLOSURE,))
    assert [status(world, name) for name in ("w1", "w2", "w3")] == ["outdated", "outdated", "waiting"]
    world.cancel("b1", user="bob")
    world.cancel("b2", user="bob")
    assert [status(world, name) for name in ("w1", "w2", "w3")] == ["outdated", "outdated", "promoted"]
    rested(world)


def test_removing_closure_gives_seat_to_waitlisted_user_in_same_log_entry() -> None:
    world = lined_up()
    revise(
        world,
        CLOSED_TODAY,
        special_days=(CLOSURE,),
        closing=((OPEN_CELL, OPEN_CELL + 14 * HOUR),),
        then="cancel",
    )
    assert world.state.bookings.by_id["b1"].status == "cancelled"
    outcome = revise(world, USUAL_WINDOWS, special_days=())
    assert [status(world, name) for name in ("w1", "w2")] == ["promoted", "waiting"]
    assert isinstance(world.applied.events[outcome.position][1], SpaceRevised)
    assert isinstance(world.applied.events[-1][1], WaiterPromoted)
    rested(world)


def test_user_who_gets_seat_when_space_reopens_loses_overlapping_waitlist_entry() -> None:
    world = World()
    world.booked("b1", user="bob", grid=world.grid(*USUAL_WINDOWS))
    join(world, "w1", slots=2, user="ann")
    join(world, "w2", user="ann")
    closing = ((OPEN_CELL, OPEN_CELL + 14 * HOUR),)
    revise(world, CLOSED_TODAY, special_days=(CLOSURE,), closing=closing, then="cancel")
    revise(world, USUAL_WINDOWS, special_days=())
    assert world.state.bookings.by_id["b-w1"].end_cell == FREE_CELL + 2 * HOUR
    assert list(world.state.waitlist.by_id) == ["w1"]
    rested(world)


def test_waitlist_entry_survives_shorter_slots_but_ends_if_slots_no_longer_align() -> None:
    world = lined_up()
    halves = ((OPEN_CELL, 28), (OPEN_CELL + CELLS_PER_DAY, 28))
    revise(world, halves, slot_minutes=30)
    want = world.state.waitlist.by_id["w1"].want
    assert (want.slots, want.grid.slot_cells, want.grid.windows) == (2, HOUR // 2, (halves[0],))
    revise(world, ((OPEN_CELL, 9),), slot_minutes=90)
    assert status(world, "w1") == "outdated"
    revise(world, USUAL_WINDOWS, slot_minutes=60)
    assert status(world, "w1") == "waiting", "it fits again"
    world.cancel("b1", user="bob")
    assert status(world, "w1") == "promoted"
    assert world.state.bookings.by_id["b-w1"].end_cell == FREE_CELL + HOUR


def test_reactivating_space_gives_seat_to_waitlisted_user() -> None:
    world = lined_up()
    revise(world, retired=True, then="cancel")
    assert [status(world, name) for name in ("w1", "w2")] == ["waiting", "waiting"]
    assert world.state.bookings.by_id["b1"].status == "cancelled"
    revise(world, retired=False)
    assert [status(world, name) for name in ("w1", "w2")] == ["promoted", "waiting"]


def test_relaxing_policy_gives_seat_to_waitlisted_user_it_had_blocked() -> None:
    world = World()
    world.booked("b1", user="bob", grid=world.grid(*USUAL_WINDOWS))
    world.booked("b2", "A2", user="ann", grid=world.grid(*USUAL_WINDOWS))
    revise(world, policy=Policy(live_bookings=1))
    join(world, "w1", user="ann")
    world.cancel("b1", user="bob")
    assert status(world, "w1") == "waiting"
    revise(world, policy=Policy(live_bookings=2))
    assert status(world, "w1") == "promoted"


def test_new_or_reactivated_seat_goes_to_waitlisted_user_in_same_log_entry() -> None:
    world = World()
    for seat in SEATS:
        world.booked(f"b-{seat}", seat, user="bob", grid=world.grid(*USUAL_WINDOWS))
    join(world, "w1", seat="", user="ann")
    join(world, "w2", seat="A1", user="root")
    put_seat(world, "A1", retired=True, then="cancel")
    assert [status(world, name) for name in ("w1", "w2")] == ["waiting", "waiting"]
    put_seat(world, "A9", new=True)
    assert world.state.bookings.by_id["b-w1"].seat_id == "A9"
    outcome = put_seat(world, "A1")
    assert status(world, "w2") == "promoted"
    assert isinstance(world.applied.events[outcome.position][1], SeatRevised)
    rested(world)


def test_ending_or_shortening_seat_outage_gives_seat_to_waitlisted_users() -> None:
    world = lined_up()
    join(world, "w3", start=FREE_CELL + HOUR, user="ann")  # This slot is free, so the waiter gets it at once.
    out = (Outage(FREE_CELL, FREE_CELL + 2 * HOUR, "painting"),)
    put_seat(world, outages=out, then="cancel")
    assert world.state.bookings.by_id["b1"].status == "cancelled"
    assert world.state.bookings.by_id["b-w3"].status == "cancelled"
    join(world, "w4", start=FREE_CELL + HOUR, user="ann")
    put_seat(world, outages=(Outage(FREE_CELL + HOUR, FREE_CELL + 2 * HOUR, "painting"),))
    assert [status(world, name) for name in ("w1", "w2", "w4")] == ["promoted", "waiting", "waiting"]
    put_seat(world)
    assert [status(world, name) for name in ("w1", "w2", "w4")] == ["promoted", "waiting", "promoted"]
    rested(world)


def test_waitlist_request_with_invalid_opening_hours_is_rejected_as_malformed() -> None:
    world = World()
    space = world.state.spaces.by_id["hq"]
    for windows in (
        ((5, 1), (5, 1)),
        ((-1, 1),),
        ((0, 0),),
        ((0, 10_000),),
        tuple((n, 1) for n in range(MAX_LINE_WINDOWS + 1)),
    ):
        command = ReviseSpace(
            "hq",
            space.revision,
            "HQ",
            space.timezone,
            60,
            SpaceRules("hq"),
            (),
            MAX_CELL,
            ChangeConsent("", "keep", ""),
            windows,
        )
        assert world.do(command, scope="root", session="s-root").code == "malformed", windows[:2]


# --- Random command sequences -------------------------------------------------------------------------------

_act = st.tuples(
    st.sampled_from(["book", "join", "join any", "cancel", "rename", "close", "open", "out", "in", "retire", "back", "limit"]),
    st.sampled_from(["ann", "bob", "root"]),
    st.sampled_from(SEATS[:2]),
    st.integers(0, 2),
    st.integers(1, 2),
    st.sampled_from(["keep", "cancel"]),
)  # fmt: skip


@pytest.mark.system
@settings(max_examples=examples(nightly=150), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(st.tuples(_act, st.booleans()), max_size=25))
def test_random_space_changes_never_leave_user_waitlisted_for_free_seat(
    acts: list[tuple[tuple[str, str, str, int, int, str], bool]],
) -> None:
    """After each entry, no bookings overlap and no eligible waiter is still waiting for a free seat."""
    world = World(spaces=())
    for seat in SEATS[2:]:
        put_seat(world, seat, retired=True)
    # Waiters blocked by the policy. They are checked again when the policy changes.
    passed_over: set[str] = set()
    for number, (act, by_snapshot) in enumerate(acts):
        if by_snapshot:
            world.state = restore(world.state.freeze().chunks())
        _carry_out(world, number, *act)
        assert not complaints(world.state)
        if act[0] == "limit":
            passed_over.clear()
        _nobody_waits_in_vain(world, passed_over)
        rested(world)


def _carry_out(
    world: World, number: int, kind: str, user: str, seat: str, hour: int, slots: int, then: str
) -> None:
    start = FREE_CELL + HOUR * hour
    details = world.state.spaces.details_of("hq", seat)
    retired = details is not None and details.retired
    closed = bool(rules_of(world.state, "hq").special_days)
    windows = CLOSED_TODAY if closed else USUAL_WINDOWS
    if kind == "book":
        world.book(f"b{number}", seat, start, slots, user=user, grid=world.grid(*windows))
    elif kind.startswith("join"):
        want = BookSeat(
            f"b{number}", "hq", "" if kind == "join any" else seat, start, slots, world.grid(*windows)
        )
        world.do(JoinWaitlist(f"w{number}", want), scope=user, session=f"s-{user}")
    elif kind == "cancel":
        live = [each for each in world.state.bookings.by_id.values() if each.status == "confirmed"]
        if live:
            world.cancel(live[hour % len(live)].id, user="root")
    elif kind == "rename":
        revise(world, (), name=f"HQ {number}")
    elif kind == "close":
        revise(
            world,
            CLOSED_TODAY,
            special_days=(CLOSURE,),
            closing=((OPEN_CELL, OPEN_CELL + 14 * HOUR),),
            then=then,
        )
    elif kind == "open":
        revise(world, USUAL_WINDOWS, special_days=())
    elif kind == "out":
        put_seat(world, seat, retired=retired, outages=(Outage(start, start + HOUR, ""),), then=then)
    elif kind == "in":
        put_seat(world, seat, retired=retired)
    elif kind == "retire":
        put_seat(world, seat, retired=True, then=then)
    elif kind == "back":
        put_seat(world, seat)
    else:
        revise(world, windows, policy=Policy(live_bookings=hour))


def _has_seat_from_waitlist(world: World, waiter) -> bool:
    """The waitlist gives nobody a second seat for the same time."""
    bookings = world.state.bookings
    return any(
        (booking.user_id, booking.status) == (waiter.user_id, "confirmed")
        and booking.start_cell < waiter.end_cell
        and waiter.want.start_cell < booking.end_cell
        and any(step.kind == "promoted" for step in bookings.history_of(booking))
        for booking in bookings.by_id.values()
    )


def _nobody_waits_in_vain(world: World, passed_over: set[str]) -> None:
    state = world.state
    rules = rules_of(state, "hq")
    for waiter in line_of(state, "hq"):
        if _is_over_quota(world, waiter, rules.policy.live_bookings):
            passed_over.add(waiter.id)
        if _has_seat_from_waitlist(world, waiter):
            continue
        if is_fit(waiter, state.spaces.by_id["hq"]) and waiter.id not in passed_over:
            seats = (
                [waiter.want.seat_id]
                if waiter.want.seat_id
                else [seat.id for seat in state.spaces.by_id["hq"].seats]
            )
            for seat in seats:
                assert not _is_free(world, seat, waiter), f"{waiter.id} waits for {seat}, which is free"


def _is_over_quota(world: World, waiter: WaitlistEntry, most: int) -> bool:
    ahead = world.state.bookings.upcoming_of(waiter.user_id, world.state.now_ms)
    return bool(most) and waiter.user_id != "root" and len(ahead) >= most


def _is_free(world: World, seat: str, waiter: WaitlistEntry) -> bool:
    state, start, end = world.state, waiter.want.start_cell, waiter.end_cell
    details = state.spaces.details_of("hq", seat)
    taken = state.seat_cells("hq", seat, start // CELLS_PER_DAY) >> start % CELLS_PER_DAY & (
        (1 << (end - start)) - 1
    )
    out = details is not None and any(
        each.start_cell < end and start < each.end_cell for each in details.outages
    )
    return not taken and not out and not (details is not None and details.retired)
