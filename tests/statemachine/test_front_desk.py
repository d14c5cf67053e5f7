"""Tests of what the staff of a space may do for other users, and of guest bookings."""

from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.accounts.users.model import (
    ERASED,
    GUEST,
    BookingsErased,
    EraseAccount,
    SetBlocked,
    SetStaff,
    StaffChanged,
)
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import Booking, BookingDetails, CancelBooking, SeatBooked
from deskraft.statemachine.booking.checkin.model import BookingCheckedIn, CheckIn, SetCheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor, BookingNoted, WriteNote
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, WaitingEnded
from deskraft.statemachine.event_log import BEGINNING
from deskraft.statemachine.limits import GUEST_KEPT_MS, MAX_GUEST_CHARS, MAX_NOTE_CHARS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Limit, Policy, ReviseSpace, SpaceRules
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, HOUR_MS, NOW_CELL, NOW_MS, World, new_space
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences
from tests.search_length import examples


def a_desk(*spaces: str) -> World:
    """Create a world with the spaces "hq" and "loft", in which Bob is staff of `spaces` (by default only "hq")."""
    world = World(spaces=(new_space("hq"), new_space("loft")))
    assert staff(world, "bob", *(spaces or ("hq",))).ok
    return world


def staff(world: World, user: str, *spaces: str, by: str = "root") -> Outcome:
    return world.do(SetStaff(user, spaces), session=f"s-{by}")


def book_for(
    world: World, user: str = "ann", *, guest: str = "", note: str = "", by: str = "bob", **place: object
) -> Outcome:
    want = world.booking(**place)  # type: ignore[arg-type]
    return world.do(BookFor("" if guest else user, guest, note, want), session=f"s-{by}")


def policy(world: World, **limits: int | bool) -> None:
    space = world.state.spaces.by_id["hq"]
    rules = SpaceRules("hq", policy=Policy(**limits))  # type: ignore[arg-type]
    change = ReviseSpace(
        "hq", space.revision, space.name, space.timezone, 60, rules, (), 2**31, ChangeConsent("", "keep", "")
    )
    assert world.do(change, session="s-root").ok


def retire(world: World, *, retired: bool = True) -> None:
    space = world.state.spaces.by_id["hq"]
    rules = SpaceRules("hq", retired=retired)
    consent = ChangeConsent("", "keep", "")
    change = ReviseSpace("hq", space.revision, space.name, space.timezone, 60, rules, (), 2**31, consent)
    assert world.do(change, session="s-root").ok


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []


def acts(world: World) -> list[tuple[str, str, str, str]]:
    return [(each.actor, each.what, each.subject, each.detail) for each in world.state.audit]


# --- Staff role ---------------------------------------------------------------------------------------------------


def test_admin_grants_and_revokes_staff_role() -> None:
    world = a_desk("loft", "hq", "hq")
    assert world.state.accounts.statuses["bob"].staff_of == ("hq", "loft")
    assert [event for _, event in world.applied.events] == [
        StaffChanged("bob", ("hq", "loft"), "root", NOW_MS)
    ]
    assert staff(world, "bob", "hq", "loft").ok
    assert world.applied.events == [], "it is so already"
    assert staff(world, "bob", "none").code == "unknown-space"
    assert staff(world, "nobody", "hq").code == "user-not-found"
    assert staff(world, "ann", "hq", by="bob").code == "forbidden", "staff makes no staff"
    assert_valid(world)
    assert staff(world, "bob").ok
    assert "bob" not in world.state.accounts.statuses
    assert acts(world) == [
        ("root", "staff-changed", "bob", "hq loft"),
        ("root", "staff-changed", "bob", ""),
    ]


def test_staff_role_ends_on_space_retirement_block_or_erasure() -> None:
    world = a_desk("hq", "loft")
    assert staff(world, "ann", "hq").ok
    retire(world)
    assert world.state.accounts.statuses["bob"].staff_of == ("loft",)
    assert "ann" not in world.state.accounts.statuses
    assert acts(world)[-3:] == [
        ("root", "space-retired", "hq", ""),
        ("root", "staff-changed", "bob", "loft"),
        ("root", "staff-changed", "ann", ""),
    ]
    assert staff(world, "ann", "hq").code == "unknown-space"
    retire(world, retired=False)
    assert world.state.accounts.statuses["bob"].staff_of == ("loft",), "who comes back is nobody's staff"
    assert world.do(SetBlocked("bob", blocked=True), session="s-root").ok
    assert staff(world, "bob", "loft").code == "person-blocked"
    assert world.do(SetBlocked("bob", blocked=False), session="s-root").ok
    assert "bob" not in world.state.accounts.statuses
    assert staff(world, "ann", "loft").ok
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert not world.state.accounts.statuses
    assert_valid(world)


