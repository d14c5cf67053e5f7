"""Tests of batched notifications, sent once a few minutes after the first event: colleagues' bookings and open approval requests."""

from typing import Any

import pytest

from deskraft.statemachine.accounts.choices.model import Follow, ShowTo
from deskraft.statemachine.accounts.users.model import EraseAccount, SetBlocked, SetStaff
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series.model import BookSeries
from deskraft.statemachine.delivery.notifications.model import (
    ColleagueBooked,
    ConfirmAddress,
    MoreKind,
    RequestsWaiting,
    SetNotifications,
)
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.limits import BURST_MS, MAX_COLLEAGUES
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from deskraft.statemachine.state import restore
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import FREE_CELL, HOUR, World
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.worlds import batched_events


def a_world(**rules: Any) -> World:
    """Create a world in which Ann shows her bookings to everybody and Bob follows Ann."""
    world = World()
    assert world.set_rules(SpaceRules("hq", **rules)).ok
    assert world.do(ShowTo("everybody"), session="s-ann").ok
    assert world.do(Follow(("ann",)), session="s-bob").ok
    return world


def mailed_to(world: World) -> list[str]:
    """Return the addresses that get mail for the events of the last entry."""
    places = [((world.state.index, position), event) for position, event in world.applied.events]
    settings = [addressee(world.state, place, event) for place, event in places]
    return [each.address for each in settings if each is not None]


def wants(world: World, user: str, *more: MoreKind) -> None:
    address = f"{user}@example.org"
    assert world.do(SetNotifications(address, "en", (), 0, more=more), session=f"s-{user}").ok
    assert world.do(ConfirmAddress(address), session=f"s-{user}").ok


def test_burst_of_bookings_gives_one_notification() -> None:
    world = a_world()
    wants(world, "bob", "colleagues")
    items = tuple(world.booking(f"b{number}", "A1", FREE_CELL + number * HOUR) for number in range(3))
    assert world.do(BookSeries("s", "", False, items), session="s-ann").ok
    assert world.book("b9", "A2", FREE_CELL + 4 * HOUR).ok
    assert world.cancel("b0").ok
    again = World(restore(world.state.freeze().chunks()), populated=False)
    again.now_ms = world.now_ms
    for each in (world, again):
        assert batched_events(each, BURST_MS - 1) == []
        (event,) = batched_events(each, 1)
        assert isinstance(event, ColleagueBooked)
        assert (event.user_id, event.booking.id, event.others) == ("bob", "b1", 2)
        assert mailed_to(each) == ["bob@example.org"]
        assert batched_events(each) == []
    assert again.state.checksum() == world.state.checksum()


def test_moved_booking_notifies_follower_and_cancelled_one_does_not() -> None:
    world = a_world()
    assert world.book("b1").ok
    assert world.cancel("b1").ok
    assert batched_events(world) == []
    booking = world.booked("b2", "A2", FREE_CELL + HOUR)
    assert len(batched_events(world)) == 1
    assert mailed_to(world) == [], "Bob has given no address: he sees it on the page"
    move = MoveBooking(booking.revision, world.booking("b2", "A3", FREE_CELL + 2 * HOUR))
    assert world.do(move, session="s-ann").ok
    (event,) = batched_events(world)
    assert isinstance(event, ColleagueBooked)
    assert event.booking.seat_id == "A3"


@pytest.mark.parametrize(
    ("command", "session"),
    [
        (ShowTo(""), "s-ann"),
        (ShowTo("groups"), "s-ann"),
        (Follow(()), "s-bob"),
        (SetBlocked("bob", blocked=True), "s-root"),
        (EraseAccount("hash-bob"), "s-bob"),
        (EraseAccount("hash-ann"), "s-ann"),
    ],
    ids=str,
)
def test_follower_is_not_notified_of_colleague_no_longer_visible(command: Command, session: str) -> None:
    """Visibility is checked when the notification is emitted, not when the booking is made."""
    world = a_world()
    assert world.book("b1").ok
    assert world.do(command, session=session).ok
    assert batched_events(world) == []


def test_hiding_bookings_from_follower_cancels_unsent_mail() -> None:
    world = a_world()
    wants(world, "bob", "colleagues")
    assert world.book("b1").ok
    (event,) = batched_events(world)
    place = (world.state.index, 0)
    assert addressee(world.state, place, event) is not None
    assert world.do(ShowTo(""), session="s-ann").ok
    assert addressee(world.state, place, event) is None


def test_booking_in_anonymous_space_notifies_no_follower() -> None:
    world = a_world(anonymous=True)
    assert world.book("b1").ok
    assert batched_events(world) == []


def test_only_visible_other_users_can_be_followed() -> None:
    world = a_world()
    assert world.do(Follow(("bob",)), session="s-ann").code == "user-not-found", "he shows himself to nobody"
    assert world.do(Follow(("nobody",)), session="s-ann").code == "user-not-found"
    assert world.do(Follow(("ann",)), session="s-ann").code == "malformed"
    many = tuple(f"u{number}" for number in range(MAX_COLLEAGUES + 1))
    assert world.do(Follow(many), session="s-ann").code == "malformed"
    assert world.do(ShowTo(""), session="s-ann").ok
    assert world.do(Follow(("ann",)), session="s-bob").ok, "who has hidden since may stay"
    assert world.state.accounts.followers == {"ann": {"bob": None}}
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert not world.state.accounts.followers
    assert not world.state.accounts.choices
    assert differences(world.state) == []
    assert needed(Follow(("ann",)), 1) == 2


def test_staff_gets_one_notification_for_pending_requests() -> None:
    world = a_world(policy=Policy(approval_minutes=60))
    assert world.do(SetStaff("bob", ("hq",)), session="s-root").ok
    wants(world, "bob", "requests")
    wants(world, "root", "colleagues")
    for number, seat in enumerate(("A1", "A2", "A3")):
        assert world.book(f"b{number}", seat).ok
    assert world.do(AnswerRequest("b0", approved=False), session="s-root").ok
    (event,) = batched_events(world)
    assert event == RequestsWaiting("hq", "bob", 2, world.now_ms)
    assert mailed_to(world) == ["bob@example.org"]
    assert batched_events(world) == []
    assert world.book("b4", "A4").ok
    assert world.do(SetStaff("bob", ()), session="s-root").ok
    assert batched_events(world) == [], "he tends no front desk any more"


def test_staff_is_not_notified_of_already_approved_request() -> None:
    world = a_world(policy=Policy(approval_minutes=60))
    wants(world, "root", "requests")
    assert world.book("b1").ok
    assert batched_events(world, 60_000) == []
    assert world.do(AnswerRequest("b1", approved=True), session="s-root").ok
    assert batched_events(world, BURST_MS - 60_000) == []
    (event,) = batched_events(world, 60_000)
    assert isinstance(event, ColleagueBooked), "what was approved is a booking from then on"
