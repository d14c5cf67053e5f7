"""Tests that every command charges the work budget for the work it does, and that all nodes charge the same."""

import pytest

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.user_limits.model import OwnLimits, OwnPolicy
from deskraft.statemachine.booking import decision
from deskraft.statemachine.booking.bookings.store import BookingStore
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.delivery.notifications.model import SetNotifications
from deskraft.statemachine.dispatch import RULES
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import restore
from scripts.tools.benchmarks.worst import charges
from scripts.tools.benchmarks.worst.office import GENEROUS, REGULAR, SPACE, cell
from scripts.tools.benchmarks.worst.registry import ENTRIES
from tests.statemachine.support.large_offices import ALL_DAYS, hoarder, work_of

pytestmark = pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")


@pytest.fixture(scope="module")
def crowded():
    return charges.crowded_office()


def undercharged(office, names):
    return [charge for charge in charges.measure(office, names) if charge.is_too_low]


@pytest.mark.system
@pytest.mark.parametrize("command", RULES, ids=lambda command: command.__name__)
def test_command_deducts_enough_work_budget_for_work_it_does(crowded, command):
    names = [name for name, case in ENTRIES.items() if case.covers is command]
    assert names, "declare a worst case: scripts/tools/benchmarks/worst/registry.py shows how"
    assert undercharged(crowded, names) == [], "scan through a store's method that charges the ScanMeter"


def test_scan_not_counted_against_work_budget_is_detected_in_rejected_command(crowded, monkeypatch):
    def starting_in(store, user_id, start_cell, end_cell):
        bookings = map(store.by_id.get, store.by_user[user_id])
        return (booking for booking in bookings if start_cell <= booking.start_cell < end_cell)

    monkeypatch.setattr(BookingStore, "starting_in", starting_in)
    assert "too-many-affected" in {
        charge.code for charge in undercharged(crowded, ["GiveUpDays of too many bookings"])
    }


@pytest.mark.slow
def test_scan_not_counted_against_work_budget_is_detected_in_ordinary_command(crowded, monkeypatch):
    put_choices = crowded.state.accounts.put_choices

    def with_scan(choices):
        for user_id in crowded.state.accounts.users:
            crowded.state.accounts.groups_of(user_id)
        put_choices(choices)

    monkeypatch.setattr(crowded.state.accounts, "put_choices", with_scan)
    assert "ShowTo" in {charge.name for charge in undercharged(crowded, ["ShowTo"])}


@pytest.mark.slow
def test_cancelling_too_many_bookings_stops_early_and_spends_work_budget():
    few, many = hoarder(limits.MAX_GIVEN_UP + 1), hoarder(6_000)
    assert work_of(many, ALL_DAYS, "too-many-affected") < 1.5 * work_of(few, ALL_DAYS, "too-many-affected")
    codes = [
        outcome.code for outcome in many.batch(*(many.envelope_of(ALL_DAYS, REGULAR) for _ in range(200)))
    ]
    assert codes.count("busy") > 180


def test_reminders_are_rescheduled_only_when_their_lead_time_changes():
    office = hoarder(1_000)
    address, last = f"{REGULAR}@example.com", office.state.bookings.by_user[REGULAR][-1]
    for minutes in (45, 90):
        assert work_of(office, SetNotifications(address, "en", (), minutes)) > 1_000
        assert work_of(office, SetNotifications(address, "ru", (), minutes)) < limits.COMMAND_WORK
        assert office.state.notifications.reminders[last].due_ms == cell(70, 999) * CELL_MS - minutes * 60_000


@pytest.mark.slow
def test_work_budget_used_is_independent_of_caches_reads_and_restores():
    office = hoarder(100)
    state = office.state
    state.accounts.put_own_limits(OwnLimits(REGULAR, (OwnPolicy(SPACE, GENEROUS),)))
    for hour in range(
        40
    ):  # These bookings have ended, but stay in the index of upcoming bookings until a scan reaches them.
        office.add_booking(REGULAR, 1, cell(-4, hour))
    reader = restore(state.freeze().chunks())
    for hour in range(40):
        want = office.want(f"new{hour}", 2, cell(70, hour))
        request = decision.Request(REGULAR, want)
        assert decision.decide(reader, ApplyContext(0, office.now_ms), request) is None
        members = (state, reader, restore(state.freeze().chunks())) if hour % 8 == 0 else (state, reader)
        payload = encode_batch(office.now_ms, [office.envelope_of(want, REGULAR)])
        applied, *others = (member.apply(member.index + 1, payload) for member in members)
        assert applied.results[0][3].ok
        assert all(other == applied for other in others)
