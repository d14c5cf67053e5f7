"""Bookings that staff has to approve: a request holds its place until it is answered, or lapses."""

from __future__ import annotations

from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.accounts.choices.model import SetDeputies
from deskraft.statemachine.accounts.groups.model import PutGroup
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import EraseAccount, SetStaff
from deskraft.statemachine.booking.approval.model import (
    AnswerRequest,
    BookingApproved,
    BookingDeclined,
    BookingRequested,
)
from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, CancelBooking, SeatBooked
from deskraft.statemachine.booking.checkin.model import BookingCheckedIn, CheckIn, SetCheckIn
from deskraft.statemachine.booking.front_desk.model import BookFor, WriteNote
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, WaiterPromoted
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    GroupPolicy,
    Policy,
    PutSeat,
    SeatDetails,
    SpaceRules,
    ZoneRules,
)
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import FREE_CELL, HOUR, NOW_CELL, NOW_MS, World, new_space
from scripts.tools.model.checker import complaints
from scripts.tools.model.derived import differences

MINUTE_MS = 60_000
KEPT_MINUTES = 60


def a_space(**limits: int | bool) -> World:
    """Bob is staff of "hq", where bookings have to be approved within an hour, and not of "loft", where they have not."""
    world = World(spaces=(new_space("hq"), new_space("loft")))
    assert world.do(RaiseVersion(2)).ok
    assert world.do(SetStaff("bob", ("hq",)), session="s-root").ok
    policy = Policy(approval_minutes=KEPT_MINUTES, **limits)  # type: ignore[arg-type]
    assert world.set_rules(SpaceRules("hq", policy=policy)).ok
    return world


def decide_request(
    world: World, booking_id: str = "b1", *, approved: bool = True, by: str = "bob"
) -> Outcome:
    return world.do(AnswerRequest(booking_id, approved), session=f"s-{by}")


def decline(world: World, booking_id: str = "b1") -> Outcome:
    return decide_request(world, booking_id, approved=False)


def status(world: World, booking_id: str = "b1") -> str:
    return world.state.bookings.by_id[booking_id].status


def events(world: World) -> list[type]:
    return [type(event) for _, event in world.applied.events]


def steps(world: World, booking_id: str = "b1") -> list[tuple[str, str]]:
    found = world.state.history_of(world.state.bookings.by_id[booking_id])
    return [(each.kind, each.by_user_id) for each in found]


def at(world: World, cell: int, minutes: int = 0) -> None:
    """Time passes, and an empty entry comes."""
    world.now_ms = cell * CELL_MS + minutes * MINUTE_MS
    world.batch()


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []


# --- asking ---------------------------------------------------------------------------------------------------------


def test_a_request_holds_its_place_until_it_is_approved() -> None:
    world = a_space()
    assert world.booked().status == "requested"
    assert events(world) == [BookingRequested]
    assert world.book("b2", user="root").code == "seat-taken"
    assert decline(world, "b2").code == "booking-not-found"
    assert_valid(world)
    assert decide_request(world).ok
    assert events(world) == [BookingApproved]
    assert status(world) == "confirmed"
    assert steps(world) == [("requested", "ann"), ("confirmed", "bob")]
    record = list(world.state.audit)[-1]
    assert (record.actor, record.what, record.subject, record.detail) == (
        "bob", "request-approved", "ann", "b1",
    )  # fmt: skip
    assert_valid(world)


def test_what_was_declined_is_free_again_and_says_why() -> None:
    world = a_space()
    assert world.book().ok
    assert world.do(AnswerRequest("b1", approved=False, reason="a workshop"), session="s-bob").ok
    (event,) = (event for _, event in world.applied.events)
    assert isinstance(event, BookingDeclined)
    assert (event.by_user_id, event.reason) == ("bob", "a workshop")
    assert steps(world) == [("requested", "ann"), ("declined", "bob")]
    assert world.book("b2").ok
    assert_valid(world)


