"""Tests that only newer time zone data is adopted, and that coming times then move back to their local times."""

import pytest

from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.questions import Answer
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.limits import ENTRY_WORK
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import TIMER_HANDLERS
from deskraft.statemachine.spaces.spaces.model import Outage, Policy, SpaceRules, ZoneRules
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from scripts.tools.model.builders import HOUR, NOW_CELL
from scripts.tools.small_limits import limited
from tests.statemachine.support.offices import TEN, LargeOffice, StaffedOffice
from tests.statemachine.support.passes import Market
from tests.statemachine.support.time_zones import (
    at,
    book_series,
    events_of,
    local_hour,
    local_hours,
    offer,
    offsets,
    records,
    told,
)
from tests.statemachine.support.worlds import LIMITS, assert_valid, drain, send_ok

BOTH_WAYS = pytest.mark.parametrize("hours", [1, -1])


@pytest.fixture
def office():
    office = StaffedOffice(grace=15)
    assert offer(office, 0, "2027a") == "ok"
    return office


def update(office, hours, release="2027b"):
    assert offer(office, hours, release) == "ok"
    drain(office)
    assert not office.state.zone_shifts.by_zone
    assert_valid(office)


def full_office(seats=3, days=4):
    """Return an office whose seats are booked hour by hour from 08:00 to 18:00."""
    office = LargeOffice(seats)
    offer(office, 0, "2027a")
    for seat in range(seats):
        for day in range(1, days + 1):
            for hour in range(2, 12):
                office.ok(office.want(f"{seat}-{day}-{hour}", f"A{seat}", day, hour), "ann")
    return office


@pytest.mark.parametrize(
    ("stored", "offered", "is_adopted"),
    [
        ("2027a", "2027b", True),
        ("2026z", "2026za", True),
        ("", "2020a", True),
        ("2027a", "2027a", False),
        ("2027a", "2026g", False),
        ("2027a", "", False),
    ],
)
def test_only_data_of_a_newer_release_is_adopted(stored, offered, is_adopted):
    office = StaffedOffice()
    offer(office, 0, stored)
    assert offer(office, 1, offered) == "ok"
    assert records(office)[-1].offsets == offsets(int(is_adopted))


def test_release_that_would_sort_after_every_real_one_is_refused(office):
    assert offer(office, 1, "unknown") == "malformed"


def test_newer_release_with_the_same_offsets_shuts_out_the_releases_between(office):
    revision = office.state.spaces.by_id["hq"].revision
    offer(office, 0, "2027c")
    offer(office, 1, "2027b")
    assert [(record.release, record.offsets) for record in records(office)] == [("2027c", offsets(0))]
    assert office.state.spaces.by_id["hq"].revision == revision


def test_time_that_was_resolved_with_the_old_data_is_refused(office):
    want = office.booking(start=at(10))
    update(office, 1)
    assert office.do(want, session="s-ann").code == "rules-changed"


@BOTH_WAYS
def test_adjacent_bookings_all_move_within_the_work_budget(hours):
    office = full_office()
    before = local_hours(office)
    offer(office, hours, "2027b")
    work = drain(office)
    assert (local_hours(office), told(office)) == (before, [])
    assert len(work) > 2 and max(work) < 1.1 * ENTRY_WORK
    assert_valid(office)


@BOTH_WAYS
def test_payment_moves_with_its_booking(office, hours):
    assert office.set_rules(SpaceRules("hq", policy=Policy(passes_required=True, desks_by_hour=True))).ok
    send_ok(office, AdjustPasses((Adjustment("grant", AccountKey("ann", "", "desk_hour"), Lot(60)),)), "root")
    booking_id = office.booked(start=at(10)).id
    update(office, hours)
    booking, (due,) = office.state.bookings.by_id[booking_id], office.state.passes.payments[booking_id].dues
    assert booking.start_cell != at(10)
    assert (due.start_cell, due.end_cell) == (booking.start_cell, booking.end_cell)


def test_each_further_change_keeps_the_local_times(office):
    office.booked(start=at(10))
    book_series(office, "s", "A2", 10)
    office.wait("w", office.booking("wanted", "A1", at(10)), "bob")
    for release, hours in (("2027b", 1), ("2027c", -2), ("2027d", 0), ("2027e", 1)):
        update(office, hours, release)
        pattern, waiter = office.state.series.calendars["s"].pattern, office.state.waitlist.by_id["w"]
        others = [local_hour(office, place.start_cell) for place in (pattern, waiter.want)]
        assert {*local_hours(office).values(), *others} == {10}


def test_booking_in_the_same_entry_as_the_new_data_moves_too(office):
    zone = office.state.spaces.by_id["hq"].timezone
    booking = office.envelope(office.booking(start=at(10)), session="s-ann")
    office.batch(booking, office.envelope(NoteZoneData(zone, offsets(1), "2027b")))
    office.booked("b2", "A2", at(9))
    drain(office)
    assert local_hours(office) == {"b1": 10, "b2": 10}


def test_running_cancelled_and_unaffected_bookings_stay(office):
    office.booked("today", "A1", TEN, 3)
    office.booked("cancelled", "A2", at(10))
    office.cancel("cancelled")
    before = dict(office.state.bookings.by_id)
    update(office, 1)
    assert office.state.bookings.by_id == before

    office.now_ms = (TEN + 1) * CELL_MS
    zone = office.state.spaces.by_id["hq"].timezone
    assert office.do(NoteZoneData(zone, ((0, 0), (NOW_CELL, HOUR)), "2027c")).ok
    drain(office)
    assert office.state.bookings.by_id == before


