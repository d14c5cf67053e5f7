"""Tests of adjoining check-ins and of waiting in two spaces, where the rules differ between versions 11 and
12.
"""

import pytest

from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor, FreeSeat, MarkNoShow
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.spaces.spaces.model import Outage
from scripts.tools.model.builders import FREE_CELL, HOUR, World, new_space
from tests.statemachine.support.offices import StaffedOffice, run_until
from tests.statemachine.support.worlds import send_ok


def seated_early(version=12, grace=15, **later):
    """Return an office in which Ann has checked in to her first hour at A1, and has a later booking."""
    office = StaffedOffice(("A1", "A2"), grace, version)
    office.booked("early", "A1", FREE_CELL, 1)
    later = {"seat": "A1", "hour": 1, "user": "ann"} | later
    office.booked("later", later["seat"], FREE_CELL + later["hour"] * HOUR, 3, user=later["user"])
    run_until(office, 0)
    send_ok(office, CheckIn("early"), "ann")
    return office


@pytest.mark.parametrize(("version", "status"), [(11, "released"), (12, "confirmed")])
def test_check_in_carries_over_to_the_adjoining_booking_from_rules_version_12(version, status):
    office = seated_early(version)
    run_until(office, 90)
    assert office.get("later").status == status


@pytest.mark.parametrize(("version", "code"), [(11, "ok"), (12, "already-checked-in")])
def test_staff_cannot_mark_the_adjoining_booking_as_a_no_show_from_rules_version_12(version, code):
    office = seated_early(version, grace=0)
    run_until(office, 90)
    assert office.do(MarkNoShow("later"), session="s-bob").code == code


@pytest.mark.parametrize("later", [{"seat": "A2"}, {"hour": 2}, {"user": "bob"}])
def test_check_in_does_not_carry_over_to_another_seat_or_person_or_across_a_gap(later):
    office = seated_early(**later)
    run_until(office, 150)
    assert office.get("later").status == "released"


def test_check_in_does_not_carry_over_after_the_member_has_left():
    office = seated_early()
    run_until(office, 30)
    send_ok(office, FreeSeat("early"), "bob")
    run_until(office, 90)
    assert office.get("later").status == "released"


def test_check_in_carries_over_a_booking_that_is_shorter_than_the_grace_period():
    office = seated_early(grace=90, hour=2)
    office.booked("between", "A1", FREE_CELL + HOUR, 1)
    run_until(office, 240)
    assert office.get("later").status == "confirmed"


def test_check_in_does_not_carry_over_to_time_that_is_out_of_service():
    office = seated_early()
    office.put_seat("A1", outages=(Outage(FREE_CELL + HOUR, FREE_CELL + 4 * HOUR, ""),))
    run_until(office, 90)
    assert office.get("later").status == "cancelled"


def test_check_in_does_not_carry_over_from_one_guest_to_another():
    office = StaffedOffice(("A1",), 15)
    for hour, name in enumerate(("Vera", "Gleb")):
        send_ok(
            office,
            BookFor(
                user_id="", want=office.booking(name, "A1", FREE_CELL + hour * HOUR, 1), note="", guest=name
            ),
            "bob",
        )
    run_until(office, 0)
    send_ok(office, CheckIn("Vera"), "bob")
    run_until(office, 90)
    assert office.get("Gleb").status == "released"


@pytest.mark.parametrize(("version", "desks"), [(11, 2), (12, 1)])
def test_desk_in_another_space_ends_the_wait_for_any_desk_from_rules_version_12(version, desks):
    world = World(spaces=(new_space(seats=("A1",)), new_space("annex", seats=("N1",))), version=version)
    world.booked("taken", "A1", FREE_CELL, 2, user="bob")
    send_ok(world, JoinWaitlist("entry", world.booking("promised", "", FREE_CELL, 2)), "ann")
    send_ok(world, world.booking("fallback", "N1", FREE_CELL, 2, space="annex"), "ann")
    assert world.cancel("taken", user="bob").ok
    assert sum(each.user_id == "ann" for each in world.state.bookings.by_id.values()) == desks
