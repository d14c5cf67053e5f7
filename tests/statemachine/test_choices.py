"""Tests of user preferences, such as favourite seats and the deputies who may book, move and cancel for the user."""

import pytest

from deskraft.statemachine.accounts.choices.model import (
    AddDevice,
    ChoicesChanged,
    Device,
    MarkInboxRead,
    OwnChoices,
    RemoveDevice,
    SetDeputies,
    SetFavourites,
    SetListed,
    ShowTo,
)
from deskraft.statemachine.accounts.choices.rules import is_shown
from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup
from deskraft.statemachine.accounts.users.model import EraseAccount, SetBlocked
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.limits import MAX_DEVICES
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules, ZoneRules
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import FREE_CELL, HOUR, NOW_MS, World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.bookings import book_for
from tests.statemachine.support.spaces import put_in_zone


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []


def let(world: World, user: str = "ann", deputies: str = "bob") -> Outcome:
    return world.do(SetDeputies(tuple(deputies.split())), session=f"s-{user}")


def test_favourites_are_kept_in_their_order() -> None:
    world = World()
    seats = (("hq", "A2"), ("hq", "A1"))
    assert world.do(SetFavourites(seats), session="s-ann").ok
    assert [event for _, event in world.applied.events] == [ChoicesChanged("ann", NOW_MS)]
    assert world.do(SetFavourites(seats), session="s-ann").ok
    assert world.applied.events == [], "it is so already"
    assert let(world).ok
    assert world.state.accounts.choices["ann"] == OwnChoices("ann", seats, ("bob",))
    assert_valid(world)
    assert world.do(SetFavourites(()), session="s-ann").ok
    assert let(world, deputies="").ok
    assert not world.state.accounts.choices
    assert_valid(world)


def test_user_chooses_who_sees_their_bookings() -> None:
    """Each visibility change is audited, and erasing the account deletes the setting."""
    world = World()
    assert not is_shown(world.state, "ann", "bob")
    for shown_to, bob_sees in (("groups", False), ("everybody", True)):
        assert world.do(ShowTo(shown_to), session="s-ann").ok  # type: ignore[arg-type]  # The loop yields only valid literals.
        assert is_shown(world.state, "ann", "bob") == bob_sees
    assert world.do(ShowTo("everybody"), session="s-ann").ok
    assert world.applied.events == [], "it is so already"
    assert [(each.what, each.detail) for each in world.state.audit] == [
        ("visibility-changed", "groups"),
        ("visibility-changed", "everybody"),
    ]
    assert_valid(world)
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert not world.state.accounts.choices
    assert needed(ShowTo("groups"), 1) == 2


def test_push_devices_are_added_limited_and_removed() -> None:
    """A device over the limit evicts the oldest one, adding a device twice changes nothing, and erasing the account deletes all devices."""
    world = World()

    def device(number: int) -> Device:
        return Device(f"d{number}", f"https://push.example/{number}", "key", "auth", "en", "kid")

    def known() -> list[str]:
        return [each.id for each in world.state.accounts.choices["ann"].devices]

    for number in range(MAX_DEVICES + 1):
        assert world.do(AddDevice(device(number)), session="s-ann").ok
    assert known() == [f"d{number}" for number in range(1, MAX_DEVICES + 1)]
    assert world.do(AddDevice(device(MAX_DEVICES)), session="s-ann").ok
    assert world.applied.events == []
    assert world.do(RemoveDevice("d1"), session="s-ann").ok
    assert "d1" not in known()
    assert world.do(AddDevice(Device("", "", "", "", "en", "")), session="s-ann").code == "malformed"
    assert_valid(world)
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert not world.state.accounts.choices
    assert needed(AddDevice(device(1)), 1) == needed(RemoveDevice("d1"), 1) == 2


@pytest.mark.parametrize(
    ("command", "code"),
    [
        (SetFavourites((("hq", "A1"), ("hq", "A1"))), "malformed"),
        (SetFavourites(tuple(("hq", f"A{number}") for number in range(51))), "malformed"),
        (SetFavourites((("hq", "none"),)), "unknown-seat"),
        (SetFavourites((("hq", ""),)), "unknown-seat"),
        (SetFavourites((("none", "A1"),)), "unknown-space"),
        (SetDeputies(("ann",)), "malformed"),
        (SetDeputies(("bob", "bob")), "malformed"),
        (SetDeputies(("nobody",)), "user-not-found"),
    ],
    ids=str,
)
def test_invalid_favourites_and_deputies_are_refused(command: Command, code: str) -> None:
    world = World()
    assert world.do(command, session="s-ann").code == code
    assert not world.state.accounts.choices


