"""Tests that only spaces and seats that were never booked can be deleted, and that deletion leaves no rows behind."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import SetStaff
from deskraft.statemachine.booking.bookings.model import BookSeat, CancelBooking
from deskraft.statemachine.booking.checkin.model import SetCheckIn
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.delivery.mail_texts.model import MailText, PutMailText
from deskraft.statemachine.spaces.spaces.model import CreateSpace, Policy
from scripts.tools.model.builders import FREE_CELL
from tests.statemachine.support.spaces import ATTIC, Inventory
from tests.statemachine.support.worlds import upgraded


def test_the_first_space_of_a_new_cluster_can_be_deleted():
    world = Inventory()
    world.restart()
    assert world.delete("hq") == "ok"
    world.restart()


def test_seats_created_under_earlier_rules_version_cannot_be_deleted():
    world = Inventory(version=2)
    assert world.book("b1", "A1").ok
    upgraded(world)
    assert world.seats(added=["N1"]) == "ok"
    assert world.seat("N2", new=True).ok
    world.restart()
    assert (world.delete("hq"), world.seats(deleted=["A2"])) == ("in-use", "in-use")
    assert world.seats(deleted=["N1", "N2"]) == "ok"
    assert world.seats(added=["N1"]) == "ok"
    world.restart()


def test_seat_that_was_ever_booked_cannot_be_deleted():
    world = Inventory()
    assert world.book("b1", "A1").ok
    want = BookSeat("b1", "hq", "A2", FREE_CELL, 1, world.grid())
    assert world.admin(MoveBooking(world.state.bookings.by_id["b1"].revision, want), user="ann").ok
    assert world.admin(CancelBooking("b1"), user="ann").ok
    world.restart()
    assert [world.seats(deleted=[each]) for each in ("A1", "A2", "A3")] == ["in-use", "in-use", "ok"]
    assert world.delete("hq") == "in-use"


def test_deleting_space_deletes_its_settings():
    world = Inventory()
    for command in (
        CreateSpace(ATTIC),
        SetCheckIn("attic", 15),
        SetStaff("ann", ("attic", "hq")),
        SetLimits("bob", (OwnPolicy("attic", Policy(live_bookings=1)),), (0, 0)),
        PutMailText(MailText("attic", "en", "reminder", "Soon", "")),
    ):
        assert world.admin(command).ok
    assert world.seats(added=["T2"], space_id="attic") == "ok"
    assert world.delete("attic") == "ok"
    world.restart()
    state = world.state
    assert state.accounts.statuses["ann"].staff_of == ("hq",)
    assert not (state.accounts.own_limits or state.notifications.texts or state.spaces.seat_details)
    assert world.admin(CreateSpace(replace(ATTIC, name="Again"))).ok


@pytest.mark.parametrize(
    ("added", "deleted", "expected"),
    [
        ((), (), "malformed"),
        (("N1", "N1"), (), "malformed"),
        (("A1",), (), "seat-exists"),
        ((), ("N1",), "unknown-seat"),
        (map(str, range(1_000)), (), "too-many-seats"),
    ],
)
def test_invalid_seat_change_is_refused(added, deleted, expected):
    assert expected == Inventory().seats(added, deleted)