@BOTH_WAYS
def test_check_in_deadline_and_outage_move_with_the_booking(office, hours):
    office.put_seat("A1", outages=(Outage(at(8), at(10), "Repair"), Outage(at(11), at(12), "Paint")))
    office.booked(start=at(10))
    update(office, hours)
    assert local_hours(office) == {"b1": 10}
    assert office.state.check_ins.expected["b1"].due_ms == at(10 - hours) * CELL_MS + 15 * 60_000
    outages = office.state.spaces.details_of("hq", "A1").outages
    assert [local_hour(office, outage.start_cell) for outage in outages] == [8, 11]


@BOTH_WAYS
@pytest.mark.parametrize("seats", [("A1", "A2"), ("A2", "A1")])
def test_pending_change_moves_with_its_approved_place_and_needs_no_new_approval(office, hours, seats):
    approved, requested = seats
    for name, hour in (("before", 9), ("b1", 10), ("after", 11)):
        office.booked(name, approved, at(hour))
    office.put_seat(requested, zone="quiet")
    assert office.set_rules(SpaceRules("hq", zones=(ZoneRules("quiet", (), approval_minutes=10_000),))).ok
    assert office.move(at(14), 1, requested).result.status == "requested"
    update(office, hours)
    assert local_hours(office) == {"before": 9, "b1": 14, "after": 11}
    assert [office.get(name).status for name in ("before", "b1")] == ["confirmed", "requested"]
    send_ok(office, AnswerRequest("b1", False), "bob")
    assert local_hours(office)["b1"] == 10
    update(office, 2 * hours, "2027c")
    assert (local_hours(office), told(office)) == ({"before": 9, "b1": 10, "after": 11}, [])


def test_hours_that_a_booking_moves_to_cannot_be_booked_before_it_arrives():
    office = full_office(seats=6)
    offer(office, 1, "2027b")
    assert offer(office, 2, "2027c") == "busy"

    def code(command):
        return office.do(command, session="s-bob").code

    target = office.want("early", "A5", 4, 1)
    assert code(target) == "busy"
    assert office.cancel("5-4-5").code == "busy"
    drain(office)
    assert code(target) == "seat-taken"
    assert told(office) == []


def test_other_hours_are_booked_while_bookings_move():
    office = full_office(seats=6)
    offer(office, 1, "2027b")
    office.ok(office.want("later", "A5", 6, 3), "bob")
    assert office.state.zone_shifts.by_zone
    drain(office)
    assert office.state.bookings.by_id["later"].start_cell == at(9, 6)


def test_waitlist_keeps_its_order_and_gets_no_hours_that_a_booking_moves_to():
    office = full_office(seats=4)
    for user in ("bob", office.person("cyd")):
        office.ok(JoinWaitlist(f"w-{user}", office.want(f"for-{user}", "A3", 4, 11)), user)
    update(office, 1)
    assert (office.status("w-bob"), office.status("w-cyd"), told(office)) == ("waiting", "waiting", [])
    office.cancel("3-4-11")
    assert (office.status("w-bob"), local_hours(office)["for-bob"]) == ("promoted", 17)


def test_moved_waitlist_entry_keeps_its_answers():
    office, answers = full_office(seats=4), (Answer("Plate", "B 1"),)
    office.ok(JoinWaitlist("w-bob", office.want("for-bob", "A3", 4, 11), answers=answers), "bob")
    update(office, 1)
    office.cancel("3-4-11")
    assert office.state.bookings.details["for-bob"].answers == answers


def test_skipped_move_ends_and_blocks_nothing():
    office = full_office()
    offer(office, 1, "2027b")
    (subject,) = (name for name in office.state.timers.due_ms if name.startswith("z:"))
    office.state.timers.suspend(subject)
    TIMER_HANDLERS["z:"].on_skip(office.state, subject[2:])
    assert office.cancel("2-4-5").ok
    assert_valid(office)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_moves_charge_nothing_and_keep_the_state_valid_in_a_busy_office(seed):
    market = Market(seed)
    zone = market.state.spaces.by_id["hq"].timezone
    offer(market, 0, "2027a")
    for step in range(60):
        market.act(step)
    drain(market)
    ledger = len(market.state.passes.ledger)
    paid = {name: payment.paid for name, payment in market.state.passes.payments.items()}
    hours = -1 if seed % 2 else -2
    with limited({f"{LIMITS}ENTRY_WORK": 300}):
        assert market.do(NoteZoneData(zone, ((0, 0), (NOW_CELL, hours * HOUR)), "2027b")).ok
        while market.state.zone_shifts.by_zone:
            market.batch()
            assert_valid(market)
        assert len(market.state.passes.ledger) == ledger
        assert {name: payment.paid for name, payment in market.state.passes.payments.items()} == paid
        moves = [event for event in events_of(market, BookingMoved) if event.cause == "time-zone"]
        assert moves and all(event.booking.status == event.before.status in LIVE for event in moves)
        assert told(market) == []

        assert market.do(NoteZoneData(zone, ((0, 0),), "2027c")).code in ("ok", "busy")
        for step in range(60, 120):
            market.act(step)
            assert_valid(market)
        drain(market)
    assert told(market) == []
