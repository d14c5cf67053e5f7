"""Regression tests: short step sequences that expose invariant violations. The state machine's checks also run after every step."""

import pytest

from deskraft.statemachine.booking.waitlist import refit
from tests.api.invariants.model import DAY, GUEST, STAFF
from tests.api.invariants.runs import scripted


@pytest.fixture
def office():
    with scripted() as machine:
        machine.set_zones((DAY, 0))
        yield machine


def wait_for_a_request(office, hour):
    """Fill the unzoned seats with guests, so that Ann's waitlist entry is promoted to a pending booking of R1.

    Return the ids of the pending booking and of one guest booking.
    """
    guests = [office.take(GUEST, seat, hour, hour + 1, by=STAFF) for seat in ("A1", "A2")]
    office.wait("ann", "ann", office.place("", hour, hour + 1))
    assert (office.newest().place.seat, office.newest().status) == ("R1", "requested")
    return office.newest().id, guests[0]


def test_suggested_other_times_count_booking_outside_opening_hours_toward_daily_limit(office):
    office.take("ann", "A2", 9, 10)
    office.take("bob", "A1", 24 + 11, 24 + 16)
    office.set_week("office", (11 * 60, 16 * 60))
    office.set_policy("office", {"daily_bookings": 1})
    assert office.take("ann", "A1", 24 + 11, 24 + 12) is None
    assert office.offered and all(each.place.start > office.at(24) for each in office.offered)


def test_user_does_not_return_to_waitlist_if_awarded_booking_is_moved_then_declined(office):
    request, guest = wait_for_a_request(office, 12)
    office.change(request, "R1", 15, 16)
    office.respond(request, "decline")
    office.cancel(STAFF, guest)
    assert not any(each.owner == "ann" for each in office.model.current())


def test_user_returns_to_waitlist_when_staff_decline_booking_even_if_another_day_was_closed(office):
    request, guest = wait_for_a_request(office, 12)
    office.set_day("office", 2, None, "keep")
    office.respond(request, "decline")
    office.cancel(STAFF, guest)
    assert (office.newest().owner, office.newest().place) == ("ann", office.place("A1", 12, 13))


@pytest.mark.parametrize("at_once", [1_000, 0], ids=["at once", "deferred"])
def test_booking_from_waitlist_counts_toward_week_in_new_time_zone_of_space(office, monkeypatch, at_once):
    monkeypatch.setattr(refit, "MAX_REFITTED_AT_ONCE", at_once)
    office.set_policy("night", {"weekly_minutes": 120})
    office.take("ann", "N2", 24 + 10, 24 + 12)
    taken = office.take("bob", "N1", 23, 24)
    office.wait("ann", "ann", office.place("N1", 23, 24))
    # Sunday 23:00 in the old time zone is Monday 00:00 in the new one.
    office.toggle_timezone("night", "keep")
    office.cancel("bob", taken)
    assert len(office.model.current()) == 1


def test_staff_moving_unapproved_booking_after_its_start_does_not_check_owner_in(office):
    office.set_grace("office", 15)
    request = office.take("ann", "R1", 10, 14)
    office.go_to(office.at(10.5), down=True)
    office.change(request, "A1", 10, 14, by=STAFF)
    office.go_to(office.at(11))
    assert office.model.bookings[request].status == "released"


@pytest.mark.parametrize("approved_at", [10, 10.5])
@pytest.mark.parametrize("by_moving", [False, True])
def test_grace_of_request_that_began_in_an_outage_does_not_restart_in_the_next(
    office, approved_at, by_moving
):
    office.set_grace("office", 60)
    office.set_zones((30, 0))
    office.go_to(office.at(9.25))
    request = office.take("ann", "R1", 10, 14)
    office.go_to(office.at(approved_at), down=True)
    if by_moving:
        office.change(request, "A1", 10, 14, by=STAFF)
    else:
        office.respond(request, "approve")
    office.go_to(office.at(approved_at + 1.25), down=True)
    assert office.model.bookings[request].status == "released"


def test_unapproved_booking_move_expires_after_cluster_outage_and_owner_can_check_in(office):
    office.set_grace("office", 15)
    booking = office.take("ann", "A1", 10, 12)
    office.change(booking, "R1", 15, 17)
    office.go_to(office.at(10.5), down=True)
    office.check_in("ann", booking)
    assert office.model.bookings[booking].checked_in


def test_shortening_then_extending_booking_does_not_delay_no_show_release(office):
    office.set_grace("office", 60)
    booking = office.take("ann", "A1", 10, 14)
    office.go_to(office.at(11.25), down=True)
    office.end("ann", booking)
    office.go_to(office.at(11.75))
    office.change(booking, "A1", 10, 16)
    office.go_to(office.at(12.25))
    assert office.model.bookings[booking].status == "released"


def test_editing_request_to_extend_booking_after_approval_deadline_sets_new_deadline(office):
    booking = office.take("ann", "A1", 10, 11)
    office.set_policy("office", {"approval_minutes": 60})
    office.go_to(office.at(10.5))
    office.change(booking, "A1", 10, 14)
    office.go_to(office.at(11.25), down=True)
    office.change(booking, "A1", 10, 15)
    request = office.cluster.state.requests.open[booking]
    assert (request.due_ms, request.restarted) == (office.at(12.25) * 60_000, False)


def test_booking_stays_checked_in_when_staff_decline_new_start_time(office):
    office.set_grace("office", 15)
    booking = office.take("ann", "A1", 10, 12)
    office.go_to(office.at(9.75))
    office.check_in("ann", booking)
    office.change(booking, "R1", 15, 17)
    office.respond(booking, "decline")
    office.go_to(office.at(11))
    assert (office.model.bookings[booking].status, office.model.bookings[booking].checked_in) == (
        "confirmed",
        True,
    )


@pytest.mark.parametrize("policy", [{"daily_bookings": 1}, {"daily_minutes": 120}])
def test_booking_outside_new_opening_hours_can_still_be_shortened(office, policy):
    booking = office.take("ann", "A1", 10, 15)
    office.take("ann", "A2", 15, 16)
    office.set_week("office", (8 * 60, 11 * 60))
    office.set_policy("office", policy)
    office.change(booking, "A1", 12, 15)
    assert office.model.bookings[booking].place == office.place("A1", 12, 15)


def test_request_that_began_in_an_outage_is_not_checked_in_by_a_move_to_another_seat(office):
    office.set_grace("office", 15)
    request = office.take("ann", "R1", 10, 14)
    office.go_to(office.at(11.25), down=True)
    office.change(request, "A1", 10, 14, by=STAFF)
    assert office.reached["moved while seated"] == 1
    assert not office.model.bookings[request].checked_in
    office.go_to(office.at(12))
    assert [each.status for each in office.model.bookings.values()] == ["released", "released"]


def test_late_promotion_is_released_after_the_space_loses_its_deadline(office):
    office.set_grace("office", 15)
    office.take("bob", "A1", 10, 14)
    office.wait("ann", "ann", office.place("A1", 10, 14))
    office.go_to(office.at(10.5))
    office.set_grace("office", 0)
    office.go_to(office.at(15))
    assert [each.status for each in office.model.bookings.values()] == ["released", "released"]