def test_staff_gets_free_seat_suggestions_for_taken_slot_that_has_begun() -> None:
    """The alternatives on the same seat are all later than the requested slot."""
    world = a_desk()
    world.booked("b1", "A1", NOW_CELL + HOUR)
    world.now_ms += HOUR_MS + 10 * 60_000
    refused = book_for(world, booking_id="b2", seat="A1", start=NOW_CELL + HOUR)
    assert refused.code == "seat-taken"
    found = [(each.seat_id, (each.start_cell - NOW_CELL) // HOUR) for each in refused.alternatives]
    assert found == [("A1", 2), ("A1", 3), ("A1", 4), ("A2", 1), ("A3", 1), ("A4", 1)]
    world.booked("b3", "A1", NOW_CELL + 11 * HOUR)  # Book the last slot of the day.
    world.now_ms += 10 * HOUR_MS
    refused = book_for(world, booking_id="b4", seat="A1", start=NOW_CELL + 11 * HOUR)
    assert {each.seat_id for each in refused.alternatives} == {"A2", "A3", "A4"}


# --- Walk-in bookings at the seat ---------------------------------------------------------------------------------


def test_walk_in_can_book_slot_that_has_begun() -> None:
    """The space opens at 06:00 and the clock is at 08:01, so the third slot of the day has begun."""
    world = a_desk()
    world.now_ms += 60_000
    begun = NOW_CELL
    want = world.booking("b1", "A1", begun)
    assert world.do(want, session="s-ann").code == "past"
    made = world.do(BookFor("", "", "", want, here=True), session="s-ann")
    assert made.ok and isinstance(made.result, Booking)
    assert [type(event) for _, event in world.applied.events] == [SeatBooked, BookingCheckedIn]
    assert is_checked_in(world.state, made.result)
    rival = world.booking("b2", "A1", begun)
    assert world.do(BookFor("", "", "", rival, here=True), session="s-bob").code == "seat-taken"
    over = world.booking("b3", "A2", begun - HOUR)
    assert world.do(BookFor("", "", "", over, here=True), session="s-ann").code == "past"
    later = world.booking("b4", "A2", FREE_CELL)
    ahead = world.do(BookFor("", "", "", later, here=True), session="s-ann").result
    assert isinstance(ahead, Booking) and not is_checked_in(world.state, ahead), (
        "nobody is there before the time"
    )
    assert not [act for act in acts(world) if act[0] == "ann"], "one's own bookings are not in the audit"
    assert_valid(world)


def test_walk_in_flag_bypasses_neither_permissions_nor_limits() -> None:
    world = a_desk()
    want = world.booking("b1", "A1", FREE_CELL)
    assert world.do(BookFor("bob", "", "", want, here=True), session="s-ann").code == "forbidden"
    policy(world, longest_minutes=60)
    long = world.booking("b1", "A1", NOW_CELL, 2)
    assert world.do(BookFor("", "", "", long, here=True), session="s-ann").code == "too-long"


# --- Booking for another user -------------------------------------------------------------------------------------


def test_booking_made_by_staff_belongs_to_target_user() -> None:
    world = a_desk()
    outcome = book_for(world, note="by the window")
    booking = world.state.bookings.by_id["b1"]
    assert (outcome.code, outcome.result, booking.user_id) == ("ok", booking, "ann")
    assert [event for _, event in world.applied.events] == [SeatBooked(booking, NOW_MS, "bob")]
    assert world.state.user_bookings("ann") == ["b1"]
    assert world.state.bookings.details == {"b1": BookingDetails("b1", "by the window")}
    assert [(each.kind, each.by_user_id) for each in world.state.history_of(booking)] == [
        ("confirmed", "bob")
    ]
    assert acts(world)[-1] == ("bob", "booked-for", "ann", "b1")
    assert world.cancel("b1", user="ann").ok, "they may give it back"
    steps = world.state.history_of(world.state.bookings.by_id["b1"])
    assert [(each.kind, each.by_user_id) for each in steps] == [("confirmed", "bob"), ("cancelled", "ann")]
    assert_valid(world)


def test_any_user_can_add_note_to_own_booking() -> None:
    world = a_desk()
    for user_id in ("", "ann"):
        assert book_for(
            world,
            user_id,
            note="quiet, please",
            by="ann",
            booking_id=f"b{user_id}",
            seat="A2" if user_id else "A1",
        ).ok
    assert {each.user_id for each in world.state.bookings.by_id.values()} == {"ann"}
    assert [event.by_user_id for _, event in world.applied.events if isinstance(event, SeatBooked)] == [""]
    assert acts(world) == [("root", "staff-changed", "bob", "hq")], "it is nobody's business"


@pytest.mark.parametrize("guest", ["", "Vera"])
def test_staff_has_no_rights_in_another_space(guest: str) -> None:
    world = a_desk()
    assert book_for(world, guest=guest, space="loft").code == "forbidden"
    assert book_for(world, "bob", guest=guest, by="ann").code == "forbidden"
    assert not world.state.bookings.by_id
    assert world.book("b2", space="loft").ok
    there = world.state.bookings.by_id["b2"]
    commands: list[Command] = [
        CancelBooking("b2", ""),
        CheckIn("b2"),
        MoveBooking(there.revision, world.booking("b2", "A2", space="loft")),
    ]
    for command in commands:
        assert world.do(command, session="s-bob").code == "booking-not-found"
    assert world.book("b3").ok
    abroad = MoveBooking(world.state.bookings.by_id["b3"].revision, world.booking("b3", "A5", space="loft"))
    assert world.do(abroad, session="s-bob").code == "forbidden", "nor may they send somebody there"
    assert world.do(abroad, session="s-ann").ok, "who may go there by themselves"


def test_revoked_staff_loses_rights_immediately() -> None:
    """The role is checked at each command's log position: in one entry, only the command before the revocation succeeds."""
    world = a_desk()
    taken = world.envelope(SetStaff("bob", ()), session="s-root")
    first, second = (
        world.envelope(BookFor("ann", "", "", world.booking(name, seat)), session="s-bob")
        for name, seat in (("b1", "A1"), ("b2", "A2"))
    )
    assert [each.code for each in world.batch(first, taken, second)] == ["ok", "ok", "forbidden"]
    assert world.do(CancelBooking("b1", ""), session="s-bob").code == "booking-not-found"


def test_booking_for_unknown_or_blocked_user_is_refused() -> None:
    world = a_desk()
    for nobody in ("nobody", GUEST, ERASED):
        assert book_for(world, nobody).code == "user-not-found"
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok
    assert book_for(world).code == "person-blocked"
    assert world.do(SetBlocked("ann", blocked=False), session="s-root").ok
    assert world.do(EraseAccount("hash-ann"), session="s-ann").code == "unauthenticated"
    long = {"guest": "x" * (MAX_GUEST_CHARS + 1)}, {"note": "x" * (MAX_NOTE_CHARS + 1)}
    for terms in long:
        assert book_for(world, **terms).code == "malformed"
    both = BookFor("ann", "Vera", "", world.booking())
    assert world.do(both, session="s-bob").code == "malformed"
    assert not world.state.bookings.by_id


def test_staff_booking_counts_against_target_users_limits() -> None:
    """Staff must respect the user's limits, but administrators may exceed them. The cancellation cutoff does not apply to staff."""
    world = a_desk()
    policy(world, live_bookings=1, cancel_cutoff_minutes=600)
    assert book_for(world).ok
    assert book_for(world, booking_id="b2", seat="A2").code == "too-many-live"
    assert book_for(world, booking_id="b2", seat="A2", guest="Vera").ok, "who has no account has no quota"
    assert book_for(world, booking_id="b3", seat="A3", guest="Vera").ok
    assert book_for(world, booking_id="b4", seat="A4", by="root").ok
    assert world.book("b5", "A5", user="bob").ok, "what they made for others is not theirs"
    assert world.cancel("b1", user="ann").code == "too-late-to-cancel"
    assert world.cancel("b1", user="bob").ok
    policy(world, horizon_days=1, longest_minutes=60)
    assert book_for(world, booking_id="b6", slots=2, guest="Vera", seat="A6").code == "too-long"


def test_advance_booking_limit_and_minimum_notice_do_not_apply_to_staff() -> None:
    world = a_desk()
    later: dict[str, Any] = {
        "start": FREE_CELL + 2 * CELLS_PER_DAY,
        "grid": world.grid((FREE_CELL + 2 * CELLS_PER_DAY, 8)),
    }
    policy(world, horizon_days=1, notice_minutes=180)
    later["grid"] = world.grid((FREE_CELL + 2 * CELLS_PER_DAY, 8))
    assert book_for(world, **later).ok
    assert world.book("b2", user="ann", **later).code == "beyond-horizon"
    late = world.book("b2", user="ann")
    assert (late.code, late.result) == ("too-late-to-book", Limit(180, next_cell=NOW_CELL + 3 * HOUR))
    assert world.book("b2", start=FREE_CELL + HOUR, user="ann").ok
    assert world.book("b3", user="bob").ok
    assert book_for(world, booking_id="b4", seat="A2").ok


def test_staff_can_edit_note_but_unrelated_user_cannot() -> None:
    """Editing a note keeps the guest's name and the time at which the name is deleted."""
    world = a_desk()
    assert book_for(world, guest="Vera").ok
    for session, code in (("s-ann", "booking-not-found"), ("s-bob", "ok")):
        assert world.do(WriteNote("b1", "pays in cash"), session=session).code == code
    assert [type(event) for _, event in world.applied.events] == [BookingNoted]
    details = world.state.bookings.details["b1"]
    assert (details.note, details.guest, details.forget_at_ms > 0) == ("pays in cash", "Vera", True)
    assert world.do(WriteNote("b1", "pays in cash"), session="s-bob").ok
    assert world.applied.events == [], "once"
    assert world.do(WriteNote("b1", "x" * (MAX_NOTE_CHARS + 1)), session="s-bob").code == "malformed"
    assert world.do(WriteNote("b1", ""), session="s-root").ok
    assert world.cancel("b1", user="root").ok
    assert world.do(WriteNote("b1", "late"), session="s-bob").code == "booking-cancelled"
    assert_valid(world)


def test_waitlisted_user_gets_seat_when_staff_cancels_or_moves_booking() -> None:
    world = a_desk()
    assert world.book("b1", user="bob").ok
    assert world.do(JoinWaitlist("w1", world.booking("bw", seat="")), session="s-ann").ok
    assert world.state.waitlist.by_id["w1"].status == "promoted"
    assert world.cancel("bw", user="bob").ok
    assert world.do(JoinWaitlist("w2", world.booking("bv")), session="s-ann").ok
    assert world.cancel("b1", user="bob").ok, "Ann gets the seat"
    assert world.cancel("bv", user="bob").ok
    assert world.book("b2", user="bob").ok
    assert world.do(JoinWaitlist("w3", world.booking("bu")), session="s-ann").ok
    moved = MoveBooking(world.state.bookings.by_id["b2"].revision, world.booking("b2", "A3"))
    policy(world, live_bookings=1)
    assert world.do(moved, session="s-bob").ok
    assert world.state.bookings.by_id["bu"].user_id == "ann"
    assert not [event for _, event in world.applied.events if isinstance(event, WaitingEnded)]


def test_staff_booking_of_begun_slot_is_checked_in_at_once() -> None:
    """The slot has begun and the grace period is over, so a person whom staff books in counts as present."""
    world = a_desk()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    world.now_ms = FREE_CELL * 300_000 + 20 * 60_000
    assert world.book("b0").code == "past"
    assert book_for(world, "bob").code == "past", "for oneself"
    assert book_for(world, guest="Vera").ok
    assert [type(event) for _, event in world.applied.events] == [SeatBooked, BookingCheckedIn]
    world.now_ms += 60_000
    world.batch()
    booking = world.state.bookings.by_id["b1"]
    assert (booking.status, is_checked_in(world.state, booking)) == ("confirmed", True)
    assert book_for(world, booking_id="b2", start=FREE_CELL - HOUR, guest="Vera").code == "past", "over"
    assert_valid(world)


def test_staff_can_change_seat_of_booking_that_has_begun() -> None:
    """The time must stay the same, and the booking's owner may not make this move."""
    world = a_desk()
    assert book_for(world, slots=2).ok
    world.now_ms = FREE_CELL * 300_000 + 60_000
    assert world.do(CheckIn("b1"), session="s-ann").ok
    revision = world.state.bookings.by_id["b1"].revision
    elsewhere = MoveBooking(revision, world.booking("b1", "A2", slots=2))
    later = MoveBooking(revision, world.booking("b1", "A2", FREE_CELL + HOUR, 2))
    assert world.do(elsewhere, session="s-ann").code == "booking-begun"
    assert world.do(later, session="s-bob").code == "booking-begun"
    assert world.do(elsewhere, session="s-bob").ok
    booking = world.state.bookings.by_id["b1"]
    assert (booking.seat_id, is_checked_in(world.state, booking)) == ("A2", True)
    world.now_ms = (FREE_CELL + 2 * HOUR) * 300_000
    back = MoveBooking(booking.revision, world.booking("b1", "A1", slots=2))
    assert world.do(back, session="s-bob").code == "booking-completed"
    assert_valid(world)


# --- Check-in -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("grace", [0, 10])
def test_staff_can_check_in_guest(grace: int) -> None:
    """Check-in is recorded whether or not the space releases no-show bookings."""
    world = a_desk()
    assert world.do(SetCheckIn("hq", grace), session="s-root").ok
    assert book_for(world, guest="Vera").ok
    world.now_ms = FREE_CELL * 300_000
    booking = world.state.bookings.by_id["b1"]
    assert not is_checked_in(world.state, booking)
    assert world.do(CheckIn("b1"), session="s-bob").ok
    assert is_checked_in(world.state, booking)
    assert acts(world)[-1] == ("bob", "booking-checked-in", GUEST, "b1")
    assert world.do(CheckIn("b1"), session="s-bob").ok
    assert world.applied.events == [], "once"
    world.now_ms += 30 * 60_000
    world.batch()
    assert world.state.bookings.by_id["b1"].status == "confirmed"
    assert_valid(world)


def test_move_to_another_time_clears_check_in() -> None:
    world = a_desk()
    assert book_for(world).ok
    world.now_ms = FREE_CELL * 300_000 - 60_000
    assert world.do(CheckIn("b1"), session="s-ann").ok
    for seat, start, here in (
        ("A2", FREE_CELL, True),
        ("A2", FREE_CELL + HOUR, False),
        ("A1", FREE_CELL, False),
    ):
        want = world.booking("b1", seat, start)
        assert world.do(MoveBooking(world.state.bookings.by_id["b1"].revision, want), session="s-bob").ok
        assert is_checked_in(world.state, world.state.bookings.by_id["b1"]) == here


def test_released_no_shows_are_indexed_by_day() -> None:
    world = a_desk()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    assert book_for(world).ok
    assert book_for(world, booking_id="b2", seat="A2").ok
    assert book_for(world, booking_id="b3", seat="A3").ok
    assert world.cancel("b3", user="ann").ok, "before it has begun: the seat was never Ann's"
    world.now_ms = FREE_CELL * 300_000 + 10 * 60_000
    assert world.cancel("b2", user="bob").code == "booking-cancelled"
    assert list(world.state.bookings.ended_early) == [f"{FREE_CELL // 288}:hq"]
    assert list(*world.state.bookings.ended_early.values()) == ["b1", "b2"]
    assert_valid(world)


# --- Guests -------------------------------------------------------------------------------------------------------


def test_guest_booking_has_no_account_and_events_omit_name() -> None:
    world = a_desk()
    assert book_for(world, guest="Vera", note="pays in cash").ok
    booking = world.state.bookings.by_id["b1"]
    assert booking.user_id == GUEST
    assert GUEST not in world.state.bookings.by_user
    moved = world.booking("b1", "A2", FREE_CELL + HOUR)
    assert world.do(MoveBooking(booking.revision, moved), session="s-bob").ok
    assert world.state.bookings.details["b1"].guest == "Vera"
    assert acts(world)[-2:] == [("bob", "booked-for", GUEST, "b1"), ("bob", "booking-moved", GUEST, "b1")]
    assert_valid(world)
    assert world.do(CancelBooking("b1", "Vera is ill"), session="s-bob").ok
    assert acts(world)[-1] == ("bob", "booking-cancelled", GUEST, "b1")
    events = repr([event for _, _, event in world.state.feed.after(BEGINNING, 100)])
    assert "Vera" not in events, "neither the name nor a reason travels with events"
    assert "Vera" not in repr(list(world.state.idempotency.outcomes.values()))
    assert_valid(world)


@pytest.mark.parametrize("cancelled", [False, True])
def test_guest_data_is_erased_after_a_month(cancelled: bool) -> None:
    """The erasure is driven by log time, includes the booking's history, and is recorded so that nodes purge their disks too."""
    world = a_desk()
    far = FREE_CELL + 20 * 288
    day = (far - 2 * HOUR, 14)
    assert book_for(world, guest="Vera", start=far, grid=world.grid(day)).ok
    over_ms = (far + HOUR) * 300_000
    if cancelled:
        assert world.do(CancelBooking("b1", "Vera is ill"), session="s-bob").ok
        over_ms = world.now_ms
    due_ms = world.state.due_ms
    assert due_ms is not None
    assert over_ms + GUEST_KEPT_MS < due_ms <= over_ms + GUEST_KEPT_MS + DAY_MS
    assert due_ms % DAY_MS == 0, "all of a day together"
    world.now_ms = due_ms - 1
    world.batch()
    assert "b1" in world.state.bookings.details
    world.now_ms += 1
    world.batch()
    assert [event for _, event in world.applied.events] == [BookingsErased(("b1",), due_ms)]
    assert not world.state.bookings.details
    assert world.state.bookings.by_id["b1"].user_id == ERASED
    assert "b1" not in world.state.bookings.steps_by_booking
    assert world.state.accounts.erased_at_ms == [due_ms]
    assert b"Vera" not in b"".join(world.state.freeze().chunks())
    assert_valid(world)
    assert world.state.due_ms is None


def test_erasing_account_deletes_booking_notes() -> None:
    world = a_desk()
    assert book_for(world, note="ask for Ann's badge").ok
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert not world.state.bookings.details
    assert b"badge" not in b"".join(world.state.freeze().chunks())


# --- Random command sequences -------------------------------------------------------------------------------------

_people = st.sampled_from(["root", "ann", "bob"])
_spaces = st.sampled_from(["hq", "loft"])
_acts = st.one_of(
    st.tuples(st.just("staff"), st.sampled_from(["ann", "bob"]), st.frozensets(_spaces)),
    st.tuples(st.just("book"), _people, st.sampled_from(["ann", "bob", "Vera"]), _spaces),
    st.tuples(st.just("cancel"), _people, st.integers(0, 5)),
)


@pytest.mark.system
@settings(max_examples=examples(nightly=60), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(_acts, max_size=20))
def test_only_staff_and_admins_can_act_for_others(acts: list[tuple[str, str, object, str]]) -> None:
    """After any sequence of role changes, administrators can act for others everywhere, and staff only in their own spaces."""
    world = World(spaces=(new_space("hq"), new_space("loft")))
    tends: dict[str, frozenset[str]] = {"root": frozenset(("hq", "loft"))}
    for number, (what, who, whom, *space) in enumerate(acts):
        if what == "staff":
            assert isinstance(whom, frozenset)
            assert staff(world, who, *whom).ok
            tends[who] = whom
        elif what == "book":
            guest = "Vera" if whom == "Vera" else ""
            place = {"booking_id": f"b{number}", "seat": f"A{number % 6 + 1}", "space": space[0]}
            code = book_for(world, str(whom), guest=guest, by=who, **place).code
            assert (code == "forbidden") == (whom != who and space[0] not in tends.get(who, ()))
        else:
            before = world.state.bookings.by_id.get(f"b{whom}")
            may = before is not None and (before.user_id == who or before.space_id in tends.get(who, ()))
            assert world.cancel(f"b{whom}", user=who).ok == may
    assert_valid(world)
