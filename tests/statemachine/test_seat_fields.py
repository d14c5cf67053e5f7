"""Tests of a space's custom seat fields: seat values, waitlist conditions on them, and the effect of changing the fields."""

from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.front_desk.model import BookFor, WriteNote
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, WaiterPromoted, WaitlistEntry
from deskraft.statemachine.limits import MAX_NOTE_CHARS, MAX_SEAT_FIELDS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.spaces.spaces.seat_fields import Condition, FieldValue, SeatField, meets
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences
from tests.search_length import examples
from tests.statemachine.support.spaces import FIELDS, SCREEN, STANDING, Premises


def described(*fields: SeatField) -> Premises:
    """Create a world whose space has the given custom fields, or `FIELDS` by default."""
    world = Premises()
    assert world.revise(seat_fields=fields or FIELDS).ok
    return world


def has(**values: bool | int | str) -> tuple[FieldValue, ...]:
    return tuple(FieldValue(name, values[name]) for name in sorted(values))


def wait_for(
    world: Premises, name: str, *conditions: Condition, user: str = "ann", seat: str = ""
) -> Outcome:
    want = BookSeat(f"b-{name}", "hq", seat, FREE_CELL, 1, world.grid())
    return world.do(JoinWaitlist(name, want, (), conditions), session=f"s-{user}")


def values(world: Premises, seat: str = "A1") -> tuple[FieldValue, ...]:
    details = world.state.spaces.details_of("hq", seat)
    return () if details is None else details.values


def assert_valid(world: Premises) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []


def test_seat_values_are_validated_against_field_definitions() -> None:
    world = described()
    everything = has(standing=True, screen=27, side="north")
    assert world.seat(values=everything).ok
    assert values(world) == everything
    for wrong in (
        has(none=True),
        has(standing=1),
        has(standing=False),
        has(screen="27"),
        has(screen=True),
        has(screen=10**7),
        has(side="west"),
        has(screen=27) * 2,
        has(standing=True) + has(screen=27),
    ):
        assert world.seat(values=wrong).code == "malformed", wrong
    assert values(world) == everything
    assert_valid(world)


def test_changing_fields_drops_seat_values_that_become_invalid() -> None:
    world = described()
    assert world.seat(values=has(standing=True, screen=27, side="north")).ok
    assert world.seat("A2", values=has(side="south")).ok
    assert world.revise(seat_fields=(SCREEN, SeatField("side", "Side", "choice", options=("south",)))).ok
    assert (values(world), values(world, "A2")) == (has(screen=27), has(side="south"))
    assert world.revise(name="Another").ok
    assert values(world) == has(screen=27), "what is not touched stays"
    assert_valid(world)


@pytest.mark.parametrize(
    "fields",
    [
        (STANDING, STANDING),
        (SeatField("", "x", "flag"),),
        (SeatField("x", "", "flag"),),
        (SeatField("x", "x", "flag", unit="cm"),),
        (SeatField("x", "x", "flag", options=("a",)),),
        (SeatField("x", "x", "choice"),),
        (SeatField("x", "x", "choice", options=("a", "a")),),
        tuple(SeatField(f"f{number}", "x", "flag") for number in range(MAX_SEAT_FIELDS + 1)),
    ],
)
def test_invalid_field_definitions_are_malformed(fields: tuple[SeatField, ...]) -> None:
    assert described().revise(seat_fields=fields).code == "malformed"


def test_choice_option_may_be_one_letter_but_not_empty() -> None:
    world = described(SeatField("size", "Size", "choice", options=("S", "L")))
    assert world.seat(values=has(size="L")).ok
    assert world.revise(seat_fields=(SeatField("size", "Size", "choice", options=("",)),)).code == "malformed"


def test_waitlist_entry_with_custom_field_filter_gets_matching_seat() -> None:
    world = described()
    for seat, inches in (("A1", 24), ("A2", 27)):
        assert world.seat(seat, values=has(screen=inches)).ok
    large = Condition("screen", "at-least", 27)
    world.booked("b2", "A2", user="bob")
    assert wait_for(world, "w1", large).ok
    assert world.state.waitlist.by_id["w1"].status == "waiting", "all other seats are free"
    assert wait_for(world, "w2", large).result == world.state.waitlist.by_id["w1"], "the same wish"
    assert world.seat("A3", values=has(screen=32)).ok
    assert world.state.bookings.by_id["b-w1"].seat_id == "A3"
    assert_valid(world)


@pytest.mark.parametrize(
    "conditions",
    [
        (Condition("none", "is", True),),
        (Condition("standing", "at-least", True),),
        (Condition("side", "at-most", "north"),),
        (Condition("screen", "is", "27"),),
        (Condition("standing", "is", True), Condition("screen", "is", 27)),
        (Condition("standing", "is", True), Condition("standing", "is", True)),
    ],
)
def test_invalid_waitlist_conditions_are_malformed(conditions: tuple[Condition, ...]) -> None:
    assert wait_for(described(), "w1", *conditions).code == "malformed"


