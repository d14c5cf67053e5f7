"""Random sequences of meeting room operations, through the API and in the simulator, and injected bugs that the checks must detect."""

from collections import Counter

import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from deskraft.statemachine.booking.rooms import limits
from deskraft.statemachine.booking.waitlist import rules as waitlist
from scripts.tools.seeds import FIXED_SEED, seed_of_run
from scripts.tools.simulator.workloads.single_state import Alone
from tests.api.invariants import runs
from tests.api.invariants.features.rooms import AmongDesks, Rooms

SITUATIONS = ("room: move", "room: series", "room: promotion", "other-kind")
RARE_SITUATIONS = ("room: approve", "room: checkin", "room: released", "room: basket", "room-gap")
OPTIONS = settings(
    max_examples=3, stateful_step_count=60, phases=[Phase.generate], suppress_health_check=list(HealthCheck)
)


def search():
    machine = type("Rooms", (Rooms,), {"reached": Counter()})
    run_state_machine_as_test(seed(FIXED_SEED)(machine), settings=OPTIONS)
    return machine.reached


def simulate(number):
    alone = Alone(number, meetings=True)
    alone.run(10.0)
    assert not alone.parted
    return alone


@pytest.mark.system
def test_random_room_bookings_agree_with_reference_model():
    reached = search()
    assert not [
        each
        for each in ("granted", "declined", "room-gap", "over-capacity", "other-kind")
        if not reached[each]
    ]


def test_simulated_meeting_workload_violates_no_invariant():
    alone = simulate(1)
    assert alone.state.meetings.by_booking and alone.product.complaints(alone.state) == []


@pytest.mark.system
def test_injected_bug_that_ignores_required_gap_between_room_bookings_is_detected(monkeypatch):
    monkeypatch.setattr(limits, "check_gap", lambda *_: None)
    with pytest.raises(AssertionError, match="room-gap"):
        search()
    worlds = map(simulate, range(1, 6))
    assert any("closer than its gap" in str(each.product.complaints(each.state)) for each in worlds)


@pytest.mark.system
def test_booking_invariants_hold_when_rooms_are_combined_with_all_other_features():
    reached = runs.search(FIXED_SEED, batches=1, features=(AmongDesks,))
    assert not [each for each in SITUATIONS if not reached[each]]


@pytest.mark.nightly
@pytest.mark.timeout(3600)
def test_invariants_hold_for_rooms_with_all_other_features_in_many_random_call_sequences():
    runs.search_until_reached(
        seed_of_run(), (*SITUATIONS, *RARE_SITUATIONS), least=10, most=40, features=(AmongDesks,)
    )


@pytest.mark.nightly
@pytest.mark.timeout(600)
def test_injected_bug_where_waitlist_ignores_gap_between_room_bookings_is_detected(monkeypatch):
    monkeypatch.setattr(waitlist, "gap_cells", lambda *_: 0)
    with pytest.raises(AssertionError, match="seat-stays-free"):
        runs.search(FIXED_SEED, batches=10, features=(AmongDesks,))
