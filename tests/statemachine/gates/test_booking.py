"""Tests of the booking and waitlist rules that differ between rules versions."""

import pytest

from deskraft.statemachine.accounts.groups.model import PutGroup
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.rooms.model import BookRoom, Invitations, Invitee
from deskraft.statemachine.booking.waitlist.model import LeaveWaitlist
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Policy, SeatDetails, ZoneRules
from scripts.tools.model.builders import FREE_CELL, HOUR
from scripts.tools.small_limits import limited
from tests.statemachine.support.bookings import join_waitlist, waitlist_entry
from tests.statemachine.support.spaces import NO_CONSENT, Premises, affected, premises_at
from tests.statemachine.support.worlds import LIMITS


def double_the_log(world: Premises) -> None:
    """Add empty entries, so that a replay that upgrades two thirds through the log applies all earlier entries at the older version."""
    for _ in range(world.state.index):
        world.batch()


@pytest.mark.parametrize(("version", "has_details"), [(1, False), (2, True)])
def test_rejected_multi_booking_item_reports_when_limit_lifts_from_rules_version_2(
    version: int, has_details: bool
) -> None:
    world = premises_at(version)
    assert world.revise(policy=Policy(live_bookings=1)).ok
    held = world.booked()
    basket = world.envelope(BookTogether((world.booking("b2", "A2", held.end_cell),)), session="s-ann")
    (outcome,) = world.batch(basket)
    (item,) = outcome.result.items
    assert (item.limit, item.until_ms) == (1, held.end_cell * CELL_MS if has_details else 0)

    # Version 1 cannot encode the details, so they would show only in the remembered outcome after an upgrade.
    double_the_log(world)
    assert world.do(RaiseVersion(version + 1)).ok
    assert world.batch(basket)[0].result == outcome.result


@pytest.mark.parametrize(("version", "code"), [(2, "reserved"), (3, "unknown-seat")])
def test_seat_in_a_hidden_zone_is_unknown_from_rules_version_3(version: int, code: str) -> None:
    world = premises_at(version)
    assert world.admin(PutGroup("board", "Board", True)).ok
    assert world.seat("A1", zone="attic").ok
    assert world.revise(zones=(ZoneRules("attic", ("board",), hidden=True),)).ok
    assert world.book(seat="A1").code == code


@pytest.mark.parametrize(("version", "audited"), [(2, []), (3, ["waitlist-left-for"])])
def test_removing_another_users_waitlist_entry_is_audited_from_rules_version_3(
    version: int, audited: list[str]
) -> None:
    world = premises_at(version)
    world.booked(user="bob")
    assert join_waitlist(world, "w1").ok
    assert world.admin(LeaveWaitlist("w1")).ok
    assert [record.what for record in world.state.audit] == audited


@pytest.mark.parametrize(("version", "status"), [(2, "waiting"), (3, "promoted")])
def test_waitlist_searches_any_number_of_seats_from_rules_version_3(version: int, status: str) -> None:
    with limited({LIMITS + "MAX_SEATS_EXAMINED": 2}):
        world = premises_at(version)
        world.booked("b1", "A1", user="bob")
        world.booked("b2", "A2", user="bob")
        assert waitlist_entry(join_waitlist(world, "w1", seat="")).status == status


@pytest.mark.parametrize(("version", "code"), [(2, "ok"), (3, "seat-taken")])
def test_waitlisted_user_gets_freed_seat_ahead_of_new_booking_from_rules_version_3(
    version: int, code: str
) -> None:
    with limited({LIMITS + "MAX_DUE_PER_ENTRY": 1}):
        world = premises_at(version)
        assert world.revise(policy=Policy(live_bookings=1)).ok
        later = FREE_CELL + 3 * HOUR
        for user, seat in ("ann", "A1"), ("bob", "A2"):
            world.booked(user, seat, user=user)
            assert (
                waitlist_entry(join_waitlist(world, f"w-{user}", seat, later, user=user)).status == "waiting"
            )

        # Both users' bookings end now, but the log entry fires only Ann's timer.
        world.now_ms = (FREE_CELL + HOUR) * CELL_MS
        assert world.book("late", "A2", later, user="root").code == code


