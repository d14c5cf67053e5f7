"""Tests of the rules for charging passes that differ between rules versions."""

from datetime import date
from itertools import permutations

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup, RemoveGroup
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import SetBlocked
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.assignments.model import AssignSeat
from deskraft.statemachine.booking.bookings.model import BookSeat, CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFor, FreeSeat
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    Adjustment,
    AdjustPasses,
    Lot,
    StartPlan,
    StopPlan,
)
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.imports.model import ImportBookings
from deskraft.statemachine.limits import MAX_SWITCHES
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    OnAffected,
    Outage,
    Policy,
    Shortage,
    ZoneRules,
)
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR
from scripts.tools.small_limits import limited
from tests.statemachine.support.spaces import DESK, NO_CONSENT, UTC, Premises, affected, premises_at
from tests.statemachine.support.worlds import LIMITS

ANN = AccountKey("ann", "", "day")
TODAY = EPOCH_DAY + FREE_CELL // CELLS_PER_DAY
PLENTY = Lot(9)


def selling(version: int, lot: Lot = PLENTY) -> Premises:
    world = premises_at(version)
    assert world.revise(policy=Policy(passes_required=True)).ok
    assert world.admin(AdjustPasses((Adjustment("grant", ANN, lot),))).ok
    return world


def break_desk(world: Premises, then: OnAffected = "keep") -> None:
    outages = (Outage(FREE_CELL, FREE_CELL + 3 * HOUR, ""),)
    token = affected(world.seat(outages=outages)).token
    assert world.seat("A1", ChangeConsent(token, then, ""), outages=outages).ok


def spent(world: Premises) -> int:
    return world.state.passes.accounts[ANN].spent


@pytest.mark.parametrize(("version", "days"), [(4, 1), (5, 0)])
def test_repair_keeps_refund_for_past_outage_from_rules_version_5(version: int, days: int) -> None:
    world = selling(version)
    world.booked(slots=4)
    break_desk(world)
    world.now_ms = (FREE_CELL + 3 * HOUR) * CELL_MS
    assert world.seat(outages=()).ok
    world.now_ms += HOUR * CELL_MS
    world.batch()
    assert spent(world) == days


@pytest.mark.parametrize(("version", "days"), [(4, 1), (5, 0)])
def test_move_keeps_refund_for_past_outage_from_rules_version_5(version: int, days: int) -> None:
    world = selling(version)
    booking = world.booked(slots=4)
    break_desk(world)
    world.now_ms = (FREE_CELL + 3 * HOUR) * CELL_MS
    assert world.admin(MoveBooking(booking.revision, world.booking(booking.id, "A2", slots=4))).ok
    assert spent(world) == days


@pytest.mark.parametrize("approved", [True, False])
@pytest.mark.parametrize(("version", "days"), [(5, 1), (6, 0)])
def test_lost_time_is_refunded_while_a_free_extension_waits_from_rules_version_6(
    version: int, days: int, approved: bool
) -> None:
    world = selling(version)
    booking = world.booked()
    world.now_ms = FREE_CELL * CELL_MS
    for slots, policy in (2, Policy()), (4, Policy(approval_minutes=1440)):
        assert world.revise(policy=policy).ok
        booking = world.do(
            MoveBooking(booking.revision, world.booking(booking.id, slots=slots)), session="s-ann"
        ).result
    assert booking.status == "requested"
    break_desk(world)
    world.now_ms += HOUR * CELL_MS
    world.batch()
    assert world.admin(AnswerRequest(booking.id, approved)).ok
    assert spent(world) == days


@pytest.mark.parametrize(("version", "days"), [(11, 1), (12, 0)])
def test_desk_for_holder_of_broken_fixed_desk_is_free_from_rules_version_12(version: int, days: int) -> None:
    world = selling(version)
    assert world.do(NoteZoneData(world.state.spaces.by_id["hq"].timezone, UTC), scope="zones:").ok
    assert world.admin(AssignSeat(DESK, world.state.spaces.by_id["hq"].revision, UTC, NO_CONSENT)).ok
    assert world.seat(outages=(Outage(FREE_CELL, FREE_CELL + 3 * HOUR, ""),)).ok
    want = world.booking("spare", "A2")
    booking = world.admin(BookFor("ann", "", "", want)).result
    assert spent(world) == days
    assert world.admin(MoveBooking(booking.revision, replace(want, slots=4))).ok
    assert spent(world) == 1


