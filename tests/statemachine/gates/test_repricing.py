"""Tests of the rules of version 12 that bill each hour once: new prices, and the ledger's records."""

from datetime import date

import pytest

from deskraft.statemachine import budget, upkeep
from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.departures.model import SetLastDay
from deskraft.statemachine.accounts.groups.model import PutGroup
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    Adjustment,
    AdjustPasses,
    Lot,
    StartPlan,
)
from deskraft.statemachine.booking.repricing import reviews
from deskraft.statemachine.booking.series.model import CancelSeries
from deskraft.statemachine.imports.model import ImportBookings
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.inventory.model import DeleteSpace
from deskraft.statemachine.spaces.spaces.model import CreateSpace, Policy, SpaceRules
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import DAY_MS, FREE_CELL, new_space
from scripts.tools.small_limits import limited
from tests.statemachine.support.meetings import weekly_meeting
from tests.statemachine.support.spaces import DATE
from tests.statemachine.support.worlds import LIMITS, assert_valid_and_restorable, drain, send_ok, upgraded

ROOM_HOURS = AccountKey("ann", "", "room_hour")


def office(version):
    """Return an office that requires passes, and whose seat A2 is a room."""
    world = weekly_meeting(version)
    send_ok(world, CancelSeries("s1", "", ""))
    assert world.set_rules(SpaceRules("hq", policy=Policy(passes_required=True))).ok
    return world


def set_flat_rate(world, *, on):
    send_ok(world, SetLimits("ann", (OwnPolicy("hq", Policy()),) if on else (), (0, 0)), "root")


def book_under_a_flat_rate(world, meetings=1):
    set_flat_rate(world, on=True)
    for number in range(meetings):
        send_ok(world, world.booking(f"free{number}", "A2", FREE_CELL + 12 * number))
    world.now_ms += CELL_MS


def minutes_charged(world):
    """Let the meetings begin, and return the minutes that each user has been charged."""
    world.now_ms = (FREE_CELL + 36) * CELL_MS
    world.batch()
    drain(world)
    assert_valid_and_restorable(world)
    return {key.user_id: account.spent for key, account in world.state.passes.accounts.items()}


@pytest.mark.parametrize(("version", "charged"), [(11, {}), (12, {"ann": 60})])
def test_booking_after_the_end_of_a_flat_rate_is_charged_from_rules_version_12(version, charged):
    world = office(version)
    book_under_a_flat_rate(world)
    set_flat_rate(world, on=False)
    assert minutes_charged(world) == charged


def test_upgrade_finds_a_flat_rate_that_has_ended():
    world = office(11)
    book_under_a_flat_rate(world)
    set_flat_rate(world, on=False)
    assert minutes_charged(upgraded(world)) == {"ann": 60}


def test_upgrade_finds_a_flat_rate_that_has_begun():
    world = office(11)
    send_ok(world, AdjustPasses((Adjustment("grant", ROOM_HOURS, Lot(60)),)), "root")
    send_ok(world, world.booking("paid", "A2", FREE_CELL))
    set_flat_rate(world, on=True)
    assert minutes_charged(upgraded(world)) == {"ann": 0}


def test_review_that_exceeds_the_work_budget_continues_after_a_restart(monkeypatch):
    world = office(12)
    book_under_a_flat_rate(world, meetings=3)
    monkeypatch.setattr(reviews, "STEP", 1)
    monkeypatch.setattr(budget, "ENTRY_WORK", 30)
    set_flat_rate(world, on=False)
    assert "free0" not in world.state.price_marks.to_reprice
    world.state = restore(world.state.freeze().chunks())
    assert minutes_charged(world) == {"ann": 180}
    assert not world.state.reviews.by_number


@pytest.mark.parametrize("minutes", [0, 600], ids=["at once", "after approval"])
@pytest.mark.parametrize(("version", "is_paid"), [(11, False), (12, True)])
def test_imported_payment_follows_a_move_under_a_flat_rate_from_rules_version_12(version, is_paid, minutes):
    world = office(version)
    row = BookFor("ann", "", "", world.booking("paid", "A2", FREE_CELL))
    send_ok(world, ImportBookings((row,), paid=True), "root")
    set_flat_rate(world, on=True)
    rules = SpaceRules(
        "hq", policy=Policy(passes_required=True), room_policy=Policy(approval_minutes=minutes)
    )
    assert world.set_rules(rules).ok
    later = world.booking("paid", "A2", FREE_CELL + 24)
    send_ok(world, MoveBooking(world.state.bookings.by_id["paid"].revision, later))
    if minutes:
        assert world.state.bookings.by_id["paid"].status == "requested"
        send_ok(world, AnswerRequest("paid", True, ""), "root")
    assert ("paid" in world.state.passes.payments) == is_paid


def start_plan(world):
    """Give Ann a plan of one room hour a month, which renews tomorrow."""
    lot, renewal = Lot(60, DATE, world.now_ms + DAY_MS), date.fromordinal(DATE + 1).day
    send_ok(world, StartPlan(ROOM_HOURS, lot, renewal, 0, pays_for="own-month"), "root")