def test_a_request_is_answered_once() -> None:
    """The same answer again changes nothing; another one is told."""
    world = a_space()
    assert world.book().ok
    assert decide_request(world).ok
    assert decide_request(world).ok
    assert events(world) == []
    assert decline(world).code == "not-requested"
    assert world.book("b2", "A2").ok
    assert decline(world, "b2").ok
    assert decline(world, "b2").ok
    assert events(world) == []
    assert decide_request(world, "b2").code == "not-requested"
    assert world.book("b3", "A3").ok
    assert world.cancel("b3").ok
    assert decide_request(world, "b3").code == decline(world, "b3").code == "not-requested"


def test_nobody_else_can_answer() -> None:
    """Neither whoever asks, nor a stranger, nor a deputy, nor the staff of another space."""
    world = a_space()
    assert world.do(SetStaff("bob", ("loft",)), session="s-root").ok
    assert world.book().ok
    assert decide_request(world, by="ann").code == "forbidden"
    assert decide_request(world).code == "booking-not-found"
    assert world.do(SetDeputies(("bob",)), session="s-ann").ok
    assert decide_request(world).code == "forbidden"
    assert decide_request(world, by="root").ok


def test_staff_does_not_ask() -> None:
    """What staff books for itself, for others or for guests is approved by that; what a deputy books is not."""
    world = a_space()
    assert world.booked("b1", user="bob").status == "confirmed"
    for place, (user, guest) in enumerate((("ann", ""), ("", "Vera")), 2):
        want = world.booking(f"b{place}", f"A{place}")
        assert world.do(BookFor(user, guest, "", want), session="s-bob").ok
        assert status(world, f"b{place}") == "confirmed"
    assert world.do(SetStaff("bob", ()), session="s-root").ok
    assert world.do(SetDeputies(("bob",)), session="s-ann").ok
    assert world.do(BookFor("ann", "", "", world.booking("b4", "A4")), session="s-bob").ok
    assert steps(world, "b4") == [("requested", "bob")]
    assert_valid(world)


def test_it_counts_against_limits() -> None:
    world = a_space(live_bookings=1)
    assert world.book().ok
    assert world.book("b2", "A2").code == "too-many-live"
    assert decline(world).ok
    assert world.book("b2", "A2").ok


def test_several_at_once_are_requests_too() -> None:
    world = a_space()
    assert world.do(BookTogether((world.booking("b1"), world.booking("b2", "A2"))), session="s-ann").ok
    assert (status(world, "b1"), status(world, "b2")) == ("requested", "requested")
    assert_valid(world)


# --- where ----------------------------------------------------------------------------------------------------------


def test_a_zone_a_group_and_a_person_can_have_it_their_own_way() -> None:
    world = World()
    assert world.do(RaiseVersion(2)).ok
    consent = ChangeConsent("", "keep", "")
    revision = world.state.spaces.by_id["hq"].revision
    room = SeatDetails("hq", "A1", "A1", zone="rooms")
    assert world.do(PutSeat(revision, False, room, consent), session="s-root").ok
    assert world.do(PutGroup("founders", "Founders", new=True), session="s-root").ok
    of_initial_members = GroupPolicy("founders", Policy(approval_minutes=30))
    zone = ZoneRules("rooms", (), approval_minutes=45)
    assert world.set_rules(SpaceRules("hq", zones=(zone,), group_policies=(of_initial_members,))).ok
    assert world.booked("b1", "A1").status == "requested"
    assert world.state.requests.open["b1"].due_ms == NOW_MS + 45 * MINUTE_MS
    assert world.booked("b2", "A2").status == "confirmed"
    own = OwnPolicy("hq", Policy(approval_minutes=15))
    assert world.do(SetLimits("bob", (own,), (0, 0)), session="s-root").ok
    assert world.booked("b3", "A3", user="bob").status == "requested"
    assert world.state.requests.open["b3"].due_ms == NOW_MS + 15 * MINUTE_MS
    assert_valid(world)


def test_a_zone_needs_groups_or_approval() -> None:
    world = a_space()
    assert world.set_rules(SpaceRules("hq", zones=(ZoneRules("rooms", ()),))).code == "malformed"


def test_it_waits_for_the_version() -> None:
    """No older program reads such rules, so nobody can set them before."""
    assert needed(AnswerRequest("b1", approved=True), 1) == 2
    assert needed(SetLimits("ann", (OwnPolicy("hq", Policy(approval_minutes=60)),), (0, 0)), 1) == 2


