"""`BookFirstFree` books the first free seat of its list, after the work that the space has deferred."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine import limits
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFirstFree, BookFor
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.spaces.spaces.model import Review, ReviseSpace, SpaceRules
from scripts.tools.model.builders import HOUR
from scripts.tools.small_limits import TINY_BUDGET, limited
from tests.statemachine.support.offices import LargeOffice
from tests.statemachine.support.spaces import NO_CONSENT

NO_BUDGET = {"deskraft.statemachine.budget.ENTRY_WORK": 1, "deskraft.statemachine.budget.COMMAND_WORK": 0}


def any_of(office, positions, booking_id="new"):
    return BookFirstFree(BookFor("", "", "", office.want(booking_id, "", 1, 2, 1)), tuple(positions))


def send(office, command):
    """Send a command as Ann, and repeat it while it gets `busy`, as a node does."""
    envelope = office.envelope(command, session="s-ann")
    outcomes = (office.batch(envelope)[0] for _ in range(100))
    return next(outcome for outcome in outcomes if outcome.code != "busy")


def test_commands_of_one_entry_take_the_seats_in_their_order():
    office = LargeOffice(4)
    envelopes = [
        office.envelope(any_of(office, (2, 0, 3), f"b{number}"), session="s-ann") for number in range(4)
    ]
    *booked, refused = office.batch(*envelopes)
    assert [outcome.result.seat_id for outcome in booked] == ["A2", "A0", "A3"]
    assert refused.code == "seat-taken"


@pytest.mark.parametrize("positions", [(), (-1,), (0, 2), (0, 1, 0)])
def test_list_that_names_no_seats_is_refused(positions):
    office = LargeOffice(2)
    assert send(office, any_of(office, positions)).code == "unknown-seat"


def test_positions_of_an_earlier_revision_are_not_used():
    office = LargeOffice(2)
    command = any_of(office, (0, 1))
    assert office.set_rules(SpaceRules("hq")).ok
    assert send(office, command).code == "rules-changed"


def test_last_seat_of_the_largest_space_fits_the_work_budget():
    seats = limits.MAX_SEATS_PER_SPACE
    office = LargeOffice(seats)
    want = office.want("taken", "A0", 1, 2, 1)
    for number in range(seats - 1):
        assert office.state.occupancy.take("hq", f"A{number}", want.start_cell, want.start_cell + HOUR)
    assert send(office, any_of(office, range(seats))).result.seat_id == f"A{seats - 1}"
    assert seats < office.applied.work < limits.ENTRY_WORK / 3


def test_seat_that_a_pending_closure_frees_is_found():
    office = LargeOffice(30)
    for number in range(30):
        office.ok(office.want(f"long{number}", f"A{number}", 1, 2, 4), "root")
    last_hour = office.want("closed", "A0", 1, 5, 1).start_cell
    consent = replace(NO_CONSENT, then="cancel", review=Review(0, "", office.now_ms))
    terms = office.state.spaces.by_id["hq"].revision, "HQ", "Europe/Moscow", 60, SpaceRules("hq")
    with limited(TINY_BUDGET):
        office.ok(ReviseSpace("hq", *terms, ((last_hour, last_hour + HOUR),), MAX_CELL, consent), "root")
        assert office.state.pending_changes.by_revision
        assert send(office, any_of(office, (29, 28))).result.seat_id == "A29"


def test_deferred_waitlist_is_served_first(monkeypatch):
    office = LargeOffice(2)
    office.ok(office.want("old", "A0", 1, 2, 1), "root")
    office.ok(JoinWaitlist("wait", office.want("promoted", "A0", 1, 2, 1)), "bob")
    with limited(NO_BUDGET):
        office.ok(CancelBooking("old"), "root")
    assert "promoted" not in office.state.bookings.by_id
    monkeypatch.setattr("deskraft.statemachine.upkeep.MAX_DUE_PER_ENTRY", 0)
    assert send(office, any_of(office, (0, 1))).result.seat_id == "A1"
    assert office.state.bookings.by_id["promoted"].seat_id == "A0"
