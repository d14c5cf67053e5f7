"""Shared helpers for the tests of passes."""

from __future__ import annotations

from collections import Counter

from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from tests.api.invariants.features.room_hours import RoomHours


def search_room_hours(first_seed, examples, feature=RoomHours):
    machine = type("RoomHours", (feature,), {"reached": Counter()})
    options = settings(
        max_examples=examples,
        stateful_step_count=30,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(seed(first_seed)(machine), settings=options)
    return machine.reached
