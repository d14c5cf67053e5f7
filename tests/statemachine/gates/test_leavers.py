"""Tests of the rules about leavers that version 13 changed."""

import pytest

from deskraft.statemachine.accounts.departures.model import Leaving
from deskraft.statemachine.accounts.users.model import Listing, SetBlocked
from deskraft.statemachine.booking.bookings.model import BookingCancelled
from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.limits import DESKS_HELD_MS
from scripts.tools.model.builders import DAY_MS
from tests.statemachine.support.account_model import Life
from tests.statemachine.support.offices import LargeOffice
from tests.statemachine.support.spaces import DATE
from tests.statemachine.support.worlds import advance_to, drain, send_for_code, send_ok

ADA = "ada@corp.example"
before_and_after = pytest.mark.parametrize(("version", "is_new"), [(12, False), (13, True)])


def listed(user_id, last_day, address=""):
    listing = Listing(address=address, last_day=last_day)
    leaving = Leaving(last_day=last_day)
    return ImportPeople(
        (NewPerson(user_id, user_id, user_id, address=address, listing=listing, leaving=leaving),)
    )


@before_and_after
def test_lists_coming_date_does_not_refuse_the_member(version, is_new):
    world = LargeOffice(1, version)
    send_ok(world, listed("ann", DATE + 1), "root")
    assert send_for_code(world, world.want("b1", "A0", 5), "ann") == ("ok" if is_new else "after-last-day")


@before_and_after
def test_desk_at_which_a_leaver_checked_in_is_not_freed(version, is_new):
    world = LargeOffice(1, version)
    booking = world.ok(world.want("b1", "A0", 1), "ann")
    send_ok(world, listed("ann", DATE), "root")
    advance_to(world, booking.start_cell)
    send_ok(world, CheckIn("b1"))
    for step_ms in DAY_MS, DESKS_HELD_MS:
        world.now_ms += step_ms
        drain(world)
    assert world.state.departures.by_user["ann"].stage == "desks-freed"
    events = [type(event) for _, _, event in world.state.feed.after((0, 0), 100)]
    assert (BookingCancelled not in events) == is_new


@before_and_after
def test_mailbox_opens_no_account_after_a_lists_last_day(version, is_new):
    life = Life(version)
    assert life.do(listed("ada", DATE, ADA)).ok
    life.world.now_ms += DAY_MS
    assert life.sign_on(ADA, "new", marked=True).code == ("sso-approval-needed" if is_new else "ok")


@before_and_after
def test_block_ends_the_waiting_sign_on_of_its_address(version, is_new):
    life = Life(version)
    assert life.do(listed("ada", 0, ADA)).ok
    assert life.sign_on(ADA, "new", marked=False).code == "sso-approval-needed"
    assert life.do(SetBlocked("ada", True)).ok
    assert (not life.world.state.sso.applicants) == is_new
