"""Random sequences of calls about rooms, through the API and in the simulator's workload; and defects that they must find."""

from collections import Counter

import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from deskraft.statemachine.booking.rooms import limits
from scripts.tools.seeds import FIXED_SEED
from scripts.tools.simulator.workloads.alone import Alone
from tests.api.invariants.features.rooms import Rooms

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


def test_rooms_do_what_the_manual_says():
    reached = search()
    assert not [
        each
        for each in ("granted", "declined", "room-gap", "over-capacity", "other-kind")
        if not reached[each]
    ]


def test_the_simulated_meetings_keep_their_promises():
    alone = simulate(1)
    assert alone.state.meetings.by_booking and alone.product.complaints(alone.state) == []


def test_a_forgotten_gap_is_found(monkeypatch):
    monkeypatch.setattr(limits, "gap_breach", lambda *_: None)
    with pytest.raises(AssertionError, match="room-gap"):
        search()
    runs = map(simulate, range(1, 6))
    assert any("closer than its gap" in str(each.product.complaints(each.state)) for each in runs)