@pytest.mark.parametrize(("version", "is_deferred"), [(2, False), (3, True)])
def test_space_change_rechecks_long_waitlist_in_later_entries_from_rules_version_3(
    version: int, is_deferred: bool
) -> None:
    with limited({LIMITS + "MAX_REFITTED_AT_ONCE": 1}):
        world = premises_at(version)
        world.booked(user="root")
        for user in ("ann", "bob"):
            assert join_waitlist(world, f"w-{user}", user=user).ok
        assert world.revise(name="Headquarters").ok
        assert ("hq" in world.state.waitlist.refits) == is_deferred
        double_the_log(world)


@pytest.mark.parametrize(("version", "code"), [(3, "ok"), (4, "too-many-bookings")])
def test_bookings_of_one_user_are_limited_from_rules_version_4(version: int, code: str) -> None:
    with limited({LIMITS + "MAX_BOOKINGS_PER_USER": 1}):
        world = premises_at(version)
        world.booked()
        assert world.book("b2", "A2").code == code
        double_the_log(world)


@pytest.mark.parametrize(("version", "code"), [(3, "too-late-to-cancel"), (4, "ok")])
def test_meeting_can_be_cancelled_late_if_room_capacity_was_cut_from_rules_version_4(
    version: int, code: str
) -> None:
    world = premises_at(version)
    assert world.seat("A1", kind="room", capacity=3).ok
    assert world.revise(room_policy=Policy(cancel_cutoff_minutes=180)).ok
    invitations = Invitations((Invitee("bob"), Invitee("root")))
    assert world.do(BookRoom(BookFor("", "", "", world.booking()), invitations), session="s-ann").ok
    token = affected(world.seat("A1", capacity=2)).token
    assert world.seat("A1", ChangeConsent(token, "keep", ""), capacity=2).ok
    assert world.cancel("b1").code == code


@pytest.mark.parametrize(("version", "seat"), [(3, "B1"), (4, "B2")])
def test_new_seat_that_needs_no_pass_is_offered_first_from_rules_version_4(version: int, seat: str) -> None:
    world = premises_at(version, seats=("A1",))
    assert world.revise(zones=(ZoneRules("paid", (), passes_required=True),)).ok
    assert world.admin(AdjustPasses((Adjustment("grant", AccountKey("ann", "", "day"), Lot(1)),))).ok
    world.booked(user="bob")
    assert waitlist_entry(join_waitlist(world, "w1", seat="")).status == "waiting"
    added = SeatDetails("hq", "B1", "B1", "paid"), SeatDetails("hq", "B2", "B2")
    assert world.admin(
        ChangeSeats("hq", world.state.spaces.by_id["hq"].revision, added, (), (), NO_CONSENT)
    ).ok
    assert world.state.bookings.by_id["b-w1"].seat_id == seat


@pytest.mark.parametrize(("version", "marked"), [(3, []), (4, ["b3"])])
def test_closure_checks_users_with_fewest_pending_moves_first_from_rules_version_4(
    version: int, marked: list[str]
) -> None:
    with limited({LIMITS + "MAX_PENDING_CHANGES_EXAMINED": 2}):
        world = premises_at(version)
        assert world.revise(policy=Policy(approval_minutes=60)).ok
        for booking_id, seat, user in ("b1", "A1", "ann"), ("b2", "A2", "ann"), ("b3", "A3", "bob"):
            world.booked(booking_id, seat, user=user)
            assert world.admin(AnswerRequest(booking_id, True)).ok
            revision = world.state.bookings.by_id[booking_id].revision
            move = MoveBooking(revision, world.booking(booking_id, seat, FREE_CELL + 2 * HOUR))
            assert world.do(move, session=f"s-{user}").ok
        assert world.revise(closing=((FREE_CELL, FREE_CELL + HOUR),)).ok
        assert [key for key, each in world.state.requests.open.items() if each.approved_closed] == marked