def hand_over(world):
    send_ok(world, TransferHoldings("ann", "bob", True, ("new1", "new2")), "root")


@pytest.mark.parametrize(("version", "charged"), [(11, 60), (12, 0)])
def test_meeting_that_returns_to_its_payer_is_priced_again_from_rules_version_12(version, charged):
    world = office(version)
    send_ok(world, AdjustPasses((Adjustment("grant", ROOM_HOURS, Lot(60)),)), "root")
    send_ok(world, world.booking("paid", "A2", FREE_CELL))
    hand_over(world)
    set_flat_rate(world, on=True)
    send_ok(world, TransferHoldings("bob", "ann", True, ("back1", "back2")), "root")
    assert minutes_charged(world) == {"ann": charged}


@pytest.mark.parametrize(("version", "payer"), [(11, "ann"), (12, "bob")])
def test_last_day_after_a_hand_over_passes_the_debt_to_the_receiver_from_rules_version_12(version, payer):
    world, start = office(version), FREE_CELL + 3 * CELLS_PER_DAY
    start_plan(world)
    send_ok(world, world.booking("ahead", "A2", start, grid=world.grid((start, 1))))
    hand_over(world)
    send_ok(world, SetLastDay("ann", DATE), "root")
    world.now_ms = start * CELL_MS
    drain(world)
    assert {paid.key.user_id for paid in world.state.passes.payments["new1"].paid} == {payer}


@pytest.mark.parametrize(("version", "charged"), [(11, {}), (12, {"bob": 60})])
def test_handed_over_meeting_is_priced_for_its_receiver_from_rules_version_12(version, charged):
    world = office(version)
    book_under_a_flat_rate(world)
    hand_over(world)
    assert minutes_charged(world) == charged


@pytest.mark.parametrize(("version", "named"), [(11, "bob"), (12, "ann")])
def test_refund_names_the_giver_who_paid_from_rules_version_12(version, named):
    world = office(version)
    send_ok(world, AdjustPasses((Adjustment("grant", ROOM_HOURS, Lot(60)),)), "root")
    send_ok(world, world.booking("paid", "A2", FREE_CELL))
    hand_over(world)
    assert world.cancel("new1", user="bob").ok
    *_, charge, refund = world.state.passes.ledger.values()
    assert (charge.user_id, refund.user_id) == ("ann", named)


@pytest.mark.parametrize(("version", "months_sold"), [(11, 1), (12, 0)])
def test_deleting_a_blocked_subscriber_sells_no_month_from_rules_version_12(version, months_sold):
    world = office(version)
    start_plan(world)
    send_ok(world, SetBlocked("ann", blocked=True), "root")
    world.now_ms += 2 * DAY_MS
    drain(world)
    assert world.do(OpenSession("s-again", "root", "hash-root", "", DAY_MS)).ok
    assert world.do(DeleteAccount("ann"), scope="root", session="s-again").ok
    assert sum(line.kind == "granted" for line in world.state.passes.ledger.values()) == 1 + months_sold


@pytest.mark.parametrize(("version", "lines"), [(11, 2), (12, 4)])
def test_group_has_a_larger_ledger_than_a_user_from_rules_version_12(version, lines):
    world = office(version)
    send_ok(world, PutGroup("team", "Team", new=True), "root")
    with limited({LIMITS + "MAX_LEDGER_LINES_PER_HOLDER": 2, LIMITS + "MAX_LEDGER_LINES_PER_GROUP": 4}):
        for holder in [("ann", ""), ("", "team")] * 6:
            send_ok(world, AdjustPasses((Adjustment("grant", AccountKey(*holder, "day"), Lot(1)),)), "root")
        assert_valid_and_restorable(world)
    assert [len(numbers) for numbers in world.state.passes.lines_of.values()] == [2, lines]


@pytest.mark.parametrize(("version", "rows"), [(11, 0), (12, 1)])
def test_time_zone_of_a_deleted_space_is_kept_from_rules_version_12(version, rows):
    world = office(version)
    send_ok(world, CreateSpace(new_space("west")), "root")
    world.now_ms += CELL_MS
    send_ok(world, DeleteSpace("west", world.state.spaces.by_id["west"].revision), "root")
    assert len(world.state.past.zones.rows) == rows
    assert_valid_and_restorable(world)


def test_archive_keeps_a_booking_until_it_is_priced(monkeypatch):
    world = office(12)
    book_under_a_flat_rate(world, meetings=3)
    set_flat_rate(world, on=False)
    monkeypatch.setattr(upkeep, "MAX_DUE_PER_ENTRY", 1)
    world.now_ms += 30 * DAY_MS  # The cluster was down, so the timers and the sweep are due together.
    world.batch()
    drain(world)
    assert world.state.passes.accounts[ROOM_HOURS].spent == 180