@pytest.mark.parametrize(("version", "days"), [(4, 1), (5, 0)])
def test_replacement_for_free_desk_is_free_from_rules_version_5(version: int, days: int) -> None:
    world = selling(version)
    assert world.seat("A2", zone="loft").ok
    assert world.revise(policy=Policy(), zones=(ZoneRules("loft", (), passes_required=True),)).ok
    booking = world.booked()
    break_desk(world)
    assert world.admin(MoveBooking(booking.revision, world.booking(booking.id, "A2"))).ok
    assert spent(world) == days


@pytest.mark.parametrize(("version", "days_left"), [(4, 2), (5, 30)])
def test_pass_refunded_for_lost_time_has_30_days_left_from_rules_version_5(
    version: int, days_left: int
) -> None:
    world = selling(version, Lot(1, 0, (FREE_CELL + 3 * CELLS_PER_DAY) * CELL_MS, TODAY + 2))
    world.booked()
    break_desk(world, "cancel")
    assert [lot.valid_until - TODAY for lot in world.state.passes.accounts[ANN].lots] == [days_left]


@pytest.mark.parametrize(("version", "days"), [(4, 1), (5, 0)])
def test_booking_imported_as_paid_moves_free_of_charge_from_rules_version_5(version: int, days: int) -> None:
    world, tomorrow = selling(version), FREE_CELL + CELLS_PER_DAY
    assert world.admin(ImportBookings((BookFor("ann", "", "", world.booking()),), paid=True)).ok
    want = world.booking("b1", "A1", tomorrow, grid=world.grid((tomorrow, 1)))
    assert world.do(MoveBooking(world.state.bookings.by_id["b1"].revision, want), session="s-ann").ok
    assert spent(world) == days


