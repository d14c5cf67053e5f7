"""Tests of the places of a pending change, and of paused waitlist entries, before and from rules version 13."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.booking.assignments.model import AssignSeat
from deskraft.statemachine.booking.bookings.model import BookingAffected, CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.rooms.model import AttendeeAffected, BookRoom, Invitations
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    Outage,
    PendingChange,
    PutSeat,
    Review,
    SeatDetails,
    SpaceRules,
    ZoneRules,
)
from deskraft.statemachine.spaces.spaces.rules import affected_by_seat, token_of
from tests.statemachine.support.meetings import BOB
from tests.statemachine.support.offices import TEN, StaffedOffice
from tests.statemachine.support.spaces import DESK, NO_CONSENT, UTC
from tests.statemachine.support.worlds import assert_valid_and_restorable, drain, send_as, send_ok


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


@pytest.mark.parametrize(("version", "status"), [(12, "cancelled"), (13, "requested")])
def test_fixed_desk_takes_only_the_approved_place_from_rules_version_13(version, status):
    office = with_pending_change(version)
    revision = office.state.spaces.by_id["hq"].revision
    command = AssignSeat(replace(DESK, user_id="bob"), revision, UTC, ChangeConsent("", "cancel", ""))
    consent = ChangeConsent(send_as(office, command).result.token, "cancel", "")
    send_ok(office, replace(command, consent=consent), "root")
    assert (office.get().status, office.get().seat_id) == (status, "A2")
    assert_valid_and_restorable(office)


@pytest.mark.parametrize(("version", "seat_id"), [(12, "A2"), (13, "A1")])
def test_attendees_are_told_of_the_approved_rooms_outage_from_rules_version_13(version, seat_id):
    office = StaffedOffice(version=version)
    rooms = {"A1": {"kind": "room", "capacity": 4}, "A2": {"kind": "room", "capacity": 4, "zone": "quiet"}}
    for room_id, details in rooms.items():
        office.put_seat(room_id, **details)
    assert office.set_rules(SpaceRules("hq", zones=(ZoneRules("quiet", (), approval_minutes=30),))).ok
    send_ok(office, BookRoom(BookFor("", "", "", office.booking("b1", "A1", TEN)), Invitations((BOB,))))
    assert office.move(TEN, 1, "A2").result.status == "requested"
    for room_id, details in rooms.items():
        office.put_seat(room_id, **details, outages=(Outage(TEN, TEN + 12, "Leak"),))
    drain(office)
    events = [event for *_, event in office.state.feed.after((0, 0), 100)]
    assert {event.booking.seat_id for event in events if isinstance(event, AttendeeAffected)} == {seat_id}


@pytest.mark.parametrize(("version", "status"), [(12, "promoted"), (13, "waiting")])
def test_new_fixed_desk_pauses_an_entry_until_it_breaks_from_rules_version_13(version, status):
    office = StaffedOffice(version=version)
    for name, start in ("free", TEN), ("taken", TEN + 24):
        send_ok(office, office.booking(name, "A2", start), "bob")
        office.wait(name, office.booking(f"awaited-{name}", "A2", start))
    send_ok(office, AssignSeat(DESK, office.state.spaces.by_id["hq"].revision, UTC, NO_CONSENT), "root")
    send_ok(office, CancelBooking("free"), "bob")
    entries = office.state.waitlist.by_id
    assert entries["free"].status == status
    office.put_seat("A1", outages=(Outage(TEN, TEN + 48, "Leak"),))
    drain(office)
    assert (entries["free"].status, entries["taken"].status) == ("promoted", "waiting")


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
