"""Tests of the rules about last days that version 12 changed."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.departures.model import LastDaySet, Leaving, SetLastDay
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import Listing, SetBlocked, SetRole
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.booking.assignments.model import EVERY_WEEKDAY, NO_END, AssignSeat, NewAssignment
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.passes.model import AccountKey, Lot, StartPlan
from deskraft.statemachine.booking.rooms.model import AttendeeNotified
from deskraft.statemachine.imports.model import AdministratorDemoted, ImportPeople, NewPerson
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Policy
from scripts.tools.model.builders import DAY_MS
from tests.statemachine.support.meetings import BOB, MeetingOffice
from tests.statemachine.support.offices import StaffedOffice
from tests.statemachine.support.spaces import DATE
from tests.statemachine.support.worlds import (
    assert_valid_and_restorable,
    drain,
    event_types,
    send_for_code,
    send_ok,
)

before_and_after = pytest.mark.parametrize(("version", "is_new"), [(11, False), (12, True)])


def list_bob(world, *, blocked=False, leaving=None, session="s-root"):
    listing = Listing(has_left=blocked, last_day=leaving.last_day if leaving else 0)
    row = NewPerson("bob", "bob", "bob", blocked=blocked, listing=listing, leaving=leaving)
    assert world.do(ImportPeople((row,)), scope="root", session=session).ok


def log_root_in_again(world):
    password_hash = world.state.accounts.users["root"].password_hash
    assert world.do(OpenSession("s-again", "root", password_hash, "", DAY_MS)).ok


def pass_days(world, days):
    world.now_ms += days * DAY_MS
    drain(world)


@before_and_after
def test_list_that_lifts_a_suspension_keeps_todays_last_day(version, is_new):
    world = StaffedOffice(version=version)
    send_ok(world, SetLastDay("bob", DATE), "root")
    list_bob(world, blocked=True)
    list_bob(world)
    assert ("bob" in world.state.departures.by_user) == is_new


@before_and_after
def test_undone_list_gives_back_an_administrators_date_that_has_passed_since(version, is_new):
    world = StaffedOffice(version=version)
    send_ok(world, SetLastDay("bob", DATE + 1), "root")
    list_bob(world, blocked=True, leaving=Leaving(has_ended=True))
    pass_days(world, 2)
    log_root_in_again(world)
    list_bob(world, leaving=Leaving(), session="s-again")
    assert world.state.departures.last_day_of("bob") == (DATE + 1 if is_new else 0)


@before_and_after
def test_departure_records_that_a_list_omitted_the_person(version, is_new):
    world = StaffedOffice(version=version)
    list_bob(world, leaving=Leaving(last_day=DATE + 3))
    list_bob(world, blocked=True, leaving=Leaving(has_ended=True, is_missing=is_new))
    departure = world.state.departures.by_user["bob"]
    assert (departure.is_missing, departure.listed_day) == (is_new, DATE + 3 if is_new else 0)


@before_and_after
def test_prolonging_a_lists_date_overrules_it(version, is_new):
    world = StaffedOffice(version=version)
    list_bob(world, leaving=Leaving(last_day=DATE + 1))
    send_ok(world, SetLastDay("bob", DATE + 9), "root")
    assert world.state.accounts.statuses["bob"].listing.overruled_day == (DATE + 1 if is_new else 0)


@before_and_after
def test_administrator_who_sets_a_lists_date_again_tells_the_member(version, is_new):
    world = StaffedOffice(version=version)
    list_bob(world, leaving=Leaving(last_day=DATE + 1))
    send_ok(world, SetLastDay("bob", DATE + 1), "root")
    assert world.state.departures.told_day_of("bob") == (DATE + 1 if is_new else 0)


@before_and_after
def test_flat_rate_ends_with_a_lists_last_day_and_not_with_the_block(version, is_new):
    world = StaffedOffice(version=version, passes_required=True)
    send_ok(world, SetLimits("bob", (OwnPolicy("hq", Policy()),), (0, 0)), "root")
    list_bob(world, leaving=Leaving(last_day=DATE))
    pass_days(world, 2)
    world.batch()
    (flat_rate,) = world.state.past.terms.of("bob")
    assert (flat_rate.until_cell < world.now_ms // CELL_MS) == is_new


@before_and_after
def test_lists_last_day_blocks_a_day_later(version, is_new):
    world = StaffedOffice(version=version)
    list_bob(world, leaving=Leaving(last_day=DATE))
    pass_days(world, 1)
    assert is_blocked(world.state, "bob") != is_new
    pass_days(world, 1)
    assert is_blocked(world.state, "bob")


@before_and_after
def test_unblocking_after_an_administrators_date_gives_back_the_staff_role(version, is_new):
    world = StaffedOffice(version=version)
    send_ok(world, SetLastDay("bob", DATE), "root")
    pass_days(world, 1)
    assert_valid_and_restorable(world)
    log_root_in_again(world)
    assert world.do(SetBlocked("bob", blocked=False), scope="root", session="s-again").ok
    status = world.state.accounts.statuses.get("bob")
    assert bool(status and status.staff_of) == is_new


@before_and_after
def test_demotion_by_a_list_is_announced(version, is_new):
    world = StaffedOffice(version=version)
    send_ok(world, SetRole("bob", "admin"), "root")
    list_bob(world, blocked=True)
    list_bob(world)
    assert (AdministratorDemoted in event_types(world)) == is_new


@before_and_after
def test_event_of_an_administrators_date_is_told_to_the_member(version, is_new):
    world = StaffedOffice(version=version)
    send_ok(world, SetLastDay("bob", DATE), "root")
    assert [event.is_told for _, event in world.applied.events if isinstance(event, LastDaySet)] == [is_new]


def assign(world, user_id, first_day, weekdays=EVERY_WEEKDAY):
    new = NewAssignment(f"desk-{user_id}", "hq", "A1", user_id, first_day, NO_END, weekdays)
    revision = world.state.spaces.by_id["hq"].revision
    return send_for_code(world, AssignSeat(new, revision, ((0, 0),), ChangeConsent("", "keep", "")))


@before_and_after
def test_leavers_fixed_desk_can_be_assigned_after_the_last_day(version, is_new):
    world = StaffedOffice(version=version)
    assert assign(world, "ann", DATE) == "ok"
    send_ok(world, SetLastDay("ann", DATE + 1), "root")
    assert assign(world, "bob", DATE + 2) == ("ok" if is_new else "seat-assigned")
    assert_valid_and_restorable(world)


@pytest.mark.parametrize("version", [11, 12])
def test_assignment_on_other_weekdays_leaves_a_leavers_fixed_desk_whole(version):
    world = StaffedOffice(version=version)
    assert assign(world, "ann", DATE, weekdays=0b01) == "ok"
    send_ok(world, SetLastDay("ann", DATE + 9), "root")
    assert assign(world, "bob", DATE + 10, weekdays=0b10) == "ok"
    assert world.state.assignments.by_id["desk-ann"].last_day == NO_END


@before_and_after
def test_plan_that_starts_after_the_last_day_is_refused(version, is_new):
    world = StaffedOffice(version=version)
    send_ok(world, SetLastDay("ann", DATE), "root")
    plan = StartPlan(AccountKey("ann", "", "day"), Lot(3, DATE + 4, world.now_ms + 5 * DAY_MS), 20, 0)
    code = send_for_code(world, replace(plan, pays_for="own-month", starts_on=DATE + 5))
    assert code == ("after-last-day" if is_new else "ok")


@before_and_after
def test_hand_over_drops_a_desks_purpose(version, is_new):
    world = StaffedOffice(version=version)
    send_ok(world, BookFor("ann", "", "", world.booking(), subject="Interview"))
    send_ok(world, TransferHoldings("ann", "bob", False, ("copy0", "copy1")), "root")
    assert world.state.bookings.details["copy0"].subject == ("" if is_new else "Interview")


@before_and_after
def test_attendees_notice_says_that_the_meeting_was_handed_over(version, is_new):
    world = MeetingOffice(version)
    assert world.meet("ann", (BOB,)).ok
    drain(world)
    since = world.state.feed.last
    send_ok(world, TransferHoldings("ann", "eve", True, ("copy0", "copy1")), "root")
    drain(world)
    notices = [
        event for _, _, event in world.state.feed.after(since, 100) if isinstance(event, AttendeeNotified)
    ]
    assert {(event.notice, event.handed_over) for event in notices} == {
        ("cancelled", is_new),
        ("invited", False),
    }
