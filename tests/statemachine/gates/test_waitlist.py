"""Tests of the waitlist, where the rules differ between versions 10 and 11."""

import pytest

from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.booking.checkin.model import CheckIn, SetCheckIn
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Outage, PutSeat, SeatDetails
from scripts.tools.model.builders import FREE_CELL, HOUR
from tests.statemachine.support.accounts import log_in
from tests.statemachine.support.bookings import decide_request
from tests.statemachine.support.offices import StaffedOffice, run_until
from tests.statemachine.support.spaces import send_with_consent
from tests.statemachine.support.worlds import drain, send_ok

HOURS = AccountKey("ann", "", "desk_hour")


def desks_of(office, user="ann"):
    """Return the seat, and the first and last hour after FREE_CELL, of each confirmed booking."""
    return [
        (each.seat_id, (each.start_cell - FREE_CELL) // HOUR, (each.end_cell - FREE_CELL) // HOUR)
        for each in office.state.bookings.by_id.values()
        if each.user_id == user and each.status == "confirmed"
    ]


def full_office(version=11, grace=15, hours=4):
    """Return an office that sells desk hours, in which the administrator has booked both desks."""
    office = StaffedOffice(("A1", "A2"), grace, version)
    for seat in ("A1", "A2"):
        office.booked(f"held-{seat}", seat, FREE_CELL, hours, user="root")
    office.limit(passes_required=True, desks_by_hour=True)
    send_ok(office, AdjustPasses((Adjustment("grant", HOURS, Lot(600)),)), "root")
    return office


def wait(office, name, seat, first=0, hours=4, user="ann"):
    office.wait(name, office.booking(f"for-{name}", seat, FREE_CELL + first * HOUR, hours), user)


def hours_left(office):
    return office.state.passes.accounts[HOURS].balance // 60


@pytest.mark.parametrize(("first", "hours"), [(0, 4), (1, 2), (2, 4)])
@pytest.mark.parametrize("version", [10, 11])
def test_overlapping_entries_give_one_desk_from_rules_version_11(version, first, hours):
    office = full_office(version, grace=0)
    wait(office, "w1", "A1")
    wait(office, "w2", "A2", first, hours)
    for seat in ("A1", "A2"):
        assert office.cancel(f"held-{seat}", user="root").ok
    assert (len(desks_of(office)), hours_left(office)) == ((1, 6) if version == 11 else (2, 6 - hours))


def test_cancelling_a_promotion_books_no_alternative():
    office = full_office(grace=0)
    wait(office, "w1", "A1")
    wait(office, "w2", "A2")
    for booking_id, user in ("held-A1", "root"), ("held-A2", "root"), ("for-w1", "ann"):
        assert office.cancel(booking_id, user=user).ok
    assert desks_of(office) == []


def test_member_with_a_booked_desk_may_wait_for_a_better_one():
    office = full_office(grace=0)
    assert office.cancel("held-A2", user="root").ok
    office.booked("own", "A2", FREE_CELL, 4)
    wait(office, "w1", "A1")
    assert office.cancel("held-A1", user="root").ok
    assert len(desks_of(office)) == 2


@pytest.mark.parametrize("seat", ["A1", ""])
@pytest.mark.parametrize(
    ("version", "grace", "desks"),
    [(10, 15, []), (11, 15, [("A1", 1, 4)]), (11, 60, [("A1", 2, 4)]), (11, 90, [("A1", 2, 4)]), (11, 0, [])],
)
def test_no_shows_desk_goes_to_the_waitlist_from_rules_version_11(version, grace, desks, seat):
    office = full_office(version, grace)
    wait(office, "w1", seat)
    run_until(office, grace + 1)
    assert desks_of(office) == desks


@pytest.mark.parametrize("grace", [15, 60])
def test_first_in_line_gets_the_no_shows_desk(grace):
    office = full_office(grace=grace)
    office.limit()
    assert office.do(RegisterUser("eve", "eve", "eve", "hash-eve"), scope="login:eve").ok
    log_in(office, "eve", "s-eve")
    wait(office, "z", "A1")
    wait(office, "a", "A1", user="eve")
    run_until(office, grace + 2)
    assert (len(desks_of(office)), desks_of(office, "eve")) == (1, [])


@pytest.mark.parametrize(("comes", "left"), [(True, 9), (False, 10)])
@pytest.mark.parametrize(("grace", "hours", "start"), [(15, 2, 60), (90, 3, 120)])
def test_late_promotion_costs_nothing_without_a_check_in(comes, left, grace, hours, start):
    office = full_office(grace=grace, hours=hours)
    wait(office, "w1", "A1", hours=hours)
    run_until(office, start)
    if comes:
        send_ok(office, CheckIn("for-w1"))
    run_until(office, 300)
    assert hours_left(office) == left


@pytest.mark.parametrize(("comes", "left"), [(True, 7), (False, 10)])
def test_late_promotion_keeps_its_deadline_when_the_space_loses_its_own(comes, left):
    office = full_office()
    wait(office, "w1", "A1")
    run_until(office, 30)
    send_ok(office, SetCheckIn(office.get("for-w1").space_id, 0), "root")
    run_until(office, 60)
    if comes:
        send_ok(office, CheckIn("for-w1"))
    run_until(office, 300)
    assert hours_left(office) == left


@pytest.mark.parametrize(("version", "left"), [(10, 6), (11, 10)])
def test_last_minute_promotion_keeps_its_deadline_from_rules_version_11(version, left):
    office = full_office(version)
    wait(office, "w1", "A1")
    run_until(office, -10)
    assert office.cancel("held-A1", user="root").ok
    send_ok(office, SetCheckIn(office.get("for-w1").space_id, 0), "root")
    run_until(office, 300)
    assert hours_left(office) == left


def test_entry_expires_once_nobody_can_be_released():
    office = full_office()
    wait(office, "w1", "A1")
    run_until(office, 5)
    send_ok(office, CheckIn("held-A1"), "root")
    assert "w1" in office.state.waitlist.by_id
    run_until(office, 16)
    assert (office.state.waitlist.by_id, desks_of(office)) == ({}, [])


def test_member_who_has_found_another_desk_gets_no_late_promotion():
    office = full_office()
    wait(office, "w1", "A1")
    assert office.cancel("held-A2", user="root").ok
    office.booked("own", "A2", FREE_CELL + 3 * HOUR, 1)
    run_until(office, 16)
    assert desks_of(office) == [("A2", 3, 4)]


@pytest.mark.parametrize("cutoff", [0, 120])
@pytest.mark.parametrize(("comes", "is_free"), [(False, True), (True, False)])
def test_late_promotion_is_cancelled_for_free_while_it_awaits_its_check_in(comes, is_free, cutoff):
    office = full_office(grace=45)
    office.limit(passes_required=True, desks_by_hour=True, cancel_cutoff_minutes=cutoff)
    wait(office, "w1", "A1")
    run_until(office, 90)
    if comes:
        send_ok(office, CheckIn("for-w1"))
    office.cancel("for-w1")
    assert (hours_left(office) == 10) == is_free


@pytest.mark.parametrize(("version", "left"), [(10, 9), (11, 10)])
def test_last_minute_promotion_is_free_until_its_deadline_from_rules_version_11(version, left):
    office = full_office(version, grace=45)
    wait(office, "w1", "A1")
    run_until(office, -10)
    assert office.cancel("held-A1", user="root").ok
    run_until(office, 30)
    assert office.cancel("for-w1").ok
    assert hours_left(office) == left


@pytest.mark.parametrize(("version", "mover", "left"), [(10, "root", 6), (11, "root", 10), (11, "ann", 6)])
def test_promotion_that_staff_reseat_costs_a_no_show_nothing_from_rules_version_11(version, mover, left):
    office = full_office(version)
    wait(office, "w1", "A1")
    run_until(office, -10)
    for seat in ("A1", "A2"):
        assert office.cancel(f"held-{seat}", user="root").ok
    want = office.booking("for-w1", "A2", FREE_CELL, 4)
    send_ok(office, MoveBooking(office.get("for-w1").revision, want), mover)
    run_until(office, 300)
    assert hours_left(office) == left


def test_short_late_promotion_that_staff_approve_needs_a_check_in():
    office = full_office(grace=90, hours=3)
    office.limit(passes_required=True, desks_by_hour=True, approval_minutes=60)
    wait(office, "w1", "A1", hours=3)
    run_until(office, 100)
    assert decide_request(office, booking_id="for-w1").ok
    run_until(office, 300)
    assert (office.get("for-w1").status, hours_left(office)) == ("released", 10)


@pytest.mark.parametrize(("comes", "left"), [(True, 2), (False, 3)])
def test_late_promotion_costs_a_desk_day_only_with_a_check_in(comes, left):
    office, days = full_office(), AccountKey("ann", "", "day")
    office.limit(passes_required=True)
    send_ok(office, AdjustPasses((Adjustment("grant", days, Lot(3)),)), "root")
    wait(office, "w1", "A1")
    run_until(office, 60)
    if comes:
        send_ok(office, CheckIn("for-w1"))
    run_until(office, 300)
    assert office.state.passes.accounts[days].balance == left


def put_outage(office, hour):
    """Take A1 out of service for one hour instead of any other, and cancel the bookings in that hour."""
    start_cell = FREE_CELL + hour * HOUR
    details = SeatDetails("hq", "A1", "A1", outages=(Outage(start_cell, start_cell + HOUR, "repair"),))
    command = PutSeat(
        office.state.spaces.by_id["hq"].revision, False, details, ChangeConsent("", "cancel", "")
    )
    assert send_with_consent(office, command).ok


@pytest.mark.parametrize(("version", "desks"), [(10, [("A1", 1, 3)]), (11, [("A1", 2, 4)])])
def test_change_that_cancels_and_reopens_serves_the_first_in_line_from_rules_version_11(version, desks):
    office = StaffedOffice(("A1",), 0, version)
    office.booked("late", "A1", FREE_CELL + 3 * HOUR, 1, user="root")
    wait(office, "first", "A1", 2, 2)
    put_outage(office, 3)
    office.booked("early", "A1", FREE_CELL, 2, user="root")
    wait(office, "second", "A1", 1, 2)
    put_outage(office, 0)
    drain(office)
    assert desks_of(office) == desks
