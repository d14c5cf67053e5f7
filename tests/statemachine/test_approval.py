"""Tests of bookings that need staff approval: a request holds its seat until it is approved, declined or expired."""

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
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    GroupPolicy,
    Policy,
    PutSeat,
    SeatDetails,
    SpaceRules,
    ZoneRules,
)
from scripts.tools.model.builders import FREE_CELL, HOUR, NOW_CELL, NOW_MS, World
from tests.search_length import examples
from tests.statemachine.support.bookings import APPROVAL_MINUTES, decide_request, world_with_approval
from tests.statemachine.support.worlds import MINUTE_MS, advance_to, assert_valid, booking_status, event_types


def decline(world: World, booking_id: str = "b1") -> Outcome:
    return decide_request(world, booking_id, approved=False)


def steps(world: World, booking_id: str = "b1") -> list[tuple[str, str]]:
    found = world.state.history_of(world.state.bookings.by_id[booking_id])
    return [(each.kind, each.by_user_id) for each in found]


# --- Requesting and answering ---------------------------------------------------------------------------------------


def test_request_holds_seat_until_approved() -> None:
    world = world_with_approval()
    assert world.booked().status == "requested"
    assert event_types(world) == [BookingRequested]
    assert world.book("b2", user="root").code == "seat-taken"
    assert decline(world, "b2").code == "booking-not-found"
    assert_valid(world)
    assert decide_request(world).ok
    assert event_types(world) == [BookingApproved]
    assert booking_status(world) == "confirmed"
    assert steps(world) == [("requested", "ann"), ("confirmed", "bob")]
    record = list(world.state.audit)[-1]
    assert (record.actor, record.what, record.subject, record.detail) == (
        "bob", "request-approved", "ann", "b1",
    )  # fmt: skip
    assert_valid(world)


def test_declined_request_frees_seat_and_reports_reason() -> None:
    world = world_with_approval()
    assert world.book().ok
    assert world.do(AnswerRequest("b1", approved=False, reason="a workshop"), session="s-bob").ok
    (event,) = (event for _, event in world.applied.events)
    assert isinstance(event, BookingDeclined)
    assert (event.by_user_id, event.reason) == ("bob", "a workshop")
    assert steps(world) == [("requested", "ann"), ("declined", "bob")]
    assert world.book("b2").ok
    assert_valid(world)


def test_booking_request_can_be_approved_or_declined_only_once() -> None:
    """Repeating the same answer changes nothing, and a different answer is refused."""
    world = world_with_approval()
    assert world.book().ok
    assert decide_request(world).ok
    assert decide_request(world).ok
    assert event_types(world) == []
    assert decline(world).code == "not-requested"
    assert world.book("b2", "A2").ok
    assert decline(world, "b2").ok
    assert decline(world, "b2").ok
    assert event_types(world) == []
    assert decide_request(world, "b2").code == "not-requested"
    assert world.book("b3", "A3").ok
    assert world.cancel("b3").ok
    assert decide_request(world, "b3").code == decline(world, "b3").code == "not-requested"


def test_only_staff_of_space_or_admin_can_approve_or_decline_booking() -> None:
    """The requester, a deputy of the requester and the staff of another space are all refused."""
    world = world_with_approval()
    assert world.do(SetStaff("bob", ("loft",)), session="s-root").ok
    assert world.book().ok
    assert decide_request(world, by="ann").code == "forbidden"
    assert decide_request(world).code == "booking-not-found"
    assert world.do(SetDeputies(("bob",)), session="s-ann").ok
    assert decide_request(world).code == "forbidden"
    assert decide_request(world, by="root").ok


