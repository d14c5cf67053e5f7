"""Tests of new time zone data before and from rules version 11, and of the step into that version."""

import pytest

from tests.statemachine.support.offices import StaffedOffice
from tests.statemachine.support.time_zones import (
    at,
    book_series,
    local_hour,
    local_hours,
    offer,
    offsets,
    records,
    told,
)
from tests.statemachine.support.worlds import assert_valid, drain, upgraded


def old_office():
    office = StaffedOffice(version=10)
    restart_with(office, 0)
    return office


def restart_with(office, hours):
    office.now_ms += 1_000
    assert offer(office, hours) == "ok"
    office.now_ms += 1_000


def upgrade(office):
    drain(upgraded(office))
    assert_valid(office)


@pytest.mark.parametrize(("version", "release", "hour"), [(10, "", 11), (11, "2027b", 10)])
def test_new_data_keeps_local_times_from_rules_version_11(version, release, hour):
    office = StaffedOffice(version=version)
    offer(office, 0)
    office.booked(start=at(10))
    assert offer(office, 1, release) == "ok"
    drain(office)
    assert local_hours(office) == {"b1": hour}


@pytest.mark.parametrize(("version", "hours"), [(10, 1), (11, 0)])
def test_data_without_a_release_replaces_nothing_from_rules_version_11(version, hours):
    office = StaffedOffice(version=version)
    offer(office, 0)
    assert offer(office, 1) == "ok"
    assert records(office)[-1].offsets == offsets(hours)


def test_upgrade_moves_each_booking_back_from_the_data_that_it_was_made_with():
    office = old_office()
    office.booked("first", "A1", at(10))
    restart_with(office, 1)
    office.booked("second", "A2", at(9))
    restart_with(office, 2)
    office.booked("third", "A3", at(8))
    upgrade(office)
    assert local_hours(office) == {"first": 10, "second": 10, "third": 10}


def test_upgrade_leaves_bookings_that_are_older_than_the_first_record():
    office = StaffedOffice(version=10)
    office.booked(start=at(10))
    restart_with(office, 0)
    restart_with(office, 1)
    upgrade(office)
    assert (local_hours(office), told(office)) == ({"b1": 11}, [])
    offer(office, 2, "2027c")
    drain(office)
    assert local_hours(office) == {"b1": 11}, "newer data keeps the time that is shown"


def test_upgrade_leaves_bookings_that_were_made_while_the_records_went_back_and_forth():
    office = old_office()
    for number, hours in enumerate((1, 0, 1, 2), 1):
        office.booked(f"b{number}", f"A{number}", at(10))
        restart_with(office, hours)
    upgrade(office)
    starts = {booking.id: booking.start_cell for booking in office.state.bookings.by_id.values()}
    assert starts == {"b1": at(8), "b2": at(10), "b3": at(10), "b4": at(9)}


def test_upgrade_leaves_a_booking_that_was_moved_back_by_hand():
    office = old_office()
    office.booked(start=at(10))
    restart_with(office, 1)
    assert office.move(at(9), 1).ok
    upgrade(office)
    assert local_hours(office) == {"b1": 10}


def test_booking_whose_hours_were_sold_stays_and_its_owner_and_staff_are_told():
    office = old_office()
    office.booked("b1", "A1", at(10))
    office.booked("behind", "A1", at(11))
    office.booked("apart", "A1", at(14))
    restart_with(office, 1)
    office.booked("sold", "A1", at(9), user="bob")
    upgrade(office)
    assert local_hours(office) == {"b1": 11, "behind": 12, "apart": 14, "sold": 10}
    assert told(office) == [(name, user) for name in ("b1", "behind") for user in ("ann", "bob", "root")]


def test_bookings_that_need_each_others_hours_swap():
    office = old_office()
    office.booked("b1", "A1", at(10))
    restart_with(office, 2)
    office.booked("b2", "A1", at(9))
    restart_with(office, 1)
    upgrade(office)
    assert (local_hours(office), told(office)) == ({"b1": 10, "b2": 11}, [])


def test_booking_that_stayed_is_not_moved_when_the_data_is_reverted():
    office = old_office()
    office.booked("b1", "A1", at(10))
    restart_with(office, 1)
    office.booked("sold", "A1", at(9), user="bob")
    upgrade(office)
    offer(office, 0, "2027c")
    drain(office)
    assert local_hours(office) == {"b1": 10, "sold": 9}
    assert told(office)[-2:] == [("sold", "bob"), ("sold", "root")]


def test_upgrade_moves_the_usual_time_of_a_series_once():
    office = old_office()
    book_series(office, "old", "A1", 10)
    restart_with(office, 1)
    book_series(office, "new", "A2", 9)
    upgrade(office)
    patterns = [calendar.pattern for calendar in office.state.series.calendars.values()]
    assert [local_hour(office, pattern.start_cell) for pattern in patterns] == [10, 10]
    assert set(local_hours(office).values()) == {10}
