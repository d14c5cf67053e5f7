"""Tests of interacting booking rules: used and held time counts, shortening is always allowed, and a declined change has no effect."""

from typing import Any

import pytest

from deskraft.statemachine.accounts.users.model import EraseAccount, SetStaff
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import BookingAffected
from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import EndBooking
from deskraft.statemachine.booking.series.model import BookSeries
from deskraft.statemachine.limits import MAX_CELL, MAX_DECLINED_SEATS
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    Outage,
    ReviseSpace,
    SpaceRules,
    ZoneRules,
)
from scripts.tools.model.builders import HOUR, OPEN_CELL
from tests.statemachine.support.bookings import decide_request
from tests.statemachine.support.offices import TEN, StaffedOffice
from tests.statemachine.support.worlds import advance_to, assert_valid, booking_status, event_types

# --- Used time --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(("minutes", "left"), [(-1, 240), (1, 240), (2, 235), (235, 5)])
def test_used_part_of_cancelled_booking_counts_against_quota(minutes: int, left: int) -> None:
    office = StaffedOffice(weekly_minutes=240)
    office.booked(slots=4)
    advance_to(office, TEN, minutes)
    assert office.cancel("b1").ok
    assert_valid(office)
    outcome = office.book("b2", start=TEN + 5 * HOUR, slots=4)
    assert (240 if outcome.ok else outcome.result.left) == left


def test_moved_booking_counts_against_quota_only_at_new_time() -> None:
    office = StaffedOffice(daily_minutes=120)
    office.booked("b1")
    office.booked("b2", start=TEN + CELLS_PER_DAY)
    office.booked("b3", start=TEN + 5 * HOUR)
    for start in (TEN, TEN + CELLS_PER_DAY):
        outcome = office.move(start, 2, "A2")
        assert (outcome.code, outcome.result.left) == ("too-much-that-day", 60)
        assert office.move(start, 1, "A2").ok


def test_used_time_counts_against_quota_after_archiving() -> None:
    office = StaffedOffice(monthly_minutes=240)
    office.booked(slots=4)
    advance_to(office, TEN + 3 * HOUR)
    assert office.cancel("b1").ok
    advance_to(office, TEN + 8 * CELLS_PER_DAY)
    assert "b1" not in office.state.bookings.by_id
    assert office.book("b2", start=TEN + 8 * CELLS_PER_DAY + HOUR, slots=2).result.left == 60
    assert_valid(office)


@pytest.mark.parametrize(
    ("limits", "code"), [({"daily_bookings": 1}, "too-many-that-day"), ({"gap_minutes": 60}, "too-close")]
)
@pytest.mark.parametrize("minutes", [10, 55])
def test_booking_cancelled_after_most_of_its_time_counts_against_booking_limit(
    limits: dict[str, int], code: str, minutes: int
) -> None:
    office = StaffedOffice(**limits)
    office.booked()
    advance_to(office, TEN, minutes)
    assert office.cancel("b1").ok
    assert office.book("b2", start=TEN + HOUR).code == ("ok" if minutes == 10 else code)


def test_gap_applies_before_a_later_booking_too() -> None:
    office = StaffedOffice(gap_minutes=90)
    assert office.book("b1", start=TEN + 3 * HOUR).ok
    assert office.book("b2", start=TEN + HOUR).code == "too-close"
    assert office.book("b3", start=TEN).ok


def test_leaving_early_ignores_the_cutoff_and_frees_the_rest_of_the_quota() -> None:
    office = StaffedOffice(weekly_minutes=240, cancel_cutoff_minutes=60)
    office.booked(slots=4)
    office.wait("w", office.booking("got", "A2", TEN + 5 * HOUR, 2))
    advance_to(office, TEN, 70)
    assert office.cancel("b1").code == "too-late-to-cancel"
    assert office.do(EndBooking("b1"), session="s-ann").result.end_cell == TEN + 2 * HOUR
    assert booking_status(office, "got") == "confirmed"
    assert office.book("b3", start=TEN + 8 * HOUR).code == "too-much-that-week"
    assert_valid(office)


def test_booking_outside_new_opening_hours_counts_against_daily_quota() -> None:
    office = StaffedOffice(daily_minutes=120)
    office.booked(slots=2)
    assert (
        office.book("b2", start=TEN + 4 * HOUR, grid=office.grid((TEN + 4 * HOUR, 4))).code
        == "too-much-that-day"
    )


# --- Extending and shortening bookings --------------------------------------------------------------------------------