# --- an end ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("ahead", [HOUR, 2 * HOUR])
def test_it_lapses_by_time_in_the_log(ahead: int) -> None:
    """After the time that staff has for an answer, at its start at the latest; and the line behind it gets the place."""
    world = a_space()
    assert world.book(start=NOW_CELL + ahead).ok
    later = world.booking("bw", "A1", NOW_CELL + 3 * HOUR)
    assert world.state.due_ms == NOW_MS + KEPT_MINUTES * MINUTE_MS
    at(world, NOW_CELL, KEPT_MINUTES - 1)
    assert status(world) == "requested"
    at(world, NOW_CELL, KEPT_MINUTES)
    assert steps(world) == [("requested", "ann"), ("declined", "")]
    assert world.do(later, session="s-ann").ok
    assert_valid(world)


def test_the_line_waits_behind_it() -> None:
    """Whoever is served from there makes a request."""
    world = a_space()
    assert world.do(SetStaff("bob", ()), session="s-root").ok
    assert world.book(user="ann").ok
    assert world.do(JoinWaitlist("w1", world.booking("b2")), session="s-bob").ok
    assert world.do(AnswerRequest("b1", approved=False), session="s-root").ok
    assert events(world) == [BookingDeclined, BookingRequested, WaiterPromoted]
    assert (status(world, "b1"), status(world, "b2")) == ("declined", "requested")
    assert world.do(AnswerRequest("b2", approved=True), session="s-root").ok
    assert steps(world, "b2") == [("promoted", "bob"), ("confirmed", "root")]
    assert_valid(world)


def test_it_can_be_given_up_at_any_time() -> None:
    """Until when one may cancel protects the space, which has promised nothing yet."""
    world = a_space(cancel_cutoff_minutes=24 * 60)
    assert world.book().ok
    assert world.cancel("b1").ok
    assert steps(world) == [("requested", "ann"), ("cancelled", "ann")]
    assert world.book("b2").ok
    assert decide_request(world, "b2").ok
    assert world.cancel("b2").code == "too-late-to-cancel"
    assert_valid(world)


def test_nobody_is_expected_before_it_is_approved() -> None:
    world = a_space()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    at(world, FREE_CELL, -10)
    assert world.book().ok
    assert world.do(CheckIn("b1"), session="s-ann").code == "booking-requested"
    assert world.state.check_ins.expected == {}
    assert world.do(WriteNote("b1", "by the window"), session="s-ann").ok
    assert status(world) == "requested"
    assert decide_request(world).ok
    assert list(world.state.check_ins.expected) == ["b1"]
    assert world.do(CheckIn("b1"), session="s-ann").ok
    assert_valid(world)


def test_who_asks_for_the_seat_that_they_sit_on_is_there_once_it_is_approved() -> None:
    """And has until its end for an answer."""
    world = a_space()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    at(world, FREE_CELL, 20)
    assert world.do(BookFor("", "", "", world.booking(), here=True), session="s-ann").ok
    assert events(world) == [BookingRequested]
    at(world, FREE_CELL, 40)
    assert decide_request(world).ok
    assert events(world) == [BookingApproved, BookingCheckedIn]
    at(world, FREE_CELL, 50)
    assert (status(world), is_checked_in(world.state, world.state.bookings.by_id["b1"])) == (
        "confirmed",
        True,
    )
    assert_valid(world)


def test_an_erased_account_asks_for_nothing() -> None:
    world = a_space()
    assert world.book().ok
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert world.state.requests.open == {}
    assert world.book("b2", user="bob").ok
    assert_valid(world)


# --- moving ---------------------------------------------------------------------------------------------------------


def move(
    world: World, seat: str = "A1", start: int = FREE_CELL, *, by: str = "ann", space: str = "hq"
) -> str:
    revision = world.state.bookings.by_id["b1"].revision
    outcome = world.do(
        MoveBooking(revision, world.booking("b1", seat, start, space=space)), session=f"s-{by}"
    )
    assert isinstance(outcome.result, Booking), outcome
    assert_valid(world)
    return outcome.result.status