@pytest.mark.parametrize(("version", "days"), [(4, 2), (5, 1)])
def test_charge_dates_follow_stored_offsets_from_rules_version_5(version: int, days: int) -> None:
    world, midnight = selling(version), (FREE_CELL // CELLS_PER_DAY + 1) * CELLS_PER_DAY - HOUR
    zone = world.state.spaces.by_id["hq"].timezone
    assert world.do(NoteZoneData(zone, ((0, HOUR),)), scope="zones:").ok
    assert world.revise(slot_minutes=24 * 60).ok
    world.booked(start=midnight, grid=replace(world.grid((midnight, 1)), slot_cells=CELLS_PER_DAY))
    assert spent(world) == days


@pytest.mark.parametrize(("version", "amounts"), [(4, [-1, -1, -1]), (5, [9, -3, -1])])
def test_full_ledger_keeps_its_totals_from_rules_version_5(version: int, amounts: list[int]) -> None:
    with limited({LIMITS + "MAX_LEDGER_LINES_PER_HOLDER": 3}):
        world = selling(version)
        for day in range(4):
            start = FREE_CELL + day * CELLS_PER_DAY
            world.booked(f"b{day}", "A1", start, grid=world.grid((start, 1)))
        assert [line.amount for line in world.state.passes.ledger.values()] == amounts


@pytest.mark.parametrize(
    ("version", "days_later", "amounts"),
    [(10, 99, [14, -1, -1, -1]), (11, 99, [9, 5, -2, -1]), (11, 101, [14, -1, -1, -1])],
)
def test_full_ledger_keeps_recent_sales_from_rules_version_11(
    version: int, days_later: int, amounts: list[int]
) -> None:
    with limited({LIMITS + "MAX_LEDGER_LINES_PER_HOLDER": 4}):
        world = selling(version)
        grant = Adjustment("grant", AccountKey("ann", "", "day"), Lot(5))
        assert world.do(AdjustPasses((grant,)), session="s-root").ok
        world.now_ms += days_later * DAY_MS
        world.batch()
        assert world.do(OpenSession("s-ann", "ann", "hash-ann", "", DAY_MS), scope="login:ann").ok
        for day in range(200, 203):
            start = FREE_CELL + day * CELLS_PER_DAY
            world.booked(f"b{day}", "A1", start, grid=world.grid((start, 1)))
        assert [line.amount for line in world.state.passes.ledger.values()] == amounts


@pytest.mark.parametrize("spared", [0, 32])
def test_ledger_that_is_full_of_recent_sales_keeps_its_total(spared: int) -> None:
    with limited({LIMITS + "MAX_LEDGER_LINES_PER_HOLDER": 2, LIMITS + "LEDGER_SALES_SPARED": spared}):
        world = selling(11)
        for amount in 5, 3:
            grant = Adjustment("grant", AccountKey("ann", "", "day"), Lot(amount))
            assert world.do(AdjustPasses((grant,)), session="s-root").ok
        assert [line.amount for line in world.state.passes.ledger.values()] == [14, 3]


@pytest.mark.parametrize(("version", "unit"), [(7, ""), (8, "day")])
def test_refusal_names_the_lacking_unit_from_rules_version_8(version: int, unit: str) -> None:
    outcome = selling(version).book(user="bob")
    assert (outcome.code, outcome.result.unit) == ("no-pass", unit)


@pytest.mark.parametrize(("version", "day"), [(7, 0), (8, TODAY + 60)])
def test_old_charge_keeps_a_retained_date_from_rules_version_8(version: int, day: int) -> None:
    world = selling(version)
    assert world.revise(keep_history_months=1).ok
    start = FREE_CELL + 60 * CELLS_PER_DAY
    world.booked(start=start, grid=world.grid((start, 1)))
    for days_later in (10, 15):
        world.now_ms = (start + days_later * CELLS_PER_DAY) * CELL_MS
        world.batch()
    _, charge = world.state.passes.ledger.values()
    assert (charge.booking_id, charge.day) == ("", day)


@pytest.mark.parametrize(("version", "shortage"), [(8, None), (9, Shortage("beyond-validity", TODAY - 1))])
def test_refusal_names_its_reason_from_rules_version_9(version: int, shortage: Shortage | None) -> None:
    outcome = selling(version, Lot(1, 0, 1 << 50, TODAY - 1)).book()
    assert (outcome.code, outcome.result.shortage) == ("no-pass", shortage)


def on_day(world: Premises, booking_id: str, days: int) -> BookSeat:
    start = FREE_CELL + days * CELLS_PER_DAY
    return world.booking(booking_id, "A1", start, grid=world.grid((start, 1)))


def paid_from_two_lots(version: int) -> Premises:
    """Book "first" with an hour that is valid for five days, and "second" with an hour that never expires."""
    world = premises_at(version)
    assert world.revise(policy=Policy(passes_required=True, desks_by_hour=True)).ok
    for lot in Lot(60, 0, 1 << 50, TODAY + 5), Lot(60):
        assert world.admin(AdjustPasses((Adjustment("grant", ANN._replace(unit="desk_hour"), lot),))).ok
    for days, booking_id in enumerate(("first", "second"), 1):
        assert world.do(on_day(world, booking_id, days), session="s-ann").ok
    return world


def valid_until(world: Premises, booking_id: str) -> int:
    (paid,) = world.state.passes.payments[booking_id].paid
    return paid.lot.valid_until


def move(world: Premises, booking_id: str, days: int) -> None:
    revision = world.state.bookings.by_id[booking_id].revision
    assert world.do(MoveBooking(revision, on_day(world, booking_id, days)), session="s-ann").ok


@pytest.mark.parametrize(("version", "last_day"), [(8, 0), (9, TODAY + 5)])
def test_undo_restores_which_pass_paid_from_rules_version_9(version: int, last_day: int) -> None:
    world = paid_from_two_lots(version)
    for command in CancelBooking("first"), RestoreBooking(on_day(world, "first", 1)):
        assert world.do(command, scope="ann", session="s-ann").ok
    assert valid_until(world, "first") == last_day


@pytest.mark.parametrize(("version", "last_day"), [(8, TODAY + 5), (9, 0)])
def test_pending_move_keeps_a_pass_for_both_dates_from_rules_version_9(version: int, last_day: int) -> None:
    world = paid_from_two_lots(version)
    assert world.revise(policy=Policy(passes_required=True, desks_by_hour=True, approval_minutes=60)).ok
    move(world, "second", 9)
    assert world.do(CancelBooking("first"), scope="ann", session="s-ann").ok
    assert valid_until(world, "second") == last_day


@pytest.mark.parametrize(("version", "last_day"), [(8, 0), (9, TODAY + 20)])
def test_moved_booking_changes_to_its_own_month_from_rules_version_9(version: int, last_day: int) -> None:
    world = paid_from_two_lots(version)
    plan = StartPlan(ANN._replace(unit="desk_hour"), Lot(60, TODAY + 20, 1 << 50), 1, 0)
    assert world.admin(replace(plan, pays_for="own-month") if version > 8 else plan).ok
    move(world, "second", 9)
    assert valid_until(world, "second") == last_day


@pytest.mark.parametrize(("version", "cause"), [(8, ""), (9, "import")])
def test_imported_balance_is_marked_from_rules_version_9(version: int, cause: str) -> None:
    world = selling(version)
    assert world.admin(AdjustPasses((Adjustment("set", ANN, Lot(12)),))).ok
    assert [line.cause for line in world.state.passes.ledger.values()] == ["", cause]


@pytest.mark.parametrize(("version", "parts"), [(8, MAX_SWITCHES + 9), (9, MAX_SWITCHES)])
def test_refund_makes_a_limited_number_of_switches_from_rules_version_9(version: int, parts: int) -> None:
    world = premises_at(version)
    assert world.revise(policy=Policy(passes_required=True, desks_by_hour=True)).ok
    minutes = [Lot(1, TODAY + number, (1 << 50) + number) for number in range(MAX_SWITCHES + 8)]
    for lot in *minutes, Lot(120):
        assert world.admin(AdjustPasses((Adjustment("grant", ANN._replace(unit="desk_hour"), lot),))).ok
    for command in on_day(world, "first", 1), on_day(world, "second", 2), CancelBooking("first"):
        assert world.do(command, scope="ann", session="s-ann").ok
    assert len(world.state.passes.payments["second"].paid) == parts


@pytest.mark.parametrize("last_slots", [1, 2])
@pytest.mark.parametrize("cancelled", list(permutations(range(3), 2)))
def test_undos_in_the_order_of_their_cancellations_restore_which_pack_paid(
    cancelled: tuple[int, int], last_slots: int
) -> None:
    world = premises_at(9)
    assert world.revise(policy=Policy(passes_required=True, desks_by_hour=True)).ok
    for lot in Lot(60, 0, 1 << 50, TODAY + 5), Lot(60, 0, 1 << 51, TODAY + 6), Lot(120):
        assert world.admin(AdjustPasses((Adjustment("grant", ANN._replace(unit="desk_hour"), lot),))).ok
    wants = [on_day(world, "first", 1), on_day(world, "second", 2), world.booking("third", slots=last_slots)]
    cancellations = [CancelBooking(wants[number].booking_id) for number in cancelled]
    undos = [RestoreBooking(wants[number]) for number in cancelled]
    for command in *wants, *cancellations, *undos:
        world.now_ms += 1
        assert world.do(command, scope="ann", session="s-ann").ok
    assert (valid_until(world, "first"), valid_until(world, "second")) == (TODAY + 5, TODAY + 6)


@pytest.mark.parametrize("version", [8, 9])
def test_resumed_plan_begins_in_the_current_calendar_month_from_rules_version_9(version: int) -> None:
    world = selling(version)
    assert world.admin(StartPlan(ANN, Lot(3, TODAY, world.now_ms + DAY_MS), 20, 0)).ok
    assert world.admin(SetBlocked("ann", blocked=True)).ok
    first_day = date.fromordinal(TODAY + 70).replace(day=1).toordinal()
    world.now_ms = (first_day + 3 - EPOCH_DAY) * DAY_MS
    world.batch()
    assert world.do(OpenSession("s-root", "root", "hash-root", "", DAY_MS), scope="login:root").ok
    assert world.admin(SetBlocked("ann", blocked=False)).ok
    world.batch()
    *_, line = world.state.passes.ledger.values()
    assert (line.kind, line.day) == ("granted", first_day if version > 8 else 0)


@pytest.mark.parametrize(("version", "owed", "name"), [(9, 1, ""), (10, 0, "Team")])
def test_deleted_group_keeps_its_name_and_its_advances_from_rules_version_10(
    version: int, owed: int, name: str
) -> None:
    world = premises_at(version)
    assert world.revise(policy=Policy(passes_required=True)).ok
    team = AccountKey("", "team", "day")
    for command in (
        PutGroup("team", "Team", new=True),
        ChangeGroup("team", ("ann",), ()),
        StartPlan(team, Lot(1, TODAY, world.now_ms + DAY_MS), 20, 0, pays_for="own-month"),
        AdjustPasses((Adjustment("correct", team, Lot(-1), "They have left"),)),
        BookFor("ann", "", "", on_day(world, "later", 2)),
        RemoveGroup("team"),
        CancelBooking("later"),
    ):
        assert world.admin(command).ok
    lines = world.state.passes.ledger.values()
    assert sum(line.amount for line in lines if line.kind == "advanced") == owed
    assert {line.group_name for line in lines} == {name}


@pytest.mark.parametrize(("version", "owed"), [(9, 60), (10, 0)])
def test_shortened_booking_keeps_the_pack_of_a_deleted_group_from_rules_version_10(
    version: int, owed: int
) -> None:
    world = premises_at(version)
    assert world.revise(policy=Policy(passes_required=True, desks_by_hour=True)).ok
    hours = ANN._replace(unit="desk_hour")
    start = FREE_CELL + 2 * CELLS_PER_DAY
    for command in (
        PutGroup("team", "Team", new=True),
        ChangeGroup("team", ("ann",), ()),
        AdjustPasses((Adjustment("grant", AccountKey("", "team", "desk_hour"), Lot(60)),)),
        StartPlan(hours, Lot(60, TODAY, world.now_ms + DAY_MS), 20, 0, pays_for="own-month"),
        BookFor("ann", "", "", world.booking("later", "A1", start, 2, grid=world.grid((start, 2)))),
        StopPlan(hours),
        RemoveGroup("team"),
    ):
        assert world.admin(command).ok
    move(world, "later", 2)
    assert sum(advance.amount for advance in world.state.passes.accounts[hours].advances) == owed


@pytest.mark.parametrize(
    ("version", "left_cell"), [(9, 0), (10, FREE_CELL + HOUR), (11, FREE_CELL + HOUR), (12, FREE_CELL + 2)]
)
def test_freed_seat_records_the_end_of_the_visit_by_its_rules_version(version: int, left_cell: int) -> None:
    world = premises_at(version)
    assert world.do(world.booking("b1", slots=3), scope="ann", session="s-ann").ok
    world.now_ms = (FREE_CELL + 2) * CELL_MS
    assert world.admin(FreeSeat("b1")).ok
    assert world.state.bookings.steps_by_booking["b1"][-1].left_cell == left_cell


def test_start_date_and_named_correction_need_rules_version_10() -> None:
    plan = StartPlan(ANN, Lot(3, TODAY, DAY_MS), 20, 0, "", "own-month")
    correction = AdjustPasses((Adjustment("correct", ANN, Lot(-1), "A mistake", applies_to="pack"),))
    commands = plan, replace(plan, starts_on=TODAY + 1), correction
    assert [needed(command, 9) for command in commands] == [9, 10, 10]


@pytest.mark.parametrize(("version", "balance"), [(9, 0), (10, 60)])
def test_undo_refunds_what_a_pending_move_no_longer_needs_from_rules_version_10(
    version: int, balance: int
) -> None:
    world = paid_from_two_lots(version)
    hours = ANN._replace(unit="desk_hour")
    assert world.admin(AdjustPasses((Adjustment("grant", hours, Lot(60)),))).ok
    assert world.revise(policy=Policy(passes_required=True, desks_by_hour=True, approval_minutes=60)).ok
    assert world.do(CancelBooking("first"), scope="ann", session="s-ann").ok
    move(world, "second", 9)
    assert world.do(RestoreBooking(on_day(world, "first", 1)), scope="ann", session="s-ann").ok
    assert world.state.passes.accounts[hours].balance == balance


@pytest.mark.parametrize(("version", "owed"), [(11, 0), (12, 60)])
def test_refund_leaves_a_finished_months_debt_from_rules_version_12(version: int, owed: int) -> None:
    """Today is 15 January, and the plan's next month lasts from 20 January until 19 February."""
    world, hours = premises_at(version), ANN._replace(unit="desk_hour")
    assert world.revise(policy=Policy(passes_required=True, desks_by_hour=True)).ok
    plan = StartPlan(hours, Lot(120, TODAY + 4, world.now_ms + 5 * DAY_MS), 20, 0, pays_for="own-month")
    for command in (
        plan,
        BookFor("ann", "", "", on_day(world, "paid", 7)),
        BookFor("ann", "", "", on_day(world, "owed", 14)),
        replace(plan, lot=replace(plan.lot, amount=60)),
    ):
        assert world.admin(command).ok
    world.now_ms += 6 * DAY_MS
    move(world, "paid", 25)
    world.now_ms += 12 * DAY_MS
    assert world.do(CancelBooking("paid"), scope="ann", session="s-ann").ok
    account = world.state.passes.accounts[hours]
    assert (sum(advance.amount for advance in account.advances), account.balance) == (owed, owed)