@pytest.mark.parametrize("minutes", [-30, 30])
@pytest.mark.parametrize("approval", [0, 600])
@pytest.mark.parametrize("comes", [False, True])
def test_extending_booking_does_not_avoid_check_in_deadline(minutes: int, approval: int, comes: bool) -> None:
    office = StaffedOffice(grace=60)
    office.booked()
    office.limit(approval_minutes=approval)
    advance_to(office, TEN, minutes)
    assert office.move(TEN, 8).ok
    advance_to(office, TEN, max(minutes, -10))
    assert not comes or office.do(CheckIn("b1"), session="s-ann").ok
    assert_valid(office)
    assert decide_request(office).ok
    advance_to(office, TEN + HOUR)
    assert booking_status(office) == ("confirmed" if comes else "released")


@pytest.mark.parametrize(
    ("limits", "day", "code"),
    [({"notice_minutes": 600}, 0, "too-late-to-book"), ({"horizon_days": 1}, 3, "beyond-horizon")],
)
def test_minimum_notice_and_advance_booking_limit_apply_only_to_added_time(
    limits: dict[str, int], day: int, code: str
) -> None:
    office, ten = StaffedOffice(), TEN + day * CELLS_PER_DAY
    office.booked(start=ten, slots=6)
    office.limit(**limits)
    assert office.move(ten, 7).code == code
    assert office.move(ten + 2 * HOUR, 4).ok
    assert office.move(ten + 3 * HOUR, 4).code == code
    assert office.move(ten + 2 * HOUR, 4, "A2").ok


@pytest.mark.parametrize(("offset_ms", "code"), [(-1, "ok"), (0, "booking-begun")])
def test_a_booking_can_be_postponed_until_the_instant_it_starts(offset_ms: int, code: str) -> None:
    office = StaffedOffice()
    office.booked()
    office.now_ms = TEN * CELL_MS + offset_ms
    assert office.move(TEN + 2 * HOUR, 1).code == code


@pytest.mark.parametrize("details", [{"retired": True}, {"outages": (Outage(TEN, TEN + 9 * HOUR, ""),)}, {}])
def test_booking_on_unavailable_seat_or_time_can_be_shortened(details: dict[str, Any]) -> None:
    office = StaffedOffice()
    office.booked(slots=6)
    office.put_seat("A1", **details)
    closed = office.grid((OPEN_CELL + CELLS_PER_DAY, 14))
    assert office.move(TEN + 1, 2, grid=closed).code == "closed"
    assert office.move(TEN + HOUR, 2, grid=closed).ok
    assert not office.move(TEN + HOUR, 3, grid=closed).ok
    assert_valid(office)


def test_suggestions_for_taken_series_date_respect_quota_used_by_other_dates() -> None:
    office = StaffedOffice(weekly_minutes=60)
    office.booked("taken", user="bob")
    items = office.booking("s1"), office.booking("s2", start=TEN + CELLS_PER_DAY)
    first, second = office.do(BookSeries("s", "FREQ=DAILY", False, items), session="s-ann").result.items
    assert (first.code, first.alternatives, second.code) == ("seat-taken", (), "ok")


# --- Changes that need approval ---------------------------------------------------------------------------------------

CHANGES = [(TEN, 4, "A1"), (TEN + HOUR, 2, "A1"), (TEN + 5 * HOUR, 2, "A2")]


def an_approved_booking(**limits: int) -> StaffedOffice:
    office = StaffedOffice(approval_minutes=600, **limits)
    office.booked(slots=2)
    assert decide_request(office).ok
    return office


@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.parametrize("lapses", [False, True])
def test_declined_move_restores_original_booking(change: tuple[int, int, str], lapses: bool) -> None:
    office = an_approved_booking()
    before = office.get()
    office.wait("w", office.booking("got"), "root")
    advance_to(office, TEN, -10)
    assert office.do(CheckIn("b1"), session="s-ann").ok
    assert office.move(*change).result.status == "requested"
    assert_valid(office)
    if lapses:
        advance_to(office, TEN)
    else:
        assert decide_request(office, approved=False).ok
        assert decide_request(office, approved=False).ok
    assert (booking_status(office), place_of(office.get())) == ("confirmed", place_of(before))
    assert is_checked_in(office.state, office.get())
    assert "got" not in office.state.bookings.by_id
    assert_valid(office)


@pytest.mark.parametrize("change", CHANGES[1:])
@pytest.mark.parametrize("how", ["approve", "cancel", "erase"])
def test_original_slot_is_freed_when_move_is_approved_or_cancelled(
    change: tuple[int, int, str], how: str
) -> None:
    office = an_approved_booking()
    assert office.move(*change).ok
    office.wait("w", office.booking("got"), "root")
    if how == "erase":
        assert office.do(EraseAccount("hash-ann"), session="s-ann").ok
    else:
        assert (decide_request(office) if how == "approve" else office.cancel("b1")).ok
    assert booking_status(office, "got") == "confirmed"
    assert_valid(office)