def test_another_time_has_to_be_approved_anew() -> None:
    """Another seat at the same time has not; and where nobody has to approve, the booking is confirmed at once."""
    world = a_space()
    assert world.book().ok
    assert move(world, "A2") == "requested"
    assert decide_request(world).ok
    assert move(world, "A3") == "confirmed"
    assert move(world, "A3", FREE_CELL + HOUR) == "requested"
    assert list(world.state.requests.open) == ["b1"]
    assert move(world, "A3", space="loft") == "confirmed"
    assert world.state.requests.open == {}


@pytest.mark.parametrize("by_moving", [False, True])
def test_who_has_checked_in_and_asks_for_more_is_no_no_show(by_moving: bool) -> None:
    world = a_space()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    assert world.book().ok and decide_request(world).ok
    at(world, FREE_CELL, -10)
    assert world.do(CheckIn("b1"), session="s-ann").ok
    longer = MoveBooking(world.state.bookings.by_id["b1"].revision, world.booking(slots=2))
    assert world.do(longer, session="s-ann").ok and status(world) == "requested"
    assert move(world, "A2", by="bob") if by_moving else decide_request(world).ok
    at(world, FREE_CELL, 20)
    assert status(world) == "confirmed"
    assert_valid(world)


def test_what_staff_moves_is_approved() -> None:
    world = a_space()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    assert world.book().ok
    assert move(world, "A2", by="bob") == "confirmed"
    assert list(world.state.check_ins.expected) == ["b1"]


# --- whatever comes together ----------------------------------------------------------------------------------------

_USERS = st.sampled_from(["ann", "ann", "bob", "root"])
_IDS = [f"b{number}" for number in range(6)]


@st.composite
def _acts(draw: st.DrawFn) -> tuple[str, Any]:
    """A kind and what it needs: made into a command when the state is known."""
    kind = draw(
        st.sampled_from(["book", "book", "book", "answer", "answer", "cancel", "move", "join", "wait"])
    )
    place = draw(st.sampled_from(["A1", "A1", "A2"])), FREE_CELL + HOUR * draw(st.integers(0, 2))
    return kind, (draw(st.sampled_from(_IDS)), place, draw(st.booleans()), draw(_USERS))


def _command(world: World, number: int, kind: str, booking_id: str, place: Any, yes: bool) -> Command | None:
    if kind == "book":
        return world.booking(f"b{number}", *place)
    if kind == "join":
        return JoinWaitlist(f"w{number}", world.booking(f"b{number}", *place))
    if kind == "answer":
        return AnswerRequest(booking_id, yes)
    if kind == "cancel":
        return CancelBooking(booking_id)
    known = world.state.bookings.by_id.get(booking_id)
    return None if known is None else MoveBooking(known.revision, world.booking(booking_id, *place))


@settings(max_examples=60, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(_acts(), min_size=3, max_size=25))
def test_whatever_happens_a_held_place_is_not_lost(acts: list[tuple[str, Any]]) -> None:
    """Only staff makes a request of somebody else a booking, and it has one holder until whoever asked, staff or time ends it."""
    world = a_space(live_bookings=3)
    for number, (kind, (booking_id, place, yes, user)) in enumerate(acts):
        before = dict(world.state.bookings.by_id)
        if kind == "wait":
            world.now_ms += 20 * MINUTE_MS
        command = None if kind == "wait" else _command(world, number, kind, booking_id, place, yes)
        if command is None:
            world.batch()
        else:
            world.do(command, session=f"s-{user}")
        for each in before.values():
            after = world.state.bookings.by_id[each.id]
            if each.status == "requested" and after.status == "confirmed":
                assert (kind, user in ("bob", "root")) in (("answer", True), ("move", True))
            if each.status in LIVE and after.status not in LIVE:
                assert kind in ("wait", "cancel", "answer") or world.now_ms > NOW_MS
        assert_valid(world)
    assert not any(
        isinstance(event, SeatBooked) and event.booking.user_id == "ann" and not event.by_user_id
        for _, _, event in world.state.feed.after((0, 0), 1000)
    ), "nobody but staff books without asking"
