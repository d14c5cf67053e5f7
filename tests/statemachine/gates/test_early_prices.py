"""Tests of the rules of version 13 that settle a new price early, and free holders and blocked members."""

import pytest

from deskraft.statemachine import budget
from deskraft.statemachine.accounts.departures.model import Leaving, SetLastDay
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.user_limits.model import OwnPolicy, SetLimits
from deskraft.statemachine.accounts.users.model import Listing, SetBlocked
from deskraft.statemachine.booking.assignments.model import ReleaseDays
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.repricing import reviews, rounds
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Outage, Policy, SpaceRules, ZoneRules
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import DAY_MS, FREE_CELL, SEATS
from tests.statemachine.support.spaces import DATE, UTC, FixedDeskOffice, put_seat
from tests.statemachine.support.worlds import assert_valid_and_restorable, drain, send_as, send_ok, upgraded

HOURS = AccountKey("ann", "", "desk_hour")
TOMORROW = FREE_CELL + CELLS_PER_DAY


def office(version):
    world = FixedDeskOffice()
    world.state.version = version
    assert world.set_rules(SpaceRules("hq", policy=Policy(passes_required=True, desks_by_hour=True))).ok
    return world


def sell(world, minutes):
    send_ok(world, AdjustPasses((Adjustment("grant", HOURS, Lot(minutes)),)), "root")


def book(world, count=1, seat_id="A2", first_cell=FREE_CELL):
    for number, start in enumerate(range(first_cell, first_cell + 12 * count, 12)):
        send_ok(world, world.booking(f"{seat_id}-{number}", seat_id, start, grid=world.grid((start, 1))))


def book_unpaid(world, count=1):
    send_ok(world, SetLimits("ann", (OwnPolicy("hq", Policy()),), (0, 0)), "root")
    book(world, count)
    send_ok(world, SetLimits("ann", (), (0, 0)), "root")


def spent(world):
    drain(world)
    assert_valid_and_restorable(world)
    account = world.state.passes.accounts.get(HOURS)
    return account.spent if account else 0


def restart(world):
    world.state = restore(world.state.freeze().chunks())


def undo_last_day(world):
    send_ok(world, SetLastDay("ann", DATE), "root")
    for now_ms in (TOMORROW - 12) * CELL_MS, (TOMORROW + CELLS_PER_DAY) * CELL_MS:
        world.now_ms = now_ms
        world.batch()
    assert world.do(OpenSession("s-again", "root", "hash-root", "", DAY_MS)).ok
    assert world.do(SetBlocked("ann", blocked=False), scope="root", session="s-again").ok


@pytest.mark.parametrize(("version", "minutes"), [(12, 0), (13, 60)])
def test_sale_pays_for_an_unpaid_booking_at_once_from_rules_version_13(version, minutes):
    world = office(version)
    book_unpaid(world)
    sell(world, 60)
    assert spent(world) == minutes


def test_upgrade_pays_for_unpaid_bookings():
    world = office(12)
    book_unpaid(world)
    sell(world, 60)
    assert spent(upgraded(world)) == 60


def test_round_that_exceeds_the_work_budget_continues_after_a_restart(monkeypatch):
    world = office(13)
    book_unpaid(world, 4)
    for module in budget, rounds:
        monkeypatch.setattr(module, "ENTRY_WORK", 30)
    sell(world, 180)
    world.batch()
    assert list(world.state.passes.payments) == ["A2-0"]
    restart(world)
    assert (spent(world), list(world.state.price_marks.to_reprice)) == (180, ["A2-3"])


@pytest.mark.parametrize(("version", "minutes"), [(12, 60), (13, 0)])
def test_holders_own_replacement_is_free_from_rules_version_13(version, minutes):
    world = office(version)
    sell(world, 60)
    assert world.assign() == "ok"
    assert world.seat(outages=(Outage(FREE_CELL, FREE_CELL + 12, ""),)).ok
    book(world)
    assert spent(world) == minutes


@pytest.mark.parametrize(("version", "minutes"), [(12, 60), (13, 0)])
def test_new_outage_refunds_the_holders_other_desk_from_rules_version_13(version, minutes):
    world = office(version)
    sell(world, 60)
    assert world.assign() == "ok"
    book(world)
    assert world.seat(outages=(Outage(FREE_CELL, FREE_CELL + 12, ""),)).ok
    assert spent(world) == minutes


@pytest.mark.parametrize(
    ("version", "booker", "minutes"), [(12, "ann", 120), (12, "root", 60), (13, "ann", 60), (13, "root", 60)]
)
def test_replacement_stays_free_after_a_flat_rate_from_rules_version_13(version, booker, minutes):
    world = office(version)
    assert world.assign() == "ok"
    assert world.seat(outages=(Outage(FREE_CELL, FREE_CELL + 12, ""),)).ok
    send_ok(world, SetLimits("ann", (OwnPolicy("hq", Policy()),), (0, 0)), "root")
    send_ok(world, BookFor("ann", "", "", world.booking("b1", "A2", FREE_CELL, 2)), booker)
    send_ok(world, SetLimits("ann", (), (0, 0)), "root")
    world.now_ms = FREE_CELL * CELL_MS
    assert spent(world) == minutes