def test_booking_by_staff_needs_no_approval() -> None:
    """Bookings that staff makes for itself, other users or guests are confirmed at once. A deputy's booking needs approval."""
    world = world_with_approval()
    assert world.booked("b1", user="bob").status == "confirmed"
    for place, (user, guest) in enumerate((("ann", ""), ("", "Vera")), 2):
        want = world.booking(f"b{place}", f"A{place}")
        assert world.do(BookFor(user, guest, "", want), session="s-bob").ok
        assert booking_status(world, f"b{place}") == "confirmed"
    assert world.do(SetStaff("bob", ()), session="s-root").ok
    assert world.do(SetDeputies(("bob",)), session="s-ann").ok
    assert world.do(BookFor("ann", "", "", world.booking("b4", "A4")), session="s-bob").ok
    assert steps(world, "b4") == [("requested", "bob")]
    assert_valid(world)


def test_open_request_counts_against_booking_limits() -> None:
    world = world_with_approval(live_bookings=1)
    assert world.book().ok
    assert world.book("b2", "A2").code == "too-many-live"
    assert decline(world).ok
    assert world.book("b2", "A2").ok


def test_bookings_made_together_in_one_command_also_need_approval() -> None:
    world = world_with_approval()
    assert world.do(BookTogether((world.booking("b1"), world.booking("b2", "A2"))), session="s-ann").ok
    assert (booking_status(world, "b1"), booking_status(world, "b2")) == ("requested", "requested")
    assert_valid(world)


# --- Where approval is required -------------------------------------------------------------------------------------


def test_zone_and_personal_policy_can_require_approval() -> None:
    world = World()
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


def test_zone_rule_with_neither_groups_nor_approval_is_rejected_as_malformed() -> None:
    world = world_with_approval()
    assert world.set_rules(SpaceRules("hq", zones=(ZoneRules("rooms", ()),))).code == "malformed"


# --- Expiry, cancellation and check-in ------------------------------------------------------------------------------


@pytest.mark.parametrize("ahead", [HOUR, 2 * HOUR])
def test_unanswered_request_expires_by_log_time(ahead: int) -> None:
    """A request expires after the approval period, or at the start of the booking if that is earlier."""
    world = world_with_approval()
    assert world.book(start=NOW_CELL + ahead).ok
    later = world.booking("bw", "A1", NOW_CELL + 3 * HOUR)
    assert world.state.due_ms == NOW_MS + APPROVAL_MINUTES * MINUTE_MS
    advance_to(world, NOW_CELL, APPROVAL_MINUTES - 1)
    assert booking_status(world) == "requested"
    advance_to(world, NOW_CELL, APPROVAL_MINUTES)
    assert steps(world) == [("requested", "ann"), ("declined", "")]
    assert world.do(later, session="s-ann").ok
    assert_valid(world)


def test_declining_booking_request_gives_seat_to_waitlisted_user() -> None:
    """The promoted waiter's booking needs approval too."""
    world = world_with_approval()
    assert world.do(SetStaff("bob", ()), session="s-root").ok
    assert world.book(user="ann").ok
    assert world.do(JoinWaitlist("w1", world.booking("b2")), session="s-bob").ok
    assert world.do(AnswerRequest("b1", approved=False), session="s-root").ok
    assert event_types(world) == [BookingDeclined, BookingRequested, WaiterPromoted]
    assert (booking_status(world, "b1"), booking_status(world, "b2")) == ("declined", "requested")
    assert world.do(AnswerRequest("b2", approved=True), session="s-root").ok
    assert steps(world, "b2") == [("promoted", "bob"), ("confirmed", "root")]
    assert_valid(world)


def test_request_can_be_cancelled_after_cancellation_cutoff() -> None:
    """The cancellation cutoff applies only to confirmed bookings, because the space has not yet committed to a request."""
    world = world_with_approval(cancel_cutoff_minutes=24 * 60)
    assert world.book().ok
    assert world.cancel("b1").ok
    assert steps(world) == [("requested", "ann"), ("cancelled", "ann")]
    assert world.book("b2").ok
    assert decide_request(world, "b2").ok
    assert world.cancel("b2").code == "too-late-to-cancel"
    assert_valid(world)


