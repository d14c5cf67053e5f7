"""Tests with limits set to 1, 2 or 3: excess data is refused or evicted, but replicas stay equal and derived tables stay correct."""

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine import limits
from deskraft.statemachine import upkeep as timers
from scripts.tools.model import properties
from scripts.tools.model.builders import World, state_at
from scripts.tools.model.logs import Batch, encoded, logs
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.small_limits import CHUNKS, SIZES, limited
from tests.search_length import examples

LIMITS = [
    *(
        f"deskraft.statemachine.limits.{name}"
        for name, value in vars(limits).items()
        if name.isupper() and type(value) is int
    ),
    *(
        "deskraft.statemachine.store.recent_occupancy.RECENT_CHANGES",
        "deskraft.statemachine.accounts.login_throttle.rules.MAX_COUNT",
        "deskraft.statemachine.accounts.sessions.rules.MAX_FORGOTTEN_KEYS",
    ),
    *(name for name in CHUNKS if name.startswith("deskraft.statemachine.") and ".limits." not in name),
]
FEW = settings(
    max_examples=6, deadline=None, suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large]
)
GROUPS = 20
TOGETHER = [pytest.param(LIMITS[first::GROUPS], id=f"group {first}") for first in range(GROUPS)]
ALONE = [pytest.param([name], id=name.rpartition(".")[2], marks=pytest.mark.nightly) for name in LIMITS]


@pytest.mark.system
@pytest.mark.parametrize("names", TOGETHER + ALONE)
def test_state_stays_consistent_with_tiny_limit(names: list[str]) -> None:
    @FEW
    @given(logs(), st.sampled_from(SIZES))
    def holds(batches: list[Batch], size: int) -> None:
        _check(dict.fromkeys(names, size), batches)

    holds()


@pytest.mark.system
@settings(FEW, max_examples=examples(nightly=60))
@given(logs(), st.dictionaries(st.sampled_from(LIMITS), st.sampled_from(SIZES), min_size=2, max_size=12))
def test_state_stays_consistent_with_several_tiny_limits(batches: list[Batch], sizes: dict[str, int]) -> None:
    _check(sizes, batches)


def _check(sizes: dict[str, int], batches: list[Batch]) -> None:
    with limited(sizes):
        assert properties.partings(batches) == []
        state = state_at()
        for index, batch in enumerate(batches, 1):
            state.apply(index, encoded(batch))
        assert differences(state) == []


def test_limit_override_helper_patches_constant_in_every_importing_module() -> None:
    """The original values are restored when the `with` block ends."""
    kept = limits.MAX_DUE_PER_ENTRY
    with limited({"deskraft.statemachine.limits.MAX_DUE_PER_ENTRY": 2}):
        assert (limits.MAX_DUE_PER_ENTRY, vars(timers)["MAX_DUE_PER_ENTRY"]) == (2, 2)
    assert (limits.MAX_DUE_PER_ENTRY, vars(timers)["MAX_DUE_PER_ENTRY"]) == (kept, kept)


def test_changing_limit_invalidates_cached_results() -> None:
    assert World().book().ok
    with limited({"deskraft.statemachine.limits.MAX_BOOKING_CELLS": 1}):
        assert World().book().code == "off-grid"
    assert World().book().ok