def test_waitlist_condition_with_specific_seat_is_malformed() -> None:
    assert wait_for(described(), "w1", Condition("standing", "is", True), seat="A1").code == "malformed"


# --- Random command sequences -----------------------------------------------------------------------------------

_seats = st.sampled_from(["A1", "A2"])
_users = st.sampled_from(["ann", "bob"])
_sizes = st.integers(1, 3)
_steps = st.one_of(
    st.tuples(st.just("equip"), _seats, st.none() | _sizes),
    st.tuples(st.just("describe"), st.booleans()),
    st.tuples(st.just("book"), _seats, _users),
    st.tuples(st.just("cancel"), st.integers(0, 3)),
    st.tuples(st.just("want"), _users, st.sampled_from(["is", "at-least", "at-most"]), _sizes),
)


class Reading:
    """A reference model of each seat's screen size and of the waiters that match it, independent of the real rules."""

    def __init__(self) -> None:
        self.world = described(SCREEN)
        self.sizes: dict[str, int] = {}
        self.known = True
        self.made = 0

    def fits(self, waiter: WaitlistEntry, seat: str) -> bool:
        (wanted,) = waiter.conditions
        size = self.sizes.get(seat)
        if size is None or not self.known:
            return False
        assert isinstance(wanted.value, int)
        fits = {"is": size == wanted.value, "at-least": size >= wanted.value, "at-most": size <= wanted.value}
        return fits[wanted.relation]

    def equip(self, seat: str, size: int | None) -> None:
        if self.known:
            if size is None:
                self.sizes.pop(seat, None)
            else:
                self.sizes[seat] = size
            assert self.world.seat(seat, values=() if size is None else has(screen=size)).ok

    def describe(self, known: bool) -> None:
        self.known = known
        if not known:
            self.sizes.clear()
        assert self.world.revise(seat_fields=(SCREEN,) if known else ()).ok

    def book(self, seat: str, user: str) -> None:
        self.made += 1
        self.world.book(f"b{self.made}", seat, user=user)

    def cancel(self, number: int) -> None:
        live = [each for each in self.world.state.bookings.by_id.values() if each.status == "confirmed"]
        if live:
            assert self.world.cancel(live[number % len(live)].id, user="root").ok

    def want(self, user: str, relation: Any, size: int) -> None:
        self.made += 1
        outcome = wait_for(self.world, f"w{self.made}", Condition("screen", relation, size), user=user)
        assert outcome.code in (("ok", "unknown-seat", "booked-already") if self.known else ("malformed",))

    def check(self) -> None:
        """Assert that promoted waiters got a matching seat, and that no waiter is still waiting while a matching seat is free."""
        for _, event in self.world.applied.events:
            if isinstance(event, WaiterPromoted):
                assert self.fits(event.waiter, event.booking.seat_id)
        state = self.world.state
        taken = {each.seat_id for each in state.bookings.by_id.values() if each.status == "confirmed"}
        for waiter in state.waitlist.by_id.values():
            if waiter.status == "waiting":
                assert not [seat for seat in self.sizes if seat not in taken and self.fits(waiter, seat)]


@pytest.mark.system
@settings(max_examples=examples(nightly=100), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(_steps, max_size=25), st.integers(0, 25))
def test_random_field_changes_and_waitlisted_users_match_model(
    steps: list[tuple[Any, ...]], restored_at: int
) -> None:
    reading = Reading()
    for number, (name, *arguments) in enumerate(steps):
        if number == restored_at:
            reading.world.state = restore(reading.world.state.freeze().chunks())
        getattr(reading, name)(*arguments)
        reading.check()
        assert_valid(reading.world)


def test_seat_without_custom_field_value_matches_no_filter_on_that_field() -> None:
    """This ensures that removing a value never makes a seat match a waiter."""
    for relation in ("is", "at-least", "at-most"):
        assert not meets((), (Condition("screen", relation, 0),))
        assert meets(has(screen=0), (Condition("screen", relation, 0),))


# --- The subject of a booking -----------------------------------------------------------------------------------


def test_only_booking_owner_can_set_booking_title() -> None:
    world = described()
    own = BookFor("", "", "by the window", world.booking(), False, "Interview")
    assert world.do(own, session="s-ann").ok
    details = world.state.bookings.details["b1"]
    assert (details.note, details.subject) == ("by the window", "Interview")
    for_another = BookFor("ann", "", "", world.booking("b2", "A2"), False, "Interview")
    assert world.do(for_another, session="s-root").code == "forbidden"
    assert "b2" not in world.state.bookings.by_id
    assert world.do(WriteNote("b1", None, "Spying"), session="s-root").code == "forbidden"
    assert world.do(WriteNote("b1", "at noon"), session="s-root").ok
    assert world.state.bookings.details["b1"].subject == "Interview", "it stays when staff writes"
    assert world.do(WriteNote("b1", None, "x" * (MAX_NOTE_CHARS + 1)), session="s-ann").code == "malformed"
    assert world.do(WriteNote("b1", None, "Talk"), session="s-ann").ok
    details = world.state.bookings.details["b1"]
    assert (details.note, details.subject) == ("at noon", "Talk")
    assert_valid(world)
