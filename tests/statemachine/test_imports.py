"""Tests of imports: atomicity, importing the same rows twice, and invalid rows."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from deskraft.statemachine.accounts.groups.model import GroupsChanged, PutGroup
from deskraft.statemachine.accounts.registration.model import UserRegistered
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import GUEST, NO_PASSWORD, SetBlocked
from deskraft.statemachine.booking.bookings.model import SeatBooked
from deskraft.statemachine.imports.model import (
    ImportBookings,
    Imported,
    ImportPeople,
    ImportSeats,
    NewPerson,
    SeatsOfSpace,
)
from deskraft.statemachine.limits import MAX_IMPORTED
from deskraft.statemachine.spaces.spaces.model import SeatDetails, SeatRevised
from scripts.tools.model.builders import FREE_CELL, HOUR, MONTH_MS, NOW_CELL
from tests.search_length import examples
from tests.statemachine.support.bookings import import_item, import_result, world_for_imports
from tests.statemachine.support.passes import world_with_passes
from tests.statemachine.support.worlds import assert_valid_and_restorable, send_as


def test_imported_users_get_accounts_without_password() -> None:
    world = world_for_imports()
    assert send_as(world, PutGroup("founders", "Founders", new=True)).ok
    people = ImportPeople(
        (
            NewPerson("p1", "Eve", "eve", ("founders",)),
            NewPerson("p2", "Ann", "ann"),
            NewPerson("p3", "eve", "eve"),
        )
    )
    outcome = send_as(world, people)
    assert import_result(outcome) == Imported(1, 0, 2), "Ann was there, and Eve stands there twice"
    kinds = [type(event) for _, event in world.applied.events]
    assert kinds == [UserRegistered, GroupsChanged]
    eve = world.state.accounts.users["p1"]
    assert (eve.password_hash, eve.role) == (NO_PASSWORD, "user")
    assert "p1" in world.state.accounts.members["founders"]
    assert world.do(OpenSession("s", "p1", "", "", MONTH_MS), scope="login:eve").code == "credentials-changed"
    last = list(world.state.audit)[-1]
    assert (last.actor, last.what, last.detail) == ("root", "people-imported", "1 added, 0 changed")
    assert_valid_and_restorable(world)


def test_user_import_is_atomic() -> None:
    world = world_for_imports()
    people = (NewPerson("p1", "Eve", "eve"), NewPerson("p2", "Max", "max", ("none",)))
    before = len(world.state.accounts.users)
    refused = send_as(world, ImportPeople(people))
    assert (refused.code, import_result(refused).refused) == ("import-refused", ((1, "unknown-group"),))
    assert (len(world.state.accounts.users), world.applied.events) == (before, [])
    assert_valid_and_restorable(world)


def test_seat_import_adds_and_updates_seats() -> None:
    world = world_for_imports()
    revision = world.state.spaces.by_id["hq"].revision
    seats = (
        SeatDetails("hq", "A1", "By the window", "attic", ("quiet", "window")),
        SeatDetails("hq", "N1", "Nook"),
        SeatDetails("hq", "A2", "A2"),
    )
    command = ImportSeats((SeatsOfSpace("hq", revision, seats),))
    assert import_result(send_as(world, command)) == Imported(1, 1, 1)
    space = world.state.spaces.by_id["hq"]
    assert [seat.label for seat in space.seats] == ["By the window", "A2", "A3", "A4", "A5", "A6", "Nook"]
    assert [type(event) for _, event in world.applied.events] == [SeatRevised, SeatRevised]
    assert world.booked("b1", "N1").seat_id == "N1"
    assert send_as(world, command).code == "rules-changed", "it was worked out from an older look"
    again = ImportSeats((SeatsOfSpace("hq", space.revision, seats),))
    assert import_result(send_as(world, again)) == Imported(0, 0, 3)
    assert world.state.spaces.by_id["hq"].revision == space.revision
    assert_valid_and_restorable(world)


def test_seat_import_cannot_retire_booked_seat() -> None:
    world = world_for_imports()
    world.booked("b1", "A1")
    revision = world.state.spaces.by_id["hq"].revision
    gone = SeatDetails("hq", "A1", "A1", retired=True)
    assert send_as(world, ImportSeats((SeatsOfSpace("hq", revision, (gone,)),))).code == "malformed"
    assert world.state.bookings.by_id["b1"].status == "confirmed"


def test_import_that_would_corrupt_tables_is_malformed() -> None:
    """No node sends these rows. One would leave a seat both listed and retired; the other would add a user to a group twice, for good."""
    world = world_for_imports()
    gone = SeatDetails("hq", "A1", "A1", retired=True)
    seats = SeatsOfSpace("hq", world.state.spaces.by_id["hq"].revision, (gone,))
    assert send_as(world, ImportSeats((seats,))).code == "malformed"
    assert send_as(world, PutGroup("g", "G", new=True)).ok
    assert send_as(world, ImportPeople((NewPerson("p1", "Eve", "eve", ("g", "g")),))).code == "malformed"
    assert_valid_and_restorable(world)


def test_booking_import_handles_users_guests_and_duplicates() -> None:
    world = world_for_imports()
    items = (
        import_item(world, "ann", 1, note="by the window"),
        import_item(world, "guest Vera", 2, "A2"),
        import_item(world, "root", 3, "A3"),
    )
    assert import_result(send_as(world, ImportBookings(items))) == Imported(3, 0, 0)
    events = [event for _, event in world.applied.events if isinstance(event, SeatBooked)]
    assert [(event.booking.user_id, event.by_user_id) for event in events] == [
        ("ann", "root"),
        (GUEST, "root"),
        ("root", ""),
    ]
    assert world.state.bookings.details["i1"].note == "by the window"
    assert world.state.bookings.details["i2"].guest == "guest Vera"
    again = tuple(
        import_item(world, who, number, seat)
        for who, number, seat in (("ann", 4, "A1"), ("guest Vera", 5, "A2"))
    )
    assert import_result(send_as(world, ImportBookings(again))) == Imported(0, 0, 2)
    assert [each.what for each in world.state.audit][-1:] == ["bookings-imported"]
    assert_valid_and_restorable(world)


def test_booking_import_is_atomic() -> None:
    """The refused rows: seat already booked, seat taken by an earlier row, past time, unknown user and blocked user."""
    world = world_for_imports()
    world.booked("b1", "A1", user="bob")
    assert send_as(world, SetBlocked("bob", blocked=True)).ok
    items = (
        import_item(world, "ann", 1, "A1"),
        import_item(world, "ann", 2, "A2"),
        import_item(world, "guest Vera", 3, "A2"),
        import_item(world, "ann", 4, "A3", NOW_CELL - HOUR),
        import_item(world, "nobody", 5, "A4"),
        import_item(world, "bob", 6, "A5"),
    )
    refused = send_as(world, ImportBookings(items))
    assert import_result(refused).refused == (
        (0, "seat-taken"), (2, "seat-taken"), (3, "past"), (4, "user-not-found"), (5, "person-blocked"),
    )  # fmt: skip
    assert set(world.state.bookings.by_id) == {"b1"}
    assert world.book("b2", "A2").ok
    assert_valid_and_restorable(world)


def test_import_requires_admin_and_has_row_limit() -> None:
    world = world_for_imports()
    revision = world.state.spaces.by_id["hq"].revision
    for command in (
        ImportPeople((NewPerson("p1", "Eve", "eve"),)),
        ImportSeats((SeatsOfSpace("hq", revision, ()),)),
        ImportBookings((import_item(world, "ann", 1),)),
    ):
        assert send_as(world, command, user="ann").code == "forbidden"
    many = tuple(
        NewPerson(f"p{number}", f"eve{number}", f"eve{number}") for number in range(MAX_IMPORTED + 1)
    )
    assert send_as(world, ImportPeople(many)).code == "malformed"
    assert import_result(send_as(world, ImportPeople(many[:-1]))).added == MAX_IMPORTED


@pytest.mark.system
@settings(max_examples=examples(nightly=60), deadline=None)
@given(
    st.lists(
        st.tuples(
            st.sampled_from(["ann", "bob", "guest V"]), st.sampled_from(["A1", "A2"]), st.integers(0, 5)
        ),
        max_size=8,
    )
)
def test_import_never_double_books_seat(rows: list[tuple[str, str, int]]) -> None:
    """Either every row is booked or none is."""
    world = world_for_imports()
    items = tuple(
        import_item(world, who, number, seat, FREE_CELL + hour * HOUR)
        for number, (who, seat, hour) in enumerate(rows)
    )
    outcome = send_as(world, ImportBookings(items))
    places = {(seat, hour) for _, seat, hour in rows}
    assert outcome.ok == (len(places) == len(rows))
    assert len(world.state.bookings.by_id) == (len(rows) if outcome.ok else 0)
    assert_valid_and_restorable(world)


def test_only_bookings_that_are_named_as_paid_need_no_pass() -> None:
    world = world_with_passes()
    items = (import_item(world, "ann", 1), import_item(world, "bob", 2, "A2"))
    paid_ids = tuple(item.want.booking_id for item in items)
    refusal = send_as(world, ImportBookings(items, paid_ids=paid_ids[:1]))
    assert refusal.result.refused == ((1, "no-pass"),)
    assert send_as(world, ImportBookings(items, paid_ids=paid_ids * 2)).code == "malformed"
    assert send_as(world, ImportBookings(items, paid_ids=paid_ids)).ok