def test_deputy_books_moves_checks_in_and_cancels() -> None:
    world = World()
    assert book_for(world).code == "forbidden"
    assert let(world).ok
    outcome = book_for(world)
    assert isinstance(outcome.result, Booking)
    assert outcome.result.user_id == "ann"
    assert [step.by_user_id for step in world.state.history_of(outcome.result)] == ["bob"]
    move = MoveBooking(outcome.result.revision, world.booking("b1", "A2"))
    assert world.do(move, session="s-bob").ok
    world.now_ms += 2 * 3_600_000 - 60_000
    assert world.do(CheckIn("b1"), session="s-bob").ok
    assert world.cancel("b1", user="bob").ok
    assert [each.what for each in world.state.audit] == [
        "deputies-changed", "booked-for", "booking-moved", "booking-checked-in", "booking-cancelled",
    ]  # fmt: skip
    assert_valid(world)


def test_deputy_rights_are_one_way_and_revocable() -> None:
    world = World()
    assert let(world).ok
    assert book_for(world).ok
    want = world.booking("b2", "A2")
    assert world.do(BookFor("bob", "", "", want), session="s-ann").code == "forbidden", (
        "not the other way round"
    )
    assert world.do(BookFor("", "Vera", "", want), session="s-bob").code == "forbidden", "no guests"
    assert let(world, deputies="").ok
    assert world.cancel("b1", user="bob").code == "booking-not-found"
    assert book_for(world, "b3", "A3").code == "forbidden"


def test_deputy_booking_uses_limits_and_zones_of_represented_user() -> None:
    world = World()
    assert let(world).ok
    assert world.do(PutGroup("founders", "Founders", new=True), session="s-root").ok
    assert put_in_zone(world, "A1", "attic").ok
    rules = SpaceRules("hq", policy=Policy(live_bookings=1), zones=(ZoneRules("attic", ("founders",)),))
    assert world.set_rules(rules).ok
    assert world.do(ChangeGroup("founders", ("bob",), ()), session="s-root").ok
    assert book_for(world).code == "reserved", "the deputy may sit there, but the owner may not"
    assert world.do(ChangeGroup("founders", ("ann",), ("bob",)), session="s-root").ok
    assert book_for(world).ok
    assert book_for(world, "b2", "A2", FREE_CELL + HOUR).code == "too-many-live"
    assert world.book("b3", "A3", user="bob").ok, "his own count for himself"


def test_deputy_cannot_book_slot_that_has_begun() -> None:
    world = World()
    assert let(world).ok
    begun = FREE_CELL - 2 * HOUR
    assert book_for(world, start=begun).code == "past"
    here = BookFor("ann", "", "", world.booking(start=begun), here=True)
    assert world.do(here, session="s-bob").code == "past", "nobody says for another that they are at the seat"


def test_deputy_cannot_book_for_blocked_user_and_erasure_ends_role() -> None:
    world = World()
    assert let(world).ok
    assert let(world, "bob", "ann").ok
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok
    assert book_for(world).code == "forbidden"
    assert world.do(EraseAccount("hash-bob"), session="s-bob").ok
    assert not world.state.accounts.choices
    assert not world.state.accounts.represents
    assert_valid(world)


def test_user_can_opt_out_of_directory_and_back_in() -> None:
    world = World()
    assert world.do(SetListed(listed=False), session="s-ann").ok
    assert world.state.accounts.choices["ann"].unlisted
    assert world.do(SetListed(listed=True), session="s-ann").ok
    assert "ann" not in world.state.accounts.choices
    assert_valid(world)


def test_inbox_read_marker_never_decreases_or_passes_log_index() -> None:
    world = World()
    last_index = world.state.index
    for index in (last_index + 100, 1):
        assert world.do(MarkInboxRead(index), session="s-ann").ok
        assert world.state.accounts.choices["ann"].inbox_read_index == last_index
    assert_valid(world)