def test_check_in_is_not_possible_before_approval() -> None:
    world = world_with_approval()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    advance_to(world, FREE_CELL, -10)
    assert world.book().ok
    assert world.do(CheckIn("b1"), session="s-ann").code == "booking-requested"
    assert world.state.check_ins.expected == {}
    assert world.do(WriteNote("b1", "by the window"), session="s-ann").ok
    assert booking_status(world) == "requested"
    assert decide_request(world).ok
    assert list(world.state.check_ins.expected) == ["b1"]
    assert world.do(CheckIn("b1"), session="s-ann").ok
    assert_valid(world)


def test_walk_in_request_is_checked_in_on_approval() -> None:
    """A request made at the seat can be answered until the booking ends."""
    world = world_with_approval()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    advance_to(world, FREE_CELL, 20)
    assert world.do(BookFor("", "", "", world.booking(), here=True), session="s-ann").ok
    assert event_types(world) == [BookingRequested]
    advance_to(world, FREE_CELL, 40)
    assert decide_request(world).ok
    assert event_types(world) == [BookingApproved, BookingCheckedIn]
    advance_to(world, FREE_CELL, 50)
    assert (booking_status(world), is_checked_in(world.state, world.state.bookings.by_id["b1"])) == (
        "confirmed",
        True,
    )
    assert_valid(world)


def test_erasing_account_drops_its_requests() -> None:
    world = world_with_approval()
    assert world.book().ok
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert world.state.requests.open == {}
    assert world.book("b2", user="bob").ok
    assert_valid(world)


# --- Moving bookings ------------------------------------------------------------------------------------------------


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


def test_move_to_another_time_needs_new_approval() -> None:
    """A move to another seat at the same time stays confirmed, and a move to a space without approval is confirmed at once."""
    world = world_with_approval()
    assert world.book().ok
    assert move(world, "A2") == "requested"
    assert decide_request(world).ok
    assert move(world, "A3") == "confirmed"
    assert move(world, "A3", FREE_CELL + HOUR) == "requested"
    assert list(world.state.requests.open) == ["b1"]
    assert move(world, "A3", space="loft") == "confirmed"
    assert world.state.requests.open == {}


@pytest.mark.parametrize("by_moving", [False, True])
def test_checked_in_booking_is_not_released_after_approved_extension(by_moving: bool) -> None:
    world = world_with_approval()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    assert world.book().ok and decide_request(world).ok
    advance_to(world, FREE_CELL, -10)
    assert world.do(CheckIn("b1"), session="s-ann").ok
    longer = MoveBooking(world.state.bookings.by_id["b1"].revision, world.booking(slots=2))
    assert world.do(longer, session="s-ann").ok and booking_status(world) == "requested"
    assert move(world, "A2", by="bob") if by_moving else decide_request(world).ok
    advance_to(world, FREE_CELL, 20)
    assert booking_status(world) == "confirmed"
    assert_valid(world)


def test_booking_awaiting_approval_is_approved_when_staff_moves_it() -> None:
    world = world_with_approval()
    assert world.do(SetCheckIn("hq", 10), session="s-root").ok
    assert world.book().ok
    assert move(world, "A2", by="bob") == "confirmed"
    assert list(world.state.check_ins.expected) == ["b1"]


# --- Random command sequences ---------------------------------------------------------------------------------------

_USERS = st.sampled_from(["ann", "ann", "bob", "root"])
_IDS = [f"b{number}" for number in range(6)]


@st.composite
def _acts(draw: st.DrawFn) -> tuple[str, Any]:
    """Draw an action kind and its arguments. `_command` builds the command later, from the current state."""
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


@pytest.mark.system
@settings(max_examples=examples(nightly=60), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.lists(_acts(), min_size=3, max_size=25))
def test_random_commands_never_bypass_approval_or_drop_request(acts: list[tuple[str, Any]]) -> None:
    """Only staff can confirm another user's request, and a request holds its seat until it is cancelled, declined or expired."""
    world = world_with_approval(live_bookings=3)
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