def test_quota_and_cutoff_apply_to_original_slot_while_move_is_pending() -> None:
    office = an_approved_booking(daily_minutes=180, one_seat_at_a_time=True, cancel_cutoff_minutes=60)
    assert office.move(TEN + CELLS_PER_DAY, 2).ok
    assert office.book("b2", "A2").code == "seated-elsewhere"
    assert office.book("b2", start=TEN + 4 * HOUR, slots=2).code == "too-much-that-day"
    advance_to(office, TEN, -30)
    assert office.cancel("b1").code == "too-late-to-cancel"
    assert office.move(TEN, 2).result.status == "confirmed"
    assert office.move(TEN, 3).result.status == "requested"
    assert office.cancel("b1").code == "too-late-to-cancel"
    assert_valid(office)


@pytest.mark.parametrize("lost", ["time", "seat", "other time"])
def test_declined_move_notifies_if_original_slot_was_closed_before_rules_version_13(lost: str) -> None:
    office = an_approved_booking()
    office.state.version = 12
    assert office.move(TEN + CELLS_PER_DAY, 2, "A2").ok
    if lost == "seat":
        office.put_seat("A1", retired=True)
    else:
        space, start = office.state.spaces.by_id["hq"], TEN + (HOUR if lost == "time" else 2 * HOUR)
        terms = (
            space.revision,
            space.name,
            space.timezone,
            space.slot_minutes,
            office.state.spaces.rules["hq"],
        )
        closing = ReviseSpace("hq", *terms, ((start, start + HOUR),), MAX_CELL, ChangeConsent("", "keep", ""))
        assert office.do(closing, session="s-root").ok
    assert_valid(office)
    assert decide_request(office, approved=False).ok
    assert (BookingAffected in event_types(office)) == (lost != "other time")


def test_erasure_removes_reason_for_declining_move() -> None:
    office = an_approved_booking()
    assert office.move(TEN, 4).ok
    assert office.do(AnswerRequest("b1", False, "Ann is away"), session="s-bob").ok
    assert "Ann is away" in repr(office.state.feed.after((0, 0), 100))
    assert office.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert "Ann is away" not in repr(office.state.feed.after((0, 0), 100))


def test_ending_unapproved_booking_early_does_not_approve_it() -> None:
    office = StaffedOffice(approval_minutes=600)
    advance_to(office, TEN, 5)
    assert office.do(BookFor("", "", "", office.booking(slots=4), here=True), session="s-ann").ok
    assert office.do(EndBooking("b1"), session="s-bob").result.status == "requested"
    advance_to(office, TEN + HOUR)
    assert booking_status(office) == "declined"


# --- Waitlist and approval --------------------------------------------------------------------------------------------


def test_waitlisted_users_keep_their_position_when_staff_declines_their_booking() -> None:
    office = StaffedOffice(seats=("A1", "A2"))
    assert office.do(SetStaff("bob", ()), session="s-root").ok
    office.put_seat("A1", zone="lab")
    rules = SpaceRules("hq", zones=(ZoneRules("lab", (), approval_minutes=60),))
    assert office.set_rules(rules).ok
    for seat in ("A1", "A2"):
        office.booked(seat, seat, user="root")
    for user in ("ann", "bob"):
        office.wait(f"w-{user}", office.booking(f"got-{user}", ""), user)
    assert office.cancel("A1", user="root").ok
    office.put_seat("A2", attributes=("quiet",))  # This creates a new revision of the space.
    for user in ("ann", "bob"):
        assert decide_request(office, f"got-{user}", approved=False, by="root").ok
    assert_valid(office)
    assert office.cancel("A2", user="root").ok
    ann, bob = (office.state.waitlist.by_id[f"w-{user}"] for user in ("ann", "bob"))
    assert (ann.status, bob.status) == ("promoted", "waiting")
    got = office.get(ann.want.booking_id)
    assert (got.seat_id, got.status) == ("A2", "confirmed")


def test_waitlist_entry_stops_requesting_seats_after_staff_declines_too_often() -> None:
    office = StaffedOffice(approval_minutes=60)
    office.wait("w", office.booking("got", ""))
    for _ in range(MAX_DECLINED_SEATS):
        (booking_id,) = office.state.requests.open
        assert decide_request(office, booking_id, approved=False).ok
    assert not office.state.requests.open
    office.limit()
    assert office.state.waitlist.by_id["w"].status == "promoted"
