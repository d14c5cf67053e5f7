"""Tests of the places of a pending change, and of paused waitlist entries, before and from rules version 13."""

import pytest

from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.booking.bookings.model import BookingAffected, CancelBooking
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    PendingChange,
    PutSeat,
    Review,
    SeatDetails,
    SpaceRules,
    ZoneRules,
)
from deskraft.statemachine.spaces.spaces.rules import affected_by_seat, token_of
from tests.statemachine.support.offices import TEN, StaffedOffice
from tests.statemachine.support.worlds import assert_valid_and_restorable, drain, send_ok


def with_pending_change(version):
    """Return an office where Ann holds A1 and asks for A2."""
    office = StaffedOffice(version=version)
    office.booked()
    office.put_seat("A2", zone="quiet")
    assert office.set_rules(SpaceRules("hq", zones=(ZoneRules("quiet", (), approval_minutes=30),))).ok
    assert office.move(TEN, 1, "A2").result.status == "requested"
    return office


def retire(office, seat_id, *, is_large):
    details = SeatDetails("hq", seat_id, seat_id, retired=True)
    touched = affected_by_seat(office.state, details, office.now_ms)
    review = Review(len(touched), token_of(touched), office.now_ms) if is_large else None
    consent = ChangeConsent(token_of(touched), "cancel", "Sold", review)
    send_ok(office, PutSeat(office.state.spaces.by_id["hq"].revision, False, details, consent), "root")


@pytest.mark.parametrize("is_large", [False, True])
@pytest.mark.parametrize(
    ("version", "retired", "status", "seat_id", "pending_changes"),
    [
        (12, ["A2"], "cancelled", "A2", 0),
        (13, ["A2"], "confirmed", "A1", 0),
        (12, ["A1"], "requested", "A2", 1),
        (13, ["A1"], "requested", "A2", 0),
        (13, ["A1", "A2"], "cancelled", "A2", 0),
        (13, ["A2", "A1"], "cancelled", "A1", 0),
    ],
)
def test_change_takes_only_the_touched_place_from_rules_version_13(
    version, retired, status, seat_id, pending_changes, is_large
):
    office = with_pending_change(version)
    for each in retired:
        retire(office, each, is_large=is_large)
    drain(office)
    assert (office.get().status, office.get().seat_id) == (status, seat_id)
    assert office.state.requests.pending_change_count == pending_changes
    assert_valid_and_restorable(office)


@pytest.mark.parametrize("seat_ids", [("A1", "A2"), ("A2", "A1")])
@pytest.mark.parametrize(
    ("fates", "status", "kept"),
    [
        ({"A1": "cancel", "A2": "cancel"}, "cancelled", []),
        ({"A1": "keep", "A2": "cancel"}, "confirmed", ["A1"]),
        ({"A1": "cancel", "A2": "keep"}, "requested", ["A2"]),
        ({"A1": "keep", "A2": "keep"}, "requested", ["A1", "A2"]),
    ],
)
def test_two_unfinished_changes_each_reach_their_place_once(seat_ids, fates, status, kept):
    office = with_pending_change(13)
    now_ms = office.now_ms
    for position, seat_id in enumerate(seat_ids):
        scope = f"{office.state.index}.{position + 1}", "hq", seat_id, ((0, MAX_CELL),), None
        change = PendingChange(*scope, "root", fates[seat_id], "Works", now_ms, now_ms, now_ms)
        office.state.pending_changes.put(change)
    drain(office)
    events = [event for *_, event in office.state.feed.after((0, 0), 100)]
    assert sorted(event.booking.seat_id for event in events if isinstance(event, BookingAffected)) == kept
    assert office.get().status == status
    assert_valid_and_restorable(office)


@pytest.mark.parametrize(("version", "status"), [(12, "promoted"), (13, "waiting")])
def test_desk_booked_after_joining_pauses_the_entry_from_rules_version_13(version, status):
    office = StaffedOffice(version=version)
    send_ok(office, office.booking("taken", "A1", TEN), "bob")
    office.wait("entry", office.booking("awaited", "A1", TEN))
    send_ok(office, office.booking("other", "A2", TEN))
    send_ok(office, CancelBooking("taken"), "bob")
    assert office.state.waitlist.by_id["entry"].status == status
    assert_valid_and_restorable(office)


@pytest.mark.parametrize(("version", "live_bookings"), [(12, 1), (13, 0)])
def test_handed_over_seat_ends_the_receivers_wait_for_it_from_rules_version_13(version, live_bookings):
    office = StaffedOffice(version=version)
    office.booked()
    office.wait("entry", office.booking("promoted", "A1", TEN, 1), user="bob")
    send_ok(office, TransferHoldings("ann", "bob", False, ("handed", "spare")), "root")
    send_ok(office, CancelBooking("handed"), "bob")
    drain(office)
    statuses = [booking.status for booking in office.state.bookings.by_id.values()]
    assert statuses.count("confirmed") == live_bookings