@pytest.mark.parametrize(("version", "minutes"), [(12, 60), (13, 0)])
def test_move_to_the_holders_own_desk_is_refunded_from_rules_version_13(version, minutes):
    world = office(version)
    sell(world, 60)
    assert world.assign() == "ok"
    send_ok(world, ReleaseDays("hq", "f1", DATE, DATE))
    book(world)
    revision = world.state.bookings.by_id["A2-0"].revision
    send_ok(world, MoveBooking(revision, world.booking("A2-0", "A1", FREE_CELL)))
    assert spent(world) == minutes


@pytest.mark.parametrize(("version", "minutes"), [(12, 60), (13, 0)])
def test_paid_replacement_that_staff_move_is_refunded_from_rules_version_13(version, minutes):
    world = office(version)
    sell(world, 60)
    assert world.assign() == "ok"
    book(world)
    assert world.seat(outages=(Outage(FREE_CELL, FREE_CELL + 12, ""),)).ok
    revision = world.state.bookings.by_id["A2-0"].revision
    send_ok(world, MoveBooking(revision, world.booking("A2-0", "A3", FREE_CELL)), "root")
    assert spent(world) == minutes


@pytest.mark.parametrize(("version", "is_offered"), [(12, False), (13, True)])
def test_holder_without_passes_is_offered_their_own_desk_from_rules_version_13(version, is_offered):
    world = office(version)
    for seat_id in SEATS[1:]:
        put_seat(world, seat_id, zone="paid")
    assert world.set_rules(SpaceRules("hq", zones=(ZoneRules("paid", (), passes_required=True),))).ok
    assert world.assign(seat_id="A3") == "ok"
    send_ok(world, ReleaseDays("hq", "f1", DATE, DATE))
    send_ok(world, world.booking("taken", "A1", FREE_CELL), "bob")
    refusal = send_as(world, world.booking("wanted", "A1", FREE_CELL), user="ann")
    offered = {alternative.seat_id for alternative in refusal.alternatives}
    assert ("A2" in offered, "A3" in offered) == (False, is_offered)


@pytest.mark.parametrize(("version", "minutes"), [(12, 0), (13, 60)])
@pytest.mark.parametrize("by_list", [False, True])
def test_cleared_last_day_holds_no_payment_back_from_rules_version_13(version, minutes, by_list):
    world = office(version)
    assert world.do(NoteZoneData(world.state.spaces.by_id["hq"].timezone, UTC), scope="zones:").ok
    send_ok(world, SetLimits("ann", (OwnPolicy("hq", Policy()),), (0, 0)), "root")
    book(world, first_cell=TOMORROW)
    listing, leaving = Listing(last_day=DATE), Leaving(last_day=DATE)
    listed = ImportPeople((NewPerson("ann", "ann", "ann", listing=listing, leaving=leaving),))
    send_ok(world, listed if by_list else SetLastDay("ann", DATE), "root")
    send_ok(world, SetLimits("ann", (), (0, 0)), "root")
    sell(world, 60)
    assert spent(world) == (minutes if by_list else 0)
    send_ok(world, SetLastDay("ann", 0), "root")
    assert spent(world) == minutes


def test_holder_cannot_pile_up_reviews_of_a_fixed_desk(monkeypatch):
    world = office(13)
    sell(world, 600)
    assert world.assign() == "ok"
    book(world, 8)
    monkeypatch.setattr(reviews, "STEP", 1)
    monkeypatch.setattr(budget, "ENTRY_WORK", 20)
    for day in range(DATE + 1, DATE + 6):
        send_ok(world, ReleaseDays("hq", "f1", day, day))
        assert len(world.state.reviews.by_number) == 1
    restart(world)
    assert (spent(world), world.state.reviews.by_number) == (480, {})


@pytest.mark.parametrize(("version", "minutes"), [(12, 60), (13, 0)])
def test_unpaid_desk_of_a_blocked_member_is_not_charged_from_rules_version_13(version, minutes):
    world = office(version)
    book_unpaid(world)
    send_ok(world, SetBlocked("ann", blocked=True), "root")
    world.now_ms = FREE_CELL * CELL_MS
    assert spent(world) == minutes


@pytest.mark.parametrize(("version", "minutes"), [(12, 60), (13, 0)])
def test_undone_last_day_refunds_the_desks_of_its_block_from_rules_version_13(version, minutes):
    world = office(version)
    sell(world, 60)
    book(world, first_cell=TOMORROW)
    undo_last_day(world)
    assert spent(world) == minutes


def test_refunds_of_an_undone_last_day_continue_after_a_restart(monkeypatch):
    world = office(13)
    sell(world, 180)
    book(world, 3, first_cell=TOMORROW)
    undo_last_day(world)
    monkeypatch.setattr(budget, "ENTRY_WORK", 30)
    world.batch()
    assert world.state.passes.accounts[HOURS].spent == 120
    restart(world)
    assert spent(world) == 0
