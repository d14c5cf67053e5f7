"""The random sequences again, in spaces that require passes; and defects that they must find."""

from __future__ import annotations

from collections import Counter

import pytest
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from deskraft.statemachine.booking.bookings import cancellation, placement
from deskraft.statemachine.booking.moves import relocation
from deskraft.statemachine.booking.passes import refunds
from scripts.tools.seeds import FIXED_SEED, seed_of_run
from tests.api.invariants.features.passes import Passes
from tests.api.invariants.features.room_hours import RoomHours
from tests.api.invariants.runs import search

SITUATIONS = ("no-pass", "paid for a move", "passes of a cancelled booking", "passes of a released booking")


class ClocksGoForward(Passes):
    start, timezone = "2027-03-27T08:05:00+01:00", "Europe/Berlin"


class ClocksGoBack(Passes):
    start, timezone = "2027-10-30T08:05:00+02:00", "Europe/Berlin"


def test_passes_add_up():
    reached = search(FIXED_SEED, batches=1, features=(Passes,))
    assert not [each for each in SITUATIONS if not reached[each]]


def test_passes_add_up_when_the_clocks_change():
    assert search(FIXED_SEED, batches=1, features=(ClocksGoForward,))["paid for a move"]


@pytest.mark.nightly
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("feature", [Passes, ClocksGoForward, ClocksGoBack])
def test_passes_add_up_in_many_sequences(feature):
    reached = search(seed_of_run(), batches=20, shrink=True, features=(feature,))
    assert not [each for each in (*SITUATIONS, "passes expired") if reached[each] < 3]


@pytest.mark.parametrize(
    ("owner", "name"),
    [
        (placement, "charge_new"),
        pytest.param(cancellation, "charge_ended", marks=pytest.mark.nightly),
        pytest.param(relocation, "charge_change", marks=pytest.mark.nightly),
        pytest.param(refunds, "refund", marks=pytest.mark.nightly),
    ],
)
def test_a_forgotten_step_is_found(monkeypatch, owner, name):
    monkeypatch.setattr(owner, name, lambda *_, **__: None)
    with pytest.raises(AssertionError, match=r"spent-differs|book-no-pass"):
        search(FIXED_SEED, batches=10, features=(Passes,))


def search_room_hours(first_seed, examples):
    machine = type("RoomHours", (RoomHours,), {"reached": Counter()})
    options = settings(
        max_examples=examples,
        stateful_step_count=30,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(seed(first_seed)(machine), settings=options)
    return machine.reached


def test_room_hours_add_up():
    reached = search_room_hours(FIXED_SEED, 6)
    assert not [
        each
        for each in ("booked", "moved", "refunded", "left early", "no-show", "no-pass")
        if not reached[each]
    ]


@pytest.mark.nightly
def test_room_hours_add_up_in_many_sequences():
    search_room_hours(seed_of_run(), 60)


@pytest.mark.parametrize(
    ("owner", "name"),
    [(relocation, "charge_change"), pytest.param(cancellation, "charge_ended", marks=pytest.mark.nightly)],
)
def test_forgotten_room_hours_are_found(monkeypatch, owner, name):
    monkeypatch.setattr(owner, name, lambda *_, **__: None)
    with pytest.raises(AssertionError, match="hours-differ"):
        search_room_hours(FIXED_SEED, 6)
